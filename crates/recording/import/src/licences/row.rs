//! One row of a registry.

use muniment_core::tag::{KeyError, Person};
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceIssued, Record};
use muniment_core::{Kind, UnixMillis};
use muniment_log_parser::{Row, RowError, RowFault, Rows};
use muniment_state_machine::state::period::Period;

use crate::register::Origin;

pub(super) struct LicenceRow {
    /// Absent in a separate list of suspensions or revocations.
    pub(super) issue: Option<Record>,
    /// A suspension or revocation.
    pub(super) end: Option<Record>,
    pub(super) holders: Vec<Person>,
    /// It was reported as a bad row. Its issue is only an [outline](outline_of), and so is its end.
    pub(super) is_bad: bool,
    /// Its number is personal data, so that no further issue may have it.
    pub(super) has_personal_number: bool,
    /// It comes from a rejects file, which may lack other rows of its licence.
    pub(super) is_retried: bool,
    pub(super) origin: Origin,
}

impl LicenceRow {
    /// The start of its term, if that is readable.
    pub(super) fn start(&self) -> Option<UnixMillis> {
        let Body::LicenceIssued(issue) = self.issue.as_ref()?.body.as_ref()? else { return None };
        issue.valid.map(|valid| UnixMillis(valid.from_ms))
    }
}

/// A suspension or revocation, without its reason.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct End {
    pub(super) kind: Kind,
    pub(super) period: Period,
}

impl End {
    pub(super) fn of(record: &Record) -> Option<Self> {
        match record.body.as_ref()? {
            Body::LicenceSuspended(body) => {
                Some(Self { kind: Kind::LicenceSuspended, period: Period::of(body.period.as_ref()) })
            }
            Body::LicenceRevoked(body) => {
                let period = Period { from: UnixMillis(body.effective_ms), ..Period::ALWAYS };
                Some(Self { kind: Kind::LicenceRevoked, period })
            }
            _ => None,
        }
    }

    pub(super) fn is_revocation(&self) -> bool {
        self.kind == Kind::LicenceRevoked
    }
}

/// Why a row cannot even be compared with the ledger.
///
/// A licence can outlive its year's tag key, or have a number that is no longer accepted. It must still be
/// recognised and revoked.
pub(super) fn fault_of(row: &Row) -> Option<&RowError> {
    let error = row.unwritable.as_deref()?;
    let bars_only_issue =
        matches!(error.fault, RowFault::TagKey(KeyError::Destroyed(_)) | RowFault::PersonalNumber);

    (!bars_only_issue).then_some(error)
}

/// What is readable of the current row, which is bad. The other fields are empty.
pub(super) fn outline_of(rows: &Rows, error: Option<&RowError>) -> LicenceIssued {
    let Some(Body::LicenceIssued(mut issue)) = rows.licence_outline().and_then(|record| record.body) else {
        return LicenceIssued::default();
    };

    let refusal = error.filter(|error| matches!(error.fault, RowFault::Refused(_)));
    match refusal.and_then(|error| error.field.as_deref()) {
        Some("licence_issued.licence") => issue.licence.clear(),
        Some("licence_issued.issuer") => issue.issuer.clear(),
        _ => {}
    }

    issue
}
