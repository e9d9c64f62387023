//! State dumps: the state machine state at some tree size, opaque to the store
//! (`docs/internals/node-format.md`, "State dump"). This file names and finds them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use muniment_core::{LedgerId, LogIndex, TreeSize};

use super::cursor::Cursors;
use super::dump_reader::DumpedState;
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

/// Checks every byte of a full dump, and that it matches `reference`.
pub(crate) fn check_dump(
    disk: &dyn Disk,
    ledger_dir: &Path,
    ledger_id: LedgerId,
    reference: &StateDumpRef,
) -> Result<DumpedState, StorageError> {
    open_dump(disk, ledger_dir, ledger_id, reference)?.checked()
}

/// Opens the full dump that `reference` names. Only its ends are read.
pub(crate) fn open_dump(
    disk: &dyn Disk,
    ledger_dir: &Path,
    ledger_id: LedgerId,
    reference: &StateDumpRef,
) -> Result<DumpedState, StorageError> {
    let path = reference.path(ledger_dir);
    let found = DumpedState::open(disk, &path, FULL, ledger_id)?;
    if found.reference == *reference {
        return Ok(found);
    }
    // Tell a damaged file from an intact one that is misplaced.
    found.checked()?;
    Err(StorageError::corrupt(&path, 0, "it is not the state dump that the recovery point refers to"))
}

/// Checks every byte of a full dump, which its header identifies.
pub(crate) fn read_dump(
    disk: &dyn Disk,
    path: &Path,
    ledger_id: LedgerId,
) -> Result<DumpedState, StorageError> {
    DumpedState::open(disk, path, FULL, ledger_id)?.checked()
}

/// The newest valid dump in `ledger_dir` that is older than `than`.
pub(super) fn older_dump(
    disk: &dyn Disk,
    ledger_dir: &Path,
    ledger_id: LedgerId,
    than: &StateDumpRef,
) -> Result<Option<DumpedState>, StorageError> {
    let mut names = names(disk, ledger_dir)?;
    while let Some(name) = names.pop_last() {
        if name >= than.file_name() {
            continue;
        }
        match read_dump(disk, &directory(ledger_dir).join(name), ledger_id) {
            Err(error) if error.is_damage() => {}
            dump => return dump.map(Some),
        }
    }
    Ok(None)
}

/// Opens the newest partial dump in `dir` that is at `upto` or earlier. Its reader checks its bytes.
///
/// # Errors
/// [`StorageError::Corrupt`] if it is damaged, or a disk error.
pub fn newest_partial_dump(
    disk: &dyn Disk,
    dir: &Path,
    ledger_id: LedgerId,
    upto: LogIndex,
) -> Result<Option<DumpedState>, StorageError> {
    let entries = match disk.list(dir) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        entries => entries.at("list", dir)?,
    };
    let newest = entries.iter().rfind(|entry| log_index_of(&entry.name).is_some_and(|index| index <= upto));
    newest.map(|entry| DumpedState::open(disk, &dir.join(&entry.name), PARTIAL, ledger_id)).transpose()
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

pub(crate) fn directory(ledger_dir: &Path) -> PathBuf {
    ledger_dir.join("world")
}
