//! Terms that are recorded after a later one has begun. They add their own validity, and change no other term.

use muniment_core::{UnixMillis, v1};

use super::timeline::Timeline;
use crate::judge::Candidate;
use crate::rules::v2::licence::is_in_force;
use crate::state::entities::Licence;
use crate::state::licence_terms::PastIssue;
use crate::state::period::Period;

/// Whether an issue is that of a past term. `starts` are those of each validity that its bureau's other terms have
/// had, in the order of their records.
#[must_use]
pub fn is_past_term(valid: &Period, accepted_at: UnixMillis, starts: &[UnixMillis]) -> bool {
    let has_ended = valid.until <= accepted_at;
    let is_followed = starts.iter().any(|start| valid.from < *start && *start <= accepted_at);
    let may_add_holder = starts.last() == Some(&valid.from);

    has_ended && is_followed && !may_add_holder
}

impl Timeline {
    /// `None` unless the issue is that of a past term.
    pub(in crate::rules) fn past_issue(
        &self,
        candidate: &Candidate<'_>,
        body: &v1::LicenceIssued,
    ) -> Option<PastIssue> {
        let issue = PastIssue {
            leaf: candidate.leaf,
            valid: Period::of(body.valid.as_ref()),
            consent_required: body.consent_required,
            holder: body.holder_tag.as_slice().try_into().ok()?,
        };
        is_past_term(&issue.valid, candidate.accepted_at, &self.own_starts(candidate)).then_some(issue)
    }

    /// Whether a past term ends before the next one starts, and repeats no issue.
    pub(super) fn has_room_for(&self, candidate: &Candidate<'_>, issue: &PastIssue) -> bool {
        let is_joint = |other: &PastIssue| {
            other.valid == issue.valid
                && other.consent_required == issue.consent_required
                && other.holder != issue.holder
        };
        let past_starts = self.past.iter().filter(|other| !is_joint(other)).map(|other| other.valid.from);

        !past_starts.chain(self.own_starts(candidate)).any(|start| issue.valid.contains(start))
    }

    fn own_starts(&self, candidate: &Candidate<'_>) -> Vec<UnixMillis> {
        let own = self.terms().filter(|term| term.licence.submitter == candidate.submitter);
        own.flat_map(|term| &term.history).map(|conditions| conditions.valid.from).collect()
    }

    /// The past terms that were in force at some instant of a claimed time.
    pub(super) fn past_in_force(&self, occurred: &Period) -> impl Iterator<Item = &PastIssue> {
        self.past.iter().filter(move |issue| {
            let Some(instants) = occurred.overlap(&issue.valid) else { return false };

            // The suspensions and the revocation of its time were recorded for the term before it.
            let before = &self.term_at(issue.valid.from).licence;
            let revoked_from = before.revoked_from.filter(|from| *from > issue.valid.from);
            is_in_force(&Licence { revoked_from, ..before.clone() }, &instants)
        })
    }
}
