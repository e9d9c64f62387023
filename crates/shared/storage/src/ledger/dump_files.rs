//! Opens the state dump that a recovery point needs.

use std::path::Path;

use muniment_core::{LedgerId, LogIndex};

use super::damage::Finding;
use super::dump_reader::DumpedState;
use super::state_dump::{FULL, PARTIAL, StateDumpRef, directory, log_index_of, names};
use crate::disk::Disk;
use crate::error::{At, StorageError};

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
fn older_dump(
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
/// [`StorageError::Corrupt`] if it is damaged or misnamed, or a disk error.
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
    let Some(newest) = newest else { return Ok(None) };

    let path = dir.join(&newest.name);
    let dump = DumpedState::open(disk, &path, PARTIAL, ledger_id)?;
    if dump.reference.file_name() == newest.name {
        return Ok(Some(dump));
    }

    dump.checked()?;
    Err(StorageError::corrupt(&path, 0, "it is not the state dump that its name says"))
}

/// Loads the recovery point's state dump, or an older one if that is damaged; replay then reaches the same
/// state. Without any dump, replay starts at the first entry.
pub(super) fn load_valid_dump(
    disk: &dyn Disk,
    dir: &Path,
    (ledger_id, reference): (LedgerId, Option<StateDumpRef>),
    repairs: &mut Vec<String>,
) -> Result<Option<DumpedState>, StorageError> {
    let Some(reference) = reference else { return Ok(None) };
    let error = match check_dump(disk, dir, ledger_id, &reference) {
        Ok(dumped) => return Ok(Some(dumped)),
        Err(error) => error,
    };

    let Some(found) = Finding::from_error(dir, &error) else { return Err(error) };
    let older = older_dump(disk, dir, ledger_id, &reference)?;
    let instead = older.as_ref().map_or_else(
        || "all entries are replayed".to_owned(),
        |dumped| format!("entries after {} are replayed", dumped.reference.position.log_index),
    );

    repairs.push(format!("ledger/{found}; {instead}"));
    Ok(older)
}
