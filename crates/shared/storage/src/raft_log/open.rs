//! Opens a Raft log by replaying its frames in order, up to the end of the CRC chain.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::LogIndex;
use parking_lot::RwLock;

use super::frames::{Frame, Group};
use super::index::{Index, Segment, Slot};
use super::reader::LogReader;
use super::segments::{Name, Options, Segments};
use super::tail::check_torn_tail;
use super::writer::{LogWriter, slot_key};
use crate::disk::Disk;
use crate::error::{At, Health, StorageError};
use crate::frame::{Chain, FrameKind};
use crate::segment::{FrameScanner, SEGMENT_HEADER, ScannedFrame, SegmentHeader, SegmentKind};

/// What was found at open.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovered {
    /// Segments in use.
    pub segments: usize,
    /// Frames read.
    pub frames: u64,
    /// The segment that is written to.
    pub tail: PathBuf,
    /// The end of that segment's frames. Anything after it was never durable, and was truncated.
    pub tail_offset: u64,
    /// The last entry, or the last purged entry if the log is empty.
    pub last: Option<LogIndex>,
    /// The last purged entry.
    pub purged: Option<LogIndex>,
}

/// Opens or creates the Raft log in `dir`. Everything found is made durable before this returns, so that a
/// frame that was only in the page cache is never reported and then lost.
///
/// # Errors
/// A disk error, or [`StorageError::Corrupt`] for damage that no torn write explains, which changes nothing.
pub fn open(
    disk: Arc<dyn Disk>,
    dir: &Path,
    options: Options,
) -> Result<(LogWriter, LogReader, Recovered), StorageError> {
    if options.segment_bytes > u64::from(u32::MAX) {
        return Err(StorageError::refused("a Raft log segment has at most 4 GiB"));
    }

    disk.create_dir_all(dir).at("create", dir)?;
    if let Some(parent) = dir.parent() {
        disk.sync_dir(parent).at("flush directory", parent)?;
    }

    let (generations, spares) = list_contiguous(&disk, dir)?;
    let mut segments = Segments::new(disk, dir, options, &spares);
    let mut found = Vec::with_capacity(generations.len());
    for generation in generations {
        found.push(open_segment(&segments, generation)?);
    }

    if found.is_empty() {
        let header = SegmentHeader { kind: SegmentKind::RaftLog, class: 0, generation: 1, first_sequence: 0 };
        found.push((segments.activate(1, &header.encode())?, header));
    }

    let replay = Replay::over(&found)?;
    begin(segments, found, replay)
}

/// Opens the segments after the last damaged or missing one, in a log that [`open`] refuses. Returns `None`
/// if the active segment is damaged, or if no entry follows the damage.
///
/// Each segment starts with the newest vote, intent and purge, which are durable before anything else in it.
/// So only entries are missing. To use the log, purge it up to its first entry or the one before, which must
/// be committed. Until then [`open`] refuses it.
///
/// # Errors
/// If disk I/O fails.
pub fn open_after_damage(
    disk: Arc<dyn Disk>,
    dir: &Path,
    options: Options,
) -> Result<Option<(LogWriter, LogReader, Vec<PathBuf>)>, StorageError> {
    let (generations, spares) = list(&disk, dir)?;
    let segments = Segments::new(disk, dir, options, &spares);
    let Some(last) = generations.last().copied() else { return Ok(None) };

    let mut found: Vec<(Segment, SegmentHeader)> = Vec::new();
    for generation in &generations {
        if found.last().is_some_and(|(before, _)| before.generation + 1 != *generation) {
            found.clear();
        }
        match open_segment(&segments, *generation) {
            Err(error) if error.is_damage() => found.clear(),
            segment => found.push(segment?),
        }
    }

    if found.last().is_none_or(|(segment, _)| segment.generation != last) {
        return Ok(None);
    }
    let Some(replay) = Replay::over_newest(&mut found)? else { return Ok(None) };
    if replay.index.slots.is_empty() {
        return Ok(None);
    }

    let first = found.first().map_or(0, |(segment, _)| segment.generation);
    let before = generations.into_iter().filter(|generation| *generation < first);
    let before = before.map(|generation| Name::Segment(generation).path(dir)).collect();

    let (writer, reader, _) = begin(segments, found, replay)?;
    Ok(Some((writer, reader, before)))
}

/// Makes the end of a replayed log durable, and creates the writer and the reader.
fn begin(
    segments: Segments,
    mut found: Vec<(Segment, SegmentHeader)>,
    replay: Replay,
) -> Result<(LogWriter, LogReader, Recovered), StorageError> {
    let (active, _) = found.pop().expect("a log has at least one segment");
    replay.secure_tail(&active, segments.options.segment_bytes)?;
    let recovered = replay.recovered(&active.path);

    let Replay { index, chain, offset, .. } = replay;
    let end = active.file.len().at("measure", &active.path)?;
    let index = Arc::new(RwLock::new(index));
    let reader = LogReader { index: Arc::clone(&index) };
    drop(found);

    let mut writer = LogWriter {
        index,
        segments,
        health: Health::default(),
        active,
        end,
        offset,
        chain,
        durable: chain.sequence,
        is_unsynced: false,
        buffer: Vec::new(),
    };

    writer.write_witness()?;
    Ok((writer, reader, recovered))
}

/// Reads every frame of the Raft log in `dir` like [`open`], but changes nothing. A missing log is empty.
pub(crate) fn check(disk: &Arc<dyn Disk>, dir: &Path) -> Result<Recovered, StorageError> {
    inspect(disk, dir, Replay::recovered)
}

/// Whether the Raft log in `dir` has a vote. Changes nothing.
///
/// # Errors
/// As [`open`]. A log that is being written may look damaged.
pub fn has_vote(disk: &Arc<dyn Disk>, dir: &Path) -> Result<bool, StorageError> {
    inspect(disk, dir, |replay, _| replay.index.vote.is_some())
}

/// Replays the log without changing it, and passes the result and the newest segment's path to `read`.
fn inspect<T>(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    read: impl FnOnce(&Replay, &Path) -> T,
) -> Result<T, StorageError> {
    let (generations, spares) = match list_contiguous(disk, dir) {
        Err(StorageError::Io { error, .. }) if error.kind() == std::io::ErrorKind::NotFound => {
            Default::default()
        }
        other => other?,
    };

    let segments = Segments::new(Arc::clone(disk), dir, Options::default(), &spares);
    let mut found = Vec::with_capacity(generations.len());
    for generation in generations {
        found.push(open_segment(&segments, generation)?);
    }

    let tail = found.last().map_or(dir, |(segment, _)| &segment.path);
    Ok(read(&Replay::over(&found)?, tail))
}

/// As `list`, but fails if the generations have a gap.
fn list_contiguous(disk: &Arc<dyn Disk>, dir: &Path) -> Result<(Vec<u64>, Vec<u64>), StorageError> {
    let (generations, spares) = list(disk, dir)?;
    for pair in generations.windows(2) {
        if pair[0] + 1 != pair[1] {
            let missing = Name::Segment(pair[0] + 1).path(dir);
            return Err(StorageError::corrupt(&missing, 0, "the segment is missing"));
        }
    }
    Ok((generations, spares))
}

/// Generations in use, ascending, and numbers of spares.
fn list(disk: &Arc<dyn Disk>, dir: &Path) -> Result<(Vec<u64>, Vec<u64>), StorageError> {
    let mut generations = Vec::new();
    let mut spares = Vec::new();
    for entry in disk.list(dir).at("list", dir)? {
        match Name::parse(&entry.name) {
            Some(Name::Segment(generation)) => generations.push(generation),
            Some(Name::Spare(number)) => spares.push(number),
            None => {}
        }
    }
    Ok((generations, spares))
}

fn open_segment(segments: &Segments, generation: u64) -> Result<(Segment, SegmentHeader), StorageError> {
    let path = Name::Segment(generation).path(&segments.dir);
    let file = segments.disk.open(&path).at("open", &path)?;
    let header = SegmentHeader::check(&file, &path, SegmentKind::RaftLog, 0, generation, None)?;
    Ok((Segment { path, file, generation }, header))
}

/// The state built up by reading the frames in order.
#[derive(Debug)]
struct Replay {
    index: Index,
    chain: Chain,
    /// Offset after the last frame of the segment read last.
    offset: u64,
    frames: u64,
    /// Frames below this sequence number were durable, according to the last group.
    durable: u64,
    /// Sequence and offset of each group of the segment read last.
    groups: Vec<(u64, u64)>,
    /// Where the first group of the segment read last ends.
    first_group_end: u64,
}

impl Default for Replay {
    fn default() -> Self {
        Self {
            index: Index::default(),
            chain: Chain { generation: 0, sequence: 0, previous: 0 },
            offset: 0,
            frames: 0,
            durable: 0,
            groups: Vec::new(),
            first_group_end: 0,
        }
    }
}

impl Replay {
    fn over(found: &[(Segment, SegmentHeader)]) -> Result<Self, StorageError> {
        let mut replay = Self::default();
        for (position, (segment, header)) in found.iter().enumerate() {
            let next = found.get(position + 1).map(|(_, header)| header);
            replay.segment(segment, header, next)?;
        }
        if let Some(first) = found.first() {
            replay.check_start(first)?;
        }
        Ok(replay)
    }

    /// Reads the newest run of valid segments, and removes the others from `found`. `None` if the last one is
    /// damaged.
    fn over_newest(found: &mut Vec<(Segment, SegmentHeader)>) -> Result<Option<Self>, StorageError> {
        'newer: while !found.is_empty() {
            let mut replay = Self::default();
            for position in 0..found.len() {
                let (segment, header) = &found[position];
                let next = found.get(position + 1).map(|(_, header)| header);
                match replay.segment(segment, header, next) {
                    Err(error) if error.is_damage() => {
                        found.drain(..=position);
                        continue 'newer;
                    }
                    read => read?,
                }
            }
            return Ok(Some(replay));
        }

        Ok(None)
    }

    /// Summarises the log, whose last segment is `tail`.
    fn recovered(&self, tail: &Path) -> Recovered {
        let Self { index, offset, frames, .. } = self;
        let count = index.slots.len() as u64;
        let purged = index.purged.as_ref().map(|purged| purged.upto);
        let last = if count > 0 { Some(LogIndex(index.first + count - 1)) } else { purged };
        let segments = index.segments.len();
        let frames = *frames;
        let tail_offset = *offset;
        Recovered { segments, frames, tail: tail.to_owned(), tail_offset, last, purged }
    }

    /// Reads a segment up to where `next` starts, or to the end of the chain.
    fn segment(
        &mut self,
        segment: &Segment,
        header: &SegmentHeader,
        next: Option<&SegmentHeader>,
    ) -> Result<(), StorageError> {
        let key = slot_key(segment.generation)?;
        self.index.segments.insert(key, segment.clone());
        self.groups.clear();

        let end = segment.file.len().at("measure", &segment.path)?;
        let start = SEGMENT_HEADER as u64;
        let mut scanner = FrameScanner::new(&segment.file, &segment.path, header.chain(), start, end);
        let stop = next.map_or(u64::MAX, |next| next.first_sequence);

        loop {
            let before = scanner.chain();
            if before.sequence == stop {
                break;
            }
            let Some(frame) = scanner.next()? else { break };
            self.frame(segment, key, before, &frame)?;
        }
        (self.chain, self.offset) = (scanner.chain(), scanner.offset());

        // The first segment starts empty. A later one gets its name only after its first group is durable.
        if header.first_sequence > 0 && (self.groups.is_empty() || self.offset < self.first_group_end) {
            let what = format!("frame {} fails its checksum, which was durable", self.chain.sequence);
            return Err(StorageError::corrupt(&segment.path, self.offset, what));
        }

        if next.is_none() {
            return check_torn_tail(segment, self.chain, self.offset);
        }
        if self.chain.sequence != stop {
            // The next segment was started only after all of this one was durable.
            let what =
                format!("frame {} fails its checksum, and a later segment follows", self.chain.sequence);
            return Err(StorageError::corrupt(&segment.path, self.offset, what));
        }

        Ok(())
    }

    fn frame(
        &mut self,
        segment: &Segment,
        key: u32,
        before: Chain,
        scanned: &ScannedFrame<'_>,
    ) -> Result<(), StorageError> {
        let wrong = |what: String| StorageError::corrupt(&segment.path, scanned.offset, what);
        self.frames += 1;

        if scanned.kind == FrameKind::Group {
            let group = Group::read(scanned.payload).map_err(|error| wrong(format!("group: {error}")))?;
            if group.previous != before.previous || group.durable > before.sequence {
                return Err(wrong("a group contradicts the frames before it".to_owned()));
            }

            self.durable = group.durable;
            if self.groups.is_empty() {
                self.first_group_end = scanned.offset + u64::from(group.bytes);
            }
            self.groups.push((before.sequence, scanned.offset));
            return Ok(());
        }

        let frame = match Frame::read(scanned.kind, scanned.payload) {
            Ok(Some(frame)) => frame,
            Ok(None) => return Err(wrong(format!("a {:?} frame in a Raft log", scanned.kind))),
            Err(error) => return Err(wrong(format!("{:?} frame: {error}", scanned.kind))),
        };
        if let Frame::Entry { index, .. } = frame {
            let count = self.index.slots.len() as u64;
            if count > 0 && index.0 != self.index.first + count {
                return Err(wrong(format!("entry {index} follows entry {}", self.index.first + count - 1)));
            }
        }

        let slot = Slot {
            segment: key,
            offset: u32::try_from(scanned.offset).map_err(|_| wrong("offset above 4 GiB".to_owned()))?,
            length: u32::try_from(scanned.payload.len())
                .map_err(|_| wrong("length above 4 GiB".to_owned()))?,
            seed: scanned.seed,
        };
        self.index.apply(&frame, slot);
        Ok(())
    }

    /// Checks that no segment is missing at the start: all absent entries must have been purged.
    fn check_start(&self, first: &(Segment, SegmentHeader)) -> Result<(), StorageError> {
        let (segment, header) = first;
        let missing = |what: &str| Err(StorageError::corrupt(&segment.path, 0, what));
        match &self.index.purged {
            None if header.first_sequence > 0 => missing("segments before this one are missing"),
            Some(purged) if !self.index.slots.is_empty() && self.index.first > purged.upto.0 + 1 => {
                missing("entries between the purge and this segment are missing")
            }
            _ => Ok(()),
        }
    }

    /// Makes the replayed frames durable and zeroes the space after them.
    ///
    /// A frame may have been read only from the page cache, which marks pages clean after a failed flush. So
    /// the frames that no group proves durable are written again. Zeroing the rest prevents a truncated frame
    /// from reappearing. A crash in here leaves the same frames, or a torn tail again.
    fn secure_tail(&self, active: &Segment, segment_bytes: u64) -> Result<(), StorageError> {
        let unsure = self.groups.partition_point(|(sequence, _)| *sequence <= self.durable);
        let from = match unsure.checked_sub(1) {
            Some(position) => self.groups[position].1,
            None => SEGMENT_HEADER as u64,
        };
        let length = usize::try_from(self.offset - from).expect("a segment has at most 4 GiB");
        let mut bytes = vec![0; length];
        active.file.read_at(&mut bytes, from).at("read", &active.path)?;
        active.file.set_len(self.offset).at("cut the torn tail of", &active.path)?;
        active.file.allocate(segment_bytes.max(self.offset)).at("allocate", &active.path)?;
        active.file.write_at(&bytes, from).at("write", &active.path)?;
        active.file.sync_data().at("flush", &active.path)
    }
}
