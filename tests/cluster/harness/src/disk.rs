//! An in-memory disk that can lose unsynced data in a crash.
//!
//! File contents, lengths and names each have a durable state and a visible state. A crash keeps any subset
//! of the unsynced changes, in any order: writes sector by sector, and each name or length change as a whole.
//! The seed determines the faults and what a crash keeps.

mod content;
mod fault;
mod file;
mod names;

pub use fault::{Fault, Lie, Operation};

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_storage::disk::{DirEntry, Disk, DiskLock, FileHandle};
use parking_lot::Mutex;

use crate::random::Random;
use content::Content;
use file::SimFile;
use names::{Names, Node};

/// A simulated disk; clones are the same disk.
#[derive(Clone, Debug)]
pub struct SimDisk(Arc<Mutex<State>>);

#[derive(Clone, Debug)]
struct State {
    files: BTreeMap<u64, Content>,
    next_file: u64,
    names: Names,
    locks: BTreeSet<PathBuf>,
    /// Counts restarts. Handles from an earlier boot return errors.
    boot: u64,
    operations: u64,
    failures: u64,
    crashed: bool,
    faults: Vec<Fault>,
    lie: Lie,
    /// A crash loses all unsynced data in files below this directory.
    lossy: Option<PathBuf>,
    capacity: u64,
    /// Bytes of all files, as the process sees them.
    used: u64,
}

#[derive(Debug)]
struct SimLock {
    disk: SimDisk,
    path: PathBuf,
    boot: u64,
}

impl DiskLock for SimLock {}

impl Drop for SimLock {
    fn drop(&mut self) {
        let mut state = self.disk.0.lock();
        if state.boot == self.boot {
            state.locks.remove(&self.path);
        }
    }
}

impl Default for SimDisk {
    fn default() -> Self {
        Self::new()
    }
}

impl SimDisk {
    /// An empty disk without faults.
    #[must_use]
    pub fn new() -> Self {
        Self(Arc::new(Mutex::new(State {
            files: BTreeMap::new(),
            next_file: 0,
            names: Names::default(),
            locks: BTreeSet::new(),
            boot: 0,
            operations: 0,
            failures: 0,
            crashed: false,
            faults: Vec::new(),
            lie: Lie::None,
            lossy: None,
            capacity: u64::MAX,
            used: 0,
        })))
    }

    /// Another disk with the present contents, as a volume snapshot. [`Self::restart`] decides which of the
    /// unsynced changes it has.
    #[must_use]
    pub fn snapshot(&self) -> Self {
        Self(Arc::new(Mutex::new(self.0.lock().clone())))
    }

    /// Schedules a fault.
    pub fn inject(&self, fault: Fault) {
        self.0.lock().faults.push(fault);
    }

    /// Cancels the scheduled faults.
    pub fn clear_faults(&self) {
        self.0.lock().faults.clear();
    }

    /// Makes the disk skip a kind of sync from now on.
    pub fn lie(&self, lie: Lie) {
        self.0.lock().lie = lie;
    }

    /// Makes crashes lose all unsynced data below `dir`. This is the mildest crash behaviour, and the only
    /// one that can hide a skipped sync, which a later write that survived could reveal.
    pub fn lose_unsynced_below(&self, dir: &Path) {
        self.0.lock().lossy = Some(dir.to_owned());
    }

    /// Bounds the bytes of all files.
    pub fn set_capacity(&self, bytes: u64) {
        self.0.lock().capacity = bytes;
    }

    /// Limits the free space to `bytes`.
    pub fn leave_room(&self, bytes: u64) {
        let mut state = self.0.lock();
        state.capacity = state.used.saturating_add(bytes);
    }

    /// The number of name changes, writes and syncs so far, across restarts. Reads do not count.
    #[must_use]
    pub fn operations(&self) -> u64 {
        self.0.lock().operations
    }

    /// The number of operations that a [`Fault::Fail`] has failed, across restarts.
    #[must_use]
    pub fn failures(&self) -> u64 {
        self.0.lock().failures
    }

    /// Bytes of all files.
    #[must_use]
    pub fn used_bytes(&self) -> u64 {
        self.0.lock().used
    }

    /// Whether the disk has crashed and not restarted.
    #[must_use]
    pub fn has_crashed(&self) -> bool {
        self.0.lock().crashed
    }

    /// Stops the machine between two operations.
    pub fn crash(&self) {
        self.0.lock().crashed = true;
    }

    /// Restarts after a crash, and cancels scheduled faults. `seed` decides which unsynced changes survive.
    pub fn restart(&self, seed: u64) {
        let mut state = self.0.lock();
        let mut random = Random::new(seed);
        // Vary the share that survives: the extremes find different bugs than the middle does.
        let kept_percent = [0, 15, 50, 85, 100][usize::try_from(random.below(5)).expect("below 5")];
        let lossy = state.lossy.as_ref().map(|dir| state.names.files_below(dir)).unwrap_or_default();
        for (id, content) in &mut state.files {
            content.crash(&mut random, if lossy.contains(id) { 0 } else { kept_percent });
        }
        state.names.crash(&mut random, kept_percent);
        let named = state.names.files();
        state.files.retain(|id, _| named.contains(id));
        state.used = state.files.values().map(|content| content.visible().len() as u64).sum();
        state.locks.clear();
        state.faults.clear();
        state.crashed = false;
        state.boot += 1;
    }

    /// Damages one byte silently, on the medium and in the cache.
    ///
    /// # Errors
    /// `NotFound` if there is no such file, `InvalidInput` if it has no such byte.
    pub fn flip(&self, path: &Path, offset: usize, mask: u8) -> io::Result<()> {
        let mut state = self.0.lock();
        let id = state.names.file(path)?;
        let content = state.files.get_mut(&id).ok_or(io::ErrorKind::NotFound)?;
        if content.flip(offset, mask) { Ok(()) } else { Err(io::ErrorKind::InvalidInput.into()) }
    }

    /// A file's bytes as a process sees them.
    ///
    /// # Errors
    /// `NotFound` if there is no such file.
    pub fn contents(&self, path: &Path) -> io::Result<Vec<u8>> {
        let state = self.0.lock();
        let id = state.names.file(path)?;
        Ok(state.files.get(&id).map(|content| content.visible().to_vec()).unwrap_or_default())
    }

    fn handle(&self, id: u64, boot: u64) -> FileHandle {
        Arc::new(SimFile { disk: self.clone(), id, boot })
    }
}

/// The effect of an operation, after faults are applied.
enum Effect {
    Done,
    /// It takes effect in the cache; then the machine stops.
    Crashes,
    Fails(io::ErrorKind),
}

impl State {
    fn check_running(&self) -> io::Result<()> {
        if self.crashed { Err(stopped()) } else { Ok(()) }
    }

    /// Counts an operation and applies any fault that is due.
    fn effect(&mut self, operation: Operation) -> io::Result<Effect> {
        self.check_running()?;
        self.operations += 1;
        let number = self.operations;
        if self.faults.iter().any(|fault| matches!(fault, Fault::Crash { at } if *at <= number)) {
            self.crashed = true;
            return Ok(Effect::Crashes);
        }
        let due = self.faults.iter().position(
            |fault| matches!(fault, Fault::Fail { at, operation: kind, .. } if *at <= number && *kind == operation),
        );
        match due.map(|position| self.faults.remove(position)) {
            Some(Fault::Fail { error, .. }) => {
                self.failures += 1;
                Ok(Effect::Fails(error))
            }
            _ => Ok(Effect::Done),
        }
    }

    /// Counts and applies a name change. If the machine crashes during it, the change is still pending.
    fn name<T>(&mut self, change: impl FnOnce(&mut Self) -> io::Result<T>) -> io::Result<T> {
        match self.effect(Operation::Name)? {
            Effect::Done => change(self),
            Effect::Fails(error) => Err(error.into()),
            Effect::Crashes => change(self).and_then(|_| Err(stopped())),
        }
    }

    fn content(&mut self, id: u64) -> io::Result<&mut Content> {
        self.files.get_mut(&id).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    /// Counts an operation that changes a file's bytes or length.
    fn write(&mut self, id: u64, change: impl FnOnce(&mut Content)) -> io::Result<()> {
        let effect = self.effect(Operation::Write)?;
        if let Effect::Fails(error) = effect {
            return Err(error.into());
        }
        let content = self.content(id)?;
        let before = content.visible().len() as u64;
        change(content);
        let after = content.visible().len() as u64;
        self.used = self.used + after - before;
        if matches!(effect, Effect::Crashes) { Err(stopped()) } else { Ok(()) }
    }

    fn check_space(&mut self, id: u64, end: u64) -> io::Result<()> {
        let grown = end.saturating_sub(self.content(id)?.visible().len() as u64);
        if grown > 0 && self.used.saturating_add(grown) > self.capacity {
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }
}

fn stopped() -> io::Error {
    io::Error::other("the simulated machine has stopped")
}

impl Disk for SimDisk {
    fn open(&self, path: &Path) -> io::Result<FileHandle> {
        let state = self.0.lock();
        state.check_running()?;
        Ok(self.handle(state.names.file(path)?, state.boot))
    }

    fn create(&self, path: &Path) -> io::Result<FileHandle> {
        let mut state = self.0.lock();
        let boot = state.boot;
        let id = state.name(|state| {
            if let Ok(id) = state.names.file(path) {
                let content = state.content(id)?;
                let emptied = content.visible().len() as u64;
                content.set_len(0);
                state.used -= emptied;
                return Ok(id);
            }
            let id = state.next_file;
            state.names.insert(path, Node::File(id))?;
            state.next_file += 1;
            state.files.insert(id, Content::default());
            Ok(id)
        })?;
        Ok(self.handle(id, boot))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.lock().name(|state| {
            let replaced = state.names.file(to).ok().filter(|_| from != to);
            state.names.rename(from, to)?;

            if let Some(id) = replaced {
                state.used -= state.content(id)?.visible().len() as u64;
            }
            Ok(())
        })
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.0.lock().name(|state| {
            let id = state.names.file(path)?;
            state.names.remove(path);
            state.used -= state.content(id)?.visible().len() as u64;
            Ok(())
        })
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.lock().names.check_dir(path)?;
        // Remove one name at a time, as a file system does, so that a crash can leave any of them. Start with
        // the last.
        for entry in self.list(path)?.into_iter().rev() {
            let path = path.join(entry.name);
            if entry.is_dir { self.remove_dir_all(&path)? } else { self.remove_file(&path)? }
        }
        self.0.lock().name(|state| {
            state.names.remove(path);
            Ok(())
        })
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        let mut state = self.0.lock();
        state.check_running()?;
        let missing: Vec<PathBuf> = state.names.missing_dirs(path);
        for dir in missing {
            state.name(|state| state.names.insert(&dir, Node::Dir))?;
        }
        Ok(())
    }

    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let state = self.0.lock();
        state.check_running()?;
        state.names.list(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let mut state = self.0.lock();
        match state.effect(Operation::SyncDir)? {
            Effect::Done if state.lie == Lie::SkipSyncDir => Ok(()),
            Effect::Done => state.names.sync_dir(path),
            Effect::Fails(error) => Err(error.into()),
            Effect::Crashes => Err(stopped()),
        }
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        let mut state = self.0.lock();
        state.check_running()?;
        // A real lock is held by the operating system, so its file need not be simulated.
        if !state.locks.insert(path.to_owned()) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        let boot = state.boot;
        Ok(Box::new(SimLock { disk: self.clone(), path: path.to_owned(), boot }))
    }

    fn available_bytes(&self, _path: &Path) -> io::Result<u64> {
        let state = self.0.lock();
        state.check_running()?;
        Ok(state.capacity.saturating_sub(state.used))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_a_rename_replaces_gives_its_space_back() {
        let disk = SimDisk::new();
        let temporary = Path::new("/rows.tmp");
        let kept = Path::new("/rows");
        disk.leave_room(250);

        for _ in 0..3 {
            disk.create(temporary).unwrap().write_at(&[1; 100], 0).unwrap();
            disk.rename(temporary, kept).unwrap();
        }

        assert_eq!(disk.available_bytes(kept).unwrap(), 150);
    }

    #[test]
    fn the_removal_of_a_directory_does_not_empty_its_successor() {
        let disk = SimDisk::new();
        let dir = Path::new("/incoming");
        disk.create_dir_all(dir).unwrap();
        disk.remove_dir_all(dir).unwrap();

        disk.create_dir_all(dir).unwrap();
        disk.create(&dir.join("file")).unwrap();
        disk.sync_dir(dir).unwrap();
        disk.sync_dir(Path::new("/")).unwrap();
        disk.restart(1);

        assert_eq!(disk.list(dir).unwrap().len(), 1);
    }
}
