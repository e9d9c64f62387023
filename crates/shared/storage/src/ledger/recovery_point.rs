//! Writes recovery points, off the apply thread. After a crash the evidence files are truncated to one.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::checkpoint_notes::Thinned;
use super::current::{Current, RecoveryPoint};
use super::dump_writer::DumpWriter;
use super::entry_position::EntryPosition;
use super::shared::Shared;
use super::snapshot_job::SnapshotJob;
use super::state_dump::{FULL, PARTIAL, StateDump, StateDumpRef, directory, file_name};
use crate::error::{At as _, StorageError};

/// The Raft layer's data for a recovery point, which the store keeps with the files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryPointMeta {
    /// The last entry applied.
    pub position: EntryPosition,
    /// The membership at that entry and other Raft state. It is opaque to the store.
    pub membership: Vec<u8>,
}

/// What a state with an object store has in memory. A start needs both.
pub struct PartialDump {
    /// The directory for it, which is created if needed. Older files in it are removed.
    pub dir: PathBuf,
    /// Its content.
    pub content: StateDump,
}

/// Writes a recovery point for the state in which the job was prepared.
#[must_use = "a recovery point is made by running the job"]
pub struct RecoveryPointJob {
    pub(super) shared: Arc<Shared>,
    /// Without the dump, and without the files that are local to this node.
    pub(super) point: Current,
    pub(super) dump: Option<StateDump>,
    pub(super) partial_dump: Option<PartialDump>,
    pub(super) is_snapshot: bool,
}

impl RecoveryPointJob {
    /// Also writes a partial dump. The recovery point keeps referring to the last full one.
    pub fn with_partial_dump(self, dump: PartialDump) -> Self {
        Self { partial_dump: Some(dump), ..self }
    }

    /// The job that makes a snapshot of this recovery point, for a marker in the log that requests one.
    pub fn snapshot(&mut self) -> SnapshotJob {
        self.is_snapshot = true;
        SnapshotJob { shared: Arc::clone(&self.shared), point: self.point.clone() }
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
        let mut written = shared.written.lock();
        shared.files.health.check()?;
        let newest = shared.recovery_point();
        if newest.position > self.point.point.position {
            return Ok(newest);
        }
        let current = self.make().map_err(|error| shared.files.health.fail(error))?;
        Ok(written.insert(current).point.clone())
    }

    fn make(self) -> Result<Current, StorageError> {
        let Self { shared, point: mut current, dump, partial_dump, is_snapshot } = self;
        let files = &shared.files;
        let header = current.dump_header();
        current.drop_reports(files.deleted());

        // Take the lengths before the flush, so that all bytes that they cover become durable.
        let Thinned { lengths, dropped } =
            shared.checkpoints.lock().thin(files, is_snapshot.then_some(header.size))?;
        current.lengths.extend(lengths);
        files.sync()?;

        let write = |dir: &PathBuf, magic, content| -> Result<StateDumpRef, StorageError> {
            let temporary = dir.join(file_name(header.size, header.position)).with_extension("tmp");
            let written = DumpWriter::create(&files.disk, temporary, magic, header)?.write(content)?;
            shared.restart_bytes.store(written.bytes, Ordering::Relaxed);
            Ok(written)
        };

        let full = dump.map(|content| write(&directory(&files.dir), FULL, content)).transpose()?;
        current.point.dump = full.or(shared.recovery_point().dump);
        let partial = partial_dump.map(|PartialDump { dir, content }| {
            crate::replace::create_dirs(&*files.disk, &dir)?;
            Ok::<_, StorageError>((write(&dir, PARTIAL, content)?.file_name(), dir))
        });
        let partial = partial.transpose()?;

        current.store(&*files.disk, &files.dir)?;
        // No recovery point refers to these now. The next open removes any that reappears after a crash.
        dropped.into_iter().try_for_each(|file| files.remove(file))?;
        shared.set_recovery_point(current.point.clone());
        shared.remove_other_dumps()?;

        // Until `CURRENT` was replaced, a start needed the previous partial dump.
        if let Some((name, dir)) = partial {
            for other in
                files.disk.list(&dir).at("list", &dir)?.into_iter().filter(|entry| entry.name != name)
            {
                // A store that is discarded meanwhile removes its dumps itself.
                files.disk.remove_file(&dir.join(other.name)).ok();
            }
        }

        Ok(current)
    }
}

impl std::fmt::Debug for RecoveryPointJob {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RecoveryPointJob").field("point", &self.point.point).finish_non_exhaustive()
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
