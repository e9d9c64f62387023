//! The check for free space.

use std::path::Path;

use crate::disk::Disk;
use crate::error::{At, StorageError};

/// The bytes that a node keeps free in addition to its preallocated segments. They suffice to apply, flush
/// and finish the work in progress once new submissions are refused.
pub const RESERVE_BYTES: u64 = 32 * 1024 * 1024;

/// Checks that `bytes` fit below `path` in addition to the reserve.
///
/// # Errors
/// [`StorageError::Full`] with the available and the needed bytes.
pub fn ensure_space(disk: &dyn Disk, path: &Path, bytes: u64) -> Result<(), StorageError> {
    let available = disk.available_bytes(path).at("get the free space of", path)?;
    let needed = RESERVE_BYTES.saturating_add(bytes);
    if available < needed {
        return Err(StorageError::Full {
            action: "accept more data in",
            path: path.to_owned(),
            available,
            needed,
        });
    }
    Ok(())
}
