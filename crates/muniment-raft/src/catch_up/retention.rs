//! What may be let go: the Raft log behind derived points and world dumps, but not what a peer is fetching.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::{LogIndex, NodeId, TreeSize};
use openraft::AsyncRuntime;
use openraft::async_runtime::WatchReceiver as _;
use tokio::sync::Notify;

use crate::environment::Environment;
use crate::messages::ApplyCommand;
use crate::shared::core::Core;

/// Between two looks at what may be let go.
const RETENTION: Duration = Duration::from_secs(1);

/// Between two questions for a derived point where this node's own is lost. To make one takes a moment.
const ASK_AGAIN: Duration = Duration::from_secs(20);

/// After each derived point that others may take over openraft learns of it.
pub(crate) async fn snapshots<R: Environment>(core: Arc<Core<R>>, made: Arc<Notify>) {
    loop {
        let over = std::pin::pin!(core.lifecycle.over());
        let made = std::pin::pin!(made.notified());
        if let futures::future::Either::Right(_) = futures::future::select(made, over).await {
            return;
        }
        // Fails only when Raft has stopped, which the loop notices next.
        drop(core.raft.trigger().snapshot().await);
    }
}

/// Has derived points offered whose leaf is cosigned, and lets the log go behind them.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let (mut confirmed, mut ask_at) = (TreeSize(0), Duration::ZERO);
    while !core.lifecycle.is_over() {
        let now = core.clock.elapsed();
        // One that fetches a point has its own when that is here.
        let is_fetching = core.points.catch_up.progress().is_some();
        if now >= ask_at && !is_fetching && core.lacks_point() && core.ask_for_point().await {
            ask_at = now + ASK_AGAIN;
        }
        let committed = core.raft.metrics().borrow_watched().local_committed;
        core.points.catch_up.forget_up_to(committed);
        let view = core.published.view();
        let (size, leaf) = (view.world.head().derived_size, view.world.head().derived_leaf);
        let is_cosigned = (leaf.0 + 1..=view.size.0).contains(&core.cosigned.size().0);
        if size != confirmed && is_cosigned && !core.must_keep_point() {
            confirmed = size;
            // A worker that is gone belongs to a node that is over.
            drop(core.apply.send(ApplyCommand::Offer(leaf)));
        }
        if let Some(upto) = core.purgeable() {
            // Fails only when Raft has stopped.
            drop(core.raft.trigger().purge_log(upto.0).await);
        }
        R::Runtime::sleep(RETENTION).await;
    }
}

impl<R: Environment> Core<R> {
    /// Whether a peer is taking over the point that is offered now: a newer one would send it back to the start.
    fn must_keep_point(&self) -> bool {
        let limits = &self.limits;
        let fits = |kept: LogIndex| self.snapshot_index().is_none_or(|point| point >= kept);
        let kept = self.tail.first_index_kept(limits.log_keep_for_peer_bytes, limits.log_segment_bytes);
        let now = self.clock.now_ms();
        // Who carries the ledger again has what it came for, from whichever member.
        let fetches = |peer: &NodeId| !self.peers.carriers.carries(*peer, now);
        self.points.leases.holders(now).iter().any(fetches) && kept.is_none_or(fits)
    }

    /// The entry of the point that is offered now.
    pub(crate) fn snapshot_index(&self) -> Option<LogIndex> {
        self.current.snapshot()?.meta.last_log_id.map(|log_id| LogIndex(log_id.index))
    }

    /// Bytes of log that are kept. openraft sends a snapshot only where the log is gone, so a leader cuts its own short for a member that will be
    /// back sooner by files. The log is a second way back, though, which needs no world dump: the others keep theirs, and so does a leader that
    /// has no majority without that member.
    fn log_keep_bytes(&self) -> u64 {
        let now = self.clock.now_ms();
        let carriers = 1 + self
            .membership
            .peers()
            .iter()
            .filter(|peer| self.peers.carriers.carries(**peer, now))
            .count();
        let has_majority =
            self.router.leader() == Some(self.me) && 2 * carriers > 1 + self.membership.peers().len();
        let quick_bytes =
            if has_majority && self.peers.misses_member() { self.quick_log_bytes() } else { u64::MAX };
        self.limits.log_keep_bytes.min(quick_bytes)
    }

    /// The last entry that the log may lose: behind the offered point, behind the world dump that a restart replays from if the newest is
    /// damaged, and further back than what is kept for members that were away for a while.
    fn purgeable(&self) -> Option<LogIndex> {
        let limits = &self.limits;
        let kept = self.tail.first_index_kept(self.log_keep_bytes(), limits.log_segment_bytes)?;
        let needless = self.published.view().files.needless_log()?;
        let upto = LogIndex(kept.0.checked_sub(1)?).min(needless).min(self.snapshot_index()?);
        let purged = self.tail.purged().map(|log_id| LogIndex(log_id.index));
        (Some(upto) > purged).then_some(upto)
    }
}
