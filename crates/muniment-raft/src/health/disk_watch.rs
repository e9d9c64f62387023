//! Watches the disk: a leader that has no room, or whose flushes take long, holds everybody up.

use std::sync::Arc;
use std::time::Duration;

use openraft::AsyncRuntime;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::log::type_config::RaftLogId;
use crate::shared::abstention::Abstention;
use crate::shared::core::Core;

/// Between two looks.
const LOOK: Duration = Duration::from_millis(200);
/// After a flush that takes longer the node does not campaign, and a leader whose disk is so much slower than a majority of the others hands over.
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
        .peers
        .lags
        .roomiest(&core.carriers(&core.accounts(0).await))
        .filter(|(_, room)| *room > core.limits.disk_reserve_bytes)
    {
        // Fails only when Raft has stopped.
        drop(core.raft.trigger().transfer_leader(peer.0).await);
    }
}

/// Why elections fail, if none has succeeded for a while and this disk is to blame. A candidate stores its vote, then a voter stores it, all within one
/// election time-out.
fn too_slow_to_elect<R: Environment>(core: &Core<R>) -> Option<String> {
    let (took, time_out) = (core.gauges.vote_took(), core.timings.election_min);
    (is_leaderless(core) && 2 * took > time_out).then(|| {
        let (took, time_out) = (took.as_millis(), time_out.as_millis());
        format!(
            "persisting a vote took {took} ms, too long for an election timeout of {time_out} ms; check the \
             disk, or set election_timeout_ms on all members to three times that duration"
        )
    })
}

fn is_leaderless<R: Environment>(core: &Core<R>) -> bool {
    core.clock.elapsed().saturating_sub(Duration::from_millis(core.peers.carriers.written_at_ms()))
        > LEADERLESS
}

/// A flush that is under way. Times are those of the node's life.
struct Flush {
    number: u64,
    /// The first look that saw it.
    seen_at: Duration,
    /// The log's last entry then.
    last: Option<RaftLogId>,
    /// The first look that saw a later entry committed: the others have begun and ended a flush during this one.
    overtaken_at: Option<Duration>,
}

/// Looks until the node is over.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let (mut watched, mut slow_at) = (None::<Flush>, None);
    let (mut was_crowded_out, mut was_too_slow) = (false, false);
    let alarm_if_new = |code: AlarmCode, why: Option<String>, was: &mut bool| {
        let is_new = !std::mem::replace(was, why.is_some());
        if let Some(why) = why.filter(|_| is_new) {
            core.lifecycle.alarm(code, why);
        }
    };
    while !core.lifecycle.is_over() {
        let due = core.clock.elapsed() + LOOK;
        R::Runtime::sleep(LOOK).await;
        if let Some(flush) = &mut watched {
            // While the process was paused, its flush was, too.
            flush.seen_at += core.clock.elapsed().saturating_sub(due);
        }
        alarm_if_new(AlarmCode::StorageFull, core.crowded_out(), &mut was_crowded_out);
        alarm_if_new(AlarmCode::SlowVote, too_slow_to_elect(&core), &mut was_too_slow);
        make_way_for_room(&core).await;
        let (number, now) = (core.gauges.flush_under_way(), core.clock.elapsed());
        if watched.as_ref().is_none_or(|flush| Some(flush.number) != number) {
            watched = number.map(|number| Flush {
                number,
                seen_at: now,
                last: core.tail.last(),
                overtaken_at: None,
            });
            if slow_at.is_some_and(|slow| now.saturating_sub(slow) > RECOVERED || is_leaderless(&core)) {
                slow_at = None;
                core.abstain(Abstention::SlowDisk, false);
            }
        }
        let Some(flush) = &mut watched else { continue };
        flush.overtaken_at =
            flush.overtaken_at.or_else(|| (core.tail.committed() > flush.last).then_some(now));
        let took = now.saturating_sub(flush.seen_at);
        if took > STUCK {
            let seconds = STUCK.as_secs();
            core.lifecycle
                .fail(format!("a flush of the Raft log did not finish within {seconds} s; check the disk"));
            return;
        }
        if took > SLOW {
            if slow_at.replace(now).is_none() {
                core.lifecycle.alarm(
                    AlarmCode::SlowFlush,
                    "a flush of the Raft log is taking over 1 s; leaving leadership to members with faster \
                     disks"
                        .to_owned(),
                );
            }
            core.abstain(Abstention::SlowDisk, true);
            // Where the others are as slow nothing is gained, and they may be too slow to elect anybody.
            if flush.overtaken_at.is_some_and(|overtaken| now.saturating_sub(overtaken) > SLOW) {
                core.hand_over().await;
            }
        }
    }
}
