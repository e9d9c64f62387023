//! Checks a data directory, verifying every byte of evidence against other data. Changes nothing.
//!
//! Records are checked against their stubs, stubs against leaf hashes, hashes against their children, and the
//! root against the recovery point. Address rows are checked against the frames' locations, admissions
//! against their signatures and records, and every frame against its checksum. Of a deleted report, all
//! but the record is checked, and that the floor covers it.

mod admissions;
mod check;
mod copies;
mod file_check;
mod frames;
mod leaf_check;
mod leaves;
mod part;
mod report;
mod reports;
mod rows;
mod tree;

pub use crate::ledger::damage::Finding;
pub use check::fsck;
pub(crate) use check::{
    check_beyond, check_ledger, check_lengths, drop_findings_in_missing_files, for_each_note,
};
pub(crate) use copies::{CopyCheck, counterpart};
pub use file_check::{check_file, newest_files, synced_files};
pub use leaf_check::{CheckLeaf, LeafCheck, check_leaves};
pub use part::Part;
pub use report::{Counts, Report};
pub(crate) use reports::check_deleted;
