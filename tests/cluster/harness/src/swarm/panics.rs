//! Collects the panics of one thread. A task's panic ends only that task, so it would otherwise go unnoticed.

use std::cell::RefCell;
use std::panic;
use std::sync::{Arc, Once};

use parking_lot::Mutex;

/// A thread's panic messages, in order. Other threads may read them. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Panics(Arc<Mutex<Vec<String>>>);

thread_local! {
    static OF_THREAD: RefCell<Option<Panics>> = const { RefCell::new(None) };
}

impl Panics {
    /// Collects this thread's panics instead of printing them, to report them with the run's seed.
    pub fn watch(&self) {
        static HOOK: Once = Once::new();
        HOOK.call_once(|| {
            let before = panic::take_hook();
            panic::set_hook(Box::new(move |info| {
                let watched = OF_THREAD.with_borrow(Clone::clone);
                match watched {
                    Some(Self(messages)) => messages.lock().push(info.to_string()),
                    None => before(info),
                }
            }));
        });
        OF_THREAD.set(Some(self.clone()));
    }

    /// The messages so far.
    #[must_use]
    pub fn messages(&self) -> Vec<String> {
        self.0.lock().clone()
    }
}
