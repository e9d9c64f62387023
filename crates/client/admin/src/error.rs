//! Why an administrator's task failed.

use std::fmt::Display;
use std::io;

use muniment_client::Class;
use muniment_io::{UsageError, console};

/// The result of an administrator's task.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why an administrator's task failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A call failed.
    #[error("{0}")]
    Call(#[from] muniment_client::Error),
    /// The ledger's names or a local file could not be read.
    #[error("{0}")]
    Read(#[from] muniment_reader::Error),
    /// A file that the user named is unusable.
    #[error("{0}")]
    Usage(#[from] UsageError),
    /// The ledger has no such member.
    #[error("{0}")]
    Missing(String),
    /// A file could not be written, or a callback failed.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// Any other failure.
    #[error("{0}")]
    Failed(String),
}

impl Error {
    /// What sort of failure it is.
    #[must_use]
    pub fn class(&self) -> Class {
        match self {
            Self::Call(error) => error.class(),
            Self::Read(error) => error.class(),
            Self::Usage(_) => Class::Malformed,
            Self::Missing(_) => Class::NotFound,
            Self::Io(_) | Self::Failed(_) => Class::Other,
        }
    }

    pub(crate) fn failed(action: impl Display, cause: &dyn std::error::Error) -> Self {
        Self::Failed(format!("{action}: {}", console::describe(cause)))
    }

    pub(crate) fn no_endpoints() -> Self {
        Self::Failed("the context has no endpoints".to_owned())
    }
}
