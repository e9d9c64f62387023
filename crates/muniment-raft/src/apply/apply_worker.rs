//! The apply worker: entries in the order of the log, one after another, on a worker of its own.
//!
//! openraft's own state-machine task only hands entries over. Whatever happens here, it keeps acknowledging entries
//! and heartbeats.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use muniment_core::{LeafIndex, LogIndex};
use muniment_ledger::{VerifiedBatch, WorldView};
use muniment_store::ledger::{Checkpoints, EntryPosition, SyncPointMeta};
use muniment_store::{Aborts, StorageError};
use tokio::sync::{mpsc, oneshot};

use crate::alarm::AlarmCode;
use crate::apply::machine::{ApplyError, Machine, Step};
use crate::apply::published::Published;
use crate::apply::reopening::Reopening;
use crate::apply::state_machine::batch_bytes;
use crate::apply::sync_pace::SyncPace;
use crate::apply::verify_stage::VerifyStage;
use crate::environment::{Environment, LifeClock};
use crate::gauges::Gauges;
use crate::lifecycle::{Lifecycle, message};
use crate::log::outcome::EntryOutcome;
use crate::log::snapshot::{SnapshotData, encode_raft_state};
use crate::log::type_config::{EntryAnswer, RaftEntry, RaftLogId, RaftStoredMembership};
use crate::messages::{
    ApplyCommand, Backlog, CommittedEntry, Content, Divergence, Left, Missing, SealMark, SealTask, SyncTask,
};
use crate::notary::Notary;
use crate::options::{Limits, Timings};
use crate::peers::membership::Membership;

/// Bytes of a backlog that are read from the log at once.
const BACKLOG_BYTES: usize = 8 * 1024 * 1024;
/// Panics at one entry after which a node stays up without applying it.
const ABORTS_MAX: u32 = 2;

/// Where the apply worker sends what others do with its results.
pub(crate) struct ApplyOutputs {
    pub(crate) seals: mpsc::UnboundedSender<SealTask>,
    pub(crate) syncs: mpsc::UnboundedSender<SyncTask>,
    pub(crate) divergences: mpsc::UnboundedSender<Divergence>,
    /// Views to derive values of.
    pub(crate) derive: mpsc::UnboundedSender<WorldView>,
    /// To the seal worker itself.
    pub(crate) tasks: mpsc::UnboundedSender<SealTask>,
}

/// Owns the state machine and applies what it is told.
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
    pub(crate) clock: LifeClock<R>,
    pub(crate) pace: SyncPace,
    /// Where applying ended this node's last lives.
    pub(crate) aborts: Option<Aborts>,
    /// This build, as `ABORTED` names it.
    pub(crate) build: &'static str,
    /// Record bytes at the newest derived point.
    pub(crate) point_bytes: u64,
    pub(crate) reopening: Reopening,
}

impl<R: Environment> ApplyWorker<R> {
    /// Applies until the node is over. A panic here is a broken invariant: the node fails.
    pub(crate) async fn run(mut self) {
        while let Some(command) = self.lifecycle.next(&mut self.commands).await {
            let done = match command {
                ApplyCommand::Entry(entry) => self.apply_guarded(entry).await,
                ApplyCommand::Backlog(backlog) => self.work_off(&backlog).await,
                ApplyCommand::KnownCommitted => match self.known_committed() {
                    Some(upto) => self.work_off(&Backlog::begin(Left { upto, bytes: 0 })).await,
                    None => Ok(()),
                },
                ApplyCommand::Tick => match self.mend_if_damaged().await {
                    Ok(()) => self.sync_if_due(),
                    failed => failed,
                },
                ApplyCommand::SyncPoint(done) => self.sync(Dump::Write, Some(done)),
                ApplyCommand::Offer(leaf) => self.offer(leaf),
                ApplyCommand::Install(data, done) => {
                    let result = self.install(&data).await;
                    if let Err(error) = &result {
                        self.lifecycle.fail(format!("cannot install a recovery point: {error}"));
                    }
                    // A caller that went away has nobody to tell.
                    drop(done.send(result));
                    Ok(())
                }
            };
            match done {
                Ok(()) => {}
                Err(halt @ (ApplyError::Halt(_) | ApplyError::Aborted(_))) => {
                    self.lifecycle.halt(AlarmCode::ApplyHalted, halt.to_string());
                    // Without anybody to hand entries over to Raft would end, and the node with it, which stays up for reads.
                    while self.lifecycle.next(&mut self.commands).await.is_some() {}
                    return;
                }
                // Nothing that waits may be applied to what is left: the next entry would be taken for the culprit.
                Err(ApplyError::Panicked) => return,
                Err(error @ ApplyError::Storage(_)) => {
                    self.lifecycle.fail(format!("evidence files: {error}"));
                    return;
                }
            }
        }
    }

    /// The last entry that the log marks as committed, if the log has it and all before it that are not applied.
    fn known_committed(&self) -> Option<RaftLogId> {
        let tail = &self.reopening.tail;
        let committed = tail.committed().filter(|_| tail.purged() <= self.machine.position)?;
        // A crash can keep the mark and lose its entry.
        let entry = tail.read(committed.index..committed.index + 1, 1).ok()?.pop()?;
        (entry.log_id == committed).then_some(committed)
    }

    /// Applies what was left in the log while this worker was far behind.
    async fn work_off(&mut self, backlog: &Backlog) -> Result<(), ApplyError> {
        let Some(Left { upto, bytes: mut left }) = backlog.take() else { return Ok(()) };
        loop {
            self.mend_if_damaged().await?;
            let next = self.machine.position.map_or(0, |position| position.index + 1);
            if next > upto.index || self.lifecycle.is_over() {
                // An installed sync point may have passed some of them.
                self.gauges.sub_unapplied(left);
                return Ok(());
            }
            let entries = self.reopening.tail.read(next..upto.index + 1, BACKLOG_BYTES);
            let entries = entries.map_err(|error| unreadable(next, &error))?;
            if entries.first().is_none_or(|entry| entry.log_id.index != next) {
                return Err(unreadable(next, &"it is missing"));
            }
            let take = |RaftEntry { log_id, payload }| {
                // The verify stage counts it again: a leader sees all the time how far behind this node is.
                let counted = batch_bytes(&payload).min(left);
                self.gauges.sub_unapplied(counted);
                left -= counted;
                CommittedEntry { log_id, content: self.verify_stage.take(payload), responder: None }
            };
            let entries: Vec<CommittedEntry<_>> = entries.into_iter().map(take).collect();
            for entry in entries {
                self.apply_guarded(entry).await?;
            }
        }
    }

    async fn apply_guarded(&mut self, entry: CommittedEntry<R::Runtime>) -> Result<(), ApplyError> {
        let CommittedEntry { log_id, content, responder } = entry;
        // What a restart or an installed sync point brings again is there already.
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
                    if !self.lifecycle.is_over() {
                        self.abort(LogIndex(log_id.index), "verifying the batch failed");
                    }
                    return Err(ApplyError::Panicked);
                };
                Some((bytes, verified))
            }
        };
        let index = LogIndex(log_id.index);
        let ended_twice = |aborts: &&Aborts| aborts.log_index == index && aborts.count >= ABORTS_MAX;
        if let Some(aborts) = self.aborts.as_ref().filter(ended_twice) {
            return Err(ApplyError::Aborted(aborts.clone()));
        }
        // The rules have their own guard; whatever else panics must not leave a half-applied state in service.
        let applied = catch_unwind(AssertUnwindSafe(|| self.apply(log_id, batch)));
        let outcome = applied.unwrap_or_else(|panic| {
            self.abort(index, &message(&*panic));
            Err(ApplyError::Panicked)
        })?;
        if let Some(responder) = responder {
            responder.send(EntryAnswer(outcome.map(Arc::new)));
        }
        self.sync_if_due()
    }

    /// A panic outside the rules: the node ends, and remembers where.
    fn abort(&self, index: LogIndex, message: &str) {
        if let Err(error) = self.reopening.data_dir.note_abort(index, self.build) {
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
        batch: Option<(usize, VerifiedBatch)>,
    ) -> Result<Option<EntryOutcome>, ApplyError> {
        let Some((bytes, batch)) = batch else {
            self.machine.position = Some(log_id);
            self.published.publish(self.machine.publish());
            return Ok(None);
        };
        let now = self.clock.elapsed();
        let Step { mut applied, background_sync, diverged } = self.machine.apply(log_id, &batch)?;
        self.gauges.sub_unapplied(bytes);
        let view = self.machine.publish();
        // Every record about the members seals its batch.
        if applied.seal {
            self.follow_members(&view.world);
        }
        self.published.publish(view);
        for alarm in &applied.alarms {
            self.lifecycle.alarm(AlarmCode::of_ledger(alarm), alarm.to_string());
        }
        let change = bytes as u64;
        self.pace.note(change, now);
        // A receiver that is gone belongs to a node that is over.
        if let Some(diverged) = diverged {
            self.outputs.divergences.send(diverged).ok();
        }
        if self.notary.seals(applied.seal, applied.size) {
            self.gauges.mark_unsigned(self.clock.now_ms());
            let mark = SealMark { size: applied.size, at: self.clock.elapsed() };
            drop(self.outputs.seals.send(SealTask::Mark(mark)));
        }
        if applied.derive {
            self.derive()?;
        }
        self.gauges
            .set_since_point_bytes(self.machine.writer.record_bytes().saturating_sub(self.point_bytes));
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

    fn follow_members(&self, world: &WorldView) {
        if let Err(error) = self.membership.follow(world) {
            let text = format!("this node's state contradicts the member lists that it knows: {error}");
            self.lifecycle.halt(AlarmCode::TreeDiverged, text);
        }
    }

    fn sync_if_due(&mut self) -> Result<(), ApplyError> {
        let now = self.clock.elapsed();
        let (limits, timings) = (&self.limits, &self.timings);
        let dump = self.pace.since_dump.is_due(limits.world_dump_bytes, timings.world_dump, now);
        let sync = self.pace.since_sync.is_due(limits.sync_point_bytes, timings.sync_point, now);
        if dump {
            return self.sync(Dump::Write, None);
        }
        if sync { self.sync(Dump::Leave, None) } else { Ok(()) }
    }

    /// A derived point of the state as it is: its files are kept, its values derived and signed off this worker.
    fn derive(&mut self) -> Result<(), ApplyError> {
        self.sync(Dump::WriteAndKeep, None)?;
        self.point_bytes = self.machine.writer.record_bytes();
        // A receiver that is gone belongs to a node that is over.
        self.outputs.derive.send(self.machine.ledger.view()).ok();
        Ok(())
    }

    /// Has the point of a derived leaf offered, once that leaf and a checkpoint over it are within a sync point. After a crash nothing beyond is
    /// applied until a majority has answered, and the member that waits for the offer may be needed for that.
    fn offer(&mut self, leaf: LeafIndex) -> Result<(), ApplyError> {
        self.sync(Dump::Leave, None)?;
        // A receiver that is gone belongs to a node that is over.
        drop(self.outputs.syncs.send(SyncTask::Confirm { files: self.machine.files.clone(), leaf }));
        Ok(())
    }

    /// Checks every byte of another node's sync point, swaps the directories, and goes on from there.
    async fn install(&mut self, data: &SnapshotData) -> Result<(), String> {
        // Jobs of the old files end before these are swapped away.
        let (done, idle) = oneshot::channel();
        drop(self.outputs.syncs.send(SyncTask::Barrier(done)));
        idle.await.map_err(|_| "the sync worker has stopped".to_owned())?;
        let (machine, checkpoints) = self.reopening.install(data)?;
        self.take_over(machine, checkpoints).await
    }

    /// Goes on with files that were opened again.
    async fn take_over(&mut self, machine: Machine, checkpoints: Checkpoints) -> Result<(), String> {
        self.machine = machine;
        self.point_bytes = self.machine.writer.record_bytes();
        self.pace = SyncPace::default();
        self.present(checkpoints).await
    }

    /// Shows everybody the files that were opened.
    async fn present(&mut self, checkpoints: Checkpoints) -> Result<(), String> {
        self.reopening.current.open(&self.machine.files).map_err(|error| error.to_string())?;
        self.follow_members(&self.machine.ledger.view());
        let (done, taken) = oneshot::channel();
        drop(self.outputs.tasks.send(SealTask::Reopened(checkpoints, done)));
        // A seal worker that is gone belongs to a node that is over.
        taken.await.ok();
        self.published.publish(self.machine.publish());
        Ok(())
    }

    /// Works on files that were damaged or lost at start, once they are repaired.
    pub(crate) async fn run_repaired(
        reopening: Reopening,
        missing: Missing,
        make: impl FnOnce(Machine, Reopening) -> Self,
    ) {
        let Some((machine, checkpoints)) = reopening.mend(missing).await else { return };
        // The worker takes over from itself: seal worker, snapshot and readers learn of the files in the same way.
        let mut worker = make(machine, reopening);
        let taken = worker.present(checkpoints).await;
        match taken {
            Ok(()) => worker.lifecycle.clear_damage(),
            Err(error) => return worker.lifecycle.fail(format!("cannot open the repaired files: {error}")),
        }
        worker.run().await;
    }

    /// Damage was found in files that are in use: nothing more is applied until they are repaired. Raft goes on: this
    /// node votes and keeps what is handed over.
    async fn mend_if_damaged(&mut self) -> Result<(), ApplyError> {
        if !self.machine.files.is_damaged() {
            return Ok(());
        }
        self.lifecycle.set_damage(self.machine.files.damage());
        // All that was applied is synced first: beyond the sync point there is nothing then that a repair would lose.
        let (done, made) = oneshot::channel();
        self.sync(Dump::Leave, Some(done))?;
        if let Ok(made) = made.await {
            made?;
        }
        let Some((machine, checkpoints)) = self.reopening.mend(Missing::Bytes).await else { return Ok(()) };
        match self.take_over(machine, checkpoints).await {
            Ok(()) => self.lifecycle.clear_damage(),
            Err(error) => self.lifecycle.fail(format!("cannot open the repaired files: {error}")),
        }
        Ok(())
    }

    /// Whether half of the disk's reserve would be left after a world dump as large as the last one. That half is for the log and the evidence
    /// files. A dump may be left out: the log is kept from the last one on.
    fn has_room_for_dump(&self) -> bool {
        let data_dir = &self.reopening.data_dir;
        let last_bytes = self.machine.files.sync_point().dump.map_or(0, |dump| dump.bytes);
        let needed_bytes = last_bytes.saturating_add(self.limits.disk_reserve_bytes / 2);
        // Of a disk that does not say, the write will tell.
        let available_bytes = data_dir.disk().available_bytes(data_dir.path()).unwrap_or(u64::MAX);
        // Below the reserve another alarm says it.
        if (self.limits.disk_reserve_bytes..needed_bytes).contains(&available_bytes) {
            self.lifecycle.alarm(
                AlarmCode::StorageLow,
                "no space for a state dump, so the Raft log cannot be compacted; free space or grow the disk"
                    .to_owned(),
            );
        }
        available_bytes >= needed_bytes
    }

    /// Prepares a sync point of the state as it is; the sync worker makes it.
    fn sync(
        &mut self,
        dump: Dump,
        done: Option<oneshot::Sender<Result<(), StorageError>>>,
    ) -> Result<(), ApplyError> {
        let Some(log_id) = self.machine.position else {
            if let Some(done) = done {
                drop(done.send(Ok(())));
            }
            return Ok(());
        };
        self.pace.synced();
        if dump != Dump::Leave {
            self.pace.dumped();
        }
        let dump = if dump == Dump::Leave || self.has_room_for_dump() { dump } else { Dump::Leave };
        let world = (dump != Dump::Leave).then(|| {
            let (world, ledger_id) = (self.machine.ledger.view(), self.machine.ledger.ledger_id());
            Box::new(move |out: &mut dyn FnMut(&[u8])| world.dump(&ledger_id, out))
                as muniment_store::ledger::WorldDump
        });
        let position = EntryPosition {
            log_index: LogIndex(log_id.index),
            raft_term: muniment_core::RaftTerm(log_id.leader_id.term),
        };
        let membership = encode_raft_state(&log_id, &self.machine.membership);
        let mut job =
            self.machine.writer.prepare_sync_point(SyncPointMeta { position, membership }, world)?;
        if dump == Dump::WriteAndKeep {
            job = job.as_derived_point();
        }
        let job = Box::new(job);
        drop(self.outputs.syncs.send(SyncTask::Point { job, done }));
        Ok(())
    }
}

/// A committed entry can't be read back from the log.
fn unreadable(index: u64, error: &dyn std::fmt::Display) -> ApplyError {
    StorageError::Refused { what: format!("cannot read entry {index} of the Raft log: {error}") }.into()
}

/// What a sync point does with the world state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Dump {
    /// Names the dump that there is.
    Leave,
    /// Writes a new one.
    Write,
    /// Writes a new one and keeps it with the point as a derived point.
    WriteAndKeep,
}
