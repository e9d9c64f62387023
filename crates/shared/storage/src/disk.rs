//! The interface for all disk access, so that the simulation can tear, lose, delay and damage writes.

use std::fmt::Debug;
use std::io;
use std::path::Path;
use std::sync::Arc;

/// An open file, shared by the writer and its readers.
pub type FileHandle = Arc<dyn DiskFile>;

/// The file system operations that the store needs. Paths are absolute or relative to the working directory.
///
/// Durability is as in POSIX: a file's bytes and length are durable after [`DiskFile::sync_data`], and its
/// directory entry after [`Disk::sync_dir`]. An earlier crash may keep any part of them, in any order.
pub trait Disk: Debug + Send + Sync + 'static {
    /// Opens an existing file for reading and writing.
    ///
    /// # Errors
    /// `NotFound` if it does not exist, or another I/O error.
    fn open(&self, path: &Path) -> io::Result<FileHandle>;

    /// Creates an empty file, or truncates an existing one.
    ///
    /// # Errors
    /// Any I/O error.
    fn create(&self, path: &Path) -> io::Result<FileHandle>;

    /// Renames a file or directory, replacing any file that has the new name.
    ///
    /// # Errors
    /// Any I/O error.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file.
    ///
    /// # Errors
    /// `NotFound` if it does not exist, or another I/O error.
    fn remove_file(&self, path: &Path) -> io::Result<()>;

    /// Removes a directory and its contents.
    ///
    /// # Errors
    /// `NotFound` if it does not exist, or another I/O error.
    fn remove_dir_all(&self, path: &Path) -> io::Result<()>;

    /// Creates a directory and its missing ancestors.
    ///
    /// # Errors
    /// Any I/O error.
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;

    /// Lists a directory, sorted by name.
    ///
    /// # Errors
    /// `NotFound` if it does not exist, or another I/O error.
    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>>;

    /// Makes a directory's entries durable.
    ///
    /// # Errors
    /// Any I/O error. The call must not be retried.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;

    /// Locks a file exclusively until the guard is dropped. Creates the file if needed.
    ///
    /// # Errors
    /// `WouldBlock` if another process or guard holds the lock, or another I/O error.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>>;

    /// The number of bytes that this process can still write below `path`.
    ///
    /// # Errors
    /// Any I/O error.
    fn available_bytes(&self, path: &Path) -> io::Result<u64>;
}

/// An open file. Access is positional only, so that readers and the writer can share it.
pub trait DiskFile: Debug + Send + Sync {
    /// Fills `buffer` from `offset`.
    ///
    /// # Errors
    /// `UnexpectedEof` if the file is too short, or another I/O error.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;

    /// Writes all of `bytes` at `offset`, growing the file if needed.
    ///
    /// # Errors
    /// Any I/O error. Some bytes may have been written.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;

    /// Grows the file to `length` with allocated, zero-filled blocks. Never shrinks it.
    ///
    /// # Errors
    /// Any I/O error. The file then keeps its length and takes no more space.
    fn allocate(&self, length: u64) -> io::Result<()>;

    /// Truncates or grows the file.
    ///
    /// # Errors
    /// Any I/O error.
    fn set_len(&self, length: u64) -> io::Result<()>;

    /// The length in bytes.
    ///
    /// # Errors
    /// Any I/O error.
    fn len(&self) -> io::Result<u64>;

    /// Whether the length is 0.
    ///
    /// # Errors
    /// Any I/O error.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Makes the bytes and the length durable (`fdatasync`).
    ///
    /// # Errors
    /// Any I/O error. The call must not be retried.
    fn sync_data(&self) -> io::Result<()>;
}

/// Holds an exclusive lock until dropped.
pub trait DiskLock: Debug + Send + Sync {}

/// One name in a directory.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DirEntry {
    /// The name, without the directory.
    pub name: String,
    /// Whether it is a directory.
    pub is_dir: bool,
}
