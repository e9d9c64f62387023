//! `BACKED_UP`: when a backup from this member last completed, so that a restart does not hide an old one.

use std::path::Path;

use muniment_core::UnixMillis;

use crate::disk::Disk;
use crate::error::StorageError;
use crate::replace::{read_file, replace_file};

const FILE: &str = "BACKED_UP";

/// The recorded time, or `None` if the file is absent or unreadable: it is only a hint, not evidence.
#[must_use]
pub fn read(disk: &dyn Disk, data_dir: &Path) -> Option<UnixMillis> {
    let bytes = read_file(disk, &data_dir.join(FILE)).ok()?;
    str::from_utf8(&bytes).ok()?.strip_suffix('\n')?.parse().ok().map(UnixMillis)
}

/// Records the time. A crash leaves either this time or the one before.
///
/// # Errors
/// If disk I/O fails.
pub fn write(disk: &dyn Disk, data_dir: &Path, time: UnixMillis) -> Result<(), StorageError> {
    replace_file(disk, &data_dir.join(FILE), format!("{}\n", time.0).as_bytes())
}
