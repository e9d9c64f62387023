//! Opening the checkpoint notes, of which no other member has the files: a damaged segment is given up from its damage on.
//!
//! That costs no evidence. Notes are signed by others too, who keep their own; a larger tree's note covers all that a lost one did; and the
//! next one is made with the next record.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use muniment_core::TreeSize;

use super::checkpoint_notes::CheckpointNotes;
use super::checkpoint_segments::counting;
use super::current::Current;
use super::damage::Finding;
use super::file::LedgerFile;
use super::files::{Files, list};
use crate::damaged::{move_aside, new_directory};
use crate::disk::Disk;
use crate::error::StorageError;
use crate::replace::{read_up_to, replace_file};
use crate::segment::SEGMENT_HEADER;

/// Reads the notes of the segments that count. What is damaged is kept in `damaged/`, and `current` names it no longer; `mended` gets a sentence
/// for each.
pub(super) fn open_notes(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    current: &mut Current,
    derived: &[TreeSize],
    mended: &mut Vec<String>,
) -> Result<(Files, CheckpointNotes), StorageError> {
    let before = current.lengths.clone();
    let mut found = list(&**disk, dir)?;
    for (file, synced) in &before {
        let length = found.get(file).copied().unwrap_or(0);
        if !file.is_common() && length < *synced {
            mended.push(format!("ledger/{file}: it has {length} of {synced} bytes; {GIVEN_UP}"));
            name(&mut current.lengths, *file, length);
        }
    }
    loop {
        // Open handles lead to files that were moved aside: each attempt has its own.
        let files = Files::new(Arc::clone(disk), dir);
        let counting = counting(&found, &current.lengths);
        let error = match CheckpointNotes::open(&files, &counting, &current.lengths, derived) {
            Ok(notes) => {
                if current.lengths != before {
                    current.store(&**disk, dir)?;
                }
                return Ok((files, notes));
            }
            Err(error) => error,
        };
        let damage = Finding::of_failure(dir, &error);
        let Some((file, damage)) = damage.and_then(|found| Some((LedgerFile::parse(&found.file)?, found)))
        else {
            return Err(error);
        };
        let length = give_up(&**disk, dir, file, &damage)?;
        name(&mut found, file, length);
        name(&mut current.lengths, file, length);
        mended.push(format!("ledger/{damage}; {GIVEN_UP}"));
    }
}

/// What becomes of notes behind damage.
const GIVEN_UP: &str = "later checkpoints are dropped; the other members keep theirs";

/// Moves a segment aside, and puts what lies before its damage in its place. Answers the bytes that are left.
fn give_up(disk: &dyn Disk, dir: &Path, file: LedgerFile, damage: &Finding) -> Result<u64, StorageError> {
    let path = file.path(dir);
    let whole = damage.offset;
    let kept = if whole > SEGMENT_HEADER as u64 { read_up_to(disk, &path, whole)? } else { Vec::new() };
    let aside = new_directory(disk, dir.parent().unwrap_or(dir), &format!("{damage}\n"))?;
    move_aside(disk, &path, &aside, &file.relative())?;
    if !kept.is_empty() {
        replace_file(disk, &path, &kept)?;
    }
    Ok(kept.len() as u64)
}

/// Names a file with its bytes, or no longer if there are none.
fn name(files: &mut BTreeMap<LedgerFile, u64>, file: LedgerFile, length: u64) {
    if length == 0 {
        files.remove(&file);
    } else {
        files.insert(file, length);
    }
}
