//! The deterministic state machine of a Muniment ledger, which applies committed batches.
//!
//! Owns: the verify stage, the state with its digest and dump, deduplication, the rules and their verdicts,
//! and the resulting leaves.
//!
//! Guarantees: the same entries in the same order give the same leaves, outcomes, alarms and state on every
//! node, at any time, whatever views are held. Bad input is a typed refusal. A rule that fails flags its
//! record and stops nothing. A failed read of the object store is an error, and never a result.
//!
//! Must never: do I/O of its own, read a clock, the environment or configuration, run async code, or let
//! the seed or the order of a hash table, the number of threads or a float affect a result.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod applied;
mod apply;
mod check_access;
mod dismissal;
mod holdings;
pub mod judge;
mod ledger;
mod licence_corrections;
mod may_read;
mod owners;
mod packed_terms;
pub mod replay;
pub mod rules;
mod side;
pub mod state;
mod verify;

pub use applied::{
    AdmissionOutcome, Alarm, Applied, EntryPosition, Halt, Leaf, Outcome, PartOutcome, RecordBytes,
    Rejection, SnapshotRefusal,
};
pub use apply::untimely;
pub use check_access::{CheckAccessError, Checked, check_access};
pub use dismissal::dismissal;
pub use holdings::{Count, Holding};
pub use ledger::Ledger;
pub use licence_corrections::LicenceCorrections;
pub use may_read::{
    Leaves, MayRead, Scope, has_common_catalogue, is_overseer, may_ask, may_read, may_read_among,
    may_read_authorisation,
};
pub use owners::Owners;
pub use packed_terms::PackedTerms;
pub use state::dump::{Keep, RestoreError};
pub use state::store::StoreFault;
pub use state::{LedgerState, Reading, StateView};
pub use verify::{DecodedBatch, VerifiedBatch, VerifiedPart, VerifyContext, verify_batch};
