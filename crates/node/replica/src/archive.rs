//! Archives: the leaves of a stopped node's directory or a backup, as a replica's directory.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::roster::Roster;
use muniment_core::{Hash, LeafIndex, Stub, TreeSize};
use muniment_object_store::STATE_DIR;
use muniment_raft::standalone::{RAFT_DIR, replay_whole_log, root_at};
use muniment_raft::{LedgerView, stored_roster};
use muniment_storage::disk::Disk;
use muniment_storage::fsck::{check_leaves, fsck};
use muniment_storage::{DataDir, FileDisk, Identity, OpenError, ReadOnlyDisk, SEGMENT_BYTES, StorageError};

use crate::backup::Backup;
use crate::error::CopyError;
use crate::local_copy::{LocalCopy, open_dir, state_dir, store_roster};
use crate::progress::Progress;
use crate::restore::Sizes;
use crate::salvage::losses::{Losses, LostPart};

/// The entries of a data directory that an archive does not need.
const NOT_COPIED: [&str; 4] = ["LOCK", "lookup", "damaged", "lost+found"];

/// A locked directory that `munimentd replica --offline` can serve.
pub struct Archive {
    data_dir: DataDir,
    copy: LocalCopy,
    /// The given roster, with the later epochs that the source has.
    pub roster: Roster,
    /// Its largest stored checkpoint, which may not cover all of its leaves.
    pub checkpoint: Option<Checkpoint>,
    /// The parts of its leaves that are lost.
    pub losses: Losses,
}

impl Archive {
    /// Copies an intact backup to the new directory `dir`.
    pub(super) fn of_backup(
        source: &Path,
        (dir, spill_bytes): (&Path, u64),
        roster: &Roster,
        progress: &Progress,
    ) -> Result<Self, CopyError> {
        let identity = Identity::of_replica(roster.founding());
        Backup::open(source)?.restore(
            (dir, &identity),
            roster,
            Sizes { log_segment_bytes: SEGMENT_BYTES, spill_bytes },
            progress,
        )?;
        Self::open((dir, spill_bytes), roster, Losses::default())
    }

    /// Copies the intact data directory of a stopped member or replica to the new directory `dir`. A member's
    /// whole Raft log is applied, since a client may have had an acknowledgement without its knowledge.
    pub(super) fn of_data_dir(
        source: &Path,
        (dir, spill_bytes): (&Path, u64),
        roster: &Roster,
    ) -> Result<Self, CopyError> {
        convert(source, (dir, spill_bytes), roster)?;
        match fsck(&(Arc::new(FileDisk) as Arc<dyn Disk>), dir, &check_leaves)?.findings.first() {
            Some(finding) => Err(CopyError::Invalid(finding.to_string())),
            None => Self::open((dir, spill_bytes), roster, Losses::default()),
        }
    }

    pub(super) fn open(
        (dir, spill_bytes): (&Path, u64),
        roster: &Roster,
        losses: Losses,
    ) -> Result<Self, CopyError> {
        let data_dir = open_dir(dir, roster.founding())?;
        let roster = stored_roster(roster.clone(), &FileDisk, dir)?;
        let copy = LocalCopy::open((&data_dir, &state_dir(dir, spill_bytes)), roster.founding(), None)?;
        Ok(Self { checkpoint: copy.checkpoint(&roster)?, data_dir, copy, roster, losses })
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

    /// The reports below this leaf were deleted under the ledger's floor; 0 if none was. They are no loss.
    #[must_use]
    pub fn kept_from(&self) -> LeafIndex {
        self.copy.machine.files.kept_from()
    }

    /// A leaf's stub; `None` if it is lost.
    #[must_use]
    pub fn stub(&self, leaf: LeafIndex) -> Option<Stub> {
        let is_kept = self.losses.of(leaf.0) < Some(LostPart::Stub);
        Stub::decode(&is_kept.then(|| self.copy.machine.files.stub(leaf))?.ok()?).ok()
    }

    /// A leaf's record; `None` if it is lost or deleted.
    #[must_use]
    pub fn record(&self, leaf: LeafIndex) -> Option<Vec<u8>> {
        let is_kept = self.losses.of(leaf.0) < Some(LostPart::Record);
        Some(is_kept.then(|| self.copy.machine.files.record(leaf))?.ok()?.1)
    }

    /// Stores a checkpoint of its leaves that another source had, with the roster that proves it.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn keep(&self, checkpoint: &Checkpoint, roster: &Roster) -> Result<(), StorageError> {
        store_roster(&self.data_dir, roster)?;
        self.copy.sync(Some(checkpoint))
    }
}

/// Copies a data directory, opens the copy as its node would, and keeps the evidence files and the state.
fn convert(source: &Path, (dir, spill_bytes): (&Path, u64), roster: &Roster) -> Result<(), CopyError> {
    // Any other failure means a read-only disk, on which no node runs.
    let lock = FileDisk.lock(&source.join("LOCK"));
    if lock.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
        return Err(OpenError::Locked { path: source.join("LOCK") }.into());
    }

    let identity = Identity::load(&ReadOnlyDisk, source).map_err(OpenError::from)?;
    let identity = identity.ok_or_else(|| CopyError::Invalid("its file `identity` is missing".to_owned()))?;
    let has_log = fs::read_dir(source.join(RAFT_DIR)).is_ok_and(|mut segments| segments.next().is_some());
    if !identity.is_replica() && !has_log {
        return Err(CopyError::Invalid("its Raft log is missing".to_owned()));
    }

    let work = dir.join("work");
    copy_dir(source, &work)?;
    let mut opened = DataDir::open(Arc::new(FileDisk), &work, &identity)?;
    let state_dir = state_dir(&work, spill_bytes);

    let copy = if identity.is_replica() {
        LocalCopy::open((&opened, &state_dir), roster.founding(), None)?
    } else {
        let (machine, checkpoints) = replay_whole_log(&mut opened, &state_dir, roster.founding())?;
        LocalCopy { machine, checkpoints }
    };

    // This also reads every object, so a damaged store is found here.
    copy.sync_whole(None)?;
    drop(copy);

    let roster = stored_roster(roster.clone(), &FileDisk, &work)?;
    drop(opened);

    let moved = ["ledger", STATE_DIR].into_iter().try_for_each(|name| {
        match fs::rename(work.join(name), dir.join(name)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            moved => moved,
        }
    });
    moved.and_then(|()| fs::remove_dir_all(&work)).map_err(|error| CopyError::io("move", &work, &error))?;
    Ok(store_roster(&open_dir(dir, roster.founding())?, &roster)?)
}

/// Copies the files that an archive may need. An error names the file.
pub(super) fn copy_dir(from: &Path, to: &Path) -> Result<(), CopyError> {
    let failed = |error| CopyError::io("copy", from, &error);
    fs::create_dir_all(to).map_err(failed)?;

    for entry in fs::read_dir(from).map_err(failed)? {
        let (path, name) = entry.map(|entry| (entry.path(), entry.file_name())).map_err(failed)?;
        if NOT_COPIED.iter().any(|skipped| name == *skipped) {
            continue;
        }
        if path.is_dir() {
            copy_dir(&path, &to.join(name))?;
        } else {
            copy_file(&path, &to.join(name)).map_err(|error| CopyError::io("copy", &path, &error))?;
        }
    }

    fs::File::open(to).and_then(|dir| dir.sync_all()).map_err(failed)
}

fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let mut copy = fs::File::create(to)?;
    io::copy(&mut fs::File::open(from)?, &mut copy)?;
    copy.sync_all()
}
