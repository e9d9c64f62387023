//! The ranges of the evidence files that are known to be damaged. They are not read until they are repaired.

use std::fmt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use super::file::LedgerFile;
use crate::error::StorageError;

/// A damaged range of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Path below the checked directory.
    pub file: String,
    /// The byte offset of the damaged frame or row, or of the first of several adjacent ones.
    pub offset: u64,
    /// The length of the range; 0 if the rest of the file is unreadable.
    pub length: u64,
    /// What is wrong.
    pub what: String,
}

/// The damage found in one ledger directory since it was opened.
#[derive(Debug, Default)]
pub(crate) struct Damage {
    /// Whether `findings` is non-empty, so that reads of undamaged ledgers skip the lock.
    known: AtomicBool,
    /// Locked only to read the list or add to it.
    findings: Mutex<Vec<Finding>>,
}

impl Damage {
    pub(crate) fn is_known(&self) -> bool {
        self.known.load(Ordering::SeqCst)
    }

    pub(crate) fn findings(&self) -> Vec<Finding> {
        self.findings.lock().clone()
    }

    pub(crate) fn add(&self, finding: Finding) {
        let mut findings = self.findings.lock();
        let is_known = |known: &Finding| (&known.file, known.offset) == (&finding.file, finding.offset);
        if !findings.iter().any(is_known) {
            findings.push(finding);
        }
        self.known.store(true, Ordering::SeqCst);
    }

    /// Fails if a range overlaps known damage.
    pub(crate) fn check_undamaged(
        &self,
        ledger_dir: &Path,
        name: &str,
        offset: u64,
        length: u64,
    ) -> Result<(), StorageError> {
        if !self.is_known() {
            return Ok(());
        }

        match self.findings.lock().iter().find(|finding| finding.overlaps(name, offset, length)) {
            None => Ok(()),
            Some(found) => {
                Err(StorageError::corrupt(&ledger_dir.join(name), found.offset, found.what.as_str()))
            }
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at byte {}: {}", self.file, self.offset, self.what)
    }
}

impl Finding {
    /// Whether the finding overlaps `length` bytes at `offset`. A finding of length 0 runs to the file's end.
    #[must_use]
    pub fn overlaps(&self, file: &str, offset: u64, length: u64) -> bool {
        let end = offset.saturating_add(length);
        let own_end = if self.length == 0 { u64::MAX } else { self.offset.saturating_add(self.length) };
        self.file == file && self.offset < end && offset < own_end
    }

    /// Whether the file is identical on all nodes, so that a peer has a copy.
    #[must_use]
    pub fn is_in_common_file(&self) -> bool {
        LedgerFile::parse(&self.file).is_some_and(LedgerFile::is_common)
    }

    /// Whether the file is one of the first `segments` segments of reports.
    #[must_use]
    pub fn is_in_reports_below(&self, segments: u32) -> bool {
        LedgerFile::parse(&self.file).is_some_and(|file| file.is_report_segment_below(segments))
    }

    /// Converts an error from reading `ledger_dir` to a finding of one byte, since the extent is not known
    /// yet. `None` if the error does not indicate damage.
    #[must_use]
    pub fn from_error(ledger_dir: &Path, error: &StorageError) -> Option<Self> {
        let (path, offset, what) = match error {
            StorageError::Corrupt { path, offset, what } => (path, *offset, what.clone()),
            StorageError::Io { path, error: io_error, .. } if error.is_damage() => {
                (path, 0, io_error.to_string())
            }
            StorageError::Io { .. }
            | StorageError::Full { .. }
            | StorageError::Pruned { .. }
            | StorageError::Refused { .. } => {
                return None;
            }
        };
        let file = path.strip_prefix(ledger_dir).ok()?.to_str()?.to_owned();
        Some(Self { file, offset, length: 1, what })
    }
}
