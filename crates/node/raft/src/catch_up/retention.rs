//! Purges the Raft log up to snapshots and state dumps, but keeps what a peer needs for its fetch.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::{LogIndex, NodeId, TreeSize};
use openraft::AsyncRuntime;
use openraft::async_runtime::WatchReceiver as _;
use tokio::sync::Notify;

use crate::catch_up::snapshot_server;
use crate::environment::Environment;
use crate::messages::ApplyCommand;
use crate::shared::core::Core;

/// The interval between checks for what can be purged.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The interval between requests for a new snapshot, if this node's own is lost. Making one takes some time.
const SNAPSHOT_RETRY_INTERVAL: Duration = Duration::from_secs(20);

pub(crate) async fn announce_snapshots<R: Environment>(core: Arc<Core<R>>, snapshot_made: Arc<Notify>) {
    loop {
        let stopped = std::pin::pin!(core.lifecycle.stopped());
        let snapshot_made = std::pin::pin!(snapshot_made.notified());
        if let futures::future::Either::Right(_) = futures::future::select(snapshot_made, stopped).await {
            return;
        }
        // Fails only when Raft has stopped, which the loop notices next.
        drop(core.raft.trigger().snapshot().await);
    }
}

/// Offers each snapshot whose derived leaf is cosigned, and purges the log up to it.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let mut confirmed = TreeSize(0);
    let mut request_at = Duration::ZERO;
    while !core.lifecycle.has_stopped() {
        let now = core.time.uptime.elapsed();

        // A node that is fetching a snapshot will have one when that arrives.
        let is_fetching = core.snapshots.catch_up.progress().is_some();
        if now >= request_at
            && !is_fetching
            && snapshot_server::lacks_snapshot(&core)
            && snapshot_server::request_snapshot(&core).await
        {
            request_at = now + SNAPSHOT_RETRY_INTERVAL;
        }

        let committed = core.raft.metrics().borrow_watched().local_committed;
        core.snapshots.catch_up.discard_up_to(committed);

        let view = core.published.view();
        let (size, leaf) = (view.state.head().derived_size, view.state.head().derived_leaf);
        let is_cosigned = (leaf.0 + 1..=view.size.0).contains(&core.cosigned.size().0);
        let may_replace = || !must_keep_snapshot(&core) || snapshot_server::lacks_snapshot(&core);
        if size != confirmed && is_cosigned && may_replace() {
            confirmed = size;
            // Fails only if the node has stopped.
            drop(core.workers.apply.send(ApplyCommand::Offer(leaf)));
        }

        if let Some(upto) = purgeable(&core) {
            // Fails only when Raft has stopped.
            drop(core.raft.trigger().purge_log(upto.0).await);
        }

        R::Runtime::sleep(POLL_INTERVAL).await;
    }
}

/// Whether a peer is fetching the offered snapshot. Offering a newer one would make it start again.
pub(super) fn must_keep_snapshot<R: Environment>(core: &Core<R>) -> bool {
    let limits = &core.limits;
    let fits = |kept: LogIndex| core.current.index().is_none_or(|snapshot| snapshot >= kept);
    let kept = core
        .tail
        .first_index_kept(limits.log_keep_for_peer_bytes.max(core.dump_bytes()), limits.log_segment_bytes);
    let now = core.time.uptime.now_ms();
    // A peer that is healthy again has caught up, from whichever member.
    let fetches = |peer: &NodeId| !core.peers.reports.is_healthy(*peer, now);
    core.snapshots.leases.holders(now).iter().any(fetches) && kept.is_none_or(fits)
}

/// Bytes of log to keep. openraft sends a snapshot only if the log is purged, so a leader shortens its log
/// while a member is away that would catch up faster by snapshot. But the log is a second way to catch up,
/// and needs no state dump. So followers keep theirs, as does a leader with no majority without that member.
fn log_keep_bytes<R: Environment>(core: &Core<R>) -> u64 {
    let now = core.time.uptime.now_ms();
    let healthy_voters =
        1 + core.membership.peers().iter().filter(|peer| core.peers.reports.is_healthy(**peer, now)).count();
    let has_majority =
        core.router.leader() == Some(core.me) && 2 * healthy_voters > 1 + core.membership.peers().len();
    let quick_bytes =
        if has_majority && core.peers.has_absent_member() { core.quick_log_bytes() } else { u64::MAX };
    core.limits.log_keep_bytes.min(quick_bytes)
}

/// The last entry that may be purged. It is no later than the offered snapshot, or the state dump that a
/// restart replays from if the newest is damaged. It also precedes the entries kept for absent members.
fn purgeable<R: Environment>(core: &Core<R>) -> Option<LogIndex> {
    let limits = &core.limits;
    let kept = core.tail.first_index_kept(log_keep_bytes(core), limits.log_segment_bytes)?;
    let needless = core.published.view().files.purgeable_index()?;
    let upto = LogIndex(kept.0.checked_sub(1)?).min(needless).min(core.current.index()?);
    let purged = core.tail.purged().map(|log_id| LogIndex(log_id.index));
    (Some(upto) > purged).then_some(upto)
}
