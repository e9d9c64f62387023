//! A node's public interface: gRPC for services and operators, and probes and metrics for its host.
//!
//! Owns: access control, request validation, rate limits, deadlines, responses and their headers, receipts
//! and proofs on demand, scans, queries and watches, and the secondary index.
//!
//! Guarantees:
//! - Access is denied by default, and one table grants it.
//! - Every call ends in a response, a definite failure, or *outcome unknown*.
//! - An error after a commit still reports the leaf.
//! - Everything served is checked against its leaf's hash.
//! - Every buffer is bounded. All reads share one budget of bytes, until their responses are sent.
//! - NOT_FOUND is returned only after the node has searched everything that the read must see.
//!
//! Must never: write to the store, make a decision that belongs to apply, or put record content into a log, a
//! metric or a span.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod admit;
mod bindings;
mod caller;
mod caller_expiry;
mod cluster_service;
mod connection_age;
mod deadline;
mod encode_record;
mod feed_service;
mod forward;
mod internal;
mod ledger_access;
mod ledger_metrics;
mod ledger_service;
mod members;
mod metrics;
mod node;
mod options;
mod outbox;
mod permissions;
mod rate_limit;
mod read;
mod read_budget;
mod readiness;
mod refused;
mod request_validator;
mod restart_check;
mod rights;
mod server;
mod service;
mod status_cache;
mod submit;
mod submit_stream;
mod trace_log;
mod write_log;

pub use node::Node;
pub use options::{LinesDropped, ObservedPort, ServerOptions, ServerTls, ServiceLimits, StartCheck};
pub use server::{RunningServer, Server, StartError};
