//! An object store in memory, which counts its reads and can fail one.

#![expect(clippy::disallowed_types, reason = "a store changes through a shared reference")]

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use muniment_core::LogIndex;
use muniment_state_machine::StoreFault;
use muniment_state_machine::state::store::{Storage, Store, StoreSnapshot, Visit};

#[derive(Clone, Debug, Default)]
pub(crate) struct MemoryStore(pub(crate) Arc<Shared>);

#[derive(Debug, Default)]
pub(crate) struct Shared {
    rows: Mutex<BTreeMap<Vec<u8>, Arc<[u8]>>>,
    fault: OnceLock<StoreFault>,
    is_prefetching: AtomicBool,
    pub(crate) ingestions: AtomicU64,
    /// The most bytes of one ingestion.
    pub(crate) ingested_max: AtomicU64,
    pub(crate) freed_bytes: AtomicU64,
    pub(crate) reads: AtomicU64,
    pub(crate) prefetched: AtomicU64,
    /// The number of the read that fails, from 1.
    pub(crate) failing_read: AtomicU64,
}

#[derive(Debug)]
struct Snapshot(MemoryStore, u64, BTreeMap<Vec<u8>, Arc<[u8]>>);

impl MemoryStore {
    pub(crate) fn storage(spill_bytes: u64) -> Storage {
        Self::default().spilling_at(spill_bytes)
    }

    pub(crate) fn spilling_at(&self, spill_bytes: u64) -> Storage {
        Storage { store: Arc::new(self.clone()), spill_bytes }
    }

    fn read(&self) -> Result<(), StoreFault> {
        self.0.prefetched.fetch_add(self.0.is_prefetching.load(Ordering::Relaxed).into(), Ordering::Relaxed);
        if self.0.reads.fetch_add(1, Ordering::Relaxed) + 1 == self.0.failing_read.load(Ordering::Relaxed) {
            self.fail("a read failed".to_owned());
        }
        self.fault().map_or(Ok(()), Err)
    }
}

impl Store for MemoryStore {
    fn free(&self, _: Box<dyn Send>, bytes: u64) {
        self.0.freed_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    fn ingest(
        &self,
        objects: &mut dyn Iterator<Item = (Vec<u8>, Vec<u8>)>,
        _: Option<LogIndex>,
    ) -> Result<Arc<dyn StoreSnapshot>, StoreFault> {
        assert_eq!(self.fault(), None, "a state that met a fault spilled");
        let (objects, mut rows) = (objects.collect::<Vec<_>>(), self.0.rows.lock().unwrap());
        assert!(objects.is_sorted_by(|one, next| one.0 < next.0));
        let bytes = objects.iter().map(|(_, value)| value.len() as u64).sum();
        self.0.ingested_max.fetch_max(bytes, Ordering::Relaxed);
        rows.extend(objects.into_iter().map(|(key, value)| (key, value.into())));
        let number = self.0.ingestions.fetch_add(1, Ordering::Relaxed) + 1;
        Ok(Arc::new(Snapshot(self.clone(), number, rows.clone())))
    }

    fn fault(&self) -> Option<StoreFault> {
        self.0.fault.get().cloned()
    }

    fn fail(&self, what: String) -> StoreFault {
        self.0.fault.get_or_init(|| StoreFault(what)).clone()
    }
}

impl StoreSnapshot for Snapshot {
    fn number(&self) -> u64 {
        self.1
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreFault> {
        self.0.read().map(|()| self.2.get(key).map(|value| value.to_vec()))
    }

    fn scan(&self, prefix: &[u8], visit: Visit<'_>) -> Result<(), StoreFault> {
        let mut rows = self.2.range(prefix.to_vec()..).take_while(|(key, _)| key.starts_with(prefix));
        self.0.read().map(|()| _ = rows.all(|(key, value)| visit(key, value)))
    }

    fn in_parallel(&self, count: usize, read: &(dyn Fn(usize) + Sync)) {
        self.0.0.is_prefetching.store(true, Ordering::Relaxed);
        (0..count).for_each(read);
        self.0.0.is_prefetching.store(false, Ordering::Relaxed);
    }
}
