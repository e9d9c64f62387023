//! What the parts of a node share about derived points: for whom the own one is kept, how far another's is fetched.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use muniment_core::{NodeId, TreeSize};
use muniment_store::ledger::LedgerFile;
use tokio::sync::{Notify, mpsc};

use crate::log::snapshot::RaftSnapshot;
use crate::log::type_config::RaftLogId;
use crate::messages::{DeriveTask, Order};
use crate::peers::point_leases::PointLeases;

/// All of it. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Points {
    pub(crate) tasks: mpsc::UnboundedSender<DeriveTask>,
    pub(crate) leases: PointLeases,
    pub(crate) catch_up: CatchUp,
    pub(crate) suspects: Suspects,
    /// The leader's log no longer reaches back to this node's, whose files wait for their repair.
    pub(crate) log_is_gone: Arc<AtomicBool>,
    /// World dump of a point that was offered and is damaged, by its name.
    damaged: Arc<Mutex<Option<String>>>,
    /// How far the repair of damaged files is.
    repair: Arc<Mutex<Option<CatchUpProgress>>>,
}

impl Points {
    pub(crate) fn new(
        tasks: mpsc::UnboundedSender<DeriveTask>,
        leases: PointLeases,
        orders: mpsc::UnboundedSender<Order>,
    ) -> Self {
        Self {
            tasks,
            leases,
            catch_up: CatchUp::new(orders),
            suspects: Suspects::default(),
            log_is_gone: Arc::default(),
            damaged: Arc::default(),
            repair: Arc::default(),
        }
    }

    pub(crate) fn repair(&self) -> Option<CatchUpProgress> {
        *self.repair.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_repair(&self, progress: Option<CatchUpProgress>) {
        *self.repair.lock().unwrap_or_else(PoisonError::into_inner) = progress;
    }

    /// Hands a world dump to nobody any more.
    pub(crate) fn note_damage(&self, name: String) {
        *self.damaged.lock().unwrap_or_else(PoisonError::into_inner) = Some(name);
    }

    pub(crate) fn has_damage(&self) -> bool {
        self.damaged.lock().unwrap_or_else(PoisonError::into_inner).is_some()
    }

    pub(crate) fn is_damaged(&self, name: &str) -> bool {
        self.damaged.lock().unwrap_or_else(PoisonError::into_inner).as_deref() == Some(name)
    }
}

/// Suspects at once, at most.
const SUSPECTS_MAX: usize = 64;

/// Files of which somebody fetched damaged bytes, perhaps from this node: they are checked next. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Suspects {
    files: Arc<Mutex<BTreeSet<LedgerFile>>>,
    added: Arc<Notify>,
}

impl Suspects {
    /// Names that no member's files have are no suspects. Those that are too many are checked in their turn.
    pub(crate) fn add(&self, name: &str) {
        let mut files = self.files.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(file) = LedgerFile::parse(name).filter(|file| file.is_common())
            && files.len() < SUSPECTS_MAX
        {
            files.insert(file);
            self.added.notify_one();
        }
    }

    /// Waits for the next one.
    pub(crate) async fn next(&self) -> LedgerFile {
        loop {
            let file = self.files.lock().unwrap_or_else(PoisonError::into_inner).pop_first();
            match file {
                Some(file) => return file,
                None => self.added.notified().await,
            }
        }
    }
}

/// How far a node is that fetches and checks files: those that its log no longer reaches, or copies of damaged ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CatchUpProgress {
    /// Leaves that it will have.
    pub size: TreeSize,
    /// Bytes that are here. With all of them here they are being checked.
    pub fetched_bytes: u64,
    /// Bytes to fetch in all.
    pub bytes: u64,
    /// Leaves that are checked.
    pub checked_leaves: u64,
    /// Leaves to check in all; 0 while bytes are fetched, and for the short check of what a repair's copies change.
    pub leaves: u64,
    /// How long the rest of fetching, or of checking, takes at the pace so far; `None` at the beginning of each.
    pub left: Option<Duration>,
}

/// How far catching up is. Cheap to clone.
#[derive(Clone)]
pub(crate) struct CatchUp {
    state: Arc<Mutex<CatchUpState>>,
    /// The point of the last attempt and why it failed, if nothing has arrived since.
    fault: Arc<Mutex<Option<(RaftLogId, String)>>>,
    changed: Arc<Notify>,
    orders: mpsc::UnboundedSender<Order>,
}

/// What has become of the last order.
pub(crate) enum CatchUpState {
    /// With how far the last attempt came, if it failed.
    Idle(Option<CatchUpProgress>),
    /// With nothing to say of it until the point is known.
    Fetching(Option<CatchUpProgress>),
    Ready(Box<RaftSnapshot>),
    /// On its way behind this node's own files: nothing else may be fetched meanwhile.
    Installing,
}

impl CatchUp {
    pub(crate) fn new(orders: mpsc::UnboundedSender<Order>) -> Self {
        let state = Arc::new(Mutex::new(CatchUpState::Idle(None)));
        Self { state, fault: Arc::default(), changed: Arc::default(), orders }
    }

    pub(crate) fn set_fault(&self, fault: Option<(RaftLogId, String)>) {
        *self.fault.lock().unwrap_or_else(PoisonError::into_inner) = fault;
    }

    /// Why the last attempt failed, unless Raft has come as far as its point meanwhile.
    pub(crate) fn fault(&self, committed: Option<RaftLogId>) -> Option<String> {
        let fault = self.fault.lock().unwrap_or_else(PoisonError::into_inner).clone();
        fault.filter(|(point, _)| committed < Some(*point)).map(|(_, why)| why)
    }

    /// The fetched and checked snapshot of `log_id`, if it is there; else fetching begins, unless it is under way.
    pub(crate) fn take_or_begin(&self, from: NodeId, log_id: RaftLogId) -> Option<RaftSnapshot> {
        let mut state = self.lock();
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
                // A task that is gone belongs to a node that is over.
                drop(self.orders.send(Order { from, log_id }));
            }
        }
        None
    }

    /// Waits until nothing is being fetched or checked.
    pub(crate) async fn fetched(&self) {
        loop {
            // Before the look, so that no change after it is missed.
            let changed = self.changed.notified();
            if !matches!(*self.lock(), CatchUpState::Fetching(_)) {
                return;
            }
            changed.await;
        }
    }

    /// Lets go of a fetched point, which holds a whole state, if Raft has come as far meanwhile: the leader will not ask for it. How far the files
    /// have come does not tell: a node that lost its log may have them, and Raft still needs the point.
    pub(crate) fn forget_up_to(&self, committed: Option<RaftLogId>) {
        let mut state = self.lock();
        if let CatchUpState::Ready(snapshot) = &*state
            && snapshot.meta.last_log_id <= committed
        {
            *state = CatchUpState::Idle(None);
        }
    }

    /// What was taken is installed, or never will be.
    pub(crate) fn end(&self) {
        self.set(CatchUpState::Idle(None));
    }

    /// How far it is, if files are being fetched or will be again.
    pub(crate) fn progress(&self) -> Option<CatchUpProgress> {
        match &*self.lock() {
            CatchUpState::Idle(progress) | CatchUpState::Fetching(progress) => *progress,
            CatchUpState::Ready(_) | CatchUpState::Installing => None,
        }
    }

    pub(crate) fn set(&self, state: CatchUpState) {
        *self.lock() = state;
        self.changed.notify_waiters();
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, CatchUpState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
