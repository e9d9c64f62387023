//! Why a reply or a case is not drafted.

use muniment_core::LeafIndex;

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
