//! The files in the state directory that hold records whose result no command has shown.
//!
//! A command locks its file while it runs. So two equal commands that run at once do not take each other for a
//! repeat, and a command that is killed leaves its file unlocked.

use std::fs::{self, DirEntry, File, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use muniment_client::{Client, Prepared};
use muniment_io::draft::sync_directory;
use muniment_io::state_dir;
use tempfile::Builder;

use super::intent::Intent;
use crate::commands::record::encoded;

const DIRECTORY: &str = "unconfirmed";
const SUFFIX: &str = ".json";
/// After this long, an equal command states a new event, and is no repeat.
const AGE_MAX: Duration = Duration::from_hours(7 * 24);

/// One saved record.
pub(super) struct Unconfirmed {
    path: PathBuf,
    lock: Option<File>,
}

impl Unconfirmed {
    /// Saves a record durably. Only this user can read it.
    pub(super) fn save(client: &Client, intent: &Intent, prepared: &Prepared) -> anyhow::Result<Self> {
        let dir = directory(client)?;
        let content = serde_json::to_string(&encoded::to_json(prepared))?;

        let save = || {
            state_dir::create_all(&dir)?;
            let mut file =
                Builder::new().prefix(&format!("{}-", intent.bucket())).suffix(SUFFIX).tempfile_in(&dir)?;
            file.as_file().lock()?;

            // A crash before both flushes leaves at most an unreadable file, and nothing has been sent.
            file.write_all(content.as_bytes())?;
            file.as_file().sync_all()?;
            sync_directory(&dir)?;

            let (lock, path) = file.keep()?;
            io::Result::Ok(Self { path, lock: Some(lock) })
        };
        save().with_context(|| {
            format!(
                "nothing was sent, because the record cannot be saved first: make {} writable",
                dir.display()
            )
        })
    }

    /// Finds and locks a record with this intent that no running command holds. Deletes all that are too old.
    pub(super) fn find(client: &Client, intent: &Intent) -> anyhow::Result<Option<(Self, Prepared)>> {
        let dir = directory(client)?;
        let entries = match fs::read_dir(&dir) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            entries => entries.with_context(|| format!("nothing was sent: cannot list {}", dir.display()))?,
        };

        let bucket = intent.bucket();
        for entry in entries {
            let entry = entry?;
            if is_too_old(&entry) {
                // In a shared directory, it may be another user's to delete.
                fs::remove_file(entry.path()).ok();
                continue;
            }

            if !entry.file_name().as_encoded_bytes().starts_with(bucket.as_bytes()) {
                continue;
            }

            let path = entry.path();
            let claimed =
                claim(&path).with_context(|| format!("nothing was sent: cannot read {}", path.display()))?;
            let Some((lock, content)) = claimed else { continue };

            let prepared =
                serde_json::from_slice(&content).ok().and_then(|json| encoded::from_json(client, &json).ok());
            if let Some(prepared) = prepared.filter(|prepared| intent.is_met_by(prepared)) {
                return Ok(Some((Self { path, lock: Some(lock) }, prepared)));
            }
        }
        Ok(None)
    }

    pub(super) fn unlock(&mut self) {
        self.lock = None;
    }

    /// Deletes the file. If a crash undoes that, the next equal command is taken for a repeat, and says so.
    pub(super) fn forget(self) -> anyhow::Result<()> {
        match fs::remove_file(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed.with_context(|| format!("delete {}", self.path.display())),
        }
    }
}

fn directory(client: &Client) -> anyhow::Result<PathBuf> {
    Ok(client.state_dir().context("the context has no state directory")?.join(DIRECTORY))
}

fn is_too_old(entry: &DirEntry) -> bool {
    let saved_at = entry.metadata().and_then(|metadata| metadata.modified());
    saved_at.is_ok_and(|time| time.elapsed().is_ok_and(|age| age > AGE_MAX))
}

/// Locks and reads a file. `None` if it belongs to another user or a running command, or has just been deleted.
fn claim(path: &Path) -> io::Result<Option<(File, Vec<u8>)>> {
    // NFS locks only files that are open for writing.
    let file = match state_dir::open(path, OpenOptions::new().write(true)) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {
            return Ok(None);
        }
        file => file?,
    };

    match file.try_lock() {
        Err(fs::TryLockError::WouldBlock) => return Ok(None),
        locked => locked?,
    }

    // Its command may have deleted it just before releasing the lock.
    match muniment_io::read_small(path, encoded::BYTES_MAX) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        content => Ok(Some((file, content?))),
    }
}
