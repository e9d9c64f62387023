//! A grant or a licence over time, as its author's decisions and open corrections have stated it.
//!
//! The ledger's rules ignore corrections, and know nothing that is recorded after a use. Findings look at both.

use muniment_client::LedgerRecord;
use muniment_core::limits::FUTURE_MS;
use muniment_core::v1::Record;
use muniment_core::{LeafIndex, Stub, UnixMillis};
use muniment_ledger::state::period::Period;

use crate::corrections::Corrections;
use crate::finding::LatePaperwork;

/// A decision with its leaf and stub.
pub(crate) type Decision = (LeafIndex, Stub, Record);

/// The terms after one decision or correction.
#[derive(Debug)]
pub(crate) struct Edition<T> {
    pub(crate) leaf: LeafIndex,
    submitter: u32,
    accepted_at: UnixMillis,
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
    pub(crate) fn of(
        decisions: &[&LedgerRecord],
        corrections: &Corrections,
        terms_of: impl Fn(&[Decision], Option<&T>) -> Option<T>,
    ) -> Self {
        let mut steps = Vec::new();
        for decision in decisions {
            let open = corrections.of(decision).filter(|correction| !correction.is_hidden);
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
            editions.extend(terms.map(|terms| Edition { leaf, submitter, accepted_at, is_corrected, terms }));
        }
        Self(editions)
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
    /// `None` if it was recorded in time for a use. As for flag A04, clocks may differ, and a historic use is
    /// expected to be older than its grant's record.
    pub(crate) fn late_for(&self, report: LeafIndex, used: &Record) -> Option<LatePaperwork> {
        let Period { from, until } = Period::claimed(used.occurred_at.as_ref());
        let is_after_use = !used.historic && self.accepted_at.0 >= until.0.saturating_add(FUTURE_MS);

        let is_late = is_after_use || self.leaf > report;
        is_late.then(|| LatePaperwork::new(self.leaf, self.submitter, self.accepted_at, from))
    }
}
