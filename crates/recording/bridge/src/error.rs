//! Why the bridge did not start, or stopped.

use std::fmt::Display;

use muniment_client::Class;
use muniment_import::ImportError;

/// Why the bridge did not start, or stopped. Shippers send again what it has not acknowledged.
#[derive(Debug, thiserror::Error)]
pub enum BridgeError {
    /// The configuration, or a file or address that it names, cannot be used.
    #[error("{0}")]
    Config(String),
    /// The import key cannot be opened, or is not the bureau's.
    #[error("{0}")]
    Key(#[from] ImportError),
    /// The file `pending` cannot be read, or a task has failed.
    #[error("{0}")]
    Failed(String),
}

impl BridgeError {
    /// What sort of failure it is.
    #[must_use]
    pub fn class(&self) -> Class {
        match self {
            Self::Config(_) => Class::Malformed,
            Self::Key(error) => error.class(),
            Self::Failed(_) => Class::Other,
        }
    }

    /// A fault at a key of the configuration.
    pub(crate) fn config(key: impl Display, what: impl Display) -> Self {
        Self::Config(format!("{key}: {what}"))
    }
}
