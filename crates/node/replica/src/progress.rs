//! How far a snapshot has been copied and checked.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use muniment_core::TreeSize;
use muniment_raft::CatchUpProgress;
use muniment_raft::standalone::StateCheck;
use muniment_state_machine::StateView;
use parking_lot::Mutex;

/// Shared between the thread that copies and the threads that report its progress. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    work: Arc<Mutex<Option<CatchUpProgress>>>,
    checked_leaves: Arc<AtomicU64>,
}

impl Progress {
    /// The current progress; `None` while nothing is copied or checked.
    #[must_use]
    pub fn now(&self) -> Option<CatchUpProgress> {
        let checked_leaves = self.checked_leaves.load(Ordering::Relaxed);
        self.work
            .lock()
            .map(|work| CatchUpProgress { checked_leaves: checked_leaves.min(work.leaves), ..work })
    }

    pub(crate) fn begin(&self, size: TreeSize, bytes: u64) {
        *self.work.lock() = Some(CatchUpProgress { size, bytes, ..CatchUpProgress::default() });
    }

    pub(crate) fn add_bytes(&self, bytes: u64) {
        self.work.lock().iter_mut().for_each(|work| work.fetched_bytes += bytes);
    }

    /// Begins the check of `leaves` leaves against a state.
    pub(crate) fn check(&self, leaves: u64, state: StateView) -> StateCheck {
        self.checked_leaves.store(0, Ordering::Relaxed);
        self.work.lock().iter_mut().for_each(|work| work.leaves = leaves);
        StateCheck { state, checked_leaves: Arc::clone(&self.checked_leaves) }
    }

    pub(crate) fn end(&self) {
        *self.work.lock() = None;
    }
}
