//! Decides which records bring the ledger up to date with a row.
//!
//! A row does not say whether it is newer than what the ledger has. A renewal is assumed to be newer, because
//! ignoring it would flag honest uses. A shorter validity is assumed to be older, because applying it wrongly
//! would flag them too. A suspension is lifted only if `--exported` shows that the row is newer.

use std::io;

use muniment_core::tag::Person;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, LicenceChanged, LicenceIssued, LicenceSuspended, Record, Time};
use muniment_core::{RulesVersion, UnixMillis};
use muniment_intake::Import;
use muniment_ledger::state::period::Period;
use thiserror::Error;

use super::known::{Fact, Issue, Known, Registry, Suspension, Terms};
use super::reader::LicenceRow;
use crate::key::Name;

const LIFTED: &str = "The registry no longer lists this suspension.";

/// How a row contradicts the ledger, and the remedy.
#[derive(Debug, Error)]
pub(super) enum Conflict {
    #[error(
        "this number was issued with another {0}, which no record can change; correct the row, or map a number \
         that is unique. To end the licence all the same, import the row with the original value"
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
        "the ledger has a suspension that this row lacks. To lift it, import an export that was made after the \
         suspension was recorded, and give its time with --exported. That needs rules version 4"
    )]
    Suspended,
    #[error("the ledger has a suspension or its end from after this export; import the next export")]
    Overtaken,
    #[error("the ledger has an earlier revocation, which cannot be postponed; correct the row")]
    Postponed,
    #[error(
        "the ledger has this suspension with another end; correct the row, or submit a `licence_suspended` \
         record with the same start. Only rules version 4 lets that shorten it"
    )]
    SuspensionEnd,
}

/// The records to write for a row, and its conflict. It can have both: a conflict in the terms does not hold
/// back a suspension or revocation, nor the reverse.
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
    /// The suspensions that no later one has replaced.
    suspensions: Vec<Suspension>,
    replaced_suspensions: Vec<Period>,
    revoked_from: Option<UnixMillis>,
}

impl Licence {
    fn with(mut self, fact: Fact) -> Self {
        match fact {
            // The owner of an issuer's name can issue again what another bureau recorded.
            Fact::Issued(terms, issue) => {
                self = Self { issue: Some(issue), terms: vec![terms], ..Self::default() }
            }
            Fact::Changed(terms) => self.terms.push(terms),
            Fact::Suspended(new) => {
                let replaced =
                    self.suspensions.extract_if(.., |old| new.replaces && old.period.from == new.period.from);
                self.replaced_suspensions.extend(replaced.map(|old| old.period));
                self.suspensions.push(new);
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
    Ok(Comparison { registry: known.registry, import, exported, now: (import.now)(), licence }.plan(row))
}

struct Comparison<'a> {
    registry: &'a Registry,
    import: &'a Import,
    exported: Option<UnixMillis>,
    now: UnixMillis,
    licence: Licence,
}

impl Comparison<'_> {
    fn plan(mut self, row: &LicenceRow) -> Plan {
        let mut plan = Plan::default();
        let issue = row.issue.as_ref().and_then(|record| match &record.body {
            Some(Body::LicenceIssued(issue)) => Some((record, issue)),
            _ => None,
        });
        let end = row.end.as_ref().and_then(|record| record.body.as_ref());
        let is_revoked = self.licence.revoked_from.is_some_and(|from| from <= self.now);
        let is_revoking = matches!(end, Some(Body::LicenceRevoked(it)) if it.effective_ms <= self.now.0);
        match (issue, self.licence.issue) {
            (Some((record, _)), None) if !is_revoked => {
                plan.records.push(record.clone());
                if self.can_lift() {
                    // The new issue replaces everything that the ledger has about this licence.
                    self.licence = Licence::default();
                }
            }
            (Some((record, issue)), Some(issued)) => {
                if let Err(conflict) = self.check_identity(issue, row.holder.as_ref(), issued) {
                    let is_open = matches!(conflict, Conflict::Identity(_)) && !is_revoked && !is_revoking;
                    let records = is_open.then(|| self.extend(record, issue, issued, end.is_none()));
                    return Plan { conflict: Some(conflict), records: records.unwrap_or_default() };
                }
                // The terms of a revoked licence no longer matter.
                if !is_revoked && !is_revoking {
                    plan.add(self.change(record, issue, issued));
                }
            }
            _ => {}
        }
        let current = issue.filter(|(_, issue)| Period::of(issue.valid.as_ref()).until > self.now);
        let to_end = |is_lacking: bool| row.end.iter().filter(|_| is_lacking).cloned().collect::<Vec<_>>();
        let listed = match end {
            Some(Body::LicenceSuspended(it)) => Some(Period::of(it.period.as_ref())),
            _ => None,
        };
        if let Some(Body::LicenceRevoked(it)) = end {
            plan.add(self.lacks_revocation(UnixMillis(it.effective_ms)).map(to_end));
        } else if is_revoked && current.is_some() {
            plan.conflict = Some(Conflict::Revoked);
        } else {
            plan.add(listed.as_ref().map_or(Ok(false), |period| self.lacks_suspension(period)).map(to_end));
            // If the row's own suspension cannot be recorded, the ledger's suspensions must not be lifted.
            let is_held = matches!(plan.conflict, Some(Conflict::SuspensionEnd | Conflict::Overtaken));
            if let Some((record, issue)) = current.filter(|_| !is_held) {
                plan.add(self.lift(record, issue, listed.map(|period| period.from)));
            }
        }
        plan
    }

    /// Fails if the row may be about another licence with this number, or about an earlier validity period of
    /// this one. Such a row must not suspend or revoke the licence.
    fn check_identity(
        &self,
        row: &LicenceIssued,
        holder: Option<&Person>,
        issued: Issue,
    ) -> Result<(), Conflict> {
        // Tag keys are yearly, and a renewal can have another year of issue. So tag the holder for the year
        // of the recorded issue. If that year's key was destroyed, the holder is not compared.
        let tags = || self.import.tag_keys.as_ref()?.tags_in(holder?, issued.year?).ok();
        let valid = Period::of(row.valid.as_ref());
        let is_later = |terms: &Terms| terms.valid.from > valid.from && terms.valid.until > valid.until;
        if tags().is_some_and(|tags| tags.iter().all(|tag| self.registry.hash(tag) != issued.holder_tag)) {
            Err(Conflict::Identity("holder"))
        } else if self.registry.hash(row.r#type.as_bytes()) != issued.r#type {
            Err(Conflict::Identity("`type`"))
        } else if self.licence.terms.last().is_some_and(is_later) {
            Err(Conflict::Older)
        } else {
            Ok(())
        }
    }

    /// For a row with another holder or type, the records that extend the validity or lift a suspension. They
    /// are written despite the conflict: uses name only the number, and would otherwise be flagged.
    fn extend(&self, record: &Record, row: &LicenceIssued, issued: Issue, is_in_force: bool) -> Vec<Record> {
        let (until, mut records) = (Period::of(row.valid.as_ref()).until, Vec::new());
        if let Some(current) = self.licence.terms.last().filter(|it| it.valid.until < until) {
            let consent_required = row.consent_required && current.consent_required;
            let renewal = LicenceIssued { consent_required, ..row.clone() };
            records.extend(self.change(record, &renewal, issued).ok().flatten());
        }
        if is_in_force && until > self.now {
            records.extend(self.lift(record, row, None).unwrap_or_default());
        }
        records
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
            // Digests are compared only if the licence was never changed: a `licence_changed` record that was
            // submitted directly may have a digest that no row gives.
            return match (earlier, self.registry.hash(&row.digest) == issued.digest) {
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
        let mut counting = self.licence.suspensions.iter().map(|it| &it.period);
        if counting.clone().any(|known| known == period) {
            return Ok(false);
        }
        let is_fixed = !self.can_lift() && counting.any(|known| known.from == period.from);
        // An older export must not bring back an end that was replaced.
        if is_fixed || self.licence.replaced_suspensions.contains(period) {
            return Err(Conflict::SuspensionEnd);
        }
        let is_newer = |it: &Suspension| self.exported.is_some_and(|at| at <= it.accepted_at);
        if self.licence.suspensions.iter().any(is_newer) { Err(Conflict::Overtaken) } else { Ok(true) }
    }

    /// The records that end, at the export's time, all suspensions but the one with the start `listed`.
    ///
    /// A registry may call a licence valid until its suspension begins. So a future suspension is cancelled
    /// only if the registry itself had listed it. A period cannot be empty, so a millisecond of it stays.
    fn lift(
        &self,
        record: &Record,
        row: &LicenceIssued,
        listed: Option<UnixMillis>,
    ) -> Result<Vec<Record>, Conflict> {
        let (at, system) = (self.exported.unwrap_or(self.now), self.registry.system(record));
        let end = |it: &Suspension| at.0.max(it.period.from.0 + 1);
        let is_lacking = |it: &&Suspension| {
            Some(it.period.from) != listed
                && end(it) < it.period.until.0
                && (it.period.from <= at || it.system == system)
        };
        let lift = |it: &Suspension| {
            if self.exported.is_none() || !self.can_lift() || at <= it.accepted_at {
                return Err(Conflict::Suspended);
            }
            let (licence, issuer) = (row.licence.clone(), row.issuer.clone());
            let period = Some(v1::Period { from_ms: it.period.from.0, to_ms: end(it) });
            let lifted = LicenceSuspended { licence, issuer, period, reason: LIFTED.to_owned() };
            Ok(self.record(record, Body::LicenceSuspended(lifted)))
        };
        self.licence.suspensions.iter().filter(is_lacking).map(lift).collect()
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
