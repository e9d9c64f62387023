//! What one stream of append requests has delivered, and apply has not reached.
//!
//! A leader sends requests without waiting for responses. The disk's free space shows none of them at first.

use std::collections::VecDeque;

use muniment_core::LogIndex;

use crate::apply::state_machine::batch_bytes;
use crate::log::type_config::RaftEntry;

#[derive(Default)]
pub(crate) struct Received {
    /// The last index and the bytes of each accepted request.
    requests: VecDeque<(LogIndex, u64)>,
    bytes: u64,
}

impl Received {
    pub(crate) fn add(&mut self, entries: &[RaftEntry]) {
        let Some(last) = entries.last() else { return };
        let bytes: u64 = entries.iter().map(|entry| batch_bytes(&entry.payload) as u64).sum();

        self.requests.push_back((LogIndex(last.log_id.index), bytes));
        self.bytes += bytes;
    }

    /// The bytes of the requests that end after the applied entry. It forgets the others.
    pub(crate) fn bytes_after(&mut self, applied: Option<LogIndex>) -> u64 {
        while let Some((_, bytes)) = self.requests.pop_front_if(|(last, _)| Some(*last) <= applied) {
            self.bytes -= bytes;
        }
        self.bytes
    }
}
