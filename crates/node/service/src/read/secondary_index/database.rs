//! The only use of sled 0.34.7. Every operation is timed, and an error or a panic fails the database.
//!
//! sled can deadlock under a load that overwrites keys, so a key is written again only after a crash or for a
//! repair. Batches are not used: they take a lock of the whole process, so one stalled read would stop all.

use std::fs::File;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use sled::{Db, IVec};
use thiserror::Error;

use super::watchdog::Watchdog;

/// The size of sled's cache. It evicts late, and so keeps several times as much.
const CACHE_BYTES: u64 = 16 * 1024 * 1024;
/// Opening reads all that was written since the last time. Even a slow disk reads this many bytes a second.
const OPENED_PER_SECOND: u64 = 4 * 1024 * 1024;
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Runs within each read of the index's database. Tests stall or panic in it.
pub(crate) type ReadHook = Box<dyn Fn() + Send + Sync>;

#[derive(Debug, Error)]
pub(super) enum DatabaseError {
    /// The database must be replaced.
    #[error("{0}")]
    Failed(String),
    #[error("too many reads have stalled")]
    Congested,
}

/// What observes a node's databases, one after the other.
#[derive(Default)]
pub(super) struct Observers {
    pub(super) watchdog: Watchdog,
    pub(super) rows_read: AtomicU64,
    pub(super) read_hook: OnceLock<ReadHook>,
}

pub(super) struct Database {
    db: Db,
    file: File,
    observers: Arc<Observers>,
    /// Held for each write, so that the indexer and the builder take turns.
    writing: Mutex<()>,
    failure: OnceLock<String>,
}

impl Database {
    pub(super) fn open(dir: &Path, observers: &Arc<Observers>) -> Result<Self, DatabaseError> {
        let bytes = bytes_on_disk(dir);
        let _running =
            observers.watchdog.start_with_allowance(Duration::from_secs(bytes / OPENED_PER_SECOND));

        let config = sled::Config::new().path(dir).cache_capacity(CACHE_BYTES).flush_every_ms(None);
        let db = caught(|| config.open()).map_err(DatabaseError::Failed)?;
        let file = caught(|| Ok(File::open(dir.join("db"))?)).map_err(DatabaseError::Failed)?;

        Ok(Self {
            db,
            file,
            observers: Arc::clone(observers),
            writing: Mutex::new(()),
            failure: OnceLock::new(),
        })
    }

    /// Why the database must be replaced, if it must.
    pub(super) fn failure(&self) -> Option<&str> {
        self.failure.get().map(String::as_str)
    }

    /// Gives the database up. All later operations fail.
    pub(super) fn fail(&self, why: &str) -> DatabaseError {
        DatabaseError::Failed(self.failure.get_or_init(|| why.to_owned()).clone())
    }

    pub(super) fn get(&self, tree: &str, key: &[u8]) -> Result<Option<IVec>, DatabaseError> {
        self.read(|db| db.open_tree(tree)?.get(key))
    }

    /// Reads one row. It tries twice, because a rebuild is too costly an answer to one failed system call.
    pub(super) fn read<T>(&self, read: impl Fn(&Db) -> sled::Result<T>) -> Result<T, DatabaseError> {
        if self.observers.watchdog.is_congested() {
            return Err(DatabaseError::Congested);
        }

        self.observers.rows_read.fetch_add(1, Ordering::Relaxed);
        self.run(|| {
            if let Some(hook) = self.observers.read_hook.get() {
                hook();
            }
            read(&self.db).or_else(|_| {
                std::thread::sleep(RETRY_PAUSE);
                read(&self.db)
            })
        })
    }

    pub(super) fn insert(&self, tree: &str, key: &[u8], value: &[u8]) -> Result<(), DatabaseError> {
        self.write(|db| db.open_tree(tree)?.insert(key, value))
    }

    pub(super) fn write<T>(&self, write: impl FnOnce(&Db) -> sled::Result<T>) -> Result<(), DatabaseError> {
        let _writing = self.writing.lock();
        self.run(|| write(&self.db).map(drop))
    }

    /// Flushes sled and syncs its file. sled's own flush does not reach the device, so a power cut would lose
    /// everything. Pages over 128 KiB have their own files, which are not synced: a lost one causes a rebuild.
    pub(super) fn flush(&self) -> Result<(), DatabaseError> {
        self.write(|db| db.flush())?;
        self.run(|| Ok(self.file.sync_data()?))
    }

    fn run<T>(&self, operation: impl FnOnce() -> sled::Result<T>) -> Result<T, DatabaseError> {
        if let Some(why) = self.failure() {
            return Err(DatabaseError::Failed(why.to_owned()));
        }

        let _running = self.observers.watchdog.start();
        caught(operation).map_err(|why| self.fail(&why))
    }
}

/// The size of the database in `dir`.
pub(super) fn bytes_on_disk(dir: &Path) -> u64 {
    bytes_in(dir) + bytes_in(&dir.join("blobs"))
}

fn bytes_in(dir: &Path) -> u64 {
    let files = dir.read_dir().into_iter().flatten();
    files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len())).sum()
}

/// sled is known to panic on its own files. Nothing that it touched is used after that.
fn caught<T>(operation: impl FnOnce() -> sled::Result<T>) -> Result<T, String> {
    match catch_unwind(AssertUnwindSafe(operation)) {
        Ok(result) => result.map_err(|error| format!("the database: {error}")),
        Err(_) => Err("the database panicked".to_owned()),
    }
}
