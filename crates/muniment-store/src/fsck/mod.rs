//! The check of a data directory: every byte that is evidence is held against another.
//!
//! Records against their stubs, stubs against leaf hashes, hashes against their children, the root against the sync
//! point, addresses against where things lie, admissions against their signature and the records they cover, every
//! frame against its checksum. Reads only; changes nothing.

mod admissions;
mod check;
mod copies;
mod frames;
mod leaf_check;
mod leaves;
mod report;
mod rows;
mod single;
mod tree;

pub use crate::ledger::damage::Finding;
pub use check::fsck;
pub(crate) use check::{check_beyond, check_ledger, drop_findings_in_missing_files, notes_of};
pub(crate) use copies::{CopyCheck, counterpart};
pub use leaf_check::{CheckLeaf, LeafCheck, check_leaves};
pub use report::{Counts, Report};
pub use single::{check_file, newest_files, synced_files};
