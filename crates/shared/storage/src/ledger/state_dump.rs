//! State dumps: the state machine state at some tree size, opaque to the store
//! (`docs/internals/node-format.md`, "State dump"). This file names them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use muniment_core::{LogIndex, TreeSize};

use super::cursor::Cursors;
use super::entry_position::EntryPosition;
use crate::disk::Disk;
use crate::error::{At, StorageError};

/// The magic of a full dump.
pub(super) const FULL: &[u8; 8] = b"MUNIWRLD";
/// The magic of a partial dump, which is valid only with its object store.
pub(super) const PARTIAL: &[u8; 8] = b"MUNIPART";

pub(super) const HEADER: usize = 8 + 2 + 32 + 8 + 16 + Cursors::LENGTH;

/// Bytes of one read or write.
pub(super) const BUFFER_BYTES: usize = 1024 * 1024;

/// Passes the encoded state to a sink in pieces. Equal states give equal bytes.
pub type StateDump = Box<dyn FnOnce(&mut dyn FnMut(&[u8])) + Send>;

/// Identifies the state dump of a recovery point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateDumpRef {
    /// Tree size of the state.
    pub size: TreeSize,
    /// The last entry applied to the state. Replay starts after it.
    pub position: EntryPosition,
    /// Bytes of the file.
    pub bytes: u64,
    /// The BLAKE3 digest that ends the file, over all preceding bytes.
    pub digest: [u8; 32],
}

impl StateDumpRef {
    /// Path of the file in a ledger directory.
    #[must_use]
    pub fn path(&self, ledger_dir: &Path) -> PathBuf {
        directory(ledger_dir).join(self.file_name())
    }

    pub(crate) fn file_name(&self) -> String {
        file_name(self.size, self.position)
    }
}

pub(super) fn file_name(size: TreeSize, position: EntryPosition) -> String {
    format!("{:016x}-{:016x}", size.0, position.log_index.0)
}

/// The names of all dumps, oldest first.
pub(crate) fn names(disk: &dyn Disk, ledger_dir: &Path) -> Result<BTreeSet<String>, StorageError> {
    let dir = directory(ledger_dir);
    let files = disk.list(&dir).at("list", &dir)?.into_iter().filter(|entry| !entry.is_dir);
    Ok(files.map(|entry| entry.name).collect())
}

pub(crate) fn log_index_of(name: &str) -> Option<LogIndex> {
    let (_, log_index) = name.split_once('-')?;
    u64::from_str_radix(log_index, 16).ok().map(LogIndex)
}

pub(super) fn size_of_name(name: &str) -> Option<TreeSize> {
    let (size, _) = name.split_once('-')?;
    u64::from_str_radix(size, 16).ok().map(TreeSize)
}

pub(crate) fn directory(ledger_dir: &Path) -> PathBuf {
    ledger_dir.join("world")
}
