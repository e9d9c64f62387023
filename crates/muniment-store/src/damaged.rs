//! `damaged/`: files that were damaged and are out of use, for whoever wants to know why bytes changed.

use std::path::{Path, PathBuf};

use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::replace::{is_dir, replace_file};

/// Name of the directory below the data directory; it has one of its own for each time.
pub(crate) const DAMAGED: &str = "damaged";
/// Where copies of damaged files are fetched to, beside it.
pub(crate) const REPAIR: &str = "ledger.repair";
/// The same once they are checked, while they are put in place.
pub(crate) const PLACING: &str = "ledger.placing";
/// What was found, beside the files that it was found in.
const FINDINGS_FILE: &str = "findings.txt";

/// Makes a directory for damaged files that says what was found in them. Durable on return.
pub(crate) fn new_directory(disk: &dyn Disk, data_dir: &Path, found: &str) -> Result<PathBuf, StorageError> {
    let parent = data_dir.join(DAMAGED);
    let numbered = (1_u32..).map(|number| parent.join(format!("{number:04}")));
    for path in numbered {
        if !is_dir(disk, &path)? {
            disk.create_dir_all(&path).at("create", &path)?;
            disk.sync_dir(&parent).at("flush directory", &parent)?;
            replace_file(disk, &path.join(FINDINGS_FILE), found.as_bytes())?;
            return Ok(path);
        }
    }
    Err(StorageError::refused(format!("{} holds 2^32 directories", parent.display())))
}

/// Renames what stands in the place of a directory and is none; says so.
pub(crate) fn make_way(disk: &dyn Disk, path: &Path) -> Result<Option<String>, StorageError> {
    match disk.list(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotADirectory => {
            let aside = path.with_added_extension("aside");
            disk.rename(path, &aside).at("move aside", path)?;
            Ok(Some(format!("{} was not a directory, and was moved to {}", path.display(), aside.display())))
        }
        // Whoever needs it is told the rest.
        _ => Ok(None),
    }
}

/// Moves a file into one of `damaged`'s directories, under the name that it has below `data_dir`. One that is gone is none to move.
pub(crate) fn move_aside(disk: &dyn Disk, from: &Path, kept: &Path, name: &str) -> Result<(), StorageError> {
    let aside = kept.join(name);
    let parent = aside.parent().unwrap_or(kept);
    disk.create_dir_all(parent).at("create", parent)?;
    match disk.rename(from, &aside) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        moved => moved.at("move aside", from),
    }
}
