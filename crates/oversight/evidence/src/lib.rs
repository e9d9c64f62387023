//! Evidence for a court: time stamps over checkpoints, packages of receipts, and their report.
//!
//! Owns: the verification of RFC 3161 tokens, the `anchor` records that hold them, the package's format with
//! its export and verification, and the printable report.
//!
//! Guarantees: verifying needs no network and no clock. A package cannot make the verifier open a file
//! outside it, block, or use unbounded memory. A time is reported only from a token that chains to
//! a CA that the user gave.
//!
//! Must never: contact a time-stamp authority, parse arguments, or print.
//!
//! # Names in a package
//!
//! A court may check a package with an older verifier. The manifest therefore lists only the kinds of files
//! that every verifier knows, and names are proven by ordinary receipts:
//!
//! - The name of a bureau or party is proven by the receipts of a majority's approvals. No receipt shows that
//!   the proposal then took effect. So the export compares the name with the ledger's state, and the report
//!   prints each name with its code.
//! - The title of a data set is proven by the receipt of its catalogue entry. Any bureau can publish an
//!   unused code, so a title counts only if its publisher owns all of the data set's providers.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "the error types list the causes")]

mod anchor;
mod answer_lines;
mod digest;
mod error;
mod export;
mod fault;
mod line_feeds;
mod package;
mod printable;
pub mod report;
mod token;

pub use anchor::{Anchoring, anchor};
pub use answer_lines::read_answer_lines;
pub use error::{Error, Result};
pub use export::{Options, Tokens, Wanted, export};
pub use fault::Fault;
pub use package::{
    Agreement, Basis, Bureaus, MatchCounts, Package, Row, StampCounts, Stamping, Title, Unlisted,
};
pub use printable::printable;
pub use token::{Authorities, Stamp, Token};

/// How far a long operation has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// What it is doing, for people.
    pub phase: &'static str,
    /// The items that this phase has finished.
    pub done: usize,
    /// All its items; 0 if that is not known.
    pub total: usize,
}
