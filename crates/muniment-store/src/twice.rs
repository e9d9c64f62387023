//! The small files that a start can't do without, and that no other member has: each of them lies there twice.
//!
//! Evidence files are the same on all members, who mend each other's. `CURRENT` and its like differ on each: a checksum tells that a
//! byte of them changed, and does not bring it back. One such byte kept a member away for good, with all of its evidence whole. So
//! each of these files is written once more beside itself, and where one of the two is damaged or lost, the next start takes the other.

use std::path::{Path, PathBuf};

use crate::damaged::{move_aside, new_directory};
use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::replace::{exists, is_dir, read_file, replace_file};

/// Where the second one of a file lies.
pub(crate) fn copy_of(path: &Path) -> PathBuf {
    path.with_extension("copy")
}

/// Puts `bytes` in the place of `path` and of its copy. Durable on return; a crash before leaves either as it was.
pub(crate) fn replace_both(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> Result<(), StorageError> {
    replace_file(disk, path, bytes)?;
    replace_file(disk, &copy_of(path), bytes)
}

/// Removes a file and its copy, if they are there. Not synced.
pub(crate) fn remove_both(disk: &dyn Disk, path: &Path) -> Result<(), StorageError> {
    // The copy first: alone it would bring the file back.
    for path in [&copy_of(path), path] {
        if exists(disk, path)? {
            disk.remove_file(path).at("remove", path)?;
        }
    }
    Ok(())
}

/// Puts a file's copy in its place if the file is damaged, lost, or of an earlier time by `age`, and makes them the same again; the damaged
/// one is kept. Says what was wrong. Where neither holds, both stay as they are.
pub(crate) fn mend<T: PartialOrd>(
    disk: &dyn Disk,
    data_dir: &Path,
    name: &str,
    age: impl Fn(&[u8]) -> T,
) -> Result<Option<String>, StorageError> {
    let path = data_dir.join(name);
    let copy = copy_of(&path);
    let (own, second) = (whole(disk, &path)?, whole(disk, &copy)?);
    // The copy is written last: no crash leaves a newer one.
    let is_older = own.as_deref().zip(second.as_deref()).is_some_and(|(own, second)| age(own) < age(second));
    match (own.filter(|_| !is_older), second) {
        (Some(own), second) => {
            if second.is_none() && is_dir(disk, &copy).unwrap_or(false) {
                let kept = new_directory(disk, data_dir, "a directory stood where a copy belongs\n")?;
                move_aside(disk, &copy, &kept, "copy")?;
            }
            if second.as_ref() != Some(&own) {
                replace_file(disk, &copy, &own)?;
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
            let kept = new_directory(disk, data_dir, &found)?;
            move_aside(disk, &path, &kept, name)?;
            replace_file(disk, &path, &second)?;
            Ok(Some(found))
        }
        (None, None) => Ok(None),
    }
}

/// Puts a file aside that does not hold, nor does its copy: for what can be made again. Says so.
pub(crate) fn give_up(disk: &dyn Disk, data_dir: &Path, name: &str) -> Result<Option<String>, StorageError> {
    let path = data_dir.join(name);
    if matches!(exists(disk, &path), Ok(false)) || whole(disk, &path)?.is_some() {
        return Ok(None);
    }
    let found = format!("{name}: the digests of both the file and its copy do not match");
    let kept = new_directory(disk, data_dir, &found)?;
    for path in [&copy_of(&path), &path] {
        let name = path.strip_prefix(data_dir).unwrap_or(path).display().to_string();
        move_aside(disk, path, &kept, &name)?;
    }
    Ok(Some(found))
}

/// Whether a file's copy is there and does not hold.
pub(crate) fn has_damaged_copy(disk: &dyn Disk, path: &Path) -> Result<bool, StorageError> {
    let copy = copy_of(path);
    Ok(exists(disk, &copy)? && whole(disk, &copy)?.is_none())
}

/// What is wrong with a file that need not be there, and what the next start does. `None` where it holds, and where nothing is left of it
/// but a copy that does not.
pub(crate) fn fault_of(disk: &dyn Disk, path: &Path) -> Result<Option<String>, StorageError> {
    if whole(disk, path)?.is_some() {
        return Ok(None);
    }
    let (is_there, copy) = (exists(disk, path)?, copy_of(path));
    let found = match (is_there, whole(disk, &copy)?.is_some()) {
        (true, true) => format!("its digest does not match{COPY_INSTEAD}"),
        (false, true) => format!("it is missing{COPY_INSTEAD}"),
        (true, false) => {
            "its digest does not match, and it has no valid copy; the next start moves it aside".to_owned()
        }
        (false, false) => return Ok(None),
    };
    Ok(Some(found))
}

/// What becomes of a damaged file that has a copy.
pub(crate) const COPY_INSTEAD: &str = "; the next start restores it from its copy";

/// A file's bytes if it is there, can be read, and ends in the BLAKE3 of all before, as each of these files does.
fn whole(disk: &dyn Disk, path: &Path) -> Result<Option<Vec<u8>>, StorageError> {
    let bytes = match read_file(disk, path) {
        Err(error) if error.is_of_content() => return Ok(None),
        bytes => bytes?,
    };
    let holds = |(content, digest): (&[u8], &[u8; 32])| blake3::hash(content).as_bytes() == digest;
    Ok(bytes.split_last_chunk().is_some_and(holds).then_some(bytes))
}
