//! Watches the disk: a leader that has no room, or whose flushes take long, holds everybody up.

use std::sync::Arc;
use std::time::Duration;

use openraft::AsyncRuntime;

use crate::environment::Environment;
use crate::shared::abstention::Abstention;
use crate::shared::core::Core;

/// Between two looks.
const LOOK: Duration = Duration::from_millis(200);
/// After a flush that takes longer the node does not lead.
const SLOW: Duration = Duration::from_secs(1);
/// A flush that takes longer will not end: the node does.
const STUCK: Duration = Duration::from_secs(10);
/// How long flushes must have been quick before the node campaigns again.
const RECOVERED: Duration = Duration::from_secs(30);
/// When no write has got through for so long, it campaigns sooner: disks that share their storage are slow together, and a slow leader is better than none.
const LEADERLESS: Duration = Duration::from_secs(3);

/// Hands leadership to the member with the most room, if this one leads and has none: it would refuse what a majority can keep.
/// That member has to carry the ledger, since a report outlives the member that made it, and to have the reserve twice, so that
/// leadership does not go round where all disks are nearly full.
async fn make_way_for_room<R: Environment>(core: &Core<R>) {
    if core.router.leader() != Some(core.me) || core.report().room_bytes > 0 {
        return;
    }
    if let Some((peer, _)) = core
        .lags
        .roomiest(&core.carriers(&core.accounts(0).await))
        .filter(|(_, room)| *room > core.limits.disk_reserve_bytes)
    {
        // Fails only when Raft has stopped.
        drop(core.raft.trigger().transfer_leader(peer.0).await);
    }
}

/// Looks until the node is over.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let (mut seen, mut since, mut slow_at) = (0, core.clock.elapsed(), None);
    let mut was_crowded_out = false;
    while !core.lifecycle.is_over() {
        let due = core.clock.elapsed() + LOOK;
        R::Runtime::sleep(LOOK).await;
        // While the process was paused, its flush was, too.
        since += core.clock.elapsed().saturating_sub(due);
        let crowded_out = core.crowded_out();
        if let (Some(why), false) = (&crowded_out, was_crowded_out) {
            core.lifecycle.alarm(format!("STORAGE_FULL: {why}"));
        }
        was_crowded_out = crowded_out.is_some();
        make_way_for_room(&core).await;
        let (flush, now) = (core.gauges.flush_under_way(), core.clock.elapsed());
        if flush != Some(seen) {
            (seen, since) = (flush.unwrap_or(0), now);
            let unwritten = now.saturating_sub(Duration::from_millis(core.carriers.written_at_ms()));
            if slow_at.is_some_and(|slow| now.saturating_sub(slow) > RECOVERED || unwritten > LEADERLESS) {
                slow_at = None;
                core.abstain(Abstention::SlowDisk, false);
            }
            continue;
        }
        let took = now.saturating_sub(since);
        if took > STUCK {
            let seconds = STUCK.as_secs();
            core.lifecycle
                .fail(format!("a flush of the Raft log has not ended within {seconds} s: look at the disk"));
            return;
        }
        if took > SLOW {
            if slow_at.replace(now).is_none() {
                core.lifecycle
                    .alarm("a flush of the Raft log takes over 1 s: this node does not lead".to_owned());
            }
            core.abstain(Abstention::SlowDisk, true);
            core.hand_over().await;
        }
    }
}
