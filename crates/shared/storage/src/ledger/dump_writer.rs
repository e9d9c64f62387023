//! Writes a state dump as a stream.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::{LedgerId, TreeSize};

use super::cursor::Cursors;
use super::entry_position::{EntryPosition, write_position};
use super::state_dump::{BUFFER_BYTES, StateDump, StateDumpRef};
use crate::disk::{Disk, FileHandle};
use crate::error::{At, StorageError};
use crate::segment::FORMAT_VERSION;

/// The bytes between flushes. A large dump would otherwise delay the log's flushes when its own begins.
const FLUSH_BYTES: u64 = 8 * 1024 * 1024;

/// What a dump's header says.
#[derive(Clone, Copy, Debug)]
pub(super) struct DumpHeader {
    pub(super) ledger_id: LedgerId,
    pub(super) size: TreeSize,
    pub(super) position: EntryPosition,
    pub(super) cursors: Cursors,
}

/// A dump that is being written under a temporary name.
#[derive(Debug)]
pub(super) struct DumpWriter {
    disk: Arc<dyn Disk>,
    file: FileHandle,
    pub(super) path: PathBuf,
    header: DumpHeader,
    hasher: blake3::Hasher,
    buffer: Vec<u8>,
    offset: u64,
    flushed: u64,
}

impl DumpWriter {
    pub(super) fn create(
        disk: &Arc<dyn Disk>,
        path: PathBuf,
        magic: &[u8; 8],
        header: DumpHeader,
    ) -> Result<Self, StorageError> {
        let file = disk.create(&path).at("create", &path)?;

        let mut buffer = magic.to_vec();
        buffer.extend_from_slice(&FORMAT_VERSION.to_be_bytes());
        buffer.extend_from_slice(&header.ledger_id.0);
        buffer.extend_from_slice(&header.size.0.to_be_bytes());
        write_position(&mut buffer, header.position);
        header.cursors.write(&mut buffer);

        let disk = Arc::clone(disk);
        let hasher = blake3::Hasher::new();
        Ok(Self { disk, file, path, header, hasher, buffer, offset: 0, flushed: 0 })
    }

    /// Adds bytes of the encoded state, and returns whether that flushed the file.
    pub(super) fn push(&mut self, bytes: &[u8]) -> Result<bool, StorageError> {
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() < BUFFER_BYTES {
            return Ok(false);
        }
        self.hasher.update(&self.buffer);
        self.write_out()?;
        let is_due = self.offset - self.flushed >= FLUSH_BYTES;
        if is_due {
            self.file.sync_data().at("flush", &self.path)?;
            self.flushed = self.offset;
        }
        Ok(is_due)
    }

    fn write_out(&mut self) -> Result<(), StorageError> {
        self.file.write_at(&self.buffer, self.offset).at("write", &self.path)?;
        self.offset += self.buffer.len() as u64;
        self.buffer.clear();
        Ok(())
    }

    /// Ends the file with its digest, and gives it its name. Durable on return; an earlier crash leaves at
    /// most the temporary file.
    pub(super) fn finish(&mut self) -> Result<StateDumpRef, StorageError> {
        let digest: [u8; 32] = self.hasher.update(&self.buffer).finalize().into();
        self.buffer.extend_from_slice(&digest);
        self.write_out()?;
        self.file.sync_data().at("flush", &self.path)?;
        let DumpHeader { size, position, .. } = self.header;
        let reference = StateDumpRef { size, position, bytes: self.offset, digest };
        let dir = self.path.parent().unwrap_or(Path::new("."));
        let path = self.path.with_extension("");
        self.disk.rename(&self.path, &path).at("put in place", &path)?;
        self.disk.sync_dir(dir).at("flush directory", dir)?;
        Ok(reference)
    }

    /// Writes a whole dump.
    pub(super) fn write(mut self, dump: StateDump) -> Result<StateDumpRef, StorageError> {
        // The encoder cannot stop, so the first error is kept for its end.
        let mut result = Ok(false);
        dump(&mut |bytes| {
            if result.is_ok() {
                result = self.push(bytes);
            }
        });
        result.and_then(|_| self.finish())
    }
}
