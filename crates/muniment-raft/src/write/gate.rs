//! What this node takes in, and what it refuses before Raft sees it: one append that fails ends openraft for good, and an
//! entry that is in the log can't be taken back.

use std::sync::PoisonError;

use muniment_core::NodeId;
use muniment_core::batch::{BATCH_HEADER_LENGTH, Batch};
use muniment_core::roster::Standing;
use openraft::AsyncRuntime;
use openraft::async_runtime::WatchReceiver as _;
use openraft::raft::AppendEntriesRequest;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::gauges::WaitingBytes;
use crate::lifecycle::NodeState;
use crate::log::type_config::{RaftEntry, RaftLogId, RaftPayload, TypeConfig};
use crate::peers::lags::Report;
use crate::peers::network::is_credible_term;
use crate::shared::core::Core;
use crate::shared::disk_space::stands_still;
use crate::submission::Refusal;
use crate::write::voters;

/// How far from this node's clock an entry may be stamped that is not known to be committed: further ahead it is refused, unless the ledger's time has
/// come to its stamp already; further behind it raises an alarm.
const STAMP_OFF_MAX_MS: u64 = 10_000;

/// How long an entry that changes the voters may wait for the roster that proves them.
const ROSTER_WAIT_MS: u64 = 10_000;

/// A leader's message.
pub(crate) type Append<R> = AppendEntriesRequest<TypeConfig<<R as Environment>::Runtime>>;

/// What this node takes of a leader's message.
pub(crate) struct Taken<R: Environment> {
    pub(crate) request: Append<R>,
    /// Whether it is all that was sent.
    pub(crate) is_whole: bool,
}

/// How an entry is stamped, by this node's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stamped {
    Now,
    Behind,
    Ahead,
}

impl Stamped {
    const fn compare(stamp: u64, now: u64, ledger_time: u64) -> Self {
        // Not a millisecond beyond: entry by entry a leader could push the ledger's time ahead.
        let is_news = stamp > ledger_time;
        match (stamp.abs_diff(now) > STAMP_OFF_MAX_MS, stamp > now) {
            (true, true) if is_news => Self::Ahead,
            (true, false) => Self::Behind,
            (false, _) | (true, true) => Self::Now,
        }
    }
}

impl<R: Environment> Core<R> {
    /// Back-pressure: nothing is proposed that this node could not carry. Counts `bytes` as waiting until dropped.
    pub(crate) fn admit(&self, bytes: usize) -> Result<WaitingBytes, Refusal> {
        match self.lifecycle.state() {
            NodeState::Running | NodeState::Recovering => {}
            state @ NodeState::RolledBack(_) => return Err(Refusal::RolledBack(state.to_string())),
            state => return Err(Refusal::NotRunning(state.to_string())),
        }
        let leads = self.router.leader() == Some(self.me);
        if let Some(ahead_ms) = self.unsynced_ms().filter(|_| leads) {
            return Err(Refusal::ClockUnsynced { ahead_ms });
        }
        let own = self.report();
        let present = if leads { self.peers.present() } else { Vec::new() };
        let quorum = if leads { self.of_quorum(own, &present) } else { own };
        // Without a majority work piles up too, but the caller must learn the cause.
        self.insist_on_pace(own, quorum).map_err(|overloaded| {
            self.quorum_lost().map_or(overloaded, |lost| Refusal::NoQuorum { waited: lost.lasting })
        })?;
        if !leads {
            // It signs and forwards, for which it needs no room. No other member signs for this bureau: to refuse would shut the
            // bureau out of a ledger that has room.
            return Ok(self.gauges.wait_with(bytes));
        }
        if own.room_bytes.min(quorum.room_bytes) < bytes as u64 {
            let mut nodes = self.peers.lags.without_room(&present, bytes as u64);
            nodes.extend((own.room_bytes < bytes as u64).then_some(self.me));
            nodes.sort_unstable();
            return Err(Refusal::StorageFull { nodes });
        }
        Ok(self.gauges.wait_with(bytes))
    }

    /// What a majority can still take in.
    fn of_quorum(&self, own: Report, present: &[NodeId]) -> Report {
        self.peers.lags.of_quorum(own, present, self.membership.voters())
    }

    /// That this node leads, has room, and can't use it, because too many others have none.
    pub(crate) fn crowded_out(&self) -> Option<String> {
        let own = self.report();
        if self.router.leader() != Some(self.me) || own.room_bytes == 0 {
            return None;
        }
        let present = self.peers.present();
        (self.of_quorum(own, &present).room_bytes == 0).then(|| {
            let full: Vec<String> =
                self.peers.lags.without_room(&present, 1).iter().map(ToString::to_string).collect();
            format!(
                "writes are refused because other members' disks are full (nodes {}); their bureaus must \
                 free space or grow the disks",
                full.join(", ")
            )
        })
    }

    /// What this node can still take in.
    pub(crate) fn report(&self) -> Report {
        Report {
            unapplied_bytes: self.gauges.unapplied_bytes(),
            room_bytes: self.space.available_bytes().saturating_sub(self.limits.disk_reserve_bytes),
        }
    }

    /// Insists that apply, submissions and seals keep up.
    fn insist_on_pace(&self, own: Report, quorum: Report) -> Result<(), Refusal> {
        let retry_after = self.timings.seal_interval;
        let overloaded = |what| Refusal::Overloaded { what, retry_after };
        if own.unapplied_bytes > self.limits.unapplied_bytes_max {
            return Err(overloaded("apply"));
        }
        if quorum.unapplied_bytes > self.limits.unapplied_bytes_max {
            return Err(overloaded("the members needed for a quorum are behind in applying entries"));
        }
        if self.gauges.waiting_bytes() > self.limits.waiting_bytes_max {
            return Err(overloaded("too many submissions are waiting"));
        }
        let lag_max = u64::try_from(self.limits.seal_lag_max.as_millis()).unwrap_or(u64::MAX);
        // Nothing is signed here until a repair is over; the others go on, and entries can be taken to them.
        if !self.lifecycle.is_damaged() && self.gauges.seal_lag_ms(self.clock.now_ms()) > lag_max {
            return Err(overloaded("sealing"));
        }
        Ok(())
    }

    /// What of a leader's message goes to Raft: all of it, its first entries, or none. What is refused is like a message that
    /// was lost: heartbeats and votes go on, and the leader sends entries again.
    pub(crate) fn take(&self, from: NodeId, mut request: Append<R>) -> Option<Taken<R>> {
        if !self.votes()
            || self.refuses_term(request.vote.leader_id.term)
            || !self.believes_term(from, request.vote.leader_id.term)
        {
            return None;
        }
        if !self.hears_in_raft(from) {
            return None;
        }
        if request.vote.leader_id.term < self.own_term() {
            // Another one leads since. Raft refuses what may have waited for long, and it says nothing of the sender.
            return Some(Taken { request, is_whole: true });
        }
        if let Some(index) = self.would_undo(&request) {
            self.lifecycle.halt(AlarmCode::CommittedEntryLost, format!(
                "node {from} leads without committed entry {index}: a majority lost it in a disk rollback. \
                 This node keeps its Raft log with those records, and halts"
            ));
            return None;
        }
        self.contact.lock().unwrap_or_else(PoisonError::into_inner).note(from, self.moment());
        let sent = request.entries.len();
        if sent == 0 {
            return Some(Taken { request, is_whole: true });
        }
        if let Some(first) = self.first_unproven_voters(from, &request) {
            request.entries.truncate(first);
            if request.entries.is_empty() {
                return None;
            }
        }
        let reserve = self.limits.disk_reserve_bytes;
        let available = self.space.available_bytes();
        if available < reserve {
            request.entries.truncate(fitting(&request, self.tail.last(), available, reserve));
            if request.entries.is_empty() {
                return None;
            }
        }
        let stamps = self.stamps(&request);
        if let Some(first) = stamps.iter().position(|stamped| *stamped == Stamped::Ahead) {
            self.lifecycle.alarm(
                AlarmCode::LeaderClockAhead,
                format!(
                    "entries from node {from} are timestamped more than {STAMP_OFF_MAX_MS} ms ahead of this \
                 node's clock; refusing them until they are committed"
                ),
            );
            // Once the entries before it are applied, this node's ledger may have come to that time.
            request.entries.truncate(first);
            if request.entries.is_empty() {
                return None;
            }
        }
        // An entry that is stamped behind is taken: it may have waited for a majority, and to refuse it could stop the ledger.
        if stamps.contains(&Stamped::Behind) && !self.is_left_behind(from) {
            self.lifecycle.alarm(AlarmCode::LeaderClockBehind, format!(
                "entries from node {from} are timestamped more than {STAMP_OFF_MAX_MS} ms behind this node's \
                 clock, with no delay to explain it: one of the two clocks is wrong, or node {from} \
                 backdates records"
            ));
        }
        let is_whole = request.entries.len() == sent;
        Some(Taken { request, is_whole })
    }

    /// Whether a node may ask for votes or lead. One that is only invited may have become a member meanwhile.
    pub(crate) fn hears_in_raft(&self, from: NodeId) -> bool {
        let standing = self.membership.now().roster.standing(from);
        if matches!(standing, None | Some(Standing::Invited)) {
            self.membership.note_behind();
        }
        matches!(standing, Some(Standing::Member | Standing::Leaving))
    }

    /// The position of the first entry that sets voters which the stored roster does not prove. The roster may only
    /// be behind, so the alarm waits until the peers have had time to send theirs.
    fn first_unproven_voters(&self, from: NodeId, request: &Append<R>) -> Option<usize> {
        let is_unproven = |entry: &RaftEntry| {
            let RaftPayload::Membership(proposed) = &entry.payload else { return false };
            let roster = &self.membership.now().roster;
            let stored = roster.lists().partition_point(|list| list.epoch <= self.membership.stored_epoch());
            // Cloned at once: a watch that is held blocks openraft's core.
            let current = self.raft.server_metrics().borrow_watched().membership_config.clone();
            // Index 0 is the founders' configuration, or stands in for one that was lost. Neither rules anything out.
            let is_later =
                current.log_id().is_some_and(|log_id| (1..entry.log_id.index).contains(&log_id.index));
            !voters::is_proven(&roster.lists()[..stored], is_later.then(|| current.membership()), proposed)
        };
        let first = request.entries.iter().position(is_unproven)?;
        self.membership.note_behind();
        let mut contact = self.contact.lock().unwrap_or_else(PoisonError::into_inner);
        if contact.refuses_for_ms(request.entries[first].log_id, self.clock.now_ms()) > ROSTER_WAIT_MS {
            let text = format!(
                "refused an entry from node {from} that sets voters which no handover proves; investigate that \
                 member"
            );
            self.lifecycle.alarm(AlarmCode::PeerMessageRefused, text);
        }
        Some(first)
    }

    /// The first committed entry of this log in whose place the leader has another one.
    fn would_undo(&self, request: &Append<R>) -> Option<u64> {
        // What waited for long may be of a leader that this log has left behind.
        if Some(request.vote.leader_id.term) < self.tail.vote().map(|vote| vote.leader_id.term) {
            return None;
        }
        let committed = self.tail.committed()?;
        // A state that was taken from another member says nothing of a log that ends before it.
        let applied = self.published.view().log_index.map_or(0, |index| index.0);
        let applied = if self.tail.last().is_some_and(|last| last.index >= applied) { applied } else { 0 };
        let theirs = request.prev_log_id.into_iter().chain(request.entries.iter().map(|entry| entry.log_id));
        let theirs: Vec<RaftLogId> =
            theirs.take_while(|log_id| log_id.index <= committed.index.max(applied)).collect();
        let (first, last) = (theirs.first()?.index, theirs.last()?.index);
        // As ever: the same entry there, and so the same ones before it.
        if theirs.last() == Some(&committed) {
            return None;
        }
        // What can't be read now, or is purged, is not compared. A healthy leader sends hardly anything again.
        let own = self.tail.read(first..last + 1, usize::MAX).unwrap_or_default();
        let differs = |own: &&RaftEntry| {
            theirs.iter().any(|theirs| theirs.index == own.log_id.index && *theirs != own.log_id)
        };
        own.iter().find(differs).map(|own| own.log_id.index)
    }

    /// The first uncommitted entry of this log that members without it refuse for its time: it was stamped when most clocks were ahead.
    pub(crate) fn refused_for_its_time(&self, committed: Option<u64>) -> Option<u64> {
        let (first, last) = (committed.map_or(0, |index| index + 1), self.tail.last()?.index);
        let (now, ledger_time) = (self.environment.now().0, self.ledger_time().0);
        let is_ahead = |entry: &&RaftEntry| match &entry.payload {
            RaftPayload::Normal(data) => Batch::read_header(&data.0).is_ok_and(|header| {
                Stamped::compare(header.proposed_at.0, now, ledger_time) == Stamped::Ahead
            }),
            _ => false,
        };
        // What can't be read now is asked for again.
        let uncommitted = self.tail.read(first..last + 1, usize::MAX).unwrap_or_default();
        uncommitted.iter().find(is_ahead).map(|entry| entry.log_id.index)
    }

    /// Whether a term that a member names can be. Terms rise by one an election: who names one far ahead would have the others count
    /// on from there, until there is none left and no leader any more.
    pub(crate) fn believes_term(&self, from: NodeId, term: u64) -> bool {
        let own = self.own_term();
        let is_credible = is_credible_term(own, term);
        if !is_credible {
            self.lifecycle.alarm(AlarmCode::PeerMessageRefused, format!(
                "refused Raft term {term} from node {from}, which is implausibly far ahead of this node's \
                 term {own}; investigate that member"
            ));
        }
        is_credible
    }

    fn own_term(&self) -> u64 {
        // Cloned at once: a watch that is held blocks openraft's core.
        self.raft.server_metrics().borrow_watched().vote.leader_id.term
    }

    /// Whether others than its leader have had leaves for a moment that this node lacks: what it is sent now has waited for the way to it,
    /// as on a slow line.
    fn is_left_behind(&self, leader: NodeId) -> bool {
        let own = self.published.view().size.0;
        let others = self.membership.peers().into_iter().filter(|peer| *peer != leader);
        others.filter_map(|peer| self.peers.carriers.size_before(peer)).any(|size| size > own)
    }

    /// How entries are stamped. One that a majority took in is the ledger's time, whatever this node's clock says; one that the log holds already was
    /// judged when it came.
    fn stamps(&self, request: &Append<R>) -> Vec<Stamped> {
        let (committed, last) = (request.leader_commit.map(|log_id| log_id.index), self.tail.last());
        let (now, ledger_time) = (self.environment.now().0, self.ledger_time().0);
        let contact = self.contact.lock().unwrap_or_else(PoisonError::into_inner);
        let stamped = |entry: &RaftEntry| match &entry.payload {
            RaftPayload::Normal(data) if Some(entry.log_id.index) > committed && !is_held(entry, last) => {
                // What is no batch is refused by apply, the same way on every member.
                let header = Batch::read_header(&data.0).ok()?;
                let stamped = Stamped::compare(header.proposed_at.0, now, ledger_time);
                // An entry of an earlier term was stamped by another leader, perhaps before a restart.
                let is_own = entry.log_id.leader_id.term == request.vote.leader_id.term;
                let is_late = !is_own || contact.may_have_waited(header.proposed_at);
                (stamped != Stamped::Behind || !is_late).then_some(stamped)
            }
            RaftPayload::Normal(_) | RaftPayload::Blank | RaftPayload::Membership(_) => None,
        };
        request.entries.iter().map(|entry| stamped(entry).unwrap_or(Stamped::Now)).collect()
    }
}

/// Whether a log that ends at `last` has an entry already. One of a later term than that is not in it, whatever else stands at its index.
fn is_held(entry: &RaftEntry, last: Option<RaftLogId>) -> bool {
    last.is_some_and(|last| {
        entry.log_id.index <= last.index && entry.log_id.leader_id.term <= last.leader_id.term
    })
}

/// How many of a message's first entries are let in below the reserve, after a log that ends at `last`.
///
/// Down to half of the reserve all are: no leader proposes more once it has heard that a majority has no room (`peers/lags.rs`), and
/// what was on its way, or committed by others, must come to an end. Below that only what carries no submission, which
/// takes a few bytes in segments that are allocated ahead: without the blank entry of its term no leader can say what is
/// committed, and nothing is read; and what the log holds, by which a new leader finds where it ends.
fn fitting<Rt: AsyncRuntime>(
    request: &AppendEntriesRequest<TypeConfig<Rt>>,
    last: Option<RaftLogId>,
    available: u64,
    reserve: u64,
) -> usize {
    if !stands_still(available, reserve) {
        return request.entries.len();
    }
    let fits = |entry: &&RaftEntry| match &entry.payload {
        RaftPayload::Blank | RaftPayload::Membership(_) => true,
        RaftPayload::Normal(data) => data.0.len() == BATCH_HEADER_LENGTH || is_held(entry, last),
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
    /// Where the log of who is asked ends.
    const LAST: u64 = 7;

    fn log_id(term: u64, index: u64) -> RaftLogId {
        RaftLogId { leader_id: RaftLogLeader::new(term), index }
    }

    /// An entry with a batch of that many bytes; none = a blank one.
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
    fn no_stamp_takes_the_ledger_s_time_beyond_where_it_is_but_by_a_right_clock() {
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
    fn below_half_of_the_reserve_what_carries_no_submission_or_is_held_is_let_in() {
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
