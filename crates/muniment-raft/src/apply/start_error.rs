//! What keeps a node from starting.

use muniment_core::LogIndex;
use muniment_ledger::RestoreError;
use muniment_store::{OpenError, StorageError};
use thiserror::Error;

use crate::lifecycle::LOG_LOST;
use crate::log::codec::CodecError;

/// Why a node does not start. Nothing was changed that the next start would not find again.
#[derive(Debug, Error)]
pub enum StartError {
    /// The founding file does not hold, or does not name this node.
    #[error("founding file: {0}")]
    Founding(String),
    /// The directory.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The files.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The world dump.
    #[error(transparent)]
    Restore(#[from] RestoreError),
    /// No world state is left that the log leads on from. Other members have a later one.
    #[error(transparent)]
    NoState(StorageError),
    /// The log was lost, and what led to the sync point, up to this entry, is still to come from the leader.
    #[error("{LOG_LOST}, and its entries up to {0} are still to come")]
    LogLost(LogIndex),
    /// The log does not lead to the sync point.
    #[error("replay of this node's own log: {0}; keep the directory as it is: the other members go on")]
    Replay(String),
    /// What was kept for Raft.
    #[error("state kept for Raft: {0}; keep the directory as it is: the other members go on")]
    RaftState(#[from] CodecError),
    /// Raft refused to start.
    #[error("Raft does not start: {0}")]
    Raft(String),
}
