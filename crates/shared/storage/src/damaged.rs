//! `damaged/`: damaged files that were taken out of use, kept for diagnosis.

use std::path::{Path, PathBuf};

use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::replace::{is_dir, replace_file};

/// The directory's name in the data directory. It has one numbered subdirectory per incident.
pub(crate) const DAMAGED: &str = "damaged";
/// The directory into which a repair fetches copies of damaged files.
pub(crate) const REPAIR: &str = "ledger.repair";
/// The name of that directory once the copies are checked, while they are moved into place.
pub(crate) const PLACING: &str = "ledger.placing";
/// The file that describes the damage, stored next to the damaged files.
const FINDINGS_FILE: &str = "findings.txt";

/// Creates a subdirectory of `damaged/` and writes `findings` to it. Durable on return.
pub(crate) fn new_damage_dir(
    disk: &dyn Disk,
    data_dir: &Path,
    findings: &str,
) -> Result<PathBuf, StorageError> {
    let parent = data_dir.join(DAMAGED);
    let numbered = (1_u32..).map(|number| parent.join(format!("{number:04}")));

    for path in numbered {
        if !is_dir(disk, &path)? {
            disk.create_dir_all(&path).at("create", &path)?;
            disk.sync_dir(&parent).at("flush directory", &parent)?;
            replace_file(disk, &path.join(FINDINGS_FILE), findings.as_bytes())?;
            return Ok(path);
        }
    }

    Err(StorageError::refused(format!("{} holds 2^32 directories", parent.display())))
}

/// Renames `path` if it exists but is not a directory, and returns a message that says so.
pub(crate) fn move_aside_non_directory(disk: &dyn Disk, path: &Path) -> Result<Option<String>, StorageError> {
    match disk.list(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotADirectory => {
            let aside = path.with_added_extension("aside");
            disk.rename(path, &aside).at("move aside", path)?;
            Ok(Some(format!("{} was not a directory, and was moved to {}", path.display(), aside.display())))
        }
        // Any other error is reported when the directory is used.
        _ => Ok(None),
    }
}

/// Moves a file to the relative path `name` in a subdirectory of `damaged/`. A missing file is ignored.
pub(crate) fn move_aside(
    disk: &dyn Disk,
    from: &Path,
    damage_dir: &Path,
    name: &str,
) -> Result<(), StorageError> {
    let aside = damage_dir.join(name);
    let parent = aside.parent().unwrap_or(damage_dir);
    disk.create_dir_all(parent).at("create", parent)?;
    match disk.rename(from, &aside) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        moved => moved.at("move aside", from),
    }
}
