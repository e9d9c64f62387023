//! Plans the past terms that are listed after a later one was recorded, and finds what the ledger still lacks.

use muniment_core::UnixMillis;
use muniment_core::limits::FUTURE_MS;
use muniment_core::v1::Time;
use muniment_state_machine::state::period::Period;

use super::Comparison;
use crate::licences::fact::{Fact, PLANNED};
use crate::licences::listing::{ListedTerm, Listing};
use crate::licences::plan::Outcome;
use crate::licences::recorded::Term;

impl Comparison<'_> {
    /// Call this when the live terms are planned.
    pub(super) fn add_late_terms(&mut self, listing: &Listing<'_>, outcomes: &mut [Outcome]) {
        for (past, time) in self.past_times(listing) {
            let planned = self.records.len();

            let starts_own_term =
                !self.has_holders_in(past, &time) && self.starts().all(|start| start != time.from);
            if starts_own_term {
                self.add_late_term(past, &self.until_next_start(&time));
            }
            for gap in self.gaps(past, &time) {
                self.add_late_term(past, &gap);
            }

            if self.records.len() > planned {
                for (_, entry) in &past.holders {
                    outcomes[entry.index] = Outcome::Appended;
                }
            }
        }
    }

    /// The file and line of each term that the ledger cannot take. Call this when all records are planned.
    pub(super) fn unrecorded_rows(&self, listing: &Listing<'_>) -> Vec<String> {
        let Some(current) = listing.live.first() else { return Vec::new() };
        let mut rows = Vec::new();

        for (past, time) in self.past_times(listing) {
            if !self.gaps(past, &time).is_empty() || !self.has_holders_in(past, &time) {
                rows.push(past.head.row.origin.to_string());
            }
        }
        rows.dedup();

        let elapsed = Period { from: current.head.valid.from, until: current.head.valid.until.min(self.now) };
        if !current.is_revoked() && !uncovered(&elapsed, self.licence.terms_with_past()).is_empty() {
            rows.push(current.head.row.origin.to_string());
        }

        rows
    }

    /// The times in which each superseded term was in force.
    fn past_times<'a, 'b>(&self, listing: &'a Listing<'b>) -> Vec<(&'a ListedTerm<'b>, Period)> {
        let successors = listing.past.iter().skip(1).chain(listing.live.first());
        let mut times = Vec::new();

        for (past, next) in listing.past.iter().zip(successors) {
            let Period { from, until } = past.head.valid;
            let revocations =
                self.licence.terms.iter().filter_map(revoked_from).filter(|revoked| *revoked > from);
            let time = Period { from, until: revocations.fold(until.min(next.head.valid.from), Ord::min) };

            let ended = past.end.iter().filter(|_| !past.has_undated_end()).map(|end| &end.period);
            times.extend(without(&time, ended.collect()).into_iter().map(|part| (past, part)));
        }
        times
    }

    fn add_late_term(&mut self, past: &ListedTerm<'_>, valid: &Period) {
        // If the next term had not begun by the ledger's clock, the issue would drop it.
        let surely_past = UnixMillis(self.now.0.saturating_sub(FUTURE_MS));
        let follows =
            |next: &Fact| (valid.until..=surely_past.max(next.accepted_at)).contains(&next.period.from);
        let is_followed = self.licence.terms.iter().flat_map(Term::conditions).any(follows);
        let has_room = !self.starts().any(|start| valid.contains(start));
        if !past.may_be_issued() || !is_followed || !has_room {
            return;
        }

        // The tag key of its own year may be destroyed.
        let dated_now = |_| self.issues(past, valid, Some(Time::at(self.now)));
        let Ok(issues) = self.issues(past, valid, None).or_else(dated_now) else { return };

        for issue in issues {
            if let Some(fact) = self.registry.fact(&issue, self.import.rules, PLANNED) {
                self.licence.add_past(fact);
            }
            self.records.push(issue);
        }
    }

    fn starts(&self) -> impl Iterator<Item = UnixMillis> {
        self.licence.terms_with_past().flat_map(Term::conditions).map(|fact| fact.period.from)
    }

    fn until_next_start(&self, time: &Period) -> Period {
        let later = self.starts().filter(|start| *start > time.from);
        Period { from: time.from, until: later.fold(time.until, Ord::min) }
    }

    /// The parts of a past term's time that no recorded term covers.
    fn gaps(&self, past: &ListedTerm<'_>, time: &Period) -> Vec<Period> {
        let start = past.head.valid.from;
        let is_reinstated = |term: &Term| {
            let was_revoked =
                term.latest_start() < start && revoked_from(term).is_some_and(|from| from <= start);
            was_revoked && !past.has_undated_revocation()
        };

        uncovered(time, self.licence.terms_with_past().filter(|term| !is_reinstated(term)))
    }

    fn has_holders_in(&self, listed: &ListedTerm<'_>, time: &Period) -> bool {
        let overlaps = |term: &&Term| term.conditions().any(|fact| fact.period.overlap(time).is_some());
        self.licence.terms_with_past().filter(overlaps).any(|term| !self.has_other_holders(listed, term))
    }
}

/// When a term's recorded revocation took effect.
fn revoked_from(term: &Term) -> Option<UnixMillis> {
    let revocation = term.ends.revocation.as_ref().filter(|revocation| !revocation.is_planned())?;
    Some(revocation.period.from.max(revocation.accepted_at))
}

fn uncovered<'a>(time: &Period, terms: impl Iterator<Item = &'a Term>) -> Vec<Period> {
    without(time, terms.flat_map(Term::conditions).map(|fact| &fact.period).collect())
}

/// The parts of a time that are in none of some periods.
fn without(time: &Period, mut periods: Vec<&Period>) -> Vec<Period> {
    periods.sort_by_key(|period| period.from);

    let mut parts = Vec::new();
    let mut from = time.from;
    for period in periods {
        parts.extend(time.overlap(&Period { from, until: period.from }));
        from = from.max(period.until);
    }

    parts.extend(time.overlap(&Period { from, until: time.until }));
    parts
}
