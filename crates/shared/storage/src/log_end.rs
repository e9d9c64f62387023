//! Checks that there is no gap between the Raft log and the evidence files.

use std::path::Path;

use muniment_core::LogIndex;

use crate::disk::Disk;
use crate::duplicated::copy_of;
use crate::error::StorageError;
use crate::ledger::check_no_evidence;
use crate::ledger::current::{CURRENT_FILE, Current};
use crate::ledger::snapshots::DERIVED_FILE;
use crate::put_in_place::INCOMING;
use crate::raft_log::Recovered;
use crate::replace::exists;

/// Checks that the evidence files in `ledger_dir` reach the start of the log, which is after entry `purged`.
///
/// The log is purged only as far as the evidence files are durable. A gap thus means that they are lost,
/// outdated or another node's. This must be detected before anything is truncated to match them.
///
/// # Errors
/// [`StorageError::Corrupt`] for `CURRENT`, or a disk error. An unreadable recovery point is ignored.
pub fn check_log_start(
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
    // The next start installs a fetched snapshot, which closes the gap.
    let incoming = ledger_dir.with_file_name(INCOMING).join(CURRENT_FILE);
    if synced < purged && !exists(disk, &incoming)? {
        let what = format!(
            "it is missing, or older than the log: its last entry is {}, and the log starts after {}",
            index(synced),
            index(purged)
        );
        return Err(StorageError::corrupt(&path, 0, what));
    }

    if current.is_none() { check_no_evidence(disk, ledger_dir) } else { Ok(()) }
}

/// Checks that the log reaches the last entry that was applied to the evidence files in `ledger_dir`.
///
/// A log that lost its last bytes still looks valid. But the log is flushed before each recovery point, so it
/// is too short if it ends before the newest one. Only files installed from other members may be ahead of the
/// log, up to a certified snapshot.
///
/// # Errors
/// [`StorageError::Corrupt`] at the log's end, or a disk error. An unreadable recovery point is ignored.
pub fn check_log_end(disk: &dyn Disk, ledger_dir: &Path, log: &Recovered) -> Result<(), StorageError> {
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

/// Reads a recovery point or, if it is missing, its copy, which a start would restore.
fn load(disk: &dyn Disk, path: &Path) -> Result<Option<Current>, StorageError> {
    match Current::load_from(disk, path) {
        Ok(None) => Current::load_from(disk, &copy_of(path)),
        found => found,
    }
}

fn applied(current: Option<&Current>) -> Option<LogIndex> {
    current?.point.position.map(|position| position.log_index)
}

fn index(index: Option<LogIndex>) -> String {
    index.map_or_else(|| "none".to_owned(), |index| index.to_string())
}
