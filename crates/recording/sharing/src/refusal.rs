//! Why a record is not drafted, or a thing is not found.

/// What the user must change. Nothing was written.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct Refusal {
    /// Its class.
    pub kind: RefusalKind,
    /// Names the reason, for a program that words it in another language. Rare reasons have none.
    pub code: Option<&'static str>,
    message: String,
}

/// The classes of [`Refusal`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefusalKind {
    /// The input is wrong, incomplete or ambiguous.
    Invalid,
    /// The caller can see no such thing.
    Unknown,
    /// It is another bureau's to do.
    NotPermitted,
    /// The present state does not allow it, or it is done already.
    Conflict,
}

impl RefusalKind {
    /// A refusal of this class. The message says what is wrong, and the remedy.
    pub fn because(self, message: impl Into<String>) -> anyhow::Error {
        Refusal { kind: self, code: None, message: message.into() }.into()
    }

    /// As [`Self::because`], with a [`Refusal::code`].
    pub fn coded(self, code: &'static str, message: impl Into<String>) -> anyhow::Error {
        Refusal { kind: self, code: Some(code), message: message.into() }.into()
    }
}
