//! A grant or a licence over time, as its author's decisions and open corrections have stated it.
//!
//! The ledger's rules ignore corrections, and know nothing that is recorded after a use. Findings look at both.

use muniment_client::LedgerRecord;
use muniment_core::limits::FUTURE_MS;
use muniment_core::v1::Record;
use muniment_core::{LeafIndex, Stub, UnixMillis};
use muniment_reader::corrections::Correction;
use muniment_state_machine::state::period::Period;

use crate::context::Context;
use crate::finding::LatePaperwork;

/// A decision with its leaf and stub.
pub(crate) type Decision = (LeafIndex, Stub, Record);

/// The terms after one decision or correction.
#[derive(Debug)]
pub(crate) struct Edition<T> {
    pub(crate) leaf: LeafIndex,
    submitter: u32,
    accepted_at: UnixMillis,
    /// Whether its record is a decision from before the ledger, which cannot have been entered at once.
    is_historic: bool,
    /// Whether it includes any correction, and so differs from what the rules know.
    pub(crate) is_corrected: bool,
    pub(crate) terms: T,
}

/// All editions, oldest first.
#[derive(Debug)]
pub(crate) struct Editions<T>(Vec<Edition<T>>);

impl<T> Editions<T> {
    /// `decisions` must be in the order of their leaves. `terms_of` gets each list of decisions so far, as corrected
    /// so far. If the last of them is all that is new, it also gets the previous terms.
    ///
    /// `name` is the grantor or issuer. A bureau that has lost it can no longer correct what it decided.
    pub(crate) fn of(
        decisions: &[&LedgerRecord],
        name: &str,
        context: &Context,
        terms_of: impl Fn(&[Decision], Option<&T>) -> Option<T>,
    ) -> Self {
        let counts = |correction: &&Correction| {
            let owner = context.owners.names_at(correction.leaf).owner(name);
            !correction.is_hidden && owner.is_none_or(|owner| owner == correction.submitter)
        };

        let mut steps = Vec::new();
        for decision in decisions {
            let open = context.corrections.of(decision).filter(counts);
            steps.push((decision.leaf, decision, None));
            steps.extend(open.map(|correction| (correction.leaf, decision, Some(correction))));
        }
        steps.sort_unstable_by_key(|(leaf, ..)| *leaf);

        let mut known: Vec<Decision> = Vec::new();
        let mut editions: Vec<Edition<T>> = Vec::new();
        let mut is_corrected = false;

        for (leaf, decision, correction) in steps {
            let terms = if let Some(correction) = correction {
                let target = known.iter_mut().find(|(leaf, ..)| *leaf == decision.leaf);
                let Some((.., record)) = target else { continue };
                let Some(corrected) = correction.applied_to(decision, record) else { continue };

                *record = corrected;
                is_corrected = true;
                terms_of(&known, None)
            } else {
                let Some(record) = &decision.record else { continue };

                known.push((leaf, decision.stub, record.clone()));
                terms_of(&known, editions.last().map(|previous| &previous.terms))
            };

            let submitter = decision.stub.submitter.0;
            let accepted_at =
                correction.map_or(decision.stub.accepted_at, |correction| correction.accepted_at);
            let is_historic = decision.stub.historic && correction.is_none();
            editions.extend(terms.map(|terms| Edition {
                leaf,
                submitter,
                accepted_at,
                is_historic,
                is_corrected,
                terms,
            }));
        }
        Self(editions)
    }

    /// Each edition, with the time at which the next was recorded.
    pub(crate) fn with_ends(&self) -> impl Iterator<Item = (&Edition<T>, UnixMillis)> {
        let ends = self.0.iter().skip(1).map(|next| next.accepted_at);
        self.0.iter().zip(ends.chain([Period::ALWAYS.until]))
    }

    /// The edition that was current when a use began, and all later ones. `report` is the use's leaf.
    ///
    /// Any of them can cover the use. So a later record can clear it, but can never take its cover away.
    pub(crate) fn since(&self, report: LeafIndex, used: &Record) -> &[Edition<T>] {
        let began = Period::claimed(used.occurred_at.as_ref()).from;
        let earlier = self.0.partition_point(|edition| edition.leaf < report && edition.accepted_at <= began);
        &self.0[earlier.saturating_sub(1)..]
    }
}

impl<T> Edition<T> {
    /// Whether it was recorded in time for a use. As for flag A04, a historic use is expected to be older than its
    /// grant's record.
    pub(crate) fn is_in_time(&self, report: LeafIndex, used: &Record) -> bool {
        self.leaf < report && (used.historic || !self.is_after(used))
    }

    /// `None` if it was recorded in time. `is_restated` says whether the use's time or object was corrected.
    ///
    /// A reporter chooses the time that it claims, and can fit it to an edition that it has read. So the delay is 0,
    /// unless the report was there first, or the edition's own submitter reports a use that it reaches back to without
    /// being historic.
    pub(crate) fn late_for(
        &self,
        report: &LedgerRecord,
        used: &Record,
        is_restated: bool,
    ) -> Option<LatePaperwork> {
        if self.is_in_time(report.leaf, used) {
            return None;
        }

        let was_awaited = report.leaf < self.leaf && !is_restated;
        let is_backdated = self.is_after(used) && !self.is_historic;
        let is_admitted = is_backdated && report.stub.submitter.0 == self.submitter;

        let due_at = if was_awaited || is_admitted { last_instant(used) } else { self.accepted_at };
        Some(LatePaperwork::new(self.leaf, self.submitter, self.accepted_at, due_at))
    }

    /// Whether it was recorded after a use, by more than clocks may differ.
    fn is_after(&self, used: &Record) -> bool {
        self.accepted_at.0 > last_instant(used).0.saturating_add(FUTURE_MS)
    }
}

fn last_instant(used: &Record) -> UnixMillis {
    UnixMillis(Period::claimed(used.occurred_at.as_ref()).until.0.saturating_sub(1))
}
