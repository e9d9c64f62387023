//! What a record says was done, where its kind alone would mislead. A `licence_used` may be a check that turned the
//! licence down, and a `licence_suspended` may end a suspension.
//!
//! The offline verifier has the same functions in TypeScript. `tests/vectors/meaning.json` holds both to one result.

use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUse, Outcome, Period, Record};
use muniment_core::{Flag, Stub};
use serde::Serialize;

/// What was done with data or with a licence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Act {
    /// Data was accessed.
    Accessed,
    /// An access was refused.
    Refused,
    /// An access failed.
    Failed,
    /// Data was delivered.
    Delivered,
    /// A party relied on a licence that was shown or fetched.
    Relied,
    /// A party only asked whether a licence is valid.
    Checked,
    /// A licence was suspended.
    Suspended,
    /// A licence's suspension was ended, or cancelled before it began.
    Resumed,
}

/// The count to which a report adds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Tally {
    /// The uses of data and of licences.
    Use,
    /// The checks of licences.
    Check,
    /// The accesses that were refused or failed.
    Attempt,
}

impl Act {
    /// `record` is the version that is [in effect](crate::Corrections::in_effect). `None` for other kinds.
    #[must_use]
    pub fn of(stub: &Stub, record: &Record) -> Option<Self> {
        Some(match record.body.as_ref()? {
            Body::AccessExecuted(access) => match access.outcome() {
                Outcome::Succeeded | Outcome::Unspecified => Self::Accessed,
                Outcome::Refused => Self::Refused,
                Outcome::Failed => Self::Failed,
            },
            Body::DataDelivered(_) => Self::Delivered,
            Body::LicenceUsed(used) => match used.mode() {
                LicenceUse::Shown | LicenceUse::Fetched | LicenceUse::Unspecified => Self::Relied,
                LicenceUse::Checked => Self::Checked,
            },
            Body::LicenceSuspended(suspension) => {
                // No kind resumes a licence. The issuer states the suspension again, with an end that has passed. No
                // record can state an empty period, so a cancelled suspension keeps its first millisecond.
                let Period { from_ms, to_ms } = suspension.period.unwrap_or_default();
                let is_over = to_ms != 0 && to_ms <= stub.accepted_at.0;
                let is_cancelled = to_ms.checked_sub(from_ms) == Some(1);

                if is_over || is_cancelled { Self::Resumed } else { Self::Suspended }
            }
            _ => return None,
        })
    }

    /// `None` for a decision.
    #[must_use]
    pub const fn tally(self) -> Option<Tally> {
        match self {
            Self::Accessed | Self::Delivered | Self::Relied => Some(Tally::Use),
            Self::Checked => Some(Tally::Check),
            Self::Refused | Self::Failed => Some(Tally::Attempt),
            Self::Suspended | Self::Resumed => None,
        }
    }

    /// The word that must stand beside the record's kind, unless that says enough.
    #[must_use]
    pub const fn qualifier(self) -> Option<&'static str> {
        match self {
            Self::Refused => Some("refused"),
            Self::Failed => Some("failed"),
            Self::Checked => Some("only checked"),
            Self::Resumed => Some("resumed"),
            Self::Accessed | Self::Delivered | Self::Relied | Self::Suspended => None,
        }
    }
}

/// The holder's consent to one use of a licence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Consent {
    /// The report has the digest of a consent.
    Given,
    /// It has none, although the licence required one.
    Missing,
}

impl Consent {
    /// By a report as it was `stated`, and as it is after its corrections. `None` if it states no consent, and none
    /// is known to have been required.
    #[must_use]
    pub fn of(stub: &Stub, stated: &Record, current: &Record) -> Option<Self> {
        let Some(Body::LicenceUsed(stated)) = &stated.body else { return None };
        let Some(Body::LicenceUsed(current)) = &current.body else { return None };
        if !current.consent_digest.is_empty() {
            return Some(Self::Given);
        }

        // The flag says nothing about a licence to which the report was corrected.
        let is_same_licence = stated.licence == current.licence && stated.issuer == current.issuer;
        (is_same_licence && stub.verdict.has(Flag::L02)).then_some(Self::Missing)
    }

    /// It in Chinese and in English.
    #[must_use]
    pub const fn in_words(self) -> (&'static str, &'static str) {
        match self {
            Self::Given => ("经持有人同意", "with the holder's consent"),
            Self::Missing => ("缺少所需的持有人同意", "without the required consent"),
        }
    }
}
