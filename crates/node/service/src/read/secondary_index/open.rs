//! Opens the secondary index's directory. Removes files left by a crash, and moves a doubtful index aside.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use muniment_core::tree::TreeAt;
use muniment_core::{LeafIndex, Tree, TreeSize};
use muniment_raft::LedgerView;

use super::Shared;
use super::contents::Contents;
use super::counts::Counts;
use super::database::{Database, DatabaseError};
use super::generations;
use super::keys::Keys;
use super::rows::digest_key;
use super::span::Layout;
use super::spans::Spans;
use super::watermark::Watermark;

/// The format of the rows. A database in any other format is rebuilt.
const FORMAT: &[u8] = b"muniment/lookup/3";

/// The marker file, next to the directory, that requests a rebuild.
fn suspect_file(dir: &Path) -> PathBuf {
    beside(dir, ".suspect")
}

/// Makes the next start rebuild the index.
pub(super) fn mark_suspect(dir: &Path, why: &str) {
    if let Err(error) = std::fs::write(suspect_file(dir), why) {
        tracing::error!(%error, "cannot mark the secondary index for a rebuild");
    }
}

/// Why the index is marked for a rebuild, if it is.
pub(super) fn suspicion(dir: &Path) -> Option<String> {
    std::fs::read_to_string(suspect_file(dir)).ok()
}

/// Deletes a failed index. The rename leaves no half-deleted database after a crash.
pub(super) fn discard(dir: &Path, why: &str) -> io::Result<()> {
    move_aside(dir, why)?;
    remove_aside(dir)
}

fn beside(dir: &Path, suffix: &str) -> PathBuf {
    let mut name = dir.file_name().map_or_else(|| OsString::from("lookup"), OsString::from);
    name.push(suffix);
    dir.with_file_name(name)
}

/// Opens the index and checks it against the ledger. If there is any doubt, starts an empty one.
/// The counts are those at its size.
pub(super) fn open(dir: &Path, shared: &Shared, view: &LedgerView) -> Result<(Contents, Counts), String> {
    // Delete a directory that an earlier start moved aside, or it would use space permanently.
    remove_aside(dir).map_err(|error| error.to_string())?;
    let suspect = suspect_file(dir);
    if suspect.exists() {
        move_aside(dir, "it was marked for a rebuild").map_err(|error| error.to_string())?;
        std::fs::remove_file(&suspect).map_err(|error| error.to_string())?;
    }

    let newest = view.files.kept_from();
    let oldest = generations::oldest(dir).map_err(|error| error.to_string())?.unwrap_or(newest);
    open_generation(dir, oldest, shared, view).or_else(|doubt| {
        move_aside(dir, &doubt).map_err(|error| error.to_string())?;
        open_generation(dir, newest, shared, view)
    })
}

/// Opens or creates one database, and checks it against the ledger.
pub(super) fn open_generation(
    root: &Path,
    generation: LeafIndex,
    shared: &Shared,
    view: &LedgerView,
) -> Result<(Contents, Counts), String> {
    let dir = generations::dir_of(root, generation);
    remove_partial_snapshots(&dir).map_err(|error| error.to_string())?;

    try_open(&dir, generation, shared, view).map_err(|error| error.to_string())
}

/// Removes all other databases, even one that was moved aside. They may have terms of deleted reports.
pub(super) fn remove_others(root: &Path, kept: &[LeafIndex]) -> io::Result<()> {
    remove_aside(root)?;
    generations::keep_only(root, kept)
}

fn try_open(
    dir: &Path,
    generation: LeafIndex,
    shared: &Shared,
    view: &LedgerView,
) -> Result<(Contents, Counts), DatabaseError> {
    let database = Database::open(dir, &shared.observers)?;
    claim(&database, shared)?;

    let watermark = Watermark::newest(&database, view.size)?;
    let size = watermark.as_ref().map_or(TreeSize(0), |watermark| watermark.size);
    let complete_from = u64::from_be_bytes(first_value(&database, "complete-from", size.0.to_be_bytes())?);

    let mut secret = [0; 16];
    getrandom::fill(&mut secret)
        .map_err(|error| database.fail(&format!("cannot generate a secret: {error}")))?;
    let keys = Keys { secret: first_value(&database, "secret", secret)? };

    let spans = Spans::new(database, shared.layout, keys, generation, complete_from);
    if let Some(watermark) = &watermark {
        check_against_ledger(&spans, watermark, view)?;
    }

    spans.survey(&view.files, view.size.0);
    let unbuilt = spans.unbuilt().len();
    if unbuilt > 0 {
        tracing::info!(spans = unbuilt, "indexing in the background; searches are slower meanwhile");
    }

    let counts = watermark.map(|watermark| watermark.counts).unwrap_or_default();
    Ok((Contents::new(spans, size, view.size), counts))
}

/// Checks that the database belongs to this ledger, or makes an empty one belong to it.
fn claim(database: &Database, shared: &Shared) -> Result<(), DatabaseError> {
    let mut about = [FORMAT, &shared.ledger_id.0].concat();
    if shared.layout != Layout::STANDARD {
        about.extend(shared.layout.block_leaves().to_be_bytes());
    }

    let has_rows = database.read(|db| Ok(db.tree_names().len() > 1))?;
    match database.read(|db| db.get("about"))? {
        Some(found) if found == about => Ok(()),
        Some(_) => Err(database.fail("it belongs to another ledger or format")),
        None if has_rows => Err(database.fail("it has rows but no ledger ID")),
        None => {
            database.write(|db| db.insert("about", about))?;
            database.flush()
        }
    }
}

/// Stores a value unless an earlier opening has. Returns the one that is stored.
fn first_value<const N: usize>(
    database: &Database,
    name: &str,
    value: [u8; N],
) -> Result<[u8; N], DatabaseError> {
    let stored = database.read(|db| db.get(name))?;
    if let Some(earlier) = stored.and_then(|bytes| bytes.first_chunk().copied()) {
        return Ok(earlier);
    }

    database.write(|db| db.insert(name, &value[..]))?;
    Ok(value)
}

/// sled may open an empty or outdated database without an error.
fn check_against_ledger(
    spans: &Spans,
    watermark: &Watermark,
    view: &LedgerView,
) -> Result<(), DatabaseError> {
    let size = watermark.size;
    let tree = TreeAt { suite: view.state.suite(), tree: Tree::Ledger, size };
    let ends_a_block = spans.layout.block_of(size.0).first == size.0;
    if !ends_a_block || tree.root(&view.files).ok() != Some(watermark.root) {
        return Err(spans.database.fail("its watermark does not match the ledger"));
    }

    for leaf in [0, size.0 / 2, size.0 - 1].map(LeafIndex) {
        let Ok(location) = view.files.leaf_address(leaf) else { continue };
        let rows = spans.rows(spans.layout.block_of(leaf.0));
        if !rows.leaves_of(&digest_key(&location.record_digest))?.contains(&leaf) {
            return Err(spans.database.fail("a row below its watermark is missing"));
        }
    }
    Ok(())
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
