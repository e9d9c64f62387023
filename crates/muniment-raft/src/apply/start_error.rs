//! What keeps a node from starting.

use muniment_core::LogIndex;
use muniment_ledger::RestoreError;
use muniment_store::{OpenError, StorageError};
use thiserror::Error;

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
    #[error("the Raft log was lost, and entries up to {0} are missing")]
    LogLost(LogIndex),
    /// The log does not lead to the sync point.
    #[error("cannot replay this node's Raft log: {0}; keep the data directory unchanged for diagnosis")]
    Replay(String),
    /// What was kept for Raft.
    #[error("cannot decode the stored Raft state: {0}; keep the data directory unchanged for diagnosis")]
    RaftState(#[from] CodecError),
    /// Raft refused to start.
    #[error("cannot start Raft: {0}")]
    Raft(String),
}
