//! The Raft log of a member whose other files are damaged. It may have entries that no other file has.

use std::path::Path;
use std::sync::Arc;

use muniment_core::LogIndex;
use muniment_raft::standalone::{ApplyError, READ_BYTES, decode_entry};
use muniment_storage::FileDisk;
use muniment_storage::raft_log::{self, LogReader, Options};

use crate::archive::copy_dir;
use crate::error::CopyError;
use crate::local_copy::LocalCopy;

/// The newest segments of a log, as far back as they are intact.
pub(super) struct Log {
    reader: LogReader,
    /// The first entry that it has, or would have.
    pub(super) first: LogIndex,
}

impl Log {
    /// Copies the log in `source` to `dir` and opens it. `None` if its newest segment is damaged or lost.
    pub(super) fn open(source: &Path, dir: &Path) -> Option<Self> {
        copy_dir(source, dir).ok()?;
        let reader = match raft_log::open(Arc::new(FileDisk), dir, Options::default()) {
            Ok((_, reader, _)) => reader,
            Err(_) => raft_log::open_after_damage(Arc::new(FileDisk), dir, Options::default()).ok()??.1,
        };
        let first = reader.first_index().or_else(|| Some(LogIndex(reader.purged()?.upto.0 + 1)))?;
        Some(Self { reader, first })
    }

    /// Applies all entries that a copy lacks. Returns false if one of them cannot be applied.
    pub(super) fn apply_to(&self, copy: &mut LocalCopy) -> Result<bool, CopyError> {
        while self.reader.last_index() >= Some(copy.machine.next_index()) {
            let entries =
                self.reader.read(copy.machine.next_index()..LogIndex(u64::MAX), READ_BYTES as u64)?;
            if entries.first().is_none_or(|entry| entry.index != copy.machine.next_index()) {
                return Ok(false);
            }

            for stored in entries {
                let Ok(entry) = decode_entry(&stored.bytes.into()) else { return Ok(false) };
                match copy.machine.apply_entry(entry) {
                    Ok(()) => {}
                    Err(ApplyError::Storage(error)) => return Err(error.into()),
                    Err(ApplyError::Store(fault)) => return Err(CopyError::State(fault.into())),
                    Err(_) => return Ok(false),
                }
            }
        }

        copy.machine.publish();
        Ok(true)
    }
}
