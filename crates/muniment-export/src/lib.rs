//! Exports a ledger to Parquet files, and verifies such an export (`docs/analytics.md`).
//!
//! Owns: the tables' columns, the export's directory and its manifests.
//!
//! Guarantees: every exported leaf is proven, and none is missing. A file appears whole or not at all, and a file of
//! `records` never changes. The process may be killed at any time.
//!
//! Must never: export a blind, export a [`Sensitive`] value unless asked, apply a correction or judge a record
//! itself, or write to a ledger.
//!
//! # Continuing an export
//!
//! A run reads consecutive proven leaves, and saves the tree's frontier with a checkpoint. The next run
//! proves that this checkpoint is still part of the ledger's history, and continues from there.
//!
//! - The table `records` is divided by the day of acceptance. Acceptance times never decrease, so a late
//!   report is appended, and changes no earlier file.
//! - `muniment-reader` applies the corrections (see `extract.rs`), so that nobody has to repeat its rules in
//!   SQL. A run that finds new corrections lists all corrections again, but fetches only the records that the
//!   new ones change.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod appending;
mod columnar;
mod deriving;
mod directory;
mod exporter;
mod extract;
mod manifest;
mod online;
mod sensitive;
mod tables;
mod verifier;

pub use exporter::{FILE_LEAVES, Options, Summary, export};
pub use manifest::{Derived, Manifest, Part};
pub use sensitive::{Included, Sensitive};
pub use tables::other_fields;
pub use verifier::{Verified, Verifier};

/// Is told what a long call is doing.
pub trait Observer: Sync {
    /// So much of a phase is done.
    fn progress(&self, phase: &'static str, done: u64, total: u64);

    /// The user should know this.
    fn warning(&self, text: &str);
}

/// What is wrong with an export's files.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    /// They are not those that were written, or they contradict the ledger.
    #[error("{0}")]
    Changed(String),
    /// It cannot be told whether they are right.
    #[error("{0}")]
    Undecidable(String),
}
