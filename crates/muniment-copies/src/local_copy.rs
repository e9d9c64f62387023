//! A data directory without a Raft log.
//!
//! There is no log to replay, so each of its recovery points has a state dump.

use std::path::Path;
use std::sync::Arc;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::founding::Founding;
use muniment_core::roster::Roster;
use muniment_ledger::Ledger;
use muniment_raft::StartError;
use muniment_raft::standalone::Machine;
use muniment_store::ledger::{Checkpoints, OpenLedger, RecoveryPointJob, StateDump};
use muniment_store::{DataDir, FileDisk, Identity, SideFile, StorageError};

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

/// Stores the later epochs that a roster has, if any.
pub(crate) fn store_roster(data_dir: &DataDir, roster: &Roster) -> Result<(), StorageError> {
    if roster.epoch() == 0 { Ok(()) } else { data_dir.store(SideFile::Members, &roster.encode()) }
}

impl LocalCopy {
    /// Opens the files at their recovery point. `restored` is the state there, if the caller has it.
    pub(crate) fn open(
        data_dir: &DataDir,
        founding: &Founding,
        restored: Option<Ledger>,
    ) -> Result<Self, StartError> {
        let dir = data_dir.ledger_dir();
        let OpenLedger { writer, view, checkpoints, state } =
            muniment_store::ledger::open(data_dir.disk(), &dir, data_dir.identity())?;
        let point = view.recovery_point();
        if state.as_ref().map(|dumped| dumped.reference.position) != point.position {
            let what = "the state dump of the recovery point is damaged or missing".to_owned();
            return Err(StorageError::Corrupt { path: dir.join("world"), offset: 0, what }.into());
        }
        let ledger = match (restored, state) {
            (Some(restored), _) => restored,
            (None, Some(dumped)) => Ledger::restore(founding, &dumped.state)?,
            (None, None) => Ledger::found(founding),
        };
        Ok(Self { machine: Machine::at_recovery_point(ledger, writer, view)?, checkpoints })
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
        let (state, ledger_id) = (ledger.view(), ledger.ledger_id());
        let dump: StateDump = Box::new(move |out| state.dump(&ledger_id, out));
        writer.prepare_recovery_point(meta, (!is_dumped).then_some(dump)).map(Some)
    }

    /// Like `prepare_sync`, but writes the recovery point at once.
    pub(crate) fn sync(&self, checkpoint: Option<&Checkpoint>) -> Result<(), StorageError> {
        self.prepare_sync(checkpoint)?.map_or(Ok(()), |job| job.run().map(drop))
    }
}
