//! The evidence files of a node whose disk is damaged: what can be said of them before they are repaired.

use std::path::Path;
use std::sync::Arc;

use super::checkpoints::Checkpoints;
use super::current::{CURRENT_FILE, Current, SyncPoint};
use super::derived_point::DerivedPoints;
use super::open_notes::open_notes;
use super::shared::Shared;
use super::view::View;
use crate::disk::Disk;
use crate::error::StorageError;
use crate::identity::Identity;
use crate::read_only_disk::ReadOnlyDisk;

/// Evidence files that nothing is read from until they are repaired.
#[derive(Debug)]
pub struct ClosedLedger {
    /// Sees an empty ledger: every read is refused.
    pub view: View,
    /// Checkpoint notes.
    pub checkpoints: Checkpoints,
    /// The sync point, which replay leads to once the files are repaired.
    pub point: SyncPoint,
}

/// Opens what is needed to wait for a repair: the sync point and the checkpoints. No file that all members have is read or changed.
///
/// # Errors
/// [`StorageError::Corrupt`] if the sync point is damaged, too: no other member has it.
pub fn open_closed(
    disk: Arc<dyn Disk>,
    dir: &Path,
    identity: &Identity,
) -> Result<ClosedLedger, StorageError> {
    let (view, checkpoints, point) = open_notes_only(&disk, dir, identity)?;
    Ok(ClosedLedger { view, checkpoints, point })
}

/// Opens a stopped node's evidence files at their recovery point, and changes nothing.
///
/// # Errors
/// As [`open_closed`]; also if checkpoint files are damaged, since they cannot be mended.
pub fn open_to_read(dir: &Path, identity: &Identity) -> Result<(View, Checkpoints), StorageError> {
    let (view, checkpoints, point) =
        open_notes_only(&(Arc::new(ReadOnlyDisk) as Arc<dyn Disk>), dir, identity)?;
    view.shared.publish(point.size, point.root);
    Ok((view, checkpoints))
}

/// A view of no leaves, the checkpoints, and the recovery point.
fn open_notes_only(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    identity: &Identity,
) -> Result<(View, Checkpoints, SyncPoint), StorageError> {
    let Some(mut current) = Current::load(&**disk, dir)? else {
        return Err(StorageError::corrupt(&dir.join(CURRENT_FILE), 0, "it is missing"));
    };
    if current.ledger_id != identity.ledger_id {
        return Err(StorageError::corrupt(&dir.join(CURRENT_FILE), 10, "it belongs to another ledger"));
    }
    let derived_points = DerivedPoints::load(&**disk, dir)?;
    let (suite, empty) = (identity.suite, Current::empty(identity).point);
    let mut mended = Vec::new();
    let (files, notes) = open_notes(disk, dir, &mut current, &derived_points.sizes(), &mut mended)?;
    let shared = Shared::new(files, identity.ledger_id, empty, derived_points, (notes, mended));
    let shared = Arc::new(shared);
    let checkpoints = Checkpoints::new(Arc::clone(&shared));
    Ok((View { shared, suite }, checkpoints, current.point))
}
