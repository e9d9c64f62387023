//! The operating system's files, opened for reading only: a backup may lie on a read-only mount.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Arc;

use crate::disk::{DirEntry, Disk, DiskLock, FileHandle};
use crate::file_disk::{FileDisk, OpenFile};

/// A [`FileDisk`] that refuses every change.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadOnlyDisk;

fn refuse<T>() -> io::Result<T> {
    Err(io::ErrorKind::ReadOnlyFilesystem.into())
}

impl Disk for ReadOnlyDisk {
    fn open(&self, path: &Path) -> io::Result<FileHandle> {
        Ok(Arc::new(OpenFile(File::open(path)?)))
    }

    fn create(&self, _: &Path) -> io::Result<FileHandle> {
        refuse()
    }

    fn rename(&self, _: &Path, _: &Path) -> io::Result<()> {
        refuse()
    }

    fn remove_file(&self, _: &Path) -> io::Result<()> {
        refuse()
    }

    fn remove_dir_all(&self, _: &Path) -> io::Result<()> {
        refuse()
    }

    fn create_dir_all(&self, _: &Path) -> io::Result<()> {
        refuse()
    }

    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        FileDisk.list(path)
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        refuse()
    }

    fn lock(&self, _: &Path) -> io::Result<Box<dyn DiskLock>> {
        refuse()
    }

    fn available_bytes(&self, _: &Path) -> io::Result<u64> {
        Ok(0)
    }
}
