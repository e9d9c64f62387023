//! Why an anchor, a package or a report was not written.

use muniment_client::{Class, QueryError};
use muniment_io::UsageError;

use crate::Fault;

/// The result of writing.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why an anchor, a package or a report was not written.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A call or a file failed, or the selection cannot be exported.
    #[error("{0}")]
    Read(#[from] muniment_reader::Error),
    /// A token or a package is not accepted.
    #[error("{0}")]
    Fault(#[from] Fault),
    /// A member has not given what a package needs.
    #[error("{0}")]
    Incomplete(String),
}

impl Error {
    /// What sort of failure it is.
    #[must_use]
    pub fn class(&self) -> Class {
        match self {
            Self::Read(error) => error.class(),
            Self::Fault(fault) => fault.class(),
            Self::Incomplete(_) => Class::Other,
        }
    }

    pub(crate) fn incomplete(reason: impl std::fmt::Display) -> Self {
        Self::Incomplete(reason.to_string())
    }
}

impl From<muniment_client::Error> for Error {
    fn from(error: muniment_client::Error) -> Self {
        Self::Read(error.into())
    }
}

impl From<QueryError> for Error {
    fn from(error: QueryError) -> Self {
        Self::Read(error.into())
    }
}

impl From<UsageError> for Error {
    fn from(error: UsageError) -> Self {
        Self::Read(error.into())
    }
}
