//! A node's data directory. Opening it locks it, checks its owner and completes interrupted operations.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::{LogIndex, TreeSize};
use thiserror::Error;

use crate::damaged::{DAMAGED, PLACING, REPAIR, move_aside, move_aside_non_directory, new_damage_dir};
use crate::disk::{Disk, DiskLock};
use crate::duplicated::{move_aside_if_damaged, restore_from_copy};
use crate::error::{At, StorageError};
use crate::identity::{IDENTITY_FILE, Identity, IdentityError};
use crate::ledger::current::{CURRENT_FILE, Current};
use crate::ledger::snapshots::{DERIVED_FILE, DERIVING_FILE};
use crate::ledger::{EntryPosition, RecoveryPoint, dumps, list};
use crate::put_in_place::{self, INCOMING, clear_placing};
use crate::side_files::SideFile;
use crate::space::ensure_space;

/// A locked data directory that belongs to this node.
#[derive(Debug)]
pub struct DataDir {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    identity: Identity,
    lock: Arc<dyn DiskLock>,
    repairs: Vec<String>,
}

/// Why a data directory cannot be used.
#[derive(Clone, Debug, Error)]
pub enum OpenError {
    /// Another process holds the lock.
    #[error("{path} is in use by another process; stop that process first", path = path.display())]
    Locked {
        /// The lock file.
        path: PathBuf,
    },
    /// The directory contains no node's files.
    #[error("{path} has neither an `identity` file nor a ledger; give the directory that `data` is set to in the \
         member's configuration", path = path.display())]
    NoDataDir {
        /// The directory.
        path: PathBuf,
    },
    /// The directory belongs to another node or has another format.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The disk failed, or a file is damaged.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl DataDir {
    /// Locks `path` and checks that it belongs to `identity`, or claims it if it is new. Finishes or undoes a
    /// snapshot installation that a crash interrupted.
    ///
    /// # Errors
    /// [`OpenError`].
    pub fn open(disk: Arc<dyn Disk>, path: &Path, identity: &Identity) -> Result<Self, OpenError> {
        disk.create_dir_all(path).at("create", path)?;
        sync_ancestors(&*disk, path)?;
        let lock = lock_data_dir(&*disk, path)?;

        let mut repairs = Vec::new();
        for name in [DAMAGED, INCOMING, REPAIR, PLACING] {
            repairs.extend(move_aside_non_directory(&*disk, &path.join(name))?);
        }

        repairs.extend(restore_from_copy(&*disk, path, IDENTITY_FILE, |_| ())?);
        identity.claim(&*disk, path)?;

        for name in [CURRENT_FILE, DERIVED_FILE, DERIVING_FILE].map(|name| format!("ledger/{name}")) {
            repairs.extend(restore_from_copy(&*disk, path, &name, progress)?);
            repairs.extend(move_aside_if_damaged(&*disk, path, &name)?);
        }
        for name in SideFile::ALL.map(SideFile::name) {
            repairs.extend(restore_from_copy(&*disk, path, name, |_| ())?);
            repairs.extend(move_aside_if_damaged(&*disk, path, name)?);
        }

        put_in_place::recover(&*disk, path)?;
        clear_placing(&*disk, path)?;
        repairs.extend(replace_stale_current(&*disk, &path.join("ledger"))?);

        Ok(Self { disk, path: path.to_owned(), identity: identity.clone(), lock: lock.into(), repairs })
    }

    /// One message for each damaged local file that was restored or moved aside.
    #[must_use]
    pub fn repairs(&self) -> &[String] {
        &self.repairs
    }

    /// Returns the same directory accessed through `disk`, which must lead to the same files. It stays locked
    /// until both values are dropped.
    #[must_use]
    pub fn with_disk(&self, disk: Arc<dyn Disk>) -> Self {
        let path = self.path.clone();
        let identity = self.identity.clone();
        let repairs = self.repairs.clone();
        Self { disk, path, identity, lock: Arc::clone(&self.lock), repairs }
    }

    /// The disk that holds the directory.
    #[must_use]
    pub fn disk(&self) -> Arc<dyn Disk> {
        Arc::clone(&self.disk)
    }

    /// The node and ledger that the directory belongs to.
    #[must_use]
    pub const fn identity(&self) -> &Identity {
        &self.identity
    }

    /// The directory's path.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The directory of the Raft log.
    #[must_use]
    pub fn raft_dir(&self) -> PathBuf {
        self.path.join("raft")
    }

    /// The directory of the evidence files.
    #[must_use]
    pub fn ledger_dir(&self) -> PathBuf {
        self.path.join("ledger")
    }

    /// Returns the content that [`DataDir::store`] wrote last. `None` if there is none, or if neither the
    /// file nor its copy was readable when the directory was opened; that does not prevent a start.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn load(&self, file: SideFile) -> Result<Option<Vec<u8>>, StorageError> {
        file.load(&*self.disk, &self.path)
    }

    /// Replaces a side file's content. Durable on return.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn store(&self, file: SideFile, content: &[u8]) -> Result<(), StorageError> {
        file.store(&*self.disk, &self.path, content)
    }

    /// Removes a side file. Durable on return.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn remove(&self, file: SideFile) -> Result<(), StorageError> {
        file.remove(&*self.disk, &self.path)
    }

    /// Moves files of one directory to `damaged/`: a damaged file, and those that are useless without it.
    /// Adds `reason` to [`Self::repairs`].
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn put_aside(&mut self, paths: &[PathBuf], reason: String) -> Result<(), StorageError> {
        let damage_dir = new_damage_dir(&*self.disk, &self.path, &reason)?;
        for path in paths {
            let name = path.strip_prefix(&self.path).unwrap_or(path).display().to_string();
            move_aside(&*self.disk, path, &damage_dir, &name)?;
        }
        self.repairs.push(reason);
        let Some(dir) = paths.first().and_then(|path| path.parent()) else { return Ok(()) };
        self.disk.sync_dir(dir).at("flush directory", dir)
    }

    /// The newest recovery point; `None` if it is absent or damaged.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn recovery_point(&self) -> Result<Option<RecoveryPoint>, StorageError> {
        Ok(load_valid(&*self.disk, &self.ledger_dir(), CURRENT_FILE)?.map(|current| current.point))
    }

    /// The newest certified snapshot; `None` as for [`Self::recovery_point`].
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn certified_snapshot(&self) -> Result<Option<RecoveryPoint>, StorageError> {
        Ok(load_valid(&*self.disk, &self.ledger_dir(), DERIVED_FILE)?.map(|derived| derived.point))
    }

    /// Rewinds the evidence files to the certified snapshot, whose state other members have. This is for a
    /// node that has no state dump from which its log can be replayed.
    ///
    /// The files stay as they are if the log, which starts after entry `purged`, does not reach back to the
    /// snapshot. If no recovery point matches the files, all except the checkpoints are moved aside and the
    /// ledger starts empty. [`Self::repairs`] reports what was moved.
    ///
    /// Nothing is lost: the log has the later entries, and other members have the rest.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn rewind_to_snapshot(&mut self, purged: Option<LogIndex>) -> Result<(), StorageError> {
        let disk = &*self.disk;
        let ledger_dir = self.ledger_dir();
        let found = list(disk, &ledger_dir)?;

        let matches_files = |point: &Current| {
            let mut common = point.lengths.iter().filter(|(file, _)| file.is_common());
            common.all(|(file, length)| found.get(file).is_some_and(|found_length| found_length >= length))
        };
        let is_reached_by_log =
            |point: &Current| point.point.position.map(|position| position.log_index) >= purged;

        let snapshot =
            load_valid(disk, &ledger_dir, DERIVED_FILE)?.filter(is_reached_by_log).filter(matches_files);
        let point = match snapshot {
            None => load_valid(disk, &ledger_dir, CURRENT_FILE)?.filter(matches_files),
            snapshot => snapshot,
        };

        let (name, what) = match &point {
            Some(_) => ("ledger/world", "ledger/world: no state dump reaches the start of the Raft log"),
            None => ("ledger", "ledger: no recovery point matches its files, so they are rebuilt"),
        };
        let unusable = self.path.join(name);
        let has_dumps = disk.list(&dumps(&ledger_dir)).is_ok_and(|dumps| !dumps.is_empty());

        if has_dumps || point.is_none() && found.keys().any(|file| file.is_common()) {
            let damage_dir = new_damage_dir(disk, &self.path, what)?;
            for entry in disk.list(&unusable).at("list", &unusable)? {
                // No other member has this node's checkpoint files.
                if entry.name != "checkpoints" {
                    move_aside(
                        disk,
                        &unusable.join(&entry.name),
                        &damage_dir,
                        &format!("{name}/{}", entry.name),
                    )?;
                }
            }

            self.repairs.push(format!(
                "{what}; the old files are kept in {}, and may be deleted",
                damage_dir.display()
            ));
        }

        disk.create_dir_all(&unusable).at("create", &unusable)?;
        let point = point.unwrap_or_else(|| Current::empty(&self.identity));
        store_as_current(disk, &ledger_dir, point)
    }

    /// Checks that `bytes` fit in addition to the reserve. Call this before an entry is given to Raft,
    /// because a failed append stops the node.
    ///
    /// # Errors
    /// [`StorageError::Full`] with the available and the needed bytes.
    pub fn ensure_space(&self, bytes: u64) -> Result<(), StorageError> {
        ensure_space(&*self.disk, &self.path, bytes)
    }
}

pub(crate) fn lock_data_dir(disk: &dyn Disk, data_dir: &Path) -> Result<Box<dyn DiskLock>, OpenError> {
    let path = data_dir.join("LOCK");
    match disk.lock(&path) {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Err(OpenError::Locked { path }),
        other => Ok(other.at("lock", &path)?),
    }
}

/// Replaces a missing or older `CURRENT` with the certified snapshot, to which the Raft log reaches back. It
/// is older only if someone restored an old file, and the evidence files would then be truncated to it.
fn replace_stale_current(disk: &dyn Disk, ledger_dir: &Path) -> Result<Option<String>, StorageError> {
    let (current, Some(snapshot)) =
        (load_valid(disk, ledger_dir, CURRENT_FILE)?, load_valid(disk, ledger_dir, DERIVED_FILE)?)
    else {
        return Ok(None);
    };
    let is_older = current.is_none_or(|current| current.point.position < snapshot.point.position);
    if is_older {
        store_as_current(disk, ledger_dir, snapshot)?;
    }
    Ok(is_older.then(|| {
        format!("ledger/{CURRENT_FILE}: it is missing or older than {DERIVED_FILE}, which replaces it")
    }))
}

/// Reads a recovery point; `None` if it is missing or damaged.
fn load_valid(disk: &dyn Disk, ledger_dir: &Path, name: &str) -> Result<Option<Current>, StorageError> {
    match Current::load_from(disk, &ledger_dir.join(name)) {
        Err(error) if error.is_damage() => Ok(None),
        point => point,
    }
}

fn store_as_current(disk: &dyn Disk, ledger_dir: &Path, mut point: Current) -> Result<(), StorageError> {
    // Checkpoints are local and cannot be replayed from the log, so keep all that exist.
    point.lengths.retain(|file, _| file.is_common());
    point.lengths.extend(list(disk, ledger_dir)?.into_iter().filter(|(file, _)| !file.is_common()));
    point.store(disk, ledger_dir)
}

/// The log position and tree size of an encoded recovery point.
fn progress(bytes: &[u8]) -> Option<(Option<EntryPosition>, TreeSize)> {
    let current = Current::decode(Path::new(CURRENT_FILE), bytes).ok()?;
    Some((current.point.position, current.point.size))
}

/// Flushes all ancestors of `path`. Any of them may just have been created, and losing its name in a crash
/// would lose all of the node's data.
fn sync_ancestors(disk: &dyn Disk, path: &Path) -> Result<(), StorageError> {
    let above = path.ancestors().skip(1).filter(|dir| !dir.as_os_str().is_empty());
    for dir in above {
        match disk.sync_dir(dir) {
            // This process did not create a directory that it cannot read, or any above that.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => break,
            other => other.at("flush directory", dir)?,
        }
    }
    Ok(())
}
