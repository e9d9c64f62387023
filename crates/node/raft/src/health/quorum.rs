//! Detects whether writes through this member can succeed. Raft does not report that: a leader without
//! followers keeps leading, and waits.
//!
//! A write needs three things, and each is tested on the path that the write would take:
//!
//! - The clocks of a majority, without which nothing is signed (`health/clocks.rs`).
//! - The leader, over the connection for forwarded writes.
//! - The leader's path to a majority, over the replication connections. No entry may be stalled, and
//!   responses must arrive within the leader's lease, without which openraft accepts no entry.
//!
//! So every member polls every other over these connections twice a second, and the leader's response says
//! when a write could last succeed there.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use muniment_core::NodeId;
use openraft::async_runtime::WatchReceiver as _;
use openraft::{AsyncRuntime, Instant as _};

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::lasting_alarm::LastingAlarm;
use crate::messages::ApplyCommand;
use crate::peers::capacity::ONLY_URGENT;
use crate::peers::health_reports::{HealthReport, PeerReports};
use crate::peers::peer_messages::Kind;
use crate::peers::transport::Lane;
use crate::shared::core::Core;
use crate::shared::peer_health::{SILENCE_MAX, as_ms, majority_ms};
use crate::shared::voting::Abstention;
use crate::write::flow_control;

/// When a port is blocked, the last calls of all members arrive within this time of each other.
const LAST_CALL_SPREAD: Duration = Duration::from_secs(2);
/// The interval between requests to a member, and between checks of this node's own progress.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a response may take. It may be queued behind entries.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout when a caller is waiting. It is added again for each round in which the responder polls first.
const PROMPT_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a leader may commit nothing before it checks whether a future timestamp is the cause.
const STALL_TIMEOUT: Duration = Duration::from_secs(5);
/// The most election timeouts for which a blocked leader stays silent. A candidate that has seen its longer
/// log waits three timeouts per attempt, and an attempt can end in a split vote.
const SILENT_ELECTIONS: u32 = 20;

/// A longer gap between polls means that this node was itself paused, by a debugger or with its machine.
const PAUSE_THRESHOLD: Duration = Duration::from_secs(2);

/// The most committed entries that a healthy voter may have left to apply.
const BEHIND_MAX: u64 = 1_000;
/// The most leaves that a healthy voter may lack of those that the leader had some time ago.
const MISSING_LEAVES_MAX: u64 = 1_000;

/// When the commit index last advanced, or the log was last fully committed.
struct CommitProgress {
    committed: Option<u64>,
    at_ms: u64,
}

/// Polls all other members and checks for a lost majority, until the node stops.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let mut polled = BTreeSet::new();
    let mut progress = CommitProgress { committed: None, at_ms: core.time.uptime.now_ms() };
    let mut was_lost = false;
    let mut lost_alarm = LastingAlarm::new(AlarmCode::QuorumLost);
    let mut unreached_alarm = LastingAlarm::new(AlarmCode::NotReached);
    let mut stepped_down_ms = 0;
    let mut polled_at = core.time.uptime.elapsed();
    let mut leader = None;
    // A new member that waits for the bootstrap or for its approval has no quorum to lose.
    let mut has_taken_part = false;

    while !core.lifecycle.has_stopped() {
        for peer in core.membership.others().into_iter().filter(|peer| polled.insert(*peer)) {
            core.spawn("peer health poll", poll_peer(Arc::clone(&core), peer));
        }

        let since_poll = core.time.uptime.elapsed().saturating_sub(polled_at);
        polled_at += since_poll;
        if since_poll > PAUSE_THRESHOLD {
            core.peers.reports.note_pause(as_ms(since_poll));
        }

        let leads = core.router.leader();
        if let Some(leads) = leads.filter(|_| leads != leader) {
            tracing::info!("node {leads} is now the leader");
        }
        leader = leads;

        update_written_at(&core, &mut progress);
        let lost = core.quorum_lost();
        has_taken_part |= lost.is_none() && core.tail.last().is_some();
        lost_alarm.update(&core.lifecycle, lost.as_ref().filter(|_| has_taken_part).map(ToString::to_string));
        if lost.is_some() && !was_lost && core.lifecycle.is_recovering() {
            core.workers.apply.send(ApplyCommand::KnownCommitted).ok();
        }
        was_lost = lost.is_some();

        unreached_alarm.update(&core.lifecycle, unreached(&core));

        let is_unreachable = core.peers.is_unreachable();
        let is_halted = core.lifecycle.is_halted();
        // Step down, or this node's heartbeats would prevent electing a reachable leader that can write.
        core.voting.abstain(Abstention::Unreached, is_unreachable);
        core.voting.abstain(Abstention::Halted, is_halted);
        if is_unreachable || is_halted {
            core.transfer_leadership().await;
        }

        let now = core.time.uptime.now_ms();
        if leader == Some(core.me)
            && now.saturating_sub(progress.at_ms.max(stepped_down_ms)) > as_ms(STALL_TIMEOUT)
        {
            stepped_down_ms = now;
            core.spawn("leader step-down", step_down_if_blocked(Arc::clone(&core)));
        }

        R::Runtime::sleep(POLL_INTERVAL).await;
    }
}

/// Lets another member lead, if this leader commits nothing because others refuse one of its entries for its
/// timestamp. It sends no heartbeats until another leads. If no majority has the entry, a member without it
/// may be elected, and it was never written. Otherwise it is committed with the next leader's first entry.
async fn step_down_if_blocked<R: Environment>(core: Arc<Core<R>>) {
    let Some(index) = flow_control::first_future_entry(&core, positions(&core).1) else { return };

    // The others must be a majority without this node.
    let can_elect = 2 * core.peers.present().len() > core.membership.voters();
    let what = match can_elect {
        true => "pausing heartbeats so that another node can be elected",
        false => "commits resume at that time, or when more members are reachable",
    };
    core.lifecycle.alarm(
        AlarmCode::FutureTimestamp,
        format!("entry {index} blocks commits because most clocks were ahead when it was written; {what}"),
    );

    if !can_elect {
        return;
    }

    let be_silent = |is_silent: bool| {
        core.voting.abstain(Abstention::FutureTimestamp, is_silent);
        core.raft.runtime_config().heartbeat(!is_silent);
    };

    be_silent(true);
    let another_leads = async {
        while core.router.leader().is_none_or(|leader| leader == core.me) {
            R::Runtime::sleep(core.timings.heartbeat).await;
        }
    };
    // After a timeout this node keeps leading, and tries again later.
    R::Runtime::timeout(SILENT_ELECTIONS * core.timings.election_max, another_leads).await.ok();
    be_silent(false);
}

/// Polls one member until the node stops. Each has its own task, so that a slow one delays no other.
async fn poll_peer<R: Environment>(core: Arc<Core<R>>, peer: NodeId) {
    while !core.lifecycle.has_stopped() {
        if !core.membership.others().contains(&peer) {
            core.peers.reports.note_fault(peer, "it has left the ledger".to_owned());
            R::Runtime::sleep(POLL_INTERVAL).await;
            continue;
        }

        let sent_at = core.time.uptime.now_ms();
        match request_report(&core, peer, 0, RESPONSE_TIMEOUT).await {
            Ok(report) => {
                let written = report.written_ago_ms.filter(|_| core.router.leader() == Some(peer));
                core.peers.reports.note(peer, report, sent_at);
                if let Some(ago) = written {
                    core.peers
                        .reports
                        .note_written(core.peers.clocks_heard_ms().min(sent_at.saturating_sub(ago)));
                }
            }
            Err(fault) => core.peers.reports.note_fault(peer, fault),
        }

        R::Runtime::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the members that can be stopped, given each member with the healthy voters that it reaches.
fn dispensable(members: &[(NodeId, Vec<NodeId>)]) -> Vec<NodeId> {
    let majority = members.len() / 2 + 1;
    let works_without = |gone: NodeId| {
        let able = members.iter().filter(|(node, reached)| {
            let left = reached.iter().filter(|other| **other != gone).count();
            *node != gone && reached.contains(node) && left >= majority
        });
        able.count() >= majority
    };
    members.iter().map(|(node, _)| *node).filter(|node| works_without(*node)).collect()
}

/// This node's peer health report, based on the reports of the others.
pub(crate) fn health_report<R: Environment>(core: &Core<R>, others: &PeerReports) -> HealthReport {
    let leads = core.router.leader() == Some(core.me);
    let ago = core.time.uptime.now_ms().saturating_sub(core.peers.reports.written_at_ms());

    let healthy_voters = healthy_voters(core, others);
    let reached_by = |node: NodeId| match others.get(&node) {
        _ if node == core.me => healthy_voters.clone(),
        other => other.map(|other| other.healthy_voters.clone()).unwrap_or_default(),
    };
    let members = core.membership.now();
    let reached: Vec<_> = members.list().node_ids().map(|node| (node, reached_by(node))).collect();

    // A ledger that cannot commit now would not commit with one member fewer either.
    let dispensable = if core.quorum_lost().is_some() { Vec::new() } else { dispensable(&reached) };

    let size = core.published.view().size.0;
    HealthReport { healthy_voters, dispensable, written_ago_ms: leads.then_some(ago), size }
}

/// The other members' health reports: the stored ones if `rounds` is 0, otherwise fresh ones. Each peer
/// first polls the others with one round less. Requests that arrive during a poll share its responses.
/// Otherwise every round would multiply the requests by the number of members.
pub(crate) async fn peer_reports<R: Environment>(core: &Core<R>, rounds: u8) -> PeerReports {
    let Some(left) = rounds.checked_sub(1) else {
        return core.peers.reports.reports(core.time.uptime.now_ms());
    };

    let began_ms = core.time.uptime.now_ms();
    let mut shared = core.peers.reports.polls[usize::from(left)].lock().await;
    if shared.at_ms.is_some_and(|at_ms| at_ms >= began_ms) {
        return shared.reports.clone();
    }

    let limit = PROMPT_TIMEOUT * u32::from(rounds);
    let poll_peer = async |peer: &NodeId| Some((*peer, request_report(core, *peer, left, limit).await.ok()?));
    shared.reports =
        join_all(core.membership.peers().iter().map(poll_peer)).await.into_iter().flatten().collect();
    shared.at_ms = Some(core.time.uptime.now_ms());
    shared.reports.clone()
}

/// Requests a member's health report. The error says why it did not respond.
async fn request_report<R: Environment>(
    core: &Core<R>,
    peer: NodeId,
    rounds: u8,
    limit: Duration,
) -> Result<HealthReport, String> {
    let mut request = Kind::HealthReport.message();
    request.push(rounds);
    let call = core.transport.call(peer, Lane::Bulk, request.into());
    let response = R::Runtime::timeout(limit, call).await;
    let response = response.map_err(|_| format!("no response within {} ms", limit.as_millis()))?;
    HealthReport::decode(&response.map_err(|error| error.reason)?).map_err(|error| error.to_string())
}

/// If this node leads and may write, records when a write could last have succeeded. Followers learn that
/// from the leader. Before the bootstrap there is no leader, so a responding majority is enough.
fn update_written_at<R: Environment>(core: &Core<R>, progress: &mut CommitProgress) {
    let now = core.time.uptime.now_ms();
    let (last, committed) = positions(core);
    if last <= committed || committed != progress.committed {
        *progress = CommitProgress { committed, at_ms: now };
    }
    if (core.router.leader() == Some(core.me) && holds_lease(core)) || last.is_none() {
        let responded_at =
            |peer: &NodeId| now.saturating_sub(as_ms(core.peers.reports.silence(*peer, now).lasting));
        let reached = majority_ms(core.membership.peers().iter().map(responded_at).collect(), now);
        core.peers.reports.note_written(reached.min(progress.at_ms).min(core.peers.clocks_heard_ms()));
    }
}

/// Whether a majority has responded to this leader within its lease. If responses always take longer, its
/// heartbeats still keep the others from an election.
fn holds_lease<R: Environment>(core: &Core<R>) -> bool {
    // Clone at once: a borrowed watch blocks openraft's core.
    let metrics = core.raft.metrics().borrow_watched().clone();
    let lease = core.timings.election_max;
    core.membership.peers().is_empty()
        || metrics.last_quorum_acked.is_some_and(|acked| acked.elapsed() < lease)
}

/// The last entry of the log, and the last that is known to be committed.
fn positions<R: Environment>(core: &Core<R>) -> (Option<u64>, Option<u64>) {
    // Clone at once: a borrowed watch blocks openraft's core.
    let metrics = core.raft.metrics().borrow_watched().clone();
    (metrics.last_log_index, metrics.local_committed.map(|log_id| log_id.index))
}

/// A message with a remedy, if peers respond to this member but the leader or all of them cannot call it.
pub(crate) fn unreached<R: Environment>(core: &Core<R>) -> Option<String> {
    const REMEDY: &str = "open its peer port, or correct its address on the other members";
    let responding = core.peers.responding();

    if core.peers.is_unreachable() {
        let shortest =
            core.membership.peers().iter().filter_map(|peer| core.peers.uncalled_by(*peer)).min()?;
        let responding: Vec<String> = responding.iter().map(ToString::to_string).collect();
        return Some(format!(
            "no member has reached this member for {} s, although it reaches nodes {}: {REMEDY}",
            shortest.as_secs(),
            responding.join(", ")
        ));
    }

    let leader = core.router.leader().filter(|leader| responding.contains(leader))?;
    // The others' last calls may have arrived slightly later.
    let lasting =
        core.peers.uncalled_by(leader).filter(|lasting| *lasting > SILENCE_MAX + LAST_CALL_SPREAD)?.as_secs();
    Some(format!(
        "the leader, node {leader}, responds but has not reached this member for {lasting} s, so \
         replication is stalled; {REMEDY}"
    ))
}

/// How many leaves this member lacks of those that the leader had some time ago, if it lacks many. The
/// commit index cannot show this: a member that was frozen or has a slow link learns it late.
pub(crate) fn missing_leaves<R: Environment>(core: &Core<R>) -> Option<u64> {
    let leader = core.router.leader().filter(|leader| *leader != core.me)?;
    let missing_leaves = core.peers.reports.size_before(leader)?.saturating_sub(core.published.view().size.0);
    (missing_leaves > MISSING_LEAVES_MAX).then_some(missing_leaves)
}

/// Whether this member knows how far behind it is. After a pause it briefly believes that it is up to date.
fn knows_size<R: Environment>(core: &Core<R>) -> bool {
    let leader = core.router.leader().filter(|leader| *leader != core.me);
    leader.is_none_or(|leader| core.peers.reports.size_before(leader).is_some())
}

/// Whether this member is a healthy voter: it runs, signs, has the right time and free disk space, and
/// has applied all but the newest entries. Only then can another member be spared.
pub(crate) fn is_self_healthy<R: Environment>(core: &Core<R>) -> bool {
    let committed = positions(core).1.map_or(0, |index| index + 1);
    let view = core.published.view();
    let behind = committed.saturating_sub(view.log_index.map_or(0, |index| index.0 + 1));
    let signs = core.lifecycle.may_sign() && !view.files.is_damaged();
    core.lifecycle.is_running()
        && !core.lifecycle.is_leaving()
        && signs
        && behind <= BEHIND_MAX
        && knows_size(core)
        && missing_leaves(core).is_none()
        && core.time.unsynced_ms().is_none()
        && core.capacity().spare_bytes > ONLY_URGENT
}

/// The members that can be stopped, ascending, according to this one or any that it reaches. A member
/// that is cut off from some peers knows less than the others.
pub(crate) fn known_dispensable<R: Environment>(core: &Core<R>, others: &PeerReports) -> Vec<NodeId> {
    let own = health_report(core, others).dispensable;
    let known: BTreeSet<NodeId> =
        others.values().flat_map(|other| &other.dispensable).copied().chain(own).collect();
    known.into_iter().collect()
}

/// Whether a member is near enough to lead or follow this one. Its response to an entry must arrive
/// within the lease, even if the entry had to wait for the responses to two others.
fn is_near<R: Environment>(core: &Core<R>, peer: NodeId) -> bool {
    core.peers.clocks.round_trip(peer).is_none_or(|taken| 3 * taken < core.timings.election_max)
}

/// The healthy voters, ascending: this one if healthy, and those that report being so and are near enough.
pub(crate) fn healthy_voters<R: Environment>(core: &Core<R>, others: &PeerReports) -> Vec<NodeId> {
    let peers = core.membership.peers();
    let is_healthy = |(peer, other): &(&NodeId, &HealthReport)| {
        peers.contains(peer) && other.healthy_voters.contains(peer) && is_near(core, **peer)
    };
    let others = others.iter().filter(is_healthy).map(|(peer, _)| *peer);
    let mut healthy_voters: Vec<NodeId> = others.chain(is_self_healthy(core).then_some(core.me)).collect();
    healthy_voters.sort_unstable();
    healthy_voters
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn majority_ms_is_when_enough_peers_had_responded() {
        let cases: [(&[u64], u64); 7] = [
            (&[], 99),
            (&[10], 10),
            (&[0, 98], 98),
            (&[0, 20], 20),
            (&[0, 20, 98], 20),
            (&[0, 20, 97, 98], 97),
            (&[0, 40, 20, 30], 30),
        ];
        for (heard, expected) in cases {
            assert_eq!(majority_ms(heard.to_vec(), 99), expected, "{heard:?}");
        }
    }

    #[test]
    fn a_member_is_dispensable_when_those_that_are_left_reach_each_other() {
        let may_go = |reached: &[&[u64]]| -> Vec<u64> {
            let reached = reached.iter().map(|nodes| nodes.iter().copied().map(NodeId).collect());
            dispensable(&(1..).map(NodeId).zip(reached).collect::<Vec<_>>())
                .iter()
                .map(|node| node.0)
                .collect()
        };
        let all: &[u64] = &[1, 2, 3];
        assert_eq!(may_go(&[all, all, all]), [1, 2, 3]);
        assert_eq!(may_go(&[all, all, &[]]), [3], "3 is down, or has not said anything");
        assert_eq!(may_go(&[&[1, 2], all, &[2, 3]]), [1, 3], "1 and 3 do not reach each other");
        assert_eq!(may_go(&[&[1, 2], &[1, 2], all]), [3], "nobody reaches 3");
        assert_eq!(may_go(&[&[1, 2], &[1, 2], &[1, 2]]), [3], "3 is not a healthy voter");
        assert_eq!(may_go(&[&[1, 2], &[1, 2]]), [0; 0]);
        assert_eq!(may_go(&[&[1]]), [0; 0]);
        let four: &[u64] = &[1, 2, 3, 4];
        assert_eq!(may_go(&[four, four, four, four, &[5]]), [1, 2, 3, 4, 5]);
    }
}
