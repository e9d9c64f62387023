//! Recomputes a ledger's hashes, signatures and verdicts (`docs/audit.md`).
//!
//! The leaves come in order, from the [`network`] or from a stopped node's [`directory`]. Each is added to a Merkle
//! tree, whose roots are compared with the cosigned checkpoints, and is judged again by the members' state machine.
//! A verdict may depend on any earlier leaf. So the first leaf that cannot be judged, such as a withheld one, ends the
//! judging, and only the hashing goes on. An audit never starts from a member's snapshot, because the members' state is
//! what it checks.
//!
//! A [deleted](Deleted) report does not end the judging, because few flags depend on earlier reports. The floor that the
//! replay gives must cover it.
//!
//! Owns: that replay, its [`Report`], and the state with which a later run continues: its directory, its lock and the
//! [`format`](mod@format) of its file.
//!
//! Guarantees: the report says what was not recomputed. A run that continues first proves that the ledger still has the
//! audited leaves. A crash leaves the earlier state or the new one, and both are whole. A damaged state, or another
//! ledger's, is an error and never a deviation. The checksum detects only accidents.
//!
//! Must never: write to a ledger or change its files, handle signals, or print.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "the error types list the causes")]

mod auditor;
mod deleted;
mod deviations;
pub mod directory;
mod error;
pub mod format;
pub mod network;
mod progress;
mod report;
mod state_file;

use std::path::{Path, PathBuf};

use muniment_core::LeafIndex;
use muniment_core::tree::Frontier;
use muniment_state_machine::replay::Replay;

pub use deleted::Deleted;
pub use deviations::Deviations;
pub use error::{Error, Result};
pub use progress::{NamedCheckpoint, Progress, Runs, SavedAnswer};
pub use report::{Outcome, Report};
pub use state_file::StateFile;

/// What every audit needs, whatever it reads.
#[derive(Clone, Copy)]
pub struct Options<'a> {
    /// Files with earlier receipts or checkpoints, which the ledger must still contain.
    pub checkpoints: &'a [PathBuf],
    /// Saved answers, whose matches are recomputed.
    pub answers: &'a [PathBuf],
    /// Where a large state is kept. The default is the state's directory, or else the temporary one.
    pub work_dir: Option<&'a Path>,
    /// The memory for changed objects before they move there.
    pub spill_bytes: u64,
    /// The program's version, which the state records.
    pub build: &'a str,
    /// Gets the numbers of audited leaves and of all leaves: once at the start, and after each leaf.
    pub on_progress: &'a dyn Fn(u64, u64),
}

/// How a run ended.
pub enum Ending {
    /// It reached the last leaf. The second value says whether the state was saved.
    Finished(Box<Report>, Result<bool>),
    /// It was stopped. If the state was saved, the next run continues at this leaf.
    Interrupted(Option<LeafIndex>),
}

/// An audit after some leaves.
#[derive(Debug)]
pub struct Saved {
    /// Their tree.
    pub tree: Frontier,
    /// The rules' state after them.
    pub replay: Replay,
    /// What was found in them, and what is still to be compared.
    pub progress: Progress,
}
