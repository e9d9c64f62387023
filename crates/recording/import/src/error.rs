//! Why an import ended early.

use std::fmt::Display;
use std::io;

use muniment_client::{Class, Error, QueryError};
use muniment_log_parser::FileError;

/// Why an import ended early. Some rows may have been written, and running the same import again is safe.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// An option, a key or a row cannot be used. The text has the remedy.
    #[error("{0}")]
    Unusable(String),
    /// A log cannot be read.
    #[error("{0}")]
    File(#[from] FileError),
    /// A call failed.
    #[error("{0}")]
    Call(#[from] Error),
    /// A call failed while rows were being written.
    #[error("{consequence}: {source}")]
    Stopped {
        /// What that means for the import.
        consequence: &'static str,
        /// The call's error.
        source: Error,
    },
    /// A lookup failed.
    #[error("{0}")]
    Query(#[from] QueryError),
    /// The entries or grants to compare a sheet with cannot be read, or have changed since.
    #[error("{0}")]
    Sharing(#[from] muniment_sharing::Error),
    /// The state directory, the rejects file or the observer failed.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The ledger or this program broke an invariant.
    #[error("{0}")]
    Unexpected(String),
}

impl ImportError {
    /// What sort of failure it is.
    #[must_use]
    pub fn class(&self) -> Class {
        match self {
            Self::Unusable(_) => Class::Malformed,
            Self::File(error) if error.is_unusable() => Class::Malformed,
            Self::Call(source) | Self::Stopped { source, .. } => source.class(),
            Self::Query(error) => error.class(),
            Self::Sharing(error) => error.class(),
            Self::File(_) | Self::Io(_) | Self::Unexpected(_) => Class::Other,
        }
    }

    /// A write failed, and the rejects file stays as it was.
    pub(crate) const fn stopped(source: Error) -> Self {
        Self::Stopped { consequence: "the import stopped early, without saving rejected rows", source }
    }

    pub(crate) fn unexpected(what: impl Display) -> Self {
        Self::Unexpected(what.to_string())
    }
}

/// Adds to an error what was being done, such as "write FILE".
pub(crate) trait During<T> {
    fn during<A: Display>(self, action: impl FnOnce() -> A) -> io::Result<T>;
}

impl<T> During<T> for io::Result<T> {
    fn during<A: Display>(self, action: impl FnOnce() -> A) -> Self {
        self.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", action())))
    }
}
