//! Follows a row that starts before a recorded future term.
//!
//! A change applies only to the newest term, so such a row needs an issue. That drops the future terms, and those
//! that the export still lists are then new again.

use muniment_core::UnixMillis;
use muniment_state_machine::state::period::Period;

use super::Comparison;
use crate::licences::conflict::Conflict;
use crate::licences::fact::continuation_time;
use crate::licences::listing::{ListedTerm, Listing};
use crate::licences::recorded::Term;

impl Comparison<'_> {
    /// Whether a row that starts before the newest term is a term of its own, which can drop that one.
    pub(super) fn precedes_announced(&self, listed: &ListedTerm<'_>) -> bool {
        let Period { from, until } = listed.head.valid;
        let has_ended = listed.is_revoked() || until <= self.now;

        let kept = self.licence.terms.iter().rfind(|term| term.start() <= from.max(self.now));
        let is_new = kept.is_none_or(|term| self.is_term_after(listed, term));
        let was_postponed =
            self.licence.terms.last().is_some_and(|newest| newest.issue().period.from == from);

        is_new && !has_ended && !was_postponed && self.may_drop_announced(listed)
    }

    /// Plans a row about the term with this index, and ends the future terms after it that the export lacks.
    pub(super) fn follow_before_announced(
        &mut self,
        listed: &ListedTerm<'_>,
        later: &[ListedTerm<'_>],
        index: usize,
    ) -> Result<(), Conflict> {
        let unlisted = self.unlisted_after(listed, later, index);
        let is_withdrawn =
            !unlisted.is_empty() && unlisted.iter().all(|term| self.is_from_registry(term.issue()));
        let is_revoked = listed.is_revoked_at(self.now) && !self.has_lapsed(listed, index);

        // An issue would reinstate the licence, so the future terms are revoked instead.
        if is_withdrawn && is_revoked {
            return self.follow_end(listed, self.licence.newest_index());
        }

        if is_withdrawn || !self.is_up_to_date(listed, index) {
            let continued = self.continue_followed(listed, later, index);
            if continued.is_ok() {
                return self.follow_end(listed, self.licence.newest_index());
            }
            self.note(continued);
        }

        self.follow_end(listed, index)?;
        if !self.unlisted_after(listed, later, index).is_empty() {
            self.note(Err(Conflict::Unlisted));
        }
        Ok(())
    }

    /// The terms between this index and the next listed one, which the export would have if the registry did.
    fn unlisted_after(&self, listed: &ListedTerm<'_>, later: &[ListedTerm<'_>], index: usize) -> Vec<&Term> {
        if !self.may_drop_announced(listed) {
            return Vec::new();
        }

        let is_unlisted = |term: &&Term| later.iter().all(|next| next.head.valid.from != term.listed_start());
        let unlisted = self.licence.terms[index + 1..].iter().take_while(is_unlisted);
        unlisted.filter(|term| !term.ends.is_revoked_at(term.start()) && !self.may_be_newer(term)).collect()
    }

    /// Moves a future term to the later start that the export has. No row is listed whose issue could drop it.
    pub(super) fn postpone_announced(&mut self, listing: &Listing<'_>) {
        let Some((first, newest)) = listing.live.first().zip(self.licence.terms.last()) else { return };
        let is_announced = self.now < newest.start() && newest.continues.is_none();
        let is_unlisted = is_announced && newest.latest_start() < first.head.valid.from;
        if !is_unlisted || newest.ends.revocation.is_some() || !self.may_drop_announced(first) {
            return;
        }

        if self.is_from_registry(newest.issue()) {
            self.change(first, &first.head.valid, first.head.issue.consent_required);
        } else {
            self.note(Err(Conflict::Unlisted));
        }
    }

    /// An export with only future rows cannot drop the terms before them, and must not leave those unnoticed.
    pub(super) fn check_only_future(&self, listing: &Listing<'_>) -> Result<(), Conflict> {
        let Some(first) = listing.live.first().filter(|first| self.may_drop_announced(first)) else {
            return Ok(());
        };

        let is_left = |term: &Term| {
            let is_unlisted = self.now < term.listed_start() && term.listed_start() < first.head.valid.from;
            is_unlisted && !term.ends.is_revoked_at(term.start())
        };
        if self.licence.terms.iter().any(is_left) { Err(Conflict::NotDropped) } else { Ok(()) }
    }

    /// No cancelled renewal may be left to come into force.
    pub(super) fn check_cancelled(&self, listing: &Listing<'_>) -> Result<(), Conflict> {
        let is_left = |term: &Term| {
            listing.cancelled.contains(&term.listed_start()) && !term.ends.is_revoked_at(term.start())
        };
        if self.licence.terms.iter().any(is_left) { Err(Conflict::Followed) } else { Ok(()) }
    }

    /// Once its start has passed, a cancelled renewal looks like the revocation of the licence.
    pub(super) fn check_revoked_renewal(&self, listing: &Listing<'_>) -> Result<(), Conflict> {
        let Some((previous, current)) = listing.past.last().zip(listing.live.first()) else { return Ok(()) };
        let Some(term) = self.licence.terms.get(self.licence.current_index(self.now)) else { return Ok(()) };

        let start = current.head.valid.from;
        let may_be_cancelled =
            current.is_revoked_at(start) && start > term.latest_start() && !self.is_part_of(current, term);
        let is_in_force = previous.lasts_beyond(self.now) && term.ends.revocation.is_none();

        if may_be_cancelled && is_in_force { Err(Conflict::Cancelled) } else { Ok(()) }
    }

    /// Whether the term with this index has the row's holders, type and conditions, as far as they matter.
    fn is_up_to_date(&self, listed: &ListedTerm<'_>, index: usize) -> bool {
        let term = &self.licence.terms[index];
        let next_start = self.licence.terms.get(index + 1).map_or(Period::ALWAYS.until, Term::start);
        let listed_end = listed.head.valid.until.min(next_start);
        let recorded_end = term.current().period.until.min(next_start);

        let start = listed.head.valid.from;
        let is_renewed = start > term.latest_start() && self.stays_suspended(listed, term, start);
        let is_unchanged = !is_renewed
            && listed_end == recorded_end
            && listed.head.issue.consent_required == term.current().consent_required
            && self.difference(listed, term).is_none();
        let has_expired = listed_end <= recorded_end && recorded_end <= self.now;

        is_unchanged || has_expired || listed.is_revoked_at(self.now)
    }

    /// Issues the term with this index again, as the row has it. It is then the newest.
    fn continue_followed(
        &mut self,
        listed: &ListedTerm<'_>,
        later: &[ListedTerm<'_>],
        index: usize,
    ) -> Result<(), Conflict> {
        if !self.may_drop_announced(listed) {
            return Err(Conflict::Followed);
        }
        let term = &self.licence.terms[index];
        if term.is_from_export_after(self.export_time()) {
            return Err(Conflict::Overtaken);
        }
        self.check_transfer_may_clear(listed, later, &term.ends)?;

        // A late extension must leave no gap, and a validity that was cut short needs an instant.
        let last_instant = UnixMillis(listed.head.valid.until.0.saturating_sub(1));
        let earliest = self.handover_time(listed, term).min(term.current().period.until).min(last_instant);
        let from = earliest.max(UnixMillis(term.latest_start().0 + 1));
        let valid = listed.head.valid.overlap(&Period { from, ..Period::ALWAYS }).ok_or(Conflict::Older)?;

        let issues = self.issues(listed, &valid, Some(continuation_time(self.now)))?;
        self.changes_hands |= self.has_other_holders(listed, term);
        for issue in issues {
            self.write(issue);
        }
        Ok(())
    }

    fn may_drop_announced(&self, listed: &ListedTerm<'_>) -> bool {
        listed.may_be_issued() && self.lists_all_from(listed, self.now)
    }
}
