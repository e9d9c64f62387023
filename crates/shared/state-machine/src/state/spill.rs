//! Moves changed objects from memory to the object store.

#![expect(clippy::disallowed_types, reason = "where an object is kept changes no result")]

use std::sync::{Arc, OnceLock};

use muniment_core::LogIndex;

use super::cells::BUCKETS;
use super::journal::Journal;
use super::store::{Store, StoreFault, StoreSnapshot, store_key};

type Ingested = Result<Arc<dyn StoreSnapshot>, StoreFault>;

/// The objects that had changed when a spill began. The state reads them here until the store has them.
#[derive(Debug)]
pub struct Spill {
    pub(super) objects: Journal,
    pub(super) store: Arc<dyn Store>,
    upto: Option<LogIndex>,
    ingested: OnceLock<Ingested>,
}

impl Spill {
    pub(super) fn new(objects: Journal, store: &Arc<dyn Store>, upto: Option<LogIndex>) -> Self {
        Self { objects, store: Arc::clone(store), upto, ingested: OnceLock::new() }
    }

    /// Writes the objects to the store, on any thread. The store records a fault.
    pub fn run(&self) {
        self.ingest();
    }

    /// The first caller writes, and all others wait for it. So a late caller never overwrites a later spill.
    pub(super) fn ingest(&self) -> &Ingested {
        self.ingested.get_or_init(|| {
            let mut objects = (0..BUCKETS).flat_map(|bucket| {
                self.objects.bucket(bucket).into_iter().map(move |(key, object)| {
                    let mut value = Vec::with_capacity(96);
                    object.put(&mut value);
                    (store_key(bucket, key), value)
                })
            });
            self.store.ingest(&mut objects, self.upto)
        })
    }

    pub(super) fn has_ended(&self) -> bool {
        self.ingested.get().is_some()
    }
}
