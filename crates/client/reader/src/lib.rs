//! Reads a ledger's records as one bureau may see them, with their names and corrections.
//!
//! Owns: a [`Source`] of records, and the [`Ledger`] that proves its answers complete; who owns a name at a leaf; a
//! record's [`Corrections`], and what it says was done ([`act`]); the present state of a [`grant`]; turning typed names
//! into questions ([`search`]); and the English [`words`] that all outputs share.
//!
//! Guarantees: the owner of a name decides whose report counts and who owes one. So a proven read recomputes the
//! owners by replaying the governance records, instead of asking a member.
//!
//! A service can send the same report twice. The ledger flags a retry with S04, but misses a very late one, because
//! it forgets most reports after a while. So retries are recognised by their content. A correction that names a retry
//! applies to the first report:
//!
//! - Retries with S04 are cheap to find, by listing the records with that flag (`flagged.rs`).
//! - Retries without the flag take one call for each corrected record, so callers look for them only where the result
//!   can matter ([`Corrections::fetch_targets`]).
//!
//! Must never: decide what a record means for a bureau, write to a ledger, or print.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "the error types list the causes")]

pub mod act;
pub mod corrections;
mod error;
mod flagged;
pub mod floor;
pub mod governance;
pub mod grant;
mod ledger;
pub mod licence_records;
mod names;
pub mod plain_name;
mod read_point;
pub mod reads;
mod rules_gate;
pub mod search;
mod source;
mod spool;
mod spooled;
pub mod statement;
pub mod time_input;
mod withholding;
pub mod words;

pub use corrections::Corrections;
pub use error::{Error, OnFile, Result};
pub use flagged::flagged_among;
pub use ledger::{Ledger, Proof};
pub use names::{Bureau, Bureaus, Owners, Parties, Party, Supervisors};
pub use read_point::ReadPoint;
pub use rules_gate::{compare_rules, require_rules};
pub use source::{Basis, Directory, Lag, Source, Visit, VisitWhile};
pub use spool::Spool;
pub use spooled::Spooled;
pub use withholding::{Withholding, by_names};

/// A day, in milliseconds.
pub const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// For how many days a finding or a change of a grant is news. Totals for all time would make each read cover the
/// whole ledger.
pub const RECENT_DAYS: u64 = 7;
