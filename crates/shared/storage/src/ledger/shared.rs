//! The state that the writer, views and jobs of one ledger directory share.

use std::sync::atomic::{AtomicBool, AtomicU64};

use parking_lot::Mutex;

use muniment_core::{Hash, LedgerId, TreeSize};

use super::checkpoint_notes::CheckpointNotes;
use super::current::{Current, RecoveryPoint};
use super::files::Files;
use super::snapshots::Snapshots;
use super::state_dump::{StateDumpRef, directory, log_index_of, names};
use super::upper_nodes::UpperNodes;
use crate::error::{At, StorageError};

#[derive(Debug)]
pub(super) struct Shared {
    pub(super) files: Files,
    pub(super) ledger_id: LedgerId,
    /// The size and root that views see. Like the next two, it is locked only to copy or set it.
    pub(super) published: Mutex<(TreeSize, Hash)>,
    pub(super) recovery_point: Mutex<RecoveryPoint>,
    pub(super) snapshots: Mutex<Snapshots>,
    /// Checkpoint notes. Locked while one is appended or read, or while they are thinned.
    pub(super) checkpoints: Mutex<CheckpointNotes>,
    pub(super) upper_nodes: UpperNodes,
    /// The `CURRENT` that was written last since opening. Locked while it or a snapshot is replaced.
    pub(super) written: Mutex<Option<Current>>,
    /// The name of the file that a snapshot is writing.
    pub(super) unfinished_dump: Mutex<Option<String>>,
    pub(super) are_snapshots_abandoned: AtomicBool,
    /// The length of the newest dump that a recovery point wrote, or else of the one that was opened.
    pub(super) restart_bytes: AtomicU64,
    /// One message for each damaged file that opening recovered from.
    pub(super) repairs: Vec<String>,
    /// The name of the state dump that a start falls back to if the newest is damaged.
    pub(super) older_dump: Mutex<Option<String>>,
}

impl Shared {
    pub(super) fn new(
        files: Files,
        ledger_id: LedgerId,
        recovery_point: RecoveryPoint,
        snapshots: Snapshots,
        (checkpoints, repairs): (CheckpointNotes, Vec<String>),
    ) -> Self {
        Self {
            files,
            ledger_id,
            published: Mutex::new((recovery_point.size, recovery_point.root)),
            recovery_point: Mutex::new(recovery_point),
            snapshots: Mutex::new(snapshots),
            checkpoints: Mutex::new(checkpoints),
            upper_nodes: UpperNodes::default(),
            written: Mutex::default(),
            unfinished_dump: Mutex::default(),
            are_snapshots_abandoned: AtomicBool::new(false),
            restart_bytes: AtomicU64::new(0),
            repairs,
            older_dump: Mutex::default(),
        }
    }

    pub(super) fn publish(&self, size: TreeSize, root: Hash) {
        *self.published.lock() = (size, root);
    }

    pub(super) fn recovery_point(&self) -> RecoveryPoint {
        self.recovery_point.lock().clone()
    }

    pub(super) fn set_recovery_point(&self, point: RecoveryPoint) {
        let before = std::mem::replace(&mut *self.recovery_point.lock(), point.clone()).dump;
        if let Some(before) = before.filter(|before| point.dump.is_some_and(|dump| dump != *before)) {
            *self.older_dump.lock() = Some(before.file_name());
        }
    }

    /// Finds the dump to fall back to if the newest is damaged.
    pub(super) fn find_older_dump(&self) -> Result<(), StorageError> {
        let newest = self.recovery_point().dump.as_ref().map(StateDumpRef::file_name);
        let mut names = names(&*self.files.disk, &self.files.dir)?;
        names.retain(|name| {
            log_index_of(name).is_some() && newest.as_ref().is_some_and(|newest| name < newest)
        });
        *self.older_dump.lock() = names.pop_last();
        Ok(())
    }

    /// Removes the dumps that no recovery point or snapshot refers to, except the fallback dump. The
    /// directory is not flushed: a dump that reappears after a crash is removed next time.
    pub(super) fn remove_other_dumps(&self) -> Result<(), StorageError> {
        let Files { disk, dir, .. } = &self.files;
        let recovery_point = self.recovery_point();
        let before = self.older_dump.lock().clone();
        let mut others = names(&**disk, dir)?;

        let Snapshots { certified, pending } = self.snapshots.lock().clone();
        let points = [Some(recovery_point), certified, pending].into_iter().flatten();
        let referenced = points.filter_map(|point| point.dump.as_ref().map(StateDumpRef::file_name));
        let unfinished = self.unfinished_dump.lock().clone();
        for name in referenced.chain(before).chain(unfinished) {
            others.remove(&name);
        }

        for name in others {
            let path = directory(dir).join(name);
            match disk.remove_file(&path) {
                // A snapshot that failed has removed its file meanwhile.
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                removed => removed.at("remove", &path)?,
            }
        }

        Ok(())
    }
}
