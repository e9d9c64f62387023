//! Open handles of the evidence files, and which of them still have to be synced.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use super::damage::{Damage, Finding};
use super::file::{LedgerFile, directories};
use super::lock::lock;
use crate::disk::{Disk, FileHandle};
use crate::error::{At, Health, StorageError};

/// Handles kept open; when there are more, all are let go and opened again as needed.
const HANDLES_MAX: usize = 512;

/// The files of one ledger directory, shared by writer, views and jobs.
#[derive(Debug)]
pub(crate) struct Files {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) dir: PathBuf,
    pub(crate) health: Health,
    /// What is not read until it is repaired.
    pub(crate) damage: Damage,
    handles: Mutex<HashMap<LedgerFile, FileHandle>>,
    dirty: Mutex<Dirty>,
    /// Held while dirty files are being synced: who comes second must not believe them clean yet.
    syncing: Mutex<()>,
}

#[derive(Debug, Default)]
struct Dirty {
    files: BTreeSet<LedgerFile>,
    dirs: BTreeSet<PathBuf>,
}

impl Files {
    pub(crate) fn new(disk: Arc<dyn Disk>, dir: &Path) -> Self {
        Self {
            disk,
            dir: dir.to_owned(),
            health: Health::default(),
            damage: Damage::default(),
            handles: Mutex::default(),
            dirty: Mutex::default(),
            syncing: Mutex::default(),
        }
    }

    pub(crate) fn path(&self, file: LedgerFile) -> PathBuf {
        file.path(&self.dir)
    }

    /// Opens an existing file.
    pub(crate) fn open(&self, file: LedgerFile) -> Result<FileHandle, StorageError> {
        if let Some(handle) = lock(&self.handles).get(&file) {
            return Ok(Arc::clone(handle));
        }
        let handle = self.disk.open(&self.path(file)).map_err(|error| self.failed("open", file, error))?;
        self.remember(file, &handle);
        Ok(handle)
    }

    fn create(&self, file: LedgerFile) -> Result<FileHandle, StorageError> {
        let path = self.path(file);
        let dir = path.parent().unwrap_or(&self.dir).to_owned();
        if let LedgerFile::Tree(_, 0) = file {
            self.disk.create_dir_all(&dir).at("create", &dir)?;
            lock(&self.dirty).dirs.insert(self.dir.join("tree"));
        }
        let handle = self.disk.create(&path).at("create", &path)?;
        lock(&self.dirty).dirs.insert(dir);
        self.remember(file, &handle);
        Ok(handle)
    }

    /// Writes at the end of a file; one that starts at 0 is made.
    pub(crate) fn append(&self, file: LedgerFile, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        let handle = if offset == 0 { self.create(file)? } else { self.open(file)? };
        handle.write_at(bytes, offset).map_err(|error| self.failed("write", file, error))?;
        // Dirty only now: a job that syncs in between would call clean what it has not seen.
        lock(&self.dirty).files.insert(file);
        Ok(())
    }

    pub(crate) fn read(&self, file: LedgerFile, offset: u64, buffer: &mut [u8]) -> Result<(), StorageError> {
        if self.damage.is_known() {
            self.damage.insist_on_sound(&self.dir, &file.relative(), offset, buffer.len() as u64)?;
        }
        let handle = self.open(file)?;
        handle.read_at(buffer, offset).map_err(|error| match error.kind() {
            std::io::ErrorKind::UnexpectedEof => {
                StorageError::corrupt(&self.path(file), offset, "the file ends before this row or frame")
            }
            _ => self.failed("read", file, error),
        })
    }

    /// A path is put together only for an error: reads and writes are many.
    fn failed(&self, action: &'static str, file: LedgerFile, error: std::io::Error) -> StorageError {
        StorageError::io(action, &self.path(file), error)
    }

    /// Syncs every dirty file and directory. On return all that was written before the call is durable; a crash
    /// before leaves any part of it, which the next open cuts back to `CURRENT`.
    pub(crate) fn sync(&self) -> Result<(), StorageError> {
        let _guard = lock(&self.syncing);
        self.health.check()?;
        let dirty = std::mem::take(&mut *lock(&self.dirty));
        let result = self.sync_all(&dirty);
        result.map_err(|error| self.health.fail(error))
    }

    fn sync_all(&self, dirty: &Dirty) -> Result<(), StorageError> {
        for file in &dirty.files {
            self.open(*file)?.sync_data().map_err(|error| self.failed("flush", *file, error))?;
        }
        for dir in &dirty.dirs {
            self.disk.sync_dir(dir).at("flush directory", dir)?;
        }
        Ok(())
    }

    /// Removes a file that nothing names any more. Not synced.
    pub(crate) fn remove(&self, file: LedgerFile) -> Result<(), StorageError> {
        lock(&self.handles).remove(&file);
        lock(&self.dirty).files.remove(&file);
        let path = self.path(file);
        self.disk.remove_file(&path).at("remove", &path)
    }

    /// Remembers what a read says about the files, if it says anything.
    pub(crate) fn noting<T>(&self, result: Result<T, StorageError>) -> Result<T, StorageError> {
        if let Err(error) = &result
            && let Some(finding) = Finding::of_failure(&self.dir, error)
        {
            self.damage.note(finding);
        }
        result
    }

    fn remember(&self, file: LedgerFile, handle: &FileHandle) {
        let mut handles = lock(&self.handles);
        if handles.len() >= HANDLES_MAX {
            handles.clear();
        }
        handles.insert(file, Arc::clone(handle));
    }
}

/// Every evidence file in a ledger directory, with its length. Other names are left alone.
pub(crate) fn list(disk: &dyn Disk, dir: &Path) -> Result<BTreeMap<LedgerFile, u64>, StorageError> {
    let mut found = BTreeMap::new();
    let mut pending: Vec<String> = directories();
    // Tiers of checkpoints are found below their directory, like levels of the tree.
    pending.retain(|name| !matches!(name.as_str(), "world" | "records") && !name.starts_with("checkpoints/"));
    while let Some(name) = pending.pop() {
        let path = dir.join(&name);
        let entries = match disk.list(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
            other => other.at("list", &path)?,
        };
        for entry in entries {
            let relative = format!("{name}/{}", entry.name);
            if entry.is_dir {
                pending.push(relative);
            } else if let Some(file) = LedgerFile::parse(&relative) {
                let path = file.path(dir);
                let length = disk.open(&path).and_then(|file| file.len()).at("measure", &path);
                let length = match length {
                    // A link that leads nowhere, or what the file system has lost.
                    Err(error) if error.is_of_content() => 0,
                    length => length?,
                };
                found.insert(file, length);
            }
        }
    }
    Ok(found)
}
