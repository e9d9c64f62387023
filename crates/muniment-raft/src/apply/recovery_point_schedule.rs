//! Decides when a recovery point or a state dump is due.

use std::time::Duration;

/// How much has changed since the last recovery point and the last state dump.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RecoveryPointSchedule {
    pub(crate) since_sync: Change,
    pub(crate) since_dump: Change,
}

impl RecoveryPointSchedule {
    pub(crate) fn add(&mut self, bytes: u64, now: Duration) {
        self.since_sync.add(bytes, now);
        self.since_dump.add(bytes, now);
    }

    pub(crate) fn synced(&mut self) {
        self.since_sync = Change::default();
    }

    pub(crate) fn dumped(&mut self) {
        self.since_dump = Change::default();
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Change {
    bytes: u64,
    /// The node's uptime at the first change.
    first: Option<Duration>,
}

impl Change {
    fn add(&mut self, bytes: u64, now: Duration) {
        self.bytes += bytes;
        self.first.get_or_insert(now);
    }

    pub(crate) fn is_due(&self, bytes_max: u64, age_max: Duration, now: Duration) -> bool {
        self.first.is_some_and(|first| self.bytes >= bytes_max || now.saturating_sub(first) >= age_max)
    }
}
