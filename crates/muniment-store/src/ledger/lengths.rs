//! The lengths of all evidence files, as `CURRENT` and a peer's offer hold them.
//!
//! A name and a length for each file would be megabytes at 10^9 leaves: written with each sync point, and in the end more than a message
//! between members may have. So only the last file of each sequence is named, with the count of the closed ones before it. A closed file
//! of rows has a length that everybody knows. A closed segment ends with the frame that passed 64 MiB: its length takes four bytes, and
//! by these a start sees that it was cut.

use std::collections::BTreeMap;

use muniment_core::reader::{Reader, ShapeError};
use muniment_core::{Hash, Stub};

use super::address::ADDRESS_LENGTH;
use super::file::{LedgerFile, ROWS_PER_FILE};

/// Closed files of rows that are believed, at most: those of 2^38 leaves. Who claims them spends no bytes, and who reads it spends memory.
const ROW_FILES_MAX: u64 = 1 << 20;

/// A file, and those right before it in its sequence.
struct Run {
    last: LedgerFile,
    length: u64,
    closed: Vec<u32>,
}

impl Run {
    /// Takes a file in if it is the next one, and the last one's length is one that a closed file may have.
    fn goes_on(&mut self, file: LedgerFile, length: u64) -> bool {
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

pub(super) fn write(bytes: &mut Vec<u8>, lengths: &BTreeMap<LedgerFile, u64>) {
    let mut runs: Vec<Run> = Vec::new();
    for (&file, &length) in lengths {
        if !runs.last_mut().is_some_and(|run| run.goes_on(file, length)) {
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

/// `None` if it speaks of files that no ledger has.
pub(super) fn read(reader: &mut Reader<'_>) -> Result<Option<BTreeMap<LedgerFile, u64>>, ShapeError> {
    let (mut lengths, mut row_files) = (BTreeMap::new(), 0);
    for _ in 0..reader.u32()? {
        let (name, length, closed) = (reader.block()?, reader.u64()?, reader.u32()?);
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
    use muniment_core::RetentionClass;

    use super::*;
    use crate::ledger::thinning::Tier;
    use crate::segment::SEGMENT_BYTES;

    fn written_and_read_back(lengths: &BTreeMap<LedgerFile, u64>) -> Vec<u8> {
        let mut bytes = Vec::new();
        write(&mut bytes, lengths);
        let mut reader = Reader::new(&bytes);
        assert!(read(&mut reader).unwrap().as_ref() == Some(lengths));
        reader.end().unwrap();
        bytes
    }

    #[test]
    fn of_ten_billion_leaves_only_the_open_files_are_named() {
        let rows =
            |number| [LedgerFile::Stubs(number), LedgerFile::Addresses(number), LedgerFile::Tree(0, number)];
        let rows = (0..10_000).flat_map(rows).map(|file| (file, full_bytes(file).unwrap()));
        let segment = |number| {
            (LedgerFile::Records(RetentionClass::Permanent, number), SEGMENT_BYTES + u64::from(number))
        };
        let bytes = written_and_read_back(&rows.chain((0..80_000).map(segment)).collect());
        assert_eq!(bytes[..4], 4_u32.to_be_bytes());
        assert!(bytes.len() < 4 * 80_000 + 200, "{}", bytes.len());
    }

    #[test]
    fn gaps_and_lengths_that_no_closed_file_has_are_kept() {
        let notes = [3, 4, 7].map(|number| (LedgerFile::Checkpoints(Tier::Made, number), u64::from(number)));
        let short = [0, 1].map(|number| (LedgerFile::Stubs(number), 64));
        let long = [0, 1].map(|number| (LedgerFile::Admissions(number), u64::MAX));
        written_and_read_back(&notes.into_iter().chain(short).chain(long).collect());
    }

    #[test]
    fn more_closed_files_than_there_can_be_are_refused() {
        for (number, closed) in [(3, 4), (u32::MAX, u32::MAX)] {
            let mut bytes = written_and_read_back(&[(LedgerFile::Stubs(number), 64)].into());
            *bytes.last_chunk_mut().unwrap() = closed.to_be_bytes();
            assert_eq!(read(&mut Reader::new(&bytes)).unwrap(), None);
        }
    }
}
