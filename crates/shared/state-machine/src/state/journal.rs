//! The changed objects of the stored types: a list that only grows, with an index that its views share.
//!
//! A view is taken after every entry, and a batch writes a thousand keys at random. A copy-on-write tree then
//! copies and frees a path for nearly each of them. Here a change appends a version and copies nothing. A view
//! is the list's length, and skips the versions beyond it.
//!
//! The versions in use move to a new list when the old one is full, when replaced versions take too much
//! memory, or when another clone has appended to it. Views keep the old list.

#![expect(clippy::disallowed_types, reason = "a clone reads only versions that never change")]

use std::fmt;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use muniment_core::Suite;
use smallvec::SmallVec;

use super::cells::{BUCKETS, bucket_of};
use super::object::{Object, memory_bytes, shared_bytes};
use super::store::Store;

const CAPACITY_MIN: usize = 256;
/// The keys of reports are no longer than this. Reading them then needs no further access to memory.
const INLINE_KEY_BYTES: usize = 32;
/// Replaced versions may take this much memory, or half as much as the others if that is more.
const REPLACED_BYTES_ALLOWED: u64 = 1024 * 1024;

/// Objects by encoded key. A clone is a view, which later changes do not affect.
#[derive(Clone)]
pub(super) struct Journal {
    suite: Suite,
    list: Arc<List>,
    /// How many of the list's versions belong to this clone.
    length: usize,
    bytes: u64,
    replaced_bytes: u64,
}

/// Only the clone that has filled the newest place writes to the slots and the buckets.
struct List {
    versions: Box<[OnceLock<Version>]>,
    /// A hash table with linear probing, which is at most half full. A used slot has a key's hash in its upper
    /// half, and the [`Link`] to that key's newest version in its lower half.
    slots: Box<[AtomicU64]>,
    /// The [`Link`] to the newest version in each bucket.
    buckets: Box<[AtomicU32]>,
    /// It is random, so that no bureau can choose keys that collide. No result depends on it.
    hasher: RandomState,
    /// It frees the versions, because the last view may end on a thread that must not pause.
    store: Option<Arc<dyn Store>>,
    /// The estimated memory of all versions.
    bytes: AtomicU64,
}

struct Version {
    entry: Arc<Entry>,
    replaces: Link,
    previous_in_bucket: Link,
}

struct Entry {
    key: SmallVec<u8, INLINE_KEY_BYTES>,
    hash: u32,
    bucket: usize,
    object: Object,
}

/// A version's position plus 1, or 0 for none.
#[derive(Clone, Copy)]
struct Link(u32);

impl Link {
    fn to(position: usize) -> Self {
        Self(u32::try_from(position + 1).expect("memory holds far fewer than 2^32 objects"))
    }

    const fn position(self) -> Option<usize> {
        (self.0 as usize).checked_sub(1)
    }
}

impl Journal {
    pub(super) fn new(suite: Suite) -> Self {
        Self::with_list(suite, List::new(0, RandomState::new(), None))
    }

    fn with_list(suite: Suite, list: List) -> Self {
        Self { suite, list: Arc::new(list), length: 0, bytes: 0, replaced_bytes: 0 }
    }

    /// Has a store free the versions from now on.
    pub(super) fn free_through(&mut self, store: &Arc<dyn Store>) {
        self.move_to_new_list(Some(Arc::clone(store)));
    }

    /// Takes the objects, and leaves room for a few more than those.
    pub(super) fn take(&mut self) -> Self {
        let list = List::new(self.length + self.length / 4, RandomState::new(), self.list.store.clone());
        std::mem::replace(self, Self::with_list(self.suite, list))
    }

    /// The estimated memory of the objects, without their replaced versions.
    pub(super) const fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<&Object> {
        let (_, newest) = self.list.find(self.list.hash(key), key);
        self.visible(newest).map(|entry| &entry.object)
    }

    /// The keys and objects of one bucket, ascending by key.
    pub(super) fn bucket(&self, bucket: usize) -> Vec<(&[u8], &Object)> {
        let mut objects = Vec::new();
        let mut link = Link(self.list.buckets[bucket].load(Ordering::Acquire));
        while let Some(position) = link.position() {
            let version = self.list.version(position);
            if position < self.length {
                objects.push((version.entry.key.as_slice(), &version.entry.object));
            }
            link = version.previous_in_bucket;
        }

        // The sort is stable, so the newest of a key's versions is kept.
        objects.sort_by_key(|(key, _)| *key);
        objects.dedup_by_key(|(key, _)| *key);
        objects
    }

    pub(super) fn put(&mut self, key: &[u8], object: Object) {
        let hash = self.list.hash(key);
        let (_, newest) = self.list.find(hash, key);
        let replaced = self.visible(newest);

        let bucket = replaced.map_or_else(|| bucket_of(self.suite, key), |entry| entry.bucket);
        let replaced_bytes = replaced.map_or(0, |entry| memory_bytes(&entry.key, Some(&entry.object)));
        // If this counted as replaced, each change of a large grant could move the whole list.
        let still_used_bytes = replaced.map_or(0, |entry| shared_bytes(&entry.object));
        let bytes = memory_bytes(key, Some(&object));

        let mut entry = Arc::new(Entry { key: SmallVec::from(key), hash, bucket, object });
        while let Err(refused) = self.list.append(self.length, entry) {
            entry = refused;
            self.move_to_new_list(self.list.store.clone());
        }

        self.length += 1;
        self.bytes = self.bytes + bytes - replaced_bytes;
        self.replaced_bytes += replaced_bytes - still_used_bytes;
        self.list.bytes.store(self.bytes + self.replaced_bytes, Ordering::Relaxed);

        if self.replaced_bytes > REPLACED_BYTES_ALLOWED.max(self.bytes / 2) {
            self.move_to_new_list(self.list.store.clone());
        }
    }

    /// The newest of a key's versions that belongs to this clone.
    fn visible(&self, mut link: Link) -> Option<&Entry> {
        loop {
            let position = link.position()?;
            let version = self.list.version(position);
            if position < self.length {
                return Some(&version.entry);
            }
            link = version.replaces;
        }
    }

    fn move_to_new_list(&mut self, store: Option<Arc<dyn Store>>) {
        let versions = || (0..self.length).map(|position| self.list.version(position));
        let mut is_used = vec![true; self.length];
        for position in versions().filter_map(|version| version.replaces.position()) {
            is_used[position] = false;
        }

        let length = is_used.iter().filter(|is_used| **is_used).count();
        let list = List::new(2 * length, self.list.hasher.clone(), store);
        list.bytes.store(self.bytes, Ordering::Relaxed);
        let used = versions().zip(&is_used).filter(|(_, is_used)| **is_used);
        for (position, (version, _)) in used.enumerate() {
            let appended = list.append(position, Arc::clone(&version.entry));
            assert!(appended.is_ok(), "a new list has room, and no other writer");
        }

        self.list = Arc::new(list);
        self.length = length;
        self.replaced_bytes = 0;
    }
}

impl List {
    fn new(capacity: usize, hasher: RandomState, store: Option<Arc<dyn Store>>) -> Self {
        let capacity = capacity.max(CAPACITY_MIN);
        Self {
            versions: (0..capacity).map(|_| OnceLock::new()).collect(),
            slots: (0..(2 * capacity).next_power_of_two()).map(|_| AtomicU64::new(0)).collect(),
            buckets: (0..BUCKETS).map(|_| AtomicU32::new(0)).collect(),
            hasher,
            store,
            bytes: AtomicU64::new(0),
        }
    }

    fn hash(&self, key: &[u8]) -> u32 {
        let (upper, _) = halves(self.hasher.hash_one(key));
        upper
    }

    fn version(&self, position: usize) -> &Version {
        self.versions[position].get().expect("a version is written before the links to it")
    }

    /// A key's slot, or the free one that it would get, and the link to its newest version.
    fn find(&self, hash: u32, key: &[u8]) -> (&AtomicU64, Link) {
        let mask = self.slots.len() - 1;
        let mut number = hash as usize;
        loop {
            let slot = &self.slots[number & mask];
            let (slot_hash, link) = halves(slot.load(Ordering::Acquire));
            let link = Link(link);

            let has_key = |position| slot_hash == hash && self.version(position).entry.key.as_slice() == key;
            if link.position().is_none_or(has_key) {
                return (slot, link);
            }
            number += 1;
        }
    }

    /// Returns the entry if the list is full, or another clone has filled that place.
    fn append(&self, position: usize, entry: Arc<Entry>) -> Result<(), Arc<Entry>> {
        let Some(place) = self.versions.get(position) else { return Err(entry) };
        let hash = entry.hash;
        let (slot, replaces) = self.find(hash, &entry.key);
        let bucket = &self.buckets[entry.bucket];

        let previous_in_bucket = Link(bucket.load(Ordering::Acquire));
        place.set(Version { entry, replaces, previous_in_bucket }).map_err(|refused| refused.entry)?;

        let link = Link::to(position);
        slot.store(u64::from(hash) << 32 | u64::from(link.0), Ordering::Release);
        bucket.store(link.0, Ordering::Release);
        Ok(())
    }
}

impl Drop for List {
    fn drop(&mut self) {
        if let Some(store) = &self.store {
            store.free(Box::new(std::mem::take(&mut self.versions)), *self.bytes.get_mut());
        }
    }
}

#[expect(clippy::cast_possible_truncation, reason = "it takes the lower half")]
const fn halves(number: u64) -> (u32, u32) {
    ((number >> 32) as u32, number as u32)
}

impl fmt::Debug for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Journal").field("bytes", &self.bytes).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
