//! The encoding of all evidence files' lengths, in `CURRENT` and in a snapshot's manifest.
//!
//! A name and a length per file would take megabytes at 10^9 leaves, be written at each recovery point, and
//! eventually exceed the size limit of peer messages. So only the last file of each sequence is listed, with
//! the count of closed files before it. A closed file of rows has a fixed length. A closed segment ends with
//! the frame that passed 64 MiB, or earlier if it has reports. So its length is stored, in four bytes, for a
//! start to detect truncation.

use std::collections::BTreeMap;

use muniment_core::reader::{Reader, ShapeError};
use muniment_core::{Hash, RetentionClass, Stub, TreeSize, retention};

use super::address::ADDRESS_LENGTH;
use super::cursor::{Cursors, Sequence};
use super::deleted::Deleted;
use super::file::{LedgerFile, ROWS_PER_FILE};
use crate::segment::{SEGMENT_BYTES, SEGMENT_HEADER};

/// The most closed files of rows that a decoder accepts: those of 2^38 leaves. Claiming more costs the sender
/// no bytes, but costs the reader memory.
const ROW_FILES_MAX: u64 = 1 << 20;

/// A file and the consecutive files before it in its sequence.
struct Run {
    last: LedgerFile,
    length: u64,
    closed: Vec<u32>,
}

impl Run {
    /// Adds a file if it is next in the sequence and the last one has a valid length for a closed file.
    fn try_extend(&mut self, file: LedgerFile, length: u64) -> bool {
        let follows =
            file.before(1) == Some(self.last) && full_bytes(file).is_none_or(|full| full == self.length);
        let Some(closed) = u32::try_from(self.length).ok().filter(|_| follows) else { return false };
        self.closed.push(closed);
        (self.last, self.length) = (file, length);
        true
    }
}

/// Bytes of a closed file of rows; `None` for a segment.
fn full_bytes(file: LedgerFile) -> Option<u64> {
    let width = match file {
        LedgerFile::Addresses(_) => ADDRESS_LENGTH,
        LedgerFile::Stubs(_) => Stub::LENGTH,
        LedgerFile::Tree(..) => size_of::<Hash>(),
        LedgerFile::Records(..) | LedgerFile::Admissions(_) | LedgerFile::Checkpoints(..) => return None,
    };
    Some(ROWS_PER_FILE * width as u64)
}

fn can_be_closed(file: LedgerFile, length: u64) -> bool {
    match file {
        LedgerFile::Records(retention::CLASS, _) => length > SEGMENT_HEADER as u64,
        _ => full_bytes(file).map_or(length >= SEGMENT_BYTES, |full| length == full),
    }
}

/// Whether `lengths` has exactly the common files of a ledger with this size and these ends of its segments.
pub(super) fn are_implied(
    lengths: &BTreeMap<LedgerFile, u64>,
    size: TreeSize,
    cursors: &Cursors,
    deleted: Deleted,
) -> bool {
    let rows = |file: &dyn Fn(u32) -> LedgerFile, count: u64, width: usize| {
        Some((file(u32::try_from(count / ROWS_PER_FILE).ok()?), count % ROWS_PER_FILE * width as u64))
    };

    let leaves = [
        rows(&LedgerFile::Stubs, size.0, Stub::LENGTH),
        rows(&LedgerFile::Addresses, size.0, ADDRESS_LENGTH),
    ];
    let tree = (0..64)
        .map(|level| rows(&|number| LedgerFile::Tree(level, number), size.0 >> level, size_of::<Hash>()));
    let sequences = RetentionClass::ALL.into_iter().map(Sequence::Records).chain([Sequence::Admissions]);
    let segments = sequences
        .map(|sequence| cursors.of(sequence).map(|end| (sequence.file(end.segment), end.offset.into())));

    let mut left = lengths.clone();
    let mut remove_sequence = |(open, bytes): (LedgerFile, u64)| {
        left.remove(&open) == (bytes > 0).then_some(bytes)
            && (1..)
                .map_while(|back| open.before(back))
                .take_while(|closed| !deleted.contains(*closed))
                .all(|closed| left.remove(&closed).is_some_and(|length| can_be_closed(closed, length)))
    };

    leaves.into_iter().chain(tree).chain(segments).all(|end| end.is_some_and(&mut remove_sequence))
        && left.is_empty()
}

pub(super) fn write(bytes: &mut Vec<u8>, lengths: &BTreeMap<LedgerFile, u64>) {
    let mut runs: Vec<Run> = Vec::new();
    for (&file, &length) in lengths {
        if !runs.last_mut().is_some_and(|run| run.try_extend(file, length)) {
            runs.push(Run { last: file, length, closed: Vec::new() });
        }
    }

    let count = |count: usize| u32::try_from(count).expect("far fewer than 2^32").to_be_bytes();
    bytes.extend(count(runs.len()));
    for Run { last, length, closed } in runs {
        let name = last.relative();
        bytes.extend(count(name.len()));
        bytes.extend(name.as_bytes());
        bytes.extend(length.to_be_bytes());
        bytes.extend(count(closed.len()));
        if full_bytes(last).is_none() {
            bytes.extend(closed.into_iter().flat_map(u32::to_be_bytes));
        }
    }
}

/// Returns `None` if the list has files that no ledger can have.
pub(super) fn read(reader: &mut Reader<'_>) -> Result<Option<BTreeMap<LedgerFile, u64>>, ShapeError> {
    let mut lengths = BTreeMap::new();
    let mut row_files = 0;
    for _ in 0..reader.u32()? {
        let name = reader.block()?;
        let length = reader.u64()?;
        let closed = reader.u32()?;
        let Some(last) = str::from_utf8(name).ok().and_then(LedgerFile::parse) else { return Ok(None) };

        let full = full_bytes(last);
        row_files += full.map_or(0, |_| u64::from(closed));
        if row_files > ROW_FILES_MAX {
            return Ok(None);
        }

        for back in (1..=closed).rev() {
            let Some(file) = last.before(back) else { return Ok(None) };
            lengths.insert(file, full.map_or_else(|| reader.u32().map(u64::from), Ok)?);
        }
        lengths.insert(last, length);
    }

    Ok(Some(lengths))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::thinning::Tier;

    fn round_trip(lengths: &BTreeMap<LedgerFile, u64>) -> Vec<u8> {
        let mut bytes = Vec::new();
        write(&mut bytes, lengths);
        let mut reader = Reader::new(&bytes);
        assert!(read(&mut reader).unwrap().as_ref() == Some(lengths));
        reader.end().unwrap();
        bytes
    }

    #[test]
    fn a_size_and_the_ends_of_segments_imply_every_file() {
        let (size, mut cursors) = (2 * ROWS_PER_FILE + 1, Cursors::default());
        (cursors.admissions.segment, cursors.admissions.offset) = (1, 99);
        cursors.records(RetentionClass::Permanent).segment = 1;
        let closed = [LedgerFile::Admissions(0), LedgerFile::Records(RetentionClass::Permanent, 0)];
        let mut lengths = BTreeMap::from(closed.map(|file| (file, SEGMENT_BYTES + 7)));
        lengths.insert(LedgerFile::Admissions(1), 99);
        for (number, rows) in [(0, ROWS_PER_FILE), (1, ROWS_PER_FILE), (2, 1)] {
            lengths.insert(LedgerFile::Stubs(number), rows * 64);
            lengths.insert(LedgerFile::Addresses(number), rows * ADDRESS_LENGTH as u64);
            lengths.insert(LedgerFile::Tree(0, number), rows * 32);
        }
        lengths.extend((1..=21).map(|level| (LedgerFile::Tree(level, 0), (size >> level) * 32)));
        assert!(are_implied(&lengths, TreeSize(size), &cursors, Deleted::default()));
        assert!(!are_implied(&lengths, TreeSize(u64::MAX), &cursors, Deleted::default()));
        let others = [LedgerFile::Tree(1, 1), LedgerFile::Tree(22, 0), LedgerFile::Admissions(3)];
        for (file, bytes) in lengths.keys().chain(&others).flat_map(|file| [(*file, 0), (*file, 8)]) {
            let mut changed = lengths.clone();
            changed.insert(file, bytes);
            assert!(
                !are_implied(&changed, TreeSize(size), &cursors, Deleted::default()),
                "{file} of {bytes} bytes"
            );
            changed.remove(&file);
            assert_eq!(
                are_implied(&changed, TreeSize(size), &cursors, Deleted::default()),
                others.contains(&file),
                "{file}"
            );
        }
    }

    #[test]
    fn only_the_open_files_are_listed_for_ten_billion_leaves() {
        let rows =
            |number| [LedgerFile::Stubs(number), LedgerFile::Addresses(number), LedgerFile::Tree(0, number)];
        let rows = (0..10_000).flat_map(rows).map(|file| (file, full_bytes(file).unwrap()));
        let segment = |number| {
            (LedgerFile::Records(RetentionClass::Permanent, number), SEGMENT_BYTES + u64::from(number))
        };
        let bytes = round_trip(&rows.chain((0..80_000).map(segment)).collect());
        assert_eq!(bytes[..4], 4_u32.to_be_bytes());
        assert!(bytes.len() < 4 * 80_000 + 200, "{}", bytes.len());
    }

    #[test]
    fn gaps_and_lengths_that_no_closed_file_has_are_kept() {
        let notes =
            [3, 4, 7].map(|number| (LedgerFile::Checkpoints(Tier::Recent, number), u64::from(number)));
        let short = [0, 1].map(|number| (LedgerFile::Stubs(number), 64));
        let long = [0, 1].map(|number| (LedgerFile::Admissions(number), u64::MAX));
        round_trip(&notes.into_iter().chain(short).chain(long).collect());
    }

    #[test]
    fn more_closed_files_than_there_can_be_are_refused() {
        for (number, closed) in [(3, 4), (u32::MAX, u32::MAX)] {
            let mut bytes = round_trip(&[(LedgerFile::Stubs(number), 64)].into());
            *bytes.last_chunk_mut().unwrap() = closed.to_be_bytes();
            assert_eq!(read(&mut Reader::new(&bytes)).unwrap(), None);
        }
    }
}
