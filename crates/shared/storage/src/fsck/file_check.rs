//! Checks one file against related files. Its bounded cost suits every start and the continuous scrub.
//!
//! Tree rows are checked against their children, leaf hashes against their stubs, and frames and address rows
//! against their checksums. Only a full check can tell which of two disagreeing files is damaged.

use std::path::Path;

use muniment_core::{Hash, LeafIndex, Stub, Suite, Tree};

use super::frames::Frames;
use super::leaves::lengths;
use super::report::Report;
use super::rows::Rows;
use crate::data_dir::DataDir;
use crate::disk::Disk;
use crate::error::StorageError;
use crate::ledger::address::{ADDRESS_LENGTH, Address};
use crate::ledger::current::Current;
use crate::ledger::cursor::Sequence;
use crate::ledger::damage::Finding;
use crate::ledger::{LedgerFile, ROWS_PER_FILE};

/// The files of the newest recovery point, sorted. Checkpoints are included. Stubs are not, because they are
/// checked with the leaf hashes.
///
/// # Errors
/// [`StorageError::Corrupt`] if `CURRENT` is damaged, or a disk error.
pub fn synced_files(data_dir: &DataDir) -> Result<Vec<LedgerFile>, StorageError> {
    let current = Current::load(&*data_dir.disk(), &data_dir.ledger_dir())?;
    let files = current.into_iter().flat_map(|current| current.lengths.into_keys());
    Ok(files.filter(|file| !matches!(file, LedgerFile::Stubs(_))).collect())
}

/// The newest file of each sequence. A crash or a failing disk damages these first.
///
/// # Errors
/// As [`synced_files`].
pub fn newest_files(data_dir: &DataDir) -> Result<Vec<LedgerFile>, StorageError> {
    let mut newest: Vec<LedgerFile> = Vec::new();
    for file in synced_files(data_dir)? {
        match newest.last_mut() {
            Some(last) if last.is_same_sequence(file) => *last = file,
            _ => newest.push(file),
        }
    }
    Ok(newest)
}

/// Checks one file up to the newest recovery point, while the writer may be running. A file that is not in
/// the recovery point is skipped.
///
/// # Errors
/// If disk I/O fails. Damage is reported as a [`Finding`], not as an error.
pub fn check_file(data_dir: &DataDir, file: LedgerFile) -> Result<Vec<Finding>, StorageError> {
    let disk = data_dir.disk();
    let dir = data_dir.ledger_dir();
    let mut report = Report::default();
    let Some(current) = Current::load(&*disk, &dir)? else { return Ok(Vec::new()) };
    let Some(length) = current.lengths.get(&file).copied() else { return Ok(Vec::new()) };

    let file_check =
        FileCheck { disk: &*disk, dir: &dir, suite: data_dir.identity().suite, current: &current };
    let checked = file_check.check(file, length, &mut report);

    // A newer recovery point may have removed a checkpoint segment meanwhile.
    let is_gone = || Ok(Current::load(&*disk, &dir)?.is_some_and(|now| !now.lengths.contains_key(&file)));
    if (checked.is_err() || !report.findings.is_empty()) && is_gone()? {
        return Ok(Vec::new());
    }
    checked.map(|()| report.findings)
}

pub(super) struct FileCheck<'a> {
    pub(super) disk: &'a dyn Disk,
    pub(super) dir: &'a Path,
    pub(super) suite: Suite,
    pub(super) current: &'a Current,
}

impl FileCheck<'_> {
    pub(super) fn check(
        &self,
        file: LedgerFile,
        length: u64,
        report: &mut Report,
    ) -> Result<(), StorageError> {
        match file {
            LedgerFile::Records(class, segment) => self.segment(Sequence::Records(class), segment, report),
            LedgerFile::Admissions(segment) => self.segment(Sequence::Admissions, segment, report),
            LedgerFile::Checkpoints(tier, segment) => {
                self.segment(Sequence::Checkpoints(tier), segment, report)
            }
            LedgerFile::Addresses(number) => self.addresses(number, length, report),
            LedgerFile::Stubs(number) => self.leaf_hashes(number, length / Stub::LENGTH as u64, report),
            LedgerFile::Tree(0, number) => self.leaf_hashes(number, length / 32, report),
            LedgerFile::Tree(level, number) => self.hashes(level, number, length / 32, report),
        }
    }

    /// Reads `count` rows from `first` on. A missing row reads as all zero.
    fn rows<const N: usize>(
        &self,
        first: u64,
        count: u64,
        file: impl Fn(u32) -> LedgerFile + Send + Sync + 'static,
    ) -> Rows<'_, N> {
        Rows::starting_at(self.disk, self.dir, first, first + count, file)
    }

    fn segment(&self, sequence: Sequence, segment: u32, report: &mut Report) -> Result<(), StorageError> {
        let mut segment_lengths = lengths(self.current, sequence);
        segment_lengths.retain(|number, _| *number <= segment);
        let mut frames = Frames::of_segment(self.disk, self.dir, sequence, segment_lengths, segment);
        while frames.next(report)?.is_some() {}
        Ok(())
    }

    fn addresses(&self, number: u32, length: u64, report: &mut Report) -> Result<(), StorageError> {
        let (first, count) = (u64::from(number) * ROWS_PER_FILE, length / ADDRESS_LENGTH as u64);
        let mut rows = self.rows::<ADDRESS_LENGTH>(first, count, LedgerFile::Addresses);
        for index in first..first + count {
            if Address::decode(LeafIndex(index), &rows.next()?).is_none() {
                let (file, offset) = rows.locate(index);
                report.find(file.relative(), offset, ADDRESS_LENGTH as u64, "the row fails its checksum");
            }
        }
        Ok(())
    }

    fn leaf_hashes(&self, number: u32, count: u64, report: &mut Report) -> Result<(), StorageError> {
        let first = u64::from(number) * ROWS_PER_FILE;
        let mut stubs = self.rows::<{ Stub::LENGTH }>(first, count, LedgerFile::Stubs);
        let mut hashes = self.rows::<32>(first, count, |number| LedgerFile::Tree(0, number));

        for index in first..first + count {
            if self.suite.leaf(Tree::Ledger, &stubs.next()?) != Hash(hashes.next()?) {
                let (file, offset) = hashes.locate(index);
                report.find(file.relative(), offset, 32, "the leaf hash does not match its stub");

                let (file, offset) = stubs.locate(index);
                report.find(
                    file.relative(),
                    offset,
                    Stub::LENGTH as u64,
                    "the stub does not match its leaf hash",
                );
            }
        }

        Ok(())
    }

    fn hashes(&self, level: u8, number: u32, count: u64, report: &mut Report) -> Result<(), StorageError> {
        let first = u64::from(number) * ROWS_PER_FILE;
        let mut parents = self.rows::<32>(first, count, move |number| LedgerFile::Tree(level, number));
        let below = level - 1;
        let mut children =
            self.rows::<32>(2 * first, 2 * count, move |number| LedgerFile::Tree(below, number));

        for row in first..first + count {
            let (left, right) = (Hash(children.next()?), Hash(children.next()?));
            if self.suite.node(Tree::Ledger, &left, &right) != Hash(parents.next()?) {
                let (file, offset) = parents.locate(row);
                report.find(file.relative(), offset, 32, "the hash does not match its two children");
            }
        }

        Ok(())
    }
}

impl LedgerFile {
    /// Whether another file belongs to the same sequence of files.
    fn is_same_sequence(self, other: Self) -> bool {
        match (self, other) {
            (Self::Records(class, _), Self::Records(other, _)) => class == other,
            (Self::Tree(level, _), Self::Tree(other, _)) => level == other,
            (Self::Checkpoints(tier, _), Self::Checkpoints(other, _)) => tier == other,
            (Self::Admissions(_), Self::Admissions(_))
            | (Self::Addresses(_), Self::Addresses(_))
            | (Self::Stubs(_), Self::Stubs(_)) => true,
            _ => false,
        }
    }
}
