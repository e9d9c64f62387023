//! Flow control: decides which submissions and entries this node refuses before Raft sees them. One failed
//! append stops openraft permanently, and an entry in the log cannot be taken back.

use muniment_core::batch::{BATCH_HEADER_LENGTH, Batch, Part};
use muniment_core::limits::BATCH_BYTES_MAX;
use muniment_core::roster::Standing;
use muniment_core::{BureauNumber, NodeId};
use muniment_state_machine::state::entities::Node;
use openraft::AsyncRuntime;
use openraft::async_runtime::WatchReceiver as _;
use openraft::raft::AppendEntriesRequest;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::gauges::WaitingBytes;
use crate::lifecycle::NodeState;
use crate::log::type_config::{RaftEntry, RaftLogId, RaftPayload, TypeConfig};
use crate::peers::capacity::{Capacity, ONLY_URGENT};
use crate::peers::network::is_credible_term;
use crate::shared::core::Core;
use crate::shared::disk_space::is_stalled;
use crate::submission::{Refusal, SignedPart, Submission};
use crate::urgent::is_urgent;
use crate::write::voters;

/// How far the timestamp of an entry not known to be committed may be from this node's clock. One further
/// ahead is refused, unless the ledger's time has reached it. One further behind raises an alarm.
const STAMP_OFF_MAX_MS: u64 = 10_000;

/// How long an entry that changes the voters may wait for the roster that proves them.
const ROSTER_WAIT_MS: u64 = 10_000;

/// The disk space that an accepted byte may still take, in the log and as evidence.
const DISK_BYTES_PER_BYTE: u64 = 3;

pub(crate) type Append<R> = AppendEntriesRequest<TypeConfig<<R as Environment>::Runtime>>;

/// The part of an append request that this node accepts.
pub(crate) struct Accepted<R: Environment> {
    pub(crate) request: Append<R>,
    /// Whether it has all entries that were sent.
    pub(crate) is_complete: bool,
}

/// An entry's timestamp relative to this node's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stamped {
    Now,
    Behind,
    Ahead,
}

impl Stamped {
    const fn compare(stamp: u64, now: u64, ledger_time: u64) -> Self {
        // Allow no tolerance beyond the ledger's time, or a leader could push it ahead entry by entry.
        let is_later = stamp > ledger_time;
        match (stamp.abs_diff(now) > STAMP_OFF_MAX_MS, stamp > now) {
            (true, true) if is_later => Self::Ahead,
            (true, false) => Self::Behind,
            (false, _) | (true, true) => Self::Now,
        }
    }
}

/// Records that ask to be admitted.
#[derive(Clone, Copy)]
pub(crate) enum Offer<'a> {
    /// From this bureau's callers, not yet signed.
    Own(&'a [Submission]),
    /// Signed by a member or by a client.
    Part(&'a SignedPart),
}

impl Offer<'_> {
    fn bytes(self) -> usize {
        match self {
            Self::Own(all) => {
                all.iter().flat_map(|submission| &submission.records).map(|record| record.bytes.len()).sum()
            }
            Self::Part(part) => part.bytes.len(),
        }
    }

    /// The bureau whose share of the reserve it uses; `None` unless all its records are urgent.
    fn urgent_for<R: Environment>(self, core: &Core<R>) -> Option<BureauNumber> {
        let state = &core.published.view().state;
        match self {
            Self::Own(all) => {
                all.iter().all(Submission::is_urgent).then_some(state.get::<Node>(&core.me)?.bureau)
            }
            Self::Part(part) => {
                Part::read_records(&part.bytes)
                    .filter(|all| all.iter().all(|record| is_urgent(record.bytes)))?;
                // Only its signer pays. The sender must not, or any caller could use up that member's share.
                let admission = Part::read_admission(&part.bytes).ok()?;
                admission.verify_signature(core.membership.suite(), core.membership.origin()).ok()?;
                state.signer(&admission.public_key, state.head().accepted_at).ok()?
            }
        }
    }
}

/// Applies back-pressure, so that nothing is proposed that this node could not handle. Counts the bytes as
/// waiting until the guard is dropped.
pub(crate) fn admit<R: Environment>(core: &Core<R>, offer: Offer<'_>) -> Result<WaitingBytes, Refusal> {
    let bytes = offer.bytes();
    match core.lifecycle.state() {
        NodeState::Running | NodeState::Recovering => {}
        state @ NodeState::RolledBack(_) => return Err(Refusal::RolledBack(state.to_string())),
        state => return Err(Refusal::NotRunning(state.to_string())),
    }

    let leads = core.router.leader() == Some(core.me);
    if let Some(ahead_ms) = core.time.unsynced_ms().filter(|_| leads) {
        return Err(Refusal::ClockUnsynced { ahead_ms });
    }

    let own = core.capacity();
    let present = if leads { core.peers.present() } else { Vec::new() };
    let quorum = if leads { quorum_capacity(core, own, &present) } else { own };
    // Work also piles up without a majority, but the caller must learn the real cause.
    check_load(core, own, quorum).map_err(|overloaded| {
        core.quorum_lost().map_or(overloaded, |lost| Refusal::NoQuorum { waited: lost.lasting })
    })?;

    if !leads {
        // A follower only signs and forwards, which needs no disk space. No other member signs for this
        // bureau, so a refusal would shut it out of a ledger that has space.
        return Ok(core.gauges.count_waiting(bytes));
    }

    let spare_bytes = own.spare_bytes.min(quorum.spare_bytes);
    let may_use_reserve = |bureau| {
        let member = core.membership.now().list().by_number(bureau).map(|member| member.number);
        core.space.allowances.take(member, bytes as u64, core.space.reserve_bytes(), core.membership.voters())
    };
    if spare_bytes >= BATCH_BYTES_MAX as u64 {
        core.space.allowances.renew();
    } else if spare_bytes < bytes as u64
        && !(spare_bytes >= ONLY_URGENT && offer.urgent_for(core).is_some_and(may_use_reserve))
    {
        let mut nodes = core.peers.capacities.without_space(&present, bytes as u64);
        nodes.extend((own.spare_bytes < bytes as u64).then_some(core.me));
        nodes.sort_unstable();
        return Err(Refusal::StorageFull { nodes });
    }

    Ok(core.gauges.count_waiting(bytes))
}

/// How much more a majority can accept.
fn quorum_capacity<R: Environment>(core: &Core<R>, own: Capacity, present: &[NodeId]) -> Capacity {
    core.peers.capacities.of_quorum(own, present, core.membership.voters())
}

/// A message if this node leads and has disk space, but too many other members have none.
pub(crate) fn peer_disks_full<R: Environment>(core: &Core<R>) -> Option<String> {
    let own = core.capacity();
    if core.router.leader() != Some(core.me) || own.spare_bytes <= ONLY_URGENT {
        return None;
    }

    let present = core.peers.present();
    (quorum_capacity(core, own, &present).spare_bytes <= ONLY_URGENT).then(|| {
        let full: Vec<String> = core
            .peers
            .capacities
            .without_space(&present, ONLY_URGENT + 1)
            .iter()
            .map(ToString::to_string)
            .collect();
        format!(
            "writes are refused because other members' disks are full (nodes {}); their bureaus must \
             free space or grow the disks",
            full.join(", ")
        )
    })
}

/// Checks that apply, submissions and seals keep up.
fn check_load<R: Environment>(core: &Core<R>, own: Capacity, quorum: Capacity) -> Result<(), Refusal> {
    let retry_after = core.timings.seal_interval;
    let overloaded = |what| Refusal::Overloaded { what, retry_after };

    if own.unapplied_bytes > core.limits.unapplied_bytes_max {
        return Err(overloaded("apply"));
    }
    if quorum.unapplied_bytes > core.limits.unapplied_bytes_max {
        return Err(overloaded("the members needed for a quorum are behind in applying entries"));
    }
    if core.gauges.waiting_bytes() > core.limits.waiting_bytes_max {
        return Err(overloaded("too many submissions are waiting"));
    }

    let lag_max = u64::try_from(core.limits.seal_lag_max.as_millis()).unwrap_or(u64::MAX);
    // Ignore the seal lag during a repair: this node signs nothing, and the others can still take writes.
    if !core.lifecycle.is_damaged() && core.gauges.seal_lag_ms(core.time.uptime.now_ms()) > lag_max {
        return Err(overloaded("sealing"));
    }
    Ok(())
}

/// Decides how much of an append request goes to Raft: all of it, its first entries, or none. A refusal
/// looks like a lost message: heartbeats and votes continue, and the leader resends the entries.
///
/// `received_bytes` came earlier on the same stream, and are not applied yet.
pub(crate) fn filter_append<R: Environment>(
    core: &Core<R>,
    from: NodeId,
    request: Append<R>,
    received_bytes: u64,
) -> Option<Accepted<R>> {
    if !core.voting.votes()
        || core.voting.refuses_term(request.vote.leader_id.term)
        || !is_plausible_term(core, from, request.vote.leader_id.term)
    {
        return None;
    }
    if !accepts_raft_from(core, from) {
        return None;
    }

    if request.vote.leader_id.term < own_term(core) {
        // Raft will refuse this outdated term. It may just be delayed, so it says nothing about its sender.
        return Some(Accepted { request, is_complete: true });
    }

    if let Some(index) = would_undo(core, &request) {
        core.lifecycle.halt(
            AlarmCode::CommittedEntryLost,
            format!(
                "node {from} leads without committed entry {index}: a majority lost it in a disk rollback. \
             This node keeps its Raft log with those records, and halts"
            ),
        );
        return None;
    }

    core.voting.contact.lock().note(from, core.time.read_clocks());
    let accepted = filter_entries(core, from, request, received_bytes);
    if !accepted.as_ref().is_some_and(|accepted| accepted.is_complete) {
        core.voting.contact.lock().note_break(core.time.read_clocks());
    }
    accepted
}

/// Decides which entries of the current leader's request are accepted.
fn filter_entries<R: Environment>(
    core: &Core<R>,
    from: NodeId,
    mut request: Append<R>,
    received_bytes: u64,
) -> Option<Accepted<R>> {
    let sent = request.entries.len();
    if sent == 0 {
        return Some(Accepted { request, is_complete: true });
    }

    if let Some(first) = first_unproven_voters(core, from, &request) {
        request.entries.truncate(first);
        if request.entries.is_empty() {
            return None;
        }
    }

    let reserve = core.space.reserve_bytes();
    let unapplied_bytes = received_bytes.max(core.gauges.unapplied_bytes());
    let available = core.space.available_bytes().saturating_sub(DISK_BYTES_PER_BYTE * unapplied_bytes);
    if available < reserve {
        request.entries.truncate(fitting(&request, core.tail.last(), available, reserve));
        if request.entries.is_empty() {
            return None;
        }
    }

    let stamps = stamps(core, &request);
    if let Some(first) = stamps.iter().position(|stamped| *stamped == Stamped::Ahead) {
        core.lifecycle.alarm(
            AlarmCode::LeaderClockAhead,
            format!(
                "entries from node {from} are timestamped more than {STAMP_OFF_MAX_MS} ms ahead of this \
             node's clock; refusing them until they are committed"
            ),
        );
        // Accept the earlier entries. Applying them may bring the ledger's time up to that timestamp.
        request.entries.truncate(first);
        if request.entries.is_empty() {
            return None;
        }
    }

    // Accept an old timestamp: the entry may have waited for a majority, and refusal could stop the ledger.
    if stamps.contains(&Stamped::Behind) && !is_left_behind(core, from) {
        core.lifecycle.alarm(
            AlarmCode::LeaderClockBehind,
            format!(
                "entries from node {from} are timestamped more than {STAMP_OFF_MAX_MS} ms behind this node's \
             clock, and no break in contact explains it: check both clocks, and the speed of the link"
            ),
        );
    }

    let is_complete = request.entries.len() == sent;
    Some(Accepted { request, is_complete })
}

/// Whether a node may request votes or lead. Refreshes the roster for an invited one, which may have joined.
pub(crate) fn accepts_raft_from<R: Environment>(core: &Core<R>, from: NodeId) -> bool {
    let state = core.membership.now().roster.standing(from);
    if matches!(state, None | Some(Standing::Invited)) {
        core.membership.note_behind();
    }
    matches!(state, Some(Standing::Member | Standing::Leaving))
}

/// The position of the first entry that sets voters which the stored roster does not prove. The roster
/// may only be behind, so the alarm waits until the peers have had time to send theirs.
fn first_unproven_voters<R: Environment>(core: &Core<R>, from: NodeId, request: &Append<R>) -> Option<usize> {
    let is_unproven = |entry: &RaftEntry| {
        let RaftPayload::Membership(proposed) = &entry.payload else { return false };
        let roster = &core.membership.now().roster;
        let stored = roster.lists().partition_point(|list| list.epoch <= core.membership.stored_epoch());
        // Clone at once: a borrowed watch blocks openraft's core.
        let current = core.raft.server_metrics().borrow_watched().membership_config.clone();
        // Index 0 is the founders' configuration, or a placeholder for a lost one, and rules nothing out.
        let is_later = current.log_id().is_some_and(|log_id| (1..entry.log_id.index).contains(&log_id.index));
        !voters::is_proven(&roster.lists()[..stored], is_later.then(|| current.membership()), proposed)
    };

    let first = request.entries.iter().position(is_unproven)?;
    core.membership.note_behind();

    let mut contact = core.voting.contact.lock();
    if contact.refuses_for_ms(request.entries[first].log_id, core.time.uptime.now_ms()) > ROSTER_WAIT_MS {
        let text = format!(
            "refused an entry from node {from} that sets voters which no handover proves; investigate that \
             member"
        );
        core.lifecycle.alarm(AlarmCode::PeerMessageRefused, text);
    }
    Some(first)
}

/// The first committed entry of this log that the leader would replace with a different one.
fn would_undo<R: Environment>(core: &Core<R>, request: &Append<R>) -> Option<u64> {
    // A delayed request may come from a leader that this log has already superseded.
    if Some(request.vote.leader_id.term) < core.tail.vote().map(|vote| vote.leader_id.term) {
        return None;
    }

    let committed = core.tail.committed()?;
    // A state installed from another member says nothing about a log that ends before it.
    let applied = core.published.view().log_index.map_or(0, |index| index.0);
    let applied = if core.tail.last().is_some_and(|last| last.index >= applied) { applied } else { 0 };

    let theirs = request.prev_log_id.into_iter().chain(request.entries.iter().map(|entry| entry.log_id));
    let theirs: Vec<RaftLogId> =
        theirs.take_while(|log_id| log_id.index <= committed.index.max(applied)).collect();
    let (first, last) = (theirs.first()?.index, theirs.last()?.index);
    // The usual case: that entry matches, and so all earlier ones do.
    if theirs.last() == Some(&committed) {
        return None;
    }

    // Purged or currently unreadable entries are not compared. A healthy leader resends hardly any.
    let own = core.tail.read(first..last + 1, usize::MAX).unwrap_or_default();
    let differs = |own: &&RaftEntry| {
        theirs.iter().any(|theirs| theirs.index == own.log_id.index && *theirs != own.log_id)
    };
    own.iter().find(differs).map(|own| own.log_id.index)
}

/// The first uncommitted entry here that peers refuse for its timestamp, set when most clocks were ahead.
pub(crate) fn first_future_entry<R: Environment>(core: &Core<R>, committed: Option<u64>) -> Option<u64> {
    let (first, last) = (committed.map_or(0, |index| index + 1), core.tail.last()?.index);
    let (now, ledger_time) = (core.time.environment.now().0, core.time.ledger_time().0);
    let is_ahead = |entry: &&RaftEntry| match &entry.payload {
        RaftPayload::Normal(data) => Batch::read_header(&data.0)
            .is_ok_and(|header| Stamped::compare(header.proposed_at.0, now, ledger_time) == Stamped::Ahead),
        _ => false,
    };
    // If the entries cannot be read now, the next call tries again.
    let uncommitted = core.tail.read(first..last + 1, usize::MAX).unwrap_or_default();
    uncommitted.iter().find(is_ahead).map(|entry| entry.log_id.index)
}

/// Whether a member's Raft term is plausible. Raft terms rise by one per election. One far ahead would make
/// the others count on from there, until none is left and no leader can be elected.
pub(crate) fn is_plausible_term<R: Environment>(core: &Core<R>, from: NodeId, term: u64) -> bool {
    let own = own_term(core);
    let is_credible = is_credible_term(own, term);
    if !is_credible {
        core.lifecycle.alarm(
            AlarmCode::PeerMessageRefused,
            format!(
                "refused Raft term {term} from node {from}, which is implausibly far ahead of this node's \
             term {own}; investigate that member"
            ),
        );
    }
    is_credible
}

fn own_term<R: Environment>(core: &Core<R>) -> u64 {
    // Clone at once: a borrowed watch blocks openraft's core.
    core.raft.server_metrics().borrow_watched().vote.leader_id.term
}

/// Whether members other than the leader have for some time had leaves that this node lacks. If so, the
/// entries that arrive now were delayed on the way, as on a slow link.
fn is_left_behind<R: Environment>(core: &Core<R>, leader: NodeId) -> bool {
    let own = core.published.view().size.0;
    let others = core.membership.peers().into_iter().filter(|peer| *peer != leader);
    others.filter_map(|peer| core.peers.reports.size_before(peer)).any(|size| size > own)
}

/// Classifies the timestamps of a request's entries. A committed entry defines the ledger's time,
/// whatever this node's clock says. An entry already in the log was judged when it arrived.
fn stamps<R: Environment>(core: &Core<R>, request: &Append<R>) -> Vec<Stamped> {
    let committed = request.leader_commit.map(|log_id| log_id.index);
    let last = core.tail.last();
    let (now, ledger_time) = (core.time.environment.now().0, core.time.ledger_time().0);
    let contact = core.voting.contact.lock();

    let stamped = |entry: &RaftEntry| match &entry.payload {
        RaftPayload::Normal(data) if Some(entry.log_id.index) > committed && !is_in_log(entry, last) => {
            // Apply refuses an entry that is not a batch, in the same way on every member.
            let header = Batch::read_header(&data.0).ok()?;
            let stamped = Stamped::compare(header.proposed_at.0, now, ledger_time);
            // An entry of an earlier Raft term was stamped by another leader, perhaps before a restart.
            let is_own = entry.log_id.leader_id.term == request.vote.leader_id.term;
            let is_late = !is_own || contact.may_have_waited(header.proposed_at);
            (stamped != Stamped::Behind || !is_late).then_some(stamped)
        }
        RaftPayload::Normal(_) | RaftPayload::Blank | RaftPayload::Membership(_) => None,
    };

    request.entries.iter().map(|entry| stamped(entry).unwrap_or(Stamped::Now)).collect()
}

/// Whether a log ending at `last` has an entry. It lacks one of a later Raft term, even if the index is used.
fn is_in_log(entry: &RaftEntry, last: Option<RaftLogId>) -> bool {
    last.is_some_and(|last| {
        entry.log_id.index <= last.index && entry.log_id.leader_id.term <= last.leader_id.term
    })
}

/// How many of a request's first entries are accepted below the disk reserve, by a log that ends at `last`.
///
/// Down to half of the reserve, all are. A leader proposes only urgent records once it knows that a majority
/// has no space (`peers/capacity.rs`), and entries in flight or committed by others must get an outcome.
/// Below that, only two kinds are accepted:
///
/// - Entries without a submission, which take a few bytes in preallocated segments. Without the blank entry
///   of its Raft term, a leader cannot know what is committed, and no read succeeds.
/// - Entries already in the log, by which a new leader finds where the log ends.
fn fitting<Rt: AsyncRuntime>(
    request: &AppendEntriesRequest<TypeConfig<Rt>>,
    last: Option<RaftLogId>,
    available: u64,
    reserve: u64,
) -> usize {
    if !is_stalled(available, reserve) {
        return request.entries.len();
    }
    let fits = |entry: &&RaftEntry| match &entry.payload {
        RaftPayload::Blank | RaftPayload::Membership(_) => true,
        RaftPayload::Normal(data) => data.0.len() == BATCH_HEADER_LENGTH || is_in_log(entry, last),
    };
    request.entries.iter().take_while(fits).count()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use openraft_rt_tokio::TokioRuntime;

    use super::*;
    use crate::log::type_config::{EntryData, RaftLogLeader, RaftVote};
    use crate::peers::network::TERMS_MISSED_MAX;

    const RESERVE: u64 = 100;
    /// The last index of the receiver's log.
    const LAST: u64 = 7;

    fn log_id(term: u64, index: u64) -> RaftLogId {
        RaftLogId { leader_id: RaftLogLeader::new(term), index }
    }

    /// An entry with a batch of that many bytes, or a blank entry for `None`.
    fn entry(term: u64, index: u64, bytes: Option<usize>) -> RaftEntry {
        let data = |bytes| RaftPayload::Normal(EntryData(Bytes::from(vec![0; bytes])));
        RaftEntry { log_id: log_id(term, index), payload: bytes.map_or(RaftPayload::Blank, data) }
    }

    #[test]
    fn a_term_far_ahead_is_not_credible() {
        assert!(is_credible_term(7, 1) && is_credible_term(7, 7 + TERMS_MISSED_MAX));
        assert!(!is_credible_term(7, 8 + TERMS_MISSED_MAX) && !is_credible_term(7, u64::MAX));
    }

    #[test]
    fn a_stamp_is_ahead_only_if_beyond_both_the_clock_and_the_ledger_time() {
        let (now, hour) = (1_000_000_000_000, 3_600_000);
        for (stamp, ledger_time, expected) in [
            (now + STAMP_OFF_MAX_MS, 0, Stamped::Now),
            (now + STAMP_OFF_MAX_MS + 1, 0, Stamped::Ahead),
            // All clocks were an hour ahead once.
            (now + hour, now + hour, Stamped::Now),
            (now + hour + 1, now + hour, Stamped::Ahead),
            (now, now + hour, Stamped::Now),
            (now - STAMP_OFF_MAX_MS - 1, now + hour, Stamped::Behind),
        ] {
            assert_eq!(Stamped::compare(stamp, now, ledger_time), expected, "{stamp} at {ledger_time}");
        }
    }

    #[test]
    fn below_half_the_reserve_only_known_entries_and_those_without_submissions_fit() {
        let (blank, empty) = (entry(2, 9, None), entry(2, 9, Some(BATCH_HEADER_LENGTH)));
        let (new, held) = (entry(2, 9, Some(500)), entry(1, LAST, Some(500)));
        let in_its_place = entry(2, LAST, Some(500));
        let rows: [(&[&RaftEntry], u64, usize); 7] = [
            (&[&new, &blank, &new], 50, 3),
            (&[&new, &blank], 49, 0),
            (&[&blank], 0, 1),
            (&[&blank, &empty, &new, &blank], 49, 2),
            (&[&empty, &blank], 0, 2),
            (&[&held, &held, &blank, &new], 0, 3),
            (&[&in_its_place, &blank], 49, 0),
        ];
        for (row, (entries, available, expected)) in rows.into_iter().enumerate() {
            let request = AppendEntriesRequest::<TypeConfig<TokioRuntime>> {
                vote: RaftVote::new_committed(2, 1),
                prev_log_id: None,
                entries: entries.iter().map(|entry| (*entry).clone()).collect(),
                leader_commit: None,
            };
            assert_eq!(fitting(&request, Some(log_id(1, LAST)), available, RESERVE), expected, "row {row}");
        }
    }
}
