//! A replica's deletion of expired reports. Its follower thread does it, so that no installation runs meanwhile.

use std::time::Duration;

use muniment_core::{LeafIndex, Stub, UnixMillis};
use muniment_storage::StorageError;
use muniment_storage::ledger::{Deletion, View};
use tokio::sync::oneshot;
use tokio::time::timeout;

use crate::local_copy::LocalCopy;
use crate::replica::Replica;

/// An older request is dropped, because the entries since then may have set a hold.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// A replica that lags may not know of a hold either.
pub(crate) const AWAITS_MEMBER: Deletion = Deletion::Waiting("the replica to catch up with its member");
const AWAITS_RECOVERY_POINT: Deletion = Deletion::Waiting("a recovery point that is later than the floor");

/// A call of [`Replica::delete_reports`].
pub(crate) struct DeletionRequest {
    below: LeafIndex,
    floor_effective: UnixMillis,
    pub(crate) reply: oneshot::Sender<Result<Deletion, StorageError>>,
}

impl Replica {
    /// As [`muniment_raft::Handle::delete_reports`].
    ///
    /// # Errors
    /// If a file cannot be read or written. [`StorageError::Refused`] if the replica is offline or has stopped.
    pub async fn delete_reports(
        &self,
        below: LeafIndex,
        floor_effective: UnixMillis,
    ) -> Result<Deletion, StorageError> {
        let refused = |what: &str| StorageError::Refused { what: what.to_owned() };
        if self.0.options.feed.is_none() {
            return Err(refused("an offline replica deletes nothing"));
        }

        // If the follower has ended, the request is dropped, which closes its reply.
        let (reply, replied) = oneshot::channel();
        self.0.deletions.send(DeletionRequest { below, floor_effective, reply }).ok();

        match timeout(REQUEST_TIMEOUT, replied).await {
            Ok(Ok(deletion)) => deletion,
            Ok(Err(_)) => Err(refused("the replica has stopped following its member")),
            Err(_) => Ok(AWAITS_MEMBER),
        }
    }
}

impl DeletionRequest {
    /// Deletes what is safe now. The copy's state must be that of a cosigned checkpoint.
    pub(crate) fn run(&self, copy: &LocalCopy) -> Result<Deletion, StorageError> {
        let state = copy.machine.ledger.view();
        let Some(floor) = state.floor() else { return Ok(Deletion::Done) };

        // A restart fetches the entries after the recovery point again. A correction among them must not need
        // its target.
        if durable_time(&copy.machine.files)? < floor.effective.max(self.floor_effective) {
            return Ok(AWAITS_RECOVERY_POINT);
        }

        copy.delete_reports(self.below, floor.before)
    }
}

/// When the last leaf of the recovery point was accepted. Unlike the time of an empty entry, that is cosigned.
fn durable_time(files: &View) -> Result<UnixMillis, StorageError> {
    let Some(last) = files.recovery_point().size.0.checked_sub(1) else { return Ok(UnixMillis(0)) };

    let stub = Stub::decode(&files.stub(LeafIndex(last))?);
    let stub = stub.map_err(|error| StorageError::Refused { what: format!("leaf {last}: {error}") })?;
    Ok(stub.accepted_at)
}
