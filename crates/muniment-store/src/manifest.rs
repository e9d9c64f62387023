//! What another node needs to take over a sync point: its files and their lengths. No digests: they would be the peer's word, and cost
//! it a look at every byte that it has.
//!
//! A manifest is not believed: [`crate::install::install`] holds the files against a root that q members signed.

use std::path::Path;
use std::sync::Arc;

use muniment_core::{Hash, LeafIndex, TreeSize};

use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::ledger::current::{CURRENT_FILE, Current};
use crate::ledger::derived_point::DERIVED_FILE;
use crate::ledger::{EntryPosition, LedgerFile, check_dump};

/// Bytes asked for at a time, at most.
///
/// One takes 2 s over 1 Mbit/s, which is well within the time that an answer may take.
pub const RANGE_BYTES: u64 = 256 * 1024;

/// The evidence files of a sync point, and its world dump.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Manifest {
    pub(crate) current: Current,
}

/// One file to fetch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManifestFile {
    /// Path below `ledger/`.
    pub name: String,
    /// Bytes; the file itself may be longer by now.
    pub bytes: u64,
}

/// Where files come from: a peer, or a directory.
pub trait FileSource {
    /// Reads `length` bytes at `offset` of a file that the manifest names.
    ///
    /// # Errors
    /// What went wrong; the whole fetch then fails, and may be tried again with a newer manifest.
    fn read(&self, name: &str, offset: u64, length: u64) -> Result<Vec<u8>, StorageError>;
}

/// The files of a ledger directory on this machine, as peers may read them.
#[derive(Clone, Debug)]
pub struct DirectorySource {
    disk: Arc<dyn Disk>,
    ledger_dir: std::path::PathBuf,
}

impl Manifest {
    /// Describes the newest sync point of a ledger directory; may run beside its writer. Checkpoints are each node's
    /// own and left out.
    ///
    /// # Errors
    /// [`StorageError::Refused`] before the first sync point; else what the disk answers.
    pub fn describe(disk: &dyn Disk, ledger_dir: &Path) -> Result<Self, StorageError> {
        Self::describe_point(disk, ledger_dir, CURRENT_FILE)
    }

    /// As [`Manifest::describe`], of the newest derived point whose leaf is in the ledger.
    ///
    /// # Errors
    /// [`StorageError::Refused`] before there is one; else what the disk answers.
    pub fn describe_derived(disk: &dyn Disk, ledger_dir: &Path) -> Result<Self, StorageError> {
        Self::describe_point(disk, ledger_dir, DERIVED_FILE)
    }

    fn describe_point(disk: &dyn Disk, ledger_dir: &Path, name: &str) -> Result<Self, StorageError> {
        let Some(mut current) = Current::load_from(disk, &ledger_dir.join(name))? else {
            return Err(StorageError::refused(format!("there is no {name} to describe yet")));
        };
        current.lengths.retain(|file, _| file.is_common());
        Ok(Self { current })
    }

    /// Leaves of the sync point.
    #[must_use]
    pub const fn size(&self) -> TreeSize {
        self.current.point.size
    }

    /// Root that it claims.
    #[must_use]
    pub const fn root(&self) -> Hash {
        self.current.point.root
    }

    /// The derived leaf that stands for the point, if it has one.
    #[must_use]
    pub const fn leaf(&self) -> Option<LeafIndex> {
        self.current.point.leaf
    }

    /// The entry that it follows.
    #[must_use]
    pub const fn position(&self) -> Option<EntryPosition> {
        self.current.point.position
    }

    /// As it was given with the sync point.
    #[must_use]
    pub fn membership(&self) -> &[u8] {
        &self.current.point.membership
    }

    /// The world dump of its state, as [`Manifest::files`] names it.
    #[must_use]
    pub fn dump_name(&self) -> Option<String> {
        self.current.point.dump.map(|dump| format!("world/{}", dump.file_name()))
    }

    /// Reads the world dump of this node's own point as a whole.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if it is not what was dumped; else what the disk answers.
    pub fn check_dump(&self, disk: &dyn Disk, ledger_dir: &Path) -> Result<(), StorageError> {
        let Current { ledger_id, point, .. } = &self.current;
        point.dump.as_ref().map_or(Ok(()), |dump| check_dump(disk, ledger_dir, *ledger_id, dump).map(drop))
    }

    /// Its files, each up to where it ends at the point.
    #[must_use]
    pub fn files(&self) -> Vec<ManifestFile> {
        let evidence = self.current.lengths.iter();
        let evidence = evidence.map(|(file, bytes)| ManifestFile { name: file.relative(), bytes: *bytes });
        let dump = self.dump_name().zip(self.current.point.dump);
        let dump = dump.map(|(name, dump)| ManifestFile { name, bytes: dump.bytes });
        evidence.chain(dump).collect()
    }

    /// Bytes for a peer: those of `CURRENT`.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.current.encode()
    }

    /// Reads what a peer sent.
    ///
    /// # Errors
    /// [`StorageError::Refused`] if it is no manifest.
    pub fn decode(bytes: &[u8]) -> Result<Self, StorageError> {
        let refused = |what: String| StorageError::refused(format!("the peer's manifest: {what}"));
        let current = Current::decode(Path::new(CURRENT_FILE), bytes);
        let current = current.map_err(|error| refused(error.to_string()))?;
        if current.lengths.keys().any(|file| !file.is_common()) {
            return Err(refused("it lists files that are local to each node".to_owned()));
        }
        Ok(Self { current })
    }
}

impl DirectorySource {
    /// Serves the evidence files below `ledger_dir`.
    #[must_use]
    pub fn new(disk: Arc<dyn Disk>, ledger_dir: &Path) -> Self {
        Self { disk, ledger_dir: ledger_dir.to_owned() }
    }
}

impl FileSource for DirectorySource {
    /// Only evidence files that are the same on all nodes, and world dumps; one range at a time.
    fn read(&self, name: &str, offset: u64, length: u64) -> Result<Vec<u8>, StorageError> {
        let is_dump = name.strip_prefix("world/").is_some_and(|dump| {
            dump.len() == 33 && dump.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
        });
        let is_common = LedgerFile::parse(name).is_some_and(LedgerFile::is_common);
        if !(is_dump || is_common) || length > RANGE_BYTES {
            return Err(StorageError::refused(format!("{length} bytes of {name:?} are not for peers")));
        }
        let path = self.ledger_dir.join(name);
        let file = self.disk.open(&path).at("open", &path)?;
        let mut buffer = vec![0; usize::try_from(length).expect("a range is small")];
        file.read_at(&mut buffer, offset).at("read", &path)?;
        Ok(buffer)
    }
}

/// Offset and length of each range of a file from `start` to `end`, as peers ask for them.
pub fn ranges(start: u64, end: u64) -> impl Iterator<Item = (u64, u64)> {
    let starts = (start..end).step_by(usize::try_from(RANGE_BYTES).expect("256 KiB"));
    starts.map(move |offset| (offset, RANGE_BYTES.min(end - offset)))
}
