//! Tracks which faults landed (took effect) in a run. A fault that affected nothing tests nothing.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;

/// A kind of fault. Each variant describes the sign that it took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultKind {
    /// A machine that was on lost its power.
    PowerCut,
    /// A disk stopped in the middle of an operation.
    PowerCutInAnOperation,
    /// A message was sent over a link that was cut.
    CutLink,
    /// A link that was not cut lost a message.
    LostMessage,
    /// A message was delayed beyond the usual.
    LateMessage,
    /// A message had to wait for a link with little bandwidth.
    SlowLink,
    /// A disk refused a write, or a node refused a submission, for lack of space.
    FullDisk,
    /// A disk failed an operation of its node.
    IoError,
    /// A disk that held something was replaced by an empty one.
    Wipe,
    /// A Raft log was damaged or removed.
    LostLog,
    /// A wall clock was read while it was wrong.
    WrongClock,
    /// Committed entries waited for an apply worker that was stalled.
    StalledApply,
}

impl FaultKind {
    /// Every kind.
    pub const ALL: [Self; 12] = [
        Self::PowerCut,
        Self::PowerCutInAnOperation,
        Self::CutLink,
        Self::LostMessage,
        Self::LateMessage,
        Self::SlowLink,
        Self::FullDisk,
        Self::IoError,
        Self::Wipe,
        Self::LostLog,
        Self::WrongClock,
        Self::StalledApply,
    ];
}

/// The kinds of fault that took effect in one run. Clones share the set. Adding to it draws no random number,
/// wakes no task and leaves the history unchanged, so it does not alter the run.
#[derive(Clone, Debug, Default)]
pub struct Landed(Arc<Mutex<BTreeSet<FaultKind>>>);

impl Landed {
    /// Records that a fault took effect.
    pub fn note(&self, kind: FaultKind) {
        self.0.lock().insert(kind);
    }

    /// The kinds that have taken effect so far.
    #[must_use]
    pub fn kinds(&self) -> BTreeSet<FaultKind> {
        self.0.lock().clone()
    }
}
