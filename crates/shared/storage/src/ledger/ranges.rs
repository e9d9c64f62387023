//! Reads adjacent rows together, because the cost of a disk read is mostly fixed.

use std::ops::Range;

use muniment_core::{Blind, LeafIndex, Stub, Tree};

use super::address::{ADDRESS_LENGTH, Address};
use super::extents::locate_row;
use super::file::{LedgerFile, ROWS_PER_FILE};
use super::locations::LeafAddress;
use super::view::View;
use crate::error::StorageError;

/// Records in one read: at most 8 MiB.
const FRAMES_PER_READ: usize = 128;

impl View {
    /// The stored stubs of leaves, each checked against its leaf hash.
    ///
    /// # Errors
    /// As [`View::stub`], for the first leaf that fails.
    pub fn stubs(&self, leaves: Range<LeafIndex>) -> Result<Vec<[u8; Stub::LENGTH]>, StorageError> {
        let read = || {
            let range = leaves.start.0..leaves.end.0;
            let stubs = self.rows::<{ Stub::LENGTH }>(range.clone(), LedgerFile::Stubs)?;
            let hashes = self.rows::<32>(range.clone(), |number| LedgerFile::Tree(0, number))?;
            let expected = self.suite.leaves(Tree::Ledger, &stubs);
            match range.zip(expected.iter().zip(hashes)).find(|(_, (expected, hash))| expected.0 != *hash) {
                Some((leaf, _)) => Err(self.stub_mismatch(LeafIndex(leaf))),
                None => Ok(stubs),
            }
        };
        self.shared.files.track_damage(read())
    }

    /// The record digests and admissions of leaves. Each row's checksum is verified.
    ///
    /// # Errors
    /// [`StorageError::Refused`] beyond [`View::size`], [`StorageError::Corrupt`] if a row fails its
    /// checksum, or a disk error.
    pub fn leaf_addresses(&self, leaves: Range<LeafIndex>) -> Result<Vec<LeafAddress>, StorageError> {
        let rows = self.shared.files.track_damage(self.addresses(leaves.start.0..leaves.end.0))?;
        Ok(rows.iter().map(LeafAddress::of).collect())
    }

    /// Visits the blind and record bytes of each leaf in order, and a deleted report with `None`. Each frame's checksum
    /// is verified.
    ///
    /// # Errors
    /// As [`View::stub`], for the first leaf that fails.
    pub fn each_record_or_deleted(
        &self,
        leaves: Range<LeafIndex>,
        mut visit: impl FnMut(Option<(Blind, &[u8])>),
    ) -> Result<(), StorageError> {
        let end = |address: &Address| u64::from(address.record.offset) + address.frame_length() as u64;
        let follows = |one: &Address, next: &Address| {
            one.records_file() == next.records_file() && end(one) == u64::from(next.record.offset)
        };

        let mut read = || {
            let addresses = self.addresses(leaves.start.0..leaves.end.0)?;
            let mut bytes = Vec::new();

            for run in addresses.chunk_by(follows).flat_map(|run| run.chunks(FRAMES_PER_READ)) {
                bytes.resize(run.iter().map(Address::frame_length).sum(), 0);
                let is_kept = self.read_frames(&run[0], &mut bytes)?;

                let mut rest = &bytes[..];
                for address in run {
                    let (frame, later) = rest.split_at(address.frame_length());
                    visit(is_kept.then(|| self.record_in(address, frame)).transpose()?);
                    rest = later;
                }
            }
            Ok(())
        };

        self.shared.files.track_damage(read())
    }

    pub(super) fn stub_mismatch(&self, leaf: LeafIndex) -> StorageError {
        let (number, offset) = locate_row(leaf.0, Stub::LENGTH as u64);
        let path = self.shared.files.path(LedgerFile::Stubs(number));
        StorageError::corrupt(&path, offset, "the stub does not match its leaf hash")
    }

    pub(super) fn addresses(&self, leaves: Range<u64>) -> Result<Vec<Address>, StorageError> {
        let rows = self.rows::<ADDRESS_LENGTH>(leaves.clone(), LedgerFile::Addresses)?;
        let decode = |(leaf, row): (u64, &[u8; ADDRESS_LENGTH])| {
            Address::decode(LeafIndex(leaf), row).ok_or_else(|| self.broken_address(LeafIndex(leaf)))
        };
        leaves.zip(&rows).map(decode).collect()
    }

    pub(super) fn broken_address(&self, leaf: LeafIndex) -> StorageError {
        let (number, offset) = locate_row(leaf.0, ADDRESS_LENGTH as u64);
        let path = self.shared.files.path(LedgerFile::Addresses(number));
        StorageError::corrupt(&path, offset, "the row fails its checksum")
    }

    /// Reads the rows of a range of leaves.
    fn rows<const N: usize>(
        &self,
        leaves: Range<u64>,
        file: impl Fn(u32) -> LedgerFile,
    ) -> Result<Vec<[u8; N]>, StorageError> {
        let size = self.size();
        if leaves.end > size.0 {
            let what = format!("leaf {} of a ledger of {size}", leaves.end.saturating_sub(1));
            return Err(StorageError::refused(what));
        }

        let mut rows = Vec::new();
        let mut next = leaves.start;
        while next < leaves.end {
            let end = leaves.end.min((next / ROWS_PER_FILE + 1) * ROWS_PER_FILE);
            let count = usize::try_from(end - next).expect("at most a file's rows");
            let (number, offset) = locate_row(next, N as u64);

            let mut bytes = vec![0; count * N];
            self.shared.files.read(file(number), offset, &mut bytes)?;
            rows.extend(bytes.as_chunks::<N>().0);
            next = end;
        }

        Ok(rows)
    }
}
