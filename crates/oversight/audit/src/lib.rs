//! The state that `muniment audit run --state` keeps between its runs (`docs/audit.md`).
//!
//! Owns: the state's directory, its lock and the [`format`](mod@format) of its file.
//!
//! Guarantees: a crash leaves the earlier state or the new one, and both are whole. A damaged state, or another
//! ledger's, is an error and never a deviation. The checksum detects only accidents.
//!
//! Must never: call a member, judge a leaf, or print.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod deviations;
pub mod format;
mod progress;
mod state_file;

use muniment_core::tree::Frontier;
use muniment_state_machine::replay::Replay;

pub use deviations::Deviations;
pub use progress::{NamedCheckpoint, Progress, Runs, SavedAnswer};
pub use state_file::StateFile;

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
