//! Reads a state dump as a stream, since it may be larger than memory.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use muniment_core::reader::Reader;
use muniment_core::{LedgerId, TreeSize};

use super::cursor::Cursors;
use super::entry_position::read_position;
use super::state_dump::{BUFFER_BYTES, HEADER, StateDumpRef};
use crate::disk::{Disk, FileHandle};
use crate::error::{At, StorageError};
use crate::segment::FORMAT_VERSION;

const DIGEST_BYTES: u64 = 32;
const MISMATCH: &str = "the state dump's digest does not match";

/// An open state dump. It stays readable if its file is removed.
#[derive(Clone, Debug)]
pub struct DumpedState {
    /// Identifies the dump.
    pub reference: StateDumpRef,
    pub(crate) cursors: Cursors,
    file: FileHandle,
    path: PathBuf,
}

/// Reads the encoded state of a dump. It fails before the end if the file's digest does not match.
#[derive(Debug)]
pub struct DumpReader {
    dump: DumpedState,
    hasher: blake3::Hasher,
    /// The offset of the first byte after the buffer.
    offset: u64,
    buffer: Vec<u8>,
    /// The bytes of the buffer that have been passed on.
    taken: usize,
}

impl DumpedState {
    /// Reads the header and the digest at the end.
    pub(super) fn open(
        disk: &dyn Disk,
        path: &Path,
        magic: &[u8; 8],
        ledger_id: LedgerId,
    ) -> Result<Self, StorageError> {
        let damaged = |what: &str| StorageError::corrupt(path, 0, what);
        let file = disk.open(path).at("open", path)?;
        let bytes = file.len().at("measure", path)?;
        if bytes < HEADER as u64 + DIGEST_BYTES {
            return Err(damaged(MISMATCH));
        }

        let mut header = [0; HEADER];
        let mut digest = [0; 32];
        file.read_at(&mut header, 0).at("read", path)?;
        file.read_at(&mut digest, bytes - DIGEST_BYTES).at("read", path)?;

        let mut reader = Reader::new(&header);
        let short = |_| damaged("the state dump's header is truncated");
        let head = reader.take(10).map_err(short)?;
        let found = LedgerId(reader.array().map_err(short)?);
        let size = TreeSize(reader.u64().map_err(short)?);
        let position = read_position(&mut reader).map_err(short)?;
        let cursors = Cursors::read(&mut reader).map_err(short)?;

        let reference = StateDumpRef { size, position, bytes, digest };
        let dump = Self { reference, cursors, file, path: path.to_owned() };
        if head == [magic.as_slice(), &FORMAT_VERSION.to_be_bytes()].concat() && found == ledger_id {
            return Ok(dump);
        }

        dump.checked()?;
        Err(damaged("the state dump belongs to another ledger or format"))
    }

    /// Starts to read the encoded state.
    #[must_use]
    pub fn reader(&self) -> DumpReader {
        DumpReader {
            dump: self.clone(),
            hasher: blake3::Hasher::new(),
            offset: 0,
            buffer: Vec::new(),
            taken: 0,
        }
    }

    /// Checks every byte against the digest.
    pub(super) fn checked(self) -> Result<Self, StorageError> {
        let mut reader = self.reader();
        while reader.advance()? {}
        Ok(self)
    }
}

impl DumpReader {
    /// Skips to the next mebibyte, and returns whether there is one.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] instead of the last one, if the dump is damaged. Otherwise a disk error.
    pub fn advance(&mut self) -> Result<bool, StorageError> {
        let DumpedState { reference, file, path, .. } = &self.dump;
        let left = reference.bytes - DIGEST_BYTES - self.offset;
        let length = usize::try_from(left).map_or(BUFFER_BYTES, |left| left.min(BUFFER_BYTES));
        self.buffer.resize(length, 0);

        // After an error, nothing of the buffer is passed on.
        self.taken = length;
        if length > 0 {
            file.read_at(&mut self.buffer, self.offset).at("read", path)?;
            self.hasher.update(&self.buffer);
        }

        let is_first = self.offset == 0;
        self.offset += length as u64;
        if left == length as u64 && *self.hasher.finalize().as_bytes() != reference.digest {
            return Err(StorageError::corrupt(path, 0, MISMATCH));
        }

        self.taken = if is_first { HEADER } else { 0 };
        Ok(length > 0)
    }
}

impl Read for DumpReader {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        while self.taken == self.buffer.len() && self.advance().map_err(io::Error::other)? {}
        let count = (&self.buffer[self.taken..]).read(out)?;
        self.taken += count;
        Ok(count)
    }
}
