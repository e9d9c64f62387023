//! Tracks whether a node runs, and if not, why. The first reason is kept and stays readable.

use std::any::Any;
use std::fmt;
use std::io::{self, Read};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::FutureExt as _;
use futures::future::Either;
use muniment_object_store::STATE_DIR;
use muniment_storage::fsck::Finding;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};

use crate::alarm::{Alarm, AlarmCode};
use crate::wait::wait_until;

/// The states of a node, in the order in which they can follow each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// Applying its own log, until a leader confirms it. It serves no reads, because its view may be older
    /// than before the restart. It accepts writes: Raft orders them, and only applying judges them.
    Recovering,
    /// Voting, applying, signing.
    Running,
    /// Serves reads, but neither votes nor signs, because its data may contradict what others signed.
    Halted(String),
    /// Its disk is older than what it acknowledged, voted or signed. It serves reads, but neither votes nor
    /// signs until all peers have responded (`docs/internals/consensus.md`, "Rejoining after a rollback").
    RolledBack(String),
    /// A storage failure, or a panic outside the rules. In production the process exits.
    Failed(String),
    /// Stopped by its owner.
    Stopped,
}

impl fmt::Display for NodeState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Recovering => f.write_str("recovering"),
            Self::Running => f.write_str("running"),
            Self::Halted(reason) => write!(f, "halted: {reason}"),
            Self::RolledBack(reason) => write!(f, "{}: {reason}", AlarmCode::DiskRolledBack),
            Self::Failed(reason) => write!(f, "failed: {reason}"),
            Self::Stopped => f.write_str("stopped"),
        }
    }
}

/// The node's state, shared by all its parts. Cheap to clone.
#[derive(Clone)]
pub struct Lifecycle {
    shared: Arc<Shared>,
}

struct Shared {
    state: Mutex<NodeState>,
    alarms: Mutex<Alarms>,
    /// The tree may be wrong, so nothing is signed until the peers have reported their roots.
    root_disputed: AtomicBool,
    /// The rollback check at startup has not passed yet.
    unconfirmed: AtomicBool,
    /// The newest evidence files are not yet checked since this start.
    unchecked: AtomicBool,
    leaving: AtomicBool,
    /// The damage that is not yet repaired.
    damage: Mutex<Vec<Finding>>,
    changed: Notify,
}

#[derive(Default)]
struct Alarms {
    /// The newest [`ALARMS_MAX`], oldest first.
    kept: Vec<Alarm>,
    raised: u64,
}

/// The number of alarms kept for `status`.
const ALARMS_MAX: usize = 64;
/// The Raft log's directory. A finding with this file name reports a lost log, not a damaged evidence file.
pub const RAFT_DIR: &str = "raft";

impl fmt::Debug for Lifecycle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.state())
    }
}

/// The message of a panic.
pub fn panic_message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_else(|| "no message".to_owned())
}

impl Default for Lifecycle {
    fn default() -> Self {
        let state = Mutex::new(NodeState::Recovering);
        let shared = Shared {
            state,
            alarms: Mutex::default(),
            root_disputed: AtomicBool::new(false),
            unconfirmed: AtomicBool::new(true),
            unchecked: AtomicBool::new(true),
            leaving: AtomicBool::new(false),
            damage: Mutex::default(),
            changed: Notify::new(),
        };
        Self { shared: Arc::new(shared) }
    }
}

impl Lifecycle {
    /// Runs one of the node's workers or tasks. A panic fails the node, or the work would stop unnoticed.
    pub async fn guard(self, name: &'static str, work: impl Future<Output = ()> + Send) {
        if let Err(panic) = AssertUnwindSafe(work).catch_unwind().await {
            self.fail(format!("{name} panicked: {}", panic_message(&*panic)));
        }
    }

    /// The current state.
    pub fn state(&self) -> NodeState {
        self.shared.state.lock().clone()
    }

    pub(crate) fn is_running(&self) -> bool {
        matches!(*self.shared.state.lock(), NodeState::Running)
    }

    pub(crate) fn is_recovering(&self) -> bool {
        matches!(*self.shared.state.lock(), NodeState::Recovering)
    }

    /// Whether the node has failed or was stopped.
    pub fn has_stopped(&self) -> bool {
        matches!(*self.shared.state.lock(), NodeState::Failed(_) | NodeState::Stopped)
    }

    pub(crate) fn may_sign(&self) -> bool {
        matches!(*self.shared.state.lock(), NodeState::Recovering | NodeState::Running)
            && !self.is_unconfirmed()
            && !self.is_root_disputed()
            && !self.is_damaged()
            && !self.shared.unchecked.load(Ordering::SeqCst)
    }

    /// Whether the rollback check has yet to pass. Until then the node neither votes, acknowledges nor signs.
    pub(crate) fn is_unconfirmed(&self) -> bool {
        self.shared.unconfirmed.load(Ordering::SeqCst)
    }

    pub(crate) fn leave(&self) {
        self.shared.leaving.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_leaving(&self) -> bool {
        self.shared.leaving.load(Ordering::Relaxed)
    }

    /// Records that the rollback check passed: the disk has all durable state that the peers reported.
    pub(crate) fn confirm(&self) {
        self.shared.unconfirmed.store(false, Ordering::SeqCst);
    }

    /// Whether the node has halted: it keeps its data, but takes no part in Raft.
    pub fn is_halted(&self) -> bool {
        matches!(*self.shared.state.lock(), NodeState::Halted(_))
    }

    /// Whether the disk was found to have lost durable state.
    pub(crate) fn is_rolled_back(&self) -> bool {
        matches!(*self.shared.state.lock(), NodeState::RolledBack(_))
    }

    /// Records that the newest evidence files are intact, so this node may sign what it computes from them.
    pub(crate) fn set_checked(&self) {
        self.shared.unchecked.store(false, Ordering::SeqCst);
    }

    /// Whether evidence files wait for their repair.
    pub(crate) fn is_damaged(&self) -> bool {
        !self.damage().is_empty()
    }

    pub(crate) fn damage(&self) -> Vec<Finding> {
        self.shared.damage.lock().clone()
    }

    /// The first damage that is not yet repaired, as text.
    pub(crate) fn first_damage(&self) -> Option<String> {
        self.damage().first().map(ToString::to_string)
    }

    /// Records damage. Until it is repaired, nothing is signed and the damaged bytes are not read.
    pub(crate) fn set_damage(&self, findings: Vec<Finding>) {
        for finding in &findings {
            if finding.file == RAFT_DIR {
                self.alarm(
                    AlarmCode::RaftLogLost,
                    format!("{}; signing is suspended until they are fetched from the leader", finding.what),
                );
            } else if finding.file == STATE_DIR {
                self.alarm(
                    AlarmCode::StateStoreFailed,
                    format!("{}; rebuilding the object store", finding.what),
                );
            } else {
                self.alarm(
                    AlarmCode::EvidenceDamaged,
                    format!("{finding}; signing is suspended until the file is repaired from a peer"),
                );
            }
        }

        *self.shared.damage.lock() = findings;
    }

    pub(crate) fn clear_damage(&self) {
        let was = std::mem::take(&mut *self.shared.damage.lock());
        if was.iter().any(|finding| finding.file == RAFT_DIR) {
            // Raise an alarm, so that this is listed beside the one that reported the loss.
            self.alarm(
                AlarmCode::RaftLogRestored,
                "this member has fetched what it lost with its Raft log".to_owned(),
            );
        } else if was.iter().any(|finding| finding.file == STATE_DIR) {
            self.alarm(AlarmCode::StateStoreRebuilt, "this member has rebuilt its object store".to_owned());
        } else {
            tracing::info!("evidence files are repaired");
        }
    }

    /// The node's state as text, unless it is running.
    pub(crate) fn reason(&self) -> Option<String> {
        match &*self.shared.state.lock() {
            NodeState::Running => None,
            state => Some(state.to_string()),
        }
    }

    pub(crate) fn failure(&self) -> Option<String> {
        if let NodeState::Failed(reason) = &*self.shared.state.lock() { Some(reason.clone()) } else { None }
    }

    /// Whether signing is suspended because a leader's root differs from this node's.
    pub(crate) fn is_root_disputed(&self) -> bool {
        self.shared.root_disputed.load(Ordering::SeqCst)
    }

    pub(crate) fn set_root_disputed(&self, root_disputed: bool) {
        self.shared.root_disputed.store(root_disputed, Ordering::SeqCst);
    }

    /// Changes from recovering to running.
    pub fn run(&self) {
        self.change(NodeState::Running, |state| matches!(state, NodeState::Recovering));
    }

    /// Raises an alarm and halts, if the node is recovering or running.
    pub fn halt(&self, code: AlarmCode, reason: String) {
        self.alarm(code, reason.clone());
        self.change(NodeState::Halted(reason), |state| {
            matches!(state, NodeState::Recovering | NodeState::Running)
        });
    }

    pub(crate) fn roll_back(&self, reason: String) {
        self.alarm(AlarmCode::DiskRolledBack, reason.clone());
        self.change(NodeState::RolledBack(reason), |state| {
            matches!(state, NodeState::Recovering | NodeState::Running)
        });
    }

    /// Replaces the reason shown for a node that is rolled back.
    pub(crate) fn update_rollback_reason(&self, reason: String) {
        self.change(NodeState::RolledBack(reason), |state| matches!(state, NodeState::RolledBack(_)));
    }

    /// Rejoins after a disk rollback. Removes the rollback's alarms, whose advice no longer applies.
    pub(crate) fn rejoin(&self) {
        self.withdraw_alarms(AlarmCode::DiskRolledBack);
        self.change(NodeState::Recovering, |state| matches!(state, NodeState::RolledBack(_)));
    }

    /// Raises an alarm and fails, unless the node has stopped.
    pub fn fail(&self, reason: String) {
        self.alarm(AlarmCode::NodeFailed, reason.clone());
        self.change(NodeState::Failed(reason), |state| {
            !matches!(state, NodeState::Failed(_) | NodeState::Stopped)
        });
    }

    /// Stops the node, unless it has failed.
    pub fn stop(&self) {
        self.change(NodeState::Stopped, |state| !matches!(state, NodeState::Failed(_)));
    }

    /// Raises an alarm. The node keeps running.
    pub fn alarm(&self, code: AlarmCode, text: String) {
        let alarm = Alarm { code, text };
        tracing::error!(%alarm, "alarm");

        let mut alarms = self.shared.alarms.lock();
        if alarms.kept.last() == Some(&alarm) {
            return;
        }

        alarms.raised += 1;
        if alarms.kept.len() == ALARMS_MAX {
            // An alarm that a peer can trigger repeatedly must not evict those with other codes.
            let count = |code| alarms.kept.iter().filter(|kept| kept.code == code).count();
            let commonest = alarms.kept.iter().map(|kept| kept.code).max_by_key(|code| count(*code));
            let evicted = if count(code) > 0 { Some(code) } else { commonest };
            let oldest = alarms.kept.iter().position(|kept| Some(kept.code) == evicted).unwrap_or_default();
            alarms.kept.remove(oldest);
        }

        alarms.kept.push(alarm);
    }

    /// Removes one listed alarm. Others with its code may have another cause.
    pub(crate) fn withdraw_alarm(&self, ended: &Alarm) {
        self.shared.alarms.lock().kept.retain(|alarm| alarm != ended);
    }

    /// Removes the listed alarms that have this code.
    pub fn withdraw_alarms(&self, code: AlarmCode) {
        self.shared.alarms.lock().kept.retain(|alarm| alarm.code != code);
    }

    /// Raises an alarm for each local file that was found damaged when it was opened.
    pub fn report_repairs(&self, repaired: &[String]) {
        for repaired in repaired {
            match AlarmCode::RaftLogLost.text_of(repaired) {
                Some(text) => self.alarm(AlarmCode::RaftLogLost, text.to_owned()),
                None => self.alarm(AlarmCode::LocalFileRecovered, repaired.clone()),
            }
        }
    }

    /// The newest alarms, oldest first, and how many there were since the node started.
    pub fn alarms(&self) -> (Vec<Alarm>, u64) {
        let alarms = self.shared.alarms.lock();
        (alarms.kept.clone(), alarms.raised)
    }

    /// Completes when the node has failed or was stopped.
    pub async fn stopped(&self) {
        wait_until(&self.shared.changed, || self.has_stopped().then_some(())).await;
    }

    /// A reader that fails once the node has stopped, so that a long restore does not delay a shutdown.
    pub(crate) fn until_stopped<R: Read>(&self, reader: R) -> impl Read + use<R> {
        struct Stoppable<R>(R, Lifecycle);
        impl<R: Read> Read for Stoppable<R> {
            fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
                if self.1.has_stopped() {
                    Err(io::Error::other("the node has stopped"))
                } else {
                    self.0.read(out)
                }
            }
        }
        io::BufReader::with_capacity(64 * 1024, Stoppable(reader, self.clone()))
    }

    /// The next message; `None` once the channel is closed or the node has stopped.
    pub(crate) async fn next<T>(&self, receiver: &mut mpsc::UnboundedReceiver<T>) -> Option<T> {
        let stopped = std::pin::pin!(self.stopped());
        let message = std::pin::pin!(receiver.recv());
        match futures::future::select(message, stopped).await {
            Either::Left((message, _)) => message,
            Either::Right(((), _)) => None,
        }
    }

    fn change(&self, next: NodeState, may: impl FnOnce(&NodeState) -> bool) {
        let mut state = self.shared.state.lock();
        if may(&state) {
            *state = next;
            drop(state);
            self.shared.changed.notify_waiters();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_worker_that_panics_fails_the_node_with_its_name_in_the_reason() {
        let lifecycle = Lifecycle::default();
        lifecycle.clone().guard("sync", async {}).await;
        assert_eq!(lifecycle.failure(), None);
        lifecycle.clone().guard("sync", async { panic!("no such file") }).await;
        assert_eq!(lifecycle.failure().as_deref(), Some("sync panicked: no such file"));
    }

    #[test]
    fn alarms_are_counted_beyond_those_that_are_kept() {
        let lifecycle = Lifecycle::default();
        for number in 0..100 {
            lifecycle.alarm(AlarmCode::PeerMessageRefused, format!("alarm {number}"));
            lifecycle.alarm(AlarmCode::PeerMessageRefused, format!("alarm {number}"));
        }
        let (kept, raised) = lifecycle.alarms();
        assert_eq!(
            (kept.len(), kept.last().map(|alarm| alarm.text.as_str()), raised),
            (ALARMS_MAX, Some("alarm 99"), 100)
        );
    }

    #[test]
    fn a_new_code_evicts_an_alarm_of_the_commonest() {
        let lifecycle = Lifecycle::default();
        lifecycle.alarm(AlarmCode::CheckpointConflict, String::new());
        (0..100).for_each(|number| lifecycle.alarm(AlarmCode::AdmissionDropped, number.to_string()));
        lifecycle.alarm(AlarmCode::SlowFlush, String::new());
        assert_eq!(lifecycle.alarms().0[0].code, AlarmCode::CheckpointConflict);
    }

    #[test]
    fn a_repeated_alarm_evicts_only_its_own_code() {
        let lifecycle = Lifecycle::default();
        lifecycle.alarm(AlarmCode::CheckpointConflict, "first".to_owned());
        for number in 0..100 {
            lifecycle.alarm(AlarmCode::PeerMessageRefused, "x".repeat(number));
        }
        assert_eq!(lifecycle.alarms().0[0].to_string(), "CHECKPOINT_CONFLICT: first");
    }
}
