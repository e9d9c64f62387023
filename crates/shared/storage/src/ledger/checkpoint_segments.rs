//! The segments of one tier of checkpoint notes. New ones are appended, and the oldest are dropped.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::TreeSize;

use super::cursor::{Cursor, FrameLocation, Sequence};
use super::extents::Extents;
use super::file::LedgerFile;
use super::files::Files;
use super::thinning::{SignedAt, Tier};
use crate::error::{At, StorageError};
use crate::frame::{FRAME_HEADER, FrameKind};
use crate::segment::{FrameScanner, SEGMENT_BYTES, SEGMENT_HEADER, SegmentHeader};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CheckpointFrame<'a> {
    /// A checkpoint note, with its tree size and when it was signed.
    Note { size: TreeSize, note: &'a [u8], signed_at: Option<SignedAt> },
    /// The notes that cover this inclusive range of sizes are kept forever.
    Pin { first: TreeSize, last: TreeSize },
}

impl<'a> CheckpointFrame<'a> {
    pub(super) fn note(size: TreeSize, note: &'a [u8]) -> Self {
        Self::Note { size, note, signed_at: SignedAt::read(note) }
    }

    fn decode(kind: FrameKind, payload: &'a [u8]) -> Option<Self> {
        let (size, rest) = payload.split_first_chunk()?;
        let size = TreeSize(u64::from_be_bytes(*size));
        match kind {
            FrameKind::Checkpoint => Some(Self::note(size, rest)),
            FrameKind::Pin => {
                let last = TreeSize(u64::from_be_bytes(*rest.first_chunk()?));
                (rest.len() == 8 && size <= last).then_some(Self::Pin { first: size, last })
            }
            _ => None,
        }
    }

    const fn parts(&self) -> (FrameKind, u64) {
        match self {
            Self::Note { size, .. } => (FrameKind::Checkpoint, size.0),
            Self::Pin { first, .. } => (FrameKind::Pin, first.0),
        }
    }

    fn time_s(&self) -> Option<u64> {
        match self {
            Self::Note { signed_at, .. } => signed_at.map(|signed_at| signed_at.time_s),
            Self::Pin { .. } => None,
        }
    }
}

/// One tier's segments, numbered consecutively from the oldest that remains.
#[derive(Debug)]
pub(super) struct Segments {
    tier: Tier,
    cursor: Cursor,
    list: BTreeMap<u32, Segment>,
}

#[derive(Debug, Default)]
struct Segment {
    length: u64,
    /// The signature time of its first note, and the latest of all its notes.
    times: Option<(u64, u64)>,
}

impl Segment {
    fn add_time(&mut self, time_s: Option<u64>) {
        if let Some(time_s) = time_s {
            let (first, newest) = self.times.unwrap_or((time_s, time_s));
            self.times = Some((first, newest.max(time_s)));
        }
    }
}

/// Selects the live checkpoint segments in `found`: those in the recovery point, and later ones of the most
/// recent tier. Dropped segments may reappear after a crash. Promoted notes that are in no recovery point are
/// promoted again from their old segments.
pub(crate) fn live_segments(
    found: &BTreeMap<LedgerFile, u64>,
    synced: &BTreeMap<LedgerFile, u64>,
) -> BTreeSet<LedgerFile> {
    let first_recent = synced.keys().find(|file| matches!(file, LedgerFile::Checkpoints(Tier::Recent, _)));
    let is_live = |file: &LedgerFile| match file {
        LedgerFile::Checkpoints(Tier::Recent, _) => first_recent.is_none_or(|first| first <= file),
        LedgerFile::Checkpoints(..) => synced.contains_key(file),
        _ => false,
    };
    found.keys().copied().filter(is_live).collect()
}

impl Segments {
    pub(super) const fn new(tier: Tier) -> Self {
        let cursor = Cursor { segment: 0, offset: 0, previous: 0, sequence: 0 };
        Self { tier, cursor, list: BTreeMap::new() }
    }

    /// Reads the live segments. Every frame up to the recovery point must be valid. Later frames are used up
    /// to the first torn one, and everything after it is discarded.
    pub(super) fn open(
        tier: Tier,
        files: &Files,
        live: &BTreeSet<LedgerFile>,
        synced: &BTreeMap<LedgerFile, u64>,
        each: &mut dyn FnMut(CheckpointFrame<'_>, FrameLocation),
    ) -> Result<Self, StorageError> {
        let mut segments = Self::new(tier);
        let of_tier = |file: &LedgerFile| matches!(file, LedgerFile::Checkpoints(of, _) if *of == tier);

        for file in live.iter().copied().filter(of_tier) {
            let LedgerFile::Checkpoints(_, number) = file else { continue };
            if !segments.read(files, number, synced.get(&file).copied(), each)? {
                files.remove(file)?;
            }
        }

        Ok(segments)
    }

    /// Reads a segment. Returns false if it was never flushed and does not continue the previous one.
    fn read(
        &mut self,
        files: &Files,
        number: u32,
        synced: Option<u64>,
        each: &mut dyn FnMut(CheckpointFrame<'_>, FrameLocation),
    ) -> Result<bool, StorageError> {
        let handle = files.open(self.file(number))?;
        let path = files.path(self.file(number));
        let file_length = handle.len().at("measure", &path)?;
        let end = if self.tier == Tier::Recent { file_length } else { synced.unwrap_or(0) };

        // Earlier frames may have been dropped, so a flushed segment's header gives its first frame number.
        let known = synced.is_none().then_some(self.cursor.sequence);
        let SegmentHeader { kind, class, generation, .. } = self.sequence().header(number, 0);
        let header = match SegmentHeader::check(&handle, &path, kind, class, generation, known) {
            Ok(header) => header,
            // The header is incomplete, or a crash tore the tail of the previous segment.
            Err(StorageError::Corrupt { .. }) if synced.is_none() => return Ok(false),
            Err(error) => return Err(error),
        };

        let mut segment = Segment::default();
        let mut scanner = FrameScanner::new(&handle, &path, header.chain(), SEGMENT_HEADER as u64, end);
        let mut valid_end = SEGMENT_HEADER as u64;
        while let Some(frame) = scanner.next()? {
            let Some(content) = CheckpointFrame::decode(frame.kind, frame.payload) else { break };
            segment.add_time(content.time_s());
            let narrow = |number: u64| u32::try_from(number).unwrap_or(u32::MAX);
            let (offset, length) = (narrow(frame.offset), narrow(frame.payload.len() as u64));
            each(content, FrameLocation { segment: number, offset, length, seed: frame.seed });
            valid_end = frame.offset + FRAME_HEADER as u64 + frame.payload.len() as u64;
        }

        let chain = scanner.chain();
        if valid_end < synced.unwrap_or(0) || valid_end < scanner.offset() {
            let what = format!("checkpoint frame {} fails its checksum, or is not a frame", chain.sequence);
            return Err(StorageError::corrupt(&path, valid_end, what));
        }
        if self.tier == Tier::Recent && valid_end < file_length {
            handle.set_len(valid_end).at("cut the torn tail of", &path)?;
        }

        segment.length = valid_end;
        self.list.insert(number, segment);
        let offset = u32::try_from(valid_end).unwrap_or(u32::MAX);
        self.cursor = Cursor { segment: number, offset, previous: chain.previous, sequence: chain.sequence };
        if valid_end >= SEGMENT_BYTES {
            self.begin_next();
        }

        Ok(true)
    }

    /// Appends a frame. Starts a new segment first if the current one would span `span_s` or more.
    pub(super) fn push(
        &mut self,
        files: &Files,
        span_s: u64,
        content: &CheckpointFrame<'_>,
    ) -> Result<FrameLocation, StorageError> {
        let times = self.list.get(&self.cursor.segment).and_then(|segment| segment.times);
        if let (Some((first, _)), Some(time_s)) = (times, content.time_s())
            && time_s >= first.saturating_add(span_s)
        {
            self.begin_next();
        }

        let (kind, number) = content.parts();
        let rest: &[u8] = match content {
            CheckpointFrame::Note { note, .. } => note,
            CheckpointFrame::Pin { last, .. } => &last.0.to_be_bytes(),
        };
        let length = u32::try_from(8 + rest.len());
        let length = length.map_err(|_| StorageError::refused("a checkpoint note of 4 GiB"))?;

        let mut extents = Extents::default();
        let mut cursor = self.cursor;
        let location = cursor.push(self.sequence(), &mut extents, kind, length, |payload| {
            payload.extend_from_slice(&number.to_be_bytes());
            payload.extend_from_slice(rest);
        });
        for extent in &extents.list {
            files.append(extent.file, extent.offset, &extent.bytes)?;
        }

        self.cursor = cursor;
        let segment = self.list.entry(location.segment).or_default();
        segment.length = u64::from(location.offset) + FRAME_HEADER as u64 + u64::from(location.length);
        segment.add_time(content.time_s());
        Ok(location)
    }

    /// The oldest segments whose notes are all older than `age_s` at `now_s`, except the active one.
    pub(super) fn expired(&self, age_s: u64, now_s: u64) -> Vec<u32> {
        let is_expired = |number: u32, segment: &Segment| {
            let old = |(_, newest): (u64, u64)| newest.saturating_add(age_s) < now_s;
            number < self.cursor.segment && segment.times.is_none_or(old)
        };
        self.list
            .iter()
            .map_while(|(number, segment)| is_expired(*number, segment).then_some(*number))
            .collect()
    }

    /// Drops the oldest segment. The caller removes the file.
    pub(super) fn drop_front(&mut self) -> Option<LedgerFile> {
        self.list.pop_first().map(|(number, _)| self.file(number))
    }

    pub(super) fn lengths(&self) -> impl Iterator<Item = (LedgerFile, u64)> + use<'_> {
        self.list.iter().map(|(number, segment)| (self.file(*number), segment.length))
    }

    fn begin_next(&mut self) {
        let Cursor { segment, sequence, .. } = self.cursor;
        self.cursor = Cursor { segment: segment + 1, sequence, ..Cursor::default() };
    }

    const fn sequence(&self) -> Sequence {
        Sequence::Checkpoints(self.tier)
    }

    const fn file(&self, number: u32) -> LedgerFile {
        LedgerFile::Checkpoints(self.tier, number)
    }
}
