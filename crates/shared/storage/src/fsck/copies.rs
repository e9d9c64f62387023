//! Checks only what a peer's copies of damaged files change, so the time does not grow with the ledger.
//!
//! Bytes that are equal in the copy and the local file stay as they are. Changed tree hashes, with their
//! stored siblings, must lead to the root of this node's recovery point. Any other change belongs to some
//! leaves. These are checked as in a full check, and their stubs must lead to that root. The stripes of a
//! [part](super::Part) are checked in the same way.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::path::Path;

use muniment_core::tree::Frontier;
use muniment_core::{Hash, LeafIndex, RetentionClass, Stub, Tree, TreeSize};

use super::file_check::FileCheck;
use super::frames::Frames;
use super::leaf_check::LeafCheck;
use super::leaves::{Leaves, lengths};
use super::report::Report;
use super::rows::Rows;
use crate::disk::Disk;
use crate::error::StorageError;
use crate::frame::FRAME_HEADER;
use crate::identity::Identity;
use crate::ledger::address::{ADDRESS_LENGTH, Address};
use crate::ledger::current::{Current, RecoveryPoint};
use crate::ledger::cursor::{Cursor, Cursors, FrameLocation, FramePosition, Sequence};
use crate::ledger::{LedgerFile, ROWS_PER_FILE};

/// The most leaves that are checked together. More require a full check.
const LEAVES_MAX: u64 = 4 * ROWS_PER_FILE;

/// A ledger directory as it would be with the copies in place.
pub(crate) struct CopyCheck<'a> {
    pub(crate) disk: &'a dyn Disk,
    pub(crate) dir: &'a Path,
    pub(crate) identity: &'a Identity,
    pub(crate) current: &'a Current,
    pub(crate) leaf_check: LeafCheck<'a>,
}

/// The file that `file` is compared with at `offset`. If they disagree, either may be the damaged one.
pub(crate) fn counterpart(file: LedgerFile, offset: u64) -> Option<LedgerFile> {
    match file {
        LedgerFile::Stubs(number) => Some(LedgerFile::Tree(0, number)),
        LedgerFile::Tree(0, number) => Some(LedgerFile::Stubs(number)),
        LedgerFile::Tree(level, number) => {
            let child = 2 * (u64::from(number) * ROWS_PER_FILE + offset / 32);
            Some(LedgerFile::Tree(level - 1, u32::try_from(child / ROWS_PER_FILE).ok()?))
        }
        LedgerFile::Records(..)
        | LedgerFile::Admissions(_)
        | LedgerFile::Addresses(_)
        | LedgerFile::Checkpoints(..) => None,
    }
}

impl CopyCheck<'_> {
    /// Checks a whole file against its related files, as the scrub does.
    pub(crate) fn check_file(&self, file: LedgerFile, report: &mut Report) -> Result<(), StorageError> {
        let Self { disk, dir, current, .. } = *self;
        let length = current.lengths.get(&file).copied().unwrap_or(0);
        FileCheck { disk, dir, suite: self.identity.suite, current }.check(file, length, report)
    }

    /// Checks what a file's copy changes between two offsets.
    pub(crate) fn check_changes(
        &self,
        file: LedgerFile,
        bytes: Range<u64>,
        report: &mut Report,
    ) -> Result<(), StorageError> {
        let rows = |number: u32, width: usize| {
            let first = u64::from(number) * ROWS_PER_FILE;
            let width = width as u64;
            first + bytes.start / width..first + bytes.end.div_ceil(width)
        };

        match file {
            LedgerFile::Tree(level, number) => self.hashes(level, rows(number, 32), report),
            LedgerFile::Stubs(number) => self.leaves(rows(number, Stub::LENGTH), report),
            LedgerFile::Addresses(number) => self.leaves(rows(number, ADDRESS_LENGTH), report),
            LedgerFile::Records(class, segment) => {
                self.check_frames(Sequence::Records(class), segment, bytes, report)
            }
            LedgerFile::Admissions(segment) => {
                self.check_frames(Sequence::Admissions, segment, bytes, report)
            }
            LedgerFile::Checkpoints(..) => {
                report.find(file.relative(), bytes.start, 0, "no peer has this file");
                Ok(())
            }
        }
    }

    /// Checks that some hashes of a level lead to the root.
    fn hashes(&self, level: u8, rows: Range<u64>, report: &mut Report) -> Result<(), StorageError> {
        let first = rows.start;
        let mut stored = self.rows::<32>(rows.clone(), move |number| LedgerFile::Tree(level, number));
        let hashes: Result<Vec<Hash>, _> = rows.map(|_| stored.next().map(Hash)).collect();
        if !self.leads_to_root(level, first, hashes?)? {
            let (file, offset) = stored.locate(first);
            report.find(file.relative(), offset, 32, "the hashes do not match the root");
        }
        Ok(())
    }

    /// Whether a level's hashes from position `first` on, with their stored siblings, lead to the recovery
    /// point's root.
    fn leads_to_root(&self, level: u8, first: u64, hashes: Vec<Hash>) -> Result<bool, StorageError> {
        let suite = self.identity.suite;
        let RecoveryPoint { size, root, .. } = &self.current.point;
        let (mut level, mut first, mut row) = (level, first, hashes);
        let mut peaks = BTreeMap::new();

        while !row.is_empty() {
            if first & 1 == 1 {
                first -= 1;
                row.insert(0, self.hash(level, first)?);
            }
            let end = first + row.len() as u64;
            if end & 1 == 1 {
                if end < size.0 >> level {
                    row.push(self.hash(level, end)?);
                } else {
                    // The hash has no sibling, so it is a peak: one of the subtrees that form the root.
                    peaks.extend(row.pop().map(|hash| (level, hash)));
                }
            }

            row = suite.nodes(Tree::Ledger, row.as_chunks().0);
            (level, first) = (level + 1, first / 2);
        }

        let peak =
            |level: u8, index| peaks.get(&level).map_or_else(|| self.hash(level, index), |hash| Ok(*hash));
        Ok(Frontier::open(suite, Tree::Ledger, *size, peak)?.root() == *root)
    }

    fn hash(&self, level: u8, index: u64) -> Result<Hash, StorageError> {
        self.rows::<32>(index..index + 1, move |number| LedgerFile::Tree(level, number)).next().map(Hash)
    }

    fn rows<const N: usize>(
        &self,
        rows: Range<u64>,
        file: impl Fn(u32) -> LedgerFile + Send + Sync + 'static,
    ) -> Rows<'_, N> {
        Rows::starting_at(self.disk, self.dir, rows.start, rows.end, file)
    }

    /// Checks the leaves whose frames in a segment overlap `bytes`, and the leaves between them.
    fn check_frames(
        &self,
        sequence: Sequence,
        segment: u32,
        bytes: Range<u64>,
        report: &mut Report,
    ) -> Result<(), StorageError> {
        // If no frame changed, the change is in the segment's header, whose bytes are all predictable.
        let Some((first, last)) = self.changed_frames(sequence, segment, bytes, report)? else {
            return Ok(());
        };

        match self.leaves_of(sequence, (segment, first), (segment, last))? {
            Some(leaves) => self.leaves(leaves, report),
            None => {
                let what = "no leaf belongs to this frame";
                report.find(sequence.file(segment).relative(), u64::from(first), 0, what);
                Ok(())
            }
        }
    }

    /// Returns the offsets of the first and last frames of a segment that overlap `bytes`. Checks that its
    /// frames are contiguous up to the next segment, or up to the sequence's end in the recovery point.
    fn changed_frames(
        &self,
        sequence: Sequence,
        segment: u32,
        bytes: Range<u64>,
        report: &mut Report,
    ) -> Result<Option<(u32, u32)>, StorageError> {
        // The next segment's header says how many frames there are before it.
        let mut frames = self.segments(sequence, segment..=segment + 1);
        let mut changed = None;
        while let Some(item) = frames.next(report)?.filter(|item| item.location.segment == segment) {
            let offset = item.location.offset;
            let end = u64::from(offset) + FRAME_HEADER as u64 + u64::from(item.location.length);
            if u64::from(offset) < bytes.end && bytes.start < end {
                changed = Some((changed.map_or(offset, |(first, _)| first), offset));
            }
        }

        let is_last = !self.current.lengths.contains_key(&sequence.file(segment + 1));
        if is_last && !self.current.cursors.ends_with(sequence, frames.end()) {
            let file = sequence.file(segment).relative();
            report.find(file, bytes.start, 0, "the frames do not end where the recovery point says");
        }

        Ok(changed)
    }

    /// The leaves from frame `first` through frame `last`; `None` if either has no leaf.
    fn leaves_of(
        &self,
        sequence: Sequence,
        first: FramePosition,
        last: FramePosition,
    ) -> Result<Option<Range<u64>>, StorageError> {
        let end = self.partition_point(sequence, |frame| frame <= last)?;
        let start =
            self.first_with_frame(sequence, self.partition_point(sequence, |frame| frame < first)?..end)?;
        let Some((start, _)) = start.filter(|(_, frame)| *frame == first) else { return Ok(None) };
        let ends_with = self.first_with_frame(sequence, end - 1..end)?;
        Ok(ends_with.filter(|(_, frame)| *frame == last).map(|_| start..end))
    }

    /// The index after the last leaf whose frame satisfies `is_before`. Frames are stored in leaf order.
    fn partition_point(
        &self,
        sequence: Sequence,
        is_before: impl Fn(FramePosition) -> bool,
    ) -> Result<u64, StorageError> {
        let (mut low, mut high) = (0, self.current.point.size.0);
        while low < high {
            let middle = low + (high - low) / 2;
            match self.first_with_frame(sequence, middle..high)? {
                Some((index, frame)) if is_before(frame) => low = index + 1,
                _ => high = middle,
            }
        }

        Ok(low)
    }

    /// The first of these leaves that has a frame in `sequence`, and that frame's position.
    fn first_with_frame(
        &self,
        sequence: Sequence,
        leaves: Range<u64>,
    ) -> Result<Option<(u64, FramePosition)>, StorageError> {
        let mut rows = self.rows(leaves.clone(), LedgerFile::Addresses);
        for index in leaves {
            let address = Address::decode(LeafIndex(index), &rows.next()?);
            if let Some(frame) = address.and_then(|address| address.frame(sequence)) {
                return Ok(Some((index, frame)));
            }
        }
        Ok(None)
    }

    fn segments(&self, sequence: Sequence, segments: RangeInclusive<u32>) -> Frames<'_> {
        let mut segment_lengths = lengths(self.current, sequence);
        segment_lengths.retain(|number, _| number <= segments.end());
        Frames::of_segment(self.disk, self.dir, sequence, segment_lengths, *segments.start())
    }

    /// Checks a stripe, and that no record lies between its records and those of later leaves. Admissions need no
    /// such check, because neighbouring stripes share one.
    pub(crate) fn check_stripe(&self, stripe: Range<u64>, report: &mut Report) -> Result<(), StorageError> {
        let leaves = self.with_neighbours(stripe)?;
        let later = leaves.end..self.current.point.size.0;

        let Some(mut checked) = self.whole_admissions(leaves, report)? else { return Ok(()) };
        if later.is_empty() || !report.is_sound() {
            return Ok(());
        }

        for class in RetentionClass::ALL {
            self.check_next_frame(Sequence::Records(class), checked.frames_of(class), later.clone(), report)?;
        }
        Ok(())
    }

    /// Checks that the next frame is the first one of the `later` leaves, or that the sequence ends here.
    fn check_next_frame(
        &self,
        sequence: Sequence,
        frames: &mut Frames<'_>,
        later: Range<u64>,
        report: &mut Report,
    ) -> Result<(), StorageError> {
        let Some(item) = frames.next(report)? else {
            let end = frames.end();
            if !self.current.cursors.ends_with(sequence, end) {
                let what = "the frames do not end where the recovery point says";
                report.find(frames.name(end.segment), end.offset.into(), 0, what);
            }
            return Ok(());
        };

        let FrameLocation { segment, offset, .. } = item.location;
        let expected = self.first_with_frame(sequence, later)?.map(|(_, frame)| frame);
        if expected != Some((segment, offset)) {
            report.find(frames.name(segment), offset.into(), 0, "no leaf belongs to this record");
        }

        Ok(())
    }

    /// Checks leaves as a full check does, and that their stubs lead to the root.
    fn leaves(&self, leaves: Range<u64>, report: &mut Report) -> Result<(), StorageError> {
        self.whole_admissions(self.with_neighbours(leaves)?, report).map(drop)
    }

    /// As [`Self::leaves`], for a range that splits no admission. Returns the finished check, if it could begin.
    fn whole_admissions(
        &self,
        leaves: Range<u64>,
        report: &mut Report,
    ) -> Result<Option<Leaves<'_>>, StorageError> {
        let mut stubs = self.rows::<{ Stub::LENGTH }>(leaves.clone(), LedgerFile::Stubs);
        let (file, offset) = stubs.locate(leaves.start);
        if leaves.end - leaves.start > LEAVES_MAX {
            report.find(file.relative(), offset, 0, "more leaves than are checked together");
            return Ok(None);
        }

        let leaf = |stub: [u8; Stub::LENGTH]| self.identity.suite.leaf(Tree::Ledger, &stub);
        let hashes: Result<Vec<Hash>, _> = leaves.clone().map(|_| stubs.next().map(leaf)).collect();
        if !self.leads_to_root(0, leaves.start, hashes?)? {
            report.find(file.relative(), offset, 0, "the stubs do not match the root");
            return Ok(None);
        }

        let base = self.point_at(leaves.start, self.cursors(leaves.clone(), report)?)?;
        let end = self.point_at(leaves.end, self.current.cursors)?;
        let mut checked = Leaves::new(self.disk, self.dir, self.identity, (&base, &end), self.leaf_check)?;

        if end.point.size == self.current.point.size {
            checked.check(report)?;
        } else {
            checked.check_range(report)?;
        }
        Ok(Some(checked))
    }

    /// Extends a range on both sides through the nearest admission. The outer leaves determine which
    /// admissions lie between them.
    fn with_neighbours(&self, leaves: Range<u64>) -> Result<Range<u64>, StorageError> {
        let before = self.count_in_admission((0..leaves.start).rev())?;
        let after = self.count_in_admission(leaves.end..self.current.point.size.0)?;
        Ok(leaves.start - before..leaves.end + after)
    }

    /// How many of these leaves come before a second admission begins.
    fn count_in_admission(&self, leaves: impl Iterator<Item = u64>) -> Result<u64, StorageError> {
        let mut admission = None;
        let mut count = 0;
        for index in leaves {
            let frame_at =
                self.first_with_frame(Sequence::Admissions, index..index + 1)?.map(|(_, frame)| frame);
            if admission.is_some() && frame_at.is_some() && admission != frame_at {
                break;
            }
            (admission, count) = (admission.or(frame_at), count + 1);
        }
        Ok(count)
    }

    /// For each segment sequence, the cursor at these leaves' first kept frame, or at its end if they have none.
    fn cursors(&self, leaves: Range<u64>, report: &mut Report) -> Result<Cursors, StorageError> {
        let kept_from = self.current.deleted.kept_from.0;
        if leaves.start == 0 && kept_from == 0 {
            return Ok(Cursors::default());
        }

        let mut cursors = self.current.cursors;
        for class in RetentionClass::ALL {
            let sequence = Sequence::Records(class);
            let first = if sequence == Sequence::REPORTS {
                kept_from.clamp(leaves.start, leaves.end)
            } else {
                leaves.start
            };
            if let Some((_, frame)) = self.first_with_frame(sequence, first..leaves.end)? {
                *cursors.records(class) = self.cursor(sequence, frame, report)?;
            }
        }

        if let Some((_, frame)) = self.first_with_frame(Sequence::Admissions, leaves)? {
            cursors.admissions = self.cursor(Sequence::Admissions, frame, report)?;
        }

        Ok(cursors)
    }

    /// The writer's cursor as it was just before it wrote a frame.
    fn cursor(
        &self,
        sequence: Sequence,
        (segment, offset): FramePosition,
        report: &mut Report,
    ) -> Result<Cursor, StorageError> {
        let mut frames = self.segments(sequence, segment..=segment);
        let mut cursor = Cursor { segment, ..Cursor::default() };
        while let Some(item) = frames.next(report)? {
            if item.location.offset == offset {
                return Ok(Cursor { sequence: item.sequence, ..cursor });
            }
            cursor = frames.cursor();
        }

        report.find(sequence.file(segment).relative(), u64::from(offset), 0, "no frame begins here");
        Ok(cursor)
    }

    /// A recovery point for this node's files at `size`, with the fields that a check of later leaves uses.
    fn point_at(&self, size: u64, cursors: Cursors) -> Result<Current, StorageError> {
        let size = TreeSize(size);
        let peak = |level, index| self.hash(level, index);
        let root = Frontier::open(self.identity.suite, Tree::Ledger, size, peak)?.root();
        let point = RecoveryPoint { size, root, ..self.current.point.clone() };
        Ok(Current { point, cursors, ..self.current.clone() })
    }
}
