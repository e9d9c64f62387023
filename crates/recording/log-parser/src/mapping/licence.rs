//! The rows of a licence registry. A row gives an issue, and by its status also a suspension or revocation.
//!
//! The ledger judges other bureaus' uses by these records, and none can be taken back. So nothing has a
//! default or a substitute: a row that is not clear is rejected.

use muniment_core::record::{self, RecordError};
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceIssued, LicenceRevoked, LicenceSuspended, Period, Record, Time};
use muniment_core::{Kind, Reason, RulesVersion, cells};

use super::source::{Fault, Notes, Origin, Rule};
use super::{Mapping, MappingFault};
use crate::error::RowFault;
use crate::event::{is_rounded, means_absent};
use crate::fields::{Fields, scalar_text, whole_part};
use crate::rows::Import;
use crate::target::{AMBIGUOUS, ENVELOPE, EXPIRED, REASON, REVOKED, SUSPENDED, Target};

/// The fields that a mapping may leave out.
const OPTIONAL: [&str; 3] = ["consent_required", "effective", "reason"];
/// The fields that are often made from long numbers.
const NUMBERS: [&str; 3] = ["licence", "issuer", "digest"];
/// The fields that show which licence and term a bad row may be about.
const OUTLINE: [&str; 4] = ["licence", "issuer", "type", "valid.from"];
/// The fields that say when a suspension or revocation applies.
const END_TIMES: [&str; 3] = ["period.from", "period.to", "effective"];
/// A registry may call a licence expired on its last day.
const LAST_DAY_MS: u64 = 25 * 60 * 60 * 1_000;

pub(super) const fn is_decision(kind: Kind) -> bool {
    matches!(kind, Kind::LicenceIssued | Kind::LicenceSuspended | Kind::LicenceRevoked)
}

/// Checks that the rules of a table fill its required fields, and replace no value.
pub(super) fn check_rules(targets: &[Target], rules: &[Rule]) -> Result<(), MappingFault> {
    let is_filled = |path| OPTIONAL.contains(&path) || rules.iter().any(|rule| rule.target.path == path);
    if let Some(target) = targets.iter().find(|target| !is_filled(target.path)) {
        return Err(MappingFault::MissingKey { key: target.path });
    }
    if let Some(rule) = rules.iter().find(|rule| rule.substitutes(None) > 0) {
        let what = format!("`{}`: `refused` does not apply to licences: remove it", rule.target.path);
        return Err(MappingFault::Contradiction(what));
    }
    Ok(())
}

impl Mapping {
    /// Whether its records issue, suspend or revoke licences.
    #[must_use]
    pub const fn is_for_licences(&self) -> bool {
        is_decision(self.kind)
    }

    /// As [`crate::Rows::licence_outline`].
    pub(crate) fn licence_outline(&self, fields: &Fields, import: &Import) -> Option<Record> {
        let body = match self.kind {
            Kind::LicenceIssued => Body::LicenceIssued(LicenceIssued::default()),
            Kind::LicenceSuspended | Kind::LicenceRevoked => end_of(&LicenceIssued::default(), self.kind),
            _ => return None,
        };
        let mut record = Record { body: Some(body), ..Record::default() };

        for rule in self.rules.iter().filter(|rule| OUTLINE.contains(&rule.target.path)) {
            if check_unaltered(rule, fields).is_ok() {
                drop(rule.apply(fields, import, None, &mut record, &mut Notes::default()));
            }
        }

        Some(record)
    }

    /// As [`crate::Rows::ended_licence_outline`].
    pub(crate) fn ended_licence_outline(
        &self,
        fields: &Fields,
        import: &Import,
    ) -> Option<(Option<Record>, Record)> {
        let mut record = Record {
            schema_version: 1,
            ledger_id: import.ledger_id.0.to_vec(),
            submitter: import.submitter.0,
            historic: self.historic,
            ..self.licence_outline(fields, import)?
        };

        // Without its visibility, a record about a confidential licence would be open. Its time is not needed.
        let is_needed = |rule: &&Rule| {
            let is_of_envelope = ENVELOPE.iter().any(|target| target.path == rule.target.path);
            rule.target.path == "status" || is_of_envelope && rule.target.path != "occurred_at"
        };
        let mut notes = Notes::default();
        for rule in self.rules.iter().filter(is_needed) {
            rule.apply(fields, import, None, &mut record, &mut notes).ok()?;
        }

        let mut issue = None;
        let mut rules: Vec<&Rule> = self.rules.iter().collect();
        if let Some(Body::LicenceIssued(issued)) = &record.body {
            let kind = match notes.status? {
                SUSPENDED => Kind::LicenceSuspended,
                REVOKED => Kind::LicenceRevoked,
                _ => return None,
            };

            issue = Some(record.clone());
            record.body = Some(end_of(issued, kind));
            rules = self.ends.iter().filter(|(of, _)| *of == kind).flat_map(|(_, rules)| rules).collect();
        }

        record.occurred_at = Some(Time::at((import.now)()));
        if let Some(Body::LicenceSuspended(suspension)) = &mut record.body {
            suspension.period = Some(Period::default());
        }
        for rule in rules.iter().filter(|rule| END_TIMES.contains(&rule.target.path)) {
            // An unreadable time leaves the end in force now.
            drop(rule.apply(fields, import, None, &mut record, &mut Notes::default()));
        }

        record::check(&record, None).is_ok().then_some((issue, record))
    }

    /// Checks a licence's row, and returns the suspension or revocation that its status calls for.
    pub(crate) fn licence_end(
        &self,
        fields: &Fields,
        import: &Import,
        record: &Record,
        notes: &mut Notes,
    ) -> Result<Option<Box<Record>>, Fault> {
        if !self.is_for_licences() {
            return Ok(None);
        }
        self.check_numbers(fields)?;

        let issue = match &record.body {
            Some(Body::LicenceIssued(issue)) => issue,
            Some(Body::LicenceSuspended(suspension)) => {
                return checked("period", suspension.period).map(|_| None);
            }
            _ => return Ok(None),
        };

        let valid = checked("valid", issue.valid)?;
        let now = (import.now)().0;
        let in_status = |fault| (Some("status".to_owned()), fault);
        let kind = match notes.status.ok_or_else(|| in_status(RowFault::Required))? {
            AMBIGUOUS => return Err(in_status(RowFault::AmbiguousStatus)),
            SUSPENDED => Kind::LicenceSuspended,
            REVOKED => Kind::LicenceRevoked,
            EXPIRED if valid.to_ms == 0 || valid.to_ms > now + LAST_DAY_MS => {
                return Err(in_status(RowFault::NotExpired));
            }
            _ => return Ok(None),
        };

        // Check the issue first. The suspension or revocation repeats its number, and would otherwise be
        // blamed for an invalid one.
        record::check(record, None).map_err(|error| self.refusal(error))?;
        let mut end = Record { body: Some(end_of(issue, kind)), ..record.clone() };
        for rule in self.ends.iter().filter(|(of, _)| *of == kind).flat_map(|(_, rules)| rules) {
            rule.apply(fields, import, None, &mut end, notes)?;
        }

        let from_ms = match &end.body {
            Some(Body::LicenceSuspended(suspension)) => {
                checked("suspended.period", suspension.period)?.from_ms
            }
            Some(Body::LicenceRevoked(revocation)) => revocation.effective_ms,
            _ => return Ok(None),
        };

        let from_ms = if from_ms == 0 { now } else { from_ms.min(now) };
        end.occurred_at = Some(Time { from_ms, until_ms: 0 });
        self.drop_bad_reason(fields, &mut end, notes);
        record::check(&end, None).map_err(|error| self.refusal(error))?;
        Ok(Some(Box::new(end)))
    }

    /// Leaves out the reason of a suspension or a revocation if the ledger would refuse it, or it names a holder.
    pub(crate) fn drop_bad_reason(&self, fields: &Fields, record: &mut Record, notes: &mut Notes) {
        let Some(reason) = reason_of(record).filter(|reason| !reason.is_empty()) else { return };

        let names_person = self.names_person(fields, reason);
        let checked =
            record::check(record, None).and_then(|()| record::check_rules(record, RulesVersion::NEWEST));
        if names_person || checked.is_err_and(|error| error.field.ends_with(REASON)) {
            reason_of(record).into_iter().for_each(String::clear);
            notes.has_lost_reason = true;
        }
    }

    /// The fault of a row whose record the ledger would refuse.
    pub(crate) fn refusal(&self, RecordError { reason, field, detail }: RecordError) -> Fault {
        let is_number = self.is_for_licences() && field.ends_with(".licence");
        let is_personal = is_number && reason == Reason::PersonalData;
        (Some(field), if is_personal { RowFault::PersonalNumber } else { RowFault::Refused(detail) })
    }

    /// For licences, turns a missing value into `RowFault::Required`. The usual message recommends a fallback
    /// value, which for a licence would be a guess.
    pub(crate) fn without_fallback(&self, (field, fault): Fault) -> Fault {
        let is_required = self.is_for_licences() && matches!(fault, RowFault::Missing | RowFault::Blank);
        (field, if is_required { RowFault::Required } else { fault })
    }

    /// The row's fields that the licence's number is made from.
    pub(super) fn licence_fields(&self) -> impl Iterator<Item = &String> {
        let rule = self.rules.iter().find(|rule| rule.target.path == "licence");
        self.fields().iter().filter(move |name| rule.is_some_and(|rule| rule.reads(name)))
    }

    /// Whether a registry's number may have been formatted for display. Some are issued that way, so the row stands.
    pub(crate) fn has_formatted_licence(&self, fields: &Fields) -> bool {
        let is_formatted = |name: &String| {
            fields.get(name).and_then(scalar_text).is_some_and(|text| may_be_formatted(&text))
        };
        self.is_for_licences() && self.licence_fields().any(is_formatted)
    }

    fn check_numbers(&self, fields: &Fields) -> Result<(), Fault> {
        let mut rules = self.rules.iter().filter(|rule| NUMBERS.contains(&rule.target.path));
        rules.try_for_each(|rule| check_unaltered(rule, fields))
    }
}

/// Checks that no value [is altered](is_altered), up to the first of a rule's sources that has all its values.
fn check_unaltered(rule: &Rule, fields: &Fields) -> Result<(), Fault> {
    let text_of = |name: &str| fields.get(name).and_then(scalar_text);

    for source in
        rule.sources.iter().filter(|source| source.when.as_ref().is_none_or(|when| when.matches(fields)))
    {
        let names: Vec<&str> = match &source.origin {
            Origin::Field(name) => vec![name],
            Origin::Template(template) => template.fields().collect(),
            Origin::Constant(_) | Origin::Citation(_) | Origin::GrantedTo(_) => continue,
        };

        if let Some(name) = names.iter().find(|name| text_of(name).is_some_and(|text| is_altered(&text))) {
            return Err((Some((*name).to_owned()), RowFault::AlteredNumber));
        }
        if !source.optional
            || names.iter().all(|name| text_of(name).is_some_and(|text| !text.trim().is_empty()))
        {
            break;
        }
    }
    Ok(())
}

fn reason_of(record: &mut Record) -> Option<&mut String> {
    match record.body.as_mut()? {
        Body::LicenceSuspended(suspension) => Some(&mut suspension.reason),
        Body::LicenceRevoked(revocation) => Some(&mut revocation.reason),
        _ => None,
    }
}

/// A suspension or revocation that only names its licence.
fn end_of(issue: &LicenceIssued, kind: Kind) -> Body {
    let (licence, issuer) = (issue.licence.clone(), issue.issuer.clone());
    match kind {
        Kind::LicenceSuspended => {
            Body::LicenceSuspended(LicenceSuspended { licence, issuer, ..LicenceSuspended::default() })
        }
        _ => Body::LicenceRevoked(LicenceRevoked { licence, issuer, ..LicenceRevoked::default() }),
    }
}

/// Returns a period if it has a start and is not empty. `path` names it in errors.
fn checked(path: &str, period: Option<Period>) -> Result<Period, Fault> {
    match period.unwrap_or_default() {
        Period { from_ms: 0, .. } => Err((Some(format!("{path}.from")), RowFault::Required)),
        Period { from_ms, to_ms } if (1..=from_ms).contains(&to_ms) => {
            Err((Some(format!("{path}.to")), RowFault::EndsBeforeStart))
        }
        period => Ok(period),
    }
}

fn may_be_formatted(text: &str) -> bool {
    let has_full_width_digit = text.contains(|character| matches!(character, '０'..='９'));
    has_full_width_digit || is_in_thousands(text, ' ') || is_in_thousands(text, '.')
}

/// Whether a text is a number with this separator between its thousands.
fn is_in_thousands(text: &str, separator: char) -> bool {
    let Some((first, rest)) = text.split_once(separator) else { return false };
    let is_digits = |group: &str| group.bytes().all(|byte| byte.is_ascii_digit());
    is_digits(first) && rest.split(separator).all(|group| group.len() == 3 && is_digits(group))
}

/// Whether a value is a placeholder, is masked, has a control character, or is what a spreadsheet or data
/// frame made of a number: `1.23E+17`, `123.0`, `1,234,567`, `'123` or `="123"`.
fn is_altered(text: &str) -> bool {
    let is_float = || text.replace(',', ".").parse::<f64>().is_ok();
    is_rounded(text)
        || text.contains('+') && is_float()
        || is_in_thousands(text, ',')
        || whole_part(text).is_some()
        || text.starts_with(['\'', '=', '"'])
        || text.contains("**")
        || text.contains(char::is_control)
        || means_absent(text)
        || cells::ERRORS.contains(&text)
}
