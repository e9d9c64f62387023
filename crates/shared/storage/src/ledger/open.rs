//! Opens the evidence files, truncated to the recovery point and ready for replay.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

use muniment_core::tree::Frontier;
use muniment_core::{Tree, TreeSize};

use super::checkpoint_segments::live_segments;
use super::checkpoints::Checkpoints;
use super::current::{Current, RecoveryPoint, record_bytes};

use super::dump_files::load_valid_dump;
use super::dump_reader::DumpedState;
use super::extents::Extents;
use super::file::{LedgerFile, directories};
use super::files::list;
use super::open_notes::open_notes;
use super::shared::Shared;
use super::snapshots::Snapshots;
use super::thinning::Tier;
use super::view::View;
use super::writer::Writer;
use crate::damaged::move_aside_non_directory;
use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::identity::Identity;

/// Opened evidence files.
#[derive(Debug)]
pub struct OpenLedger {
    /// The writer, positioned at the state dump's size, or at 0 without a dump.
    pub writer: Writer,
    /// A view of the ledger at the recovery point.
    pub view: View,
    /// Checkpoint notes.
    pub checkpoints: Checkpoints,
    /// The state to start from: apply the entries after its position. If `None`, apply from the first entry.
    pub state: Option<DumpedState>,
}

/// Opens or creates the evidence files in `dir` (`<data>/ledger`). Data beyond the recovery point is
/// truncated, and replay of the Raft log writes it again.
///
/// # Errors
/// [`StorageError::Corrupt`] if `CURRENT` is damaged or an evidence file is shorter than it says, or a disk
/// error. [`View::repairs`] reports other damage.
pub fn open(disk: Arc<dyn Disk>, dir: &Path, identity: &Identity) -> Result<OpenLedger, StorageError> {
    open_from(disk, dir, identity, Ok(None))
}

/// As [`open`], but starts from a partial dump if one is given. The full dump is then not read. The partial
/// one must be no older than that, and no newer than the recovery point. An error in its place is added to
/// [`View::repairs`].
///
/// # Errors
/// As [`open`].
pub fn open_from(
    disk: Arc<dyn Disk>,
    dir: &Path,
    identity: &Identity,
    partial: Result<Option<DumpedState>, String>,
) -> Result<OpenLedger, StorageError> {
    let mut repairs = Vec::new();
    make_directories(&*disk, dir, &mut repairs)?;

    let mut current = match Current::load(&*disk, dir)? {
        Some(current) => current,
        None => create_current(&*disk, dir, identity)?,
    };
    if current.ledger_id != identity.ledger_id {
        let what = format!("it belongs to ledger {}, not {}", current.ledger_id, identity.ledger_id);
        return Err(StorageError::corrupt(&dir.join(super::current::CURRENT_FILE), 10, what));
    }

    // `CURRENT` may be only in the page cache, and must be durable before anything relies on it.
    disk.sync_dir(dir).at("flush directory", dir)?;

    let snapshots = Snapshots::load(&*disk, dir)?;
    let (files, notes) = open_notes(&disk, dir, &mut current, &snapshots.sizes(), &mut repairs)?;
    files.set_deleted(current.deleted);
    truncate_files(&*disk, dir, &current)?;

    let state = match partial {
        Ok(Some(partial)) => Some(partial),
        unusable => {
            repairs.extend(unusable.err());
            let full = load_valid_dump(&*disk, dir, (current.ledger_id, current.point.dump), &mut repairs)?;
            current.point.dump = full.as_ref().map(|dumped| dumped.reference);
            full
        }
    };

    let size = state.as_ref().map_or(TreeSize(0), |dumped| dumped.reference.size);
    let cursors = state.as_ref().map(|dumped| dumped.cursors).unwrap_or_default();

    let point = current.point.clone();
    let shared = Shared::new(files, identity.ledger_id, point, snapshots, (notes, repairs));
    let restart_bytes = state.as_ref().map_or(0, |dumped| dumped.reference.bytes).into();
    let shared = Arc::new(Shared { restart_bytes, ..shared });
    // Unreferenced dumps are removed only at the next recovery point, so that a failed start leaves them all.
    shared.find_older_dump()?;

    let checkpoints = Checkpoints::new(Arc::clone(&shared));
    let suite = identity.suite;
    let view = View { shared: Arc::clone(&shared), suite, appended: None };
    let frontier = Frontier::open(suite, Tree::Ledger, size, |level, index| view.node(level, index))?;

    let mut lengths = current.lengths;
    lengths.retain(|file, _| file.is_common());
    let RecoveryPoint { size: replay_size, root: replay_root, .. } = current.point;
    let writer = Writer {
        shared,
        suite,
        frontier,
        cursors,
        record_bytes: record_bytes(&lengths),
        replay_lengths: lengths.iter().map(|(file, length)| (*file, *length)).collect::<HashMap<_, _>>(),
        lengths,
        replay_size,
        replay_root,
        extents: Extents::default(),
        last_stub: None,
        unsynced: 0,
        scratch: Vec::new(),
    };

    Ok(OpenLedger { writer, view, checkpoints, state })
}

fn make_directories(disk: &dyn Disk, dir: &Path, repairs: &mut Vec<String>) -> Result<(), StorageError> {
    for name in directories() {
        let path = dir.join(name);
        repairs.extend(move_aside_non_directory(disk, &path)?);
        disk.create_dir_all(&path).at("create", &path)?;
    }

    // The directories of tree levels are created as the ledger grows.
    let tree = dir.join("tree");
    for level in disk.list(&tree).at("list", &tree)? {
        // Skip files that were already moved aside.
        if !level.is_dir && level.name.parse::<u8>().is_ok() {
            repairs.extend(move_aside_non_directory(disk, &tree.join(level.name))?);
        }
    }

    for path in [dir.join("records"), dir.join("checkpoints"), dir.to_owned()] {
        disk.sync_dir(&path).at("flush directory", &path)?;
    }
    match dir.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => disk.sync_dir(parent).at("flush directory", parent),
        _ => Ok(()),
    }
}

/// Fails if any evidence file exists. Call this when `CURRENT` is missing.
pub(crate) fn check_no_evidence(disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
    list(disk, dir)?.first_key_value().map_or(Ok(()), |(file, _)| {
        let what = format!("it is missing, but {file} exists");
        Err(StorageError::corrupt(&dir.join(super::current::CURRENT_FILE), 0, what))
    })
}

/// Writes the first `CURRENT`, for an empty ledger. From then on its absence is damage.
fn create_current(disk: &dyn Disk, dir: &Path, identity: &Identity) -> Result<Current, StorageError> {
    check_no_evidence(disk, dir)?;
    let current = Current::empty(identity);
    current.store(disk, dir)?;
    Ok(current)
}

/// Truncates every file to its length in the recovery point, except the newest checkpoint segments, which are
/// cut after their last valid frame when read. After a crash in here, the next open truncates again.
fn truncate_files(disk: &dyn Disk, dir: &Path, current: &Current) -> Result<(), StorageError> {
    let found = list(disk, dir)?;
    for (file, synced) in current.lengths.iter().filter(|(file, _)| file.is_common()) {
        let length = found.get(file).copied().unwrap_or(0);
        if length < *synced {
            let what = match found.contains_key(file) {
                true => format!("it has {length} bytes, but {synced} were synced"),
                false => "it is missing".to_owned(),
            };
            return Err(StorageError::corrupt(&file.path(dir), length, what));
        }
    }

    let live = live_segments(&found, &current.lengths);
    for (file, length) in found {
        let path = file.path(dir);
        match (file, current.lengths.get(&file)) {
            (LedgerFile::Checkpoints(Tier::Recent, _), _) if live.contains(&file) => {}
            (_, None) => disk.remove_file(&path).at("remove", &path)?,
            (_, Some(synced)) if length > *synced => {
                let file = disk.open(&path).at("open", &path)?;
                file.set_len(*synced).at("truncate", &path)?;
            }
            _ => {}
        }
    }

    Ok(())
}
