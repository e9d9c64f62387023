//! Holds the stored objects that one judgement or read has loaded, so that it can borrow them.

#![expect(clippy::disallowed_types, reason = "it only repeats what the store returned")]

use std::sync::{Arc, OnceLock};

use super::object::Object;
use super::store::StoreFault;

/// A list that only grows, and the first fault. One read loads few objects, so the list is short.
#[derive(Clone, Debug, Default)]
pub(super) struct Loaded {
    first: OnceLock<Box<Link>>,
    fault: OnceLock<StoreFault>,
}

#[derive(Clone, Debug)]
struct Link {
    key: Box<[u8]>,
    object: Option<Arc<Object>>,
    next: OnceLock<Box<Link>>,
}

impl Loaded {
    /// After a fault the object seems absent, so the owner must call [`Self::check`] before it uses a result.
    pub(super) fn get_or_load(
        &self,
        key: &[u8],
        load: impl Fn() -> Result<Option<Arc<Object>>, StoreFault>,
    ) -> Option<&Object> {
        let mut slot = &self.first;
        loop {
            let link = slot.get_or_init(|| {
                let object = load().unwrap_or_else(|fault| {
                    self.fail(fault);
                    None
                });
                Box::new(Link { key: key.into(), object, next: OnceLock::new() })
            });

            if *link.key == *key {
                return link.object.as_deref();
            }
            slot = &link.next;
        }
    }

    pub(super) fn fail(&self, fault: StoreFault) {
        self.fault.get_or_init(|| fault);
    }

    pub(super) fn check(&self) -> Result<(), StoreFault> {
        self.fault.get().cloned().map_or(Ok(()), Err)
    }

    /// Releases the objects. A fault stays.
    pub(super) fn clear(&mut self) {
        self.first.take();
    }
}
