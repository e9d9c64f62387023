//! Finds the recorded term that a row is about, begins new terms, and changes their validity.

use muniment_core::v1::record::Body;
use muniment_core::v1::{self, LicenceChanged, LicenceIssued, Time};
use muniment_log_parser::RowFault;
use muniment_state_machine::state::period::Period;

use super::Comparison;
use crate::licences::conflict::Conflict;
use crate::licences::listing::{ListedTerm, Listing};
use crate::licences::recorded::Term;

/// How a listed term relates to the recorded ones.
#[derive(PartialEq, Eq)]
enum Match {
    New,
    Newest,
    /// The newest term, whose later start the registry has taken back.
    TakenBack,
    /// The term with this index. It still counts, but a future term is recorded after it.
    Followed(usize),
    /// An earlier term, which must not suspend or revoke the licence.
    Older,
}

impl Comparison<'_> {
    /// Plans the superseded terms that the ledger lacks, without their ends. Otherwise a late report of a use in
    /// their time would be flagged, and shown to the present holder.
    pub(super) fn add_past_terms(&mut self, listing: &Listing<'_>) {
        let Some((current, later)) = listing.live.split_first() else { return };
        if listing.past.is_empty() || self.find(current, later) != Match::New {
            return;
        }

        // A past term must never be left as the newest.
        let ends = self.licence.ends(self.licence.newest_index());
        let may_begin = self.check_renewal_may_clear(current, ends).is_ok();
        if !may_begin || self.issues(current, &current.head.valid, None).is_err() {
            return;
        }

        for past in &listing.past {
            // These rows count as superseded, whether or not they can be written.
            if self.find(past, &listing.live) == Match::New {
                drop(self.begin_term(past));
            }
        }
    }

    /// Plans a live term and its end. `later` are the terms that are listed after it.
    pub(super) fn follow_term(
        &mut self,
        listed: &ListedTerm<'_>,
        later: &[ListedTerm<'_>],
    ) -> Result<(), Conflict> {
        let is_over = listed.head.valid.until <= self.now;

        match self.find(listed, later) {
            Match::Older if is_over && !later.is_empty() => return Ok(()),
            Match::Older => return Err(Conflict::Older),
            Match::Followed(index) => return self.follow_before_announced(listed, later, index),
            Match::TakenBack => {
                let updated = self.restore_start(listed).and_then(|()| self.update_newest(listed, later));
                self.note(updated);
            }
            Match::New => {
                let begun = self.begin_term(listed);
                let revokes_recorded = listed.is_revoked() && !self.licence.terms.is_empty();
                if begun.is_err() && !revokes_recorded {
                    return begun;
                }
                self.note(begun);
            }
            Match::Newest => {
                let updated = self.update_newest(listed, later);
                self.note(updated);
            }
        }

        self.follow_end(listed, self.licence.newest_index())
    }

    fn find(&self, listed: &ListedTerm<'_>, later: &[ListedTerm<'_>]) -> Match {
        let Some(newest) = self.licence.terms.last() else { return Match::New };
        let start = listed.head.valid.from;

        if listed.may_be_issued() && self.is_term_after(listed, newest) {
            return Match::New;
        }
        if start < newest.listed_start() && self.precedes_announced(listed) {
            return Match::New;
        }
        if start >= newest.listed_start() || later.is_empty() && self.corrects_start(listed, newest) {
            return Match::Newest;
        }

        let current = self.licence.current_index(self.now);
        match self.licence.terms.iter().rposition(|term| term.listed_start() <= start) {
            Some(index) if index >= current => Match::Followed(index),
            _ if !self.takes_back(listed, later, &self.licence.terms[current]) => Match::Older,
            _ if current == self.licence.newest_index() => Match::TakenBack,
            _ => Match::Followed(current),
        }
    }

    /// Whether a row is to be issued with its own start, after this term.
    pub(super) fn is_term_after(&self, listed: &ListedTerm<'_>, term: &Term) -> bool {
        let start = listed.head.valid.from;
        start > term.latest_start()
            && !self.is_part_of(listed, term)
            && !self.stays_suspended(listed, term, start)
    }

    /// Whether the ledger already says all that a row with a later start does.
    pub(super) fn is_part_of(&self, listed: &ListedTerm<'_>, newest: &Term) -> bool {
        let are_both_revoked = newest.ends.is_revoked_at(self.now) && listed.is_revoked_at(self.now);
        let is_renewed =
            newest.has_early_renewal(&listed.head.valid) && !newest.ends.has_planned_revocation();

        (are_both_revoked || is_renewed) && self.difference(listed, newest).is_none()
    }

    /// Whether a row with an earlier start is about the newest term, and not about one before it.
    fn corrects_start(&self, listed: &ListedTerm<'_>, newest: &Term) -> bool {
        let valid = &listed.head.valid;
        let mut recorded = self.licence.terms.iter().flat_map(Term::conditions);
        let is_former_start = recorded.any(|conditions| conditions.period.from == valid.from);
        if is_former_start || valid.until <= newest.listed_start() {
            return false;
        }

        let only_widens = listed.end.is_none() && valid.until >= newest.current().period.until;
        (only_widens || self.has_digest(listed, newest)) && self.difference(listed, newest).is_none()
    }

    fn begin_term(&mut self, listed: &ListedTerm<'_>) -> Result<(), Conflict> {
        let valid = &listed.head.valid;
        let issues = match self.licence.terms.last() {
            None if self.licence.ends(0).is_revoked_at(self.now) => return Ok(()),
            None => self.issues(listed, valid, None)?,
            Some(newest) => {
                self.check_renewal_may_clear(listed, &newest.ends)?;

                // A renewal may keep a date of issue whose tag key was destroyed.
                let dated_now = |_| self.issues(listed, valid, Some(Time::at(self.now)));
                let issues = self.issues(listed, valid, None).or_else(dated_now)?;

                self.changes_hands |= !newest.issue().is_planned() && self.has_other_holders(listed, newest);
                issues
            }
        };

        issues.into_iter().for_each(|issue| self.write(issue));

        Ok(())
    }

    fn update_newest(&mut self, listed: &ListedTerm<'_>, later: &[ListedTerm<'_>]) -> Result<(), Conflict> {
        let Some(newest) = self.licence.terms.last() else { return Ok(()) };
        let difference = self.difference(listed, newest);
        let is_later = listed.head.valid.from > newest.latest_start();
        let is_in_force = listed.lasts_beyond(self.now);

        if newest.ends.has_planned_revocation() && !listed.is_revoked_at(self.now) && listed.may_be_issued() {
            // The revocation of the term before it has hit this future term too.
            return self.continue_term(listed, listed.head.valid.from);
        }

        if let Some(revocation) = newest.ends.revocation.as_ref().filter(|_| is_in_force) {
            let is_reissued =
                self.is_superseded(revocation, listed) || self.follows_revocation(listed, newest, revocation);
            if (is_later || is_reissued) && !listed.may_be_issued() {
                return Err(RowFault::PersonalNumber.into());
            }
            if is_reissued {
                return self.continue_term(listed, self.export_time());
            }
        }
        if newest.ends.is_revoked_at(self.now) {
            return Ok(());
        }

        if listed.is_revoked_at(self.now) {
            // Its last holders should see attempts to use it. Nothing else about a revoked licence matters.
            if let Some(difference) = difference.filter(|_| listed.may_be_issued()) {
                drop(self.transfer(listed, difference));
            }
            return Ok(());
        }

        let recorded_end = newest.current().period.until;
        let is_renewed =
            !newest.changes.is_empty() && later.iter().any(|next| next.head.valid.until == recorded_end);

        match difference {
            None if is_renewed => Ok(()),
            None => self.follow_validity(listed).and_then(|()| self.check_digest(listed)),
            Some(difference) if listed.may_be_issued() => {
                self.extend(listed);
                self.transfer(listed, difference)?;
                self.follow_validity(listed)
            }
            Some(_) => {
                self.extend(listed);
                Err(RowFault::PersonalNumber.into())
            }
        }
    }

    /// Gives the newest term the row's validity and consent rule.
    pub(super) fn follow_validity(&mut self, listed: &ListedTerm<'_>) -> Result<(), Conflict> {
        let Some(newest) = self.licence.terms.last() else { return Ok(()) };
        let current = newest.current();
        let valid = self.validity_for(listed, newest)?;
        let consent_required = listed.head.issue.consent_required;

        if current.has_conditions(&valid, consent_required) {
            let is_postponed = listed.head.valid.from > valid.from && newest.changes.is_empty();
            return if is_postponed { Err(RowFault::PersonalNumber.into()) } else { Ok(()) };
        }

        let is_shorter = valid.until < current.period.until;
        let may_shorten = self.exported.is_some();
        let was_replaced =
            newest.conditions().any(|earlier| earlier.has_conditions(&valid, consent_required));
        if is_shorter && !may_shorten || was_replaced && !self.precedes_export(current) {
            return Err(Conflict::Older);
        }

        self.change(listed, &valid, consent_required);
        Ok(())
    }

    /// The row's validity, as a change of the newest term must state it.
    fn validity_for(&self, listed: &ListedTerm<'_>, newest: &Term) -> Result<Period, Conflict> {
        let Period { from, until } = listed.head.valid;
        let current = &newest.current().period;

        // The registry's earlier start would excuse the suspensions of the term before a continuation.
        let issued_from = newest.start();
        let keeps_start = newest.continues.is_some() || self.would_excuse_earlier_term(from, newest);
        if keeps_start && issued_from < until {
            let from = if from <= self.now { from.max(issued_from) } else { issued_from };
            return Ok(Period { from, until });
        }

        // A change applies from its acceptance. A renewal that begins later must not interrupt the current validity,
        // so it keeps the current start.
        let is_early = current.overlap(&Period { from: self.now, until: from }).is_some();
        if is_early && from > current.until {
            return Err(RowFault::PersonalNumber.into());
        }

        Ok(Period { from: if is_early { current.from } else { from }, until })
    }

    /// Extends the validity for a row with other holders or another type, even if those cannot be recorded. Uses
    /// name only the number, and would otherwise be flagged.
    fn extend(&mut self, listed: &ListedTerm<'_>) {
        let Some(newest) = self.licence.terms.last() else { return };
        let Ok(mut valid) = self.validity_for(listed, newest) else { return };
        let current = newest.current();

        let had_that_end = newest.conditions().any(|earlier| earlier.period.until == valid.until);
        if valid.until <= current.period.until || had_that_end && !self.precedes_export(current) {
            return;
        }

        // Keep the start, so that the row's own start can still begin a term.
        if valid.from <= current.period.until {
            valid.from = current.period.from;
        }
        self.change(listed, &valid, listed.head.issue.consent_required && current.consent_required);
    }

    pub(super) fn change(&mut self, listed: &ListedTerm<'_>, valid: &Period, consent_required: bool) {
        let LicenceIssued { licence, issuer, digest, .. } = listed.head.issue.clone();
        let change = LicenceChanged { licence, issuer, valid: Some(stated(valid)), digest, consent_required };
        self.write_now(listed.head.record, Body::LicenceChanged(change));
    }

    /// Digests are compared only if the term was never changed: a `licence_changed` record that was submitted
    /// directly may have a digest that no row gives.
    fn check_digest(&self, listed: &ListedTerm<'_>) -> Result<(), Conflict> {
        let is_as_issued =
            |term: &&Term| term.changes.is_empty() && term.listed_start() == listed.head.valid.from;

        // `muniment licence issue` writes zero bytes if it is given no digest.
        let unstated = self.registry.hash(&[0; 32]);
        let states_digest = |term: &&Term| term.issue().digest != unstated;

        match self.licence.terms.last().filter(is_as_issued).filter(states_digest) {
            Some(newest) if !self.has_digest(listed, newest) => Err(Conflict::Digest),
            _ => Ok(()),
        }
    }

    fn has_digest(&self, listed: &ListedTerm<'_>, term: &Term) -> bool {
        let mut digests = listed.entries.iter().map(|entry| self.registry.hash(&entry.issue.digest));
        digests.any(|digest| term.issues().any(|issue| issue.digest == digest))
    }
}

/// A period as a record states it.
pub(super) fn stated(period: &Period) -> v1::Period {
    let is_open = period.until == Period::ALWAYS.until;
    v1::Period { from_ms: period.from.0, to_ms: if is_open { 0 } else { period.until.0 } }
}
