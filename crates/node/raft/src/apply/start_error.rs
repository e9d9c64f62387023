//! Errors that prevent a node from starting.

use muniment_core::LogIndex;
use muniment_state_machine::{RestoreError, StoreFault};
use muniment_storage::{OpenError, StorageError};
use thiserror::Error;

use crate::apply::machine::ApplyError;
use crate::log::codec::CodecError;

/// Why a node does not start. Nothing that the next start needs has been changed.
#[derive(Debug, Error)]
pub enum StartError {
    /// The founding file is invalid, or does not list this node.
    #[error("founding file: {0}")]
    Founding(String),
    /// The data directory cannot be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// A file cannot be read or written, or is damaged.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The state dump cannot be restored.
    #[error(transparent)]
    Restore(#[from] RestoreError),
    /// The object store failed while it was being filled.
    #[error("cannot build the object store: {0}; check the disk and its free space")]
    Store(#[from] StoreFault),
    /// No state is left from which the log continues. Other members have a later one.
    #[error(transparent)]
    NoState(StorageError),
    /// The log was lost, and the leader has yet to resend the entries up to this one, the recovery point's.
    #[error("the Raft log was lost, and entries up to {0} are missing")]
    LogLost(LogIndex),
    /// The log does not lead to the recovery point.
    #[error("cannot replay this node's Raft log: {0}; keep the data directory unchanged for diagnosis")]
    Replay(String),
    /// The stored Raft state cannot be decoded.
    #[error("cannot decode the stored Raft state: {0}; keep the data directory unchanged for diagnosis")]
    RaftState(#[from] CodecError),
    /// Raft refused to start.
    #[error("cannot start Raft: {0}")]
    Raft(String),
}

/// An entry that was applied before has failed in a replay.
impl From<ApplyError> for StartError {
    fn from(error: ApplyError) -> Self {
        match error {
            ApplyError::Storage(error) => Self::Storage(error),
            ApplyError::Store(fault) => Self::Store(fault),
            halt @ (ApplyError::Halt(_) | ApplyError::Aborted(_) | ApplyError::Panicked) => {
                Self::Replay(halt.to_string())
            }
        }
    }
}
