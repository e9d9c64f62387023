//! Operations on whole small files and directories.

use std::path::Path;

use crate::disk::Disk;
use crate::error::{At, StorageError};

/// Atomically replaces `path` with `bytes`. Durable on return. An earlier crash leaves the old file or the
/// new one, and perhaps a `.tmp` file, which the next replacement overwrites.
pub(crate) fn replace_file(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> Result<(), StorageError> {
    let temporary = path.with_extension("tmp");
    let file = disk.create(&temporary).at("create", &temporary)?;
    file.write_at(bytes, 0).at("write", &temporary)?;
    // Flush the content before the rename, so that the name never refers to an empty file.
    file.sync_data().at("flush", &temporary)?;
    disk.rename(&temporary, path).at("replace", path)?;
    let dir = path.parent().unwrap_or_else(|| Path::new("."));
    disk.sync_dir(dir).at("flush directory", dir)
}

/// The size limit of a small file, far above the size of a `CURRENT` of 10^10 leaves.
const SMALL_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Reads a whole small file. A file above the limit is damaged, and reading it could exhaust memory.
pub(crate) fn read_file(disk: &dyn Disk, path: &Path) -> Result<Vec<u8>, StorageError> {
    let bytes = read_up_to(disk, path, SMALL_BYTES_MAX + 1)?;
    if bytes.len() as u64 > SMALL_BYTES_MAX {
        return Err(StorageError::corrupt(path, 0, format!("it has more than {SMALL_BYTES_MAX} bytes")));
    }
    Ok(bytes)
}

/// Reads at most `bytes_max` bytes from the start of a file.
pub(crate) fn read_up_to(disk: &dyn Disk, path: &Path, bytes_max: u64) -> Result<Vec<u8>, StorageError> {
    let file = disk.open(path).at("open", path)?;
    let length = file.len().at("measure", path)?.min(bytes_max);
    let too_long = |_| StorageError::corrupt(path, 0, format!("{length} bytes don't fit memory"));
    let mut bytes = vec![0; usize::try_from(length).map_err(too_long)?];
    file.read_at(&mut bytes, 0).at("read", path)?;
    Ok(bytes)
}

pub(crate) fn exists(disk: &dyn Disk, path: &Path) -> Result<bool, StorageError> {
    match disk.open(path) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(StorageError::io("open", path, error)),
    }
}

/// Creates a directory and up to two missing ancestors, and makes their names durable.
pub(crate) fn create_dirs(disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
    // A directory that exists may have been created just before a crash of the process, so flush in any case.
    const LEVELS_MAX: usize = 3;
    disk.create_dir_all(dir).at("create", dir)?;
    let mut above = dir.ancestors().skip(1).take(LEVELS_MAX).filter(|dir| !dir.as_os_str().is_empty());
    above.try_for_each(|dir| disk.sync_dir(dir).at("flush directory", dir))
}

/// Makes every name below a directory durable.
pub(crate) fn sync_dirs(disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
    for entry in disk.list(dir).at("list", dir)?.into_iter().filter(|entry| entry.is_dir) {
        sync_dirs(disk, &dir.join(entry.name))?;
    }
    disk.sync_dir(dir).at("flush directory", dir)
}

pub(crate) fn is_dir(disk: &dyn Disk, path: &Path) -> Result<bool, StorageError> {
    match disk.list(path) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(StorageError::io("list", path, error)),
    }
}

pub(crate) fn remove_dir(disk: &dyn Disk, path: &Path) -> Result<(), StorageError> {
    match disk.remove_dir_all(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        other => other.at("remove", path),
    }
}
