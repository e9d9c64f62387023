//! Why an audit could not go on. What it finds in a ledger is a deviation, and no error.

use std::fmt::Display;
use std::io;

use muniment_client::Class;
use muniment_io::UsageError;
use muniment_state_machine::{RestoreError, StoreFault};

/// The result of a step of an audit.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why an audit could not go on.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A call failed.
    #[error("{0}")]
    Call(#[from] muniment_client::Error),
    /// A file or directory that the user named is unusable.
    #[error("{0}")]
    Usage(#[from] UsageError),
    /// A data directory cannot be read.
    #[error("{0}")]
    Directory(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The saved state's dump cannot be restored.
    #[error("{0}")]
    Restore(#[from] RestoreError),
    /// The object store in the work directory failed.
    #[error("{0}")]
    WorkDir(#[from] StoreFault),
    /// A local file failed.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// Any other failure.
    #[error("{0}")]
    Failed(String),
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
            Self::During(_, error) => error.class(),
            Self::Usage(_) => Class::Malformed,
            Self::Directory(_) | Self::Restore(_) | Self::WorkDir(_) | Self::Io(_) | Self::Failed(_) => {
                Class::Other
            }
        }
    }

    pub(crate) fn of_directory(cause: impl std::error::Error + Send + Sync + 'static) -> Self {
        Self::Directory(Box::new(cause))
    }

    pub(crate) fn failed(reason: impl Display) -> Self {
        Self::Failed(reason.to_string())
    }
}

pub(crate) trait During<T> {
    fn during(self, action: impl FnOnce() -> String) -> Result<T>;
}

impl<T, E: Into<Error>> During<T> for Result<T, E> {
    fn during(self, action: impl FnOnce() -> String) -> Result<T> {
        self.map_err(|error| Error::During(action(), Box::new(error.into())))
    }
}
