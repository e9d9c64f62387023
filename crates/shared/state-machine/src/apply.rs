//! Applies one batch, admission by admission. Each record in turn is deduplicated, judged and committed.
//!
//! This is the only code that changes the state. It applies the rules' effects without further decisions.

mod admission;
mod allowed;
mod commit;
mod guard;
mod snapshot;

use muniment_core::batch::{BatchHeader, SealMark};
use muniment_core::{LeafIndex, LogIndex, RaftTerm, TreeSize, record, v1};

pub use self::admission::untimely;
use crate::Ledger;
use crate::applied::{Alarm, Applied, EntryPosition, Halt, PartOutcome};
use crate::judge::Original;
use crate::rules::needed_original;
use crate::verify::{VerifiedBatch, VerifiedContent, VerifiedPart};

/// A batch that crosses a multiple of this many leaves is sealed even if the leader did not request it.
const SEAL_EVERY_LEAVES: u64 = 65_536;

/// Reads a leaf of an earlier entry. `Ok(None)` if the ledger wrote it.
pub(crate) type ReadOriginal<'a> = &'a mut dyn FnMut(LeafIndex) -> Result<Option<Original>, Unreadable>;

/// A leaf could not be read. The caller of [`apply`] knows why.
pub(crate) struct Unreadable;

struct BatchRun<'a> {
    ledger: &'a mut Ledger,
    read: ReadOriginal<'a>,
    log_index: LogIndex,
    applied: Applied,
    located: admission::LastLocated,
}

pub(crate) fn apply<'a>(
    ledger: &'a mut Ledger,
    at: EntryPosition,
    batch: &VerifiedBatch,
    read: ReadOriginal<'a>,
) -> Result<Applied, Halt> {
    let EntryPosition { log_index, raft_term } = at;
    let known = ledger.rules().version();
    let needed = ledger.state.head.rules;
    if needed > known {
        return Err(Halt::UnknownRules { log_index, needed, known });
    }

    // This refuses a state that an earlier fault left half changed.
    ledger.state.settle(log_index)?;

    let mut run = BatchRun::new(ledger, log_index, read);
    match &batch.content {
        Err(error) => run.alarm(Alarm::NoBatch { log_index, error: *error }),
        Ok((header, _)) if header.ledger_id != run.ledger.ledger_id() => {
            run.alarm(Alarm::OtherLedger { log_index, found: header.ledger_id });
        }
        Ok((header, parts)) => {
            run.begin(header, raft_term);

            let records = parts.iter().flat_map(VerifiedPart::records);
            run.applied.leaves.reserve(records.clone().count());
            run.ledger.state.prefetch(records);

            for (part, content) in (0..).zip(parts) {
                let outcome = match &content.0 {
                    VerifiedContent::Admission(admission) => {
                        PartOutcome::Admission(run.admission(part, admission)?)
                    }
                    VerifiedContent::Derived(statement) => {
                        PartOutcome::Derived(run.snapshot_statement(part, statement))
                    }
                };
                run.applied.parts.push(outcome);
            }

            run.hash_contents();
            run.end(header);
        }
    }

    run.ledger.state.head.log_index = log_index;
    run.ledger.state.head.raft_term = raft_term;
    Ok(run.applied)
}

impl<'a> BatchRun<'a> {
    fn new(ledger: &'a mut Ledger, log_index: LogIndex, read: ReadOriginal<'a>) -> Self {
        let head = &ledger.state.head;
        let applied = Applied {
            accepted_at: head.accepted_at,
            leaves: Vec::new(),
            admissions: Vec::new(),
            parts: Vec::new(),
            seal: false,
            derive: false,
            size: head.size,
            members_changed: false,
            alarms: Vec::new(),
        };

        Self { ledger, read, log_index, applied, located: admission::LastLocated::default() }
    }

    fn alarm(&mut self, alarm: Alarm) {
        self.applied.alarms.push(alarm);
    }

    /// The earlier record that judging this one needs. If it cannot be read, it seems absent, and the state fails.
    fn original(&mut self, judged: &v1::Record) -> Option<Original> {
        let state = &self.ledger.state;
        let leaf = needed_original(state, state.head.rules, judged)?;

        // The size in `applied` is still that before this batch.
        if let Some(position) = leaf.0.checked_sub(self.applied.size.0) {
            let own = self.applied.leaves.get(usize::try_from(position).ok()?)?;
            let is_submitted = own.stub.submitter.0 != 0;
            let record = record::decode(&own.record, None).ok().filter(|_| is_submitted)?;
            return Some(Original { stub: own.stub, record: Some(record) });
        }

        let is_lost = |original: &Original| {
            original.record.is_none() && !state.is_expired(&original.stub, self.applied.accepted_at)
        };
        match (self.read)(leaf) {
            Ok(original) if !original.as_ref().is_some_and(is_lost) => original,
            Ok(_) | Err(Unreadable) => {
                state.abandon(format!("leaf {leaf} could not be read for its correction"));
                None
            }
        }
    }

    fn begin(&mut self, header: &BatchHeader, raft_term: RaftTerm) {
        let state = &mut self.ledger.state;
        let in_force = state.head.rules;
        state.head.accepted_at = state.head.accepted_at.max(header.proposed_at);
        state.requests.expire(state.head.accepted_at);
        state.expire_streams();
        self.applied.accepted_at = state.head.accepted_at;
        if header.rules != in_force {
            let log_index = self.log_index;
            let named = header.rules;
            self.alarm(Alarm::RulesDiffer { log_index, raft_term, named, in_force });
        }
    }

    /// Starts a pending epoch or rules version, and decides whether the members sign here.
    fn end(&mut self, header: &BatchHeader) {
        let state = &mut self.ledger.state;
        let TreeSize(size) = state.head.size;

        if let Some(mut members) = state.next_members.take() {
            members.from = TreeSize(size);
            state.begin_epoch(members);
            self.applied.members_changed = true;
        }
        if let Some(rules) = state.next_rules.take() {
            state.head.rules = rules;
        }

        let crosses = self.applied.size.0 / SEAL_EVERY_LEAVES != size / SEAL_EVERY_LEAVES;
        self.applied.seal |= header.seal != SealMark::None || crosses;
        self.applied.derive = header.seal == SealMark::Derive;
        self.applied.size = TreeSize(size);
    }
}
