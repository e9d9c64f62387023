//! The interface to a storage engine, so that the simulation can use one that runs on its own disk.

use std::fmt::Debug;
use std::io;
use std::path::Path;
use std::sync::Arc;

use muniment_state_machine::state::store::Visit;
use muniment_storage::disk::Disk;

/// Opens tables.
pub trait Engine: Debug + Send + Sync {
    /// Opens the table in a directory, or creates one if the directory is empty.
    ///
    /// # Errors
    /// If the table is damaged, or the disk fails.
    fn open(&self, disk: &Arc<dyn Disk>, dir: &Path) -> io::Result<Box<dyn Table>>;

    /// The most threads that should read at once.
    fn read_threads(&self) -> usize;
}

/// A sorted table of keys and values on disk. One thread writes at a time.
pub trait Table: Send + Sync {
    /// Adds or replaces rows, which ascend by key. Atomic, and durable on return.
    ///
    /// # Errors
    /// If the table is damaged, or the disk fails.
    fn ingest(&self, rows: &mut dyn Iterator<Item = (Vec<u8>, Vec<u8>)>) -> io::Result<()>;

    /// The current rows, which later ingestions do not affect.
    fn snapshot(&self) -> Box<dyn TableSnapshot>;

    /// The length of its files, which may lag behind. It never waits for the disk or for an ingestion.
    fn disk_bytes(&self) -> u64;
}

/// The rows of a table at one time. Damage is always an error, and never a missing or different row.
pub trait TableSnapshot: Send + Sync {
    /// The value of a key.
    ///
    /// # Errors
    /// If the table is damaged, or the disk fails.
    fn get(&self, key: &[u8]) -> io::Result<Option<Vec<u8>>>;

    /// Visits the rows whose keys start with `prefix`.
    ///
    /// # Errors
    /// If the table is damaged, or the disk fails.
    fn scan(&self, prefix: &[u8], visit: Visit<'_>) -> io::Result<()>;
}
