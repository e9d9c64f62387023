//! Watches the disk, because a leader with no free space or with slow flushes delays every member.

use std::sync::Arc;
use std::time::Duration;

use openraft::AsyncRuntime;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::health::quorum;
use crate::lasting_alarm::LastingAlarm;
use crate::log::type_config::RaftLogId;
use crate::peers::capacity::ONLY_URGENT;
use crate::shared::core::Core;
use crate::shared::voting::Abstention;
use crate::write::flow_control;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// After a longer flush the node does not campaign. A leader whose flush is this much slower than a majority
/// of the others' transfers leadership.
const SLOW_FLUSH: Duration = Duration::from_secs(1);
/// A longer flush is assumed never to finish, and fails the node.
const STUCK_FLUSH: Duration = Duration::from_secs(10);
/// How long flushes must have been quick before the node campaigns again.
const RECOVERED_AFTER: Duration = Duration::from_secs(30);
/// If no write has succeeded for this long, the node campaigns sooner. Disks on shared storage are slow
/// together, and a slow leader is better than none.
const LEADERLESS_AFTER: Duration = Duration::from_secs(3);

/// If this node leads and has no space left, transfers leadership to the member with the most, or it would
/// refuse what a majority can store. That member must be healthy, since its last report remains after it
/// stops, and have twice the reserve, so that leadership does not circulate when all disks are nearly full.
async fn step_down_if_full<R: Environment>(core: &Core<R>) {
    if core.router.leader() != Some(core.me) || core.capacity().spare_bytes > ONLY_URGENT {
        return;
    }
    if let Some((peer, _)) = core
        .peers
        .capacities
        .most_spare(&quorum::healthy_voters(core, &quorum::peer_reports(core, 0).await))
        .filter(|(_, room)| *room > core.limits.disk_reserve_bytes)
    {
        // Fails only when Raft has stopped.
        drop(core.raft.trigger().transfer_leader(peer.0).await);
    }
}

/// A message if no election has succeeded for a while and this disk is the cause. A candidate stores its vote
/// and then a voter does, both within one election timeout.
fn too_slow_to_elect<R: Environment>(core: &Core<R>) -> Option<String> {
    let (took, timeout) = (core.gauges.vote_took(), core.timings.election_min);
    (is_leaderless(core) && 2 * took > timeout).then(|| {
        let (took, timeout) = (took.as_millis(), timeout.as_millis());
        format!(
            "persisting a vote took {took} ms, too long for an election timeout of {timeout} ms; check the \
             disk, or set election_timeout_ms on all members to three times that duration"
        )
    })
}

fn is_leaderless<R: Environment>(core: &Core<R>) -> bool {
    core.time.uptime.elapsed().saturating_sub(Duration::from_millis(core.peers.reports.written_at_ms()))
        > LEADERLESS_AFTER
}

/// A flush that is under way. Times are the node's uptime.
struct Flush {
    number: u64,
    /// The time of the first poll that saw it.
    seen_at: Duration,
    /// The log's last entry then.
    last: Option<RaftLogId>,
    /// When a poll first saw a later entry committed. The others had then done a whole flush during this one.
    overtaken_at: Option<Duration>,
}

pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let mut watched = None::<Flush>;
    let mut slow_at = None;
    let mut peers_full_alarm = LastingAlarm::new(AlarmCode::StorageFull);
    let mut slow_vote_alarm = LastingAlarm::new(AlarmCode::SlowVote);

    while !core.lifecycle.has_stopped() {
        let due = core.time.uptime.elapsed() + POLL_INTERVAL;
        R::Runtime::sleep(POLL_INTERVAL).await;

        if let Some(flush) = &mut watched {
            // Do not count time during which the process was paused.
            flush.seen_at += core.time.uptime.elapsed().saturating_sub(due);
        }

        peers_full_alarm.update(&core.lifecycle, flow_control::peer_disks_full(&core));
        slow_vote_alarm.update(&core.lifecycle, too_slow_to_elect(&core));
        step_down_if_full(&core).await;

        let number = core.gauges.flush_under_way();
        let now = core.time.uptime.elapsed();
        if watched.as_ref().is_none_or(|flush| Some(flush.number) != number) {
            watched = number.map(|number| Flush {
                number,
                seen_at: now,
                last: core.tail.last(),
                overtaken_at: None,
            });
            if slow_at.is_some_and(|slow| now.saturating_sub(slow) > RECOVERED_AFTER || is_leaderless(&core))
            {
                slow_at = None;
                core.voting.abstain(Abstention::SlowDisk, false);
            }
        }

        let Some(flush) = &mut watched else { continue };
        flush.overtaken_at =
            flush.overtaken_at.or_else(|| (core.tail.committed() > flush.last).then_some(now));

        let took = now.saturating_sub(flush.seen_at);
        if took > STUCK_FLUSH {
            let seconds = STUCK_FLUSH.as_secs();
            core.lifecycle
                .fail(format!("a flush of the Raft log did not finish within {seconds} s; check the disk"));
            return;
        }

        if took > SLOW_FLUSH {
            if slow_at.replace(now).is_none() {
                core.lifecycle.alarm(
                    AlarmCode::SlowFlush,
                    "a flush of the Raft log is taking over 1 s; leaving leadership to members with faster \
                     disks"
                        .to_owned(),
                );
            }
            core.voting.abstain(Abstention::SlowDisk, true);
            // If the others are as slow, stepping down gains nothing, and they may fail to elect a leader.
            if flush.overtaken_at.is_some_and(|overtaken| now.saturating_sub(overtaken) > SLOW_FLUSH) {
                core.transfer_leadership().await;
            }
        }
    }
}
