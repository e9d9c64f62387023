//! The exit codes, and how errors map to them.

use std::io;
use std::process::ExitCode;

use muniment_client::Class;
use muniment_core::Reason;
use muniment_core::verify::Outcome;
use muniment_import::ImportError;
use muniment_io::UsageError;
use muniment_log_parser::{FileError, MappingError};

use crate::failure::{call, cause};

/// Exit codes of every command; append-only.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Exit {
    /// Success. Everything that was checked is valid.
    Ok = 0,
    /// Any failure without a code of its own.
    Other = 1,
    /// Invalid usage or malformed input.
    Malformed = 2,
    /// Verification found tampering, or a valid conflict file proves that a bureau's key misbehaved.
    Tampered = 3,
    /// Not found.
    NotFound = 4,
    /// The input is not enough to decide, or no member responded in time.
    Undecidable = 5,
    /// The caller lacks permission.
    NotPermitted = 6,
    /// The request conflicts with the ledger's state or an earlier write.
    Conflict = 7,
    /// The report is deleted, as the ledger's floor allows.
    Deleted = 8,
    /// The user interrupted the command.
    Interrupted = 130,
    /// Stdout was closed before the command finished. Shells report SIGPIPE with this code.
    OutputClosed = 141,
}

/// The requested item does not exist, or this caller cannot see it.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Missing(pub(crate) String);

/// Nothing was submitted, because the proposal is already settled.
#[derive(Debug, thiserror::Error)]
#[error("nothing was submitted: the proposal is {0}")]
pub(crate) struct Settled(pub(crate) String);

impl Exit {
    /// The code of a verification.
    pub(crate) const fn of_outcome(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Verified => Self::Ok,
            Outcome::Malformed => Self::Malformed,
            Outcome::Tampered | Outcome::Convicted => Self::Tampered,
            Outcome::Undecidable => Self::Undecidable,
        }
    }

    /// The code of a failed call.
    pub(crate) const fn of_class(class: Class) -> Self {
        match class {
            Class::Other => Self::Other,
            Class::Malformed => Self::Malformed,
            Class::Tampered => Self::Tampered,
            Class::NotFound => Self::NotFound,
            Class::Unavailable => Self::Undecidable,
            Class::NotPermitted => Self::NotPermitted,
            Class::Conflict => Self::Conflict,
        }
    }

    /// The code of an error that ended a command.
    pub(crate) fn of(error: &anyhow::Error) -> Self {
        let is_closed = |error: &io::Error| error.kind() == io::ErrorKind::BrokenPipe;
        if call(error).is_none() && cause(error).is_some_and(is_closed) {
            return Self::OutputClosed;
        }

        if call(error).is_some_and(|error| error.reason() == Some(Reason::Pruned)) {
            return Self::Deleted;
        }
        if let Some(class) = class_of_library(error) {
            return Self::of_class(class);
        }
        if error.is::<Missing>() {
            return Self::NotFound;
        }
        if error.is::<Settled>() {
            return Self::Conflict;
        }

        if error.is::<UsageError>()
            || error.is::<muniment_findings::Refusal>()
            || error.is::<muniment_client::OptionsError>()
            || error.is::<MappingError>()
            || error.downcast_ref().is_some_and(FileError::is_unusable)
        {
            Self::Malformed
        } else {
            Self::Other
        }
    }
}

/// The class of an error that comes from one of the libraries.
fn class_of_library(error: &anyhow::Error) -> Option<Class> {
    let classes = [
        cause(error).map(muniment_admin::Error::class),
        cause(error).map(ImportError::class),
        cause(error).map(muniment_audit::Error::class),
        cause(error).map(muniment_bridge::BridgeError::class),
        cause(error).map(muniment_sharing::Error::class),
        cause(error).map(muniment_findings::RequestError::class),
        cause(error).map(muniment_evidence::Error::class),
        cause(error).map(muniment_console::Error::class),
        cause(error).map(muniment_reader::Error::class),
        cause(error).map(muniment_client::QueryError::class),
        cause(error).map(muniment_client::Error::class),
    ];
    classes.into_iter().flatten().next()
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}
