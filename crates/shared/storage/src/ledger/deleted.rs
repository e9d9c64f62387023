//! Which reports a node has deleted, and where the segments of reports end.

use muniment_core::reader::{Reader, ShapeError};
use muniment_core::{LeafIndex, Stub, UnixMillis, retention};

use super::file::LedgerFile;

/// No segment of reports spans two periods of this length, so that a quiet ledger can delete too.
const PERIOD_MS: u64 = 28 * 86_400_000;
/// The first rules version whose leaves close segments by time.
const PERIODS_SINCE_RULES: u8 = 6;

/// Whether the open segment of reports is closed between two adjacent leaves, of any class.
#[must_use]
pub fn closes_reports(previous: &Stub, next: &Stub) -> bool {
    has_periods(next) && previous.accepted_at.0 / PERIOD_MS != next.accepted_at.0 / PERIOD_MS
}

pub(super) const fn has_periods(stub: &Stub) -> bool {
    stub.rules.0 >= PERIODS_SINCE_RULES
}

/// The oldest segments of reports, which a node no longer has. It differs between nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Deleted {
    /// How many there are, which is also the number of the first kept segment.
    pub(crate) segments: u32,
    /// The leaf after their last report.
    pub(crate) kept_from: LeafIndex,
    /// The floor under which this node deleted them, or accepted their absence.
    pub(crate) floor: UnixMillis,
}

impl Deleted {
    pub(crate) fn contains(&self, file: LedgerFile) -> bool {
        file.is_report_segment_below(self.segments)
    }

    /// Writes nothing if nothing is deleted.
    pub(super) fn write(&self, bytes: &mut Vec<u8>) {
        if self.segments > 0 {
            bytes.extend_from_slice(&self.segments.to_be_bytes());
            bytes.extend_from_slice(&self.kept_from.0.to_be_bytes());
            bytes.extend_from_slice(&self.floor.0.to_be_bytes());
        }
    }

    /// Reads the rest of the input. Returns `None` if it contradicts itself.
    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Option<Self>, ShapeError> {
        if reader.left() == 0 {
            return Ok(Some(Self::default()));
        }

        let segments = reader.u32()?;
        let kept_from = LeafIndex(reader.u64()?);
        let floor = UnixMillis(reader.u64()?);

        let is_possible = (1..=kept_from.0).contains(&u64::from(segments));
        Ok(is_possible.then_some(Self { segments, kept_from, floor }))
    }
}

impl LedgerFile {
    /// Whether it is one of the first `segments` segments of reports.
    #[must_use]
    pub fn is_report_segment_below(self, segments: u32) -> bool {
        matches!(self, Self::Records(retention::CLASS, number) if number < segments)
    }
}
