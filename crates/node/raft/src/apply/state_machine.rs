//! openraft's state machine: a thin adapter in front of the apply worker.

use std::io;

use futures::{Stream, TryStreamExt as _};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::{AsyncRuntime, OptionalSend};
use tokio::sync::{mpsc, oneshot};

use crate::apply::verify_stage::VerifyStage;
use crate::environment::Environment;
use crate::gauges::Gauges;
use crate::lifecycle::Lifecycle;
use crate::log::log_reads::LogReads;
use crate::log::log_storage::entries_in_steps;
use crate::log::snapshot::{CurrentSnapshot, RaftSnapshot, RaftSnapshotMeta, SnapshotData};
use crate::log::type_config::{RaftEntry, RaftLogId, RaftPayload, RaftStoredMembership, TypeConfig};
use crate::messages::{ApplyCommand, Backlog, BacklogExtent, CommittedEntry};

pub(crate) type RaftOf<R> =
    openraft::Raft<TypeConfig<<R as Environment>::Runtime>, StateMachine<<R as Environment>::Runtime>>;

/// Hands entries to the verify stage and the apply worker.
pub struct StateMachine<Rt: AsyncRuntime> {
    pub(crate) reads: LogReads,
    pub(crate) commands: mpsc::UnboundedSender<ApplyCommand<Rt>>,
    pub(crate) verify_stage: VerifyStage,
    pub(crate) gauges: Gauges,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) current: CurrentSnapshot,
    /// The last entry received from openraft; initially that of the recovery point.
    pub(crate) last: Option<RaftLogId>,
    pub(crate) membership: RaftStoredMembership,
    /// If more bytes than this are queued and not yet applied, further entries are left in the log.
    ///
    /// Apply pauses while damaged files are repaired, possibly for hours. Waiting for it instead would fill
    /// openraft's command queue, and openraft would then stop acknowledging entries.
    pub(crate) queued_bytes_max: u64,
    /// The newest backlog, if no entry was queued after it.
    pub(crate) backlog: Option<Backlog>,
}

pub(crate) fn batch_bytes(payload: &RaftPayload) -> usize {
    if let RaftPayload::Normal(data) = payload { data.0.len() } else { 0 }
}

/// Returns the current snapshot. If `make` is set, it makes a recovery point first.
pub struct SnapshotBuilder<Rt: AsyncRuntime> {
    current: CurrentSnapshot,
    make: Option<mpsc::UnboundedSender<ApplyCommand<Rt>>>,
}

impl<Rt: AsyncRuntime> StateMachine<Rt> {
    /// Queues the next committed entry for the apply worker.
    fn hand_on(&mut self, (entry, responder): EntryResponder<TypeConfig<Rt>>) -> io::Result<()> {
        let log_id = entry.log_id;
        if let RaftPayload::Membership(membership) = &entry.payload {
            self.membership = RaftStoredMembership::new(Some(log_id), membership.clone());
        }
        self.last = Some(log_id);

        // Always queue an entry whose proposer waits for the outcome. There are few of those, because a
        // leader refuses submissions long before this limit.
        if responder.is_none() && self.leave_in_log(&entry)? {
            return Ok(());
        }

        self.backlog = None;
        let content = self.verify_stage.submit(entry.payload);
        let command = ApplyCommand::Entry(CommittedEntry { log_id, content, responder });
        self.commands.send(command).map_err(|_| self.stopped())
    }

    /// Leaves an entry in the log if too much is queued already. Returns whether it did.
    fn leave_in_log(&mut self, entry: &RaftEntry) -> io::Result<bool> {
        let bytes = batch_bytes(&entry.payload);
        let extends = |backlog: &Backlog| backlog.extend(entry.log_id, bytes);
        if !self.backlog.as_ref().is_some_and(extends) {
            if self.gauges.unapplied_bytes() <= self.queued_bytes_max {
                return Ok(false);
            }

            let left = BacklogExtent { upto: entry.log_id, bytes };
            let backlog = Backlog::begin(left);
            self.backlog = Some(backlog.clone());
            self.commands.send(ApplyCommand::Backlog(backlog)).map_err(|_| self.stopped())?;
        }

        self.gauges.add_unapplied(bytes);
        Ok(true)
    }

    fn stopped(&self) -> io::Error {
        let reason = self.lifecycle.reason().unwrap_or_else(|| "stopped".to_owned());
        io::Error::other(format!("the apply worker has stopped: {reason}"))
    }
}

impl<Rt: AsyncRuntime> RaftStateMachine<TypeConfig<Rt>> for StateMachine<Rt> {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = SnapshotBuilder<Rt>;

    async fn applied_state(&mut self) -> Result<(Option<RaftLogId>, RaftStoredMembership), io::Error> {
        Ok((self.last, self.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> Result<(), io::Error>
    where
        S: Stream<Item = Result<EntryResponder<TypeConfig<Rt>>, io::Error>> + Unpin + OptionalSend,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            if let Some(omitted) = self.reads.omissions.take_before(entry.log_id.index) {
                let mut stored = entries_in_steps(self.reads.clone(), omitted.clone());
                for index in omitted {
                    let found = stored.try_next().await?.filter(|entry| entry.log_id.index == index);
                    let missing = || io::Error::other(format!("the log has no entry {index}"));
                    self.hand_on((found.ok_or_else(missing)?, None))?;
                }
            }

            self.hand_on((entry, responder))?;
        }
        Ok(())
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<SnapshotBuilder<Rt>> {
        let make = force.then(|| self.commands.clone());
        (force || self.current.snapshot().is_some())
            .then(|| SnapshotBuilder { current: self.current.clone(), make })
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder<Rt> {
        SnapshotBuilder { current: self.current.clone(), make: Some(self.commands.clone()) }
    }

    async fn install_snapshot(
        &mut self,
        meta: &RaftSnapshotMeta,
        snapshot: SnapshotData,
    ) -> Result<(), io::Error> {
        let (done, installed) = oneshot::channel();
        self.commands.send(ApplyCommand::Install(snapshot, done)).map_err(|_| self.stopped())?;
        installed.await.map_err(|_| self.stopped())?.map_err(io::Error::other)?;
        self.last = meta.last_log_id;
        self.membership = meta.last_membership.clone();
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<RaftSnapshot>, io::Error> {
        Ok(self.current.snapshot())
    }
}

impl<Rt: AsyncRuntime> RaftSnapshotBuilder<TypeConfig<Rt>> for SnapshotBuilder<Rt> {
    type SnapshotData = SnapshotData;

    async fn build_snapshot(&mut self) -> Result<RaftSnapshot, io::Error> {
        if let Some(commands) = &self.make {
            let (done, made) = oneshot::channel();
            let ended = || io::Error::other("the apply worker has stopped");
            commands.send(ApplyCommand::RecoveryPoint(done)).map_err(|_| ended())?;
            made.await.map_err(|_| ended())?.map_err(io::Error::other)?;
        }
        let nothing = || io::Error::other("the evidence files are not open");
        self.current.snapshot_or_empty().ok_or_else(nothing)
    }
}
