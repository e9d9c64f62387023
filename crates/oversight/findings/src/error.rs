//! Why a request is refused.

use muniment_client::Class;
use muniment_core::LeafIndex;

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
    /// The reason, such as `no_finding`.
    pub code: &'static str,
    /// The records or the case in question, and then the last correction or acceptance that is in the way.
    pub leaves: Vec<LeafIndex>,
    message: String,
}

impl Refusal {
    /// A refusal with its code, leaves and text.
    #[must_use]
    pub fn new(code: &'static str, leaves: &[LeafIndex], message: impl Into<String>) -> Self {
        Self { code, leaves: leaves.to_vec(), message: message.into() }
    }
}
