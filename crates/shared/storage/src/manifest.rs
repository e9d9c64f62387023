//! Manifests: the files and lengths that another node needs to install a recovery point. There are no file
//! digests, which would be only the peer's claim and would require it to read all its data.
//!
//! A manifest is not trusted: [`crate::install::install`] checks the files against a root that q members
//! signed.

use std::path::Path;
use std::sync::Arc;

use muniment_core::{Hash, LeafIndex, LedgerId, TreeSize};

use crate::disk::Disk;
use crate::error::{At, StorageError};
use crate::ledger::current::{CURRENT_FILE, Current};
use crate::ledger::snapshots::DERIVED_FILE;
use crate::ledger::{DumpedState, EntryPosition, LedgerFile, open_dump};

/// The most bytes in one request.
///
/// A range takes 2 s at 1 Mbit/s, which is well within the request timeout.
pub const RANGE_BYTES: u64 = 256 * 1024;

/// The evidence files and the state dump of a recovery point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Manifest {
    pub(crate) current: Current,
}

/// One file to fetch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManifestFile {
    /// Path below `ledger/`.
    pub name: String,
    /// The length at the recovery point. The file may have grown since.
    pub bytes: u64,
}

/// Where files come from: a peer, or a directory.
pub trait FileSource {
    /// Reads `length` bytes at `offset` of a file in the manifest.
    ///
    /// # Errors
    /// Any error fails the whole fetch, which may be retried with a newer manifest.
    fn read(&self, name: &str, offset: u64, length: u64) -> Result<Vec<u8>, StorageError>;
}

/// The files of a ledger directory on this machine, as peers may read them.
#[derive(Clone, Debug)]
pub struct DirectorySource {
    disk: Arc<dyn Disk>,
    ledger_dir: std::path::PathBuf,
}

impl Manifest {
    /// Describes the newest recovery point of a ledger directory, while its writer may be running.
    /// Checkpoints are local to each node and are omitted.
    ///
    /// # Errors
    /// [`StorageError::Refused`] before the first recovery point, or a disk error.
    pub fn describe(disk: &dyn Disk, ledger_dir: &Path) -> Result<Self, StorageError> {
        Self::describe_point(disk, ledger_dir, CURRENT_FILE)
    }

    /// As [`Manifest::describe`], for the newest certified snapshot.
    ///
    /// # Errors
    /// [`StorageError::Refused`] if there is none yet, or a disk error.
    pub fn describe_snapshot(disk: &dyn Disk, ledger_dir: &Path) -> Result<Self, StorageError> {
        Self::describe_point(disk, ledger_dir, DERIVED_FILE)
    }

    fn describe_point(disk: &dyn Disk, ledger_dir: &Path, name: &str) -> Result<Self, StorageError> {
        let Some(mut current) = Current::load_from(disk, &ledger_dir.join(name))? else {
            return Err(StorageError::refused(format!("there is no {name} to describe yet")));
        };
        current.lengths.retain(|file, _| file.is_common());
        Ok(Self { current })
    }

    /// The claimed ledger.
    #[must_use]
    pub const fn ledger_id(&self) -> LedgerId {
        self.current.ledger_id
    }

    /// Whether it lists exactly the files of a snapshot of its size. Checks of the leaves would not notice
    /// further files, or further bytes in the tree's files.
    #[must_use]
    pub fn is_whole_snapshot(&self) -> bool {
        self.current.is_whole_snapshot()
    }

    /// The tree size.
    #[must_use]
    pub const fn size(&self) -> TreeSize {
        self.current.point.size
    }

    /// The claimed root.
    #[must_use]
    pub const fn root(&self) -> Hash {
        self.current.point.root
    }

    /// The derived leaf that certifies the snapshot, if there is one.
    #[must_use]
    pub const fn leaf(&self) -> Option<LeafIndex> {
        self.current.point.leaf
    }

    /// The reports below this leaf are omitted; 0 if none is. Only a check of the files proves that they may be.
    #[must_use]
    pub const fn kept_from(&self) -> LeafIndex {
        self.current.deleted.kept_from
    }

    /// The last entry applied.
    #[must_use]
    pub const fn position(&self) -> Option<EntryPosition> {
        self.current.point.position
    }

    /// The Raft layer's opaque data, as given when the recovery point was prepared.
    #[must_use]
    pub fn membership(&self) -> &[u8] {
        &self.current.point.membership
    }

    /// The state dump's name in [`Manifest::files`].
    #[must_use]
    pub fn dump_name(&self) -> Option<String> {
        self.current.point.dump.map(|dump| format!("world/{}", dump.file_name()))
    }

    /// Opens the state dump of a manifest that describes this node's files. Its reader verifies it.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if the dump is damaged, or a disk error.
    pub fn open_dump(&self, disk: &dyn Disk, ledger_dir: &Path) -> Result<Option<DumpedState>, StorageError> {
        let Current { ledger_id, point, .. } = &self.current;
        point.dump.as_ref().map(|dump| open_dump(disk, ledger_dir, *ledger_id, dump)).transpose()
    }

    /// The files, with their lengths at the recovery point.
    #[must_use]
    pub fn files(&self) -> Vec<ManifestFile> {
        let evidence = self.current.lengths.iter();
        let evidence = evidence.map(|(file, bytes)| ManifestFile { name: file.relative(), bytes: *bytes });
        let dump = self.dump_name().zip(self.current.point.dump);
        let dump = dump.map(|(name, dump)| ManifestFile { name, bytes: dump.bytes });
        evidence.chain(dump).collect()
    }

    /// Encodes the manifest for a peer, in the format of `CURRENT`.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.current.encode()
    }

    /// Decodes a peer's manifest.
    ///
    /// # Errors
    /// [`StorageError::Refused`] if the bytes are not a valid manifest.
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
    /// Serves only state dumps and files that are identical on all nodes, at most one range per call.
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
