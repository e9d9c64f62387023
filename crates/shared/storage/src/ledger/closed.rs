//! Opens a ledger directory without its writer: to wait for a repair, or only to read.

use std::path::Path;
use std::sync::Arc;

use super::checkpoints::Checkpoints;
use super::current::{CURRENT_FILE, Current, RecoveryPoint};
use super::open_notes::open_notes;
use super::shared::Shared;
use super::snapshots::Snapshots;
use super::view::View;
use crate::disk::Disk;
use crate::error::StorageError;
use crate::identity::Identity;
use crate::read_only_disk::ReadOnlyDisk;

/// Evidence files that must not be read until they are repaired.
#[derive(Debug)]
pub struct ClosedLedger {
    /// A view of an empty ledger, so every read is refused.
    pub view: View,
    /// Checkpoint notes.
    pub checkpoints: Checkpoints,
    /// The recovery point that replay reaches once the files are repaired.
    pub point: RecoveryPoint,
}

/// Opens only the recovery point and the checkpoints, to await a repair. No evidence file is read or changed.
///
/// # Errors
/// [`StorageError::Corrupt`] if the recovery point is damaged too. No other member has it.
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
/// As [`open_closed`]; also if checkpoint files are damaged, since they cannot be repaired without writing.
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
) -> Result<(View, Checkpoints, RecoveryPoint), StorageError> {
    let Some(mut current) = Current::load(&**disk, dir)? else {
        return Err(StorageError::corrupt(&dir.join(CURRENT_FILE), 0, "it is missing"));
    };
    if current.ledger_id != identity.ledger_id {
        return Err(StorageError::corrupt(&dir.join(CURRENT_FILE), 10, "it belongs to another ledger"));
    }

    let snapshots = Snapshots::load(&**disk, dir)?;
    let suite = identity.suite;
    let empty = Current::empty(identity).point;
    let mut repairs = Vec::new();
    let (files, notes) = open_notes(disk, dir, &mut current, &snapshots.sizes(), &mut repairs)?;
    files.set_deleted(current.deleted);

    let shared = Shared::new(files, identity.ledger_id, empty, snapshots, (notes, repairs));
    let shared = Arc::new(shared);
    let checkpoints = Checkpoints::new(Arc::clone(&shared));
    Ok((View { shared, suite, appended: None }, checkpoints, current.point))
}
