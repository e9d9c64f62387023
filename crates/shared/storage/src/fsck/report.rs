//! What a check found.

use crate::ledger::damage::Finding;

/// The numbers of items that were checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Leaves.
    pub leaves: u64,
    /// Those of the leaves that are deleted reports.
    pub deleted: u64,
    /// Admissions and snapshot statements.
    pub admissions: u64,
    /// Tree nodes, including leaf hashes.
    pub nodes: u64,
    /// Checkpoint notes.
    pub checkpoints: u64,
    /// Frames of the Raft log.
    pub log_frames: u64,
}

/// The outcome of a check.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Damage, in the order found.
    pub findings: Vec<Finding>,
    /// Observations that are not damage: bytes and files beyond the recovery point.
    pub notes: Vec<String>,
    /// What was checked.
    pub counts: Counts,
}

/// How many recent findings a new one may be merged with. No row has more checks than this.
const MERGE_WINDOW: usize = 16;

impl Report {
    /// Whether nothing is damaged.
    #[must_use]
    pub const fn is_sound(&self) -> bool {
        self.findings.is_empty()
    }

    pub(super) fn find(
        &mut self,
        file: impl Into<String>,
        offset: u64,
        length: u64,
        what: impl Into<String>,
    ) {
        let found = Finding { file: file.into(), offset, length, what: what.into() };
        // If a whole file is missing, several checks report each row in turn. Merge adjacent findings.
        let is_adjacent = |before: &&mut Finding| {
            before.length > 0
                && length > 0
                && before.offset + before.length == offset
                && (&before.file, &before.what) == (&found.file, &found.what)
        };

        match self.findings.iter_mut().rev().take(MERGE_WINDOW).find(is_adjacent) {
            Some(before) => before.length += length,
            None => self.findings.push(found),
        }
    }
}
