//! The files of an import, as they were when it began.
//!
//! They are opened one after another, because there may be more than a process may have open. Logs may be rotated meanwhile: then a name
//! leads to other rows than it did, and a whole file is never read. An inode does not tell: a log may be emptied in its place, or replaced by a
//! longer copy. What the file began with does.

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use muniment_core::{Hash, Suite};

/// Bytes of a file's beginning that are compared.
const BEGINNING_BYTES: u64 = 16 * 1024;

/// A file that the user named.
pub(crate) struct Named {
    pub(crate) path: PathBuf,
    /// 0 of a pipe, and of what is not there.
    pub(crate) bytes: u64,
    beginning: Option<Hash>,
}

impl Named {
    pub(crate) fn new(path: &Path) -> Self {
        let bytes = size(path);
        Self { path: path.to_owned(), bytes, beginning: beginning(path, bytes) }
    }

    /// Whether the name no longer leads to the rows that it had.
    pub(crate) fn was_replaced(&self) -> bool {
        size(&self.path) < self.bytes || beginning(&self.path, self.bytes) != self.beginning
    }
}

fn size(path: &Path) -> u64 {
    fs::metadata(path).ok().filter(fs::Metadata::is_file).map_or(0, |file| file.len())
}

/// What can't be read is named when its turn comes.
fn beginning(path: &Path, bytes: u64) -> Option<Hash> {
    let mut text = Vec::new();
    if bytes > 0 {
        File::open(path).ok()?.take(bytes.min(BEGINNING_BYTES)).read_to_end(&mut text).ok()?;
    }
    Some(Suite::Blake3.hash(&[&text]))
}
