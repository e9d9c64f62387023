//! What each accepted decision does to a licence's terms. The state machine and the replay share this code.

use std::iter::once;

use muniment_core::{RulesVersion, UnixMillis, v1};

use crate::judge::Candidate;
use crate::rules::v1::licence::{as_issued, suspend};
use crate::rules::v2::licence::conditions_from;
use crate::state::licence_terms::{LicenceTerm, PastIssue};
use crate::state::period::Period;

/// The [`LicenceTerm::superseded_from`] of a dropped term. It is kept so that its leaves belong to no other term.
const DROPPED: UnixMillis = UnixMillis(0);

/// All terms of a licence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::rules) struct Timeline {
    /// Oldest first.
    pub(in crate::rules) earlier: Vec<LicenceTerm>,
    pub(in crate::rules) newest: LicenceTerm,
    pub(in crate::rules) past: Vec<PastIssue>,
    /// When the first issue was accepted, or 0 if that is unknown.
    pub(in crate::rules) known_since: UnixMillis,
}

impl LicenceTerm {
    fn issued(candidate: &Candidate<'_>, body: &v1::LicenceIssued) -> Self {
        Self {
            issue: Some(candidate.leaf),
            licence: as_issued(candidate, body),
            history: vec![conditions_from(UnixMillis(0), body.valid, body.consent_required)],
            superseded_from: Period::ALWAYS.until,
        }
    }

    /// The start that its issue stated, or the last change before it began. It was never in force until then.
    pub(in crate::rules) fn start(&self) -> UnixMillis {
        self.history.iter().fold(Period::ALWAYS.until, |start, conditions| {
            if conditions.from < start { conditions.valid.from } else { start }
        })
    }

    /// A further term must start after this, unless it drops this one.
    pub(in crate::rules) fn latest_start(&self) -> UnixMillis {
        // Nothing can change a revoked term, so a validity in the far future would block the number for good.
        let is_revoked = self.licence.revoked_from.is_some();
        if is_revoked { self.start() } else { self.start().max(self.licence.valid.from) }
    }

    /// The present, or the end of its former validity if it was changed at this instant.
    fn relied_on_until(&self, now: UnixMillis) -> UnixMillis {
        let is_just_changed = self.history.last().is_some_and(|conditions| conditions.from == now);
        let former = self.history.iter().filter(|conditions| conditions.from < now);

        former.map(|conditions| conditions.valid.until).max().filter(|_| is_just_changed).unwrap_or(now)
    }

    pub(in crate::rules) fn is_dropped(&self) -> bool {
        self.superseded_from == DROPPED
    }

    /// Whether an issue states this term's current validity and consent rule, as that of a joint holder does.
    pub(in crate::rules) fn is_restated_by(&self, body: &v1::LicenceIssued) -> bool {
        self.licence.valid == Period::of(body.valid.as_ref())
            && self.licence.consent_required == body.consent_required
    }
}

impl Timeline {
    pub(in crate::rules) fn issued(candidate: &Candidate<'_>, body: &v1::LicenceIssued) -> Self {
        Self::of_one(LicenceTerm::issued(candidate, body), candidate.accepted_at)
    }

    pub(in crate::rules) const fn of_one(newest: LicenceTerm, known_since: UnixMillis) -> Self {
        Self { earlier: Vec::new(), newest, past: Vec::new(), known_since }
    }

    /// Oldest first, without the dropped ones.
    pub(in crate::rules) fn terms(&self) -> impl Iterator<Item = &LicenceTerm> {
        self.recorded_terms().filter(|term| !term.is_dropped())
    }

    /// The term that the newest follows.
    pub(in crate::rules) fn previous(&self) -> Option<&LicenceTerm> {
        self.earlier.iter().rfind(|term| !term.is_dropped())
    }

    /// In the order of their leaves, with the dropped ones.
    pub(in crate::rules) fn recorded_terms(&self) -> impl Iterator<Item = &LicenceTerm> {
        self.earlier.iter().chain(once(&self.newest))
    }

    fn terms_mut(&mut self) -> impl Iterator<Item = &mut LicenceTerm> {
        self.earlier.iter_mut().chain(once(&mut self.newest))
    }

    /// The last term that has started at a time, or else the first.
    pub(in crate::rules) fn term_at(&self, at: UnixMillis) -> &LicenceTerm {
        let first = self.terms().next().unwrap_or(&self.newest);
        self.terms().filter(|term| term.start() <= at).last().unwrap_or(first)
    }

    /// Drops the terms that start later than the new one, unless they have begun.
    pub(in crate::rules) fn begin_term(&mut self, candidate: &Candidate<'_>, body: &v1::LicenceIssued) {
        let previous = std::mem::replace(&mut self.newest, LicenceTerm::issued(candidate, body));
        self.earlier.push(previous);

        let takes_over = self.newest.start().max(candidate.accepted_at);
        for term in self.earlier.iter_mut().filter(|term| term.start() > takes_over) {
            term.superseded_from = DROPPED;
        }
        self.supersede_previous(candidate);
    }

    /// The previous term counts at least until this record's acceptance, since it may have been relied on.
    fn supersede_previous(&mut self, candidate: &Candidate<'_>) {
        if let Some(previous) = self.earlier.iter_mut().rfind(|term| !term.is_dropped()) {
            previous.superseded_from = self.newest.start().max(candidate.accepted_at);
        }
    }

    /// Replaces the newest term's validity and consent rule. If it has not begun, that moves its start.
    pub(in crate::rules) fn change(&mut self, candidate: &Candidate<'_>, body: &v1::LicenceChanged) {
        let is_announced = candidate.accepted_at < self.newest.start();
        let conditions = conditions_from(candidate.accepted_at, body.valid, body.consent_required);

        self.newest.licence.valid = conditions.valid.clone();
        self.newest.licence.consent_required = conditions.consent_required;
        self.newest.history.push(conditions);

        if is_announced {
            self.supersede_previous(candidate);
        }
    }

    /// Suspends every term that still counts. In the others, it can only shorten a suspension.
    pub(in crate::rules) fn suspend(
        &mut self,
        rules: RulesVersion,
        candidate: &Candidate<'_>,
        body: &v1::LicenceSuspended,
    ) {
        let start = Period::of(body.period.as_ref()).from;
        let earliest_ends = self.earliest_ends(rules, candidate);

        for (term, earliest) in self.terms_mut().zip(earliest_ends) {
            let still_counts = earliest < term.superseded_from;
            let has_same_start = term.licence.suspensions.iter().any(|known| known.period.from == start);
            if still_counts || has_same_start {
                let as_if_accepted = Candidate { accepted_at: earliest, ..candidate.clone() };
                suspend(&mut term.licence, rules, &as_if_accepted, body);
            }
        }
    }

    /// Revokes every term that is not revoked by then.
    pub(in crate::rules) fn revoke(
        &mut self,
        rules: RulesVersion,
        candidate: &Candidate<'_>,
        body: &v1::LicenceRevoked,
    ) {
        let earliest_ends = self.earliest_ends(rules, candidate);

        for (term, earliest) in self.terms_mut().zip(earliest_ends) {
            let from = earliest.max(UnixMillis(body.effective_ms));
            term.licence.revoked_from = Some(term.licence.revoked_from.map_or(from, |known| known.min(from)));
        }
    }

    /// For each recorded term, the earliest time from which this suspension or revocation can count.
    ///
    /// That is normally its acceptance. But nobody has relied on a renewal that is accepted at the same instant, so
    /// there it counts from its claimed time. Otherwise the pair would excuse the uses since then.
    fn earliest_ends(&self, rules: RulesVersion, candidate: &Candidate<'_>) -> Vec<UnixMillis> {
        let now = candidate.accepted_at;
        // The uses of an unknown licence had no flag, and must not get one.
        let may_reach_back = rules >= RulesVersion::LICENCE_TERMS && self.known_since < now;
        let claimed = if may_reach_back { candidate.occurred.from } else { now };

        let mut earliest_ends = Vec::new();
        let mut is_new = false;
        for term in self.recorded_terms() {
            let relied_on_until = if is_new { UnixMillis(0) } else { term.relied_on_until(now) };
            earliest_ends.push(claimed.max(relied_on_until).min(now));

            if !term.is_dropped() {
                is_new = term.superseded_from == now;
            }
        }
        earliest_ends
    }
}
