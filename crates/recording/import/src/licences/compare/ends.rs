//! Plans suspensions and revocations, and lifts the suspensions that the registry no longer lists.

use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Time};
use muniment_core::{Kind, UnixMillis};
use muniment_state_machine::state::period::Period;

use super::Comparison;
use super::terms::stated;
use crate::licences::conflict::Conflict;
use crate::licences::fact::Fact;
use crate::licences::listing::ListedTerm;
use crate::licences::plan::Outcome;
use crate::licences::recorded::{Ends, Term};
use crate::licences::row::End;

const LIFTED: &str = "The registry no longer lists this suspension.";

impl Comparison<'_> {
    /// Plans a row's suspension or revocation, if the recorded term with this index lacks it.
    pub(super) fn follow_end(&mut self, listed: &ListedTerm<'_>, index: usize) -> Result<(), Conflict> {
        if self.licence.ends(index).is_revoked_at(self.now) && !listed.is_revoked() {
            let is_over = listed.head.valid.until <= self.now;
            return if is_over { Ok(()) } else { Err(Conflict::Revoked) };
        }

        if self.has_lapsed(listed, index) {
            return Ok(());
        }

        let Some((mut record, end)) = listed.head.row.end.clone().zip(listed.end.as_ref()) else {
            return Ok(());
        };

        // It limits a renewal in its batch from its claimed time. Without a date, it is certain only from the export.
        let was_known = self.licence.terms.first().is_some_and(|first| !first.issue().is_planned());
        let follows_renewal = was_known && !self.records.is_empty();
        if follows_renewal && listed.has_undated_end() {
            record.occurred_at = Some(Time::at(self.export_time().min(self.now)));
        }

        self.add_end(&record, end, index).map(drop)
    }

    /// Whether a revoked row may only have expired. Some registries have one status for both, and extend such a
    /// licence later.
    pub(super) fn has_lapsed(&self, listed: &ListedTerm<'_>, index: usize) -> bool {
        let Some(term) = self.licence.terms.get(index) else { return false };
        let has_expired = listed.head.valid.until.max(term.current().period.until) <= self.now;

        has_expired && listed.has_undated_revocation() && term.ends.revocation.is_none()
    }

    /// Whether the row and the term agree on a suspension between `from` and the present. A new term from then
    /// would excuse the uses of that time, because its own suspension may count only from the export.
    pub(super) fn stays_suspended(&self, listed: &ListedTerm<'_>, term: &Term, from: UnixMillis) -> bool {
        let suspension = listed.end.as_ref().filter(|end| !end.is_revocation());
        let elapsed = suspension.and_then(|end| end.period.overlap(&Period { from, until: self.now }));
        let Some(elapsed) = elapsed else { return false };

        let is_recorded = term.ends.suspensions.iter().any(|known| known.period.overlap(&elapsed).is_some());
        is_recorded && !term.ends.is_revoked_at(self.now)
    }

    /// When the row takes over from what the term has.
    pub(super) fn handover_time(&self, listed: &ListedTerm<'_>, term: &Term) -> UnixMillis {
        let exported = self.export_time();
        if self.stays_suspended(listed, term, exported) { self.now } else { exported }
    }

    /// Plans a row of a separate list. Such a list may keep the ends of earlier terms.
    pub(super) fn follow_separate_end(&mut self, record: &Record) -> Outcome {
        let Some(end) = End::of(record) else { return Outcome::Present };
        let newest = self.licence.newest_index();
        let ends = self.licence.ends(newest);

        let is_it = |fact: &Fact| is_same(fact, &end);
        let (earlier, _) = self.licence.terms.split_at(newest);
        let start = self.licence.terms.last().map_or(UnixMillis(0), Term::listed_start);
        let precedes_term = end.period.from < start && !ends.all().any(is_it);
        let ended_earlier_term = precedes_term && earlier.iter().any(|term| term.ends.all().any(is_it));

        let is_dated = end.period.from > UnixMillis(0);
        if ended_earlier_term && is_dated {
            return Outcome::Superseded;
        }

        let may_be_earlier = ended_earlier_term || precedes_term && is_dated && start <= self.now;
        if may_be_earlier && end.is_revocation() && !ends.is_revoked_at(self.now) {
            return Outcome::Conflict(Conflict::EarlierTerm);
        }

        self.add_end(record, &end, newest).unwrap_or_else(Outcome::Conflict)
    }

    fn add_end(&mut self, record: &Record, end: &End, index: usize) -> Result<Outcome, Conflict> {
        let ends = self.licence.ends(index);
        let is_lacking = if end.is_revocation() {
            self.lacks_revocation(ends, end.period.from)?
        } else {
            self.lacks_suspension(ends, &end.period)?
        };
        if !is_lacking {
            return Ok(Outcome::Present);
        }

        let mut record = record.clone();
        match &mut record.body {
            Some(Body::LicenceSuspended(body)) => body.period = Some(stated(&end.period)),
            Some(Body::LicenceRevoked(body)) => body.effective_ms = end.period.from.0,
            _ => {}
        }
        self.write(record);

        Ok(Outcome::Appended)
    }

    fn lacks_revocation(&self, ends: &Ends, from: UnixMillis) -> Result<bool, Conflict> {
        match ends.revocation.as_ref().map(|known| known.period.from.max(self.now)) {
            Some(known) if from > known => Err(Conflict::Postponed),
            Some(known) => Ok(from.max(self.now) < known),
            None => Ok(true),
        }
    }

    fn lacks_suspension(&self, ends: &Ends, period: &Period) -> Result<bool, Conflict> {
        if ends.suspensions.iter().any(|known| known.period == *period) {
            return Ok(false);
        }

        let is_export_newer = ends.suspensions.iter().all(|known| self.precedes_export(known));

        // Only a newer export of the registry itself brings back an end that was replaced. A separate list may
        // keep its old rows.
        let may_return = is_export_newer && self.system.is_some();
        if ends.replaced_suspensions.contains(period) && !may_return {
            return Err(Conflict::SuspensionEnd);
        }

        if self.exported.is_some() && !is_export_newer { Err(Conflict::Overtaken) } else { Ok(true) }
    }

    /// Ends, at the export's time, the suspensions that no live term lists. A period cannot be empty, so a
    /// millisecond of a future one stays.
    pub(super) fn lift_unlisted(&mut self, live: &[ListedTerm<'_>]) -> Result<(), Conflict> {
        let is_in_force =
            |term: &&ListedTerm<'_>| !term.is_revoked_at(self.now) && term.head.valid.until > self.now;
        let Some(listed) = live.iter().find(is_in_force) else { return Ok(()) };

        let counting = &self.licence.terms[self.licence.current_index(self.now)..];
        let Some(current) = counting.first() else { return Ok(()) };
        let at = self.handover_time(listed, current);
        let unrevoked = counting.iter().filter(|term| !term.ends.is_revoked_at(self.now));

        let mut lifted = Vec::new();
        for suspension in unrevoked.flat_map(|term| &term.ends.suspensions) {
            let from = suspension.period.from;
            let period = Period { from, until: at.max(UnixMillis(from.0 + 1)) };

            let is_listed = live.iter().any(|term| lists_start(term, suspension));
            let is_over = suspension.period.until <= period.until;
            if is_listed || is_over || !self.would_be_listed(suspension) || lifted.contains(&period) {
                continue;
            }

            if !self.precedes_export(suspension) {
                return Err(Conflict::Suspended);
            }
            lifted.push(period);
        }

        for period in lifted {
            self.write_suspension(listed.head.record, &period, LIFTED);
        }
        Ok(())
    }

    /// Whether a recorded revocation came from a row that the export now lists beside a newer one, which has the
    /// same start.
    pub(super) fn is_superseded(&self, revocation: &Fact, listed: &ListedTerm<'_>) -> bool {
        let is_still_listed = listed.superseded_ends.iter().any(|end| is_same(revocation, end));
        is_still_listed && self.is_from_registry(revocation) && self.precedes_export(revocation)
    }

    /// Whether a row is a new term after the registry's revocation, although it starts before the continuation that
    /// was revoked.
    pub(super) fn follows_revocation(&self, listed: &ListedTerm<'_>, term: &Term, revocation: &Fact) -> bool {
        let start = listed.head.valid.from;
        let is_later = term.continues.is_some_and(|former| former < start) && revocation.period.from <= start;

        is_later && self.is_from_registry(revocation) && self.precedes_export(revocation)
    }

    /// A new term starts free of the recorded ends, so the registry must have known of them.
    pub(super) fn check_renewal_may_clear(
        &self,
        listed: &ListedTerm<'_>,
        ends: &Ends,
    ) -> Result<(), Conflict> {
        self.check_clearing(listed, ends, |end| {
            let ended_earlier_term = self.is_from_registry(end) && end.period.from <= listed.head.valid.from;
            ended_earlier_term || self.precedes_export(end)
        })
    }

    /// A continuation also starts free of them, but may drop only what its row could lift or supersedes, and what is
    /// written again for the `later` terms.
    pub(super) fn check_transfer_may_clear(
        &self,
        listed: &ListedTerm<'_>,
        later: &[ListedTerm<'_>],
        ends: &Ends,
    ) -> Result<(), Conflict> {
        self.check_clearing(listed, ends, |end| {
            let could_lift =
                end.kind == Kind::LicenceSuspended && self.precedes_export(end) && self.would_be_listed(end);
            let is_of_later_term =
                later.iter().filter_map(|term| term.end.as_ref()).any(|own| is_same(end, own));

            could_lift || is_of_later_term || self.is_superseded(end, listed)
        })
    }

    fn check_clearing(
        &self,
        listed: &ListedTerm<'_>,
        ends: &Ends,
        may_clear: impl Fn(&Fact) -> bool,
    ) -> Result<(), Conflict> {
        let is_over = |end: &Fact| end.period.until <= self.now.max(listed.head.valid.from);
        let is_kept = |end: &Fact| listed.end.as_ref().is_some_and(|own| is_same(end, own));

        let is_safe = ends.all().all(|end| is_over(end) || is_kept(end) || may_clear(end));
        if is_safe || listed.is_revoked_at(self.now) { Ok(()) } else { Err(Conflict::WouldReinstate) }
    }

    /// A registry may call a licence valid until its suspension begins. So it cancels a future suspension only
    /// if it had listed that itself.
    fn would_be_listed(&self, suspension: &Fact) -> bool {
        suspension.period.from <= self.export_time() || self.is_from_registry(suspension)
    }

    pub(super) fn export_time(&self) -> UnixMillis {
        self.exported.map_or(self.now, |exported| exported.at)
    }
}

fn is_same(fact: &Fact, end: &End) -> bool {
    fact.kind == end.kind && fact.period == end.period
}

fn lists_start(term: &ListedTerm<'_>, suspension: &Fact) -> bool {
    term.end.as_ref().is_some_and(|end| !end.is_revocation() && end.period.from == suspension.period.from)
}
