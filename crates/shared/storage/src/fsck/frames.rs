//! Reads the ledger's segment sequences in order, continuing past damage.

use std::collections::BTreeMap;
use std::path::Path;

use super::report::Report;
use crate::disk::Disk;
use crate::error::StorageError;
use crate::frame::{Chain, FRAME_HEADER, FrameHeader, FrameKind, frame_crc};
use crate::ledger::cursor::{Cursor, FrameLocation, Sequence};
use crate::replace::{exists, read_up_to};
use crate::segment::{SEGMENT_BYTES, SEGMENT_HEADER};

#[derive(Debug)]
pub(super) struct Item {
    pub(super) sequence: u64,
    pub(super) location: FrameLocation,
    /// Kind and payload; `None` if the frame is damaged, which has been reported.
    pub(super) content: Option<(FrameKind, Vec<u8>)>,
}

/// Walks a segment sequence. Each damaged frame is reported once, and the walk resumes after it if possible.
pub(super) struct Frames<'a> {
    disk: &'a dyn Disk,
    dir: &'a Path,
    sequence: Sequence,
    /// The flushed length of each segment, by number.
    lengths: BTreeMap<u32, u64>,
    /// Segment being read, or to be read next.
    segment: u32,
    /// That segment's flushed bytes.
    bytes: Vec<u8>,
    at: usize,
    chain: Chain,
    open: bool,
    /// The position to start from, until the first segment is loaded.
    start: Option<Cursor>,
    /// An alternative CRC to continue the chain from: the one that a damaged frame should have had.
    other_previous: Option<u32>,
    /// Whether an unknown number of frames was lost at the end of the previous segment.
    lost: bool,
}

impl<'a> Frames<'a> {
    pub(super) fn new(
        disk: &'a dyn Disk,
        dir: &'a Path,
        sequence: Sequence,
        lengths: BTreeMap<u32, u64>,
    ) -> Self {
        let chain = Chain { generation: 0, sequence: 0, previous: 0 };
        let segment = lengths.first_key_value().map_or(0, |(first, _)| *first);

        Self {
            disk,
            dir,
            sequence,
            lengths,
            segment,
            bytes: Vec::new(),
            at: 0,
            chain,
            open: false,
            start: None,
            other_previous: None,
            lost: false,
        }
    }

    /// Starts at a position of the writer's cursor.
    pub(super) fn starting_at(
        disk: &'a dyn Disk,
        dir: &'a Path,
        sequence: Sequence,
        lengths: BTreeMap<u32, u64>,
        start: Cursor,
    ) -> Self {
        let chain = start.chain();
        let segment = start.segment;
        let start = Some(start);
        Self { segment, chain, start, lost: false, ..Self::new(disk, dir, sequence, lengths) }
    }

    /// Starts at a segment, whose header gives the number of its first frame.
    pub(super) fn of_segment(
        disk: &'a dyn Disk,
        dir: &'a Path,
        sequence: Sequence,
        lengths: BTreeMap<u32, u64>,
        segment: u32,
    ) -> Self {
        Self { segment, lost: true, ..Self::new(disk, dir, sequence, lengths) }
    }

    /// Starts elsewhere. Nothing may have been read yet.
    pub(super) fn restart_at(&mut self, start: Cursor) {
        self.segment = start.segment;
        self.chain = start.chain();
        self.start = Some(start);
    }

    pub(super) fn name(&self, segment: u32) -> String {
        self.sequence.file(segment).relative()
    }

    /// The next frame; `None` at the end.
    pub(super) fn next(&mut self, report: &mut Report) -> Result<Option<Item>, StorageError> {
        loop {
            if !self.open && !self.begin(report)? {
                return Ok(None);
            }
            if self.at < self.bytes.len() {
                return Ok(Some(self.frame(report)));
            }
            self.open = false;
            self.segment += 1;
        }
    }

    /// The position after the frame that [`Frames::next`] returned last.
    pub(super) fn cursor(&self) -> Cursor {
        let offset = u32::try_from(self.at).unwrap_or(u32::MAX);
        let Chain { sequence, previous, .. } = self.chain;
        Cursor { segment: self.segment, offset, previous, sequence }
    }

    /// The end of the sequence, which the writer's cursor must equal. Valid once [`Frames::next`] has
    /// returned `None` without finding damage.
    pub(super) fn end(&self) -> Cursor {
        if let Some(start) = self.start {
            return start;
        }
        let sequence = self.chain.sequence;
        let Some(last) = self.segment.checked_sub(1) else {
            return Cursor { sequence, ..Cursor::default() };
        };
        if self.bytes.len() as u64 >= SEGMENT_BYTES {
            return Cursor { segment: self.segment, sequence, ..Cursor::default() };
        }
        let offset = u32::try_from(self.bytes.len()).unwrap_or(u32::MAX);
        Cursor { segment: last, offset, previous: self.chain.previous, sequence }
    }

    /// Reads the next segment and checks its header.
    fn begin(&mut self, report: &mut Report) -> Result<bool, StorageError> {
        let Some((segment, length)) = self.lengths.range(self.segment..).next() else {
            return Ok(false);
        };
        let length = *length;

        // Checkpoint frames and segments may have been dropped, so the header gives the first frame number.
        self.lost |= matches!(self.sequence, Sequence::Checkpoints(_));
        self.segment = *segment;

        let file = self.sequence.file(self.segment);
        let path = file.path(self.dir);
        self.bytes =
            if exists(self.disk, &path)? { read_up_to(self.disk, &path, length)? } else { Vec::new() };
        self.open = true;

        if let Some(start) = self.start.take().filter(|start| start.offset > 0) {
            // The start is inside the segment, after its header.
            self.at = usize::try_from(start.offset).unwrap_or(usize::MAX).min(self.bytes.len());
            return Ok(true);
        }

        if std::mem::take(&mut self.lost) {
            self.chain.sequence = self.stated_first_sequence().unwrap_or(self.chain.sequence);
        }
        let header = self.sequence.header(self.segment, self.chain.sequence);
        self.chain = header.chain();
        self.other_previous = None;

        if self.bytes.get(..SEGMENT_HEADER) != Some(header.encode().as_slice()) {
            let what = "the segment's header does not belong to this file";
            report.find(file.relative(), 0, SEGMENT_HEADER as u64, what);
        }

        self.at = SEGMENT_HEADER.min(self.bytes.len());
        Ok(true)
    }

    /// The first sequence number in the segment's header, if that header is valid.
    fn stated_first_sequence(&self) -> Option<u64> {
        let bytes = self.bytes.get(..SEGMENT_HEADER)?;
        let stated = u64::from_be_bytes(*bytes[20..].first_chunk()?);
        (self.sequence.header(self.segment, stated).encode() == bytes).then_some(stated)
    }

    fn frame(&mut self, report: &mut Report) -> Item {
        let sequence = self.chain.sequence;
        let offset = self.at;
        if let Some((end, chain, item)) = self.valid_frame(offset, sequence, self.chain.previous) {
            self.step(end, chain);
            return item;
        }

        // Perhaps only the previous frame's checksum field was damaged.
        if let Some(previous) = self.other_previous.take()
            && let Some((end, chain, item)) = self.valid_frame(offset, sequence, previous)
        {
            self.step(end, chain);
            return item;
        }

        self.skip_damaged(report)
    }

    fn step(&mut self, end: usize, chain: Chain) {
        (self.at, self.chain, self.other_previous) = (end, chain, None);
    }

    /// Reports the current frame as damaged and finds the next one.
    fn skip_damaged(&mut self, report: &mut Report) -> Item {
        let sequence = self.chain.sequence;
        let offset = self.at;
        let seed = self.chain.seed();
        let candidates = self.previous_candidates(offset, seed);

        let next = (offset + FRAME_HEADER..self.bytes.len()).find_map(|at| {
            let found =
                |previous: &u32| self.valid_frame(at, sequence + 1, *previous).map(|_| (at, *previous));
            candidates.iter().find_map(found)
        });
        self.lost = next.is_none();
        let end = next.map_or(self.bytes.len(), |(at, _)| at);

        // Without a next frame, the extent of the damage is unknown.
        let length = next.map_or(0, |_| (end - offset) as u64);
        let name = self.name(self.segment);
        report.find(name, offset as u64, length, format!("frame {sequence} fails its checksum"));

        self.chain.sequence += 1;
        self.chain.previous = next.map_or(0, |(_, previous)| previous);

        let narrow = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let location = FrameLocation {
            segment: self.segment,
            offset: narrow(offset),
            length: narrow((end - offset).saturating_sub(FRAME_HEADER)),
            seed,
        };
        self.at = end;
        Item { sequence, location, content: None }
    }

    /// The CRCs that the frame after a damaged one may be chained to: the stored one and the recomputed one.
    fn previous_candidates(&self, offset: usize, seed: u32) -> Vec<u32> {
        let Some(header) = self.header(offset) else {
            return Vec::new();
        };
        let mut candidates = vec![header.crc];
        let end = offset.saturating_add(usize::try_from(header.frame_length()).unwrap_or(usize::MAX));
        if let Some(frame) = self.bytes.get(offset..end) {
            candidates.push(frame_crc(seed, frame));
        }
        candidates
    }

    fn header(&self, at: usize) -> Option<FrameHeader> {
        self.bytes.get(at..)?.first_chunk().map(FrameHeader::read)
    }

    /// If the frame at `at` is valid, returns its end, the chain after it, and the frame.
    fn valid_frame(&self, at: usize, sequence: u64, previous: u32) -> Option<(usize, Chain, Item)> {
        let header = self.header(at).filter(|header| header.sequence == sequence)?;
        let end = at.checked_add(usize::try_from(header.frame_length()).ok()?)?;
        let frame = self.bytes.get(at..end)?;

        let chain = Chain { sequence, previous, ..self.chain };
        let seed = chain.seed();
        if frame_crc(seed, frame) != header.crc {
            return None;
        }

        let location = FrameLocation {
            segment: self.segment,
            offset: u32::try_from(at).ok()?,
            length: header.length,
            seed,
        };
        let content = FrameKind::from_number(header.kind).map(|kind| (kind, frame[FRAME_HEADER..].to_vec()));
        let next_chain = Chain { sequence: sequence + 1, previous: header.crc, ..self.chain };
        Some((end, next_chain, Item { sequence, location, content }))
    }
}
