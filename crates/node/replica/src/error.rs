//! Why a copy of the ledger cannot be made, opened or continued.

use std::io;
use std::path::Path;

use muniment_raft::StartError;
use muniment_storage::{OpenError, StorageError};
use thiserror::Error;

/// Why a replica, backup or archive cannot be made, opened or continued.
#[derive(Debug, Error)]
pub enum CopyError {
    /// The member did not respond, or refused. A later attempt may succeed.
    #[error("{0}")]
    Member(String),
    /// The data from the source fails its checks. None of it was kept.
    #[error("{0}")]
    Invalid(String),
    /// The directory cannot be used for this purpose.
    #[error("{0}")]
    Refused(String),
    /// The directory cannot be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The local disk failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The directory's state cannot be restored.
    #[error(transparent)]
    State(#[from] StartError),
}

impl CopyError {
    pub(crate) fn io(action: &str, path: &Path, error: &io::Error) -> Self {
        Self::Refused(format!("cannot {action} {}: {error}", path.display()))
    }

    /// For `map_err`: names what failed its check.
    pub(crate) fn invalid<E: std::fmt::Display>(what: &str) -> impl Fn(E) -> Self {
        move |error| Self::Invalid(format!("{what} is invalid: {error}"))
    }
}
