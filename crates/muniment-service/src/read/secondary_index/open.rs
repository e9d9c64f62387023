//! Opens the secondary index's directory. Removes files left by a crash, and moves a doubtful index aside.

use std::ffi::OsString;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use muniment_core::{LedgerId, Suite};
use muniment_raft::LedgerView;

use super::rows::{Rows, RowsError, Watermark};

/// The marker file, next to the directory, that requests a rebuild.
pub(super) fn suspect_file(dir: &Path) -> PathBuf {
    beside(dir, ".suspect")
}

fn beside(dir: &Path, suffix: &str) -> PathBuf {
    let mut name = dir.file_name().map_or_else(|| OsString::from("lookup"), OsString::from);
    name.push(suffix);
    dir.with_file_name(name)
}

/// Opens the index and checks it against the ledger. If there is any doubt, starts an empty one.
pub(super) fn open(
    dir: &Path,
    suite: Suite,
    ledger_id: &LedgerId,
    view: &LedgerView,
) -> Result<(Rows, Watermark), String> {
    // Delete a directory that an earlier start moved aside, or it would use space permanently.
    remove_aside(dir).map_err(|error| error.to_string())?;
    let suspect = suspect_file(dir);
    if suspect.exists() {
        move_aside(dir, "it was marked for a rebuild").map_err(|error| error.to_string())?;
        std::fs::remove_file(&suspect).map_err(|error| error.to_string())?;
    }
    match try_open(dir, suite, ledger_id, view) {
        Ok(opened) => Ok(opened),
        Err(why) => {
            move_aside(dir, &why).map_err(|error| error.to_string())?;
            try_open(dir, suite, ledger_id, view)
        }
    }
}

fn try_open(
    dir: &Path,
    suite: Suite,
    ledger_id: &LedgerId,
    view: &LedgerView,
) -> Result<(Rows, Watermark), String> {
    remove_partial_snapshots(dir).map_err(|error| error.to_string())?;
    // sled is known to panic on its own files. Nothing that it touched is used after that.
    let opened = catch_unwind(AssertUnwindSafe(|| {
        let rows = Rows::open(dir, suite, ledger_id)?;
        let watermark = rows.watermark()?;
        rows.check_against_ledger(&watermark, view)?;
        Ok::<_, RowsError>((rows, watermark))
    }));
    match opened {
        Ok(Ok(opened)) => Ok(opened),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err("opening the database panicked".to_owned()),
    }
}

/// Removes sled's unfinished snapshots. One left by a kill at startup can break the directory permanently.
fn remove_partial_snapshots(dir: &Path) -> io::Result<()> {
    let entries = match std::fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
    };
    for entry in entries {
        let entry = entry?;
        let name = entry.file_name();
        let name = name.to_string_lossy();
        if name.starts_with("snap.") && name.ends_with(".generating") {
            std::fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

fn remove_aside(dir: &Path) -> io::Result<()> {
    match std::fs::remove_dir_all(beside(dir, ".aside")) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Moves the doubtful directory aside, where it can be inspected until the next start.
fn move_aside(dir: &Path, why: &str) -> io::Result<()> {
    let aside = beside(dir, ".aside");
    tracing::warn!(why, aside = %aside.display(), "moving the secondary index aside and rebuilding it");
    remove_aside(dir)?;
    if dir.exists() { std::fs::rename(dir, aside) } else { Ok(()) }
}
