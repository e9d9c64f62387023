//! A data directory without a Raft log.
//!
//! There is no log to replay, so each of its recovery points has a state dump.

use std::path::Path;
use std::sync::Arc;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::founding::Founding;
use muniment_core::roster::Roster;
use muniment_core::{LogIndex, RaftTerm};
use muniment_ledger::Ledger;
use muniment_store::ledger::{
    Checkpoints, EntryPosition, OpenLedger, RecoveryPointJob, RecoveryPointMeta, StateDump,
};
use muniment_store::{DataDir, FileDisk, Identity, SideFile, StorageError};

use crate::apply::machine::{ApplyError, Machine};
use crate::apply::start_error::StartError;
use crate::apply::verify_stage::verify;
use crate::copies::certified::verified_checkpoint;
use crate::copies::error::CopyError;
use crate::log::snapshot::{decode_raft_state, encode_raft_state};
use crate::log::type_config::{RaftEntry, RaftPayload, RaftStoredMembership};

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
    /// Opens the files at their recovery point. `restored` is the state at that point, if the caller has it
    /// already.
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
        let (position, membership) = decode_raft_state(&point.membership)?;
        Ok(Self { machine: Machine::new(ledger, writer, view, position, membership), checkpoints })
    }

    /// The latest stored checkpoint, verified.
    pub(crate) fn checkpoint(&self, roster: &Roster) -> Result<Option<Checkpoint>, CopyError> {
        let note = self.checkpoints.latest()?.map(|(_, note)| note);
        verified_checkpoint(roster, &note.unwrap_or_default())
    }

    /// The index of the entry that is applied next.
    pub(crate) fn next(&self) -> LogIndex {
        LogIndex(self.machine.position.map_or(0, |position| position.index + 1))
    }

    /// Applies the next entry. Readers do not see it yet.
    pub(crate) fn apply(&mut self, RaftEntry { log_id, payload }: RaftEntry) -> Result<(), ApplyError> {
        match payload {
            RaftPayload::Normal(data) => {
                let batch = verify(&self.machine.ledger.context(), &data.0);
                self.machine.apply(log_id, &batch)?;
            }
            RaftPayload::Membership(membership) => {
                self.machine.membership = RaftStoredMembership::new(Some(log_id), membership);
            }
            RaftPayload::Blank => {}
        }
        self.machine.position = Some(log_id);
        Ok(())
    }

    /// Stores a checkpoint, and prepares a recovery point of the current state. `None` before the first
    /// entry.
    pub(crate) fn prepare_sync(
        &self,
        checkpoint: Option<&Checkpoint>,
    ) -> Result<Option<RecoveryPointJob>, StorageError> {
        let Machine { ledger, writer, files, membership, .. } = &self.machine;
        let Some(log_id) = self.machine.position else { return Ok(None) };
        if let Some(checkpoint) = checkpoint {
            self.checkpoints.append(checkpoint.body.size, checkpoint.to_note().as_bytes())?;
        }
        let position =
            EntryPosition { log_index: LogIndex(log_id.index), raft_term: RaftTerm(log_id.leader_id.term) };
        let is_dumped = files.recovery_point().dump.is_some_and(|dump| dump.position == position);
        let (state, ledger_id) = (ledger.view(), ledger.ledger_id());
        let dump: StateDump = Box::new(move |out| state.dump(&ledger_id, out));
        let meta = RecoveryPointMeta { position, membership: encode_raft_state(&log_id, membership) };
        writer.prepare_recovery_point(meta, (!is_dumped).then_some(dump)).map(Some)
    }

    /// Like `prepare_sync`, but writes the recovery point at once.
    pub(crate) fn sync(&self, checkpoint: Option<&Checkpoint>) -> Result<(), StorageError> {
        self.prepare_sync(checkpoint)?.map_or(Ok(()), |job| job.run().map(drop))
    }
}
