//! The public edge of a node: gRPC for services and operators, probes and metrics for the machine that runs it.
//!
//! Owns: who may call what, admission of records at the door, rate limits, deadlines, answers and their headers, receipts
//! and proofs on demand, scans, queries and watches, the secondary index.
//!
//! Promises: default deny, by one table; every call ends in an answer, a definite failure, or *outcome unknown*; no error
//! after a commit loses a leaf; nothing is served that does not lead to its leaf's hash; nothing is buffered without bound;
//! NOT_FOUND is said only of what the node has looked for in all that the read must see.
//!
//! Must never: write to the store, decide what apply decides, or put record content into a log, a metric or a span.

mod admit;
mod ageing;
mod caller;
mod cluster_service;
mod deadline;
mod encode_record;
mod feed_service;
mod forward;
mod gate;
mod internal;
mod ledger_service;
mod members;
mod metrics;
mod node;
mod options;
mod outbox;
mod permissions;
mod pulse;
mod rate_limit;
mod read;
mod readiness;
mod refused;
mod restart;
mod server;
mod service;
mod submit;
mod submit_stream;

pub use node::Node;
pub use options::{LinesDropped, ObservedPort, ServerOptions, ServerTls, ServiceLimits, StartCheck};
pub use server::{RunningServer, Server, StartError};
