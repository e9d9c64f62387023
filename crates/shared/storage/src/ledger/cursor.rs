//! Where the next frame of each segment sequence goes.

use muniment_core::reader::{Reader, ShapeError};
use muniment_core::{RetentionClass, retention};

use super::extents::Extents;
use super::file::LedgerFile;
use super::thinning::Tier;
use crate::frame::{Chain, FrameKind};
use crate::segment::{SEGMENT_BYTES, SEGMENT_HEADER, SegmentHeader, SegmentKind};

/// The end of one segment sequence. Ledger segments are never recycled, and the first frame that passes 64
/// MiB closes them. Those of reports are [also closed by time](super::closes_reports). A frame's position thus
/// depends only on the leaves, so equal ledgers have equal files.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cursor {
    pub(crate) segment: u32,
    /// Offset of the next frame; 0 if the segment is not started.
    pub(crate) offset: u32,
    /// CRC of the last frame; 0 if the segment is not started.
    pub(crate) previous: u32,
    pub(crate) sequence: u64,
}

/// A frame's segment, offset, payload length and CRC seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FrameLocation {
    pub(crate) segment: u32,
    pub(crate) offset: u32,
    pub(crate) length: u32,
    pub(crate) seed: u32,
}

pub(crate) type FramePosition = (u32, u32);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sequence {
    Records(RetentionClass),
    Admissions,
    Checkpoints(Tier),
}

impl Sequence {
    /// The records that can expire.
    pub(crate) const REPORTS: Self = Self::Records(retention::CLASS);

    pub(crate) const fn file(self, segment: u32) -> LedgerFile {
        match self {
            Self::Records(class) => LedgerFile::Records(class, segment),
            Self::Admissions => LedgerFile::Admissions(segment),
            Self::Checkpoints(tier) => LedgerFile::Checkpoints(tier, segment),
        }
    }

    /// The header of a segment that begins with frame `first_sequence`.
    pub(crate) fn header(self, segment: u32, first_sequence: u64) -> SegmentHeader {
        let (kind, class) = match self {
            Self::Records(class) => (SegmentKind::Records, class.number()),
            Self::Admissions => (SegmentKind::Admissions, 0),
            Self::Checkpoints(tier) => (SegmentKind::Checkpoints, tier as u8),
        };
        SegmentHeader { kind, class, generation: u64::from(segment), first_sequence }
    }
}

impl Cursor {
    const LENGTH: usize = 4 + 4 + 4 + 8;

    /// Adds a frame to `extents` and advances the cursor.
    pub(crate) fn push(
        &mut self,
        sequence: Sequence,
        extents: &mut Extents,
        kind: FrameKind,
        length: u32,
        payload: impl FnOnce(&mut Vec<u8>),
    ) -> FrameLocation {
        if self.offset == 0 {
            let header = sequence.header(self.segment, self.sequence);
            self.previous = header.chain().previous;
            extents.at(sequence.file(self.segment), 0).extend_from_slice(&header.encode());
            self.offset = u32::try_from(SEGMENT_HEADER).expect("a header has 32 bytes");
        }

        let (segment, offset) = (self.segment, self.offset);
        let buffer = extents.at(sequence.file(segment), u64::from(offset));
        let mut chain = self.chain();
        let before = buffer.len();
        let seed = chain.push(buffer, kind, length, payload);
        let written = u32::try_from(buffer.len() - before).expect("a frame is far below 4 GiB");

        (self.previous, self.sequence) = (chain.previous, chain.sequence);
        self.offset += written;
        if u64::from(self.offset) >= SEGMENT_BYTES {
            *self = self.closed();
        }

        FrameLocation { segment, offset, length, seed }
    }

    /// The cursor after its segment is closed. A segment that is not started stays open.
    pub(crate) const fn closed(self) -> Self {
        if self.offset == 0 {
            return self;
        }
        Self { segment: self.segment.saturating_add(1), offset: 0, previous: 0, sequence: self.sequence }
    }

    /// The chain before the next frame.
    pub(crate) fn chain(&self) -> Chain {
        Chain { generation: u64::from(self.segment), sequence: self.sequence, previous: self.previous }
    }

    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.segment.to_be_bytes());
        bytes.extend_from_slice(&self.offset.to_be_bytes());
        bytes.extend_from_slice(&self.previous.to_be_bytes());
        bytes.extend_from_slice(&self.sequence.to_be_bytes());
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, ShapeError> {
        Ok(Self {
            segment: reader.u32()?,
            offset: reader.u32()?,
            previous: reader.u32()?,
            sequence: reader.u64()?,
        })
    }
}

/// The ends of all sequences that the writer owns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cursors {
    /// By [`RetentionClass::number`].
    pub(crate) records: [Cursor; 5],
    pub(crate) admissions: Cursor,
}

impl Cursors {
    pub(crate) const LENGTH: usize = 6 * Cursor::LENGTH;

    pub(crate) fn records(&mut self, class: RetentionClass) -> &mut Cursor {
        &mut self.records[usize::from(class.number())]
    }

    pub(crate) fn reports(&self) -> Cursor {
        self.records[usize::from(retention::CLASS.number())]
    }

    /// Whether a sequence ends where its frames do. Only the stubs say whether a segment of reports is closed.
    pub(crate) fn ends_with(&self, sequence: Sequence, frames_end: Cursor) -> bool {
        let is_closed_early = sequence == Sequence::REPORTS && self.reports() == frames_end.closed();
        self.of(sequence) == Some(frames_end) || is_closed_early
    }

    /// The end of a sequence; `None` for checkpoints, which have a writer of their own.
    pub(crate) fn of(&self, sequence: Sequence) -> Option<Cursor> {
        match sequence {
            Sequence::Records(class) => Some(self.records[usize::from(class.number())]),
            Sequence::Admissions => Some(self.admissions),
            Sequence::Checkpoints(_) => None,
        }
    }

    pub(crate) fn write(&self, bytes: &mut Vec<u8>) {
        for cursor in &self.records {
            cursor.write(bytes);
        }
        self.admissions.write(bytes);
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, ShapeError> {
        let mut cursors = Self::default();
        for cursor in &mut cursors.records {
            *cursor = Cursor::read(reader)?;
        }
        cursors.admissions = Cursor::read(reader)?;
        Ok(cursors)
    }
}
