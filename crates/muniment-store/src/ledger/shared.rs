//! The state that the writer, views and jobs of one ledger directory share.

use parking_lot::Mutex;

use muniment_core::{Hash, LedgerId, TreeSize};

use super::checkpoint_notes::CheckpointNotes;
use super::current::RecoveryPoint;
use super::files::Files;
use super::snapshots::Snapshots;
use super::state_dump::{StateDumpRef, directory, names};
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
    /// Held while a recovery point is written.
    pub(super) recovery_point_lock: Mutex<()>,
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
            recovery_point_lock: Mutex::new(()),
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
        names.retain(|name| newest.as_ref().is_some_and(|newest| name < newest));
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
        for name in referenced.chain(before) {
            others.remove(&name);
        }
        for name in others {
            let path = directory(dir).join(name);
            disk.remove_file(&path).at("remove", &path)?;
        }
        Ok(())
    }
}
