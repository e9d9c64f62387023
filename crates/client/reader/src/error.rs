//! Why a read failed.

use std::io;

use muniment_client::{Class, LedgerRecord, QueryError};
use muniment_core::{LeafIndex, Reason, RulesVersion};
use muniment_io::UsageError;

/// The result of a read.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a read failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A call failed.
    #[error("{0}")]
    Call(#[from] muniment_client::Error),
    /// An answer failed verification.
    #[error("{0}")]
    Refuted(#[source] QueryError),
    /// What the user typed cannot be asked.
    #[error("{0}")]
    Usage(#[from] UsageError),
    /// The reports that a result would rest on have expired, so it would seem to say that there were none.
    #[error("{0}")]
    Expired(String),
    /// A member has withheld a record that the caller may read.
    #[error(
        "the member withheld leaf {0}, which your bureau may read: if that persists, follow another member"
    )]
    WronglyWithheld(LeafIndex),
    /// The names cannot be recomputed, because this build does not know the rules of the governance record at a leaf.
    #[error("leaf {0} has rules version {1}: use a newer muniment, or add --unproven")]
    NewerRules(LeafIndex, RulesVersion),
    /// A write needs a later rules version than the ledger has.
    #[error(
        "nothing was written: this needs rules version {needed}, and the ledger has {in_force}. Every bureau runs \
         `muniment cluster upgrade` first"
    )]
    OldRules {
        /// The version that the write needs.
        needed: RulesVersion,
        /// The ledger's version.
        in_force: RulesVersion,
    },
    /// This record has changed what a decision is about, after its author read it.
    #[error(
        "nothing was written, because {} came first. Read it with `muniment record get {}`, and decide again",
        crate::read_point::describe(.0),
        .0.leaf
    )]
    Changed(Box<LedgerRecord>),
    /// A member's records are not what the rules allow.
    #[error("{0}")]
    Inconsistent(String),
    /// A local copy of records is damaged or outdated, and must be made again.
    #[error("{0}")]
    Unusable(String),
    /// A source of records cannot answer this read.
    #[error("{0}")]
    Unanswered(String),
    /// An action on a local file failed.
    #[error("{0}: {1}")]
    File(String, #[source] io::Error),
    /// The task that fetched records was cancelled.
    #[error("{0}")]
    Cancelled(#[from] tokio::task::JoinError),
    /// Another error, with the action that it ended.
    #[error("{0}: {1}")]
    During(String, #[source] Box<Error>),
}

impl Error {
    /// What sort of failure it is.
    #[must_use]
    pub fn class(&self) -> Class {
        match self {
            Self::Call(error) => error.class(),
            Self::Refuted(error) => error.class(),
            Self::During(_, error) => error.class(),
            Self::Usage(_) | Self::Expired(_) | Self::OldRules { .. } => Class::Malformed,
            Self::Changed(_) => Class::Conflict,
            Self::WronglyWithheld(_) => Class::Tampered,
            Self::NewerRules(..)
            | Self::Inconsistent(_)
            | Self::Unusable(_)
            | Self::Unanswered(_)
            | Self::File(..)
            | Self::Cancelled(_) => Class::Other,
        }
    }

    /// Names the action that it ended.
    #[must_use]
    pub fn during(self, action: impl Into<String>) -> Self {
        Self::During(action.into(), Box::new(self))
    }

    /// The error without those names.
    #[must_use]
    pub fn cause(&self) -> &Self {
        if let Self::During(_, error) = self { error.cause() } else { self }
    }

    /// Whether a member refused the call because the caller may not read its results.
    #[must_use]
    pub fn is_not_permitted(&self) -> bool {
        matches!(self.cause(), Self::Call(error) if error.reason() == Some(Reason::NotPermitted))
    }

    /// Whether the ledger lacks what the call asked for.
    #[must_use]
    pub fn is_not_found(&self) -> bool {
        matches!(self.cause(), Self::Call(error) if error.reason() == Some(Reason::NotFound))
    }
}

impl From<QueryError> for Error {
    fn from(error: QueryError) -> Self {
        match error {
            QueryError::Call(error) => Self::Call(error),
            refuted @ QueryError::Answer { .. } => Self::Refuted(refuted),
        }
    }
}

/// Names the action in the error of a file.
pub trait OnFile<T> {
    /// `action` is a phrase such as `read HEAD`.
    fn on_file(self, action: impl std::fmt::Display) -> Result<T>;
}

impl<T> OnFile<T> for io::Result<T> {
    fn on_file(self, action: impl std::fmt::Display) -> Result<T> {
        self.map_err(|error| Error::File(action.to_string(), error))
    }
}

impl From<Error> for io::Error {
    fn from(error: Error) -> Self {
        Self::other(error)
    }
}
