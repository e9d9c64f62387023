//! Tracks the peers for which this node keeps its newest snapshot and the log after it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;
use parking_lot::Mutex;

/// How long a snapshot is kept for a peer after its last offer request. The peer repeats the request while it
/// fetches and checks.
pub(crate) const LEASE_DURATION: Duration = Duration::from_secs(60);

/// The expiry of each peer's lease, in milliseconds of the node's uptime. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct SnapshotLeases {
    /// Locked only while one entry is read or written.
    leases: Arc<Mutex<BTreeMap<NodeId, u64>>>,
}

impl SnapshotLeases {
    /// The peers that are assumed to be fetching. The snapshot and the log after it must be kept for them.
    pub(crate) fn holders(&self, now_ms: u64) -> Vec<NodeId> {
        self.leases.lock().iter().filter(|(_, until)| now_ms < **until).map(|(peer, _)| *peer).collect()
    }

    pub(crate) fn lease(&self, peer: NodeId, now_ms: u64) {
        let until = now_ms.saturating_add(u64::try_from(LEASE_DURATION.as_millis()).unwrap_or(u64::MAX));
        self.leases.lock().insert(peer, until);
    }

    /// Ends the lease of a peer that no longer needs the snapshot.
    pub(crate) fn release(&self, peer: NodeId) {
        self.leases.lock().remove(&peer);
    }
}
