//! Data directories that were made for a ledger that never began.
//!
//! Founders make their directories before the founding file is final: somebody's keys are made anew, and the ledger is another one. Nobody may delete a
//! member's directory, and one in which nothing ever was is no loss.

use std::path::Path;
use std::sync::Arc;

use crate::damaged::DAMAGED;
use crate::data_dir::{DataDir, OpenError};
use crate::disk::Disk;
use crate::error::At as _;
use crate::identity::{IDENTITY_FILE, Identity};
use crate::ledger::current::CURRENT_FILE;
use crate::ledger::list;
use crate::raft_log::{self, Options};
use crate::replace::remove_dir;
use crate::side_files::SideFile;
use crate::twice::remove_both;

/// Takes the files away that belong to a ledger, if the directory's node never took part in one: it has no entry, no vote and no leaf. Answers whether it did.
///
/// # Errors
/// [`OpenError`] if a node runs on it, or if it can't be read; else what the disk answers.
pub fn clear_unused(disk: &Arc<dyn Disk>, path: &Path, found: &Identity) -> Result<bool, OpenError> {
    let data = DataDir::open(Arc::clone(disk), path, found)?;
    let (_, log, _) = raft_log::open(data.disk(), &data.raft_dir(), Options::default())?;
    // What was damaged or lost may have said that it did.
    let has_damaged = disk.list(&path.join(DAMAGED)).is_ok_and(|entries| !entries.is_empty());
    let is_used = !data.mended().is_empty()
        || has_damaged
        || log.vote().is_some()
        || log.last_index().is_some()
        || log.purged().is_some()
        || log.last_intent().is_some()
        || data.sync_point()?.is_some_and(|point| point.position.is_some())
        || !list(&**disk, &data.ledger_dir())?.is_empty()
        || data.kept(SideFile::Vote)?.is_some()
        || data.kept(SideFile::Promises)?.is_some();
    if is_used {
        return Ok(false);
    }
    drop(log);
    // The identity last: after a crash the rest is empty, and of the same ledger. A copy that is left alone would pass for a damaged file's.
    remove_both(&**disk, &data.ledger_dir().join(CURRENT_FILE))?;
    remove_dir(&**disk, &data.ledger_dir())?;
    remove_dir(&**disk, &data.raft_dir())?;
    remove_both(&**disk, &path.join(IDENTITY_FILE))?;
    disk.sync_dir(path).at("flush directory", path)?;
    Ok(true)
}
