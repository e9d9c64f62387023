//! Why a request is refused.

use muniment_client::Class;
use muniment_core::LeafIndex;
use serde::Serialize;

/// Why a reply, a case or a citizen's list was not made. All else in this crate only reads, and fails as a read does.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    /// A read failed.
    #[error("{0}")]
    Read(#[from] muniment_reader::Error),
    /// The user must change something.
    #[error("{0}")]
    Refused(#[from] Refusal),
}

impl RequestError {
    /// What sort of failure it is.
    #[must_use]
    pub fn class(&self) -> Class {
        match self {
            Self::Read(error) => error.class(),
            Self::Refused(_) => Class::Malformed,
        }
    }
}

/// What the user must change. Its text is for the command line; a page has its own for each code.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct Refusal {
    /// The reason.
    pub code: RefusalCode,
    /// The records or the case in question, and then the last correction or acceptance that is in the way.
    pub leaves: Vec<LeafIndex>,
    message: String,
}

impl Refusal {
    pub(crate) fn new(code: RefusalCode, leaves: &[LeafIndex], message: impl Into<String>) -> Self {
        Self { code, leaves: leaves.to_vec(), message: message.into() }
    }
}

/// The reason for a [`Refusal`]. `explorer/src/text/refusals.ts` has a text for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum RefusalCode {
    /// The record has no such finding that concerns the bureau.
    NoFinding,
    /// An acceptance must say which of a record's findings it means.
    SeveralTypes,
    /// The case is against another bureau.
    NotAccused,
    /// A reply to a case cannot select among its findings.
    CaseAsWhole,
    /// The reply would take back an acceptance.
    Accepted,
    /// A record has a correction that the user has not seen.
    Corrected,
    /// No record can refer to so many corrections.
    TooManyCorrections,
    /// The leaf is no case that the caller may read.
    NoCase,
    /// The write is about too many records.
    TooManyRecords,
    /// The case's deadline is out of range.
    PastDeadline,
    /// A record of the case does not concern the accused.
    NotConcerned,
    /// The case is closed already.
    Closed,
    /// A supervisor has decided the finding, so no reply changes it.
    Settled,
    /// The keys of citizens' tags are missing or outdated.
    NoSubjectKeys,
}
