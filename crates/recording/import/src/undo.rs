//! An undo log, which returns a table to its last complete state after its writer was killed.
//!
//! It has the table's header, then the offset and the earlier content of each changed page. It is never
//! flushed: after a power failure it may lack pages, and the table then fails its checksum.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use foldhash::HashSet;
use muniment_io::state_dir;

use crate::tally::{HEAD_BYTES, PAGE_BYTES, Page};

pub(crate) struct Undo {
    path: PathBuf,
    /// The header of the state that the log restores.
    head: Vec<u8>,
    /// The log, once a page was saved.
    file: Option<File>,
    saved_offsets: HashSet<u64>,
}

impl Undo {
    /// Starts an empty log for the complete table at `table_path`, which has this header.
    pub(crate) fn begin(table_path: &Path, head: &[u8]) -> io::Result<Self> {
        let path = log_path(table_path);
        remove_if_present(&path)?;

        Ok(Self { path, head: head.to_vec(), file: None, saved_offsets: HashSet::default() })
    }

    /// Saves a page that is about to change, unless it was saved before.
    pub(crate) fn save(&mut self, offset: u64, page: &Page) -> io::Result<()> {
        if !self.saved_offsets.insert(offset) {
            return Ok(());
        }

        let file = if let Some(file) = &mut self.file {
            file
        } else {
            let mut file = state_dir::open_log(&self.path)?;
            file.write_all(&self.head)?;
            self.file.insert(file)
        };

        file.write_all(&[&offset.to_be_bytes()[..], page].concat())
    }

    /// Writes the saved pages back, if the table has a log for this header. It can be repeated after a kill.
    pub(crate) fn restore(table_path: &Path, table: &File, head: &[u8]) -> io::Result<()> {
        let mut log = match state_dir::open(&log_path(table_path), OpenOptions::new().read(true)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            log => log?,
        };

        // A table with another header was completed after the log was written.
        let mut saved_head = [0; HEAD_BYTES];
        if log.read_exact(&mut saved_head).is_err() || saved_head != head {
            return Ok(());
        }

        // If the last entry is incomplete, its page had not changed yet.
        let table_bytes = table.metadata()?.len();
        let mut offset = [0; 8];
        let mut page = [0; PAGE_BYTES];
        while log.read_exact(&mut offset).is_ok() && log.read_exact(&mut page).is_ok() {
            let offset = u64::from_be_bytes(offset);
            if offset < table_bytes {
                table.write_all_at(&page, offset)?;
            }
        }

        Ok(())
    }
}

pub(crate) fn log_path(table_path: &Path) -> PathBuf {
    table_path.with_extension("undo")
}

pub(crate) fn remove_if_present(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
