//! Moves changed objects from memory to the object store.

#![expect(clippy::disallowed_types, reason = "where an object is kept changes no result")]

use std::sync::{Arc, OnceLock};

use muniment_core::LogIndex;

use super::cells::{BUCKETS, Cells};
use super::object::Object;
use super::store::{Store, StoreFault, StoreSnapshot, store_key};

type Ingested = Result<Arc<dyn StoreSnapshot>, StoreFault>;

/// The objects that had changed when a spill began. The state reads them here until the store has them.
#[derive(Debug)]
pub struct Spill {
    pub(super) cells: Cells,
    pub(super) bytes: u64,
    pub(super) store: Arc<dyn Store>,
    upto: Option<LogIndex>,
    ingested: OnceLock<Ingested>,
}

impl Spill {
    pub(super) fn new((cells, bytes): (Cells, u64), store: &Arc<dyn Store>, upto: Option<LogIndex>) -> Self {
        Self { cells, bytes, store: Arc::clone(store), upto, ingested: OnceLock::new() }
    }

    /// Writes the objects to the store, on any thread. The store records a fault.
    pub fn run(&self) {
        self.ingest();
    }

    /// The first caller writes, and all others wait for it. So a late caller never overwrites a later spill.
    pub(super) fn ingest(&self) -> &Ingested {
        self.ingested.get_or_init(|| {
            let mut objects = (0..BUCKETS).flat_map(|bucket| {
                let mut objects: Vec<(&[u8], &Object)> = self.cells.bucket(bucket).collect();
                objects.sort_unstable_by_key(|(key, _)| *key);
                objects.into_iter().map(move |(key, object)| {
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

impl Drop for Spill {
    fn drop(&mut self) {
        self.store.free(Box::new(std::mem::replace(&mut self.cells, Cells::new())), self.bytes);
    }
}
