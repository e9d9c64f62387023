//! Suspends a licence that a damaged export would end, until an intact export decides.
//!
//! An unreadable row may supersede the row that revokes a licence. A revocation is final, so it must wait. But the
//! licence must not pass as valid meanwhile. A *precaution* is a suspension that the importer recognises by its
//! reason. It takes no part in comparing rows, so the same export can be imported again once it is corrected.

use muniment_core::UnixMillis;
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceRevoked, LicenceSuspended, Record};
use muniment_state_machine::state::period::Period;

use super::Comparison;
use super::terms::stated;
use crate::licences::conflict::Conflict;
use crate::licences::fact::{Fact, PRECAUTION_LIFTED, precaution_reason};
use crate::licences::listing::ListedTerm;
use crate::licences::recorded::Term;
use crate::licences::row::{End, LicenceRow};

impl Comparison<'_> {
    /// Plans a precaution in place of a suspension or revocation that is held back. Returns whether the licence
    /// has one for that time, which may be from an earlier import.
    pub(super) fn take_precaution(&mut self, held_back: &Record) -> bool {
        let Some(end) = End::of(held_back).filter(|end| self.is_open(&end.period)) else { return false };
        let Some(newest) = self.licence.terms.last() else { return false };

        // A suspension would replace one with the same start.
        let mut from = end.period.from.max(self.export_time().min(self.now));
        let others = newest.ends.precautions.iter().filter(|known| !self.is_own(known));
        let starts: Vec<_> =
            newest.ends.suspensions.iter().chain(others).map(|known| known.period.from).collect();
        while starts.contains(&from) {
            from.0 += 1;
        }

        let first_effect = from.max(self.now);
        let has_ended =
            newest.ends.is_revoked_at(first_effect) || newest.current().period.until <= first_effect;
        if has_ended {
            return false;
        }

        let own = newest.ends.precautions.iter().filter(|known| self.is_own(known));
        let mut taken = own.map(|known| &known.period);
        if !taken.any(|period| period.contains(first_effect) && period.until >= end.period.until) {
            self.write_suspension(held_back, &Period { from, ..end.period }, precaution_reason(self.kind));
        }
        true
    }

    /// As [`Self::take_precaution`], for the end that a bad row states, unless that row is about another term than the
    /// present one. `newest_start` is that of the export's last term that has begun.
    pub(super) fn take_precaution_for_bad_row(
        &mut self,
        row: &LicenceRow,
        newest_start: Option<UnixMillis>,
    ) -> bool {
        let Some(end) = &row.end else { return false };
        let Some(term) = self.licence.terms.get(self.licence.current_index(self.now)) else { return false };

        let is_present = |start: UnixMillis| {
            let is_recorded_start = start == term.start() || start == term.current().period.from;
            is_recorded_start && Some(start) >= newest_start
        };
        let precedes_term =
            |end: End| end.is_revocation() && (UnixMillis(1)..term.listed_start()).contains(&end.period.from);
        let is_of_other_term = match row.issue {
            Some(_) => row.start().is_some_and(|start| !is_present(start)),
            None => End::of(end).is_some_and(precedes_term),
        };
        let is_recorded = term.ends.suspensions.iter().any(|known| known.period.contains(self.now))
            && End::of(end).is_some_and(|end| !end.is_revocation());

        !is_of_other_term && !is_recorded && self.take_precaution(end)
    }

    /// Ends the precautions that no revocation has confirmed. Call it after the rows' own records are planned.
    pub(super) fn lift_precautions(&mut self, live: &[ListedTerm<'_>]) -> Result<(), Conflict> {
        let Some(listed) = live.first() else { return Ok(()) };
        let open = self.open_precautions();
        for (precaution, _) in &open {
            if self.may_lack_row(listed, &(listed.head.valid.from..)) {
                return Err(Conflict::NamelessRow);
            }

            // An export from before the damaged one would also call the licence valid.
            let damaged_at = precaution.period.from.min(precaution.accepted_at);
            let is_no_older = self.exported.is_some_and(|exported| exported.at >= damaged_at);
            let explains_end = live.iter().any(|term| term.end.is_some() || !term.superseded_ends.is_empty());
            if !is_no_older && !explains_end {
                return Err(Conflict::Suspended);
            }
        }

        self.lift(listed.head.record, open);
        Ok(())
    }

    /// For a separate list of ends, whose good rows are planned already: takes a precaution for each bad row, or lifts
    /// them if all rows were followed. Returns the row for which the licence is suspended.
    pub(super) fn settle_precautions_of_list(
        &mut self,
        rows: &[LicenceRow],
        is_followed: bool,
    ) -> Option<String> {
        let mut suspended_for = None;
        for row in rows.iter().filter(|row| row.is_bad) {
            if self.take_precaution_for_bad_row(row, None) {
                suspended_for.get_or_insert_with(|| row.origin.to_string());
            }
        }

        let is_intact = is_followed && rows.iter().all(|row| !row.is_bad);
        if is_intact && let Some(end) = rows.iter().find_map(|row| row.end.as_ref()) {
            self.lift(end, self.open_precautions());
        }
        suspended_for
    }

    /// The precautions that a file of this kind has caused and no revocation has confirmed, each with its remainder.
    fn open_precautions(&self) -> Vec<(Fact, Period)> {
        let mut open = Vec::new();
        for term in self.licence.terms.iter().skip(self.licence.current_index(self.now)) {
            for precaution in term.ends.precautions.iter().filter(|known| self.is_own(known)) {
                let from = precaution.period.from;

                if self.is_open(&precaution.period) && !term.ends.is_revoked_at(from.max(self.now)) {
                    open.push((precaution.clone(), self.remainder(term, from)));
                }
            }
        }
        open
    }

    fn lift(&mut self, about: &Record, open: Vec<(Fact, Period)>) {
        let mut remainders: Vec<Period> = open.into_iter().map(|(_, remainder)| remainder).collect();
        remainders.dedup();

        for period in remainders {
            self.write_suspension(about, &period, PRECAUTION_LIFTED);
        }
    }

    /// Whether a file of this kind has caused a precaution. A registry's export need not show what its lists end.
    fn is_own(&self, precaution: &Fact) -> bool {
        precaution.r#type == self.registry.hash(precaution_reason(self.kind).as_bytes())
    }

    /// What stays of a precaution. Unless the licence really is suspended, that is only the millisecond that a
    /// period must have, so that the uses in the meantime are cleared.
    fn remainder(&self, term: &Term, from: UnixMillis) -> Period {
        let least = UnixMillis(from.0 + 1);
        let is_suspended = term.ends.suspensions.iter().any(|known| known.period.contains(self.now));

        Period { from, until: if is_suspended { self.now.max(least) } else { least } }
    }

    /// Whether a suspension is neither over nor lifted.
    fn is_open(&self, period: &Period) -> bool {
        period.until > self.now.max(UnixMillis(period.from.0.saturating_add(1)))
    }

    /// Plans a suspension of the licence that another record names.
    pub(super) fn write_suspension(&mut self, about: &Record, period: &Period, reason: &str) {
        let (licence, issuer) = match &about.body {
            Some(Body::LicenceIssued(issue)) => (&issue.licence, &issue.issuer),
            Some(
                Body::LicenceSuspended(LicenceSuspended { licence, issuer, .. })
                | Body::LicenceRevoked(LicenceRevoked { licence, issuer, .. }),
            ) => (licence, issuer),
            _ => return,
        };

        let body = LicenceSuspended {
            licence: licence.clone(),
            issuer: issuer.clone(),
            period: Some(stated(period)),
            reason: reason.to_owned(),
        };
        self.write_now(about, Body::LicenceSuspended(body));
    }
}
