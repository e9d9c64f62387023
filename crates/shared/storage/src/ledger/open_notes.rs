//! Opens the checkpoint notes. No peer has these files, so a segment is dropped from any damage onwards.
//!
//! That loses no evidence. The other signers keep their own notes, a larger tree's note covers everything
//! that a lost one did, and the next record leads to a new note.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use muniment_core::TreeSize;

use super::checkpoint_notes::CheckpointNotes;
use super::checkpoint_segments::live_segments;
use super::current::Current;
use super::damage::Finding;
use super::file::LedgerFile;
use super::files::{Files, list};
use crate::damaged::{move_aside, new_damage_dir};
use crate::disk::Disk;
use crate::error::StorageError;
use crate::replace::{read_up_to, replace_file};
use crate::segment::SEGMENT_HEADER;

/// Reads the notes of the live segments. A damaged segment is kept in `damaged/`, its damaged part is removed
/// from `current`, and a message is added to `repairs`.
pub(super) fn open_notes(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    current: &mut Current,
    snapshots: &[TreeSize],
    repairs: &mut Vec<String>,
) -> Result<(Files, CheckpointNotes), StorageError> {
    let before = current.lengths.clone();
    let mut found = list(&**disk, dir)?;
    for (file, synced) in &before {
        let length = found.get(file).copied().unwrap_or(0);
        if !file.is_common() && length < *synced {
            repairs.push(format!("ledger/{file}: it has {length} of {synced} bytes; {DROPPED}"));
            set_length(&mut current.lengths, *file, length);
        }
    }

    loop {
        // Use new handles for each attempt, because old ones would refer to files that were moved aside.
        let files = Files::new(Arc::clone(disk), dir);
        let live = live_segments(&found, &current.lengths);
        let error = match CheckpointNotes::open(&files, &live, &current.lengths, snapshots) {
            Ok(notes) => {
                if current.lengths != before {
                    current.store(&**disk, dir)?;
                }
                return Ok((files, notes));
            }
            Err(error) => error,
        };

        let damage = Finding::from_error(dir, &error);
        let Some((file, damage)) = damage.and_then(|found| Some((LedgerFile::parse(&found.file)?, found)))
        else {
            return Err(error);
        };

        let length = drop_damaged_tail(&**disk, dir, file, &damage)?;
        set_length(&mut found, file, length);
        set_length(&mut current.lengths, file, length);
        repairs.push(format!("ledger/{damage}; {DROPPED}"));
    }
}

/// The end of the message about a damaged segment.
const DROPPED: &str = "later checkpoints are dropped; the other members keep theirs";

/// Moves a segment aside and replaces it with the part before the damage. Returns that part's length.
fn drop_damaged_tail(
    disk: &dyn Disk,
    dir: &Path,
    file: LedgerFile,
    damage: &Finding,
) -> Result<u64, StorageError> {
    let path = file.path(dir);
    let valid_end = damage.offset;
    let kept =
        if valid_end > SEGMENT_HEADER as u64 { read_up_to(disk, &path, valid_end)? } else { Vec::new() };

    let aside = new_damage_dir(disk, dir.parent().unwrap_or(dir), &format!("{damage}\n"))?;
    move_aside(disk, &path, &aside, &file.relative())?;
    if !kept.is_empty() {
        replace_file(disk, &path, &kept)?;
    }

    Ok(kept.len() as u64)
}

/// Sets a file's length, or removes its entry if the length is 0.
fn set_length(files: &mut BTreeMap<LedgerFile, u64>, file: LedgerFile, length: u64) {
    if length == 0 {
        files.remove(&file);
    } else {
        files.insert(file, length);
    }
}
