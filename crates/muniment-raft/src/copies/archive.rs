//! Archives: all that a stopped node's directory or a backup holds, as a replica's directory. The source is only read.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::roster::Roster;
use muniment_core::{Hash, TreeSize};
use muniment_store::disk::Disk;
use muniment_store::fsck::{Finding, check_leaves, fsck};
use muniment_store::ledger::CheckpointAges;
use muniment_store::snapshot_dir::SnapshotDir;
use muniment_store::{DataDir, FileDisk, Identity, OpenError, ReadOnlyDisk, SEGMENT_BYTES, StorageError};

use crate::apply::own_log::open_own_log;
use crate::apply::published::LedgerView;
use crate::apply::recovery::{open_machine, stored_roster};
use crate::apply::start_error::StartError;
use crate::copies::backup::{Backup, EVIDENCE};
use crate::copies::error::CopyError;
use crate::copies::local_copy::{LocalCopy, keep_roster, open_dir};
use crate::copies::progress::Progress;
use crate::notary::root_at;

/// What a data directory has that an archive does not need.
const NOT_COPIED: [&str; 4] = ["LOCK", "lookup", "damaged", "lost+found"];
/// Bytes of log that are read at once.
const READ_BYTES: usize = 8 * 1024 * 1024;

/// A locked directory that `munimentd replica --offline` can serve.
pub struct Archive {
    data_dir: DataDir,
    copy: LocalCopy,
    /// The given roster, with the later epochs that the source has.
    pub roster: Roster,
    /// The source's latest checkpoint. It may cover fewer leaves than the archive has, or more.
    pub checkpoint: Option<Checkpoint>,
    /// What a check of every byte found damaged.
    pub damage: Vec<Finding>,
}

impl Archive {
    /// Copies a backup, or the data directory of a stopped member or replica, to the new directory `dir`. A
    /// member's whole Raft log is applied, since an entry may have been acknowledged without its knowledge.
    ///
    /// # Errors
    /// [`CopyError`] says why the source cannot be used. The caller removes `dir`.
    pub fn salvage(
        source: &Path,
        dir: &Path,
        roster: &Roster,
        progress: &Progress,
    ) -> Result<Self, CopyError> {
        let (disk, founding): (Arc<dyn Disk>, _) = (Arc::new(FileDisk), roster.founding());
        let damage = if Backup::is_at(source) {
            let backup = Backup::open(source)?;
            match backup.restore((dir, &Identity::of_replica(founding)), roster, SEGMENT_BYTES, progress) {
                Err(CopyError::Invalid(_)) => {
                    take_damaged(&backup, source, dir, roster)?;
                    fsck(&disk, dir, &check_leaves)?.findings
                }
                restored => restored.map(|()| Vec::new())?,
            }
        } else {
            convert(source, dir, roster)?;
            fsck(&disk, dir, &check_leaves)?.findings
        };
        let (data_dir, roster) = (open_dir(dir, founding)?, stored_roster(roster.clone(), &*disk, dir)?);
        let copy = LocalCopy::open(&data_dir, founding, None)?;
        Ok(Self { checkpoint: copy.checkpoint(&roster)?, data_dir, copy, roster, damage })
    }

    /// Its directory.
    #[must_use]
    pub fn dir(&self) -> PathBuf {
        self.data_dir.path().to_owned()
    }

    /// Its leaves and state.
    #[must_use]
    pub fn view(&self) -> LedgerView {
        self.copy.machine.view()
    }

    /// The root of its first leaves; `None` if it has fewer, or their hashes are damaged.
    #[must_use]
    pub fn root_at(&self, size: TreeSize) -> Option<Hash> {
        let files = &self.copy.machine.files;
        (size <= files.size()).then(|| root_at(self.roster.founding().suite, size, files).ok()).flatten()
    }

    /// Stores a checkpoint of its leaves that another source had, with the roster that proves it.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn keep(&self, checkpoint: &Checkpoint, roster: &Roster) -> Result<(), StorageError> {
        keep_roster(&self.data_dir, roster)?;
        self.copy.sync(Some(checkpoint))
    }
}

/// Copies a backup that a restore has refused as it is, so that its intact records can still be served.
fn take_damaged(backup: &Backup, source: &Path, dir: &Path, roster: &Roster) -> Result<(), CopyError> {
    fs::remove_dir_all(dir).map_err(|error| CopyError::io("remove", dir, &error))?;
    let data_dir = open_dir(dir, roster.founding())?;
    let ledger_dir = data_dir.ledger_dir();
    copy_dir(&source.join(EVIDENCE), &ledger_dir).map_err(|error| CopyError::io("copy", source, &error))?;
    SnapshotDir::new(data_dir.disk(), &ledger_dir, data_dir.identity().clone()).adopt(backup.manifest())?;
    keep_roster(&data_dir, backup.roster())?;
    Ok(LocalCopy::open(&data_dir, roster.founding(), None)?.sync(Some(backup.checkpoint()))?)
}

/// Copies a data directory, opens the copy as its node would, and keeps the evidence files.
fn convert(source: &Path, dir: &Path, roster: &Roster) -> Result<(), CopyError> {
    let identity = Identity::load(&ReadOnlyDisk, source).map_err(OpenError::from)?;
    let neither = || CopyError::Refused("it is neither a data directory nor a backup".to_owned());
    let identity = identity.ok_or_else(neither)?;
    if identity.ledger_id != roster.founding().ledger_id() {
        return Err(CopyError::Refused(format!("it belongs to another ledger, {}", identity.origin)));
    }
    // Another failure means a read-only disk, on which no node runs.
    let lock = FileDisk.lock(&source.join("LOCK"));
    if lock.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
        return Err(OpenError::Locked { path: source.join("LOCK") }.into());
    }
    let work = dir.join("work");
    copy_dir(source, &work).map_err(|error| CopyError::io("copy", source, &error))?;
    let mut opened = DataDir::open(Arc::new(FileDisk), &work, &identity)?;
    if !identity.is_replica() {
        apply_log(&mut opened, roster)?;
    }
    let roster = stored_roster(roster.clone(), &FileDisk, &work)?;
    drop(opened);
    let moved = match fs::rename(work.join("ledger"), dir.join("ledger")) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        moved => moved,
    };
    moved.and_then(|()| fs::remove_dir_all(&work)).map_err(|error| CopyError::io("move", &work, &error))?;
    Ok(keep_roster(&open_dir(dir, roster.founding())?, &roster)?)
}

/// Applies a member's log to its end, and makes a recovery point there.
fn apply_log(data_dir: &mut DataDir, roster: &Roster) -> Result<(), StartError> {
    let replay = |error: &dyn std::fmt::Display| StartError::Replay(error.to_string());
    let log = open_own_log(data_dir, SEGMENT_BYTES, true)?;
    let (machine, checkpoints) =
        open_machine(data_dir, roster.founding(), None, &log.tail, CheckpointAges::DESIGN, None)?;
    let mut copy = LocalCopy { machine, checkpoints };
    loop {
        let entries = log.tail.read(copy.next().0..u64::MAX, READ_BYTES).map_err(|error| replay(&error))?;
        if entries.first().is_none_or(|entry| entry.log_id.index != copy.next().0) {
            return Ok(copy.sync(None)?);
        }
        entries.into_iter().try_for_each(|entry| copy.apply(entry)).map_err(|error| replay(&error))?;
    }
}

fn copy_dir(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let (path, name) = entry.map(|entry| (entry.path(), entry.file_name()))?;
        if NOT_COPIED.iter().any(|skipped| name == *skipped) {
            continue;
        }
        if path.is_dir() {
            copy_dir(&path, &to.join(name))?;
        } else {
            let mut copy = fs::File::create(to.join(name))?;
            io::copy(&mut fs::File::open(&path)?, &mut copy)?;
            copy.sync_all()?;
        }
    }
    fs::File::open(to)?.sync_all()
}
