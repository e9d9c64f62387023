//! The free space on this node's disk, compared with its reserve.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_storage::disk::Disk;
use parking_lot::Mutex;

use crate::alarm::AlarmCode;
use crate::apply::published::Published;
use crate::lasting_alarm::LastingAlarm;
use crate::lifecycle::Lifecycle;
use crate::peers::capacity::ONLY_URGENT;
use crate::urgent::Allowances;

/// The disk that holds the data directory.
pub(crate) struct DiskSpace {
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    reserve_bytes: u64,
    published: Published,
    lifecycle: Lifecycle,
    full_alarm: Mutex<LastingAlarm>,
    pub(crate) allowances: Allowances,
}

impl DiskSpace {
    pub(crate) fn new(
        disk: Arc<dyn Disk>,
        data_dir: PathBuf,
        reserve_bytes: u64,
        published: Published,
        lifecycle: Lifecycle,
    ) -> Self {
        let full_alarm = Mutex::new(LastingAlarm::new(AlarmCode::StorageFull));
        let allowances = Allowances::default();
        Self { disk, data_dir, reserve_bytes, published, lifecycle, full_alarm, allowances }
    }

    pub(crate) fn disk(&self) -> &dyn Disk {
        &*self.disk
    }

    pub(crate) fn data_dir(&self) -> &Path {
        &self.data_dir
    }

    /// The configured reserve, and room for the object store to compact its tables.
    pub(crate) fn reserve_bytes(&self) -> u64 {
        const COMPACTION_BYTES_MAX: u64 = 1024 * 1024 * 1024;
        self.reserve_bytes.saturating_add(self.published.view().store_bytes().min(COMPACTION_BYTES_MAX))
    }

    /// The free bytes above the reserve. Urgent records stop a sixteenth of it before the node stalls, which
    /// leaves room for those in flight.
    pub(crate) fn spare_bytes(&self) -> u64 {
        let (available, reserve) = (self.available_bytes(), self.reserve_bytes());
        if available < reserve / 16 * 9 { 0 } else { available.saturating_sub(reserve).max(ONLY_URGENT) }
    }

    /// Whether this node accepts no entries for lack of disk space.
    pub(crate) fn is_stalled(&self) -> bool {
        is_stalled(self.available_bytes(), self.reserve_bytes())
    }

    /// A message with a remedy, if this node's disk is at its reserve.
    pub(crate) fn full(&self) -> Option<String> {
        let (available, reserve) = (self.available_bytes(), self.reserve_bytes());
        let effect = if is_stalled(available, reserve) {
            "this member accepts no entries, so replication is stalled"
        } else {
            "writes are refused if a majority is in this state"
        };
        (available < reserve).then(|| {
            format!(
                "{available} bytes are free on the disk, below the reserve of {reserve}: {effect}; free \
                 space or grow the disk"
            )
        })
    }

    /// The free bytes on the disk, or 0 if unknown. Raises an alarm when they fall below the reserve.
    pub(crate) fn available_bytes(&self) -> u64 {
        let available = self.disk.available_bytes(&self.data_dir).unwrap_or(0);
        let reserve = self.reserve_bytes();
        let cause = (available < reserve).then(|| {
            format!(
                "less than {reserve} bytes are free; writes are refused if a majority is in this state; \
                 votes and reads continue until the disk is full"
            )
        });

        // Locked while the alarm is raised, so that no other thread reports a full disk before it is listed.
        self.full_alarm.lock().update(&self.lifecycle, cause);

        available
    }
}

/// Whether there is so little space that no entry with a submission is accepted, even a committed one.
pub(crate) const fn is_stalled(available: u64, reserve: u64) -> bool {
    available < reserve / 2
}
