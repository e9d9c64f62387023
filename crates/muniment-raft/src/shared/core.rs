//! One node as its tasks see it: what they share, and what any of them may ask of it.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use muniment_core::{NodeId, RaftTerm, UnixMillis};
use openraft::AsyncRuntime;
use tokio::sync::mpsc;

use crate::apply::published::Published;
use crate::apply::state_machine::RaftOf;
use crate::environment::{Environment, LifeClock};
use crate::gauges::Gauges;
use crate::lifecycle::{Lifecycle, NodeState};
use crate::log::log_tail::LogTail;
use crate::log::snapshot::CurrentSnapshot;
use crate::log::type_config::RaftLogId;
use crate::messages::{ApplyCommand, SealTask, Waiting};
use crate::options::{Limits, Timings};
use crate::peers::contact::Contact;
use crate::peers::membership::Membership;
use crate::peers::peer_clocks::{Moment, is_off};
use crate::peers::promises::{Confirmation, Promises};
use crate::peers::transport::Transport;
use crate::seal::board::Cosigned;
use crate::shared::abstention::{Abstention, Abstentions};
use crate::shared::disk_space::DiskSpace;
use crate::shared::evaluator::Answering;
use crate::shared::files_worker::Files;
use crate::shared::peer_health::PeerHealth;
use crate::shared::points::Points;
use crate::shared::router::Router;
use crate::submission::Refusal;

/// Between two looks at whether a quorum was heard.
const AGAIN: Duration = Duration::from_millis(20);
/// How far the last record's time may be ahead of a clock that is right: leaders' clocks differ by seconds.
const LEDGER_AHEAD: Duration = Duration::from_secs(60);

/// One node, for all its parts.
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
    /// With the leader.
    pub(crate) contact: Mutex<Contact>,
    pub(crate) promises: Promises,
    pub(crate) confirmation: Confirmation,
    pub(crate) environment: R,
    pub(crate) clock: LifeClock<R>,
    pub(crate) timings: Timings,
    pub(crate) limits: Limits,
    pub(crate) tail: LogTail,
    pub(crate) current: CurrentSnapshot,
    pub(crate) points: Points,
    pub(crate) files: Files,
    pub(crate) answering: Answering,
    pub(crate) space: DiskSpace,
    pub(crate) submissions: mpsc::UnboundedSender<Waiting>,
    pub(crate) apply: mpsc::UnboundedSender<ApplyCommand<R::Runtime>>,
    pub(crate) seals: mpsc::UnboundedSender<SealTask>,
    /// The term of a leader whose entries this node refuses, because a majority has another tree than that leader. Who
    /// leads in a later term is believed again until its entries show another tree, too: it may have been repaired.
    pub(crate) refused_term: Mutex<Option<RaftTerm>>,
    /// Why this node does not campaign, if it does not.
    pub(crate) abstentions: Abstentions,
    /// Ends when every worker has: nothing of the node touches the disk any more.
    pub(crate) workers: tokio::sync::Mutex<mpsc::Receiver<()>>,
}

impl<R: Environment> Core<R> {
    /// Whether the node takes part in Raft: a halted one keeps its data and answers reads only, and so does one that does
    /// not know yet what it promised.
    pub(crate) fn votes(&self) -> bool {
        matches!(self.lifecycle.state(), NodeState::Running | NodeState::Recovering)
            && !self.lifecycle.is_unconfirmed()
    }

    /// Whether another member whose log ends at `last` may have this node's vote. After a loss of the log only one that surely has what this node acknowledged
    /// may. Of two members each has all that was ever committed.
    pub(crate) fn may_vote_for(&self, last: Option<RaftLogId>) -> bool {
        self.may_lead(last)
            || self.membership.now().other_voters().len() == 1 && self.confirmation.reaches_committed(last)
    }

    /// Whether a log that ends at `last` surely has all that was ever committed, as far as this node may judge that.
    pub(crate) fn may_lead(&self, last: Option<RaftLogId>) -> bool {
        self.confirmation.reaches_committed(last)
            && (!self.tail.lacks_entries() || self.confirmation.reaches_all(last, &self.membership.now()))
    }

    /// Whether entries of the leader of this term are refused.
    pub(crate) fn refuses_term(&self, raft_term: u64) -> bool {
        *self.refused_term.lock().unwrap_or_else(PoisonError::into_inner) == Some(RaftTerm(raft_term))
    }

    pub(crate) fn refuse_term(&self, raft_term: RaftTerm) {
        *self.refused_term.lock().unwrap_or_else(PoisonError::into_inner) = Some(raft_term);
    }

    /// Bytes of Raft log up to which a member that lacks them is back sooner by the log than by files. Checking files is quicker than judging
    /// their records again, but a whole state has to be fetched and restored with them: that takes about as long as a log of its size.
    pub(crate) fn quick_log_bytes(&self) -> u64 {
        let dump_bytes = self.published.view().files.sync_point().dump.map_or(0, |dump| dump.bytes);
        dump_bytes.max(self.limits.short_log_bytes)
    }

    /// Starts one of the node's tasks.
    pub(crate) fn spawn(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        drop(R::Runtime::spawn(self.lifecycle.clone().guard(name, work)));
    }

    /// Now, on both of this node's clocks.
    pub(crate) fn moment(&self) -> Moment {
        Moment { time: self.environment.now(), life_ms: self.clock.now_ms() }
    }

    /// The time that this node signs with. Nothing may be signed before a quorum of clocks was heard, for as long as this
    /// waits, which is the time of a submission: what is dated ahead by a wrong clock is refused today, and counts when that
    /// time comes. The ledger's time never goes back, so if most clocks were ahead once, it stands still until theirs has come to it, and what is signed
    /// meanwhile has that time.
    pub(crate) async fn time(&self) -> Result<UnixMillis, Refusal> {
        let heard = async {
            loop {
                if let Some(time) = self.peers.clocks.time(self.membership.voters(), self.moment()) {
                    return time.max(self.ledger_time());
                }
                R::Runtime::sleep(AGAIN).await;
            }
        };
        let waited = self.timings.submit;
        R::Runtime::timeout(waited, heard).await.map_err(|_| Refusal::NoQuorum { waited })
    }

    /// The time of the last entry that this node has applied.
    pub(crate) fn ledger_time(&self) -> UnixMillis {
        self.published.view().world.head().accepted_at
    }

    /// How far this node's clock is ahead of the members' median, as far as that can be said.
    pub(crate) fn ahead_ms(&self) -> Option<i64> {
        self.peers.clocks.ahead_ms(self.membership.voters(), self.moment())
    }

    /// How far this node's clock is ahead of the members' median, if it is too far for a leader.
    pub(crate) fn unsynced_ms(&self) -> Option<i64> {
        self.ahead_ms().filter(is_off)
    }

    /// That the last record's time is far ahead of this node's clock, if it is so, and what follows.
    pub(crate) fn ledger_ahead(&self) -> Option<String> {
        let accepted_at = self.published.view().world.head().accepted_at;
        // Nobody knows while too few answer.
        let is_right = self.ahead_ms().is_some_and(|ahead_ms| !is_off(&ahead_ms));
        let ahead = Duration::from_millis(accepted_at.0.saturating_sub(self.environment.now().0));
        (ahead > LEDGER_AHEAD && is_right).then(|| {
            format!(
                "most members' clocks were ahead when the last record was accepted; new records get its \
                 timestamp, which is {} s in the future, until real time reaches it",
                ahead.as_secs()
            )
        })
    }

    /// Asks the next peer to lead instead, if this node leads: one that carries the ledger, if there is any. A hint, carried out by Raft.
    pub(crate) async fn hand_over(&self) {
        if self.router.leader() != Some(self.me) || self.membership.peers().is_empty() {
            return;
        }
        let now = self.clock.now_ms();
        let able: Vec<NodeId> = self
            .membership
            .peers()
            .iter()
            .copied()
            .filter(|peer| self.peers.carriers.carries(*peer, now))
            .collect();
        let asked = if able.is_empty() { self.membership.peers() } else { able };
        let turn = self.abstentions.next_offer(asked.len());
        // Fails only when Raft has stopped.
        drop(self.raft.trigger().transfer_leader(asked[turn].0).await);
    }

    /// Says whether a reason holds. The node campaigns while none does.
    pub(crate) fn abstain(&self, why: Abstention, holds: bool) {
        self.abstentions.set(why, holds, |may| self.raft.runtime_config().elect(may));
    }
}
