//! Decides which records bring the ledger up to date with a row.
//!
//! A row does not say whether it is newer than what the ledger has. A renewal is taken as newer, since a
//! missing one would flag honest uses. Shorter terms are not, for the same reason. A suspension is lifted only
//! if the user says that the export is newer.

use std::io;

use muniment_core::tag::Person;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, LicenceChanged, LicenceIssued, LicenceSuspended, Record, Time};
use muniment_core::{RulesVersion, UnixMillis};
use muniment_intake::Import;
use muniment_ledger::state::period::Period;
use thiserror::Error;

use super::known::{Fact, Issue, Known, Terms};
use super::reader::LicenceRow;
use crate::key::Name;

const LIFTED: &str = "The registry lists the licence as valid again.";

/// How a row contradicts the ledger, and the remedy.
#[derive(Debug, Error)]
pub(super) enum Conflict {
    #[error(
        "this number was issued with another {0}, which no record can change; correct the row, or map a number \
         that is unique. To renew or end the licence all the same, import the row with the original value"
    )]
    Identity(&'static str),
    #[error(
        "this number was issued with another `digest`; correct the row, or submit a `licence_changed` record if \
         the document has changed. The digest also differs under another import key"
    )]
    Digest,
    #[error(
        "the ledger has a longer validity, or newer terms; import the newest export, with one row for each \
         licence. If this row is right, submit a `licence_changed` record with its terms"
    )]
    Older,
    #[error(
        "the new validity begins some time after the current one ends; import the row again between the two"
    )]
    Gap,
    #[error(
        "the ledger has this licence as revoked, which is final; correct the row, or issue it under a new number"
    )]
    Revoked,
    #[error(
        "the ledger has this licence as suspended. To lift that, import an export that was made after the \
         suspension was recorded, and give its time with --exported. That needs rules version 4"
    )]
    Suspended,
    #[error("the ledger has an earlier revocation, which cannot be postponed; correct the row")]
    Postponed,
    #[error(
        "the ledger has this suspension with another end; correct the row, or submit a `licence_suspended` \
         record with the same start. Only rules version 4 lets that shorten it"
    )]
    SuspensionEnd,
}

/// What to do about a row. A conflict in its terms does not hold back its end, nor the reverse.
#[derive(Default)]
pub(super) struct Plan {
    pub(super) records: Vec<Record>,
    pub(super) conflict: Option<Conflict>,
}

impl Plan {
    fn add(&mut self, outcome: Result<impl IntoIterator<Item = Record>, Conflict>) {
        match outcome {
            Ok(records) => self.records.extend(records),
            Err(conflict) => _ = self.conflict.get_or_insert(conflict),
        }
    }
}

/// The facts of one licence, by kind.
#[derive(Default)]
struct Licence {
    issue: Option<Issue>,
    /// Oldest first.
    terms: Vec<Terms>,
    /// The suspensions that count, and when each was accepted.
    suspensions: Vec<(Period, UnixMillis)>,
    replaced_suspensions: Vec<Period>,
    revoked_from: Option<UnixMillis>,
}

impl Licence {
    fn with(mut self, fact: Fact) -> Self {
        match fact {
            Fact::Issued(terms, issue) => (self.issue, self.terms) = (Some(issue), vec![terms]),
            Fact::Changed(terms) => self.terms.push(terms),
            Fact::Suspended { period, replaces, accepted_at } => {
                let replaced =
                    self.suspensions.extract_if(.., |(old, _)| replaces && old.from == period.from);
                self.replaced_suspensions.extend(replaced.map(|(old, _)| old));
                self.suspensions.push((period, accepted_at));
            }
            // The ledger accepts a further revocation only if it is earlier.
            Fact::Revoked(from) => self.revoked_from = Some(from),
        }
        self
    }
}

/// Compares a row with what the ledger has about its licence. `exported` is when the row was true.
pub(super) fn compare(
    known: &Known<'_>,
    (name, row): (Name, &LicenceRow),
    import: &Import,
    exported: Option<UnixMillis>,
) -> io::Result<Plan> {
    let licence = known.facts(name)?.into_iter().fold(Licence::default(), Licence::with);
    Ok(Comparison { known, import, exported, now: (import.now)(), licence }.plan(row))
}

struct Comparison<'a> {
    known: &'a Known<'a>,
    import: &'a Import,
    exported: Option<UnixMillis>,
    now: UnixMillis,
    licence: Licence,
}

impl Comparison<'_> {
    fn plan(&self, row: &LicenceRow) -> Plan {
        let mut plan = Plan::default();
        let issue = row.issue.as_ref().and_then(|record| match &record.body {
            Some(Body::LicenceIssued(issue)) => Some((record, issue)),
            _ => None,
        });
        let end = row.end.as_ref().and_then(|record| record.body.as_ref());
        let is_revoked = self.licence.revoked_from.is_some_and(|from| from <= self.now);
        let is_revoking = matches!(end, Some(Body::LicenceRevoked(it)) if it.effective_ms <= self.now.0);
        match (issue, self.licence.issue) {
            (Some((record, _)), None) => plan.records.push(record.clone()),
            (Some((record, issue)), Some(issued)) => {
                if let Err(conflict) = self.check_identity(issue, row.holder.as_ref(), issued) {
                    return Plan { conflict: Some(conflict), ..plan };
                }
                // The terms of a revoked licence no longer matter.
                if !is_revoked && !is_revoking {
                    plan.add(self.change(record, issue, issued));
                }
            }
            (None, _) => {}
        }
        let current = issue.filter(|(_, issue)| Period::of(issue.valid.as_ref()).until > self.now);
        let to_end = |is_lacking: bool| row.end.iter().filter(|_| is_lacking).cloned().collect::<Vec<_>>();
        plan.add(match (end, current) {
            (Some(Body::LicenceRevoked(it)), _) => {
                self.lacks_revocation(UnixMillis(it.effective_ms)).map(to_end)
            }
            (_, Some(_)) if is_revoked => Err(Conflict::Revoked),
            (Some(Body::LicenceSuspended(it)), _) => {
                self.lacks_suspension(&Period::of(it.period.as_ref())).map(to_end)
            }
            (_, Some((record, issue))) => self.lift(record, issue),
            (_, None) => Ok(Vec::new()),
        });
        plan
    }

    /// Fails if the row may be about another licence with this number, or about an earlier term of this one.
    /// Nothing of such a row may end the licence.
    fn check_identity(
        &self,
        row: &LicenceIssued,
        holder: Option<&Person>,
        issued: Issue,
    ) -> Result<(), Conflict> {
        // A renewal can have another year of issue, and so another tag. The first year's key may be destroyed.
        let tag = || self.import.tag_keys.as_ref()?.tag(holder?, issued.year?.start()).ok();
        let valid = Period::of(row.valid.as_ref());
        let is_later = |terms: &Terms| terms.valid.from > valid.from && terms.valid.until > valid.until;
        if tag().is_some_and(|tag| self.known.hash(&tag) != issued.holder_tag) {
            Err(Conflict::Identity("holder"))
        } else if self.known.hash(row.r#type.as_bytes()) != issued.r#type {
            Err(Conflict::Identity("`type`"))
        } else if self.licence.terms.last().is_some_and(is_later) {
            Err(Conflict::Older)
        } else {
            Ok(())
        }
    }

    /// The `licence_changed` record that gives the licence the row's terms, if it has others.
    fn change(
        &self,
        record: &Record,
        row: &LicenceIssued,
        issued: Issue,
    ) -> Result<Option<Record>, Conflict> {
        let Some((current, earlier)) = self.licence.terms.split_last() else { return Ok(None) };
        let mut new = Terms::new(row.valid, row.consent_required);
        // New terms apply from their acceptance; under rules version 1, to all time. A renewal that begins
        // later must not interrupt the current validity, so it keeps the current start.
        let from = if self.import.rules == RulesVersion::FIRST { UnixMillis(0) } else { self.now };
        let is_early = current.valid.overlap(&Period { from, until: new.valid.from }).is_some();
        if is_early && new.valid.from > current.valid.until {
            return Err(Conflict::Gap);
        }
        if is_early {
            new.valid.from = current.valid.from;
        }
        if new == *current {
            // The submitter of a change may have chosen a digest that no row gives.
            return match (earlier, self.known.hash(&row.digest) == issued.digest) {
                ([], _) if is_early => Err(Conflict::Older),
                ([], false) => Err(Conflict::Digest),
                _ => Ok(None),
            };
        }
        if new.valid.until < current.valid.until || earlier.contains(&new) {
            return Err(Conflict::Older);
        }
        let LicenceIssued { licence, issuer, valid, digest, consent_required, .. } = row.clone();
        let valid = valid.map(|valid| v1::Period { from_ms: new.valid.from.0, ..valid });
        let changed = LicenceChanged { licence, issuer, valid, digest, consent_required };
        Ok(Some(self.record(record, Body::LicenceChanged(changed))))
    }

    fn lacks_revocation(&self, from: UnixMillis) -> Result<bool, Conflict> {
        match self.licence.revoked_from.map(|known| known.max(self.now)) {
            Some(known) if from > known => Err(Conflict::Postponed),
            Some(known) => Ok(from.max(self.now) < known),
            None => Ok(true),
        }
    }

    fn lacks_suspension(&self, period: &Period) -> Result<bool, Conflict> {
        let mut counting = self.licence.suspensions.iter().map(|(period, _)| period);
        if counting.clone().any(|known| known == period) {
            return Ok(false);
        }
        let is_fixed = !self.can_lift() && counting.any(|known| known.from == period.from);
        // An older export must not bring back an end that was replaced.
        if is_fixed || self.licence.replaced_suspensions.contains(period) {
            return Err(Conflict::SuspensionEnd);
        }
        Ok(true)
    }

    /// The records that end the suspensions of a licence which the row calls valid, at the export's time.
    fn lift(&self, record: &Record, row: &LicenceIssued) -> Result<Vec<Record>, Conflict> {
        let at = self.exported.unwrap_or(self.now);
        let in_force = self.licence.suspensions.iter().filter(|(period, _)| period.contains(at));
        let lift = |(period, accepted_at): &(Period, UnixMillis)| {
            if self.exported.is_none() || !self.can_lift() || at <= *accepted_at.max(&period.from) {
                return Err(Conflict::Suspended);
            }
            let (licence, issuer) = (row.licence.clone(), row.issuer.clone());
            let period = Some(v1::Period { from_ms: period.from.0, to_ms: at.0 });
            let lifted = LicenceSuspended { licence, issuer, period, reason: LIFTED.to_owned() };
            Ok(self.record(record, Body::LicenceSuspended(lifted)))
        };
        in_force.map(lift).collect()
    }

    fn can_lift(&self) -> bool {
        self.import.rules >= RulesVersion::FOLLOW_UP
    }

    /// A record of the present time, with the actor and the settings of the row's issue.
    fn record(&self, issue: &Record, body: Body) -> Record {
        let occurred_at = Some(Time { from_ms: self.now.0, until_ms: 0 });
        Record { body: Some(body), occurred_at, ..issue.clone() }
    }
}
