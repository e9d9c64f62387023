//! Connects gateways to the ledger (`docs/gateway.md`). The *intake* records the log rows that
//! shippers post. The *check* tells a gateway whether a request would be flagged, and never writes. *Permits*
//! offer the library's call of that name to services in other languages.
//!
//! Guarantees: the intake answers 200 only when every row of a body is cosigned, skipped by the mapping or
//! flushed to a rejects file; a row with an ID is written once, however often it is delivered; an enforcing
//! check allows a request only on a member's verdict without flags.
//!
//! Must never: buffer rows for a shipper, cache a verdict, or log a row's content.
//!
//! # Design
//!
//! The bridge identifies and looks up rows with the importer's code, so neither writes a row that the other
//! has written. With a shared state directory, the two take turns by a file lock. If they run on different
//! machines and both submit a row, the ledger skips the second copy ("Rows from logs" in
//! `docs/reference/rules.md`).
//!
//! For each context, one task does all the writing (`writer.rs`):
//!
//! 1. It looks up the waiting rows, in an answer that covers its own last write.
//! 2. It flushes the records that the ledger lacks to the file `pending`.
//! 3. It sends them until they are cosigned or have expired, also after a restart.
//!
//! The task never abandons a submission. An abandoned one could commit after a later lookup had missed its
//! rows, which would then be written twice. Every lookup therefore sees all rows that the bridge has written,
//! and the bridge needs no deduplication window.
//!
//! The bridge uses no streams. The ledger treats an old stream position as a duplicate without comparing the
//! content, which would lose rows.
//!
//! A row that cited an outdated grant would be flagged permanently, so the bridge keeps its list of grants
//! current (`grants.rs`). Before it maps a body, and also every second, it reads the ledger's counts of
//! records by kind. If they show new authorisation records, it reads only those. After a new governance
//! record, it reads all authorisation records again.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "the error types list the causes")]

mod body;
mod bridge;
mod check;
mod config;
mod context;
mod envelope;
mod error;
mod expiry;
mod grants;
mod intake;
mod intake_key;
mod listener;
mod lookup;
mod metrics;
mod pending;
mod permits;
mod refusal;
mod rejects;
mod secrets;
mod source;
mod tables;
mod tag_keys;
mod writer;

pub use bridge::Bridge;
pub use config::Config;
pub use context::Context;
pub use envelope::{Envelope, Opened};
pub use error::BridgeError;
pub use tables::{ACCOUNTS, ROUTES, Shape};
