//! Whether the Raft log and the evidence files still reach each other.

use std::path::Path;

use muniment_core::LogIndex;

use crate::disk::Disk;
use crate::error::StorageError;
use crate::ledger::current::{CURRENT_FILE, Current};
use crate::ledger::derived_point::DERIVED_FILE;
use crate::ledger::insist_on_current;
use crate::put_in_place::INCOMING;
use crate::raft_log::Recovered;
use crate::replace::exists;
use crate::twice::copy_of;

/// Insists that the evidence files in `ledger_dir` reach to where the log begins, behind entry `purged`.
///
/// A log is purged only up to where the evidence files are durable. So they are lost, older, or another node's, if there is a gap. That is told
/// before anything is cut back to them.
///
/// # Errors
/// [`StorageError::Corrupt`] of `CURRENT`; else what the disk answers. A sync point that can't be read says nothing.
pub fn insist_on_log_start(
    disk: &dyn Disk,
    ledger_dir: &Path,
    purged: Option<LogIndex>,
) -> Result<(), StorageError> {
    let path = ledger_dir.join(CURRENT_FILE);
    let current = match load(disk, &path) {
        Err(StorageError::Corrupt { .. }) => return Ok(()),
        current => current?,
    };
    let synced = applied(current.as_ref());
    // What was fetched from others is put in place by the next start.
    let incoming = ledger_dir.with_file_name(INCOMING).join(CURRENT_FILE);
    if synced < purged && !exists(disk, &incoming)? {
        let what = format!(
            "it is missing, or older than the log: its last entry is {}, and the log starts after {}",
            index(synced),
            index(purged)
        );
        return Err(StorageError::corrupt(&path, 0, what));
    }
    if current.is_none() { insist_on_current(disk, ledger_dir) } else { Ok(()) }
}

/// Insists that the log ends behind all entries of which the evidence files in `ledger_dir` have the outcome.
///
/// Where a log's last bytes were lost, what is left of it is whole: nothing in the log shows that there was more. But the log was durable
/// before each sync point, so it is too short if it ends before the newest one. Only files that came from other members reach further, up to a
/// derived point.
///
/// # Errors
/// [`StorageError::Corrupt`] with the place where the log ends; else what the disk answers. A sync point that can't be read says nothing.
pub fn insist_on_log_end(disk: &dyn Disk, ledger_dir: &Path, log: &Recovered) -> Result<(), StorageError> {
    let applied = |name| match load(disk, &ledger_dir.join(name)) {
        Err(StorageError::Corrupt { .. }) => Ok(None),
        point => point.map(|point| applied(point.as_ref())),
    };
    let synced = applied(CURRENT_FILE)?;
    if log.last.max(applied(DERIVED_FILE)?) >= synced {
        return Ok(());
    }
    let what = format!(
        "the log is truncated: its last entry is {}, but entries up to {} were applied from it",
        index(log.last),
        index(synced)
    );
    Err(StorageError::corrupt(&log.tail, log.tail_offset, what))
}

/// Reads a sync point, or its copy: a start puts that in its place.
fn load(disk: &dyn Disk, path: &Path) -> Result<Option<Current>, StorageError> {
    match Current::load_from(disk, path) {
        Ok(None) => Current::load_from(disk, &copy_of(path)),
        found => found,
    }
}

/// The last entry of which the outcome is there.
fn applied(current: Option<&Current>) -> Option<LogIndex> {
    current?.point.position.map(|position| position.log_index)
}

fn index(index: Option<LogIndex>) -> String {
    index.map_or_else(|| "none".to_owned(), |index| index.to_string())
}
