//! Checks what is particular to reports: where their segments end, and that the floor covers the deleted ones.

use std::path::Path;

use muniment_core::{LeafIndex, Stub, retention};

use super::report::Report;
use super::rows::Rows;
use crate::disk::Disk;
use crate::error::StorageError;
use crate::frame::FRAME_HEADER;
use crate::ledger::address::{ADDRESS_LENGTH, Address};
use crate::ledger::current::Current;
use crate::ledger::cursor::{Cursor, FrameLocation};
use crate::ledger::{LedgerFile, closes_reports};
use crate::segment::{SEGMENT_BYTES, SEGMENT_HEADER};

/// Follows the writer's cursor over the reports, from stubs and address rows alone. Otherwise a peer could
/// divide the reports into other segments than all other nodes have.
pub(super) struct ReportLayout {
    previous: Option<Stub>,
    segment: u32,
    /// 0 if the segment is not started.
    offset: u64,
}

impl ReportLayout {
    /// Starts at leaf `first`, before which the writer had the cursor `start`.
    pub(super) fn new(disk: &dyn Disk, dir: &Path, first: u64, start: Cursor) -> Result<Self, StorageError> {
        let previous = first.checked_sub(1).map(|leaf| read_stub(disk, dir, leaf)).transpose()?.flatten();
        Ok(Self { previous, segment: start.segment, offset: start.offset.into() })
    }

    /// Moves on to the next leaf, of any class. `stub` is `None` if it is damaged.
    pub(super) fn enter(&mut self, stub: Option<Stub>) {
        if let (Some(previous), Some(next)) = (&self.previous, &stub)
            && closes_reports(previous, next)
        {
            self.close();
        }
        self.previous = stub;
    }

    /// Moves past that leaf's report. Returns whether its frame is where the writer puts it.
    pub(super) fn push(&mut self, frame: FrameLocation) -> bool {
        let offset = self.offset.max(SEGMENT_HEADER as u64);
        let is_in_place = (frame.segment, u64::from(frame.offset)) == (self.segment, offset);

        self.offset = offset + FRAME_HEADER as u64 + u64::from(frame.length);
        if self.offset >= SEGMENT_BYTES {
            self.close();
        }
        is_in_place
    }

    pub(super) fn is_at(&self, cursor: Cursor) -> bool {
        (self.segment, self.offset) == (cursor.segment, cursor.offset.into())
    }

    const fn close(&mut self) {
        if self.offset > 0 {
            self.segment = self.segment.saturating_add(1);
            self.offset = 0;
        }
    }
}

/// Checks that the segments which a recovery point omits end with the report that it names, and that this one
/// is expired. Acceptance times never decrease, so all earlier ones are too.
///
/// It relies on stubs and address rows, and so does nothing if damage was found.
pub(crate) fn check_deleted(
    disk: &dyn Disk,
    dir: &Path,
    current: &Current,
    report: &mut Report,
) -> Result<(), StorageError> {
    let deleted = current.deleted;
    let Some(last) = deleted.kept_from.0.checked_sub(1).filter(|_| report.is_sound()) else { return Ok(()) };

    let size = current.point.size.0;
    let mut rows = Rows::<ADDRESS_LENGTH>::starting_at(disk, dir, last, size, LedgerFile::Addresses);
    let mut next_segment = |leaf: u64| {
        let address = Address::decode(LeafIndex(leaf), &rows.next()?);
        let address = address.filter(|address| address.class == retention::CLASS);
        Ok::<_, StorageError>(address.map(|address| address.record.segment))
    };

    let last_segment = deleted.segments - 1;
    let is_inside = next_segment(last)? == Some(last_segment);
    let following = (last + 1..size).find_map(|leaf| next_segment(leaf).transpose()).transpose()?;
    let is_last = is_inside && following.is_none_or(|segment| segment == deleted.segments);
    let is_expired =
        read_stub(disk, dir, last)?.is_some_and(|stub| retention::is_expired(&stub, deleted.floor));

    let file = LedgerFile::Records(retention::CLASS, last_segment).relative();
    if !is_last {
        report.find(file, 0, 0, format!("it is missing, and leaf {last} is not its last report"));
    } else if !is_expired {
        report.find(file, 0, 0, format!("it is missing, but the floor does not cover its leaf {last}"));
    }
    Ok(())
}

fn read_stub(disk: &dyn Disk, dir: &Path, leaf: u64) -> Result<Option<Stub>, StorageError> {
    let mut rows = Rows::<{ Stub::LENGTH }>::starting_at(disk, dir, leaf, leaf + 1, LedgerFile::Stubs);
    Ok(Stub::decode(&rows.next()?).ok())
}
