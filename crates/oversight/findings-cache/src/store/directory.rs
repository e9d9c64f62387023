//! A store's directory, and the locks by which one follower and any number of readers share it.

use std::collections::BTreeSet;
use std::fmt;
use std::fs::{self, DirBuilder, File, Permissions, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use muniment_io::UsageError;
use muniment_reader::{OnFile as _, Result};
use tempfile::NamedTempFile;

use super::cases::CASES_DAY;
use super::day_file::Blob;

const FOLLOWER_LOCK: &str = "follower.lock";
const READERS_LOCK: &str = "readers.lock";
const HEAD: &str = "HEAD";
const DAYS: &str = "days";
const TABLE: &str = "table";
const DISCARDED: &str = "discarded";
/// A reader creates this file to end the follower's pause.
const WANTED: &str = "wanted";

/// A reader that looks for the follower holds its lock for a moment.
const LOCK_TRIES: usize = 20;
const LOCK_PAUSE: Duration = Duration::from_millis(25);

#[derive(Clone, Debug)]
pub(crate) struct StoreDir(PathBuf);

impl fmt::Display for StoreDir {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the store {}", self.0.display())
    }
}

impl StoreDir {
    pub(crate) fn new(path: &Path) -> Self {
        Self(path.to_owned())
    }

    pub(crate) fn head(&self) -> PathBuf {
        self.0.join(HEAD)
    }

    pub(crate) fn table(&self) -> PathBuf {
        self.0.join(TABLE)
    }

    pub(crate) fn day_file(&self, index: Blob) -> PathBuf {
        let content = if index.day == CASES_DAY { "cases".to_owned() } else { index.day.to_string() };
        self.0.join(DAYS).join(format!("{content}-{:016x}", index.checksum))
    }

    pub(super) fn draft(&self) -> io::Result<NamedTempFile> {
        NamedTempFile::new_in(self.0.join(DAYS))
    }

    /// Creates the directory for its owner alone, and returns the follower's lock.
    pub(crate) fn claim(&self) -> Result<File> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.0).on_file(format!("create {self}"))?;
        self.check_is_store()?;
        fs::set_permissions(&self.0, Permissions::from_mode(0o700))
            .on_file(format!("close {self} to other users: name a new directory inside it"))?;

        let lock = File::create(self.0.join(FOLLOWER_LOCK)).on_file(format!("lock {self}"))?;
        File::create(self.0.join(READERS_LOCK)).on_file(format!("lock {self}"))?;

        for _ in 0..LOCK_TRIES {
            match lock.try_lock() {
                Ok(()) => return Ok(lock),
                Err(TryLockError::WouldBlock) => thread::sleep(LOCK_PAUSE),
                Err(TryLockError::Error(error)) => return Err(error).on_file(format!("lock {self}")),
            }
        }
        Err(UsageError(format!("{self} has a follower already: stop that one, or name another directory"))
            .into())
    }

    /// A rebuild deletes files, so a mistyped path must not be taken for a damaged store.
    fn check_is_store(&self) -> Result<()> {
        let has = |name: &&str| self.0.join(name).exists();
        if [FOLLOWER_LOCK, READERS_LOCK].iter().any(has) || [HEAD, DAYS, TABLE].iter().all(has) {
            return Ok(());
        }

        for entry in fs::read_dir(&self.0).on_file(format!("read {self}"))? {
            let name = entry.on_file(format!("read {self}"))?.file_name();
            if name != "lost+found" {
                let path = self.0.display();
                let what = format!("{path} is no store, and has {name:?}: name a new or empty directory");
                return Err(UsageError(what).into());
            }
        }
        Ok(())
    }

    pub(crate) fn has_follower(&self) -> bool {
        let lock = File::open(self.0.join(FOLLOWER_LOCK));
        lock.is_ok_and(|lock| matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock)))
    }

    /// Keeps the follower from removing the files of earlier results.
    pub(super) fn lock_for_reading(&self) -> io::Result<File> {
        let lock = File::open(self.0.join(READERS_LOCK))?;
        lock.lock_shared()?;
        Ok(lock)
    }

    /// A reader that may not write waits for the follower's next round.
    pub(super) fn wake_follower(&self) {
        drop(File::create(self.0.join(WANTED)));
    }

    pub(crate) fn take_wake_up(&self) -> bool {
        fs::remove_file(self.0.join(WANTED)).is_ok()
    }

    /// The files of results, also unfinished ones.
    pub(crate) fn day_files(&self) -> io::Result<BTreeSet<PathBuf>> {
        fs::create_dir_all(self.0.join(DAYS))?;
        fs::read_dir(self.0.join(DAYS))?.map(|entry| Ok(entry?.path())).collect()
    }

    /// Removes the other files of results, unless somebody may be reading them.
    pub(crate) fn keep_only(&self, indexes: impl Iterator<Item = Blob>) -> io::Result<()> {
        // Whoever takes the lock after this reads the new `HEAD`.
        if File::create(self.0.join(READERS_LOCK))?.try_lock().is_err() {
            return Ok(());
        }

        let kept = indexes.map(|index| self.day_file(index)).collect();
        self.day_files()?.difference(&kept).try_for_each(|file| unless_gone(fs::remove_file(file)))
    }

    /// Removes what an interrupted [`Self::clear`] has left. It may have expired reports.
    pub(crate) fn remove_discarded(&self) -> io::Result<()> {
        unless_gone(fs::remove_dir_all(self.0.join(DISCARDED)))
    }

    /// Removes all content, beginning with what readers start from.
    pub(crate) fn clear(&self) -> io::Result<()> {
        unless_gone(fs::remove_file(self.head()))?;

        unless_gone(fs::remove_dir_all(self.0.join(DAYS)))?;

        // Half of a table could pass for a whole one, so it is moved away first.
        self.remove_discarded()?;
        unless_gone(fs::rename(self.table(), self.0.join(DISCARDED)))?;
        self.remove_discarded()
    }
}

fn unless_gone(removed: io::Result<()>) -> io::Result<()> {
    removed.or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}
