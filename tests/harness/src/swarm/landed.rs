//! Which faults landed in a run. One that was armed and that nothing met proves nothing.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use crate::swarm::machine::lock;

/// A kind of fault, by what shows that it landed.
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
    /// A message had to wait for a link that carries few bytes a second.
    SlowLink,
    /// A disk refused a write, or a node a submission, for want of room.
    FullDisk,
    /// A disk failed an operation of its node.
    IoError,
    /// A disk that held something was replaced by an empty one.
    Wipe,
    /// A Raft log was damaged or removed.
    LostLog,
    /// A wall clock was read while it was off.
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

/// The kinds that landed in one run; clones are the same. Noting one draws nothing, wakes nobody and leaves the history
/// as it is, so a seed's run is the same with and without it.
#[derive(Clone, Debug, Default)]
pub struct Landed(Arc<Mutex<BTreeSet<FaultKind>>>);

impl Landed {
    /// Notes that something has met a fault.
    pub fn note(&self, kind: FaultKind) {
        lock(&self.0).insert(kind);
    }

    /// What has landed so far.
    #[must_use]
    pub fn kinds(&self) -> BTreeSet<FaultKind> {
        lock(&self.0).clone()
    }
}
