//! The measurements on which back-pressure is based.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// Counters of one node. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Gauges(Arc<Counters>);

#[derive(Debug, Default)]
struct Counters {
    /// Bytes of entries that openraft has delivered and the apply worker has not finished.
    unapplied_bytes: AtomicU64,
    /// Bytes of submissions that were accepted here and have no outcome yet.
    waiting_bytes: AtomicU64,
    /// Microseconds from the last seal's mark to the last signature that its checkpoint needed.
    seal_round_us: AtomicU64,
    /// The uptime in milliseconds at which the oldest unsigned seal mark was applied; 0 if there is none.
    unsigned_since_ms: AtomicU64,
    /// Record bytes applied since the newest snapshot, certified or not.
    since_snapshot_bytes: AtomicU64,
    /// Counts both the starts and the ends of Raft log flushes, so it is odd during a flush.
    flushes: AtomicU64,
    vote_took_ms: AtomicU64,
    /// Whether a snapshot was requested and is not marked in the log yet.
    snapshot_wanted: AtomicBool,
    /// The uptime in milliseconds before which this node marks no snapshot on request.
    next_snapshot_ms: AtomicU64,
}

impl Gauges {
    pub(crate) fn unapplied_bytes(&self) -> u64 {
        self.0.unapplied_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn add_unapplied(&self, bytes: usize) {
        self.0.unapplied_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn sub_unapplied(&self, bytes: usize) {
        self.0.unapplied_bytes.fetch_sub(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn waiting_bytes(&self) -> u64 {
        self.0.waiting_bytes.load(Ordering::Relaxed)
    }

    /// Counts `bytes` as waiting until the guard is dropped.
    pub(crate) fn count_waiting(&self, bytes: usize) -> WaitingBytes {
        let bytes = bytes as u64;
        self.0.waiting_bytes.fetch_add(bytes, Ordering::Relaxed);
        WaitingBytes { gauges: self.clone(), bytes }
    }

    pub(crate) fn seal_round(&self) -> Duration {
        Duration::from_micros(self.0.seal_round_us.load(Ordering::Relaxed))
    }

    pub(crate) fn set_seal_round(&self, took: Duration) {
        let took = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        self.0.seal_round_us.store(took, Ordering::Relaxed);
    }

    /// Records that a seal mark waits for this node's signature, unless an older one does.
    pub(crate) fn mark_unsigned(&self, now_ms: u64) {
        let unsigned = &self.0.unsigned_since_ms;
        unsigned.compare_exchange(0, now_ms.max(1), Ordering::Relaxed, Ordering::Relaxed).ok();
    }

    pub(crate) fn clear_unsigned(&self) {
        self.0.unsigned_since_ms.store(0, Ordering::Relaxed);
    }

    pub(crate) fn since_snapshot_bytes(&self) -> u64 {
        self.0.since_snapshot_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn set_since_snapshot_bytes(&self, bytes: u64) {
        self.0.since_snapshot_bytes.store(bytes, Ordering::Relaxed);
    }

    /// Records the start or the end of a Raft log flush.
    pub(crate) fn toggle_flush(&self) {
        self.0.flushes.fetch_add(1, Ordering::Relaxed);
    }

    /// The number of the flush that is under way.
    pub(crate) fn flush_under_way(&self) -> Option<u64> {
        Some(self.0.flushes.load(Ordering::Relaxed)).filter(|count| count % 2 == 1)
    }

    pub(crate) fn vote_took(&self) -> Duration {
        Duration::from_millis(self.0.vote_took_ms.load(Ordering::Relaxed))
    }

    pub(crate) fn set_vote_took(&self, took: Duration) {
        self.0.vote_took_ms.store(u64::try_from(took.as_millis()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    pub(crate) fn want_snapshot(&self) {
        self.0.snapshot_wanted.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_snapshot_wanted(&self) -> bool {
        self.0.snapshot_wanted.load(Ordering::Relaxed)
    }

    pub(crate) fn snapshot_marked(&self) {
        self.0.snapshot_wanted.store(false, Ordering::Relaxed);
    }

    pub(crate) fn next_snapshot_ms(&self) -> u64 {
        self.0.next_snapshot_ms.load(Ordering::Relaxed)
    }

    pub(crate) fn set_next_snapshot_ms(&self, uptime_ms: u64) {
        self.0.next_snapshot_ms.store(uptime_ms, Ordering::Relaxed);
    }

    /// How long the oldest unsigned mark has waited, in milliseconds.
    pub(crate) fn seal_lag_ms(&self, now_ms: u64) -> u64 {
        match self.0.unsigned_since_ms.load(Ordering::Relaxed) {
            0 => 0,
            since => now_ms.saturating_sub(since),
        }
    }
}

/// A guard that counts bytes as waiting until it is dropped.
pub(crate) struct WaitingBytes {
    gauges: Gauges,
    bytes: u64,
}

impl Drop for WaitingBytes {
    fn drop(&mut self) {
        self.gauges.0.waiting_bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
