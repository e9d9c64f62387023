//! Why a server does not start. A failed call of a page is a `Failure`.

use std::io;

use muniment_client::Class;
use muniment_io::UsageError;

/// Why a server does not start, or a tag of its staff is not resolved.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A setting is wrong, or a call or a file failed.
    #[error("{0}")]
    Read(#[from] muniment_reader::Error),
    /// The port is taken or forbidden.
    #[error("cannot listen on port {0}; choose another with --port: {1}")]
    Listen(u16, #[source] io::Error),
    /// The embedded pages cannot be prepared.
    #[error("{0}")]
    Pages(#[source] io::Error),
    /// The system has no randomness.
    #[error("cannot generate random numbers: {0}")]
    Random(getrandom::Error),
    /// The keys of tags cannot be used.
    #[error("{0}")]
    Keys(String),
}

impl Error {
    pub(crate) fn of_keys(reason: impl std::fmt::Display) -> Self {
        Self::Keys(reason.to_string())
    }

    /// What sort of failure it is.
    #[must_use]
    pub fn class(&self) -> Class {
        if let Self::Read(error) = self { error.class() } else { Class::Other }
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
