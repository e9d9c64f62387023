//! The position of a Raft entry, and its encoding.

use muniment_core::reader::{Reader, ShapeError};
use muniment_core::{LogIndex, RaftTerm};

/// The Raft entry that was applied last to reach some state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryPosition {
    /// Its log index.
    pub log_index: LogIndex,
    /// Its Raft term.
    pub raft_term: RaftTerm,
}

pub(super) fn write_position(bytes: &mut Vec<u8>, position: EntryPosition) {
    bytes.extend_from_slice(&position.log_index.0.to_be_bytes());
    bytes.extend_from_slice(&position.raft_term.0.to_be_bytes());
}

pub(super) fn read_position(reader: &mut Reader<'_>) -> Result<EntryPosition, ShapeError> {
    Ok(EntryPosition { log_index: LogIndex(reader.u64()?), raft_term: RaftTerm(reader.u64()?) })
}
