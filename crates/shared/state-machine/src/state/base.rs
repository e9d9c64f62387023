//! A snapshot of the object store, with a cache of its decoded objects.

#![expect(clippy::disallowed_types, reason = "a cache of an immutable snapshot changes no result")]

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use muniment_core::Suite;

use super::cells::bucket_of;
use super::object::{Object, memory_bytes};
use super::store::{BUCKET_BYTES, Store, StoreFault, StoreSnapshot, Visit, store_key};

/// The memory of one of the cache's two generations.
pub(super) const GENERATION_BYTES: u64 = 16 * 1024 * 1024;

/// The stored objects that have not changed since a spill. Each spill makes a new base, so no cache is ever
/// invalidated.
#[derive(Debug)]
pub(super) struct Base {
    suite: Suite,
    pub(super) snapshot: Arc<dyn StoreSnapshot>,
    store: Arc<dyn Store>,
    cache: Mutex<Cache>,
}

/// Objects and absences by encoded key.
type Generation = HashMap<Box<[u8]>, Option<Arc<Object>>>;

/// When the young generation is full, it replaces the old one. Whatever is used moves to the young one.
#[derive(Debug, Default)]
struct Cache {
    young: Generation,
    young_bytes: u64,
    old: Generation,
}

impl Drop for Base {
    fn drop(&mut self) {
        let cache = std::mem::take(&mut *self.cache());
        let bytes = cache.young_bytes + if cache.old.is_empty() { 0 } else { GENERATION_BYTES };
        self.store.free(Box::new(cache), bytes);
    }
}

impl Base {
    pub(super) fn new(suite: Suite, store: &Arc<dyn Store>, snapshot: Arc<dyn StoreSnapshot>) -> Self {
        Self { suite, snapshot, store: Arc::clone(store), cache: Mutex::default() }
    }

    pub(super) fn get(&self, key: &[u8]) -> Result<Option<Arc<Object>>, StoreFault> {
        // The fault may be that the content is wrong, so it also ends the use of the cache.
        self.store.fault().map_or(Ok(()), Err)?;

        let old = {
            let mut cache = self.cache();
            if let Some(found) = cache.young.get(key) {
                return Ok(found.clone());
            }
            cache.old.remove(key)
        };

        let found = match old {
            Some(found) => found,
            None => {
                let value = self.snapshot.get(&store_key(bucket_of(self.suite, key), key))?;
                value.map(|value| self.decode(key, &value)).transpose()?.map(Arc::new)
            }
        };

        let bytes = memory_bytes(key, found.as_deref());
        let evicted = self.cache().insert(key, found.clone(), bytes);
        // Freeing a generation takes milliseconds, so the lock is released first.
        drop(evicted);
        Ok(found)
    }

    pub(super) fn is_cached(&self, key: &[u8]) -> bool {
        let cache = self.cache();
        cache.young.contains_key(key) || cache.old.contains_key(key)
    }

    /// Visits the encoded keys and values of a bucket, without the cache.
    pub(super) fn scan(&self, bucket: usize, visit: Visit<'_>) -> Result<(), StoreFault> {
        self.snapshot.scan(&store_key(bucket, &[]), &mut |key, value| visit(&key[BUCKET_BYTES..], value))
    }

    pub(super) fn decode(&self, key: &[u8], value: &[u8]) -> Result<Object, StoreFault> {
        let object = Object::read(key, value).ok().flatten();
        object.ok_or_else(|| self.store.fail("one of its objects cannot be decoded".to_owned()))
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Cache {
    /// Returns the generation that this evicts.
    fn insert(&mut self, key: &[u8], found: Option<Arc<Object>>, bytes: u64) -> Option<Generation> {
        self.young.insert(key.into(), found);
        self.young_bytes += bytes;
        (self.young_bytes >= GENERATION_BYTES).then(|| {
            self.young_bytes = 0;
            std::mem::replace(&mut self.old, std::mem::take(&mut self.young))
        })
    }
}
