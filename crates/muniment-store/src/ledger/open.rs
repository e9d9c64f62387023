//! Opening the evidence files: cut back to the sync point, ready to replay.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

use muniment_core::tree::Frontier;
use muniment_core::{Tree, TreeSize};

use super::checkpoint_segments::counting;
use super::checkpoints::Checkpoints;
use super::current::{Current, SyncPoint, record_bytes};
use super::cursor::Cursors;
use super::damage::Finding;
use super::derived_point::DerivedPoints;
use super::extents::Extents;
use super::file::{LedgerFile, directories};
use super::files::list;
use super::open_notes::open_notes;
use super::shared::Shared;
use super::thinning::Tier;
use super::view::View;
use super::world_dump::{DumpedWorld, check_dump, older_dump};
use super::writer::Writer;
use crate::damaged::make_way;
use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::identity::Identity;

/// Opened evidence files.
#[derive(Debug)]
pub struct OpenLedger {
    /// Stands at the world dump's size, or at 0 without one.
    pub writer: Writer,
    /// Sees the sync point.
    pub view: View,
    /// Checkpoint notes.
    pub checkpoints: Checkpoints,
    /// The state to start from: apply the entries behind its position. Without one, apply from the first.
    pub world: Option<DumpedWorld>,
}

/// Opens the evidence files in `dir` (`<data>/ledger`), or starts them. What lies beyond the sync point is cut: the
/// Raft log brings it again.
///
/// # Errors
/// [`StorageError::Corrupt`] if `CURRENT` is damaged, or a file that all members have is shorter than it says; else what the disk answers. Of
/// other damage [`View::mended`] tells.
pub fn open(disk: Arc<dyn Disk>, dir: &Path, identity: &Identity) -> Result<OpenLedger, StorageError> {
    let mut mended = Vec::new();
    make_directories(&*disk, dir, &mut mended)?;
    let mut current = match Current::load(&*disk, dir)? {
        Some(current) => current,
        None => begin(&*disk, dir, identity)?,
    };
    if current.ledger_id != identity.ledger_id {
        let what = format!("it belongs to ledger {}, not {}", current.ledger_id, identity.ledger_id);
        return Err(StorageError::corrupt(&dir.join(super::current::CURRENT_FILE), 10, what));
    }
    // Nothing that is not durable may be built upon: `CURRENT` may be in the page cache alone.
    disk.sync_dir(dir).at("flush directory", dir)?;
    let derived_points = DerivedPoints::load(&*disk, dir)?;
    let (files, notes) = open_notes(&disk, dir, &mut current, &derived_points.sizes(), &mut mended)?;
    cut_back(&*disk, dir, &current)?;
    let dump = whole_dump(&*disk, dir, &current, &mut mended)?;
    current.point.dump = dump.as_ref().map(|(_, dumped)| dumped.about);
    let size = current.point.dump.map_or(TreeSize(0), |about| about.size);
    let (cursors, world) = dump.unzip();
    let cursors = cursors.unwrap_or_default();
    let point = current.point.clone();
    let shared = Shared::new(files, identity.ledger_id, point, derived_points, (notes, mended));
    let shared = Arc::new(shared);
    // What nothing names goes with the next sync point: a start that fails leaves all as it was.
    shared.find_older_dump()?;
    let checkpoints = Checkpoints::new(Arc::clone(&shared));
    let suite = identity.suite;
    let view = View { shared: Arc::clone(&shared), suite };
    let frontier = Frontier::open(suite, Tree::Ledger, size, |level, index| view.node(level, index))?;
    let mut lengths = current.lengths;
    lengths.retain(|file, _| file.is_common());
    let SyncPoint { size: held_size, root: held_root, .. } = current.point;
    let writer = Writer {
        shared,
        suite,
        frontier,
        cursors,
        record_bytes: record_bytes(&lengths),
        held: lengths.iter().map(|(file, length)| (*file, *length)).collect::<HashMap<_, _>>(),
        lengths,
        held_size,
        held_root,
        extents: Extents::default(),
        unsynced: 0,
        scratch: Vec::new(),
    };
    Ok(OpenLedger { writer, view, checkpoints, world })
}

fn make_directories(disk: &dyn Disk, dir: &Path, mended: &mut Vec<String>) -> Result<(), StorageError> {
    for name in directories() {
        let path = dir.join(name);
        mended.extend(make_way(disk, &path)?);
        disk.create_dir_all(&path).at("create", &path)?;
    }
    // The levels of the tree come as the ledger grows.
    let tree = dir.join("tree");
    for level in disk.list(&tree).at("list", &tree)? {
        // What was put aside stays.
        if !level.is_dir && level.name.parse::<u8>().is_ok() {
            mended.extend(make_way(disk, &tree.join(level.name))?);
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

/// Insists that there are no evidence files where there is no `CURRENT`.
pub(crate) fn insist_on_current(disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
    list(disk, dir)?.first_key_value().map_or(Ok(()), |(file, _)| {
        let what = format!("it is missing, but {file} exists");
        Err(StorageError::corrupt(&dir.join(super::current::CURRENT_FILE), 0, what))
    })
}

/// The first `CURRENT`, of an empty ledger: from here on its absence is damage.
fn begin(disk: &dyn Disk, dir: &Path, identity: &Identity) -> Result<Current, StorageError> {
    insist_on_current(disk, dir)?;
    let current = Current::empty(identity);
    current.store(disk, dir)?;
    Ok(current)
}

/// The world dump that a sync point names, or an older one if that is damaged: replay leads from there to the same state. Without any it
/// begins with the first entry.
fn whole_dump(
    disk: &dyn Disk,
    dir: &Path,
    current: &Current,
    mended: &mut Vec<String>,
) -> Result<Option<(Cursors, DumpedWorld)>, StorageError> {
    let Some(about) = current.point.dump else { return Ok(None) };
    let error = match check_dump(disk, dir, current.ledger_id, &about) {
        Ok((cursors, world)) => return Ok(Some((cursors, DumpedWorld { about, world }))),
        Err(error) => error,
    };
    let Some(found) = Finding::of_failure(dir, &error) else { return Err(error) };
    let older = older_dump(disk, dir, current.ledger_id, &about)?;
    let instead = older.as_ref().map_or_else(
        || "all entries are replayed".to_owned(),
        |(_, dumped)| format!("entries after {} are replayed", dumped.about.position.log_index),
    );
    mended.push(format!("ledger/{found}; {instead}"));
    Ok(older)
}

/// Cuts every file back to the sync point's length; of the checkpoint segments those made last are cut by their own frames. A crash in here
/// leaves files that the next open cuts again.
fn cut_back(disk: &dyn Disk, dir: &Path, current: &Current) -> Result<(), StorageError> {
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
    let counting = counting(&found, &current.lengths);
    for (file, length) in found {
        let path = file.path(dir);
        match (file, current.lengths.get(&file)) {
            (LedgerFile::Checkpoints(Tier::Made, _), _) if counting.contains(&file) => {}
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
