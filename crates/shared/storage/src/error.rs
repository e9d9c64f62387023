//! Storage errors.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use muniment_core::LeafIndex;
use thiserror::Error;

/// A disk failure, damaged data or an invalid request.
///
/// After a writer returns [`StorageError::Io`], [`StorageError::Full`] or [`StorageError::Corrupt`], it
/// writes nothing more, and every later call returns the first error.
#[derive(Clone, Debug, Error)]
pub enum StorageError {
    /// A system call failed. A write may be partly done, but none of it was acknowledged.
    #[error("cannot {action} {path}: {error}; stop this node and check the disk", path = path.display())]
    Io {
        /// The failed operation, such as "open".
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The operating system's error.
        error: Arc<io::Error>,
    },
    /// The disk is full. Nothing was acknowledged.
    #[error("no space left to {action} {path}{space_details}; free some space, then restart", path = path.display(), space_details = space_details(*available, *needed))]
    Full {
        /// The failed operation, such as "write".
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// Bytes that were available.
        available: u64,
        /// Bytes needed; 0 if the operating system refused a write, in which case neither figure is known.
        needed: u64,
    },
    /// The bytes on disk differ from what was written. Nothing was truncated or changed.
    #[error("{path} is damaged at byte {offset}: {what}; keep the data directory unchanged for diagnosis",
        path = path.display())]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// Offset of the damaged frame or row, in bytes.
        offset: u64,
        /// What is wrong there.
        what: String,
    },
    /// The leaf is an expired report whose body this node has deleted. This is not damage.
    #[error("leaf {leaf} is an expired report that this node has deleted; an older backup may have it")]
    Pruned {
        /// The leaf. Its stub and its proofs can still be read.
        leaf: LeafIndex,
    },
    /// The caller's request is invalid. Nothing was written.
    #[error("refused: {what}")]
    Refused {
        /// The request, and why it is invalid.
        what: String,
    },
}

/// Formats the available and needed bytes, if they are known.
fn space_details(available: u64, needed: u64) -> String {
    if needed == 0 { String::new() } else { format!(": {available} bytes available, {needed} needed") }
}

impl StorageError {
    pub(crate) fn io(action: &'static str, path: &Path, error: io::Error) -> Self {
        if error.kind() == io::ErrorKind::StorageFull {
            return Self::Full { action, path: path.to_owned(), available: 0, needed: 0 };
        }
        Self::Io { action, path: path.to_owned(), error: Arc::new(error) }
    }

    pub(crate) fn corrupt(path: &Path, offset: u64, what: impl Into<String>) -> Self {
        Self::Corrupt { path: path.to_owned(), offset, what: what.into() }
    }

    /// Whether a file is damaged, missing, on an unreadable sector, or replaced by something that is not a
    /// file. False for errors such as exhausted resources.
    pub(crate) fn is_damage(&self) -> bool {
        /// `EIO`, `ELOOP` and `EUCLEAN`, which have no `ErrorKind`: a bad sector, a loop of symbolic links
        /// and a damaged file system.
        const UNREADABLE: [i32; 3] = [5, 40, 117];

        match self {
            Self::Corrupt { .. } => true,
            Self::Io { action: "open" | "read" | "measure", error, .. } => {
                let is_no_file = matches!(
                    error.kind(),
                    io::ErrorKind::NotFound | io::ErrorKind::IsADirectory | io::ErrorKind::NotADirectory
                );
                is_no_file || error.raw_os_error().is_some_and(|error| UNREADABLE.contains(&error))
            }
            Self::Io { .. } | Self::Full { .. } | Self::Pruned { .. } | Self::Refused { .. } => false,
        }
    }

    pub(crate) fn refused(what: impl Into<String>) -> Self {
        Self::Refused { what: what.into() }
    }
}

/// Adds the operation and the path to an I/O error.
pub(crate) trait At<T> {
    /// `action` is what was being done to `path`.
    fn at(self, action: &'static str, path: &Path) -> Result<T, StorageError>;
}

impl<T> At<T> for io::Result<T> {
    fn at(self, action: &'static str, path: &Path) -> Result<T, StorageError> {
        self.map_err(|error| StorageError::io(action, path, error))
    }
}

/// The first failure of a group of files, which is permanent.
///
/// After a failed `fdatasync` the kernel may drop the pages or mark them clean, so a retry would succeed and
/// prove nothing ("Can applications recover from fsync failures?", ATC '20). Nothing is therefore retried.
#[derive(Clone, Debug, Default)]
pub struct Health(Arc<OnceLock<StorageError>>);

impl Health {
    /// The first failure, if there was one.
    #[must_use]
    pub fn first_failure(&self) -> Option<StorageError> {
        self.0.get().cloned()
    }

    /// Returns the first failure as an error, if there was one.
    pub(crate) fn check(&self) -> Result<(), StorageError> {
        self.first_failure().map_or(Ok(()), Err)
    }

    /// Records a failure unless there is an earlier one, and returns the first.
    pub(crate) fn fail(&self, error: StorageError) -> StorageError {
        self.0.get_or_init(|| error).clone()
    }
}
