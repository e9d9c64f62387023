//! Turns parts into Raft entries.
//!
//! All waiting parts go into one entry. A second entry is sent while the first is in flight only if it is
//! full, if entries are slow, or if the [`Window`] for a distant quorum has room. Parts whose submitters
//! need only a checkpoint wait until the next seal is due, and share its entry.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use muniment_core::admission::is_timely;
use muniment_core::batch::{BATCH_HEADER_LENGTH, BatchHeader, Part, SealMark, encode_batch};
use muniment_core::limits::{BATCH_BYTES_MAX, BATCH_RECORDS_MAX};
use muniment_core::{NodeId, TreeSize, UnixMillis};
use muniment_state_machine::{PartOutcome, untimely};
use openraft::AsyncRuntime;
use openraft::errors::{ClientWriteError, ForwardToLeader};
use openraft::impls::OneshotResponder;
use openraft::raft::ClientWriteResult;
use tokio::sync::{mpsc, oneshot};

use crate::apply::machine::prefix;
use crate::bureau_rates::RateLimiter;
use crate::environment::Environment;
use crate::log::outcome::EntryOutcome;
use crate::log::type_config::{EntryData, TypeConfig};
use crate::messages::{Payer, Proposal};
use crate::options::Timings;
use crate::shared::core::Core;
use crate::submission::{PartResult, Refusal, SignedPart, SubmissionOutcome, SubmitError, Wait};
use crate::write::charge::charge;
use crate::write::window::{self, Window};

/// Above this latency, sending one entry at a time would leave the members idle.
const SLOW_LATENCY: Duration = Duration::from_millis(10);
/// Entries carry the admissions of several members, so their window is this many times as large.
const WINDOW_FACTOR: u32 = 3;
/// While a submitter waits for a checkpoint, the next seal begins when the members have about done their work
/// for the last one. An earlier one would only take their time from it. This caps that wait.
const SEAL_ROUND_MAX: Duration = Duration::from_millis(30);
/// Records that arrive together share a seal. The next seal waits at least this many times the work for an
/// entry, which grows with the members' load (`docs/internals/consensus.md`, "Seal pacing").
const ENTRIES_PER_SEAL: u32 = 2;

struct Flight<Rt: AsyncRuntime> {
    /// The payer and the waiting caller of each part.
    parts: Vec<(Option<Payer>, oneshot::Sender<PartResult>)>,
    mark: SealMark,
    proposed_at: Duration,
    result: Option<ClientWriteResult<TypeConfig<Rt>>>,
}

enum Event<Rt: AsyncRuntime> {
    Completed(Flight<Rt>),
    Proposed(Option<Proposal>),
    EntryWanted,
    Time,
}

/// Forms entries and proposes them. Each node has one such task. On a follower every part gets `NOT_LEADER`.
pub(crate) struct Proposer<R: Environment> {
    proposals: mpsc::UnboundedReceiver<Proposal>,
    core: Arc<Core<R>>,
    queue: PartQueue,
    pace: SealPace,
    /// Whether someone has asked to advance the ledger's time since the last entry was stamped.
    is_entry_wanted: bool,
    rates: RateLimiter,
    /// Separate rate limits for parts that another bureau's node relays.
    relayed_rates: RateLimiter,
}

/// Parts by the node that they came from, taken in turn.
#[derive(Default)]
pub(crate) struct PartQueue {
    parts: BTreeMap<NodeId, VecDeque<Proposal>>,
    /// The node whose part was taken last.
    last: NodeId,
    bytes: usize,
    records: usize,
}

/// Decides when the next entry is marked for signing.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SealPace {
    /// The node's uptime when the last marked entry was proposed.
    last_mark: Duration,
    /// The node's uptime at the last snapshot mark, and the size of the newest certified snapshot then.
    last_snapshot: Option<(Duration, TreeSize)>,
    /// No empty entry is proposed before this time: the last was refused, and retrying at once would spin.
    quiet_until: Duration,
    /// Whether a submitter waits for `COSIGNED` in an entry that was not marked.
    cosigned_waits: bool,
    /// The smoothed time from an entry's proposal until it is applied.
    latency: Duration,
    /// The part of that time, and of a seal's round, that is spent on the network.
    distance: Duration,
    /// Whether the newest entry with records had more than one.
    is_shared: bool,
}

impl PartQueue {
    pub(crate) fn push(&mut self, proposal: Proposal) {
        self.bytes += proposal.part.bytes.len();
        self.records += record_count(&proposal.part);
        self.parts.entry(proposal.from).or_default().push_back(proposal);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    fn fills_an_entry(&self) -> bool {
        self.bytes >= BATCH_BYTES_MAX / 2 || self.records >= BATCH_RECORDS_MAX
    }

    /// Whether there are parts, and none of them gains by an entry before the next seal.
    fn awaits_seal(&self) -> bool {
        let is_patient = |proposal: &Proposal| proposal.part.wait == Wait::CosignedOnly;
        !self.is_empty() && !self.fills_an_entry() && self.parts.values().flatten().all(is_patient)
    }

    /// Takes parts for one entry: one of each node in turn, while they fit.
    fn take(&mut self) -> Vec<Proposal> {
        let mut taken = Vec::new();
        let mut bytes = BATCH_HEADER_LENGTH;
        let mut records = 0;
        while let Some(node) = self.next_node() {
            let waiting = self.parts.get_mut(&node).expect("next_node answers a node with parts");
            let part = &waiting.front().expect("a node without parts is removed").part;
            let (part_bytes, part_records) = (part.bytes.len(), record_count(part));
            let fits = bytes + part_bytes <= BATCH_BYTES_MAX && records + part_records <= BATCH_RECORDS_MAX;
            if !fits && !taken.is_empty() {
                break;
            }

            taken.extend(waiting.pop_front());
            if waiting.is_empty() {
                self.parts.remove(&node);
            }
            self.last = node;
            bytes += part_bytes;
            records += part_records;
            self.bytes -= part_bytes;
            self.records -= part_records;
        }

        taken
    }

    fn next_node(&self) -> Option<NodeId> {
        let after = (std::ops::Bound::Excluded(self.last), std::ops::Bound::Unbounded);
        self.parts.range(after).next().or_else(|| self.parts.iter().next()).map(|(node, _)| *node)
    }
}

fn record_count(part: &SignedPart) -> usize {
    usize::try_from(part.records).unwrap_or(usize::MAX)
}

impl SealPace {
    /// How long after the last mark the next one is due.
    fn interval(&self, timings: &Timings, waits_for_cosigned: bool, last_round: Duration) -> Duration {
        if waits_for_cosigned || self.cosigned_waits {
            let work = |took: Duration| took.saturating_sub(self.distance);
            let entries = if self.is_shared { work(self.latency) * ENTRIES_PER_SEAL } else { Duration::ZERO };
            let round = work(last_round).max(entries).min(SEAL_ROUND_MAX);
            return timings.seal_interval_min.max(round).min(timings.seal_interval);
        }
        timings.seal_interval
    }

    fn note_latency(&mut self, took: Duration) {
        self.latency = (self.latency * 7 + took) / 8;
    }
}

impl<R: Environment> Proposer<R> {
    pub(crate) fn new(core: &Arc<Core<R>>, proposals: mpsc::UnboundedReceiver<Proposal>) -> Self {
        Self {
            proposals,
            core: Arc::clone(core),
            queue: PartQueue::default(),
            pace: SealPace::default(),
            is_entry_wanted: false,
            rates: RateLimiter::new(core.limits.bureau_rates),
            relayed_rates: RateLimiter::new(core.limits.bureau_rates),
        }
    }

    pub(crate) async fn run(mut self) {
        let mut flights = FuturesUnordered::new();
        loop {
            while let Some(parts) = self.next_entry(flights.len()) {
                let flight = self.propose(parts).await;
                flights.push(flight);
            }

            let event = {
                let mut stopped = std::pin::pin!(self.core.lifecycle.stopped().fuse());
                let mut timer = self.until_seal_is_due(flights.len()).fuse();
                let mut proposal = std::pin::pin!(self.proposals.recv().fuse());
                let mut wanted = std::pin::pin!(self.core.workers.entry_wanted.notified().fuse());
                futures::select_biased! {
                    () = stopped => return,
                    flight = flights.select_next_some() => Event::Completed(flight),
                    proposal = proposal => Event::Proposed(proposal),
                    () = wanted => Event::EntryWanted,
                    () = timer => Event::Time,
                }
            };

            match event {
                Event::Completed(flight) => self.complete(flight),
                Event::Proposed(Some(proposal)) => self.enqueue(proposal),
                Event::Proposed(None) => return,
                Event::EntryWanted => self.is_entry_wanted = true,
                Event::Time => {}
            }

            while let Ok(proposal) = self.proposals.try_recv() {
                self.enqueue(proposal);
            }
        }
    }

    /// Queues a part. A leader refuses the whole part if its bureau is over a rate limit. Nothing of it has
    /// then reached Raft, and parts queued earlier keep their order.
    fn enqueue(&mut self, mut proposal: Proposal) {
        if self.core.raft.is_leader() {
            let view = self.core.published.view();
            let part = &proposal.part;
            let ledger = (self.core.membership.suite(), self.core.membership.origin());
            let charge = charge(&view.state, ledger, self.core.me, proposal.from, part);
            if let Some((payer, records)) = charge {
                let bytes = part.bytes.len();
                let now = self.core.time.uptime.elapsed();
                let admitted = self.rates_of(payer).admit(payer.bureau, records, bytes, now);
                if let Err(over) = admitted {
                    // A submitter that has stopped waiting retries with the same request ID.
                    drop(proposal.done.send(Err(Refusal::RateLimited(over).into())));
                    return;
                }
                proposal.charged = Some(payer);
            }
        }

        self.queue.push(proposal);
    }

    fn rates_of(&mut self, payer: Payer) -> &mut RateLimiter {
        if payer.is_relayed { &mut self.relayed_rates } else { &mut self.rates }
    }

    /// Stops counting a part as in flight for its payer.
    fn done(&mut self, charged: Option<Payer>) {
        if let Some(payer) = charged {
            self.rates_of(payer).done(payer.bureau);
        }
    }

    /// The parts of the next entry, if one may be sent now. Empty if the entry only carries a mark.
    fn next_entry(&mut self, in_flight: usize) -> Option<Vec<Proposal>> {
        self.pace.distance = window::to_majority(&self.core);
        if !self.hold().is_zero() {
            return None;
        }

        let is_slow = self.pace.latency > SLOW_LATENCY;
        if !self.queue.is_empty() && self.window().has_room(in_flight, self.queue.fills_an_entry() || is_slow)
        {
            return Some(self.queue.take());
        }

        let sealed_too_late = || self.may_seal_alone(in_flight) && self.seal_wait().is_zero();
        let snapshot_too_late =
            || self.snapshot_is_due() && self.core.time.uptime.elapsed() >= self.pace.quiet_until;
        let advances_time = self.is_entry_wanted && self.may_mark();
        let seal_alone = sealed_too_late() || in_flight == 0 && (advances_time || snapshot_too_late());
        seal_alone.then(Vec::new)
    }

    /// How long the waiting parts are still held for the next seal.
    fn hold(&self) -> Duration {
        if !self.queue.awaits_seal() || !self.may_mark() {
            return Duration::ZERO;
        }
        let interval = self.pace.interval(&self.core.timings, true, self.core.gauges.seal_round());
        // Whatever interval is configured, a forwarded part must not time out.
        let due = self.pace.last_mark + interval.min(self.core.timings.peer_call);
        due.saturating_sub(self.core.time.uptime.elapsed())
    }

    /// Whether an entry may carry only a seal mark, once that is due. At a distance, a waiting submitter's
    /// seal follows its entry before that is committed.
    fn may_seal_alone(&self, in_flight: usize) -> bool {
        let is_needed = if in_flight == 0 {
            let view = self.core.published.view();
            view.size > view.sealed_size
        } else {
            self.pace.cosigned_waits && self.window().has_room(in_flight, false)
        };
        is_needed && self.may_mark()
    }

    fn window(&self) -> Window {
        Window::of(self.pace.distance * WINDOW_FACTOR)
    }

    /// Whether this node may propose an entry for a mark alone. Even an empty entry advances the ledger's
    /// time for all later ones, so the clock must be right.
    fn may_mark(&self) -> bool {
        self.core.raft.is_leader()
            && self.core.lifecycle.is_running()
            && self.core.time.unsynced_ms().is_none()
    }

    /// Whether the members should make a snapshot at the end of the next entry.
    fn snapshot_is_due(&self) -> bool {
        // Members compute the digest at apply. One that may not sign then sends nothing, and q must sign.
        if !self.may_mark() || !self.core.lifecycle.may_sign() {
            return false;
        }

        let view = self.core.published.view();
        let derived_size = view.state.head().derived_size;
        let leaves = view.size.0.saturating_sub(derived_size.0);
        let bytes = self.core.gauges.since_snapshot_bytes();
        let limits = &self.core.limits;
        let reaches_limit = leaves >= limits.derived_leaves || bytes >= limits.derived_bytes;

        // A dump rewrites the whole state. Waiting for twice as many bytes of records bounds its cost per
        // record.
        let is_worth_a_dump = || view.state.store().is_none() || bytes / 2 >= self.core.dump_bytes();
        let has_grown = reaches_limit && is_worth_a_dump();
        let is_wanted =
            has_grown || self.core.gauges.is_snapshot_wanted() || self.snapshot_helps_member(bytes);

        let now = self.core.time.uptime.elapsed();
        let last = self.pace.last_snapshot;
        let is_certified = last.is_none_or(|(_, size)| derived_size > size);
        // A new snapshot before the last one's derived leaf would replace it, and none would ever be offered.
        let has_ended = is_certified
            || last.is_some_and(|(at, _)| now.saturating_sub(at) >= self.core.timings.derive_again);
        let has_rested = self.core.time.uptime.now_ms() >= self.core.gauges.next_snapshot_ms();
        has_grown && is_certified || is_wanted && has_ended && has_rested
    }

    /// Whether a member is away that would catch up faster with a new snapshot. `bytes` are the record bytes
    /// since the newest one, which it would otherwise get from the log.
    fn snapshot_helps_member(&self, bytes: u64) -> bool {
        // A member keeps only one snapshot that waits for its leaf. Lagging members need time to offer it
        // before the next replaces it.
        let is_recent = |(last, _)| {
            self.core.time.uptime.elapsed().saturating_sub(last) < self.core.timings.recovery_point
        };
        bytes >= self.core.limits.short_log_bytes
            && !self.pace.last_snapshot.is_some_and(is_recent)
            && self.core.peers.has_absent_member()
            && bytes >= self.core.quick_log_bytes()
    }

    fn seal_wait(&self) -> Duration {
        let interval = self.pace.interval(&self.core.timings, false, self.core.gauges.seal_round());
        (self.pace.last_mark + interval)
            .max(self.pace.quiet_until)
            .saturating_sub(self.core.time.uptime.elapsed())
    }

    /// Completes when held parts are due, or an empty entry that seals the end of a burst.
    fn until_seal_is_due(&self, in_flight: usize) -> BoxFuture<'static, ()> {
        let hold = self.hold();
        // The hold may have ended since the parts were left in the queue.
        if !hold.is_zero() || !self.queue.is_empty() && self.window().has_room(in_flight, false) {
            return Box::pin(R::Runtime::sleep(hold));
        }
        if !self.may_seal_alone(in_flight) {
            // This is checked again after the next event, such as a new leader's blank entry.
            let again = R::Runtime::sleep(self.core.timings.seal_interval);
            return Box::pin(again);
        }
        Box::pin(R::Runtime::sleep(self.seal_wait()))
    }

    async fn propose(&mut self, proposals: Vec<Proposal>) -> BoxFuture<'static, Flight<R::Runtime>> {
        let now = self.core.time.uptime.elapsed();
        let view = self.core.published.view();
        let proposed_at = self.core.time.environment.now();
        self.is_entry_wanted = false;

        let count = proposals.len();
        let proposals = self.timely(proposals, proposed_at.max(view.state.head().accepted_at));
        if proposals.is_empty() && count > 0 {
            // All parts were refused as untimely, so no entry is proposed.
            let flight = Flight { parts: Vec::new(), mark: SealMark::None, proposed_at: now, result: None };
            return Box::pin(std::future::ready(flight));
        }

        let waits = proposals.iter().any(|proposal| proposal.part.wait != Wait::Committed);
        let interval = self.pace.interval(&self.core.timings, waits, self.core.gauges.seal_round());
        if !proposals.is_empty() {
            self.pace.is_shared =
                proposals.iter().map(|proposal| record_count(&proposal.part)).sum::<usize>() > 1;
        }

        let sealed = proposals.is_empty() || now.saturating_sub(self.pace.last_mark) >= interval;
        let mark = match (self.snapshot_is_due(), sealed) {
            (true, _) => SealMark::Derive,
            (false, true) => SealMark::Seal,
            (false, false) => SealMark::None,
        };

        let header = BatchHeader {
            rules: view.state.head().rules,
            ledger_id: self.core.membership.ledger_id(),
            proposed_at,
            seal: mark,
            applied_size: view.size,
            root_prefix: prefix(&view.root),
        };
        let bytes: Vec<&Bytes> = proposals.iter().map(|proposal| &proposal.part.bytes).collect();
        let data = EntryData(encode_batch(&header, &bytes).into());

        if mark == SealMark::Derive {
            self.pace.last_snapshot = Some((now, self.core.published.view().state.head().derived_size));
            self.core.gauges.snapshot_marked();
        }
        if mark != SealMark::None {
            self.pace.last_mark = now;
        }
        self.pace.cosigned_waits = mark == SealMark::None && (self.pace.cosigned_waits || waits);

        let (responder, receiver) = OneshotResponder::new_pair();
        let sent = self.core.raft.client_write_ff(data, Some(responder)).await.is_ok();
        let parts = proposals.into_iter().map(|proposal| (proposal.charged, proposal.done)).collect();
        let mut flight = Flight { parts, mark, proposed_at: now, result: None };

        Box::pin(async move {
            if sent {
                flight.result = receiver.await.ok();
            }
            flight
        })
    }

    /// Refuses admissions signed too long before or after an entry's time: all members would drop them whole.
    fn timely(&mut self, proposals: Vec<Proposal>, accepted_at: UnixMillis) -> Vec<Proposal> {
        let signed_at = |proposal: &Proposal| Part::signed_at(&proposal.part.bytes);
        let is_timely = |proposal: &Proposal| {
            signed_at(proposal).is_none_or(|signed_at| is_timely(signed_at, accepted_at))
        };
        let (timely, late): (Vec<Proposal>, Vec<Proposal>) = proposals.into_iter().partition(is_timely);
        for proposal in late {
            self.done(proposal.charged);
            let rejection = untimely(signed_at(&proposal).unwrap_or_default(), accepted_at);
            // A submitter that has stopped waiting retries with the same request ID.
            drop(proposal.done.send(Err(Refusal::Rejected(rejection).into())));
        }
        timely
    }

    fn complete(&mut self, flight: Flight<R::Runtime>) {
        let result = match flight.result {
            Some(Ok(response)) => {
                self.pace.note_latency(self.core.time.uptime.elapsed().saturating_sub(flight.proposed_at));
                match response.data.0 {
                    Some(outcome) => Ok(outcome),
                    None => Err(SubmitError::OutcomeUnknown("the node failed while applying".to_owned())),
                }
            }
            Some(Err(error)) => Err(refusal(error)),
            None => Err(SubmitError::OutcomeUnknown("Raft stopped before it responded".to_owned())),
        };

        if flight.mark == SealMark::Derive && result.is_err() {
            self.pace.last_snapshot = None;
            self.core.gauges.want_snapshot();
        }
        if flight.mark != SealMark::None && result.is_err() {
            // As far as this node knows, the mark did not reach the log, so the next entry carries it.
            self.pace.last_mark = Duration::ZERO;
            self.pace.quiet_until = self.core.time.uptime.elapsed() + self.core.timings.heartbeat / 4;
        }

        for (part, (charged, done)) in flight.parts.into_iter().enumerate() {
            self.done(charged);
            let response = match &result {
                Ok(outcome) => part_result(outcome, part),
                Err(error) => Err(error.clone()),
            };
            // A submitter that has stopped waiting retries with the same request ID.
            drop(done.send(response));
        }
    }
}

fn part_result(outcome: &Arc<EntryOutcome>, part: usize) -> PartResult {
    let outcomes = match outcome.parts.get(part) {
        Some(PartOutcome::Admission(admission)) => match &admission.dropped {
            Some(rejection) => return Err(SubmitError::NotWritten(Refusal::Rejected(rejection.clone()))),
            None => admission.outcomes.clone(),
        },
        Some(PartOutcome::Derived(_)) => Vec::new(),
        None => {
            let why = "the entry was not a batch of this ledger and had no effect".to_owned();
            return Err(SubmitError::NotWritten(Refusal::NotRunning(why)));
        }
    };

    Ok(SubmissionOutcome {
        outcomes,
        accepted_at: outcome.accepted_at,
        log_index: outcome.log_index,
        size: outcome.size,
    })
}

/// Classifies an error of openraft as a definite failure or an unknown outcome.
fn refusal<Rt: AsyncRuntime>(error: ClientWriteError<TypeConfig<Rt>>) -> SubmitError {
    match error {
        // Rejected before its entry was appended.
        ClientWriteError::ForwardToLeader(ForwardToLeader { leader_id, .. }) => {
            SubmitError::NotWritten(Refusal::NotLeader { leader: leader_id.map(NodeId) })
        }
        // Another leader may have the entry, and may still commit it.
        ClientWriteError::LogEntryDiscarded(_) => {
            SubmitError::OutcomeUnknown("leadership changed while it was being replicated".to_owned())
        }
        other @ (ClientWriteError::ChangeMembershipError(_) | ClientWriteError::PreconditionFailed(_)) => {
            SubmitError::NotWritten(Refusal::NotRunning(other.to_string()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn while_a_submitter_waits_the_seal_interval_follows_the_last_round_up_to_a_cap() {
        let timings = Timings::lan();
        let (least, most) = (timings.seal_interval_min, timings.seal_interval);
        let millis = Duration::from_millis;
        // Columns: whether a submitter waits in this entry; whether one waits in an earlier unmarked entry;
        // the last round; the expected interval.
        let rows = [
            (false, false, millis(12), most),
            (true, false, millis(1), least),
            (true, false, millis(12), millis(12)),
            (false, true, millis(12), millis(12)),
            (true, true, millis(900), SEAL_ROUND_MAX),
        ];
        for (row, (now, before, last_round, expected)) in rows.into_iter().enumerate() {
            let pace = SealPace { cosigned_waits: before, ..SealPace::default() };
            assert_eq!(pace.interval(&timings, now, last_round), expected, "row {row}");
        }
        // Columns: entry latency; whether it had several records; expected interval after a 6 ms round.
        let rows = [
            (4, false, millis(6)),
            (4, true, millis(4) * ENTRIES_PER_SEAL),
            (1, true, millis(6)),
            (100, true, SEAL_ROUND_MAX),
        ];
        for (latency, is_shared, expected) in rows {
            let pace = SealPace { latency: millis(latency), is_shared, ..SealPace::default() };
            assert_eq!(pace.interval(&timings, true, millis(6)), expected, "{latency} ms, {is_shared}");
        }
        let far =
            SealPace { latency: millis(62), distance: millis(60), is_shared: true, ..SealPace::default() };
        assert_eq!(far.interval(&timings, true, millis(72)), millis(12), "time on the network is no work");
    }
}
