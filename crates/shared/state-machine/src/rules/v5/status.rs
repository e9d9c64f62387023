//! Whether a licence could be relied on at a time: its status, and the flags L01 and L02.

use muniment_core::{Flag, RulesVersion, UnixMillis, Verdict, v1};

use super::timeline::Timeline;
use crate::rules::v2::licence::{is_in_force, judge};
use crate::state::entities::Licence;
use crate::state::licence_terms::LicenceTerm;
use crate::state::period::Period;

/// Whether a licence is in force. If several of these apply, the first counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LicenceStatus {
    /// It is in force.
    Valid,
    /// It is revoked.
    Revoked,
    /// It is suspended, and would otherwise be valid.
    Suspended,
    /// Its validity has ended.
    Expired,
    /// Its validity has not begun.
    NotYetValid,
    /// Its issuer has not recorded it, or the issuer's name has no owner.
    Unknown,
}

impl LicenceStatus {
    fn of(licence: &Licence, valid: &Period, instants: &Period) -> Self {
        let is_revoked = licence.revoked_from.is_some_and(|from| from < instants.until);

        match instants.overlap(valid) {
            Some(covered) if is_in_force(licence, &covered) => Self::Valid,
            _ if is_revoked => Self::Revoked,
            Some(_) => Self::Suspended,
            None if valid.until <= instants.from => Self::Expired,
            None => Self::NotYetValid,
        }
    }
}

impl LicenceTerm {
    /// The status and the consent rule under each of its conditions that count at a claimed time. Conditions
    /// count for all time until they are replaced, because a renewal is often recorded after it began.
    fn statuses(&self, occurred: &Period) -> impl Iterator<Item = (LicenceStatus, bool)> {
        let ends = self.history.iter().skip(1).map(|next| next.from).chain([self.superseded_from]);

        self.history.iter().zip(ends).filter_map(move |(conditions, until)| {
            let instants = occurred.overlap(&Period { from: UnixMillis(0), until })?;
            let status = LicenceStatus::of(&self.licence, &conditions.valid, &instants);
            Some((status, conditions.consent_required))
        })
    }

    /// The status at instants whose conditions version 1 did not keep, if it had been valid then.
    fn status_before_history(&self, occurred: &Period) -> Option<LicenceStatus> {
        let instants =
            occurred.overlap(&Period { from: UnixMillis(0), until: self.history.first()?.from })?;
        Some(LicenceStatus::of(&self.licence, &Period::ALWAYS, &instants))
    }
}

impl Timeline {
    /// Valid if any term is in force at any instant of the claimed time.
    pub(in crate::rules) fn status(&self, occurred: &Period) -> LicenceStatus {
        let mut statuses = self.terms().flat_map(|term| term.statuses(occurred));
        let is_valid = statuses.any(|(status, _)| status == LicenceStatus::Valid)
            || self.past_in_force(occurred).next().is_some();

        if is_valid { LicenceStatus::Valid } else { self.why_not_valid(occurred) }
    }

    /// The reason that the term of that time gives.
    pub(in crate::rules) fn why_not_valid(&self, occurred: &Period) -> LicenceStatus {
        let term = self.term_at(occurred.from);
        let follows_past_term = self.past.iter().any(|issue| issue.valid.until <= occurred.from);
        if follows_past_term && occurred.until <= term.start() {
            return LicenceStatus::Expired;
        }

        let statuses = term.statuses(occurred).map(|(status, _)| status);
        statuses.filter(|status| *status != LicenceStatus::Valid).min().unwrap_or(LicenceStatus::Expired)
    }

    /// L01 and L02, by the conditions that are best for the use. Being in force comes before needing no consent.
    pub(in crate::rules) fn judge(
        &self,
        rules: RulesVersion,
        occurred: &Period,
        body: &v1::LicenceUsed,
    ) -> Verdict {
        if rules < RulesVersion::LICENCE_TERMS {
            return judge((&self.newest.licence, &self.newest.history), rules, occurred, body);
        }

        let first = self.earlier.first().unwrap_or(&self.newest);
        let before_history = first.status_before_history(occurred).map(|status| (status, false));
        let past = self.past_in_force(occurred).map(|issue| (LicenceStatus::Valid, issue.consent_required));
        let statuses =
            self.terms().flat_map(|term| term.statuses(occurred)).chain(before_history).chain(past);
        let best =
            statuses.map(|(status, needs_consent)| (status != LicenceStatus::Valid, needs_consent)).min();
        let (is_invalid, needs_consent) = best.unwrap_or_default();

        let mut verdict = Verdict::NONE;
        if is_invalid {
            verdict.raise(Flag::L01);
        }
        if needs_consent && body.consent_digest.is_empty() {
            verdict.raise(Flag::L02);
        }
        verdict
    }
}
