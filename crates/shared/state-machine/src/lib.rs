//! The deterministic state machine of a Muniment ledger, which applies committed batches.
//!
//! Owns: the verify stage, the state with its digest and dump, deduplication, the rules and their verdicts,
//! and the resulting leaves.
//!
//! Guarantees: the same entries in the same order give the same leaves, outcomes, alarms and state on every
//! node, at any time, whatever views are held. Bad input is a typed refusal. A rule that fails flags its
//! record and stops nothing. A failed read of the object store, or of a corrected record, is an error and
//! never a result.
//!
//! Must never: do I/O of its own, read a clock, the environment or configuration, run async code, or let
//! the seed or the order of a hash table, the number of threads or a float affect a result.
//!
//! # Design of the rules
//!
//! Each version in [`rules`] wraps the frozen code of the one before. `docs/reference/rules.md` lists
//! the versions. [`Ledger`] selects the one in force, and `Replay` judges stored leaves again for an audit.
//!
//! - Rules and read rights compare names only through `ReadState::is_same_party` and `Names::owner`, so all
//!   versions share that code.
//! - Every member checks the limits of a record's fields before it applies the rules. Loosening a limit
//!   therefore needs a new rules version too (`record::check_rules` in `muniment-core`). Otherwise, during an
//!   upgrade, new builds would accept a record that old builds refuse.
//! - One request ID or sequence number can be used with at most three different contents. A fourth is refused
//!   with `REQUEST_ID_REUSED`. The error is not `OVERLOADED`, because clients would retry that forever.
//! - An admission that produced no leaf is not stored. Otherwise retries would fill the disk.
//! - Governance and key records are checked twice. The API requires an administrator's certificate, and the
//!   state machine requires that a node's key signed the admission. Without the second check, a client could
//!   sign such a record itself, and bypass the first check by sending it through another bureau's node.
//! - A bureau cannot revoke another member's keys, because it could then lock that member out.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod applied;
mod apply;
mod check_access;
mod department;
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
mod subject;
mod told_closing;
mod verify;

pub use applied::{
    AdmissionOutcome, Alarm, Applied, EntryPosition, Halt, Leaf, Outcome, PartOutcome, RecordBytes,
    Rejection, SnapshotRefusal,
};
pub use apply::untimely;
pub use check_access::{CheckAccessError, Checked, check_access};
pub use department::{Department, OutOfScope};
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
pub use subject::{Party, Subject, only_restricts};
pub use told_closing::told_closing;
pub use verify::{DecodedBatch, VerifiedBatch, VerifiedPart, VerifyContext, verify_batch};
