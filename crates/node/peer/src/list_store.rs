//! The file in a node's data directory that keeps its revocation lists across a restart.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use muniment_io::draft::write_public;
use muniment_proto::peer::v1::{SignedList, StoredLists};
use prost::Message as _;

use crate::tls::Trust;

const FILE: &str = "REVOCATIONS";
const FILE_BYTES_MAX: usize = 256 * 1024 * 1024;

/// The lists on disk. The file is only a cache: each list is verified again when it is read, and what
/// is lost is fetched again.
#[derive(Debug)]
pub struct ListStore {
    file: PathBuf,
    /// What the file has. `None` if it is damaged.
    stored: Option<Vec<SignedList>>,
    /// Whether the last write failed, which is logged only once.
    has_failed: bool,
}

impl ListStore {
    /// Reads the file of a data directory. Neither has to exist.
    #[must_use]
    pub fn open(data_dir: &Path) -> Self {
        let file = data_dir.join(FILE);
        let stored = match muniment_io::read_small(&file, FILE_BYTES_MAX) {
            Ok(bytes) => StoredLists::decode(&bytes[..]).ok().map(|stored| stored.lists),
            Err(error) => (error.kind() == ErrorKind::NotFound).then(Vec::new),
        };
        Self { file, stored, has_failed: false }
    }

    /// Gives `trust` the stored lists that are authentic, and that its files do not supersede.
    pub fn restore(&self, trust: &Trust) {
        trust.restore_lists(self.stored.as_deref().unwrap_or_default());
    }

    /// Writes the lists of `trust`, unless the file has them already. It blocks. A failure is logged.
    pub fn save(&mut self, trust: &Trust) {
        let fetched = StoredLists { lists: trust.kept_lists() };
        if self.stored.as_ref() == Some(&fetched.lists) {
            return;
        }

        // A crash leaves the previous lists, and the node fetches the newer ones again.
        let written = write_public(&self.file, &fetched.encode_to_vec());
        match &written {
            Ok(()) => self.stored = Some(fetched.lists),
            Err(_) if self.has_failed => {}
            Err(error) => tracing::warn!(%error, "cannot keep the revocation lists; retrying"),
        }
        self.has_failed = written.is_err();
    }
}
