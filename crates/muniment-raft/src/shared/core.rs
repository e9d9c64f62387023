//! One node as its tasks see it: their shared state, and the operations that all of them use.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::{NodeId, RaftTerm, UnixMillis};
use openraft::AsyncRuntime;
use parking_lot::Mutex;
use tokio::sync::mpsc;

use crate::apply::published::Published;
use crate::apply::state_machine::RaftOf;
use crate::environment::{Environment, UptimeClock};
use crate::gauges::Gauges;
use crate::lifecycle::{Lifecycle, NodeState};
use crate::log::log_tail::LogTail;
use crate::log::snapshot::CurrentSnapshot;
use crate::log::type_config::RaftLogId;
use crate::messages::{ApplyCommand, SealTask, Waiting};
use crate::options::{Limits, Timings};
use crate::peers::durable_state::{DurableStates, RollbackCheck};
use crate::peers::leader_contact::LeaderContact;
use crate::peers::membership::Membership;
use crate::peers::peer_clocks::{ClockReading, is_off};
use crate::peers::transport::Transport;
use crate::seal::board::Cosigned;
use crate::shared::abstention::{Abstention, Abstentions};
use crate::shared::disk_space::DiskSpace;
use crate::shared::evaluator::Answering;
use crate::shared::files_worker::Files;
use crate::shared::peer_health::PeerHealth;
use crate::shared::router::Router;
use crate::shared::snapshots::Snapshots;
use crate::submission::Refusal;

/// The interval between checks for whether a quorum of clocks has responded.
const CLOCK_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How far the last record's time may be ahead of a correct clock. Leaders' clocks differ by seconds.
const LEDGER_AHEAD_MAX: Duration = Duration::from_secs(60);

/// The state shared by all parts of one node.
pub(crate) struct Core<R: Environment> {
    pub(crate) me: NodeId,
    pub(crate) membership: Arc<Membership>,
    pub(crate) peers: PeerHealth<R>,
    pub(crate) raft: RaftOf<R>,
    pub(crate) router: Router<R>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) published: Published,
    pub(crate) cosigned: Cosigned,
    pub(crate) gauges: Gauges,
    /// The arrival times of the leader's messages.
    pub(crate) contact: Mutex<LeaderContact>,
    pub(crate) durable_states: DurableStates,
    pub(crate) rollback_check: RollbackCheck,
    pub(crate) environment: R,
    pub(crate) clock: UptimeClock<R>,
    pub(crate) timings: Timings,
    pub(crate) limits: Limits,
    pub(crate) tail: LogTail,
    pub(crate) current: CurrentSnapshot,
    pub(crate) snapshots: Snapshots,
    pub(crate) files: Files,
    pub(crate) answering: Answering,
    pub(crate) space: DiskSpace,
    pub(crate) submissions: mpsc::UnboundedSender<Waiting>,
    pub(crate) apply: mpsc::UnboundedSender<ApplyCommand<R::Runtime>>,
    pub(crate) seals: mpsc::UnboundedSender<SealTask>,
    /// The Raft term of a leader whose entries this node refuses, because a majority has a different tree.
    /// The leader of a later Raft term is trusted until its entries show a different tree too, since it may
    /// have been repaired.
    pub(crate) refused_term: Mutex<Option<RaftTerm>>,
    /// Why this node does not campaign, if it does not.
    pub(crate) abstentions: Abstentions,
    /// Closes when every worker has stopped, after which the node no longer touches the disk.
    pub(crate) workers: tokio::sync::Mutex<mpsc::Receiver<()>>,
}

impl<R: Environment> Core<R> {
    /// Whether the node takes part in Raft. One that has halted, or has not passed the rollback check, only
    /// keeps its data and serves reads.
    pub(crate) fn votes(&self) -> bool {
        matches!(self.lifecycle.state(), NodeState::Running | NodeState::Recovering)
            && !self.lifecycle.is_unconfirmed()
    }

    /// Whether this node may vote for another member whose log ends at `last`. After a lost log, the
    /// candidate must certainly have all that this node acknowledged. With two members, each has all that was
    /// ever committed.
    pub(crate) fn may_vote_for(&self, last: Option<RaftLogId>) -> bool {
        self.may_lead(last)
            || self.membership.now().other_voters().len() == 1 && self.rollback_check.reaches_committed(last)
    }

    /// Whether a log that ends at `last` certainly has all that was ever committed, as far as this node can
    /// judge.
    pub(crate) fn may_lead(&self, last: Option<RaftLogId>) -> bool {
        self.rollback_check.reaches_committed(last)
            && (!self.tail.lacks_entries() || self.rollback_check.reaches_all(last, &self.membership.now()))
    }

    /// Whether entries from the leader of this Raft term are refused.
    pub(crate) fn refuses_term(&self, raft_term: u64) -> bool {
        *self.refused_term.lock() == Some(RaftTerm(raft_term))
    }

    pub(crate) fn refuse_term(&self, raft_term: RaftTerm) {
        *self.refused_term.lock() = Some(raft_term);
    }

    /// The bytes of Raft log up to which a member catches up faster by the log than by a snapshot. Checking
    /// files is faster than applying their records again. But a snapshot also needs a whole state to be
    /// fetched and restored, which takes about as long as replaying a log of that size.
    pub(crate) fn quick_log_bytes(&self) -> u64 {
        let dump_bytes = self.published.view().files.recovery_point().dump.map_or(0, |dump| dump.bytes);
        dump_bytes.max(self.limits.short_log_bytes)
    }

    /// Starts one of the node's tasks.
    pub(crate) fn spawn(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        drop(R::Runtime::spawn(self.lifecycle.clone().guard(name, work)));
    }

    /// Reads this node's wall clock and its uptime.
    pub(crate) fn read_clocks(&self) -> ClockReading {
        ClockReading { time: self.environment.now(), uptime_ms: self.clock.now_ms() }
    }

    /// The time that this node signs with. Waits up to the submission timeout for a quorum of clocks, and
    /// nothing may be signed before: an admission dated ahead by a wrong clock is refused today, but becomes
    /// valid when that time comes.
    ///
    /// The ledger's time never goes back. If most clocks were once ahead, it stands still until they reach
    /// it, and is returned here meanwhile.
    pub(crate) async fn time(&self) -> Result<UnixMillis, Refusal> {
        let quorum_time = async {
            loop {
                if let Some(time) = self.peers.clocks.time(self.membership.voters(), self.read_clocks()) {
                    return time.max(self.ledger_time());
                }
                R::Runtime::sleep(CLOCK_POLL_INTERVAL).await;
            }
        };
        let waited = self.timings.submit;
        R::Runtime::timeout(waited, quorum_time).await.map_err(|_| Refusal::NoQuorum { waited })
    }

    /// The time of the last entry that this node has applied.
    pub(crate) fn ledger_time(&self) -> UnixMillis {
        self.published.view().state.head().accepted_at
    }

    /// How far this node's clock is ahead of the members' median; `None` while too few respond.
    pub(crate) fn ahead_ms(&self) -> Option<i64> {
        self.peers.clocks.ahead_ms(self.membership.voters(), self.read_clocks())
    }

    /// How far this node's clock is ahead of the members' median, if it is too far for a leader.
    pub(crate) fn unsynced_ms(&self) -> Option<i64> {
        self.ahead_ms().filter(is_off)
    }

    /// A message if the last record's time is far ahead of this node's clock.
    pub(crate) fn ledger_ahead(&self) -> Option<String> {
        let accepted_at = self.published.view().state.head().accepted_at;
        // While too few members respond, it is unknown whether this node's clock is right.
        let is_right = self.ahead_ms().is_some_and(|ahead_ms| !is_off(&ahead_ms));
        let ahead = Duration::from_millis(accepted_at.0.saturating_sub(self.environment.now().0));
        (ahead > LEDGER_AHEAD_MAX && is_right).then(|| {
            format!(
                "most members' clocks were ahead when the last record was accepted; new records get its \
                 timestamp, which is {} s in the future, until real time reaches it",
                ahead.as_secs()
            )
        })
    }

    /// If this node leads, offers leadership to the next peer, preferring healthy voters. It is only a hint
    /// to Raft.
    pub(crate) async fn transfer_leadership(&self) {
        if self.router.leader() != Some(self.me) || self.membership.peers().is_empty() {
            return;
        }
        let now = self.clock.now_ms();
        let healthy: Vec<NodeId> = self
            .membership
            .peers()
            .iter()
            .copied()
            .filter(|peer| self.peers.reports.is_healthy(*peer, now))
            .collect();
        let candidates = if healthy.is_empty() { self.membership.peers() } else { healthy };
        let turn = self.abstentions.next_offer(candidates.len());
        // Fails only when Raft has stopped.
        drop(self.raft.trigger().transfer_leader(candidates[turn].0).await);
    }

    /// Records whether a reason not to campaign applies. The node campaigns while none does.
    pub(crate) fn abstain(&self, why: Abstention, applies: bool) {
        self.abstentions.set(why, applies, |may| self.raft.runtime_config().elect(may));
    }
}
