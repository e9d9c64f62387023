//! Small files that are stored with a copy, because a start needs them and no other member has them.
//!
//! Evidence files can be repaired from a peer, but files such as `CURRENT` differ on each member. A checksum
//! detects a changed byte and cannot restore it, so one such byte would permanently disable a member whose
//! evidence is intact. Each of these files is therefore written twice. If one of the two is damaged or lost,
//! the next start uses the other.

use std::path::{Path, PathBuf};

use crate::damaged::{move_aside, new_damage_dir};
use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::replace::{exists, is_dir, read_file, replace_file};

pub(crate) fn copy_of(path: &Path) -> PathBuf {
    path.with_extension("copy")
}

/// Replaces `path` and then its copy. Durable on return; an earlier crash may leave either one unchanged.
pub(crate) fn replace_both(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> Result<(), StorageError> {
    replace_file(disk, path, bytes)?;
    replace_file(disk, &copy_of(path), bytes)
}

/// Removes a file and its copy, if they exist. The directory is not flushed.
pub(crate) fn remove_both(disk: &dyn Disk, path: &Path) -> Result<(), StorageError> {
    // Remove the copy first: if only the copy remained, a start would restore the file.
    for path in [&copy_of(path), path] {
        if exists(disk, path)? {
            disk.remove_file(path).at("remove", path)?;
        }
    }
    Ok(())
}

/// Makes a file and its copy equal again, unless neither is valid. The copy replaces a file that is damaged,
/// missing, or older by `progress`. The old file is then kept in `damaged/`, and a message is returned.
pub(crate) fn restore_from_copy<T: PartialOrd>(
    disk: &dyn Disk,
    data_dir: &Path,
    name: &str,
    progress: impl Fn(&[u8]) -> T,
) -> Result<Option<String>, StorageError> {
    let path = data_dir.join(name);
    let copy = copy_of(&path);
    let (original, second) = (read_valid(disk, &path)?, read_valid(disk, &copy)?);

    // The copy is written last, so no crash leaves it newer than the file.
    let is_older = original
        .as_deref()
        .zip(second.as_deref())
        .is_some_and(|(original, second)| progress(original) < progress(second));

    match (original.filter(|_| !is_older), second) {
        (Some(original), second) => {
            if second.is_none() && is_dir(disk, &copy).unwrap_or(false) {
                let damage_dir = new_damage_dir(disk, data_dir, "a directory stood where a copy belongs\n")?;
                move_aside(disk, &copy, &damage_dir, "copy")?;
            }
            if second.as_ref() != Some(&original) {
                replace_file(disk, &copy, &original)?;
            }
            Ok(None)
        }
        (None, Some(second)) => {
            let is_missing = matches!(exists(disk, &path), Ok(false));
            let what = match is_missing {
                true => "it is missing",
                false if is_older => "it is older than its copy",
                false => "its digest does not match",
            };
            let found = format!("{name}: {what}; restored from its copy");

            let damage_dir = new_damage_dir(disk, data_dir, &found)?;
            move_aside(disk, &path, &damage_dir, name)?;
            replace_file(disk, &path, &second)?;
            Ok(Some(found))
        }
        (None, None) => Ok(None),
    }
}

/// Moves an invalid file and its copy to `damaged/`, and returns a message. Call this after
/// `restore_from_copy`, for files that can be recreated.
pub(crate) fn move_aside_if_damaged(
    disk: &dyn Disk,
    data_dir: &Path,
    name: &str,
) -> Result<Option<String>, StorageError> {
    let path = data_dir.join(name);
    if matches!(exists(disk, &path), Ok(false)) || read_valid(disk, &path)?.is_some() {
        return Ok(None);
    }

    let found = format!("{name}: the digests of both the file and its copy do not match");
    let damage_dir = new_damage_dir(disk, data_dir, &found)?;
    for path in [&copy_of(&path), &path] {
        let name = path.strip_prefix(data_dir).unwrap_or(path).display().to_string();
        move_aside(disk, path, &damage_dir, &name)?;
    }

    Ok(Some(found))
}

pub(crate) fn has_damaged_copy(disk: &dyn Disk, path: &Path) -> Result<bool, StorageError> {
    let copy = copy_of(path);
    Ok(exists(disk, &copy)? && read_valid(disk, &copy)?.is_none())
}

/// Says what is wrong with an optional file, and what the next start will do. `None` if the file is valid, or
/// if it is absent and has no valid copy.
pub(crate) fn describe_damage(disk: &dyn Disk, path: &Path) -> Result<Option<String>, StorageError> {
    if read_valid(disk, path)?.is_some() {
        return Ok(None);
    }

    let is_there = exists(disk, path)?;
    let copy = copy_of(path);
    let found = match (is_there, read_valid(disk, &copy)?.is_some()) {
        (true, true) => format!("its digest does not match{RESTORED_FROM_COPY}"),
        (false, true) => format!("it is missing{RESTORED_FROM_COPY}"),
        (true, false) => {
            "its digest does not match, and it has no valid copy; the next start moves it aside".to_owned()
        }
        (false, false) => return Ok(None),
    };
    Ok(Some(found))
}

/// The end of the finding for a damaged file that has a valid copy.
pub(crate) const RESTORED_FROM_COPY: &str = "; the next start restores it from its copy";

/// A file's bytes, if it is readable and ends with the BLAKE3 digest of the rest, as all these files do.
fn read_valid(disk: &dyn Disk, path: &Path) -> Result<Option<Vec<u8>>, StorageError> {
    let bytes = match read_file(disk, path) {
        Err(error) if error.is_damage() => return Ok(None),
        bytes => bytes?,
    };
    let is_valid = |(content, digest): (&[u8], &[u8; 32])| blake3::hash(content).as_bytes() == digest;
    Ok(bytes.split_last_chunk().is_some_and(is_valid).then_some(bytes))
}
