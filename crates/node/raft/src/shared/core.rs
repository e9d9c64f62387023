//! One node as its tasks see it: their shared state, and the operations that all of them use.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;
use muniment_object_store::StateDir;
use openraft::AsyncRuntime;

use crate::apply::published::Published;
use crate::apply::state_machine::RaftOf;
use crate::environment::Environment;
use crate::gauges::Gauges;
use crate::lifecycle::Lifecycle;
use crate::log::log_tail::LogTail;
use crate::log::snapshot::CurrentSnapshot;
use crate::log::type_config::RaftLogId;
use crate::options::{Limits, Timings};
use crate::peers::capacity::Capacity;
use crate::peers::membership::Membership;
use crate::peers::transport::Transport;
use crate::seal::board::Cosigned;
use crate::shared::deletion_state::DeletionState;
use crate::shared::disk_space::DiskSpace;
use crate::shared::evaluator::Answering;
use crate::shared::peer_health::{MISSING_AFTER, PeerHealth, QuorumLost, SILENCE_MAX};
use crate::shared::router::Router;
use crate::shared::snapshots::Snapshots;
use crate::shared::timekeeper::Timekeeper;
use crate::shared::voting::Voting;
use crate::shared::worker_queues::WorkerQueues;

pub(crate) struct Core<R: Environment> {
    pub(crate) me: NodeId,
    pub(crate) membership: Arc<Membership>,
    pub(crate) peers: Arc<PeerHealth<R>>,
    pub(crate) raft: RaftOf<R>,
    pub(crate) router: Router<R>,
    pub(crate) voting: Voting<R>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) published: Published,
    pub(crate) cosigned: Cosigned,
    pub(crate) gauges: Gauges,
    pub(crate) time: Timekeeper<R>,
    pub(crate) timings: Timings,
    pub(crate) limits: Limits,
    pub(crate) tail: LogTail,
    pub(crate) current: CurrentSnapshot,
    pub(crate) state_dir: StateDir,
    pub(crate) snapshots: Snapshots,
    pub(crate) deletion: DeletionState,
    pub(crate) answering: Answering,
    pub(crate) space: DiskSpace,
    pub(crate) workers: WorkerQueues<R>,
}

impl<R: Environment> Core<R> {
    /// The bytes of Raft log up to which a member catches up faster by the log than by a snapshot. Checking
    /// files is faster than applying their records again. But a snapshot also needs a whole state to be
    /// fetched and restored, which takes about as long as replaying a log of that size.
    pub(crate) fn quick_log_bytes(&self) -> u64 {
        self.dump_bytes().max(self.limits.short_log_bytes)
    }

    /// The length of the newest full state dump.
    pub(crate) fn dump_bytes(&self) -> u64 {
        self.published.view().files.recovery_point().dump.map_or(0, |dump| dump.bytes)
    }

    pub(crate) fn spawn(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        drop(R::Runtime::spawn(self.lifecycle.clone().guard(name, work)));
    }

    /// If this node leads, offers leadership to the next peer, preferring healthy voters. Raft may ignore it.
    pub(crate) async fn transfer_leadership(&self) {
        if self.router.leader() != Some(self.me) || self.membership.peers().is_empty() {
            return;
        }

        let now = self.time.uptime.now_ms();
        let healthy: Vec<NodeId> = self
            .membership
            .peers()
            .iter()
            .copied()
            .filter(|peer| self.peers.reports.is_healthy(*peer, now))
            .collect();
        let candidates = if healthy.is_empty() { self.membership.peers() } else { healthy };

        let turn = self.voting.next_offer(candidates.len());
        // Fails only when Raft has stopped.
        drop(self.raft.trigger().transfer_leader(candidates[turn].0).await);
    }

    /// The details, if no write through this member reaches a majority.
    pub(crate) fn quorum_lost(&self) -> Option<QuorumLost> {
        let lasting = self.time.uptime.now_ms().saturating_sub(self.peers.reports.written_at_ms());
        let lasting = Duration::from_millis(lasting);
        let missing =
            || self.peers.silences().into_iter().filter(|silence| silence.lasting > MISSING_AFTER).collect();
        let leader = self.router.leader();
        (lasting > SILENCE_MAX).then(|| QuorumLost { lasting, missing: missing(), leader })
    }

    /// The last entry that this node has, in its log or in a snapshot.
    pub(crate) fn last_log_id(&self) -> Option<RaftLogId> {
        self.tail.last().max(self.current.snapshot().and_then(|snapshot| snapshot.meta.last_log_id))
    }

    pub(crate) fn capacity(&self) -> Capacity {
        Capacity { unapplied_bytes: self.gauges.unapplied_bytes(), spare_bytes: self.space.spare_bytes() }
    }
}
