//! A node's data directory: locked, claimed, with nothing half done in it.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::{LogIndex, TreeSize};
use thiserror::Error;

use crate::damaged::{DAMAGED, PLACING, REPAIR, make_way, move_aside, new_directory};
use crate::disk::{Disk, DiskLock};
use crate::error::{At, StorageError};
use crate::identity::{IDENTITY_FILE, Identity, IdentityError};
use crate::ledger::current::{CURRENT_FILE, Current};
use crate::ledger::derived_point::{DERIVED_FILE, DERIVING_FILE};
use crate::ledger::{EntryPosition, SyncPoint, dumps, list};
use crate::put_in_place::{self, INCOMING, clear_placing};
use crate::side_files::SideFile;
use crate::twice::{give_up, mend};

/// Room that a node keeps free besides its segments allocated ahead, in bytes: enough to apply, sync and close what
/// is under way when new submissions are already refused.
pub const RESERVE_BYTES: u64 = 32 * 1024 * 1024;

/// A locked data directory that belongs to this node.
#[derive(Debug)]
pub struct DataDir {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    identity: Identity,
    lock: Arc<dyn DiskLock>,
    mended: Vec<String>,
}

/// Why a data directory can't be used.
#[derive(Clone, Debug, Error)]
pub enum OpenError {
    /// Another process has it.
    #[error("{path} is in use by another process; stop that process first", path = path.display())]
    Locked {
        /// The lock file.
        path: PathBuf,
    },
    /// There is nothing of a node's in it.
    #[error("{path} has neither an `identity` file nor a ledger; give the directory that `data` is set to in the \
         member's configuration", path = path.display())]
    NoDataDir {
        /// The directory.
        path: PathBuf,
    },
    /// It is another node's, or of another format.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The disk, or what it holds.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl DataDir {
    /// Locks `path`, insists that it is `identity`'s (or makes it so if it is new), and finishes or undoes an
    /// installation that a crash interrupted.
    ///
    /// # Errors
    /// [`OpenError`].
    pub fn open(disk: Arc<dyn Disk>, path: &Path, identity: &Identity) -> Result<Self, OpenError> {
        disk.create_dir_all(path).at("create", path)?;
        sync_ancestors(&*disk, path)?;
        let lock_path = path.join("LOCK");
        let lock = match disk.lock(&lock_path) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                return Err(OpenError::Locked { path: lock_path });
            }
            other => other.at("lock", &lock_path)?,
        };
        let mut mended = Vec::new();
        for name in [DAMAGED, INCOMING, REPAIR, PLACING] {
            mended.extend(make_way(&*disk, &path.join(name))?);
        }
        mended.extend(mend(&*disk, path, IDENTITY_FILE, |_| ())?);
        identity.claim(&*disk, path)?;
        for name in [CURRENT_FILE, DERIVED_FILE, DERIVING_FILE].map(|name| format!("ledger/{name}")) {
            mended.extend(mend(&*disk, path, &name, age)?);
            mended.extend(give_up(&*disk, path, &name)?);
        }
        for name in SideFile::ALL.map(SideFile::name) {
            mended.extend(mend(&*disk, path, name, |_| ())?);
            mended.extend(give_up(&*disk, path, name)?);
        }
        put_in_place::recover(&*disk, path)?;
        clear_placing(&*disk, path)?;
        mended.extend(insist_on_newest(&*disk, &path.join("ledger"))?);
        Ok(Self { disk, path: path.to_owned(), identity: identity.clone(), lock: lock.into(), mended })
    }

    /// Which of the files that no other member has were damaged when this was opened, and have their copies in their places: a
    /// sentence for each.
    #[must_use]
    pub fn mended(&self) -> &[String] {
        &self.mended
    }

    /// The same directory by way of `disk`, which must lead to the same files. It stays locked until both are dropped.
    #[must_use]
    pub fn through(&self, disk: Arc<dyn Disk>) -> Self {
        let (path, identity, mended) = (self.path.clone(), self.identity.clone(), self.mended.clone());
        Self { disk, path, identity, lock: Arc::clone(&self.lock), mended }
    }

    /// The disk it lies on.
    #[must_use]
    pub fn disk(&self) -> Arc<dyn Disk> {
        Arc::clone(&self.disk)
    }

    /// Whose it is.
    #[must_use]
    pub const fn identity(&self) -> &Identity {
        &self.identity
    }

    /// The directory itself.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Where the Raft log lies.
    #[must_use]
    pub fn raft_dir(&self) -> PathBuf {
        self.path.join("raft")
    }

    /// Where the evidence files lie.
    #[must_use]
    pub fn ledger_dir(&self) -> PathBuf {
        self.path.join("ledger")
    }

    /// What [`DataDir::keep`] kept last. None if nothing was, or if neither the file nor its copy could be read when the directory was
    /// opened: then it says nothing, and is no reason not to start.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn kept(&self, file: SideFile) -> Result<Option<Vec<u8>>, StorageError> {
        file.load(&*self.disk, &self.path)
    }

    /// Keeps the bytes in place of those kept before. Durable on return.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn keep(&self, file: SideFile, content: &[u8]) -> Result<(), StorageError> {
        file.store(&*self.disk, &self.path, content)
    }

    /// Removes what [`DataDir::keep`] kept. Durable on return.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn discard(&self, file: SideFile) -> Result<(), StorageError> {
        file.remove(&*self.disk, &self.path)
    }

    /// Moves files that lie beside each other to `damaged/`: a damaged one, and those that are of no use without it. [`Self::mended`] tells what was
    /// `found`.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn put_aside(&mut self, paths: &[PathBuf], found: String) -> Result<(), StorageError> {
        let kept = new_directory(&*self.disk, &self.path, &found)?;
        for path in paths {
            let name = path.strip_prefix(&self.path).unwrap_or(path).display().to_string();
            move_aside(&*self.disk, path, &kept, &name)?;
        }
        self.mended.push(found);
        let Some(dir) = paths.first().and_then(|path| path.parent()) else { return Ok(()) };
        self.disk.sync_dir(dir).at("flush directory", dir)
    }

    /// The newest sync point; `None` if there is none, or if it is damaged.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn sync_point(&self) -> Result<Option<SyncPoint>, StorageError> {
        Ok(load_whole(&*self.disk, &self.ledger_dir(), CURRENT_FILE)?.map(|current| current.point))
    }

    /// The newest derived point whose leaf is in the ledger; `None` as for [`Self::sync_point`].
    ///
    /// # Errors
    /// What the disk answers.
    pub fn derived_point(&self) -> Result<Option<SyncPoint>, StorageError> {
        Ok(load_whole(&*self.disk, &self.ledger_dir(), DERIVED_FILE)?.map(|derived| derived.point))
    }

    /// Takes the evidence files back to the derived point, for a node without any world state that its log leads on from: others have that point's. They stay as
    /// they are if the log, which begins behind entry `purged`, does not reach back to it. Where no sync point is left that goes with them, they are put aside
    /// and begin anew, but for the checkpoints. [`Self::mended`] tells.
    ///
    /// Nothing is lost by it: the log has what lies behind, and other members have the rest.
    ///
    /// # Errors
    /// What the disk answers.
    pub fn step_back(&mut self, purged: Option<LogIndex>) -> Result<(), StorageError> {
        let (disk, ledger_dir) = (&*self.disk, self.ledger_dir());
        let found = list(disk, &ledger_dir)?;
        let goes_with_all = |point: &Current| {
            let mut common = point.lengths.iter().filter(|(file, _)| file.is_common());
            common.all(|(file, length)| found.get(file).is_some_and(|there| there >= length))
        };
        let is_in_reach = |point: &Current| point.point.position.map(|position| position.log_index) >= purged;
        let derived = load_whole(disk, &ledger_dir, DERIVED_FILE)?.filter(is_in_reach).filter(goes_with_all);
        let point = match derived {
            None => load_whole(disk, &ledger_dir, CURRENT_FILE)?.filter(goes_with_all),
            derived => derived,
        };
        let (name, what) = match &point {
            Some(_) => ("ledger/world", "ledger/world: no state dump reaches the start of the Raft log"),
            None => ("ledger", "ledger: no recovery point matches its files, so they are rebuilt"),
        };
        let useless = self.path.join(name);
        let has_dumps = disk.list(&dumps(&ledger_dir)).is_ok_and(|dumps| !dumps.is_empty());
        if has_dumps || point.is_none() && found.keys().any(|file| file.is_common()) {
            let kept = new_directory(disk, &self.path, what)?;
            for entry in disk.list(&useless).at("list", &useless)? {
                // No other member has this one's checkpoints.
                if entry.name != "checkpoints" {
                    move_aside(disk, &useless.join(&entry.name), &kept, &format!("{name}/{}", entry.name))?;
                }
            }
            self.mended
                .push(format!("{what}; the old files are kept in {}, and may be deleted", kept.display()));
        }
        disk.create_dir_all(&useless).at("create", &useless)?;
        let point = point.unwrap_or_else(|| Current::empty(&self.identity));
        take_for_current(disk, &ledger_dir, point)
    }

    /// Insists on room for `bytes` more beside the reserve. To be asked before Raft sees an entry: an append that
    /// fails later ends the node.
    ///
    /// # Errors
    /// [`StorageError::Full`] with what is there and what is needed.
    pub fn insist_on_room(&self, bytes: u64) -> Result<(), StorageError> {
        insist_on_room(&*self.disk, &self.path, bytes)
    }
}

/// Puts the derived point in the place of a `CURRENT` that is lost or older: that is never so unless somebody put an old one back, and the evidence
/// files would be cut back to it. The Raft log reaches back to the derived point.
fn insist_on_newest(disk: &dyn Disk, ledger_dir: &Path) -> Result<Option<String>, StorageError> {
    let (current, Some(derived)) =
        (load_whole(disk, ledger_dir, CURRENT_FILE)?, load_whole(disk, ledger_dir, DERIVED_FILE)?)
    else {
        return Ok(None);
    };
    let is_older = current.is_none_or(|current| current.point.position < derived.point.position);
    if is_older {
        take_for_current(disk, ledger_dir, derived)?;
    }
    Ok(is_older.then(|| {
        format!("ledger/{CURRENT_FILE}: it is missing or older than {DERIVED_FILE}, which replaces it")
    }))
}

/// Reads a sync point; `None` if it is lost or damaged.
fn load_whole(disk: &dyn Disk, ledger_dir: &Path, name: &str) -> Result<Option<Current>, StorageError> {
    match Current::load_from(disk, &ledger_dir.join(name)) {
        Err(error) if error.is_of_content() => Ok(None),
        point => point,
    }
}

/// Puts a sync point in the place of `CURRENT`, the derived one or an empty one.
fn take_for_current(disk: &dyn Disk, ledger_dir: &Path, mut derived: Current) -> Result<(), StorageError> {
    // Checkpoints are this node's own, and no log brings them back: all that are there count.
    derived.lengths.retain(|file, _| file.is_common());
    derived.lengths.extend(list(disk, ledger_dir)?.into_iter().filter(|(file, _)| !file.is_common()));
    derived.store(disk, ledger_dir)
}

/// How far a sync point is, of which these are the bytes.
fn age(bytes: &[u8]) -> Option<(Option<EntryPosition>, TreeSize)> {
    let current = Current::decode(Path::new(CURRENT_FILE), bytes).ok()?;
    Some((current.point.position, current.point.size))
}

/// Makes the name of `path` durable, and those of all directories above: any of them may have been made just now, and
/// with it all of the node would go.
fn sync_ancestors(disk: &dyn Disk, path: &Path) -> Result<(), StorageError> {
    let above = path.ancestors().skip(1).filter(|dir| !dir.as_os_str().is_empty());
    for dir in above {
        match disk.sync_dir(dir) {
            // A directory that this process may not read is none that it made, nor are those above.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => break,
            other => other.at("flush directory", dir)?,
        }
    }
    Ok(())
}

/// [`DataDir::insist_on_room`] without the directory's lock.
///
/// # Errors
/// [`StorageError::Full`] with what is there and what is needed.
pub fn insist_on_room(disk: &dyn Disk, path: &Path, bytes: u64) -> Result<(), StorageError> {
    let available = disk.available_bytes(path).at("get the free space of", path)?;
    let needed = RESERVE_BYTES.saturating_add(bytes);
    if available < needed {
        return Err(StorageError::Full {
            action: "accept more data in",
            path: path.to_owned(),
            available,
            needed,
        });
    }
    Ok(())
}
