//! A data directory without a Raft log.
//!
//! There is no log to replay, so each of its recovery points has a state dump, full or partial.

use std::path::Path;
use std::sync::Arc;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::founding::Founding;
use muniment_core::roster::Roster;
use muniment_core::{LeafIndex, UnixMillis};
use muniment_object_store::{StateDir, StateOptions};
use muniment_raft::StartError;
use muniment_raft::standalone::{Machine, resume};
use muniment_state_machine::Ledger;
use muniment_storage::ledger::{Checkpoints, Deletion, OpenLedger, RecoveryPointJob};
use muniment_storage::{DataDir, FileDisk, Identity, SideFile, StorageError};

use crate::error::CopyError;
use crate::snapshot::verified_checkpoint;

/// The evidence files and the state that goes with them.
pub(crate) struct LocalCopy {
    pub(crate) machine: Machine,
    pub(crate) checkpoints: Checkpoints,
}

/// Locks a replica's directory, which is created if needed.
pub(crate) fn open_dir(path: &Path, founding: &Founding) -> Result<DataDir, CopyError> {
    Ok(DataDir::open(Arc::new(FileDisk), path, &Identity::of_replica(founding))?)
}

/// The object stores of a directory.
pub(crate) fn state_dir(parent: &Path, spill_bytes: u64) -> StateDir {
    StateDir::new(Arc::new(FileDisk), parent, StateOptions::new(spill_bytes))
}

/// Stores the later epochs that a roster has, if any.
pub(crate) fn store_roster(data_dir: &DataDir, roster: &Roster) -> Result<(), StorageError> {
    if roster.epoch() == 0 { Ok(()) } else { data_dir.store(SideFile::Members, &roster.encode()) }
}

impl LocalCopy {
    /// Opens the files at their recovery point. `restored` is the state there, if the caller has it.
    pub(crate) fn open(
        (data_dir, state_dir): (&DataDir, &StateDir),
        founding: &Founding,
        restored: Option<Ledger>,
    ) -> Result<Self, StartError> {
        let dir = data_dir.ledger_dir();
        let (partial, restored) = resume((data_dir, state_dir), founding, restored)?;
        let is_resumed = matches!(partial, Ok(Some(_)));
        let OpenLedger { writer, view, checkpoints, state } =
            muniment_storage::ledger::open_from(data_dir.disk(), &dir, data_dir.identity(), partial)?;

        let point = view.recovery_point();
        if state.as_ref().map(|dumped| dumped.reference.position) != point.position {
            let what =
                "the state dump of the recovery point, or its object store, is damaged or missing".to_owned();
            return Err(StorageError::Corrupt { path: dir.join("world"), offset: 0, what }.into());
        }

        if !is_resumed {
            state_dir.clear();
        }
        let ledger = match restored {
            Some(restored) => restored,
            None => state_dir.restore(founding, state.map(|dumped| dumped.reader()))?,
        };

        let copy = Self { machine: Machine::at_recovery_point(ledger, writer, view)?, checkpoints };
        if muniment_object_store::is_dump_due(&copy.machine.ledger) {
            copy.sync(None)?;
        }
        Ok(copy)
    }

    pub(crate) fn checkpoint(&self, roster: &Roster) -> Result<Option<Checkpoint>, CopyError> {
        let note = self.checkpoints.latest()?.map(|(_, note)| note);
        verified_checkpoint(roster, &note.unwrap_or_default())
    }

    /// Stores a checkpoint and prepares a recovery point of the current state. `None` before the first entry.
    pub(crate) fn prepare_sync(
        &self,
        checkpoint: Option<&Checkpoint>,
    ) -> Result<Option<RecoveryPointJob>, StorageError> {
        let Machine { ledger, writer, files, .. } = &self.machine;
        let Some(meta) = self.machine.recovery_point_meta() else { return Ok(None) };
        if let Some(checkpoint) = checkpoint {
            self.checkpoints.append(checkpoint.body.size, checkpoint.to_note().as_bytes())?;
        }

        let is_dumped = files.recovery_point().dump.is_some_and(|dump| dump.position == meta.position);
        match is_dumped && ledger.store().is_none() {
            true => writer.prepare_recovery_point(meta, None).map(Some),
            false => muniment_object_store::with_dump(writer, meta, ledger).map(Some),
        }
    }

    /// Like `sync`, but with a full dump, so that `ledger/` is complete without `state/`.
    pub(crate) fn sync_whole(&self, checkpoint: Option<&Checkpoint>) -> Result<(), StartError> {
        let Some(mut point) = self.prepare_sync(checkpoint)? else { return Ok(()) };
        let snapshot = self.machine.ledger.store().map(|_| point.snapshot());
        let ledger = &self.machine.ledger;
        let point = point.run()?;
        if let Some(snapshot) = snapshot.filter(|_| point.dump.map(|dump| dump.position) != point.position) {
            let mut writer = snapshot.begin(0)?;
            ledger.view().dump::<StartError>(&ledger.ledger_id(), &mut |bytes| Ok(writer.write(bytes)?))?;
            writer.keep_uncertified()?;
        }
        Ok(())
    }

    /// Deletes the oldest segments of reports that lie below a leaf and under the floor `before`. That must be in
    /// force at the recovery point. Older dumps do not matter, because no start of such a directory uses one.
    pub(crate) fn delete_reports(
        &self,
        below: LeafIndex,
        before: UnixMillis,
    ) -> Result<Deletion, StorageError> {
        let files = &self.machine.files;
        let delete = || files.delete_reports(below, before, UnixMillis(0));

        let deletion = delete()?;
        if deletion != Deletion::AWAITS_DUMPS {
            return Ok(deletion);
        }

        // The files need some full dump, and a state with an object store may have written only partial ones.
        self.sync_whole(None).map_err(|error| match error {
            StartError::Storage(error) => error,
            other => StorageError::Refused { what: format!("cannot write a state dump: {other}") },
        })?;
        delete()
    }

    /// Like `prepare_sync`, but writes the recovery point at once.
    pub(crate) fn sync(&self, checkpoint: Option<&Checkpoint>) -> Result<(), StorageError> {
        self.prepare_sync(checkpoint)?.map_or(Ok(()), |job| job.run().map(drop))
    }
}
