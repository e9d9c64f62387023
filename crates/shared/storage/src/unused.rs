//! Data directories that were initialised for a ledger that was never bootstrapped.
//!
//! Founders create their directories before the founding file is final. If one regenerates its keys, the
//! ledger ID changes. A member's directory must never be deleted, but clearing an unused one loses nothing.

use std::path::Path;
use std::sync::Arc;

use crate::damaged::DAMAGED;
use crate::data_dir::{DataDir, OpenError};
use crate::disk::Disk;
use crate::duplicated::remove_both;
use crate::error::At as _;
use crate::identity::{IDENTITY_FILE, Identity};
use crate::ledger::current::CURRENT_FILE;
use crate::ledger::list;
use crate::raft_log::{self, Options};
use crate::replace::remove_dir;
use crate::side_files::SideFile;

/// Removes a directory's ledger-specific files if its node never took part in a ledger: it has no entry, vote
/// or leaf. Returns whether they were removed.
///
/// # Errors
/// [`OpenError`] if a node is running on the directory, if it is unreadable, or if disk I/O fails.
pub fn clear_unused(disk: &Arc<dyn Disk>, path: &Path, found: &Identity) -> Result<bool, OpenError> {
    let data = DataDir::open(Arc::clone(disk), path, found)?;
    let (_, log, _) = raft_log::open(data.disk(), &data.raft_dir(), Options::default())?;

    // A damaged or lost file might have shown that the node took part.
    let has_damaged = disk.list(&path.join(DAMAGED)).is_ok_and(|entries| !entries.is_empty());
    let is_used = !data.repairs().is_empty()
        || has_damaged
        || log.vote().is_some()
        || log.last_index().is_some()
        || log.purged().is_some()
        || log.last_intent().is_some()
        || data.recovery_point()?.is_some_and(|point| point.position.is_some())
        || !list(&**disk, &data.ledger_dir())?.is_empty()
        || data.load(SideFile::Vote)?.is_some()
        || data.load(SideFile::DurableStates)?.is_some();
    if is_used {
        return Ok(false);
    }

    drop(log);
    // Remove the identity last, so that a crash leaves an empty directory of the same ledger. A leftover copy
    // would be taken for that of a damaged file.
    remove_both(&**disk, &data.ledger_dir().join(CURRENT_FILE))?;
    remove_dir(&**disk, &data.ledger_dir())?;
    remove_dir(&**disk, &data.raft_dir())?;
    remove_both(&**disk, &path.join(IDENTITY_FILE))?;
    disk.sync_dir(path).at("flush directory", path)?;

    Ok(true)
}
