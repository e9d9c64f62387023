//! A bounded queue for each lane, which limits the calls that peers can have pending here.

use std::sync::Arc;

use muniment_raft::Lane;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::refused::Refused;

const PERMIT_BYTES: usize = 1024;

/// The limits on calls and streams that are pending at the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LaneLimits {
    /// The most calls in a lane. At least 1; 1,024 by default.
    pub calls_max: usize,
    /// The most bytes of a lane's calls. At least one message; 64 MiB by default.
    pub bytes_max: usize,
    /// The most streams: at least one per peer, 64 by default. HTTP/2 flow control bounds the data in each.
    pub streams_max: usize,
}

impl Default for LaneLimits {
    fn default() -> Self {
        Self { calls_max: 1024, bytes_max: 64 * 1024 * 1024, streams_max: 64 }
    }
}

pub(crate) struct Lanes {
    urgent: Queue,
    bulk: Queue,
    streams: Arc<Semaphore>,
}

struct Queue {
    calls: Arc<Semaphore>,
    bytes: Arc<Semaphore>,
}

/// A slot in a queue, released when dropped.
pub(crate) struct LanePermit {
    _permits: [OwnedSemaphorePermit; 2],
}

impl Lanes {
    pub(crate) fn new(limits: &LaneLimits) -> Self {
        let queue = || Queue {
            calls: Arc::new(Semaphore::new(limits.calls_max)),
            bytes: Arc::new(Semaphore::new(limits.bytes_max / PERMIT_BYTES)),
        };
        Self { urgent: queue(), bulk: queue(), streams: Arc::new(Semaphore::new(limits.streams_max)) }
    }

    /// Takes a slot for a call of this size, or fails at once. A call that had to wait would be late anyway.
    pub(crate) fn enter(&self, lane: Lane, bytes: usize) -> Result<LanePermit, Refused> {
        let queue = match lane {
            Lane::Urgent => &self.urgent,
            Lane::Bulk => &self.bulk,
        };
        let full = |_| Refused::Full(lane);
        let permits = u32::try_from(bytes.div_ceil(PERMIT_BYTES)).unwrap_or(u32::MAX);
        let call = Arc::clone(&queue.calls).try_acquire_owned().map_err(full)?;
        let bytes = Arc::clone(&queue.bytes).try_acquire_many_owned(permits).map_err(full)?;
        Ok(LanePermit { _permits: [call, bytes] })
    }

    pub(crate) fn open_stream(&self) -> Result<OwnedSemaphorePermit, Refused> {
        Arc::clone(&self.streams).try_acquire_owned().map_err(|_| Refused::NoStream)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_lane_refuses_and_leaves_the_other_alone() {
        let lanes = Lanes::new(&LaneLimits { calls_max: 2, bytes_max: 4096, streams_max: 1 });
        let first = lanes.enter(Lane::Bulk, 3000).expect("room");
        assert_eq!(lanes.enter(Lane::Bulk, 3000).err(), Some(Refused::Full(Lane::Bulk)), "bytes");
        let second = lanes.enter(Lane::Bulk, 1).expect("room");
        assert_eq!(lanes.enter(Lane::Bulk, 0).err(), Some(Refused::Full(Lane::Bulk)), "calls");
        assert!(lanes.enter(Lane::Urgent, 3000).is_ok(), "the other lane");
        drop((first, second));
        assert!(lanes.enter(Lane::Bulk, 4096).is_ok(), "places come back");
    }
}
