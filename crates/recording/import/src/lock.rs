//! Makes imports and bridges with one state directory take turns. Each looks rows up before it writes them,
//! so two at once could both write a row.

use std::fs::{File, TryLockError};
use std::io;
use std::path::Path;
use std::time::{Duration, SystemTime};

use muniment_io::state_dir;

use crate::Observer;
use crate::error::During as _;

const FILE: &str = "import.lock";
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The right to look rows up and write them, until this is dropped.
#[derive(Debug)]
pub struct ImportLock(File);

impl ImportLock {
    fn open(dir: &Path) -> io::Result<File> {
        state_dir::create_all(dir)?;
        state_dir::open_lock(&dir.join(FILE))
    }

    /// Waits for other imports, and for the bridges' current batches.
    pub(crate) async fn for_import(dir: &Path, observer: &dyn Observer) -> io::Result<Self> {
        let locking = || format!("lock {}", dir.join(FILE).display());
        let file = Self::open(dir).during(locking)?;

        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                observer
                    .note("waiting for another import in this context to finish, or for a bridge's batch")?;
                let waiting = file.try_clone().during(locking)?;
                tokio::task::spawn_blocking(move || waiting.lock()).await?.during(locking)?;
            }
            Err(TryLockError::Error(error)) => return Err(error).during(locking),
        }

        // This sets the time for `last_import`. Another user's file may be read-only.
        drop(file.set_len(0));
        Ok(Self(file))
    }

    /// Waits until no import runs. Bridges do not wait for each other.
    pub async fn for_bridge(dir: &Path, observer: &dyn Observer) -> io::Result<Self> {
        let file = Self::open(dir)?;
        let mut has_waited = false;

        loop {
            match file.try_lock_shared() {
                Ok(()) => return Ok(Self(file)),
                Err(TryLockError::WouldBlock) if has_waited => tokio::time::sleep(POLL_INTERVAL).await,
                Err(TryLockError::WouldBlock) => {
                    observer.note("rows wait for an import in this context to finish")?
                }
                Err(TryLockError::Error(error)) => return Err(error),
            }
            has_waited = true;
        }
    }

    /// When the last import began.
    #[must_use]
    pub fn last_import(&self) -> Option<SystemTime> {
        self.0.metadata().and_then(|metadata| metadata.modified()).ok()
    }
}
