//! For whom this node keeps its newest derived point, and the log behind it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use muniment_core::NodeId;

/// How long a point is kept for a peer after it last asked for the offer. It goes on asking while it fetches and checks.
pub(crate) const LEASE: Duration = Duration::from_secs(60);

/// Until when each peer is taken to be fetching, in milliseconds of the node's life. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct PointLeases {
    /// Locked only while one entry is read or written.
    leases: Arc<Mutex<BTreeMap<NodeId, u64>>>,
}

impl PointLeases {
    /// The peers that are taken to be fetching: the point and the log behind it must stay for them.
    pub(crate) fn holders(&self, now_ms: u64) -> Vec<NodeId> {
        self.leases().iter().filter(|(_, until)| now_ms < **until).map(|(peer, _)| *peer).collect()
    }

    pub(crate) fn lease(&self, peer: NodeId, now_ms: u64) {
        let until = now_ms.saturating_add(u64::try_from(LEASE.as_millis()).unwrap_or(u64::MAX));
        self.leases().insert(peer, until);
    }

    /// The peer has what it came for.
    pub(crate) fn release(&self, peer: NodeId) {
        self.leases().remove(&peer);
    }

    fn leases(&self) -> MutexGuard<'_, BTreeMap<NodeId, u64>> {
        self.leases.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
