//! Decides which records bring the ledger up to date with a licence's rows.
//!
//! A row does not say whether it is newer than what the ledger has. A renewal is assumed to be newer, because
//! ignoring it would flag honest uses. Other holders, a shorter validity and the end of a suspension are recorded
//! only if `--exported` shows that the row is newer.
//!
//! Each planned record is applied to the recorded licence at once, so that the next step sees its effect.

mod announced;
mod ends;
mod holders;
mod precaution;
mod taken_back;
mod terms;
mod unrecorded;

use std::io;
use std::ops::RangeBounds;

use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Time};
use muniment_core::{Kind, UnixMillis, record};
use muniment_log_parser::Import;
use prost::Message as _;

use super::conflict::Conflict;
use super::export::Group;
use super::export_time::ExportTime;
use super::fact::{Fact, PLANNED};
use super::known::{Known, Registry};
use super::listing::{ListedTerm, Listing};
use super::nameless::NamelessRows;
use super::plan::{Outcome, Plan};
use super::recorded::{Recorded, Term};
use super::row::LicenceRow;
use crate::error::During as _;
use crate::key::Name;
use crate::register::fits_batch;

/// What all licences of an export are compared with.
pub(super) struct Basis {
    known: Known,
    /// What the rows are: issues, or a separate list of suspensions or revocations.
    kind: Kind,
    import: Import,
    exported: Option<ExportTime>,
    began: UnixMillis,
}

impl Basis {
    /// Call this before the rows are read.
    pub(super) fn new(known: Known, kind: Kind, import: Import, exported: Option<ExportTime>) -> Self {
        Self { began: (import.now)(), known, kind, import, exported }
    }

    pub(super) fn plan(&self, group: Group) -> io::Result<Plan> {
        if !group.is_whole {
            return self.plan_precautions(group, None);
        }

        let mut comparison = self.comparison(group.name, &group.rows, &group.nameless)?;
        let compared = if group.has_too_many {
            Err(Conflict::TooMany)
        } else if comparison.licence.terms.is_empty() && self.has_lookalike(&group.rows)? {
            Err(Conflict::Reformatted)
        } else {
            comparison.compare(&group.rows)
        };
        let outcomes = match compared {
            Ok(outcomes) => outcomes,
            Err(damage @ (Conflict::BadSibling | Conflict::NamelessRow)) => {
                return self.plan_precautions(group, Some(&damage));
            }
            Err(conflict) => {
                comparison.records.clear();
                vec![Outcome::Conflict(conflict); group.rows.len()]
            }
        };

        let is_followed = !outcomes.iter().any(|outcome| matches!(outcome, Outcome::Conflict(_)));
        let suspended_for = match self.kind {
            Kind::LicenceIssued => None,
            _ => comparison.settle_precautions_of_list(&group.rows, is_followed),
        };

        let good = group.rows.into_iter().zip(outcomes).filter(|(row, _)| !row.is_bad);
        Ok(Plan {
            changes_hands: comparison.changes_hands && !comparison.records.is_empty(),
            records: comparison.records,
            unrecorded: comparison.unrecorded,
            suspended_for,
            rows: good.map(|(row, outcome)| (row.origin, outcome)).collect(),
        })
    }

    fn has_lookalike(&self, rows: &[LicenceRow]) -> io::Result<bool> {
        for issue in rows.iter().filter(|row| !row.is_bad).filter_map(|row| row.issue.as_ref()) {
            if self.known.has_lookalike(issue).during(|| self.known.registry.using())? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Plans only a [`precaution`] for each end that the readable rows alone would record, or that a bad row states.
    /// Without a conflict, the rows get no outcome.
    fn plan_precautions(&self, group: Group, conflict: Option<&Conflict>) -> io::Result<Plan> {
        let Group { name, rows, has_too_many, .. } = group;
        let newest_start =
            rows.iter().filter_map(LicenceRow::start).filter(|start| *start <= self.began).max();
        let (bad_rows, rows): (Vec<LicenceRow>, Vec<LicenceRow>) =
            rows.into_iter().partition(|row| row.is_bad);

        let no_nameless = NamelessRows::default();
        let mut as_if_intact = self.comparison(name, &rows, &no_nameless)?;
        if has_too_many || as_if_intact.compare(&rows).is_err() {
            as_if_intact.records.clear();
        }

        let mut comparison = self.comparison(name, &rows, &no_nameless)?;
        let mut is_suspended = false;
        for held_back in &as_if_intact.records {
            is_suspended |= comparison.take_precaution(held_back);
        }

        let ending_row = rows.iter().rfind(|row| row.end.is_some()).filter(|_| is_suspended);
        let mut suspended_for = ending_row.map(|row| row.origin.to_string());

        for row in &bad_rows {
            if comparison.take_precaution_for_bad_row(row, newest_start) {
                suspended_for.get_or_insert_with(|| row.origin.to_string());
            }
        }

        let with_outcome = |row: LicenceRow| Some((row.origin, Outcome::Conflict(conflict?.clone())));

        Ok(Plan {
            records: comparison.records,
            rows: rows.into_iter().filter_map(with_outcome).collect(),
            changes_hands: false,
            unrecorded: Vec::new(),
            suspended_for,
        })
    }

    fn comparison<'a>(
        &'a self,
        name: Name,
        rows: &[LicenceRow],
        nameless: &'a NamelessRows,
    ) -> io::Result<Comparison<'a>> {
        let registry = &*self.known.registry;
        let sample = rows.iter().filter(|row| !row.is_bad).find_map(|row| row.issue.as_ref());

        Ok(Comparison {
            registry,
            kind: self.kind,
            import: &self.import,
            exported: self.exported.as_ref(),
            now: self.began,
            system: sample.map(|record| registry.system(record)),
            licence: self.known.licence(name).during(|| registry.using())?,
            records: Vec::new(),
            conflict: None,
            changes_hands: false,
            unrecorded: Vec::new(),
            nameless,
        })
    }
}

struct Comparison<'a> {
    registry: &'a Registry,
    /// As [`Basis::kind`].
    kind: Kind,
    import: &'a Import,
    exported: Option<&'a ExportTime>,
    /// When the import began.
    now: UnixMillis,
    /// The registry's [`Fact::system`]. `None` for a separate list of ends.
    system: Option<u32>,
    /// What the ledger has, and `records`.
    licence: Recorded,
    records: Vec<Record>,
    /// The first conflict.
    conflict: Option<Conflict>,
    changes_hands: bool,
    /// As [`Plan::unrecorded`].
    unrecorded: Vec<String>,
    nameless: &'a NamelessRows,
}

impl Comparison<'_> {
    /// Returns each row's outcome. After an error, nothing may be written.
    fn compare(&mut self, rows: &[LicenceRow]) -> Result<Vec<Outcome>, Conflict> {
        let is_list_of_ends = rows.iter().all(|row| row.issue.is_none());
        let outcomes = if is_list_of_ends {
            let ends = rows.iter().map(|row| row.end.as_ref().filter(|_| !row.is_bad));
            ends.map(|end| end.map_or(Outcome::Present, |end| self.follow_separate_end(end))).collect()
        } else {
            let listing = Listing::of(rows, self.now)?;
            self.check_revoked_renewal(&listing)?;
            let outcomes = self.follow_listing(&listing, rows.len());

            // A revocation is final, and a newer row would supersede the revoked one.
            let may_be_old = |term: &ListedTerm<'_>| {
                term.is_revoked() && self.may_lack_row(term, &(term.head.valid.from..))
            };
            if self.records.iter().any(is_revocation) && listing.live.iter().any(may_be_old) {
                return Err(Conflict::NamelessRow);
            }
            outcomes
        };

        let bytes = self.records.iter().map(Record::encoded_len).sum();
        if fits_batch(self.records.len(), bytes) { Ok(outcomes) } else { Err(Conflict::TooMany) }
    }

    fn follow_listing(&mut self, listing: &Listing<'_>, rows: usize) -> Vec<Outcome> {
        let is_overtaken = self.is_overtaken();
        self.postpone_announced(listing);
        self.add_past_terms(listing);

        let mut is_followed = true;
        for (position, term) in listing.live.iter().enumerate() {
            let followed = self.follow_term(term, &listing.live[position + 1..]);
            is_followed &= followed.is_ok();
            self.note(followed);
        }

        self.note(self.check_cancelled(listing));
        self.note(self.check_only_future(listing));

        // If a row's own term or suspension cannot be recorded, the ledger's suspensions must not be lifted.
        if is_followed {
            let lifted =
                self.lift_unlisted(&listing.live).and_then(|()| self.lift_precautions(&listing.live));
            self.note(lifted);
        }

        // A revocation is final, so even an older export is right about it.
        if is_overtaken && !self.records.iter().all(is_revocation) {
            self.records.retain(|record| listing.live.len() == 1 && is_revocation(record));
            self.conflict = Some(Conflict::Overtaken);
        }

        let mut outcomes = self.outcomes(listing, rows);
        if self.conflict.is_none() {
            if !is_overtaken {
                self.add_late_terms(listing, &mut outcomes);
            }
            self.unrecorded = self.unrecorded_rows(listing);
        }
        outcomes
    }

    /// The live rows share a conflict, so that a rejects file has them all.
    fn outcomes(&self, listing: &Listing<'_>, rows: usize) -> Vec<Outcome> {
        let mut outcomes = vec![Outcome::Superseded; rows];

        for term in &listing.live {
            for index in term.entries.iter().map(|entry| entry.index) {
                let is_repetition = term.holders.iter().all(|(_, entry)| entry.index != index);
                outcomes[index] = match &self.conflict {
                    Some(conflict) => Outcome::Conflict(conflict.clone()),
                    None if self.records.is_empty() || is_repetition => Outcome::Present,
                    None => Outcome::Appended,
                };
            }
        }

        outcomes
    }

    /// Whether the newest term may come from a newer export than this one, or from a later decision.
    fn is_overtaken(&self) -> bool {
        self.licence.terms.last().is_some_and(|newest| self.may_be_newer(newest))
    }

    fn may_be_newer(&self, term: &Term) -> bool {
        let Some(exported) = self.exported else { return false };
        let is_in_order =
            |fact: &Fact| self.is_from_registry(fact) && exported.was_ordered_at(fact.accepted_at);

        term.issues().chain(&term.changes).any(|fact| !self.precedes_export(fact) && !is_in_order(fact))
    }

    /// Only a whole and dated export shows which terms the registry still has from this time on.
    fn lists_all_from(&self, listed: &ListedTerm<'_>, from: UnixMillis) -> bool {
        let is_whole_export = listed.entries.iter().any(|entry| !entry.row.is_retried);
        self.exported.is_some() && is_whole_export && !self.may_lack_row(listed, &(from..))
    }

    /// Whether the licence may have a further row with one of these starts, whose issuer or number is unreadable.
    fn may_lack_row(&self, listed: &ListedTerm<'_>, starts: &impl RangeBounds<UnixMillis>) -> bool {
        self.nameless.may_belong_to(listed, starts, self.registry.issuers())
    }

    /// Whether the registry could know of a record when it made the export.
    fn precedes_export(&self, fact: &Fact) -> bool {
        fact.is_planned() || self.exported.is_some_and(|exported| fact.accepted_at < exported.at)
    }

    fn is_from_registry(&self, fact: &Fact) -> bool {
        self.system == Some(fact.system)
    }

    fn note(&mut self, outcome: Result<(), Conflict>) {
        if let Err(conflict) = outcome {
            self.conflict.get_or_insert(conflict);
        }
    }

    fn write(&mut self, record: Record) {
        if let Some(fact) = self.registry.fact(&record, self.import.rules, PLANNED) {
            self.licence.add(fact);
        }
        self.records.push(record);
    }

    /// Plans a record of the present time, with the actor and the settings of a row's issue.
    fn write_now(&mut self, issue: &Record, body: Body) {
        let occurred_at = Some(Time::at((self.import.now)()));
        self.write(Record { body: Some(body), occurred_at, ..issue.clone() });
    }
}

fn is_revocation(record: &Record) -> bool {
    record::kind(record) == Some(Kind::LicenceRevoked)
}
