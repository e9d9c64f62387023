//! Checks that each leaf's stub, leaf hash, record, address and admission agree.

use std::collections::BTreeMap;
use std::path::Path;

use muniment_core::digest::record_digest;
use muniment_core::leaf::{CHUNK_LEAVES, OpenLeaf};
use muniment_core::{Blind, Hash, LeafIndex, RetentionClass, Stub, retention};
use rayon::iter::ParallelIterator as _;
use rayon::slice::ParallelSlice as _;

use super::admissions::{Admissions, Slot};
use super::frames::{Frames, Item};
use super::leaf_check::LeafCheck;
use super::report::Report;
use super::reports::ReportLayout;
use super::rows::Rows;
use super::tree::{StubState, TreeCheck};
use crate::disk::Disk;
use crate::error::StorageError;
use crate::frame::{FRAME_HEADER, FrameKind};
use crate::identity::Identity;
use crate::ledger::LedgerFile;
use crate::ledger::address::{ADDRESS_LENGTH, Address};
use crate::ledger::current::{CURRENT_FILE, Current};
use crate::ledger::cursor::{Cursor, Cursors, Sequence};
use crate::ledger::deleted::Deleted;

/// The memory for leaves read ahead, small enough that they stay in the CPU cache until they are checked.
const AHEAD_BYTES: usize = 2 << 20;

/// Checks the leaves of a ledger directory: all of them, or those after a recovery point.
pub(super) struct Leaves<'a> {
    identity: &'a Identity,
    leaf_check: LeafCheck<'a>,
    next: u64,
    size: u64,
    stubs: Rows<'a, { Stub::LENGTH }>,
    addresses: Rows<'a, ADDRESS_LENGTH>,
    tree: TreeCheck<'a>,
    cursors: Cursors,
    /// By [`RetentionClass::number`].
    records: Vec<Records<'a>>,
    admissions: Admissions<'a>,
    layout: ReportLayout,
    deleted: Deleted,
    /// Whether the starting cursor is before the deleted reports. Otherwise it has passed them already.
    starts_in_deleted: bool,
}

/// The stored data of a leaf, as far as it is readable.
struct StoredLeaf {
    index: LeafIndex,
    stub_bytes: [u8; Stub::LENGTH],
    /// `None` if it is damaged.
    stub: Option<Stub>,
    /// The address row; `None` if it is damaged.
    stated: Option<Address>,
    class: Option<RetentionClass>,
    is_deleted: bool,
    item: Option<Item>,
}

#[derive(Default)]
struct RecordResult {
    digest: Option<Hash>,
    /// Why the record does not belong to the leaf.
    mismatch: Option<String>,
}

/// The records of one class.
struct Records<'a> {
    frames: Frames<'a>,
    /// A frame that belongs to a later leaf, read early because frames before it were lost.
    ahead: Option<Item>,
    /// Leaves of the class so far.
    count: u64,
}

impl<'a> Leaves<'a> {
    pub(super) fn new(
        disk: &'a dyn Disk,
        dir: &'a Path,
        identity: &'a Identity,
        (base, current): (&Current, &Current),
        leaf_check: LeafCheck<'a>,
    ) -> Result<Self, StorageError> {
        let suite = identity.suite;
        let (first, size) = (base.point.size.0, current.point.size.0);

        // A recovery point lies between two entries, so no admission spans it.
        let frames = |sequence: Sequence, start: Cursor| {
            Frames::starting_at(disk, dir, sequence, lengths(current, sequence), start)
        };
        let records = RetentionClass::ALL.into_iter().map(|class| {
            let start = base.cursors.records[usize::from(class.number())];
            Records { frames: frames(Sequence::Records(class), start), ahead: None, count: start.sequence }
        });
        let mut records: Vec<Records<'a>> = records.collect();

        let deleted = current.deleted;
        let starts_in_deleted = base.cursors.reports().segment < deleted.segments;
        if starts_in_deleted {
            records[usize::from(retention::CLASS.number())].skip_deleted(0, deleted);
        }

        Ok(Self {
            identity,
            leaf_check,
            next: first,
            size,
            stubs: Rows::starting_at(disk, dir, first, size, LedgerFile::Stubs),
            addresses: Rows::starting_at(disk, dir, first, size, LedgerFile::Addresses),
            tree: TreeCheck::new(disk, dir, suite, &base.point, &current.point)?,
            cursors: current.cursors,
            records,
            layout: ReportLayout::new(disk, dir, first, base.cursors.reports())?,
            deleted,
            starts_in_deleted,
            admissions: Admissions::new(
                frames(Sequence::Admissions, base.cursors.admissions),
                suite,
                &identity.origin,
            ),
        })
    }

    pub(super) fn check(&mut self, report: &mut Report) -> Result<(), StorageError> {
        self.check_each(report)?;
        self.admissions.finish(report)?;
        for records in &mut self.records {
            records.finish(report)?;
        }
        self.tree.finish(CURRENT_FILE, report);
        self.check_ends(report);
        Ok(())
    }

    /// Checks leaves that are not the ledger's last. No later leaf may share an admission with them.
    pub(super) fn check_range(&mut self, report: &mut Report) -> Result<(), StorageError> {
        self.check_each(report)?;
        self.admissions.close_current(report);
        Ok(())
    }

    /// The record frames of a class, positioned after the leaves that were checked.
    pub(super) fn frames_of(&mut self, class: RetentionClass) -> &mut Frames<'a> {
        &mut self.records[usize::from(class.number())].frames
    }

    /// Cross-checks the files in order, while all CPUs do the slowest part: checking records against stubs.
    fn check_each(&mut self, report: &mut Report) -> Result<(), StorageError> {
        let identity = self.identity;
        let leaf_check = self.leaf_check;
        let mut before = (Vec::new(), Vec::new());
        let mut leaves = self.read_chunk(report)?;
        while !leaves.is_empty() {
            let check_records = || {
                leaves
                    .par_chunks(CHUNK_LEAVES)
                    .map(|some| check_records(some, identity, leaf_check))
                    .collect()
            };

            let (results, following) = rayon::join(check_records, || {
                self.cross_check_all(&before, report)?;
                self.read_chunk(report)
            });
            before = (leaves, results);
            leaves = following?;
        }

        self.cross_check_all(&before, report)
    }

    fn cross_check_all(
        &mut self,
        (leaves, results): &(Vec<StoredLeaf>, Vec<Vec<RecordResult>>),
        report: &mut Report,
    ) -> Result<(), StorageError> {
        report.counts.leaves += leaves.len() as u64;
        let results = results.iter().flatten();
        leaves.iter().zip(results).try_for_each(|(found, results)| self.cross_check(found, results, report))
    }

    /// Reads the next leaves and checks their hashes in the tree. Returns no leaves at the end.
    fn read_chunk(&mut self, report: &mut Report) -> Result<Vec<StoredLeaf>, StorageError> {
        let left = usize::try_from(self.size.saturating_sub(self.next)).unwrap_or(usize::MAX);
        let mut leaves = Vec::with_capacity(left.min(AHEAD_BYTES / size_of::<StoredLeaf>()));
        let mut bytes = 0;

        while self.next < self.size && bytes < AHEAD_BYTES {
            let stubs = (self.next..self.size).take(CHUNK_LEAVES).map(|_| self.stubs.next());
            let stubs = stubs.collect::<Result<Vec<_>, _>>()?;
            let states = self.tree.leaves(&stubs, |index| self.stubs.locate(index), report)?;

            for (stub, state) in stubs.into_iter().zip(states) {
                let found = self.read(stub, state, report)?;
                bytes += size_of::<StoredLeaf>()
                    + found.item.as_ref().map_or(0, |item| item.location.length as usize);
                leaves.push(found);
            }
        }

        Ok(leaves)
    }

    /// Checks that each sequence's frames end where the recovery point says, since a writer continues there.
    fn check_ends(&self, report: &mut Report) {
        if !report.findings.is_empty() {
            // After damage the end is uncertain.
            return;
        }
        let records = self.records.iter().map(|records| records.frames.end());
        let found = records.chain([self.admissions.frames.end()]);
        let sequences = RetentionClass::ALL.into_iter().map(Sequence::Records).chain([Sequence::Admissions]);

        let is_wrong = |(sequence, found): (Sequence, Cursor)| {
            let is_misplaced = sequence == Sequence::REPORTS && !self.layout.is_at(self.cursors.reports());
            is_misplaced || !self.cursors.ends_with(sequence, found)
        };

        if let Some(position) = sequences.zip(found).position(is_wrong) {
            let what = format!("the recorded end of segment sequence {position} does not match its frames");
            report.find(CURRENT_FILE, 0, 0, what);
        }
    }

    /// Reads the next leaf's address row and record.
    fn read(
        &mut self,
        stub_bytes: [u8; Stub::LENGTH],
        state: StubState,
        report: &mut Report,
    ) -> Result<StoredLeaf, StorageError> {
        let index = LeafIndex(self.next);
        let row = self.addresses.next()?;
        self.next += 1;

        let stub = match Stub::decode(&stub_bytes) {
            _ if state == StubState::Damaged => None,
            Ok(stub) => Some(stub),
            Err(error) => {
                let (file, offset) = self.stubs.locate(index.0);
                report.find(file.relative(), offset, Stub::LENGTH as u64, error.to_string());
                None
            }
        };

        let stated = Address::decode(index, &row);
        let class = stub.map(|stub| stub.class).or(stated.map(|address| address.class));
        let is_deleted = class == Some(retention::CLASS) && index < self.deleted.kept_from;

        let item = match class {
            Some(class) if is_deleted => {
                report.counts.deleted += 1;
                if self.starts_in_deleted {
                    self.records[usize::from(class.number())].skip_deleted(1, self.deleted);
                }
                None
            }
            Some(class) => self.records[usize::from(class.number())].next(report)?,
            None => None,
        };

        Ok(StoredLeaf { index, stub_bytes, stub, stated, class, is_deleted, item })
    }

    /// Compares a leaf's record, admission and address with each other.
    fn cross_check(
        &mut self,
        found: &StoredLeaf,
        result: &RecordResult,
        report: &mut Report,
    ) -> Result<(), StorageError> {
        if let (Some(what), Some(item)) = (&result.mismatch, &found.item) {
            let class = found.class.unwrap_or(RetentionClass::Permanent);
            let file = LedgerFile::Records(class, item.location.segment).relative();
            let length = FRAME_HEADER as u64 + u64::from(item.location.length);
            report.find(file, u64::from(item.location.offset), length, what.as_str());
        }

        let slot = self.slot(found.stub.as_ref(), found.stated.as_ref(), report)?;
        // The admission's signed root then checks the digest in the address row of a deleted report.
        let of_deleted = found.stated.filter(|_| found.is_deleted).map(|stated| stated.record_digest);
        self.admissions.fill(slot, result.digest.or(of_deleted));
        if let Some(stub) = &found.stub {
            self.admissions.check_signer(self.leaf_check, found.index, stub.submitter, report);
        }

        self.check_address(found, result.digest, slot, report);
        self.check_layout(found, report);
        Ok(())
    }

    /// Checks that a report is in the segment, and at the offset, that the leaves before it imply.
    fn check_layout(&mut self, found: &StoredLeaf, report: &mut Report) {
        self.layout.enter(found.stub);

        let is_passed = found.is_deleted && !self.starts_in_deleted;
        let stated = found.stated.filter(|stated| stated.class == retention::CLASS && !is_passed);

        // After damage the position is uncertain.
        if stated.is_some_and(|stated| !self.layout.push(stated.record)) && report.is_sound() {
            let (file, offset) = self.addresses.locate(found.index.0);
            let what = "the report is not where the leaves before it put it";
            report.find(file.relative(), offset, ADDRESS_LENGTH as u64, what);
        }
    }

    /// The leaf's slot among the admissions. Only leaves that the ledger itself created may have none.
    fn slot(
        &mut self,
        stub: Option<&Stub>,
        stated: Option<&Address>,
        report: &mut Report,
    ) -> Result<Slot, StorageError> {
        let own = stub.is_some_and(|stub| stub.submitter.0 == 0);
        if own && stated.is_some_and(|address| address.admission.is_none()) {
            return Ok(Slot::None);
        }
        self.admissions.next_slot(stated.and_then(|address| address.admission), report)
    }

    /// Checks an address row against the actual locations of the record and the admission.
    fn check_address(&self, found: &StoredLeaf, digest: Option<Hash>, slot: Slot, report: &mut Report) {
        let mut wrong = |what: &str| {
            let (file, offset) = self.addresses.locate(found.index.0);
            report.find(file.relative(), offset, ADDRESS_LENGTH as u64, what);
        };

        let Some(stated) = &found.stated else {
            return wrong("the row fails its checksum");
        };

        // A damaged frame's length is uncertain, and its checksum failure is already reported.
        let sound = found.item.as_ref().filter(|item| item.content.is_some());
        if found.class.is_some_and(|class| class != stated.class)
            || sound.is_some_and(|item| item.location != stated.record)
        {
            return wrong("the row does not point to the record");
        }
        if digest.is_some_and(|digest| digest != stated.record_digest) {
            return wrong("the row's digest does not match the record");
        }

        match slot {
            Slot::Unknown => {}
            Slot::At(location, position) => {
                if stated.admission != Some(location) || u32::from(stated.position) != position {
                    wrong("the row's admission or position does not match the leaf");
                }
            }
            Slot::None if stated.admission.is_none() => {}
            Slot::None => wrong("the leaf belongs to no admission"),
        }
    }
}

impl StoredLeaf {
    /// The blind and the record, if the frame is a valid record frame.
    fn record(&self) -> Option<(Blind, &[u8])> {
        let (kind, payload) = self.item.as_ref()?.content.as_ref()?;
        let (blind, record) = payload.split_first_chunk().filter(|_| *kind == FrameKind::Record)?;
        Some((Blind(*blind), record))
    }
}

fn check_records(leaves: &[StoredLeaf], identity: &Identity, leaf_check: LeafCheck<'_>) -> Vec<RecordResult> {
    let records: Vec<_> = leaves.iter().map(StoredLeaf::record).collect();
    let whole = leaves.iter().zip(&records).filter_map(|(found, record)| {
        let (blind, record) = record.as_ref().filter(|_| found.stub.is_some())?;
        Some(OpenLeaf { stub: &found.stub_bytes, blind, record })
    });
    let mut checked = leaf_check.records(identity, &whole.collect::<Vec<_>>()).into_iter();

    let results = leaves.iter().zip(&records).map(|(found, record)| {
        let Some((blind, record)) = record else {
            let is_valid = found.item.as_ref().is_some_and(|item| item.content.is_some());
            return RecordResult {
                digest: None,
                mismatch: is_valid.then(|| "there is no record here".to_owned()),
            };
        };

        let digest = || Some(record_digest(identity.suite, blind, record));
        match found.stub.map(|_| checked.next().expect("each leaf that is asked about is answered")) {
            None => RecordResult { digest: digest(), mismatch: None },
            Some(Ok(digest)) => RecordResult { digest: Some(digest), mismatch: None },
            Some(Err(what)) => {
                let wrong = format!("the record does not match its stub: {what}");
                RecordResult { digest: digest(), mismatch: Some(wrong) }
            }
        }
    });

    results.collect()
}

impl Records<'_> {
    /// The record of the class's next leaf; `None` if it was lost in damage that has been reported.
    fn next(&mut self, report: &mut Report) -> Result<Option<Item>, StorageError> {
        let sequence = self.count;
        self.count += 1;
        let item = match self.ahead.take() {
            Some(item) => Some(item),
            None => self.frames.next(report)?,
        };

        match item {
            Some(item) if item.sequence > sequence => {
                self.ahead = Some(item);
                Ok(None)
            }
            other => Ok(other),
        }
    }

    /// Counts deleted reports. The frames begin with the first kept segment, whose header has that count.
    fn skip_deleted(&mut self, reports: u64, deleted: Deleted) {
        self.count += reports;
        self.frames.restart_at(Cursor {
            segment: deleted.segments,
            sequence: self.count,
            ..Cursor::default()
        });
    }

    /// Reports any record that remains after the last leaf.
    fn finish(&mut self, report: &mut Report) -> Result<(), StorageError> {
        loop {
            let item = match self.ahead.take() {
                Some(item) => item,
                None => match self.frames.next(report)? {
                    Some(item) => item,
                    None => return Ok(()),
                },
            };
            let length = FRAME_HEADER as u64 + u64::from(item.location.length);
            let name = self.frames.name(item.location.segment);
            report.find(name, u64::from(item.location.offset), length, "no leaf belongs to this record");
        }
    }
}

/// The flushed length of each segment of a sequence, by number. Checkpoints and reports may start above 0.
pub(super) fn lengths(current: &Current, sequence: Sequence) -> BTreeMap<u32, u64> {
    let files: &BTreeMap<LedgerFile, u64> = &current.lengths;
    let first = files.keys().find_map(|file| match (file, sequence) {
        (LedgerFile::Checkpoints(tier, number), Sequence::Checkpoints(of)) => {
            (*tier == of).then_some(*number)
        }
        _ => None,
    });
    let deleted = if sequence == Sequence::REPORTS { current.deleted.segments } else { 0 };

    let numbers = first.unwrap_or(deleted)..;
    numbers.map_while(|number| Some((number, *files.get(&sequence.file(number))?))).collect()
}
