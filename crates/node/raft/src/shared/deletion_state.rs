//! What a node remembers between the steps of a deletion. After a restart, the deletion begins again.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use muniment_core::{LogIndex, TreeSize, UnixMillis};
use parking_lot::Mutex;

#[derive(Default)]
pub(crate) struct DeletionState {
    deletable_segments: AtomicU32,
    pub(crate) log_cut: Mutex<Option<LogCut>>,
    /// When a snapshot was last requested, and the size of the certified one then.
    pub(crate) last_request: Mutex<Option<(Duration, Option<TreeSize>)>>,
}

/// Where the Raft log went on in a new file, after a floor took effect.
#[derive(Clone, Copy)]
pub(crate) struct LogCut {
    pub(crate) floor: UnixMillis,
    /// No later entry is in the earlier files.
    pub(crate) last: LogIndex,
}

impl DeletionState {
    /// So many of the oldest segments of reports may be deleted. They are neither scrubbed nor repaired.
    pub(crate) fn deletable_segments(&self) -> u32 {
        self.deletable_segments.load(Ordering::Relaxed)
    }

    pub(crate) fn set_deletable_segments(&self, segments: u32) {
        self.deletable_segments.store(segments, Ordering::Relaxed);
    }
}
