//! Writes a snapshot's full state dump, and later certifies or discards it.
//!
//! The dump may take minutes, so it is written beside the recovery points and not as a part of one. A start
//! relies on it only once the members have certified its digest.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use muniment_core::{LeafIndex, LogIndex};
use parking_lot::MutexGuard;

use super::current::{Current, RecoveryPoint};
use super::dump_files::open_dump;
use super::dump_reader::DumpedState;
use super::dump_writer::DumpWriter;
use super::shared::Shared;
use super::snapshots::{DERIVED_FILE, DERIVING_FILE, Snapshots};
use super::state_dump::{FULL, StateDumpRef, directory, file_name};
use super::view::View;
use crate::duplicated::remove_both;
use crate::error::StorageError;
use crate::space::ensure_space;

/// The snapshot of a recovery point. It may begin once that point is durable.
#[derive(Debug)]
#[must_use = "a snapshot is made by writing its dump"]
pub struct SnapshotJob {
    pub(super) shared: Arc<Shared>,
    pub(super) point: Current,
}

/// A snapshot's dump while it is written. Dropping it removes the unfinished file.
#[derive(Debug)]
pub struct SnapshotWriter {
    job: SnapshotJob,
    dump: DumpWriter,
    reserve_bytes: u64,
}

impl SnapshotJob {
    /// Creates the dump's file. It will leave `reserve_bytes` of the disk free.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn begin(self, reserve_bytes: u64) -> Result<SnapshotWriter, StorageError> {
        let files = &self.shared.files;
        let header = self.point.dump_header();
        let name = format!("{}.new", file_name(header.size, header.position));
        *self.shared.unfinished_dump.lock() = Some(name.clone());
        let dump = DumpWriter::create(&files.disk, directory(&files.dir).join(name), FULL, header)?;
        Ok(SnapshotWriter { job: self, dump, reserve_bytes })
    }
}

impl SnapshotWriter {
    /// Adds the next bytes of the encoded state.
    ///
    /// # Errors
    /// [`StorageError::Full`] at the reserve, [`StorageError::Refused`] after
    /// [`View::abandon_snapshots`], or a disk error. No other file is affected.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), StorageError> {
        let shared = &self.job.shared;
        if self.dump.push(bytes)? {
            shared.check_not_abandoned()?;
            ensure_space(&*shared.files.disk, &shared.files.dir, self.reserve_bytes)?;
        }
        Ok(())
    }

    /// Makes it the pending snapshot. Durable on return; an earlier crash leaves the old one.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn keep_pending(mut self) -> Result<(), StorageError> {
        let shared = Arc::clone(&self.job.shared);
        let _guard = shared.lock_snapshots()?;
        self.job.point.point.dump = Some(self.dump.finish()?);
        let files = &shared.files;
        self.job.point.drop_reports(files.deleted());

        let point = &self.job.point;
        point
            .store_as(&*files.disk, &files.dir.join(DERIVING_FILE))
            .map_err(|error| files.health.fail(error))?;
        shared.snapshots.lock().pending = Some(point.point.clone());
        shared.remove_other_dumps()
    }

    /// Makes the dump that of the recovery point at once, for a copy that no members certify.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn keep_uncertified(mut self) -> Result<(), StorageError> {
        let shared = Arc::clone(&self.job.shared);
        let mut current = shared.lock_snapshots()?;
        shared.start_from(&mut current, self.dump.finish()?)?;
        shared.remove_other_dumps()
    }
}

impl Drop for SnapshotWriter {
    fn drop(&mut self) {
        // A finished dump has another name. A file that stays is removed at the next recovery point.
        self.job.shared.files.disk.remove_file(&self.dump.path).ok();
        *self.job.shared.unfinished_dump.lock() = None;
    }
}

impl Shared {
    fn check_not_abandoned(&self) -> Result<(), StorageError> {
        match self.are_snapshots_abandoned.load(Ordering::SeqCst) {
            true => Err(StorageError::refused("the snapshot's files are being replaced")),
            false => Ok(()),
        }
    }

    /// Excludes recovery points, which remove dumps and replace `CURRENT`.
    pub(super) fn lock_snapshots(&self) -> Result<MutexGuard<'_, Option<Current>>, StorageError> {
        let guard = self.written.lock();
        self.check_not_abandoned()?;
        self.files.health.check().map(|()| guard)
    }

    /// Makes a dump the one that a start replays from, or falls back to if `CURRENT` has a newer one.
    fn start_from(&self, written: &mut Option<Current>, dump: StateDumpRef) -> Result<(), StorageError> {
        let Some(current) = written else { return Ok(()) };
        if let Some(own) = current.point.dump.filter(|own| own.position >= dump.position) {
            let mut older = self.older_dump.lock();
            *older = older.take().max((own.position > dump.position).then(|| dump.file_name()));
            return Ok(());
        }
        current.point.dump = Some(dump);
        current.store(&*self.files.disk, &self.files.dir)?;
        self.set_recovery_point(current.point.clone());
        Ok(())
    }

    fn pending_at(&self, at: LogIndex) -> Option<RecoveryPoint> {
        let is_at = |point: &RecoveryPoint| point.position.is_some_and(|position| position.log_index == at);
        self.snapshots.lock().pending.clone().filter(is_at)
    }
}

impl View {
    /// The newest certified snapshot.
    #[must_use]
    pub fn certified_snapshot(&self) -> Option<RecoveryPoint> {
        self.shared.snapshots.lock().certified.clone()
    }

    /// The dump of the pending snapshot, if that is at log index `at`.
    ///
    /// # Errors
    /// If the dump cannot be opened.
    pub fn pending_dump(&self, at: LogIndex) -> Result<Option<DumpedState>, StorageError> {
        let Shared { files, ledger_id, .. } = &*self.shared;
        let dump = self.shared.pending_at(at).and_then(|point| point.dump);
        dump.map(|dump| open_dump(&*files.disk, &files.dir, *ledger_id, &dump)).transpose()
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
        self.end_pending(at, |shared, written| {
            let disk = &*shared.files.disk;
            let dir = &shared.files.dir;
            let pending = dir.join(DERIVING_FILE);
            let Some(mut current) = Current::load_from(disk, &pending)? else {
                return Err(StorageError::corrupt(&pending, 0, "it is missing"));
            };

            current.point.leaf = Some(leaf);
            current.point.dump.map_or(Ok(()), |dump| shared.start_from(written, dump))?;
            current.store_as(disk, &dir.join(DERIVED_FILE))?;

            *shared.snapshots.lock() = Snapshots { certified: Some(current.point.clone()), pending: None };
            Ok(current.point)
        })
    }

    /// Removes the pending snapshot and its dump, if it is at log index `at`.
    ///
    /// # Errors
    /// As [`Self::certify_snapshot`].
    pub fn discard_snapshot(&self, at: LogIndex) -> Result<(), StorageError> {
        let discard = |shared: &Shared, _: &mut Option<Current>| Ok(shared.snapshots.lock().pending.take());
        self.end_pending(at, discard).map(drop)
    }

    /// Ends all work on snapshots, before the files are replaced or reopened. On return, no job of these
    /// files changes anything but its own temporary file.
    pub fn abandon_snapshots(&self) {
        let _guard = self.shared.written.lock();
        self.shared.are_snapshots_abandoned.store(true, Ordering::SeqCst);
    }

    fn end_pending<T>(
        &self,
        at: LogIndex,
        end: impl FnOnce(&Shared, &mut Option<Current>) -> Result<T, StorageError>,
    ) -> Result<Option<T>, StorageError> {
        let shared = &*self.shared;
        let files = &self.shared.files;

        let mut written = match shared.lock_snapshots() {
            Err(StorageError::Refused { .. }) => return Ok(None),
            locked => locked?,
        };
        if shared.pending_at(at).is_none() {
            return Ok(None);
        }

        let ended = end(shared, &mut written).and_then(|ended| {
            // If the file reappears after a crash, it is ended again or replaced by the next snapshot.
            remove_both(&*files.disk, &files.dir.join(DERIVING_FILE))?;
            shared.remove_other_dumps().map(|()| Some(ended))
        });

        ended.map_err(|error| files.health.fail(error))
    }
}
