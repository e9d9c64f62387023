//! The check of what a peer's copies of damaged files change, which takes no longer in a large ledger than in a small one.
//!
//! Bytes that a copy has in common with this node's own file stay as they are. Tree hashes that it changes must lead to the
//! root of this node's sync point, together with the stored hashes beside them. Anything else belongs to leaves: these are
//! checked as in the check of all files, and their stubs must lead to that root.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::path::Path;

use muniment_core::tree::Frontier;
use muniment_core::{Hash, LeafIndex, RetentionClass, Stub, Tree, TreeSize};

use super::frames::Frames;
use super::leaf_check::LeafCheck;
use super::leaves::{Leaves, lengths};
use super::report::Report;
use super::rows::Rows;
use super::single::Single;
use crate::disk::Disk;
use crate::error::StorageError;
use crate::frame::FRAME_HEADER;
use crate::identity::Identity;
use crate::ledger::address::{ADDRESS_LENGTH, Address};
use crate::ledger::current::{Current, SyncPoint};
use crate::ledger::cursor::{Cursor, Cursors, FramePlace, Sequence};
use crate::ledger::{LedgerFile, ROWS_PER_FILE};

/// Leaves that are checked together, at most: more are for the check of all files.
const LEAVES_MAX: u64 = 4 * ROWS_PER_FILE;

/// A ledger directory as it would be with the copies in place.
pub(crate) struct CopyCheck<'a> {
    pub(crate) disk: &'a dyn Disk,
    pub(crate) dir: &'a Path,
    pub(crate) identity: &'a Identity,
    pub(crate) current: &'a Current,
    pub(crate) leaf_check: LeafCheck<'a>,
}

/// The file that `file` is held against at `offset`: if they do not agree, either may hold the wrong bytes.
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
    /// Holds a whole file against those that lie beside it, as the scrub does.
    pub(crate) fn beside(&self, file: LedgerFile, report: &mut Report) -> Result<(), StorageError> {
        let Self { disk, dir, current, .. } = *self;
        let length = current.lengths.get(&file).copied().unwrap_or(0);
        Single { disk, dir, suite: self.identity.suite, current }.check(file, length, report)
    }

    /// Checks what a file's copy changes between two offsets.
    pub(crate) fn changed(
        &self,
        file: LedgerFile,
        bytes: Range<u64>,
        report: &mut Report,
    ) -> Result<(), StorageError> {
        let rows = |number: u32, width: usize| {
            let (first, width) = (u64::from(number) * ROWS_PER_FILE, width as u64);
            first + bytes.start / width..first + bytes.end.div_ceil(width)
        };
        match file {
            LedgerFile::Tree(level, number) => self.hashes(level, rows(number, 32), report),
            LedgerFile::Stubs(number) => self.leaves(rows(number, Stub::LENGTH), report),
            LedgerFile::Addresses(number) => self.leaves(rows(number, ADDRESS_LENGTH), report),
            LedgerFile::Records(class, segment) => {
                self.frames(Sequence::Records(class), segment, bytes, report)
            }
            LedgerFile::Admissions(segment) => self.frames(Sequence::Admissions, segment, bytes, report),
            LedgerFile::Checkpoints(..) => {
                report.find(file.relative(), bytes.start, 0, "no peer has this file");
                Ok(())
            }
        }
    }

    /// Hashes of a level must lead to the root.
    fn hashes(&self, level: u8, rows: Range<u64>, report: &mut Report) -> Result<(), StorageError> {
        let first = rows.start;
        let mut stored = self.rows::<32>(rows.clone(), move |number| LedgerFile::Tree(level, number));
        let hashes: Result<Vec<Hash>, _> = rows.map(|_| stored.next().map(Hash)).collect();
        if !self.leads_to_root(level, first, hashes?)? {
            let (file, offset) = stored.place(first);
            report.find(file.relative(), offset, 32, "the hashes do not match the root");
        }
        Ok(())
    }

    /// Whether hashes of a level, from position `first` on, and the stored ones beside them lead to the sync point's root.
    fn leads_to_root(&self, level: u8, first: u64, hashes: Vec<Hash>) -> Result<bool, StorageError> {
        let (suite, SyncPoint { size, root, .. }) = (self.identity.suite, &self.current.point);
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
                    // Without a sibling: one of the subtrees that the root is made of.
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

    /// A stored hash.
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

    /// Checks the leaves whose frames in a segment have a byte among `bytes`, and those in between.
    fn frames(
        &self,
        sequence: Sequence,
        segment: u32,
        bytes: Range<u64>,
        report: &mut Report,
    ) -> Result<(), StorageError> {
        // Else it is the segment's header, of which every byte is known.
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

    /// Offsets of the first and the last frame of a segment that have a byte among `bytes`. All its frames must follow each
    /// other up to the next segment, or up to where the sync point says that the sequence ends.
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
        while let Some(item) = frames.next(report)?.filter(|item| item.place.segment == segment) {
            let offset = item.place.offset;
            let end = u64::from(offset) + FRAME_HEADER as u64 + u64::from(item.place.length);
            if u64::from(offset) < bytes.end && bytes.start < end {
                changed = Some((changed.map_or(offset, |(first, _)| first), offset));
            }
        }
        let is_last = !self.current.lengths.contains_key(&sequence.file(segment + 1));
        if is_last && Some(frames.end()) != self.current.cursors.of(sequence) {
            let file = sequence.file(segment).relative();
            report.find(file, bytes.start, 0, "the frames do not end where the recovery point says");
        }
        Ok(changed)
    }

    /// From the first leaf that has frame `first` to the last that has frame `last`; `None` if no leaf has one of them.
    fn leaves_of(
        &self,
        sequence: Sequence,
        first: FramePlace,
        last: FramePlace,
    ) -> Result<Option<Range<u64>>, StorageError> {
        let end = self.behind(sequence, |frame| frame <= last)?;
        let start = self.first_named(sequence, self.behind(sequence, |frame| frame < first)?..end)?;
        let Some((start, _)) = start.filter(|(_, frame)| *frame == first) else { return Ok(None) };
        let ends_with = self.first_named(sequence, end - 1..end)?;
        Ok(ends_with.filter(|(_, frame)| *frame == last).map(|_| start..end))
    }

    /// Behind the last leaf whose frame `is_before`: frames lie in the order of their leaves.
    fn behind(
        &self,
        sequence: Sequence,
        is_before: impl Fn(FramePlace) -> bool,
    ) -> Result<u64, StorageError> {
        let (mut low, mut high) = (0, self.current.point.size.0);
        while low < high {
            let middle = low + (high - low) / 2;
            match self.first_named(sequence, middle..high)? {
                Some((index, frame)) if is_before(frame) => low = index + 1,
                _ => high = middle,
            }
        }
        Ok(low)
    }

    /// The first of these leaves that has a frame in a sequence of segments, and where that lies.
    fn first_named(
        &self,
        sequence: Sequence,
        leaves: Range<u64>,
    ) -> Result<Option<(u64, FramePlace)>, StorageError> {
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
        let mut named = lengths(self.current, sequence);
        named.retain(|number, _| number <= segments.end());
        Frames::of_segment(self.disk, self.dir, sequence, named, *segments.start())
    }

    /// Checks leaves as the check of all files does, and that their stubs lead to the root.
    fn leaves(&self, leaves: Range<u64>, report: &mut Report) -> Result<(), StorageError> {
        let leaves = self.with_neighbours(leaves)?;
        let mut stubs = self.rows::<{ Stub::LENGTH }>(leaves.clone(), LedgerFile::Stubs);
        let (file, offset) = stubs.place(leaves.start);
        if leaves.end - leaves.start > LEAVES_MAX {
            report.find(file.relative(), offset, 0, "more leaves than are checked together");
            return Ok(());
        }
        let leaf = |stub: [u8; Stub::LENGTH]| self.identity.suite.leaf(Tree::Ledger, &stub);
        let hashes: Result<Vec<Hash>, _> = leaves.clone().map(|_| stubs.next().map(leaf)).collect();
        if !self.leads_to_root(0, leaves.start, hashes?)? {
            report.find(file.relative(), offset, 0, "the stubs do not match the root");
            return Ok(());
        }
        let base = self.point(leaves.start, self.cursors(leaves.clone(), report)?)?;
        let end = self.point(leaves.end, self.current.cursors)?;
        let mut checked = Leaves::new(self.disk, self.dir, self.identity, (&base, &end), self.leaf_check)?;
        if end.point.size == self.current.point.size {
            checked.check(report)
        } else {
            checked.check_some(report)
        }
    }

    /// Leaves, and on both sides the next ones that lie in an admission, with all of that admission: those say which
    /// admissions come in between.
    fn with_neighbours(&self, leaves: Range<u64>) -> Result<Range<u64>, StorageError> {
        let before = self.through_admission((0..leaves.start).rev())?;
        let behind = self.through_admission(leaves.end..self.current.point.size.0)?;
        Ok(leaves.start - before..leaves.end + behind)
    }

    /// How many of these leaves come before a second admission begins.
    fn through_admission(&self, leaves: impl Iterator<Item = u64>) -> Result<u64, StorageError> {
        let (mut admission, mut count) = (None, 0);
        for index in leaves {
            let named = self.first_named(Sequence::Admissions, index..index + 1)?.map(|(_, frame)| frame);
            if admission.is_some() && named.is_some() && admission != named {
                break;
            }
            (admission, count) = (admission.or(named), count + 1);
        }
        Ok(count)
    }

    /// Where each sequence of segments has the first frame that one of these leaves names; its end if none does.
    fn cursors(&self, leaves: Range<u64>, report: &mut Report) -> Result<Cursors, StorageError> {
        if leaves.start == 0 {
            return Ok(Cursors::default());
        }
        let mut cursors = self.current.cursors;
        for class in RetentionClass::ALL {
            let sequence = Sequence::Records(class);
            if let Some((_, frame)) = self.first_named(sequence, leaves.clone())? {
                *cursors.records(class) = self.cursor(sequence, frame, report)?;
            }
        }
        if let Some((_, frame)) = self.first_named(Sequence::Admissions, leaves)? {
            cursors.admissions = self.cursor(Sequence::Admissions, frame, report)?;
        }
        Ok(cursors)
    }

    /// What the writer's cursor was before it wrote a frame.
    fn cursor(
        &self,
        sequence: Sequence,
        (segment, offset): FramePlace,
        report: &mut Report,
    ) -> Result<Cursor, StorageError> {
        let (mut frames, mut cursor) =
            (self.segments(sequence, segment..=segment), Cursor { segment, ..Cursor::default() });
        while let Some(item) = frames.next(report)? {
            if item.place.offset == offset {
                return Ok(Cursor { sequence: item.sequence, ..cursor });
            }
            cursor = frames.cursor();
        }
        report.find(sequence.file(segment).relative(), u64::from(offset), 0, "no frame begins here");
        Ok(cursor)
    }

    /// This node's files as they were at a size, as far as a check of the leaves from there on looks at it.
    fn point(&self, size: u64, cursors: Cursors) -> Result<Current, StorageError> {
        let size = TreeSize(size);
        let peak = |level, index| self.hash(level, index);
        let root = Frontier::open(self.identity.suite, Tree::Ledger, size, peak)?.root();
        let point = SyncPoint { size, root, ..self.current.point.clone() };
        Ok(Current { point, cursors, ..self.current.clone() })
    }
}
