//! The open handles of the evidence files, and which files still need a flush.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use super::damage::{Damage, Finding};
use super::deleted::Deleted;
use super::file::{LedgerFile, directories};
use crate::disk::{Disk, FileHandle};
use crate::error::{At, Health, StorageError};

/// The most cached handles. At this limit all are dropped, and reopened as needed.
const HANDLES_MAX: usize = 512;

/// The files of one ledger directory, shared by writer, views and jobs.
#[derive(Debug)]
pub(crate) struct Files {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) dir: PathBuf,
    pub(crate) health: Health,
    /// The ranges that must not be read until they are repaired.
    pub(crate) damage: Damage,
    deleted: Mutex<Deleted>,
    handles: Mutex<HashMap<LedgerFile, FileHandle>>,
    dirty: Mutex<Dirty>,
    /// Held while dirty files are flushed, so that a second caller does not treat them as clean too early.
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
            deleted: Mutex::default(),
            handles: Mutex::default(),
            dirty: Mutex::default(),
            syncing: Mutex::default(),
        }
    }

    pub(crate) fn deleted(&self) -> Deleted {
        *self.deleted.lock()
    }

    pub(crate) fn set_deleted(&self, deleted: Deleted) {
        *self.deleted.lock() = deleted;
    }

    pub(crate) fn path(&self, file: LedgerFile) -> PathBuf {
        file.path(&self.dir)
    }

    pub(crate) fn open(&self, file: LedgerFile) -> Result<FileHandle, StorageError> {
        if let Some(handle) = self.handles.lock().get(&file) {
            return Ok(Arc::clone(handle));
        }
        let handle = self.disk.open(&self.path(file)).map_err(|error| self.io_error("open", file, error))?;
        self.cache_handle(file, &handle);
        Ok(handle)
    }

    fn create(&self, file: LedgerFile) -> Result<FileHandle, StorageError> {
        let path = self.path(file);
        let dir = path.parent().unwrap_or(&self.dir).to_owned();
        if let LedgerFile::Tree(_, 0) = file {
            self.disk.create_dir_all(&dir).at("create", &dir)?;
            self.dirty.lock().dirs.insert(self.dir.join("tree"));
        }
        let handle = self.disk.create(&path).at("create", &path)?;
        self.dirty.lock().dirs.insert(dir);
        self.cache_handle(file, &handle);
        Ok(handle)
    }

    /// Writes at the end of a file. Offset 0 creates the file.
    pub(crate) fn append(&self, file: LedgerFile, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        let handle = if offset == 0 { self.create(file)? } else { self.open(file)? };
        handle.write_at(bytes, offset).map_err(|error| self.io_error("write", file, error))?;
        // Mark it dirty after the write, or a concurrent flush could mark it clean without these bytes.
        self.dirty.lock().files.insert(file);
        Ok(())
    }

    pub(crate) fn read(&self, file: LedgerFile, offset: u64, buffer: &mut [u8]) -> Result<(), StorageError> {
        if self.damage.is_known() {
            self.damage.check_undamaged(&self.dir, &file.relative(), offset, buffer.len() as u64)?;
        }
        let handle = self.open(file)?;
        handle.read_at(buffer, offset).map_err(|error| match error.kind() {
            std::io::ErrorKind::UnexpectedEof => {
                StorageError::corrupt(&self.path(file), offset, "the file ends before this row or frame")
            }
            _ => self.io_error("read", file, error),
        })
    }

    /// Builds the path only on error, because reads and writes are frequent.
    fn io_error(&self, action: &'static str, file: LedgerFile, error: std::io::Error) -> StorageError {
        StorageError::io(action, &self.path(file), error)
    }

    /// Flushes every dirty file and directory. On return, everything written before the call is durable. An
    /// earlier crash may keep any part of it, which the next open truncates to `CURRENT`.
    pub(crate) fn sync(&self) -> Result<(), StorageError> {
        let _guard = self.syncing.lock();
        self.health.check()?;
        let dirty = std::mem::take(&mut *self.dirty.lock());
        let result = self.sync_all(&dirty);
        result.map_err(|error| self.health.fail(error))
    }

    fn sync_all(&self, dirty: &Dirty) -> Result<(), StorageError> {
        for file in &dirty.files {
            self.open(*file)?.sync_data().map_err(|error| self.io_error("flush", *file, error))?;
        }
        for dir in &dirty.dirs {
            self.disk.sync_dir(dir).at("flush directory", dir)?;
        }
        Ok(())
    }

    /// Removes a file that is no longer referenced. The directory is not flushed.
    pub(crate) fn remove(&self, file: LedgerFile) -> Result<(), StorageError> {
        self.handles.lock().remove(&file);
        self.dirty.lock().files.remove(&file);
        let path = self.path(file);
        self.disk.remove_file(&path).at("remove", &path)
    }

    /// Records the damage that a read's error indicates, if any, and passes the result on.
    pub(crate) fn track_damage<T>(&self, result: Result<T, StorageError>) -> Result<T, StorageError> {
        if let Err(error) = &result
            && let Some(finding) = Finding::from_error(&self.dir, error)
        {
            self.damage.add(finding);
        }
        result
    }

    fn cache_handle(&self, file: LedgerFile, handle: &FileHandle) {
        let mut handles = self.handles.lock();
        if handles.len() >= HANDLES_MAX {
            handles.clear();
        }

        // A reader may open a file just before its deletion. A cached handle would keep it on the disk.
        if !self.deleted().contains(file) {
            handles.insert(file, Arc::clone(handle));
        }
    }
}

/// Every evidence file in a ledger directory, with its length. Other names are ignored.
pub(crate) fn list(disk: &dyn Disk, dir: &Path) -> Result<BTreeMap<LedgerFile, u64>, StorageError> {
    let mut found = BTreeMap::new();
    let mut pending: Vec<String> = directories();
    // Checkpoint tiers are found by descending from their parent directory, like tree levels.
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
                    // A dangling link, or a file that the file system has lost.
                    Err(error) if error.is_damage() => 0,
                    length => length?,
                };
                found.insert(file, length);
            }
        }
    }

    Ok(found)
}
