//! What a bureau's administrator does about members and certificates.
//!
//! Owns: the members' addresses and CAs in a contexts file ([`founders`], [`sync`]); the requests of bureaus without a
//! member ([`outside`]); what a pending proposal would change ([`Pending`], [`party_change`]); whether a member may be
//! stopped ([`DrainCheck`]); and which leaves a [`Certificate`] wrote ([`write_log`]).
//!
//! Guarantees: a context gets a CA only from a roster of the ledger that its trust file names. A changed address has no
//! proof, so it is taken only from the bureau's own member. An interrupted update of the files can be repeated.
//!
//! Must never: submit a record, parse arguments, or print.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "the error types list the causes")]

mod certificate;
mod drain_check;
mod error;
pub mod founders;
mod member_lists;
pub mod outside;
pub mod party_change;
mod pending;
pub mod sync;
pub mod write_log;

pub use certificate::{Certificate, Role};
pub use drain_check::DrainCheck;
pub use error::{Error, Result};
pub use member_lists::member_lists;
pub use pending::Pending;
