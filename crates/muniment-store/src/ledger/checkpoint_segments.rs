//! The segments of one tier of checkpoint notes: written at the end, dropped at the front.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::TreeSize;

use super::cursor::{Cursor, Place, Sequence};
use super::extents::Extents;
use super::file::LedgerFile;
use super::files::Files;
use super::thinning::{Stated, Tier};
use crate::error::{At, StorageError};
use crate::frame::{FRAME_HEADER, FrameKind};
use crate::segment::{FrameScanner, SEGMENT_BYTES, SEGMENT_HEADER, SegmentHeader};

/// What a frame of these segments holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kept<'a> {
    /// A checkpoint note of a tree of some size, and what it states.
    Note { size: TreeSize, note: &'a [u8], stated: Option<Stated> },
    /// The notes that cover these sizes, the last one included, are kept for ever.
    Pin { first: TreeSize, last: TreeSize },
}

impl<'a> Kept<'a> {
    pub(super) fn note(size: TreeSize, note: &'a [u8]) -> Self {
        Self::Note { size, note, stated: Stated::read(note) }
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
            Self::Note { stated, .. } => stated.map(|stated| stated.time_s),
            Self::Pin { .. } => None,
        }
    }
}

/// One tier's segments: numbers without a gap, from wherever the front was dropped to.
#[derive(Debug)]
pub(super) struct Segments {
    tier: Tier,
    cursor: Cursor,
    list: BTreeMap<u32, Segment>,
}

#[derive(Debug, Default)]
struct Segment {
    /// Bytes.
    length: u64,
    /// The time that its first note states, and the largest.
    times: Option<(u64, u64)>,
}

impl Segment {
    fn note_time(&mut self, time_s: Option<u64>) {
        if let Some(time_s) = time_s {
            let (first, newest) = self.times.unwrap_or((time_s, time_s));
            self.times = Some((first, newest.max(time_s)));
        }
    }
}

/// The checkpoint segments that count, of those that are there: what a sync point names, and what notes were made into
/// since. What was dropped at the front may have come back in a crash; kept notes that no sync point names are carried
/// again from where they were.
pub(crate) fn counting(
    found: &BTreeMap<LedgerFile, u64>,
    named: &BTreeMap<LedgerFile, u64>,
) -> BTreeSet<LedgerFile> {
    let first_made = named.keys().find(|file| matches!(file, LedgerFile::Checkpoints(Tier::Made, _)));
    let counts = |file: &LedgerFile| match file {
        LedgerFile::Checkpoints(Tier::Made, _) => first_made.is_none_or(|first| first <= file),
        LedgerFile::Checkpoints(..) => named.contains_key(file),
        _ => false,
    };
    found.keys().copied().filter(counts).collect()
}

impl Segments {
    pub(super) const fn new(tier: Tier) -> Self {
        let cursor = Cursor { segment: 0, offset: 0, previous: 0, sequence: 0 };
        Self { tier, cursor, list: BTreeMap::new() }
    }

    /// Reads the segments that count: up to the sync point every frame must hold. What was made since goes on from
    /// there as far as it is whole; behind a tail that a crash tore nothing counts.
    pub(super) fn open(
        tier: Tier,
        files: &Files,
        counting: &BTreeSet<LedgerFile>,
        named: &BTreeMap<LedgerFile, u64>,
        each: &mut dyn FnMut(Kept<'_>, Place),
    ) -> Result<Self, StorageError> {
        let mut segments = Self::new(tier);
        let of_tier = |file: &LedgerFile| matches!(file, LedgerFile::Checkpoints(of, _) if *of == tier);
        for file in counting.iter().copied().filter(of_tier) {
            let LedgerFile::Checkpoints(_, number) = file else { continue };
            if !segments.read(files, number, named.get(&file).copied(), each)? {
                files.remove(file)?;
            }
        }
        Ok(segments)
    }

    /// Reads a segment, unless it was never synced and does not go on from the one before.
    fn read(
        &mut self,
        files: &Files,
        number: u32,
        synced: Option<u64>,
        each: &mut dyn FnMut(Kept<'_>, Place),
    ) -> Result<bool, StorageError> {
        let (handle, path) = (files.open(self.file(number))?, files.path(self.file(number)));
        let there = handle.len().at("measure", &path)?;
        let end = if self.tier == Tier::Made { there } else { synced.unwrap_or(0) };
        // Frames before may have been dropped, or given up: a segment named says itself which one it begins with.
        let known = synced.is_none().then_some(self.cursor.sequence);
        let SegmentHeader { kind, class, generation, .. } = self.sequence().header(number, 0);
        let header = match SegmentHeader::check(&handle, &path, kind, class, generation, known) {
            Ok(header) => header,
            // Its header was never whole, or a crash tore the tail of the segment before.
            Err(StorageError::Corrupt { .. }) if synced.is_none() => return Ok(false),
            Err(error) => return Err(error),
        };
        let mut segment = Segment::default();
        let mut scanner = FrameScanner::new(&handle, &path, header.chain(), SEGMENT_HEADER as u64, end);
        let mut sound = SEGMENT_HEADER as u64;
        while let Some(frame) = scanner.next()? {
            let Some(kept) = Kept::decode(frame.kind, frame.payload) else { break };
            segment.note_time(kept.time_s());
            let narrow = |number: u64| u32::try_from(number).unwrap_or(u32::MAX);
            let (offset, length) = (narrow(frame.offset), narrow(frame.payload.len() as u64));
            each(kept, Place { segment: number, offset, length, seed: frame.seed });
            sound = frame.offset + FRAME_HEADER as u64 + frame.payload.len() as u64;
        }
        let chain = scanner.chain();
        if sound < synced.unwrap_or(0) || sound < scanner.offset() {
            let what = format!("checkpoint frame {} fails its checksum, or is not a frame", chain.sequence);
            return Err(StorageError::corrupt(&path, sound, what));
        }
        if self.tier == Tier::Made && sound < there {
            handle.set_len(sound).at("cut the torn tail of", &path)?;
        }
        segment.length = sound;
        self.list.insert(number, segment);
        let offset = u32::try_from(sound).unwrap_or(u32::MAX);
        self.cursor = Cursor { segment: number, offset, previous: chain.previous, sequence: chain.sequence };
        if sound >= SEGMENT_BYTES {
            self.begin_next();
        }
        Ok(true)
    }

    /// Writes a frame at the end, in a segment of its own if the one at hand has lasted for `span_s`.
    pub(super) fn push(
        &mut self,
        files: &Files,
        span_s: u64,
        kept: &Kept<'_>,
    ) -> Result<Place, StorageError> {
        let begun = self.list.get(&self.cursor.segment).and_then(|segment| segment.times);
        if let (Some((first, _)), Some(time_s)) = (begun, kept.time_s())
            && time_s >= first.saturating_add(span_s)
        {
            self.begin_next();
        }
        let (kind, number) = kept.parts();
        let rest: &[u8] = match kept {
            Kept::Note { note, .. } => note,
            Kept::Pin { last, .. } => &last.0.to_be_bytes(),
        };
        let length = u32::try_from(8 + rest.len());
        let length = length.map_err(|_| StorageError::refused("a checkpoint note of 4 GiB"))?;
        let (mut extents, mut cursor) = (Extents::default(), self.cursor);
        let place = cursor.push(self.sequence(), &mut extents, kind, length, |payload| {
            payload.extend_from_slice(&number.to_be_bytes());
            payload.extend_from_slice(rest);
        });
        for extent in &extents.list {
            files.append(extent.file, extent.offset, &extent.bytes)?;
        }
        self.cursor = cursor;
        let segment = self.list.entry(place.segment).or_default();
        segment.length = u64::from(place.offset) + FRAME_HEADER as u64 + u64::from(place.length);
        segment.note_time(kept.time_s());
        Ok(place)
    }

    /// The segments at the front whose notes were all older than `age_s` at `now_s`. The one that is written to stays.
    pub(super) fn due(&self, age_s: u64, now_s: u64) -> Vec<u32> {
        let is_due = |number: u32, segment: &Segment| {
            let old = |(_, newest): (u64, u64)| newest.saturating_add(age_s) < now_s;
            number < self.cursor.segment && segment.times.is_none_or(old)
        };
        self.list.iter().map_while(|(number, segment)| is_due(*number, segment).then_some(*number)).collect()
    }

    /// Lets the segment at the front go; the file is the caller's to remove.
    pub(super) fn drop_front(&mut self) -> Option<LedgerFile> {
        self.list.pop_first().map(|(number, _)| self.file(number))
    }

    /// Bytes of each segment.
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
