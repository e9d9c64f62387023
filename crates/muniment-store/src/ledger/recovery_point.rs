//! Writes recovery points, off the apply thread. After a crash the evidence files are truncated to one.

use std::collections::BTreeMap;
use std::sync::Arc;

use muniment_core::{Hash, LeafIndex, LogIndex, TreeSize};

use super::checkpoint_notes::Thinned;
use super::current::{Current, RecoveryPoint, record_bytes};
use super::cursor::Cursors;
use super::entry_position::EntryPosition;
use super::file::LedgerFile;
use super::shared::Shared;
use super::snapshots::{DERIVED_FILE, DERIVING_FILE, Snapshots};
use super::state_dump::{StateDump, write_dump};
use super::view::View;
use crate::duplicated::remove_both;
use crate::error::StorageError;

/// The Raft layer's data for a recovery point, which the store keeps with the files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryPointMeta {
    /// The last entry applied.
    pub position: EntryPosition,
    /// The membership at that entry and other Raft state. It is opaque to the store.
    pub membership: Vec<u8>,
}

/// Writes a recovery point for the state in which the job was prepared.
#[must_use = "a recovery point is made by running the job"]
pub struct RecoveryPointJob {
    pub(super) shared: Arc<Shared>,
    pub(super) meta: RecoveryPointMeta,
    pub(super) size: TreeSize,
    pub(super) root: Hash,
    pub(super) cursors: Cursors,
    pub(super) lengths: BTreeMap<LedgerFile, u64>,
    pub(super) dump: Option<StateDump>,
    pub(super) is_snapshot: bool,
}

impl RecoveryPointJob {
    /// Also stores the recovery point as the pending snapshot. Use this where a marker in the log requests a
    /// state digest. A snapshot needs its own state dump.
    ///
    /// # Panics
    /// If the job was prepared without a dump.
    pub fn as_snapshot(mut self) -> Self {
        assert!(self.dump.is_some(), "a snapshot has a dump of its own state");
        self.is_snapshot = true;
        self
    }

    /// Flushes every evidence file, writes the state dump if there is one, and then replaces `CURRENT`.
    ///
    /// On return the recovery point is durable; an earlier crash leaves the previous one. If a newer recovery
    /// point exists, the job changes nothing and returns that one.
    ///
    /// # Errors
    /// If disk I/O fails. The writer and all jobs return the same error from then on.
    pub fn run(self) -> Result<RecoveryPoint, StorageError> {
        let shared = Arc::clone(&self.shared);
        // Write one recovery point at a time, and never go back to an older one.
        let _guard = shared.recovery_point_lock.lock();
        shared.files.health.check()?;
        let newest = shared.recovery_point();
        if newest.position > Some(self.meta.position) {
            return Ok(newest);
        }
        self.make().map_err(|error| shared.files.health.fail(error))
    }

    fn make(mut self) -> Result<RecoveryPoint, StorageError> {
        let files = &self.shared.files;
        // Take the lengths before the flush, so that all bytes that they cover become durable.
        let snapshot_size = self.is_snapshot.then_some(self.size);
        let Thinned { lengths, dropped } = self.shared.checkpoints.lock().thin(files, snapshot_size)?;
        self.lengths.extend(lengths);
        files.sync()?;
        let ledger_id = self.shared.ledger_id;
        let dump = match self.dump.take() {
            Some(dump) => {
                let at = (self.size, self.meta.position);
                Some(write_dump(&files.disk, &files.dir, ledger_id, at, &self.cursors, dump)?)
            }
            None => self.shared.recovery_point().dump,
        };
        let RecoveryPointMeta { position, membership } = self.meta;
        let (cursors, lengths) = (self.cursors, self.lengths);
        let record_bytes = record_bytes(&lengths);
        let (size, root) = (self.size, self.root);
        let position = Some(position);
        let point = RecoveryPoint { position, membership, size, root, record_bytes, dump, leaf: None };
        let current = Current { ledger_id, point, cursors, lengths };
        current.store(&*files.disk, &files.dir)?;
        // No recovery point refers to these now. The next open removes any that reappears after a crash.
        dropped.into_iter().try_for_each(|file| self.shared.files.remove(file))?;
        self.shared.set_recovery_point(current.point.clone());
        if self.is_snapshot {
            store_pending(&self.shared, &current)?;
        }
        self.shared.remove_other_dumps()?;
        Ok(current.point)
    }
}

impl std::fmt::Debug for RecoveryPointJob {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SyncPointJob")
            .field("meta", &self.meta)
            .field("size", &self.size)
            .finish_non_exhaustive()
    }
}

/// Stores a recovery point as the pending snapshot. Durable on return; an earlier crash leaves the old one.
fn store_pending(shared: &Shared, current: &Current) -> Result<(), StorageError> {
    let files = &shared.files;
    current.store_as(&*files.disk, &files.dir.join(DERIVING_FILE))?;
    shared.snapshots.lock().pending = Some(current.point.clone());
    Ok(())
}

impl View {
    /// The newest certified snapshot.
    #[must_use]
    pub fn certified_snapshot(&self) -> Option<RecoveryPoint> {
        self.shared.snapshots.lock().certified.clone()
    }

    /// Records that `leaf` is the derived leaf of the snapshot at log index `at`. Returns the snapshot if it
    /// was this node's pending one. Durable on return; after an earlier crash it is still pending.
    ///
    /// # Errors
    /// If disk I/O fails. The failure is permanent.
    pub fn certify_snapshot(
        &self,
        at: LogIndex,
        leaf: LeafIndex,
    ) -> Result<Option<RecoveryPoint>, StorageError> {
        let shared = &self.shared;
        // Exclude a concurrent recovery point, which could replace the pending snapshot.
        let _guard = shared.recovery_point_lock.lock();
        let is_at = |point: &RecoveryPoint| point.position.is_some_and(|position| position.log_index == at);
        if !shared.snapshots.lock().pending.as_ref().is_some_and(is_at) {
            return Ok(None);
        }
        shared.files.health.check()?;
        let certify = || {
            let (disk, dir) = (&*shared.files.disk, &shared.files.dir);
            let pending = dir.join(DERIVING_FILE);
            let Some(mut current) = Current::load_from(disk, &pending)? else {
                return Err(StorageError::corrupt(&pending, 0, "it is missing"));
            };
            current.point.leaf = Some(leaf);
            current.store_as(disk, &dir.join(DERIVED_FILE))?;
            // If the file reappears after a crash, it is certified again or replaced by the next snapshot.
            remove_both(disk, &pending)?;
            Ok(current.point)
        };
        let point = certify().map_err(|error| shared.files.health.fail(error))?;
        *shared.snapshots.lock() = Snapshots { certified: Some(point.clone()), pending: None };
        shared.remove_other_dumps().map_err(|error| shared.files.health.fail(error))?;
        Ok(Some(point))
    }
}

/// Flushes the writer's output so far, so that dirty pages do not pile up until the next recovery point.
#[derive(Debug)]
#[must_use = "files are synced by running the job"]
pub struct BackgroundSync {
    pub(super) shared: Arc<Shared>,
}

impl BackgroundSync {
    /// Flushes the files without changing the recovery point.
    ///
    /// # Errors
    /// If disk I/O fails. The failure is permanent.
    pub fn run(self) -> Result<(), StorageError> {
        self.shared.files.sync()
    }
}
