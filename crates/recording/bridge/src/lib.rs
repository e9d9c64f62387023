//! Connects gateways to the ledger (`docs/gateway.md`). The *intake* records the log rows that
//! shippers post. The *check* tells a gateway whether a request would be flagged, and never writes.
//!
//! Guarantees: the intake answers 200 only when every row of a body is cosigned, skipped by the mapping or
//! flushed to a rejects file; a row with an ID is written once, however often it is delivered; an enforcing
//! check allows a request only on a member's verdict without flags.
//!
//! Must never: buffer rows for a shipper, cache a verdict, or log a row's content.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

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
