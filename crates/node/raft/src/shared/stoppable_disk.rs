//! A disk whose reads fail once the node stops.
//!
//! A check of all evidence files takes hours on a large ledger, and a shutdown waits for every worker. A flag
//! in each loop would have to be passed through half of the store. Instead the next read fails, which ends
//! any check as a broken disk would. Writes are not interrupted.

use std::io;
use std::path::Path;
use std::sync::Arc;

use muniment_storage::disk::{DirEntry, Disk, DiskFile, DiskLock, FileHandle};

use crate::lifecycle::Lifecycle;

/// A disk whose files cannot be read once the node has stopped.
#[derive(Clone, Debug)]
pub(crate) struct StoppableDisk {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) lifecycle: Lifecycle,
}

#[derive(Debug)]
struct StoppableFile {
    file: FileHandle,
    lifecycle: Lifecycle,
}

impl StoppableDisk {
    fn wrap(&self, file: FileHandle) -> FileHandle {
        Arc::new(StoppableFile { file, lifecycle: self.lifecycle.clone() })
    }
}

impl Disk for StoppableDisk {
    fn open(&self, path: &Path) -> io::Result<FileHandle> {
        self.disk.open(path).map(|file| self.wrap(file))
    }

    fn create(&self, path: &Path) -> io::Result<FileHandle> {
        self.disk.create(path).map(|file| self.wrap(file))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_dir_all(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.disk.create_dir_all(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.disk.list(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.disk.sync_dir(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        self.disk.lock(path)
    }

    fn available_bytes(&self, path: &Path) -> io::Result<u64> {
        self.disk.available_bytes(path)
    }
}

impl DiskFile for StoppableFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        if self.lifecycle.has_stopped() {
            return Err(io::Error::other("the node has stopped"));
        }
        self.file.read_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_at(bytes, offset)
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        self.file.allocate(length)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.file.set_len(length)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }
}
