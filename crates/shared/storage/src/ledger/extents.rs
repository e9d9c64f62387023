//! Buffers what one batch adds to each file, so that each file needs one write.

use super::file::{LedgerFile, ROWS_PER_FILE};

/// Bytes to write at one offset of one file.
#[derive(Debug)]
pub(crate) struct Extent {
    pub(crate) file: LedgerFile,
    pub(crate) offset: u64,
    pub(crate) bytes: Vec<u8>,
}

/// One extent per file.
#[derive(Debug, Default)]
pub(crate) struct Extents {
    pub(crate) list: Vec<Extent>,
    /// The index of the extent used last, so that consecutive additions to one file need no search.
    last: usize,
    /// The previous batch's buffers, reversed. Batches are similar, and allocating costs more than filling.
    spare: Vec<Vec<u8>>,
}

impl Extents {
    /// Returns the buffer that ends at `offset` of `file`. Additions to one file must be contiguous.
    pub(crate) fn at(&mut self, file: LedgerFile, offset: u64) -> &mut Vec<u8> {
        if self.list.get(self.last).is_none_or(|extent| extent.file != file) {
            // A batch touches few files: one per tree level and about ten more.
            let known = self.list.iter().position(|extent| extent.file == file);
            self.last = known.unwrap_or_else(|| {
                let bytes = self.spare.pop().unwrap_or_default();
                self.list.push(Extent { file, offset, bytes });
                self.list.len() - 1
            });
        }
        let extent = &mut self.list[self.last];
        assert_eq!(extent.offset + extent.bytes.len() as u64, offset, "additions to {file} leave no hole");
        &mut extent.bytes
    }

    /// Adds a row to a file of fixed-width rows.
    pub(crate) fn push_row(&mut self, file: impl FnOnce(u32) -> LedgerFile, row: u64, bytes: &[u8]) {
        let (number, offset) = locate_row(row, bytes.len() as u64);
        self.at(file(number), offset).extend_from_slice(bytes);
    }

    /// Adds consecutive rows, starting at `first`.
    pub(crate) fn push_rows<const WIDTH: usize>(
        &mut self,
        file: impl Fn(u32) -> LedgerFile,
        first: u64,
        rows: impl IntoIterator<Item = [u8; WIDTH]>,
    ) {
        for (row, bytes) in (first..).zip(rows) {
            self.push_row(&file, row, &bytes);
        }
    }

    pub(crate) fn clear(&mut self) {
        let emptied = |mut extent: Extent| {
            extent.bytes.clear();
            extent.bytes
        };
        self.spare.clear();
        self.spare.extend(self.list.drain(..).rev().map(emptied));
        self.last = 0;
    }
}

/// The file number and byte offset of a row.
pub(crate) fn locate_row(row: u64, width: u64) -> (u32, u64) {
    // This saturates at 2^52 rows, beyond any ledger. An index from a proof has been bounds-checked already.
    let number = u32::try_from(row / ROWS_PER_FILE).unwrap_or(u32::MAX);
    (number, row % ROWS_PER_FILE * width)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_continue_in_the_next_file_after_2_to_the_20() {
        let mut extents = Extents::default();
        for row in ROWS_PER_FILE - 2..ROWS_PER_FILE + 1 {
            extents.push_row(LedgerFile::Stubs, row, &[1; 64]);
        }
        let places = extents.list.iter().map(|extent| (extent.file, extent.offset, extent.bytes.len()));
        let last_rows = (LedgerFile::Stubs(0), (ROWS_PER_FILE - 2) * 64, 128);
        assert_eq!(places.collect::<Vec<_>>(), [last_rows, (LedgerFile::Stubs(1), 0, 64)]);
    }
}
