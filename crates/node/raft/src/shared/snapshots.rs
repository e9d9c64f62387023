//! Shared snapshot and repair state: the leases on this node's snapshot, and progress in fetching another's.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::{LogIndex, NodeId, TreeSize};
use muniment_storage::ledger::LedgerFile;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};

use crate::log::snapshot::RaftSnapshot;
use crate::log::type_config::RaftLogId;
use crate::messages::{DeriveTask, FetchRequest};
use crate::peers::snapshot_leases::SnapshotLeases;

/// The shared state about snapshots and repairs. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Snapshots {
    pub(crate) tasks: mpsc::UnboundedSender<DeriveTask>,
    pub(crate) leases: SnapshotLeases,
    pub(crate) catch_up: CatchUp,
    pub(crate) suspects: Suspects,
    /// The last entry of the leader's snapshot, if the leader's log no longer reaches back to this node's
    /// while this node's files await repair.
    pub(crate) leader_snapshot: Arc<Mutex<Option<LogIndex>>>,
    /// The name of an offered state dump that is damaged.
    damaged: Arc<Mutex<Option<String>>>,
    repair: Arc<Mutex<Option<CatchUpProgress>>>,
}

impl Snapshots {
    pub(crate) fn new(
        tasks: mpsc::UnboundedSender<DeriveTask>,
        leases: SnapshotLeases,
        fetches: mpsc::UnboundedSender<FetchRequest>,
    ) -> Self {
        Self {
            tasks,
            leases,
            catch_up: CatchUp::new(fetches),
            suspects: Suspects::default(),
            leader_snapshot: Arc::default(),
            damaged: Arc::default(),
            repair: Arc::default(),
        }
    }

    pub(crate) fn repair(&self) -> Option<CatchUpProgress> {
        *self.repair.lock()
    }

    pub(crate) fn set_repair(&self, progress: Option<CatchUpProgress>) {
        *self.repair.lock() = progress;
    }

    /// Records that a state dump is damaged, so that it is no longer served.
    pub(crate) fn note_damage(&self, name: String) {
        *self.damaged.lock() = Some(name);
    }

    pub(crate) fn has_damage(&self) -> bool {
        self.damaged.lock().is_some()
    }

    pub(crate) fn is_damaged(&self, name: &str) -> bool {
        self.damaged.lock().as_deref() == Some(name)
    }
}

const SUSPECTS_MAX: usize = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Suspect {
    File(LedgerFile),
    /// The state dump of the offered snapshot.
    Dump,
}

/// Files to check next, because a peer fetched damaged bytes of them, perhaps from this node. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Suspects {
    files: Arc<Mutex<BTreeSet<Suspect>>>,
    added: Arc<Notify>,
}

impl Suspects {
    /// Queues a file, unless it is not replicated. If the queue is full, the file waits for the scrub.
    pub(crate) fn add(&self, name: &str) {
        let mut files = self.files.lock();
        let evidence = LedgerFile::parse(name).filter(|file| file.is_common()).map(Suspect::File);
        if let Some(file) = evidence.or(name.starts_with("world/").then_some(Suspect::Dump))
            && files.len() < SUSPECTS_MAX
        {
            files.insert(file);
            self.added.notify_one();
        }
    }

    pub(crate) async fn next(&self) -> Suspect {
        loop {
            let file = self.files.lock().pop_first();
            match file {
                Some(file) => return file,
                None => self.added.notified().await,
            }
        }
    }
}

/// The progress of fetching and checking files: those of a snapshot, or copies of damaged ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CatchUpProgress {
    /// The number of leaves that the files will have.
    pub size: TreeSize,
    /// Bytes fetched so far. Once all have arrived, they are being checked.
    pub fetched_bytes: u64,
    /// Bytes to fetch in all.
    pub bytes: u64,
    /// Leaves checked so far.
    pub checked_leaves: u64,
    /// Total leaves to check; 0 while fetching, and for the short check of what a repair's copies change.
    pub leaves: u64,
    /// The time left for fetching, or for checking, at the pace so far; `None` at the start of each.
    pub left: Option<Duration>,
}

/// The state of catching up by snapshot. Cheap to clone.
#[derive(Clone)]
pub(crate) struct CatchUp {
    state: Arc<Mutex<CatchUpState>>,
    /// The snapshot of the last attempt and why it failed, if nothing has arrived since.
    fault: Arc<Mutex<Option<(RaftLogId, String)>>>,
    changed: Arc<Notify>,
    fetches: mpsc::UnboundedSender<FetchRequest>,
}

pub(crate) enum CatchUpState {
    /// Has the progress of the last attempt, if it failed.
    Idle(Option<CatchUpProgress>),
    /// Has no progress until the offer has arrived.
    Fetching(Option<CatchUpProgress>),
    Ready(Box<RaftSnapshot>),
    /// The snapshot is being appended to this node's files. Nothing else may be fetched meanwhile.
    Installing,
}

impl CatchUp {
    pub(crate) fn new(fetches: mpsc::UnboundedSender<FetchRequest>) -> Self {
        let state = Arc::new(Mutex::new(CatchUpState::Idle(None)));
        Self { state, fault: Arc::default(), changed: Arc::default(), fetches }
    }

    pub(crate) fn set_fault(&self, fault: Option<(RaftLogId, String)>) {
        *self.fault.lock() = fault;
    }

    /// Why the last attempt failed, unless Raft has committed up to its snapshot since.
    pub(crate) fn fault(&self, committed: Option<RaftLogId>) -> Option<String> {
        let fault = self.fault.lock().clone();
        fault.filter(|(snapshot_id, _)| committed < Some(*snapshot_id)).map(|(_, why)| why)
    }

    /// Takes the fetched and checked snapshot of `log_id` if ready, or starts a fetch if none is running.
    pub(crate) fn take_or_begin(&self, from: NodeId, log_id: RaftLogId) -> Option<RaftSnapshot> {
        let mut state = self.state.lock();
        match std::mem::replace(&mut *state, CatchUpState::Fetching(None)) {
            CatchUpState::Ready(snapshot) if snapshot.meta.last_log_id == Some(log_id) => {
                *state = CatchUpState::Installing;
                return Some(*snapshot);
            }
            busy @ (CatchUpState::Fetching(_) | CatchUpState::Installing) => *state = busy,
            idle @ (CatchUpState::Idle(_) | CatchUpState::Ready(_)) => {
                if let CatchUpState::Idle(progress) = idle {
                    *state = CatchUpState::Fetching(progress);
                }
                // Fails only if the node has stopped.
                drop(self.fetches.send(FetchRequest { from, log_id }));
            }
        }

        None
    }

    /// Waits until nothing is being fetched or checked.
    pub(crate) async fn fetched(&self) {
        loop {
            // Register before checking, so that a change in between is not missed.
            let changed = self.changed.notified();
            if !matches!(*self.state.lock(), CatchUpState::Fetching(_)) {
                return;
            }
            changed.await;
        }
    }

    /// Drops a fetched snapshot, which holds a whole state, if Raft has committed up to it meanwhile. The
    /// leader will then not request its installation. The files' position cannot decide this: a node that
    /// lost its log may have the files, and Raft still needs the snapshot.
    pub(crate) fn discard_up_to(&self, committed: Option<RaftLogId>) {
        let mut state = self.state.lock();
        if let CatchUpState::Ready(snapshot) = &*state
            && snapshot.meta.last_log_id <= committed
        {
            *state = CatchUpState::Idle(None);
        }
    }

    /// Records that the snapshot that was taken is installed, or never will be.
    pub(crate) fn end(&self) {
        self.set(CatchUpState::Idle(None));
    }

    /// The progress, if files are being fetched or a failed fetch will be retried.
    pub(crate) fn progress(&self) -> Option<CatchUpProgress> {
        match &*self.state.lock() {
            CatchUpState::Idle(progress) | CatchUpState::Fetching(progress) => *progress,
            CatchUpState::Ready(_) | CatchUpState::Installing => None,
        }
    }

    pub(crate) fn set(&self, state: CatchUpState) {
        *self.state.lock() = state;
        self.changed.notify_waiters();
    }
}
