//! Why a record is not drafted, or a thing is not found.

use muniment_client::Class;
use muniment_io::UsageError;
use serde::Serialize;

/// The result of drafting or of a search.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a record is not drafted, or a thing is not found.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A read failed.
    #[error("{0}")]
    Read(#[from] muniment_reader::Error),
    /// The user must change something.
    #[error("{0}")]
    Refused(#[from] Refusal),
    /// The ledger has what is needed, but this caller or this release cannot read it.
    #[error("{0}")]
    Unreadable(String),
}

impl Error {
    /// What sort of failure it is.
    #[must_use]
    pub fn class(&self) -> Class {
        match self {
            Self::Read(error) => error.class(),
            Self::Refused(refusal) => refusal.class,
            Self::Unreadable(_) => Class::Other,
        }
    }

    /// Whether a member refused a call because the caller may not read its results.
    #[must_use]
    pub fn is_not_permitted(&self) -> bool {
        matches!(self, Self::Read(error) if error.is_not_permitted())
    }
}

impl From<muniment_client::Error> for Error {
    fn from(error: muniment_client::Error) -> Self {
        Self::Read(error.into())
    }
}

impl From<UsageError> for Error {
    fn from(error: UsageError) -> Self {
        Self::Read(error.into())
    }
}

/// What the user must change. Nothing was written.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct Refusal {
    class: Class,
    /// Names the reason, for a program that words it in another language. Rare reasons have none.
    pub code: Option<RefusalCode>,
    message: String,
}

/// The classes of [`Refusal`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefusalKind {
    /// The input is wrong, incomplete or ambiguous.
    Invalid,
    /// The caller can see no such thing.
    Unknown,
    /// It is another bureau's to do.
    NotPermitted,
    /// The present state does not allow it, or it is done already.
    Conflict,
}

impl RefusalKind {
    const fn class(self) -> Class {
        match self {
            Self::Invalid => Class::Malformed,
            Self::Unknown => Class::NotFound,
            Self::NotPermitted => Class::NotPermitted,
            Self::Conflict => Class::Conflict,
        }
    }

    /// A refusal of this class. The message says what is wrong, and the remedy.
    pub fn because(self, message: impl Into<String>) -> Error {
        Refusal { class: self.class(), code: None, message: message.into() }.into()
    }

    /// As [`Self::because`], with a [`Refusal::code`].
    pub fn coded(self, code: RefusalCode, message: impl Into<String>) -> Error {
        Refusal { class: self.class(), code: Some(code), message: message.into() }.into()
    }
}

/// The reason for a [`Refusal`]. `explorer/src/text/refusals.ts` has a text for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum RefusalCode {
    /// Only another bureau can do it.
    NotEntitled,
    /// A name or a text is not valid in a record.
    InvalidName,
    /// No bureau or party has the name.
    NoParty,
    /// Several have it.
    AmbiguousParty,
    /// The catalogue has no such data set.
    NoDataSet,
    /// The data set has no single item of that name.
    NoItem,
    /// The data set's code is in use.
    CodeTaken,
    /// The data set was withdrawn from the catalogue.
    Withdrawn,
    /// The catalogue says that the data set is not shared.
    NotShared,
    /// The record would change nothing.
    Unchanged,
    /// The period ends before it begins.
    WrongPeriod,
    /// A data set has another provider than the one that is asked.
    WrongProvider,
    /// The grantee is the grantor.
    OwnData,
    /// No application matches.
    NoApplication,
    /// The same application is waiting.
    AlreadyApplied,
    /// The application, objection or recall has had its answer.
    Decided,
    /// No grant matches.
    NoGrant,
    /// The same terms are granted already.
    AlreadyGranted,
    /// An amendment is scheduled for a later time.
    AmendedLater,
    /// The amendment would take effect after the grant's end.
    AfterEnd,
    /// The grant is suspended already.
    Suspended,
    /// It has no suspension to end.
    NotSuspended,
    /// It is scheduled to resume at a later time.
    ResumesLater,
    /// It is revoked already.
    Revoked,
}
