//! A replica's thread: it fetches entries or a snapshot from the member, applies them, and publishes each
//! state that matches a cosigned checkpoint.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::FutureExt as _;
use futures::executor::block_on;
use futures::future::{BoxFuture, Either, select};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::roster::Roster;
use muniment_core::{Hash, TreeSize};
use muniment_object_store::StateDir;
use muniment_raft::standalone::{ApplyError, Entries, Lifecycle, RaftEntry, Request, panic_message, root_at};
use muniment_raft::{AlarmCode, Feed, NodeState, StartError, stored_roster};
use muniment_state_machine::StoreFault;
use muniment_storage::ledger::{Deletion, RecoveryPointJob};
use muniment_storage::{DataDir, FileDisk, StorageError};
use tokio::sync::mpsc;

use crate::deletion::{AWAITS_MEMBER, DeletionRequest};
use crate::error::CopyError;
use crate::local_copy::{LocalCopy, open_dir, state_dir, store_roster};
use crate::replica::{Replica, ReplicaOptions, Shared};
use crate::snapshot::{Snapshot, merged, verified_checkpoint};
use crate::transfer::{Source, request_snapshot};

const RETRY_DELAY: Duration = Duration::from_millis(250);
/// The pause after a response that failed its checks: fetching it again may be costly.
const INVALID_RETRY_DELAY: Duration = Duration::from_secs(2);
/// A recovery point writes the whole state, so the next one waits this many times as long as it took.
const SYNC_DELAY_FACTOR: u32 = 20;
/// The longest such wait.
const SYNC_DELAY_MAX: Duration = Duration::from_secs(60);

struct Follower {
    shared: Arc<Shared>,
    feed: Stoppable,
    data_dir: DataDir,
    state_dir: StateDir,
    copy: LocalCopy,
    deletions: mpsc::UnboundedReceiver<DeletionRequest>,
    /// The checkpoint that the entries being applied must lead to.
    target: Option<Checkpoint>,
    /// The minimum size of the next snapshot, so that one that failed its checks is not fetched again.
    min_snapshot: TreeSize,
    /// The earliest time for the next recovery point.
    next_sync: Instant,
    /// The recovery point that is being written. It returns the time for the next.
    syncing: Option<JoinHandle<Result<Instant, StorageError>>>,
}

struct Stoppable(Arc<dyn Feed>, Lifecycle);

impl Feed for Stoppable {
    fn call(&self, request: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        let call = self.0.call(request);
        let lifecycle = self.1.clone();
        let until_stopped = async move {
            match select(std::pin::pin!(lifecycle.stopped()), call).await {
                Either::Left(_) => Err("the replica is stopping".to_owned()),
                Either::Right((response, _)) => response,
            }
        };
        until_stopped.boxed()
    }

    fn set_roster(&self, roster: &Roster) {
        self.0.set_roster(roster);
    }
}

impl Replica {
    /// Opens the directory and starts following. It blocks while it reads the state.
    ///
    /// # Errors
    /// If the directory is not a replica's of this ledger, or an offline replica has nothing to serve.
    pub fn start(options: ReplicaOptions) -> Result<Self, CopyError> {
        start(options).map(Self)
    }
}

/// Opens a replica's directory, publishes what it has, and starts its thread.
fn start(mut options: ReplicaOptions) -> Result<Arc<Shared>, CopyError> {
    let founding = options.roster.founding().clone();
    let mut data_dir = open_dir(&options.data_dir, &founding)?;
    options.roster = stored_roster(options.roster, &FileDisk, &options.data_dir)?;
    let state_dir = state_dir(&options.data_dir, options.spill_bytes);

    let mut copy = match LocalCopy::open((&data_dir, &state_dir), &founding, None) {
        Err(StartError::Storage(damage @ StorageError::Corrupt { .. })) if options.feed.is_some() => {
            discard(&mut data_dir, &damage.to_string())?;
            LocalCopy::open((&data_dir, &state_dir), &founding, None)?
        }
        opened => opened?,
    };

    let view = copy.machine.publish();
    let feed = options.feed.clone();
    // An archive may also have leaves that no checkpoint covers. Clients show those as unproven.
    let is_served = |size: TreeSize| size == view.size || feed.is_none() && size < view.size;
    let checkpoint = stored_checkpoint(&copy, &options.roster, is_served)?;
    if feed.is_none() && checkpoint.is_none() {
        let remedy = "fill it with `munimentd recover` or `munimentd backup restore --replica`";
        return Err(CopyError::Refused(format!(
            "{} has no cosigned records; {remedy}",
            data_dir.path().display()
        )));
    }

    let (running, ended) = mpsc::channel(1);
    let (deletion_sender, deletions) = mpsc::unbounded_channel();
    let shared = Arc::new(Shared::new(options, view.clone(), deletion_sender, ended));
    shared.lifecycle.report_repairs(data_dir.repairs());
    checkpoint.into_iter().for_each(|checkpoint| shared.publish(view.clone(), checkpoint));

    let lifecycle = shared.lifecycle.clone();
    let followed = Arc::clone(&shared);
    thread::spawn(move || {
        let _running = running;
        let Some(feed) = feed else {
            // An offline replica only keeps its directory locked until it stops.
            while !lifecycle.has_stopped() {
                if let Err(fault) = copy.machine.ledger.poll_store() {
                    state_dir.clear();
                    lifecycle.fail(format!("the object store failed: {fault}; a restart rebuilds it"));
                }
                thread::sleep(RETRY_DELAY);
            }
            return drop((copy, data_dir));
        };

        let follower = Follower {
            shared: followed,
            feed: Stoppable(feed, lifecycle.clone()),
            data_dir,
            state_dir,
            copy,
            deletions,
            target: None,
            min_snapshot: TreeSize(1),
            next_sync: Instant::now(),
            syncing: None,
        };

        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| follower.run())) {
            lifecycle.fail(format!("following the member panicked: {}", panic_message(&*panic)));
        }
    });

    Ok(shared)
}

/// The largest stored checkpoint that the files reach, if `is_served` accepts its size and it matches them.
fn stored_checkpoint(
    copy: &LocalCopy,
    roster: &Roster,
    is_served: impl Fn(TreeSize) -> bool,
) -> Result<Option<Checkpoint>, CopyError> {
    // A crash can keep a checkpoint without its recovery point.
    let Some(size) = copy.checkpoints.sizes().into_iter().rfind(|size| is_served(*size)) else {
        return Ok(None);
    };
    let note = copy.checkpoints.at_or_above(size)?.map(|(_, note)| note).unwrap_or_default();
    let root = root_at(roster.founding().suite, size, &copy.machine.files)?;
    Ok(verified_checkpoint(roster, &note)?.filter(|checkpoint| checkpoint.body.root == root))
}

/// Moves damaged evidence files to `damaged/`. They are fetched again.
fn discard(data_dir: &mut DataDir, damage: &str) -> Result<(), StorageError> {
    let found = format!("{damage}. The replica moved its files to damaged/ and fetches the ledger again");
    data_dir.put_aside(&[data_dir.ledger_dir()], found)
}

impl Follower {
    fn run(mut self) {
        let lifecycle = self.shared.lifecycle.clone();
        while !lifecycle.has_stopped() && !lifecycle.is_halted() {
            if let Some(damage) = self.copy.machine.files.damage().first() {
                self.finish_sync().ok();
                let moved = discard(&mut self.data_dir, &damage.to_string());
                let next =
                    moved.map_or_else(|error| error.to_string(), |()| "a restart fetches it again".into());
                return lifecycle.fail(format!("the replica's copy is damaged: {damage}; {next}"));
            }

            let synced = self.tend_store().and_then(|()| Ok(self.sync_if_due()?));
            match synced.and_then(|()| self.step()) {
                Err(CopyError::State(StartError::Store(fault)))
                    if self.copy.machine.ledger.poll_store().is_err() =>
                {
                    return self.abandon_store(&fault);
                }
                Ok(()) => {}
                Err(CopyError::Member(fault)) => self.pause(fault, RETRY_DELAY),
                Err(CopyError::Invalid(fault)) => {
                    lifecycle.alarm(AlarmCode::ReplicaFeedInvalid, fault.clone());
                    self.pause(fault, INVALID_RETRY_DELAY);
                }
                Err(_) if self.copy.machine.files.is_damaged() => {}
                Err(error) => lifecycle.fail(error.to_string()),
            }

            self.answer_deletions();
        }

        let checkpoint = self.served();
        let synced = self
            .finish_sync()
            .and_then(|()| checkpoint.map_or(Ok(()), |served| self.copy.sync(Some(&served))));
        if let Err(error) = synced {
            lifecycle.fail(format!("cannot write a recovery point: {error}"));
        }
    }

    fn answer_deletions(&mut self) {
        while let Ok(request) = self.deletions.try_recv() {
            if !request.reply.is_closed() {
                let deletion = self.delete_reports(&request);
                request.reply.send(deletion).ok();
            }
        }
    }

    fn delete_reports(&mut self, request: &DeletionRequest) -> Result<Deletion, StorageError> {
        let is_running = matches!(self.shared.lifecycle.state(), NodeState::Running);
        let is_current = self.shared.contact().is_current && self.served().is_some();
        if !is_running || !is_current {
            return Ok(AWAITS_MEMBER);
        }

        // A view from before an installation would take the deleted files for damage.
        self.shared.published.publish(self.copy.machine.publish());
        self.finish_sync()?;
        let deletion = request.run(&self.copy)?;

        let segments = self.copy.machine.files.first_report_segment();
        if segments > 0 {
            self.data_dir.remove_stray_reports(segments)?;
        }
        Ok(deletion)
    }

    /// Frees the memory of a spill that has ended, and starts the one that is due. That may be between two
    /// checkpoints. A restart from there serves nothing until it has reached the next.
    fn tend_store(&mut self) -> Result<(), CopyError> {
        self.copy.machine.ledger.poll_store().map_err(StartError::from)?;
        let is_spill_due = self.copy.machine.ledger.is_spill_due();
        let is_due = is_spill_due || muniment_object_store::is_dump_due(&self.copy.machine.ledger);
        let Some(meta) = is_due.then(|| self.copy.machine.recovery_point_meta()).flatten() else {
            return Ok(());
        };

        self.finish_sync()?;
        let spill = is_spill_due.then(|| self.copy.machine.ledger.begin_spill(meta.position.log_index));
        let spill = spill.transpose().map_err(StartError::from)?.flatten();
        let job = self.copy.prepare_sync(self.served().as_deref())?;
        let next = self.next_sync;

        let write = move || {
            job.map(RecoveryPointJob::run).transpose()?;
            spill.into_iter().for_each(|spill| spill.run());
            Ok(next)
        };
        self.syncing = Some(thread::spawn(write));
        Ok(())
    }

    /// Fails without a recovery point, because the state may have a part of an entry.
    fn abandon_store(&mut self, fault: &StoreFault) {
        self.finish_sync().ok();
        // A store that only ran out of space is still valid.
        let remedy = if self.data_dir.ensure_space(0).is_ok() {
            self.state_dir.clear();
            "a restart fetches the state again"
        } else {
            "free some space, then restart"
        };
        self.shared.lifecycle.fail(format!("the replica's object store failed: {fault}; {remedy}"));
    }

    fn pause(&self, fault: String, pause: Duration) {
        if self.shared.lifecycle.has_stopped() {
            return;
        }
        let mut contact = self.shared.contact();
        if contact.fault.is_none() {
            tracing::warn!(fault, "cannot follow the member; retrying");
        }
        (contact.fault, contact.is_current) = (Some(fault), false);
        drop(contact);
        thread::sleep(pause);
    }

    /// Sends one request to the member and handles its response.
    fn step(&mut self) -> Result<(), CopyError> {
        let roster = self.shared.roster();
        let next = self.copy.machine.next_index();
        let size = self.copy.machine.size();
        let request = Request::Entries { next, size, roster: (roster.epoch(), roster.completed()) };
        let response = block_on(self.feed.call(request.encode())).map_err(CopyError::Member)?;
        let response = Entries::decode(&response).map_err(CopyError::invalid("the member's response"))?;

        if !response.roster.is_empty() {
            self.update_roster(merged(&roster, &response.roster)?)?;
        }

        let latest = verified_checkpoint(&self.shared.roster(), &response.checkpoint)?;
        let latest_size = latest.as_ref().map(|latest| latest.body.size);
        match (response.entries, latest) {
            (None, _) => {
                self.note_contact(false, None);
                let installed = self.install();
                self.shared.progress.end();
                installed?;
            }
            (Some(entries), Some(latest)) if latest.body.size > size => self.apply(entries, &latest)?,
            (Some(_), Some(latest)) => self.compare(latest)?,
            // An empty ledger has no checkpoint to wait for.
            (Some(_), None) if size.0 == 0 && response.is_current => self.shared.lifecycle.run(),
            (Some(_), None) => {}
        }

        let has_latest = latest_size.map_or(size.0 == 0, |latest| latest <= self.shared.cosigned.size());
        let fault = (!response.is_current).then(|| "its member does not reach a majority".to_owned());
        self.note_contact(has_latest && response.is_current, fault);
        let mut contact = self.shared.contact();
        (contact.leader, contact.raft_term) = (response.leader, response.raft_term);
        Ok(())
    }

    fn note_contact(&self, is_current: bool, fault: Option<String>) {
        let mut contact = self.shared.contact();
        if is_current {
            if !contact.has_caught_up || contact.fault.is_some() {
                tracing::info!(size = self.shared.cosigned.size().0, "the replica has caught up");
            }
            (contact.current_at, contact.has_caught_up) = (Instant::now(), true);
        }
        (contact.is_current, contact.fault) = (is_current, fault);
    }

    fn update_roster(&self, roster: Roster) -> Result<(), StorageError> {
        if roster != *self.shared.roster() {
            store_roster(&self.data_dir, &roster)?;
            self.shared.set_roster(roster);
        }
        Ok(())
    }

    /// Applies entries up to the member's latest checkpoint. Later ones are fetched again with the next.
    fn apply(&mut self, entries: Vec<RaftEntry>, latest: &Checkpoint) -> Result<(), CopyError> {
        if entries.is_empty() {
            return Err(CopyError::Member("its member has not applied its own latest checkpoint".to_owned()));
        }

        for entry in entries {
            if self.copy.machine.size() >= latest.body.size || self.shared.lifecycle.is_halted() {
                break;
            }
            if entry.log_id.index != self.copy.machine.next_index().0 {
                let (found, next) = (entry.log_id.index, self.copy.machine.next_index());
                return Err(CopyError::Invalid(format!("the member sent entry {found} instead of {next}")));
            }

            match self.copy.machine.apply_entry(entry) {
                Ok(()) => {}
                Err(ApplyError::Storage(error)) => return Err(error.into()),
                Err(ApplyError::Store(fault)) => return Err(StartError::from(fault).into()),
                Err(halt) => self.shared.lifecycle.halt(AlarmCode::ApplyHalted, halt.to_string()),
            }

            // Keep the target until it is reached: a slow replica would never catch a moving one.
            let target = self.target.take().unwrap_or_else(|| latest.clone());
            if self.copy.machine.size() < target.body.size {
                self.target = Some(target);
            } else {
                self.reach(target)?;
            }
            self.tend_store()?;
        }

        if self.copy.machine.size() >= latest.body.size && self.shared.cosigned.size() < latest.body.size {
            self.reach(latest.clone())?;
        }
        Ok(())
    }

    /// Checks a checkpoint that brings no new leaves.
    fn compare(&mut self, latest: Checkpoint) -> Result<(), StorageError> {
        let size = latest.body.size;
        let files = &self.copy.machine.files;
        if size == self.copy.machine.size() {
            return self.reach(latest);
        }
        if size <= files.size() {
            let root = root_at(latest.body.suite, size, files)?;
            if root != latest.body.root {
                self.diverge(&latest, (size, root));
            }
        }
        Ok(())
    }

    fn is_at(&self, checkpoint: &Checkpoint) -> bool {
        (self.copy.machine.size(), self.copy.machine.writer.root())
            == (checkpoint.body.size, checkpoint.body.root)
    }

    /// Publishes the state, which must be exactly the checkpoint's.
    fn reach(&mut self, checkpoint: Checkpoint) -> Result<(), StorageError> {
        if !self.is_at(&checkpoint) {
            self.diverge(&checkpoint, (self.copy.machine.size(), self.copy.machine.writer.root()));
            return Ok(());
        }
        if checkpoint.body.size > self.shared.cosigned.size() {
            self.shared.publish(self.copy.machine.publish(), checkpoint);
        }
        self.sync_if_due()
    }

    /// The checkpoint that is served, or `None` if the state has moved past it.
    fn served(&self) -> Option<Arc<Checkpoint>> {
        self.shared.cosigned.latest().filter(|checkpoint| self.is_at(checkpoint))
    }

    /// Starts a recovery point, if what is served is not durable yet.
    fn sync_if_due(&mut self) -> Result<(), StorageError> {
        if self.syncing.as_ref().is_some_and(|syncing| !syncing.is_finished()) {
            return Ok(());
        }
        self.finish_sync()?;

        let began = Instant::now();
        let durable = self.copy.machine.files.recovery_point().size;
        if let Some(checkpoint) =
            self.served().filter(|served| served.body.size > durable && began >= self.next_sync)
        {
            let next = move |_| Instant::now() + SYNC_DELAY_MAX.min(SYNC_DELAY_FACTOR * began.elapsed());
            let job = self.copy.prepare_sync(Some(&checkpoint))?;
            self.syncing = job.map(|job| thread::spawn(move || job.run().map(next)));
        }
        Ok(())
    }

    fn diverge(&self, checkpoint: &Checkpoint, (size, root): (TreeSize, Hash)) {
        let text = format!(
            "this replica has root {root} at {size} leaves, but the members cosigned {} at {}; keep its directory \
             and its member's as evidence",
            checkpoint.body.root, checkpoint.body.size
        );
        self.shared.lifecycle.halt(AlarmCode::TreeDiverged, text);
    }

    fn finish_sync(&mut self) -> Result<(), StorageError> {
        let done = self.syncing.take().map(JoinHandle::join);
        if let Some(done) = done {
            self.next_sync = done.unwrap_or_else(|panic| resume_unwind(panic))?;
        }
        Ok(())
    }

    fn install(&mut self) -> Result<(), CopyError> {
        self.finish_sync()?;

        let held = self.copy.machine.files.recovery_point();
        let min_size = self.min_snapshot.max(self.copy.machine.size());
        tracing::info!(size = self.copy.machine.size().0, "too far behind for the log: fetching a snapshot");
        let certified = request_snapshot(&self.feed, held.size, min_size)?;
        let snapshot = Snapshot::verify(&certified, &self.shared.roster(), Some((held.size, held.root)))?;
        self.update_roster(snapshot.roster.clone())?;

        let manifest = &snapshot.offer.manifest;
        let later = TreeSize(manifest.size().0 + 1);
        if manifest.position().is_none_or(|position| position.log_index < self.copy.machine.next_index()) {
            self.min_snapshot = later;
            return Ok(());
        }

        let installed = Source::Member(&self.feed).install(
            (&self.data_dir, &self.state_dir),
            &snapshot,
            &self.shared.progress,
        );
        if matches!(installed, Err(CopyError::Invalid(_))) {
            self.min_snapshot = later;
        }

        self.copy =
            LocalCopy::open((&self.data_dir, &self.state_dir), snapshot.roster.founding(), Some(installed?))?;
        self.target = None;
        if let Some(checkpoint) = snapshot.checkpoint {
            self.copy.sync(Some(&checkpoint))?;
            self.reach(checkpoint)?;
        }
        Ok(())
    }
}
