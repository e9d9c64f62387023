//! Why a token or a package is not accepted.

use std::fmt::Display;
use std::io;

use muniment_client::Class;
use muniment_core::verify::Outcome;
use thiserror::Error;

use crate::printable;

/// A check that failed. Its outcome gives the exit code, as for a receipt.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{reason}")]
pub struct Fault {
    /// Malformed, tampered or undecidable.
    pub outcome: Outcome,
    /// What is wrong and where, for people. It is safe to print.
    pub reason: String,
}

impl Fault {
    pub(crate) fn new(outcome: Outcome, reason: impl Display) -> Self {
        Self { outcome, reason: printable(&reason.to_string()) }
    }

    pub(crate) fn malformed(reason: impl Display) -> Self {
        Self::new(Outcome::Malformed, reason)
    }

    pub(crate) fn tampered(reason: impl Display) -> Self {
        Self::new(Outcome::Tampered, reason)
    }

    pub(crate) fn undecidable(reason: impl Display) -> Self {
        Self::new(Outcome::Undecidable, reason)
    }

    pub(crate) const fn class(&self) -> Class {
        match self.outcome {
            Outcome::Tampered | Outcome::Convicted => Class::Tampered,
            Outcome::Undecidable => Class::Unavailable,
            Outcome::Malformed | Outcome::Verified => Class::Malformed,
        }
    }

    /// Names the file that has the fault.
    #[must_use]
    pub fn in_file(self, file: impl Display) -> Self {
        Self::new(self.outcome, format_args!("{file}: {}", self.reason))
    }
}

/// A file that cannot be read counts as malformed, as a receipt does.
impl From<io::Error> for Fault {
    fn from(error: io::Error) -> Self {
        Self::malformed(format_args!("it cannot be read: {error}"))
    }
}
