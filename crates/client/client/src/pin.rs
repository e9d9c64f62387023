//! The pin: the last verified checkpoint of a ledger, stored for the next process.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use muniment_core::checkpoint::{Checkpoint, CheckpointBody, CheckpointError};
use muniment_core::{LedgerId, TreeSize};
use muniment_io::state_dir;
use parking_lot::Mutex;
use thiserror::Error;

const PROVEN_MAX: usize = 64;

/// Why the pinned checkpoint cannot be used. It is never replaced silently.
#[derive(Debug, Error)]
pub enum StateError {
    /// An I/O error.
    #[error("{verb} {}: {source}", .file.display())]
    Io {
        /// The operation that failed.
        verb: &'static str,
        /// The file.
        file: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// The file is not a checkpoint that the trust file's bureaus cosigned.
    #[error(
        "{} is not a valid checkpoint of this ledger ({reason}): it may have been tampered with; remove it \
         only if you know the cause",
        .file.display()
    )]
    Damaged {
        /// The file.
        file: PathBuf,
        /// What is wrong.
        reason: String,
    },
}

/// Keeps one ledger's pin: in a file, or in memory.
pub(crate) struct Pins {
    file: Option<PathBuf>,
    /// The newest checkpoint that this process has verified. The lock is never held while waiting.
    newest: Mutex<Option<Checkpoint>>,
    /// Checkpoints that were verified and proven consistent with the pin, newest last. Submissions that were
    /// sealed together have the same checkpoint.
    proven: Mutex<VecDeque<CheckpointBody>>,
    is_writable: AtomicBool,
}

impl Pins {
    pub(crate) fn new(state_dir: Option<&Path>, ledger: &LedgerId) -> Self {
        let file = state_dir.map(|dir| dir.join(format!("{ledger}.checkpoint")));
        Self { file, newest: Mutex::new(None), proven: Mutex::default(), is_writable: AtomicBool::new(false) }
    }

    /// Fails if a pin could not be stored, so that a record is not written without its receipt.
    pub(crate) fn check_writable(&self) -> Result<(), StateError> {
        if let Some(file) = &self.file
            && !self.is_writable.load(Ordering::Relaxed)
        {
            let dir = file.parent().unwrap_or(Path::new("."));
            let created = state_dir::create_all(dir).and_then(|()| state_dir::draft(dir));
            created.map_err(|source| StateError::Io { verb: "write", file: file.clone(), source })?;
            self.is_writable.store(true, Ordering::Relaxed);
        }
        Ok(())
    }

    /// The checkpoint that this process verified last.
    pub(crate) fn newest(&self) -> Option<Checkpoint> {
        self.newest.lock().clone()
    }

    /// The size to request consistency proofs from; 0 without a pin. It is not verified, and may be outdated.
    pub(crate) fn size_hint(&self) -> TreeSize {
        let in_memory = self.newest.lock().as_ref().map(|newest| newest.body.size);
        in_memory.or_else(|| Some(self.load(|_| Ok(())).ok()??.body.size)).unwrap_or(TreeSize(0))
    }

    /// Returns the pinned checkpoint. If there is a file, reads it and checks it with `verify`.
    pub(crate) fn load(
        &self,
        verify: impl Fn(&Checkpoint) -> Result<(), String>,
    ) -> Result<Option<Checkpoint>, StateError> {
        let Some(file) = &self.file else { return Ok(self.newest()) };
        let bytes = match muniment_io::read_small(file, muniment_core::note::NOTE_BYTES_MAX) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                // The file may have been removed on purpose; this process keeps its own pin.
                return Ok(self.newest());
            }
            Err(source) => return Err(StateError::Io { verb: "read", file: file.clone(), source }),
        };

        let damaged = |reason: String| StateError::Damaged { file: file.clone(), reason };
        let checkpoint =
            Checkpoint::parse(&bytes).map_err(|error: CheckpointError| damaged(error.to_string()))?;
        verify(&checkpoint).map_err(damaged)?;
        Ok(Some(checkpoint))
    }

    /// Replaces `expected` with `new`. Returns false and changes nothing if another process came first.
    ///
    /// The file is replaced atomically (write, sync, rename); a crash leaves the old pin.
    pub(crate) fn replace(
        &self,
        expected: Option<&Checkpoint>,
        new: &Checkpoint,
    ) -> Result<bool, StateError> {
        if let Some(file) = &self.file
            && !replace_file(file, expected, new)?
        {
            return Ok(false);
        }
        *self.newest.lock() = Some(new.clone());
        Ok(true)
    }

    /// Whether this exact checkpoint was already verified and proven.
    pub(crate) fn is_proven(&self, body: &CheckpointBody) -> bool {
        self.proven.lock().contains(body)
    }

    /// Records that a checkpoint was verified and proven.
    pub(crate) fn mark_proven(&self, body: &CheckpointBody) {
        let mut proven = self.proven.lock();
        if proven.len() == PROVEN_MAX {
            proven.pop_front();
        }
        proven.push_back(body.clone());
    }

    /// Records the verified pin in memory, without writing the file.
    pub(crate) fn set_newest(&self, pinned: &Checkpoint) {
        *self.newest.lock() = Some(pinned.clone());
    }
}

fn replace_file(file: &Path, expected: Option<&Checkpoint>, new: &Checkpoint) -> Result<bool, StateError> {
    let failed = |verb, source| StateError::Io { verb, file: file.to_owned(), source };

    let dir = file.parent().unwrap_or(Path::new("."));
    state_dir::create_all(dir).map_err(|source| failed("create the directory of", source))?;
    let lock = state_dir::open_lock(&file.with_extension("lock")).map_err(|source| failed("lock", source))?;
    lock.lock().map_err(|source| failed("lock", source))?;

    let found = match muniment_io::read_small(file, muniment_core::note::NOTE_BYTES_MAX) {
        Ok(bytes) => Some(bytes),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(source) => return Err(failed("read", source)),
    };
    let expected = expected.map(|checkpoint| checkpoint.to_note().into_bytes());
    if found.is_some() && found != expected {
        return Ok(false);
    }

    let mut draft = state_dir::draft(dir).map_err(|source| failed("write", source))?;
    draft.write_all(new.to_note().as_bytes()).map_err(|source| failed("write", source))?;
    draft.as_file().sync_all().map_err(|source| failed("sync", source))?;
    draft.persist(file).map_err(|error| failed("rename to", error.error))?;

    // The rename is durable only once the directory is synced.
    File::open(dir)
        .and_then(|dir| dir.sync_all())
        .map_err(|source| failed("sync the directory of", source))?;

    Ok(true)
}
