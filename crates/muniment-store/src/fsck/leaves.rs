//! Leaf by leaf: stub, leaf hash, record, address and admission belong together.

use std::collections::BTreeMap;
use std::path::Path;

use muniment_core::digest::record_digest;
use muniment_core::leaf::{OpenLeaf, TOGETHER};
use muniment_core::{Blind, Hash, LeafIndex, RetentionClass, Stub};
use rayon::iter::ParallelIterator as _;
use rayon::slice::ParallelSlice as _;

use super::admissions::{Admissions, Seat};
use super::frames::{Frames, Item};
use super::leaf_check::LeafCheck;
use super::report::Report;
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

/// Memory for the leaves that are read before their records are held against their stubs: they are still in a processor's cache then.
const AHEAD_BYTES: usize = 2 << 20;

/// Checks the leaves of a ledger directory, all of them or those behind a sync point.
pub(super) struct Leaves<'a> {
    identity: &'a Identity,
    leaf_check: LeafCheck<'a>,
    /// The next leaf that is read.
    next: u64,
    size: u64,
    stubs: Rows<'a, { Stub::LENGTH }>,
    addresses: Rows<'a, ADDRESS_LENGTH>,
    tree: TreeCheck<'a>,
    cursors: Cursors,
    /// By [`RetentionClass::number`].
    records: Vec<Records<'a>>,
    admissions: Admissions<'a>,
}

/// What lies in the files for a leaf, as far as it can be read.
struct Found {
    index: LeafIndex,
    stub_bytes: [u8; Stub::LENGTH],
    /// None if it is damaged.
    stub: Option<Stub>,
    /// What the address row says; none if it is damaged.
    named: Option<Address>,
    class: Option<RetentionClass>,
    item: Option<Item>,
}

/// What a record was found to be.
#[derive(Default)]
struct Judged {
    digest: Option<Hash>,
    /// Why it is not the one that belongs there.
    wrong: Option<String>,
}

/// The records of one class.
struct Records<'a> {
    frames: Frames<'a>,
    /// Read ahead of the leaf at hand, when frames before it were lost.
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
        // A sync point lies between two entries: no admission begins before it and ends behind it.
        let frames = |sequence: Sequence, start: Cursor| {
            Frames::starting_at(disk, dir, sequence, lengths(current, sequence), start)
        };
        let records = RetentionClass::ALL.into_iter().map(|class| {
            let start = base.cursors.records[usize::from(class.number())];
            Records { frames: frames(Sequence::Records(class), start), ahead: None, count: start.sequence }
        });
        Ok(Self {
            identity,
            leaf_check,
            next: first,
            size,
            stubs: Rows::starting_at(disk, dir, first, size, LedgerFile::Stubs),
            addresses: Rows::starting_at(disk, dir, first, size, LedgerFile::Addresses),
            tree: TreeCheck::new(disk, dir, suite, &base.point, &current.point)?,
            cursors: current.cursors,
            records: records.collect(),
            admissions: Admissions::new(
                frames(Sequence::Admissions, base.cursors.admissions),
                suite,
                &identity.origin,
            ),
        })
    }

    pub(super) fn check(&mut self, report: &mut Report) -> Result<(), StorageError> {
        self.each(report)?;
        self.admissions.finish(report)?;
        for records in &mut self.records {
            records.finish(report)?;
        }
        self.tree.finish(CURRENT_FILE, report);
        self.ends(report);
        Ok(())
    }

    /// Checks the leaves where others lie behind them, none of which is in an admission of theirs.
    pub(super) fn check_some(&mut self, report: &mut Report) -> Result<(), StorageError> {
        self.each(report)?;
        self.admissions.end(report);
        Ok(())
    }

    /// Files are read in order, and what they say is held against each other. Records are held against their stubs on all processors
    /// meanwhile: that takes most of the time.
    fn each(&mut self, report: &mut Report) -> Result<(), StorageError> {
        let (identity, leaf_check) = (self.identity, self.leaf_check);
        let (mut before, mut leaves) = ((Vec::new(), Vec::new()), self.read_some(report)?);
        while !leaves.is_empty() {
            let judge =
                || leaves.par_chunks(TOGETHER).map(|some| judge(some, identity, leaf_check)).collect();
            let (judged, following) = rayon::join(judge, || {
                self.settle_all(&before, report)?;
                self.read_some(report)
            });
            before = (leaves, judged);
            leaves = following?;
        }
        self.settle_all(&before, report)
    }

    fn settle_all(
        &mut self,
        (leaves, judged): &(Vec<Found>, Vec<Vec<Judged>>),
        report: &mut Report,
    ) -> Result<(), StorageError> {
        report.counts.leaves += leaves.len() as u64;
        let judged = judged.iter().flatten();
        leaves.iter().zip(judged).try_for_each(|(found, judged)| self.settle(found, judged, report))
    }

    /// Reads the next leaves, and checks their places in the tree; none at the end.
    fn read_some(&mut self, report: &mut Report) -> Result<Vec<Found>, StorageError> {
        let left = usize::try_from(self.size.saturating_sub(self.next)).unwrap_or(usize::MAX);
        let (mut leaves, mut bytes) = (Vec::with_capacity(left.min(AHEAD_BYTES / size_of::<Found>())), 0);
        while self.next < self.size && bytes < AHEAD_BYTES {
            let stubs = (self.next..self.size).take(TOGETHER).map(|_| self.stubs.next());
            let stubs = stubs.collect::<Result<Vec<_>, _>>()?;
            let states = self.tree.leaves(&stubs, |index| self.stubs.place(index), report)?;
            for (stub, state) in stubs.into_iter().zip(states) {
                let found = self.read(stub, state, report)?;
                bytes +=
                    size_of::<Found>() + found.item.as_ref().map_or(0, |item| item.place.length as usize);
                leaves.push(found);
            }
        }
        Ok(leaves)
    }

    /// A writer goes on where the sync point says that the sequences end: it must be where their frames do.
    fn ends(&self, report: &mut Report) {
        if !report.findings.is_empty() {
            // Behind damage the end is a guess.
            return;
        }
        let records = self.records.iter().map(|records| records.frames.end());
        let named = self.cursors.records.iter().chain([&self.cursors.admissions]);
        let found = records.chain([self.admissions.frames.end()]);
        if let Some(position) = found.zip(named).position(|(found, named)| found != *named) {
            let what = format!("the recorded end of segment sequence {position} does not match its frames");
            report.find(CURRENT_FILE, 0, 0, what);
        }
    }

    /// Reads what else lies in the files for the next leaf.
    fn read(
        &mut self,
        stub_bytes: [u8; Stub::LENGTH],
        state: StubState,
        report: &mut Report,
    ) -> Result<Found, StorageError> {
        let (index, row) = (LeafIndex(self.next), self.addresses.next()?);
        self.next += 1;
        let stub = match Stub::decode(&stub_bytes) {
            _ if state == StubState::Damaged => None,
            Ok(stub) => Some(stub),
            Err(error) => {
                let (file, offset) = self.stubs.place(index.0);
                report.find(file.relative(), offset, Stub::LENGTH as u64, error.to_string());
                None
            }
        };
        let named = Address::decode(index, &row);
        let class = stub.map(|stub| stub.class).or(named.map(|address| address.class));
        let item = match class {
            Some(class) => self.records[usize::from(class.number())].next(report)?,
            None => None,
        };
        Ok(Found { index, stub_bytes, stub, named, class, item })
    }

    /// Holds a leaf's record, admission and address against each other.
    fn settle(&mut self, found: &Found, judged: &Judged, report: &mut Report) -> Result<(), StorageError> {
        if let (Some(what), Some(item)) = (&judged.wrong, &found.item) {
            let class = found.class.unwrap_or(RetentionClass::Permanent);
            let file = LedgerFile::Records(class, item.place.segment).relative();
            let length = FRAME_HEADER as u64 + u64::from(item.place.length);
            report.find(file, u64::from(item.place.offset), length, what.as_str());
        }
        let seat = self.seat(found.stub.as_ref(), found.named.as_ref(), report)?;
        self.admissions.fill(seat, judged.digest);
        if let Some(stub) = &found.stub {
            self.admissions.insist_on_signer(self.leaf_check, found.index, stub.submitter, report);
        }
        self.address(found, judged.digest, seat, report);
        Ok(())
    }

    /// The leaf's seat among the admissions. Only the ledger's own leaves may have none.
    fn seat(
        &mut self,
        stub: Option<&Stub>,
        named: Option<&Address>,
        report: &mut Report,
    ) -> Result<Seat, StorageError> {
        let own = stub.is_some_and(|stub| stub.submitter.0 == 0);
        if own && named.is_some_and(|address| address.admission.is_none()) {
            return Ok(Seat::None);
        }
        self.admissions.seat(named.and_then(|address| address.admission), report)
    }

    /// Checks an address row against where things were found to lie.
    fn address(&self, found: &Found, digest: Option<Hash>, seat: Seat, report: &mut Report) {
        let mut wrong = |what: &str| {
            let (file, offset) = self.addresses.place(found.index.0);
            report.find(file.relative(), offset, ADDRESS_LENGTH as u64, what);
        };
        let Some(named) = &found.named else {
            return wrong("the row fails its checksum");
        };
        // A damaged frame's length can't be told for sure: its checksum decided already.
        let sound = found.item.as_ref().filter(|item| item.content.is_some());
        if found.class.is_some_and(|class| class != named.class)
            || sound.is_some_and(|item| item.place != named.record)
        {
            return wrong("the row does not point to the record");
        }
        if digest.is_some_and(|digest| digest != named.record_digest) {
            return wrong("the row's digest does not match the record");
        }
        match seat {
            Seat::Unknown => {}
            Seat::At(place, position) => {
                if named.admission != Some(place) || u32::from(named.position) != position {
                    wrong("the row's admission or position does not match the leaf");
                }
            }
            Seat::None if named.admission.is_none() => {}
            Seat::None => wrong("the leaf belongs to no admission"),
        }
    }
}

impl Found {
    /// The blind and the record in its frame, if that holds and is a record's.
    fn record(&self) -> Option<(Blind, &[u8])> {
        let (kind, payload) = self.item.as_ref()?.content.as_ref()?;
        let (blind, record) = payload.split_first_chunk().filter(|_| *kind == FrameKind::Record)?;
        Some((Blind(*blind), record))
    }
}

/// Holds records against their stubs.
fn judge(leaves: &[Found], identity: &Identity, leaf_check: LeafCheck<'_>) -> Vec<Judged> {
    let records: Vec<_> = leaves.iter().map(Found::record).collect();
    let whole = leaves.iter().zip(&records).filter_map(|(found, record)| {
        let (blind, record) = record.as_ref().filter(|_| found.stub.is_some())?;
        Some(OpenLeaf { stub: &found.stub_bytes, blind, record })
    });
    let mut checked = leaf_check.records(identity, &whole.collect::<Vec<_>>()).into_iter();
    let judged = leaves.iter().zip(&records).map(|(found, record)| {
        let Some((blind, record)) = record else {
            let holds = found.item.as_ref().is_some_and(|item| item.content.is_some());
            return Judged { digest: None, wrong: holds.then(|| "there is no record here".to_owned()) };
        };
        let digest = || Some(record_digest(identity.suite, blind, record));
        match found.stub.map(|_| checked.next().expect("each leaf that is asked about is answered")) {
            None => Judged { digest: digest(), wrong: None },
            Some(Ok(digest)) => Judged { digest: Some(digest), wrong: None },
            Some(Err(what)) => {
                let wrong = format!("the record does not match its stub: {what}");
                Judged { digest: digest(), wrong: Some(wrong) }
            }
        }
    });
    judged.collect()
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

    /// After the last leaf: no record may be left.
    fn finish(&mut self, report: &mut Report) -> Result<(), StorageError> {
        loop {
            let item = match self.ahead.take() {
                Some(item) => item,
                None => match self.frames.next(report)? {
                    Some(item) => item,
                    None => return Ok(()),
                },
            };
            let length = FRAME_HEADER as u64 + u64::from(item.place.length);
            let name = self.frames.name(item.place.segment);
            report.find(name, u64::from(item.place.offset), length, "no leaf belongs to this record");
        }
    }
}

/// Synced bytes of each segment of a sequence, by number. Only checkpoints may have lost their front.
pub(super) fn lengths(current: &Current, sequence: Sequence) -> BTreeMap<u32, u64> {
    let named: &BTreeMap<LedgerFile, u64> = &current.lengths;
    let first = named.keys().find_map(|file| match (file, sequence) {
        (LedgerFile::Checkpoints(tier, number), Sequence::Checkpoints(of)) => {
            (*tier == of).then_some(*number)
        }
        _ => None,
    });
    let numbers = first.unwrap_or(0)..;
    numbers.map_while(|number| Some((number, *named.get(&sequence.file(number))?))).collect()
}
