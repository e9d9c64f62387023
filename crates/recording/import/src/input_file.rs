//! The files of an import, as they were when it began.
//!
//! They are opened one at a time, because there may be more than a process can have open. A log may be
//! rotated meanwhile, so that its path leads to other rows and a whole file is never read. The inode misses a
//! log that is truncated in place or replaced by a longer copy, so the first bytes are compared.

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use muniment_core::{Hash, Suite};
use muniment_log_parser::Rows;
use parking_lot::Mutex;

use crate::problems::{Problems, identity};
use crate::{ImportError, Job};

/// The number of bytes at a file's start that are compared.
const BEGINNING_BYTES: u64 = 16 * 1024;

pub(crate) struct InputFile {
    pub(crate) path: PathBuf,
    /// The size, or 0 for a pipe or a missing file.
    pub(crate) bytes: u64,
    beginning: Option<Hash>,
}

impl InputFile {
    pub(crate) fn new(path: &Path) -> Self {
        let bytes = size(path);
        Self { path: path.to_owned(), bytes, beginning: beginning(path, bytes) }
    }

    /// Opens the file, and reports it if it was replaced.
    pub(crate) fn open(&self, job: &Job, problems: &Mutex<Problems>) -> Result<Rows, ImportError> {
        let path = self.path.as_path();
        let rows = Rows::open(path, &job.mapping, job.import.clone())?.growing(!job.complete);

        let is_rejects = |rejects: &PathBuf| identity(rejects) == identity(path);
        if !rows.is_rejects_file() && job.rejects.as_ref().is_some_and(is_rejects) {
            let what = "--rejects would overwrite this log: choose another file";
            return Err(ImportError::Unusable(format!("{}: {what}", path.display())));
        }

        if self.was_replaced() {
            let what = "the file was rotated or rewritten after the import began; import it again, together with \
                 the rotated file";
            problems.lock().bad_file(format_args!("{}: {what}", path.display()))?;
        }

        Ok(rows)
    }

    /// Whether the path no longer leads to the same rows.
    fn was_replaced(&self) -> bool {
        size(&self.path) < self.bytes || beginning(&self.path, self.bytes) != self.beginning
    }
}

fn size(path: &Path) -> u64 {
    fs::metadata(path).ok().filter(fs::Metadata::is_file).map_or(0, |file| file.len())
}

/// Hashes a file's start. An unreadable file is reported later, when it is imported.
fn beginning(path: &Path, bytes: u64) -> Option<Hash> {
    let mut text = Vec::new();
    if bytes > 0 {
        File::open(path).ok()?.take(bytes.min(BEGINNING_BYTES)).read_to_end(&mut text).ok()?;
    }
    Some(Suite::Blake3.hash(&[&text]))
}
