//! What all commands of `muniment` share, in whichever crate they are.
//!
//! Owns: console output, exit codes, the way errors and times are printed, and common option values.
//!
//! Must never: contain a command, or call a ledger.

pub mod console;
mod exit;
pub mod failure;
pub mod mappings;
mod options;
mod utc;

pub use exit::{Exit, Missing, Settled, UsageError};
pub use options::{OutputFormat, SuiteName};
pub use utc::{now, utc};
