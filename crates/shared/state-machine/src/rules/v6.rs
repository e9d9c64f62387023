//! Rules version 6: version 5, in which a served use takes at least one row from a quota, and a licence raises
//! flags only if its issuer's name has an owner.
//!
//! The earlier versions' code for quotas and licences makes both distinctions. Checks also apply [`unstated`],
//! quotas count a [`late_citation`], and the state keeps the [`changes`] that conditions are judged by. It stores nothing
//! for a [`small`] access, and a majority can adopt a [`floor`].

pub(super) mod changes;
mod floor;
mod late_citation;
mod rebuild;
mod small;
pub(super) mod unstated;

use muniment_core::founding::Founding;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, LeafIndex, RulesVersion, Verdict, retention, v1};

use super::Rechecked;
use super::v4::edit::{Edit, Target};
use super::v5::V5;
use crate::judge::{Accepted, Candidate, Effects, Judgement, Original, Rules};
use crate::state::LedgerState;
use crate::state::counted::{CountedReport, UncountedReport};

/// The flags of misuse, A01 to A11.
const MISUSE: Verdict = Rechecked::FLAGS.with(Flag::A09).with(Flag::A10);

/// Rules version 6.
#[derive(Clone, Debug)]
pub struct V6(V5);

impl V6 {
    /// The rules for the ledger of a founding file.
    #[must_use]
    pub fn new(founding: &Founding) -> Self {
        Self(V5::new(founding))
    }

    fn judge_once(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
        let mut accepted = self.0.judge(state, candidate)?;

        match candidate.body {
            Body::Corrected(body) => {
                _ = late_citation::correct(state, candidate, body, &mut accepted.effects);
                _ = link(state, candidate, body, &mut accepted.effects);
            }
            _ => late_citation::keep(state, candidate, &mut accepted),
        }

        small::note(state, candidate, &mut accepted.effects);
        changes::note(state, candidate, &mut accepted.effects);
        Ok(accepted)
    }
}

impl Rules for V6 {
    fn version(&self) -> RulesVersion {
        RulesVersion::UNSTATED_LIMITS
    }

    fn rebuild(
        &self,
        state: &LedgerState,
        candidate: &Candidate<'_>,
        original: Option<&Original>,
    ) -> Effects {
        rebuild::rebuild(state, candidate, original)
    }

    fn judge(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
        if retention::is_proposal(candidate.body) {
            return floor::judge(state, candidate);
        }

        if small::is_small(state, candidate) {
            let accepted = self.judge_once(state, &Candidate { is_small: true, ..candidate.clone() })?;
            if !must_be_stored(&accepted) {
                return Ok(accepted);
            }
        }

        self.judge_once(state, candidate)
    }
}

/// Lets any correction of a kept report be corrected in turn.
fn link(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    corrected: &v1::Corrected,
    effects: &mut Effects,
) -> Option<()> {
    let target = Target::of(state, candidate.submitter, corrected)?;
    let key = (candidate.submitter, target.leaf);

    let uncounted = || state.get::<UncountedReport>(&key).map(|kept| &kept.report);
    let report = state.get::<CountedReport>(&key).or_else(uncounted)?;

    Edit::new(corrected, target, report).link(candidate, effects);
    Some(())
}

/// A report of misuse must be recognised whenever it is repeated. So must one that a correction may bring under a quota.
fn must_be_stored(accepted: &Accepted) -> bool {
    accepted.verdict.0 & MISUSE.0 != 0 || late_citation::is_kept(&accepted.effects)
}

/// The earlier leaf whose record is needed to judge a record under these rules: the report that a correction is about.
pub(crate) fn needed_original(
    state: &LedgerState,
    rules: RulesVersion,
    record: &v1::Record,
) -> Option<LeafIndex> {
    let Some(Body::Corrected(corrected)) = &record.body else { return None };
    if rules < RulesVersion::SMALL_ACCESSES {
        return None;
    }

    let target = Target::of(state, BureauNumber(record.submitter), corrected)?;
    Some(target.leaf).filter(|leaf| *leaf < state.head.size.next_leaf())
}
