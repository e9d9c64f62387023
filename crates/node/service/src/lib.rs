//! A node's public interface: gRPC for services and operators, and probes and metrics for its host.
//!
//! Owns: access control, request validation, rate limits, deadlines, responses and their headers, receipts
//! and proofs on demand, scans, queries and watches, the secondary index, and how far a node may delete reports.
//!
//! Guarantees:
//! - Access is denied by default, and one table grants it.
//! - Every call ends in a response, a definite failure, or *outcome unknown*.
//! - An error after a commit still reports the leaf.
//! - Everything served is checked against its leaf's hash.
//! - Every buffer is bounded. All reads share one budget of bytes, until their responses are sent.
//! - NOT_FOUND is returned only after the node has searched everything that the read must see.
//! - A read that needs a deleted report fails with PRUNED. No answer omits one.
//!
//! Must never: write to the store, make a decision that belongs to apply, or put record content into a log, a
//! metric or a span.
//!
//! # Queries
//!
//! To prove that an answer is complete, members cosign the answer itself. The alternative is a Merkle index with a
//! signed root, which has three drawbacks:
//! - A reader would still have to trust its signers to have built it correctly.
//! - Its structure would become a permanent format.
//! - A proof that an index term is absent would disclose the neighbouring index terms.
//!
//! The price of signed answers is that a query needs q members, and that those members see the question.
//!
//! The member that receives a query pins a cosigned checkpoint, and evaluates one page of the answer. Its peers
//! evaluate the same range outside their apply and seal threads (`docs/internals/node-format.md`, "Question").
//! The members and the Rust verifier share the code that matches records (`queries/` in `muniment-core`).
//!
//! # Dossiers
//!
//! Each node finds dossiers in a table in memory (`read/dossiers.rs`). No index terms can be added for them,
//! because verifiers recompute the terms. A search compares the titles in that table, and reads only the matching
//! records from disk.
//!
//! # Limits
//!
//! - A bureau's rate is checked twice: by the receiving node, and by the leader with its own `rate.*` settings. A
//!   token bucket holds only one second's worth of tokens, so it is not carried over to a new leader.
//! - Watches are limited for each bureau, because a watch occupies a task for as long as its client likes.
//! - A read takes its turn in the budget (`read_budget.rs`) only after it has waited for a majority, so stale reads
//!   do not queue behind calls that cannot finish. Reads change nothing, so one that finds no room can run again.
//! - A node refuses to start with too few file descriptors for its connections. A warning would go unread until
//!   they ran out under load.
//!
//! # Revoked callers
//!
//! A node that is behind at the handshake may not know of a revocation yet. So it checks the caller again
//! (`ledger_access.rs`), and refuses writes while it recovers. A replica that forwards a call names the caller's
//! certificate, so that the member can check it. A revoked caller therefore gets no record from after its revocation.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod admit;
mod bindings;
mod caller;
mod caller_expiry;
mod cluster_service;
mod connection_age;
mod deadline;
mod deletion;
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
mod not_served;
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
mod scope;
mod server;
mod service;
mod status_cache;
mod submit;
mod submit_each;
mod submit_stream;
mod trace_log;
mod write_log;

pub use node::Node;
pub use options::{LinesDropped, ObservedPort, ServerOptions, ServerTls, ServiceLimits, StartCheck};
pub use server::{RunningServer, Server, StartError};
