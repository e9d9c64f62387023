//! A disk of real files that can inject failures, and tracks which files a power cut could affect.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug, Formatter};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use muniment_storage::FileDisk;
use muniment_storage::disk::{DirEntry, Disk, DiskFile, DiskLock, FileHandle};
use parking_lot::Mutex;

/// A disk that fails selected calls on request, and counts flushes and reads.
#[derive(Clone, Debug, Default)]
pub(crate) struct FaultyDisk(Arc<Switches>);

#[derive(Debug, Default)]
struct Switches {
    fail_syncs: AtomicU64,
    syncs: AtomicU64,
    fail_writes: AtomicU64,
    available: AtomicU64,
    unsynced: Mutex<BTreeSet<PathBuf>>,
    /// Files that had unflushed bytes when a rename committed them.
    committed_unflushed: Mutex<BTreeSet<PathBuf>>,
    interrupt: Mutex<Option<Interrupt>>,
    /// The number of changes left before the simulated crash, if one is set.
    changes_left: Mutex<Option<u64>>,
    read: Mutex<BTreeMap<PathBuf, u64>>,
}

/// A job to run just before the next write to a file whose path contains the string.
struct Interrupt(&'static str, Box<dyn FnOnce() + Send>);

impl Debug for Interrupt {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

#[derive(Debug)]
struct FaultyFile(FileHandle, PathBuf, Arc<Switches>);

impl FaultyDisk {
    pub(crate) fn fail_syncs(&self, count: u64) {
        self.0.fail_syncs.store(count, Ordering::SeqCst);
    }

    /// Fails the next `count` writes with "no space".
    pub(crate) fn fill(&self, count: u64) {
        self.0.fail_writes.store(count, Ordering::SeqCst);
    }

    pub(crate) fn set_available(&self, bytes: u64) {
        self.0.available.store(bytes, Ordering::SeqCst);
    }

    pub(crate) fn syncs(&self) -> u64 {
        self.0.syncs.load(Ordering::SeqCst)
    }

    /// Runs `job` just before the next write to a file whose path contains `part`.
    pub(crate) fn interrupt(&self, part: &'static str, job: impl FnOnce() + Send + 'static) {
        *self.0.interrupt.lock() = Some(Interrupt(part, Box::new(job)));
    }

    /// Whether the job given to [`Self::interrupt`] has run.
    pub(crate) fn was_interrupted(&self) -> bool {
        self.0.interrupt.lock().is_none()
    }

    /// The files that a rename committed although a power cut could have lost some of their bytes.
    pub(crate) fn committed_unflushed(&self) -> BTreeSet<PathBuf> {
        self.0.committed_unflushed.lock().clone()
    }

    /// Allows this many more changes and fails all later ones, which leaves the files as a crash would.
    pub(crate) fn stop_after(&self, changes: u64) {
        *self.0.changes_left.lock() = Some(changes);
    }

    /// Returns and resets the number of bytes read from each file.
    pub(crate) fn take_read(&self) -> BTreeMap<PathBuf, u64> {
        std::mem::take(&mut *self.0.read.lock())
    }

    fn wrap(&self, path: &Path, file: FileHandle) -> FileHandle {
        Arc::new(FaultyFile(file, path.to_owned(), Arc::clone(&self.0)))
    }
}

impl Switches {
    /// Counts one change, or fails after the simulated crash.
    fn change(&self) -> io::Result<()> {
        match self.changes_left.lock().as_mut() {
            Some(0) => Err(io::Error::other("the machine has stopped")),
            Some(left) => {
                *left -= 1;
                Ok(())
            }
            None => Ok(()),
        }
    }
}

/// Uses up one of the remaining failures, if there is one.
fn take_failure(left: &AtomicU64) -> bool {
    left.try_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1)).is_ok()
}

impl Disk for FaultyDisk {
    fn open(&self, path: &Path) -> io::Result<FileHandle> {
        FileDisk.open(path).map(|file| self.wrap(path, file))
    }

    fn create(&self, path: &Path) -> io::Result<FileHandle> {
        self.0.change()?;
        FileDisk.create(path).map(|file| self.wrap(path, file))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.change()?;
        let unsynced = self.0.unsynced.lock().clone();
        // Renaming to `CURRENT` commits all evidence files. Any other rename commits only its own file.
        let is_committed = |file: &PathBuf| to.ends_with("CURRENT") || file == from;
        self.0.committed_unflushed.lock().extend(unsynced.into_iter().filter(is_committed));
        FileDisk.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.0.change()?;
        FileDisk.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.change()?;
        FileDisk.remove_dir_all(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.change()?;
        FileDisk.create_dir_all(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        FileDisk.list(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        FileDisk.sync_dir(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        FileDisk.lock(path)
    }

    fn available_bytes(&self, _path: &Path) -> io::Result<u64> {
        Ok(self.0.available.load(Ordering::SeqCst))
    }
}

impl DiskFile for FaultyFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        *self.2.read.lock().entry(self.1.clone()).or_default() += buffer.len() as u64;
        self.0.read_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        if take_failure(&self.2.fail_writes) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let is_target = |interrupt: &mut Interrupt| self.1.to_string_lossy().contains(interrupt.0);
        let interrupt = self.2.interrupt.lock().take_if(is_target);
        if let Some(Interrupt(_, job)) = interrupt {
            job();
        }
        self.2.change()?;
        self.2.unsynced.lock().insert(self.1.clone());
        self.0.write_at(bytes, offset)
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        self.0.allocate(length)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.2.change()?;
        self.0.set_len(length)
    }

    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }

    fn sync_data(&self) -> io::Result<()> {
        self.2.syncs.fetch_add(1, Ordering::SeqCst);
        if take_failure(&self.2.fail_syncs) {
            return Err(io::Error::from_raw_os_error(5));
        }
        self.2.unsynced.lock().remove(&self.1);
        self.0.sync_data()
    }
}
