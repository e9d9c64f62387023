//! Muniment's one order: a Raft log whose entries are batches, applied by the same state machine on every member, and
//! checkpoints of it that the members cosign.
//!
//! Owns: proposing, the Raft log's queue, the apply worker, sync points, seals and cosignatures, what nodes say to each
//! other. `docs/internals/consensus.md` tells how they work together.
//!
//! Promises: an acknowledged record is flushed on a majority; every member applies the same entries in the same order;
//! nothing is signed that this node did not recompute; a failure is definite or says that it is not.
//!
//! Must never: know users, TLS or gRPC; let anything but entry and state reach `apply`; acknowledge before a flush.

mod alarm;
mod answers;
mod apply;
mod bureau_rates;
mod catch_up;
mod change;
mod copies;
mod environment;
mod gauges;
mod handle;
mod health;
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
mod submission;
mod tasks;
mod workers;
mod write;

pub use alarm::{Alarm, AlarmCode};
pub use answers::Unsigned;
pub use apply::published::{LedgerView, ReadError};
pub use apply::recovery::stored_roster;
pub use apply::start_error::StartError;
pub use apply::state_machine::StateMachine;
pub use bureau_rates::{OverRate, Rate, RateLimiter, RateLimits};
pub use change::obstacles::NodeReport;
pub use change::roster_exchange::removal_notice;
pub use copies::archive::Archive;
pub use copies::backup::{Backup, BackupCheck};
pub use copies::error::CopyError;
pub use copies::feed::Feed;
pub use copies::feed_server::{FeedError, FeedServer};
pub use copies::progress::Progress;
pub use copies::replica::{Following, Replica, ReplicaOptions};
pub use copies::restore::has_been_used;
pub use copies::salvage::losses::{Gap, Losses, LostPart};
pub use copies::salvage::{Salvage, Salvaged};
pub use environment::{Environment, SystemEnvironment};
pub use handle::Handle;
pub use health::confirmation::InitializeError;
pub use health::quorum::QuorumLost;
pub use health::status::{Role, Status};
pub use lifecycle::NodeState;
pub use log::log_storage::LogStorage;
pub use log::type_config::TypeConfig;
pub use node::{Node, Storages};
pub use notary::{CheckpointContext, Notary, OwnState};
pub use options::{Limits, NodeKeys, Options, Timings};
pub use peers::memory_network::{Links, MemoryNetwork, Message, PerfectLinks, Transit};
pub use peers::peer_clocks::Silence;
pub use peers::transport::{Lane, PeerService, Transport, Unreachable};
pub use seal::admission_proof::ReceiptError;
pub use seal::receipt::ProvenReceipt;
pub use shared::evaluator::{Evaluator, Matches};
pub use shared::points::CatchUpProgress;
pub use submission::{Refusal, SignedPart, Submission, SubmissionOutcome, SubmitError, Wait, off_by};
