//! A view of a ledger directory with some files replaced or extended. It previews a repair or a snapshot
//! installation before anything is changed.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::disk::{DirEntry, Disk, DiskFile, DiskLock, FileHandle};

/// A disk that shows replacement files instead of the originals. It is meant for reading: changes pass
/// through to the underlying disk unaltered.
#[derive(Debug)]
pub(crate) struct Overlay {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) dir: PathBuf,
    /// The directory of the replacements, which have the same relative paths.
    pub(crate) replacements: PathBuf,
    /// The relative path of each replaced file, and the offset at which its replacement starts.
    pub(crate) replaced: BTreeMap<PathBuf, u64>,
}

/// The start of one file followed by another file.
#[derive(Debug)]
struct Joined {
    first: FileHandle,
    /// The number of bytes taken from `first`.
    start: u64,
    rest: FileHandle,
}

impl DiskFile for Joined {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let before =
            usize::try_from(self.start.saturating_sub(offset)).unwrap_or(usize::MAX).min(buffer.len());
        let (first, rest) = buffer.split_at_mut(before);
        if !first.is_empty() {
            self.first.read_at(first, offset)?;
        }
        if rest.is_empty() { Ok(()) } else { self.rest.read_at(rest, offset.max(self.start) - self.start) }
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.start + self.rest.len()?)
    }

    fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> {
        Err(read_only_error())
    }

    fn allocate(&self, _: u64) -> io::Result<()> {
        Err(read_only_error())
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        Err(read_only_error())
    }

    fn sync_data(&self) -> io::Result<()> {
        Err(read_only_error())
    }
}

fn read_only_error() -> io::Error {
    io::Error::other("two files that are read as one can't be written")
}

impl Overlay {
    /// A file's replacement, and the offset at which it starts.
    fn replacement(&self, path: &Path) -> Option<(PathBuf, u64)> {
        let name = path.strip_prefix(&self.dir).ok()?;
        self.replaced.get(name).map(|start| (self.replacements.join(name), *start))
    }
}

impl Disk for Overlay {
    fn open(&self, path: &Path) -> io::Result<FileHandle> {
        match self.replacement(path) {
            None => self.disk.open(path),
            Some((replacement, 0)) => self.disk.open(&replacement),
            Some((rest, start)) => {
                let (first, rest) = (self.disk.open(path)?, self.disk.open(&rest)?);
                Ok(Arc::new(Joined { first, start, rest }))
            }
        }
    }

    fn create(&self, path: &Path) -> io::Result<FileHandle> {
        self.disk.create(path)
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

    /// Also lists replacements of missing files.
    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let mut entries: BTreeSet<DirEntry> = match self.disk.list(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => BTreeSet::new(),
            entries => entries?.into_iter().collect(),
        };
        for name in self.replaced.keys() {
            let Ok(below) = self.dir.join(name).strip_prefix(path).map(Path::to_owned) else { continue };
            let mut parts = below.components();
            if let Some(name) = parts.next().and_then(|name| name.as_os_str().to_str()) {
                entries.insert(DirEntry { name: name.to_owned(), is_dir: parts.next().is_some() });
            }
        }
        Ok(entries.into_iter().collect())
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
