//! Orders Muniment's records. The entries of a Raft log are batches, which every member applies to the same
//! state machine. The members cosign checkpoints of the result.
//!
//! Owns: proposing, the Raft log's queue, the apply worker, recovery points, seals and cosignatures, and the
//! messages between nodes. `docs/internals/consensus.md` explains how they work together.
//!
//! Guarantees: an acknowledged record is flushed on a majority; every member applies the same entries in the
//! same order; a node signs only what it has recomputed; an error says whether the failure is definite or the
//! outcome unknown.
//!
//! Must never: know about users, TLS or gRPC; give `apply` any input but the entry and the state; acknowledge
//! before a flush.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod alarm;
mod answers;
mod apply;
mod bureau_rates;
mod catch_up;
mod change;
mod environment;
mod feed;
mod gauges;
mod handle;
mod health;
mod lasting_alarm;
mod lifecycle;
mod log;
mod messages;
mod node;
mod notary;
mod options;
mod peers;
mod queues;
mod seal;
mod service;
mod shared;
pub mod standalone;
mod submission;
mod tasks;
mod urgent;
mod wait;
pub mod wire;
mod workers;
mod write;

pub use alarm::{Alarm, AlarmCode};
pub use answers::Unsigned;
pub use apply::published::{LedgerView, ReadError};
pub use apply::recent_leaves::{RecentLeaf, RecentLeaves};
pub use apply::recovery::stored_roster;
pub use apply::start_error::StartError;
pub use apply::state_machine::StateMachine;
pub use bureau_rates::{OverRate, Rate, RateLimiter, RateLimits};
pub use change::obstacles::NodeReport;
pub use change::roster_exchange::removal_notice;
pub use environment::{Environment, SystemEnvironment};
pub use feed::messages::Feed;
pub use feed::server::{FeedError, FeedServer};
pub use handle::Handle;
pub use health::rollback_check::{DiskNotIntact, InitializeError};
pub use health::status::{Role, Status};
pub use lifecycle::NodeState;
pub use log::log_storage::LogStorage;
pub use log::type_config::TypeConfig;
pub use muniment_storage::ledger::Deletion;
pub use node::{Node, Storages};
pub use notary::{CheckpointContext, Notary, OwnState};
pub use options::{Limits, NodeKeys, Options, Timings};
pub use peers::peer_clocks::Silence;
pub use peers::transport::{Lane, PeerService, Transport, Unreachable};
pub use seal::admission_proof::ReceiptError;
pub use seal::receipt::ProvenReceipt;
pub use shared::evaluator::{Evaluator, Matches};
pub use shared::peer_health::QuorumLost;
pub use shared::snapshots::CatchUpProgress;
pub use submission::{Refusal, SignedPart, Submission, SubmissionOutcome, SubmitError, Wait, off_by};
