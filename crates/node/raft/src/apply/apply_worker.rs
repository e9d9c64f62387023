//! The apply worker, which applies committed entries one at a time in log order.
//!
//! openraft's state machine task only queues entries for it. So the node keeps acknowledging entries and
//! heartbeats, whatever happens here.

mod recovery_points;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use muniment_core::LogIndex;
use muniment_state_machine::{StateView, StoreFault, VerifiedBatch};
use muniment_storage::ledger::Checkpoints;
use muniment_storage::{Aborts, StorageError};
use tokio::sync::{mpsc, oneshot};

use self::recovery_points::Dump;
use crate::alarm::AlarmCode;
use crate::apply::machine::{ApplyError, Machine, Step};
use crate::apply::published::Published;
use crate::apply::recovery_point_schedule::RecoveryPointSchedule;
use crate::apply::reopening::Reopening;
use crate::apply::state_machine::batch_bytes;
use crate::apply::verify_stage::VerifyStage;
use crate::environment::{Environment, UptimeClock};
use crate::gauges::Gauges;
use crate::lifecycle::{Lifecycle, panic_message};
use crate::log::outcome::EntryOutcome;
use crate::log::snapshot::SnapshotData;
use crate::log::type_config::{EntryResponse, RaftEntry, RaftLogId, RaftStoredMembership};
use crate::messages::{
    ApplyCommand, Backlog, BacklogExtent, CommittedEntry, Content, Divergence, MarkSlot, Missing, SealMark,
    SealTask, SnapshotTask, SyncTask,
};
use crate::notary::Notary;
use crate::options::{Limits, Timings};
use crate::peers::membership::Membership;

/// Bytes of a backlog that are read from the log at once.
const BACKLOG_BYTES: usize = 8 * 1024 * 1024;
/// After this many panics at one entry, the node stays up without applying it.
const ABORTS_MAX: u32 = 2;
/// After this many new object stores or repairs for one entry, the node fails.
const REBUILDS_MAX: u32 = 3;

/// The queues to which the apply worker sends its results.
pub(crate) struct ApplyOutputs {
    pub(crate) seals: mpsc::UnboundedSender<SealTask>,
    pub(crate) syncs: mpsc::UnboundedSender<SyncTask>,
    pub(crate) divergences: mpsc::UnboundedSender<Divergence>,
    pub(crate) snapshots: mpsc::UnboundedSender<SnapshotTask>,
    /// Notifies the seal worker when the files are reopened.
    pub(crate) tasks: mpsc::UnboundedSender<SealTask>,
}

/// Owns the state machine and executes each `ApplyCommand`.
pub(crate) struct ApplyWorker<R: Environment> {
    pub(crate) machine: Machine,
    pub(crate) commands: mpsc::UnboundedReceiver<ApplyCommand<R::Runtime>>,
    pub(crate) verify_stage: VerifyStage,
    pub(crate) outputs: ApplyOutputs,
    pub(crate) published: Published,
    pub(crate) membership: Arc<Membership>,
    pub(crate) notary: Arc<dyn Notary>,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) gauges: Gauges,
    pub(crate) timings: Timings,
    pub(crate) limits: Limits,
    pub(crate) clock: UptimeClock<R>,
    pub(crate) schedule: RecoveryPointSchedule,
    /// The entry at which applying crashed this node in earlier runs, and how often.
    pub(crate) aborts: Option<Aborts>,
    /// This build's name in `ABORTED`.
    pub(crate) build: &'static str,
    /// The total record bytes at the newest snapshot.
    pub(crate) snapshot_bytes: u64,
    /// The newest snapshot mark, until the snapshot worker takes it.
    pub(crate) last_mark: MarkSlot,
    pub(crate) reopening: Reopening,
}

impl<R: Environment> ApplyWorker<R> {
    /// Runs until the node stops. A panic here means a broken invariant, and fails the node.
    pub(crate) async fn run(mut self) {
        while let Some(command) = self.lifecycle.next(&mut self.commands).await {
            let done = match command {
                ApplyCommand::Entry(entry) => self.apply_guarded(entry).await,
                ApplyCommand::Backlog(backlog) => self.apply_backlog(&backlog).await,
                ApplyCommand::KnownCommitted => match self.known_committed() {
                    Some(upto) => self.apply_backlog(&Backlog::begin(BacklogExtent { upto, bytes: 0 })).await,
                    None => Ok(()),
                },
                ApplyCommand::Tick => match self.repair_if_damaged().await {
                    Ok(()) => self.tend_state().await,
                    failed => failed,
                },
                ApplyCommand::RecoveryPoint(done) => self.sync(Dump::Write, Some(done)),
                ApplyCommand::Offer(leaf) => self.offer(leaf),
                ApplyCommand::Install(data, done) => {
                    let result = self.install(&data).await;
                    if let Err(error) = &result {
                        self.lifecycle.fail(format!("cannot install a recovery point: {error}"));
                    }
                    // The caller may have stopped waiting.
                    drop(done.send(result));
                    Ok(())
                }
            };

            match done {
                Ok(()) => {}
                Err(halt @ (ApplyError::Halt(_) | ApplyError::Aborted(_))) => {
                    self.lifecycle.halt(AlarmCode::ApplyHalted, halt.to_string());
                    // Keep draining: closing the queue would stop Raft and the node, which must serve reads.
                    while self.lifecycle.next(&mut self.commands).await.is_some() {}
                    return;
                }
                // Apply nothing more to the half-changed state: the next entry would be blamed for the panic.
                Err(ApplyError::Panicked) => return,
                Err(error @ ApplyError::Store(_)) => return self.lifecycle.fail(error.to_string()),
                Err(error @ ApplyError::Storage(_)) => {
                    self.lifecycle.fail(format!("evidence files: {error}"));
                    return;
                }
            }
        }
    }

    /// The last entry that the log marks as committed, if the log has it and all unapplied entries before it.
    fn known_committed(&self) -> Option<RaftLogId> {
        let tail = &self.reopening.tail;
        let committed = tail.committed().filter(|_| tail.purged() <= self.machine.position)?;
        // A crash can keep the commit mark and lose its entry.
        let entry = tail.read(committed.index..committed.index + 1, 1).ok()?.pop()?;
        (entry.log_id == committed).then_some(committed)
    }

    /// Applies the entries that were left in the log while this worker was far behind.
    async fn apply_backlog(&mut self, backlog: &Backlog) -> Result<(), ApplyError> {
        let Some(BacklogExtent { upto, bytes: mut left }) = backlog.take() else { return Ok(()) };
        loop {
            self.repair_if_damaged().await?;

            let next = self.machine.position.map_or(0, |position| position.index + 1);
            if next > upto.index || self.lifecycle.has_stopped() {
                // An installed snapshot may have skipped some of the entries.
                self.gauges.sub_unapplied(left);
                return Ok(());
            }

            let entries = self.reopening.tail.read(next..upto.index + 1, BACKLOG_BYTES);
            let entries = entries.map_err(|error| unreadable(next, &error))?;
            if entries.first().is_none_or(|entry| entry.log_id.index != next) {
                return Err(unreadable(next, &"it is missing"));
            }

            let take = |RaftEntry { log_id, payload }| {
                // The verify stage counts these bytes again, so the leader always sees this node's lag.
                let counted = batch_bytes(&payload).min(left);
                self.gauges.sub_unapplied(counted);
                left -= counted;
                CommittedEntry { log_id, content: self.verify_stage.submit(payload), responder: None }
            };
            let entries: Vec<CommittedEntry<_>> = entries.into_iter().map(take).collect();

            for entry in entries {
                self.apply_guarded(entry).await?;
            }
        }
    }

    async fn apply_guarded(&mut self, entry: CommittedEntry<R::Runtime>) -> Result<(), ApplyError> {
        let CommittedEntry { log_id, content, responder } = entry;

        // After a restart or an installed snapshot, openraft may deliver entries that are already applied.
        if self.machine.position.is_some_and(|position| position.index >= log_id.index) {
            if let Content::Batch { bytes, .. } = content {
                self.gauges.sub_unapplied(bytes);
                self.published.wake();
            }
            return Ok(());
        }

        let batch = match content {
            Content::Blank => None,
            Content::Membership(membership) => {
                self.machine.membership = RaftStoredMembership::new(Some(log_id), membership);
                None
            }
            Content::Batch { bytes, verifying } => {
                let Some(verified) = verifying.finish().await else {
                    // The next entry must not be applied without this one.
                    if !self.lifecycle.has_stopped() {
                        self.abort(LogIndex(log_id.index), "verifying the batch failed");
                    }
                    return Err(ApplyError::Panicked);
                };
                Some((bytes, verified))
            }
        };

        let index = LogIndex(log_id.index);
        let crashed_twice = |aborts: &&Aborts| aborts.log_index == index && aborts.count >= ABORTS_MAX;
        if let Some(aborts) = self.aborts.as_ref().filter(crashed_twice) {
            return Err(ApplyError::Aborted(aborts.clone()));
        }

        let mut rebuilds = 0;
        let outcome = loop {
            // The rules catch their own panics. Any other panic must not leave a half-applied state in
            // service.
            match catch_unwind(AssertUnwindSafe(|| self.apply(log_id, batch.as_ref()))) {
                Ok(Err(ApplyError::Store(fault))) if rebuilds < REBUILDS_MAX => self.rebuild(&fault).await?,
                // A correction's target is damaged. The repair also replaces the half-changed state.
                Ok(Err(error @ ApplyError::Storage(_)))
                    if rebuilds < REBUILDS_MAX && self.has_repairable_damage() =>
                {
                    self.repair_if_damaged().await?;
                    // Nothing that is queued may run without this entry.
                    if self.lifecycle.has_stopped() {
                        return Err(error);
                    }
                }
                Ok(applied) => break applied?,
                Err(panic) => {
                    self.abort(index, &panic_message(&*panic));
                    return Err(ApplyError::Panicked);
                }
            }
            rebuilds += 1;
        };

        if let Some(responder) = responder {
            responder.send(EntryResponse(outcome.map(Arc::new)));
        }
        self.tend_state().await
    }

    /// Whether a read has found damage, and the files can still be written.
    fn has_repairable_damage(&self) -> bool {
        self.machine.files.is_damaged() && self.machine.writer.health().first_failure().is_none()
    }

    /// Replaces a state whose object store has failed.
    async fn rebuild(&mut self, fault: &StoreFault) -> Result<(), StoreFault> {
        // A partial dump that is being written must not lose its directory.
        let has_stopped = !self.await_syncs().await;
        // If the store has only run out of space, a new one would too, and the old one is still valid.
        let lacks_space =
            muniment_object_store::has_unfinished_write(&self.machine.ledger.view()) && !self.has_room(0);
        if has_stopped || lacks_space {
            return Err(StoreFault(format!("{fault}; check the disk and its free space, then restart")));
        }

        let rebuilt = self.reopening.rebuild(&mut self.machine, fault);
        rebuilt.map_err(|error| StoreFault(format!("{fault}; it cannot be rebuilt: {error}")))?;
        self.published.publish(self.machine.publish());
        self.lifecycle.clear_damage();
        Ok(())
    }

    /// Waits until the sync worker has done all that it was given. Returns false if it has stopped.
    async fn await_syncs(&self) -> bool {
        let (done, idle) = oneshot::channel();
        drop(self.outputs.syncs.send(SyncTask::Barrier(done)));
        idle.await.is_ok()
    }

    /// Handles a panic outside the rules: records the log index in `ABORTED` and fails the node.
    fn abort(&self, index: LogIndex, message: &str) {
        if let Err(error) = self.reopening.data_dir.record_abort(index, self.build) {
            self.lifecycle.alarm(
                AlarmCode::InternalError,
                format!("cannot record that applying log index {index} panicked: {error}"),
            );
        }
        self.lifecycle.fail(format!("apply panicked at log index {index}: {message}"));
    }

    fn apply(
        &mut self,
        log_id: RaftLogId,
        batch: Option<&(usize, VerifiedBatch)>,
    ) -> Result<Option<EntryOutcome>, ApplyError> {
        let Some(&(bytes, ref batch)) = batch else {
            self.machine.position = Some(log_id);
            self.published.publish(self.machine.publish());
            return Ok(None);
        };

        let now = self.clock.elapsed();
        let Step { mut applied, background_sync, diverged } = self.machine.apply(log_id, batch)?;
        self.gauges.sub_unapplied(bytes);
        self.machine.recent.push(std::mem::take(&mut applied.leaves), applied.size);

        let view = self.machine.publish();
        // Every membership record seals its batch.
        if applied.seal {
            self.update_members(&view.state);
        }
        self.published.publish(view);

        for alarm in &applied.alarms {
            self.lifecycle.alarm(AlarmCode::of_ledger(alarm), alarm.to_string());
        }

        let change = bytes as u64;
        self.schedule.add(change, now);

        // Sending fails only if the node has stopped.
        if let Some(diverged) = diverged {
            self.outputs.divergences.send(diverged).ok();
        }

        if self.notary.seals(applied.seal, applied.size) {
            self.gauges.mark_unsigned(self.clock.now_ms());
            let mark = SealMark { size: applied.size, at: self.clock.elapsed() };
            drop(self.outputs.seals.send(SealTask::Mark(mark)));
        }

        if applied.derive {
            self.mark_snapshot()?;
        }
        self.gauges
            .set_since_snapshot_bytes(self.machine.writer.record_bytes().saturating_sub(self.snapshot_bytes));

        if let Some(job) = background_sync {
            drop(self.outputs.syncs.send(SyncTask::Background(job)));
        }

        Ok(Some(EntryOutcome {
            log_index: LogIndex(log_id.index),
            accepted_at: applied.accepted_at,
            size: applied.size,
            parts: std::mem::take(&mut applied.parts),
        }))
    }

    fn update_members(&self, state: &StateView) {
        if let Err(error) = self.membership.update_from(state) {
            let text = format!("this node's state contradicts the member lists that it knows: {error}");
            self.lifecycle.halt(AlarmCode::TreeDiverged, text);
        }
    }

    /// Installs another node's snapshot, of which every byte is checked, and continues from it.
    async fn install(&mut self, data: &SnapshotData) -> Result<(), String> {
        // Jobs on the old files must finish before those files are replaced.
        if !self.await_syncs().await {
            return Err("the sync worker has stopped".to_owned());
        }
        self.machine.files.abandon_snapshots();
        let (machine, checkpoints) = self.reopening.install(data)?;
        self.switch_to(machine, checkpoints).await
    }

    /// Continues with reopened files.
    async fn switch_to(&mut self, machine: Machine, checkpoints: Checkpoints) -> Result<(), String> {
        self.machine = machine;
        self.snapshot_bytes = self.machine.writer.record_bytes();
        self.schedule = RecoveryPointSchedule::default();
        self.publish_files(checkpoints).await
    }

    /// Passes newly opened files to the snapshot, the membership, the seal worker and the readers.
    async fn publish_files(&mut self, checkpoints: Checkpoints) -> Result<(), String> {
        self.reopening.current.open(&self.machine.files).map_err(|error| error.to_string())?;
        self.update_members(&self.machine.ledger.view());
        let (done, taken) = oneshot::channel();
        drop(self.outputs.tasks.send(SealTask::Reopened(checkpoints, done)));
        // Fails only if the node has stopped.
        taken.await.ok();
        self.published.publish(self.machine.publish());
        Ok(())
    }

    /// Waits for the repair of files that were damaged or lost at startup, then runs the worker on them.
    pub(crate) async fn run_repaired(
        reopening: Reopening,
        missing: Missing,
        make: impl FnOnce(Machine, Reopening) -> Self,
    ) {
        let Some((machine, checkpoints)) = reopening.repair_and_open(missing).await else { return };

        // As after any reopening, the seal worker, the snapshot and the readers must learn of the files.
        let mut worker = make(machine, reopening);
        let taken = worker.publish_files(checkpoints).await;
        match taken {
            Ok(()) => worker.lifecycle.clear_damage(),
            Err(error) => return worker.lifecycle.fail(format!("cannot open the repaired files: {error}")),
        }

        worker.run().await;
    }

    /// If files in use are damaged, pauses apply until their repair. Raft still votes and accepts entries.
    async fn repair_if_damaged(&mut self) -> Result<(), ApplyError> {
        if !self.machine.files.is_damaged() {
            return Ok(());
        }
        self.lifecycle.set_damage(self.machine.files.damage());

        // Make a recovery point first, so that nothing lies beyond it that a repair would lose.
        let (done, made) = oneshot::channel();
        self.sync(Dump::Reuse, Some(done))?;
        if let Ok(made) = made.await {
            made?;
        }

        self.machine.files.abandon_snapshots();
        let Some((machine, checkpoints)) = self.reopening.repair_and_open(Missing::Bytes).await else {
            return Ok(());
        };

        match self.switch_to(machine, checkpoints).await {
            Ok(()) => self.lifecycle.clear_damage(),
            Err(error) => self.lifecycle.fail(format!("cannot open the repaired files: {error}")),
        }
        Ok(())
    }
}

/// The error for a committed entry that cannot be read back from the log.
fn unreadable(index: u64, error: &dyn std::fmt::Display) -> ApplyError {
    StorageError::Refused { what: format!("cannot read entry {index} of the Raft log: {error}") }.into()
}
