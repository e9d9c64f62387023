//! Frees the tables that a compaction has replaced.
//!
//! A fjall snapshot reads the list of tables, or *version*, of the moment when it was taken. The state takes
//! one right after each ingestion, so it pins the inputs of the compaction that follows. fjall also drops old
//! versions only in a later compaction, which never comes once a full disk has stopped the writes.

use std::fs;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use fjall::{AbstractTree as _, Database, Keyspace, Snapshot};
use parking_lot::{Mutex, RwLock};

/// The versions of a keyspace that are still read. All of its snapshots must come from here.
pub(crate) struct Versions {
    readers: Mutex<Vec<Reader>>,
    disk_bytes: AtomicU64,
    keyspace: Keyspace,
    database: Database,
}

struct Reader {
    snapshot: Weak<RwLock<Snapshot>>,
    /// Nothing was ingested since the snapshot was taken, so the newest version has the same rows.
    is_current: bool,
}

impl Versions {
    pub(crate) fn new(database: Database, keyspace: Keyspace) -> Self {
        let versions = Self { readers: Mutex::default(), disk_bytes: AtomicU64::new(0), keyspace, database };
        versions.measure();
        versions
    }

    /// The current rows. Keep the read lock for the whole of a read.
    pub(crate) fn snapshot(&self) -> Arc<RwLock<Snapshot>> {
        let mut readers = self.readers.lock();
        let snapshot = Arc::new(RwLock::new(self.database.snapshot()));
        readers.push(Reader { snapshot: Arc::downgrade(&snapshot), is_current: true });
        snapshot
    }

    /// Runs the step that makes ingested rows visible. Existing snapshots then stay at their versions.
    pub(crate) fn publish(&self, finish_ingestion: impl FnOnce() -> fjall::Result<()>) -> fjall::Result<()> {
        let mut readers = self.readers.lock();
        for reader in readers.iter_mut() {
            reader.is_current = false;
        }

        finish_ingestion()?;
        self.measure();
        Ok(())
    }

    /// Moves current snapshots to the newest version, and removes the versions before the oldest one in use.
    pub(crate) fn free_unread(&self) {
        let mut readers = self.readers.lock();
        let newest = self.database.snapshot();
        let mut oldest_seqno = newest.seqno();

        readers.retain(|reader| {
            let Some(snapshot) = reader.snapshot.upgrade() else { return false };
            // Waiting for a long scan would block all other reads.
            if reader.is_current
                && let Some(mut idle) = snapshot.try_write()
            {
                *idle = newest.clone();
            }
            oldest_seqno = oldest_seqno.min(snapshot.read().seqno());
            true
        });

        // fjall flushes a version before it lists it, and the newest one always stays. So a crash here leaves
        // only unused files, which a start removes. A failed removal is tried again by the next call.
        let tree = &self.keyspace.tree;
        if tree.version_free_list_len() > 0 {
            tree.get_version_history_lock().maintenance(self.keyspace.path(), oldest_seqno).ok();
        }

        // The node already reserves space for the output of a running compaction.
        if self.database.active_compactions() == 0 {
            self.measure();
        }
    }

    /// The length of all versions' tables, as last measured.
    pub(crate) fn disk_bytes(&self) -> u64 {
        self.disk_bytes.load(Ordering::Relaxed)
    }

    /// fjall's own figure omits indexes, filters and the tables that only old snapshots read.
    fn measure(&self) {
        let tables = fs::read_dir(self.keyspace.path().join("tables")).into_iter().flatten();
        let bytes = tables.filter_map(|table| Some(table.ok()?.metadata().ok()?.len())).sum();
        self.disk_bytes.store(bytes, Ordering::Relaxed);
    }
}
