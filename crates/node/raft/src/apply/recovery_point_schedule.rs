//! Decides when a recovery point or a state dump is due.

use std::time::Duration;

/// How much has changed since the last recovery point and the last state dump.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RecoveryPointSchedule {
    pub(crate) since_sync: Change,
    since_dump: Change,
}

impl RecoveryPointSchedule {
    pub(crate) fn add(&mut self, bytes: u64, now: Duration) {
        self.since_sync.add(bytes, now);
        self.since_dump.add(bytes, now);
    }

    /// Whether a state dump is due. Time alone does not rewrite a large one, of `last_bytes`: the log must
    /// also have grown by a quarter of what it has above 1 MiB.
    pub(crate) fn is_dump_due(
        &self,
        bytes_max: u64,
        age_max: Duration,
        last_bytes: u64,
        now: Duration,
    ) -> bool {
        const SMALL_BYTES: u64 = 1024 * 1024;
        let bytes_min = bytes_max.min(last_bytes.saturating_sub(SMALL_BYTES) / 4);
        self.since_dump.bytes >= bytes_min && self.since_dump.is_due(bytes_max, age_max, now)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trickle_of_records_rewrites_only_a_small_dump() {
        const MIB: u64 = 1024 * 1024;
        let (minute, mut schedule) = (Duration::from_secs(60), RecoveryPointSchedule::default());
        schedule.add(30_000, Duration::ZERO);
        assert!(schedule.is_dump_due(128 * MIB, minute, MIB, minute));
        assert!(!schedule.is_dump_due(128 * MIB, minute, 49 * MIB, 100 * minute));
        schedule.add(12 * MIB, minute);
        assert!(schedule.is_dump_due(128 * MIB, minute, 49 * MIB, minute));
        assert!(!schedule.is_dump_due(128 * MIB, minute, 49 * MIB, minute / 2));
    }
}
