//! The interface to the object store, which keeps the objects that one bureau can create alone.
//!
//! The store holds nothing that the log and a state dump cannot rebuild. Its keys are an object's bucket
//! (u16) and its encoded key, so they ascend in the order of a dump.

use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;

use muniment_core::LogIndex;
use thiserror::Error;

/// The object store cannot be read or written. No result that depends on it may be used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{0}")]
pub struct StoreFault(pub String);

/// Receives keys and values in ascending order. It returns whether to continue.
pub type Visit<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> bool;

/// An object store. Its first fault is permanent.
pub trait Store: Any + Debug + Send + Sync {
    /// Frees objects of about so many bytes. Their last view may end on a thread that must not pause.
    fn free(&self, objects: Box<dyn Send>, _bytes: u64) {
        drop(objects);
    }

    /// Adds or replaces objects, which ascend by key, and returns the result. Atomic and durable.
    ///
    /// `upto` is the last entry that changed any of them. It is `None` for a part of a state dump.
    ///
    /// # Errors
    /// [`StoreFault`].
    fn ingest(
        &self,
        objects: &mut dyn Iterator<Item = (Vec<u8>, Vec<u8>)>,
        upto: Option<LogIndex>,
    ) -> Result<Arc<dyn StoreSnapshot>, StoreFault>;

    /// The first fault, if there was one.
    fn fault(&self) -> Option<StoreFault>;

    /// Records that the store's content is wrong, and returns its first fault.
    fn fail(&self, what: String) -> StoreFault;
}

/// The content of a store after one ingestion.
pub trait StoreSnapshot: Debug + Send + Sync {
    /// How many ingestions led to it.
    fn number(&self) -> u64;

    /// The value of a key.
    ///
    /// # Errors
    /// [`StoreFault`].
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreFault>;

    /// Visits the keys that start with `prefix`.
    ///
    /// # Errors
    /// [`StoreFault`].
    fn scan(&self, prefix: &[u8], visit: Visit<'_>) -> Result<(), StoreFault>;

    /// Calls `read` for each number below `count`, on as many threads as help to hide the disk's latency.
    fn in_parallel(&self, count: usize, read: &(dyn Fn(usize) + Sync));
}

/// A store for one state, and when that state moves objects to it.
#[derive(Clone, Debug)]
pub struct Storage {
    /// The store. No other state may write to it.
    pub store: Arc<dyn Store>,
    /// The memory of changed objects at which a spill is due. They never take much more than three times
    /// this, and their replaced versions half as much again.
    pub spill_bytes: u64,
}

/// The length of the bucket's number at the start of a store's key.
pub(super) const BUCKET_BYTES: usize = 2;

pub(super) fn store_key(bucket: usize, key: &[u8]) -> Vec<u8> {
    let bucket = u16::try_from(bucket).expect("a bucket's number has 12 bits");
    [&bucket.to_be_bytes()[..], key].concat()
}
