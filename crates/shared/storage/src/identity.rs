//! The node and ledger that a data directory belongs to. The file is written once
//! (`docs/internals/node-format.md`, "Identity").

use std::path::{Path, PathBuf};

use muniment_core::founding::Founding;
use muniment_core::reader::{Reader, ShapeError};
use muniment_core::{BureauNumber, LedgerId, NodeId, Suite, format_8001};
use thiserror::Error;

use crate::disk::Disk;
use crate::duplicated::{copy_of, replace_both};
use crate::error::StorageError;
use crate::replace::{exists, read_file};
use crate::segment::FORMAT_VERSION;

const MAGIC: &[u8; 8] = b"MUNIIDEN";

/// Name of the file in a node's data directory.
pub const IDENTITY_FILE: &str = "identity";

/// Binds a data directory to one node of one ledger.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The ledger.
    pub ledger_id: LedgerId,
    /// The ledger's origin, which signatures cover.
    pub origin: String,
    /// Its hash suite.
    pub suite: Suite,
    /// The bureau that runs the node.
    pub bureau: BureauNumber,
    /// The node.
    pub node_id: NodeId,
    /// Generated when the node is created. A wiped and recreated directory has a different one.
    pub incarnation: u64,
}

/// Why a directory is not this node's.
#[derive(Clone, Debug, Error)]
pub enum IdentityError {
    /// Written by a build with another disk format.
    #[error("{path} has disk format {found:04x}, and this build reads {FORMAT_VERSION:04x}: {remedy}",
        path = path.display(), remedy = format_remedy(*found))]
    Format {
        /// The file.
        path: PathBuf,
        /// The format version in the file.
        found: u16,
    },
    /// The directory belongs to another ledger.
    #[error("{path} belongs to ledger {found}, not {expected}; check the data directory and the founding file. \
         If the founding file was recreated before anything was written, run `munimentd init` again",
        path = path.display())]
    OtherLedger {
        /// The file.
        path: PathBuf,
        /// The ledger in the file.
        found: LedgerId,
        /// The expected ledger.
        expected: LedgerId,
    },
    /// The directory belongs to another node.
    #[error("{path} belongs to {found}, not {expected}; never run a node on another node's directory",
        path = path.display())]
    OtherNode {
        /// The file.
        path: PathBuf,
        /// The bureau, node and incarnation in the file.
        found: String,
        /// The expected bureau, node and incarnation.
        expected: String,
    },
    /// Neither the file nor its copy is readable.
    #[error("{path} and its copy are damaged; move both away, run `munimentd init`, and start the member", path = path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
    },
    /// The file cannot be read or decoded.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// What to do with a directory of another disk format.
const fn format_remedy(found: u16) -> &'static str {
    match found {
        format_8001::DISK_FORMAT => format_8001::EXPORT_ADVICE,
        _ => "use the build that wrote it",
    }
}

impl Identity {
    /// The identity of a read replica's directory. It has node ID 0, which no member has.
    #[must_use]
    pub fn of_replica(founding: &Founding) -> Self {
        Self {
            ledger_id: founding.ledger_id(),
            origin: founding.origin.clone(),
            suite: founding.suite,
            bureau: BureauNumber(0),
            node_id: NodeId(0),
            incarnation: 0,
        }
    }

    /// Whether the directory is a read replica's, and so has no Raft log.
    #[must_use]
    pub const fn is_replica(&self) -> bool {
        self.node_id.0 == 0
    }

    /// Reads a data directory's identity, from its copy if it is damaged or lost; `None` if it has none yet.
    ///
    /// # Errors
    /// [`IdentityError::Format`] and [`IdentityError::Storage`].
    pub fn load(disk: &dyn Disk, data_dir: &Path) -> Result<Option<Self>, IdentityError> {
        let path = data_dir.join(IDENTITY_FILE);
        let found = Self::load_from(disk, &path);

        let is_lost = match &found {
            Ok(found) => found.is_none(),
            Err(IdentityError::Storage(error)) => error.is_damage(),
            Err(_) => false,
        };
        if !is_lost {
            return found;
        }

        match Self::load_from(disk, &copy_of(&path)) {
            Ok(Some(copy)) => Ok(Some(copy)),
            _ if found.is_err() => Err(IdentityError::Damaged { path }),
            _ => found,
        }
    }

    pub(crate) fn load_from(disk: &dyn Disk, path: &Path) -> Result<Option<Self>, IdentityError> {
        if !exists(disk, path)? {
            return Ok(None);
        }
        let bytes = read_file(disk, path)?;
        Self::decode(path, &bytes).map(Some)
    }

    /// Checks that a data directory belongs to this node, or writes this identity if it has none yet.
    ///
    /// # Errors
    /// [`IdentityError`] says what differs.
    pub fn claim(&self, disk: &dyn Disk, data_dir: &Path) -> Result<(), IdentityError> {
        let path = data_dir.join(IDENTITY_FILE);
        let Some(found) = Self::load(disk, data_dir)? else {
            return Ok(replace_both(disk, &path, &self.encode())?);
        };

        if found.ledger_id != self.ledger_id {
            return Err(IdentityError::OtherLedger {
                path,
                found: found.ledger_id,
                expected: self.ledger_id,
            });
        }
        if found != *self {
            return Err(IdentityError::OtherNode {
                path,
                found: found.describe(),
                expected: self.describe(),
            });
        }

        Ok(())
    }

    fn describe(&self) -> String {
        if self.is_replica() {
            return "a read replica".to_owned();
        }
        let Self { bureau, node_id, incarnation, suite, origin, .. } = self;
        format!("node {node_id} of bureau {bureau}, incarnation {incarnation:016x}, {origin}, {suite}")
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        bytes.extend_from_slice(&FORMAT_VERSION.to_be_bytes());
        bytes.extend_from_slice(&self.ledger_id.0);

        for text in [self.origin.as_str(), self.suite.name()] {
            let length = u32::try_from(text.len()).expect("origins and suite names are short");
            bytes.extend_from_slice(&length.to_be_bytes());
            bytes.extend_from_slice(text.as_bytes());
        }

        bytes.extend_from_slice(&self.bureau.0.to_be_bytes());
        bytes.extend_from_slice(&self.node_id.0.to_be_bytes());
        bytes.extend_from_slice(&self.incarnation.to_be_bytes());

        bytes.extend_from_slice(blake3::hash(&bytes).as_bytes());
        bytes
    }

    fn decode(path: &Path, bytes: &[u8]) -> Result<Self, IdentityError> {
        let damaged = |what: &str| StorageError::corrupt(path, 0, what);
        let Some((MAGIC, rest)) = bytes.split_first_chunk::<8>() else {
            return Err(damaged("not an identity file").into());
        };

        // Check the version first: a later format may have a different layout.
        let version = rest.first_chunk().map(|version| u16::from_be_bytes(*version));
        match version {
            Some(FORMAT_VERSION) => {}
            Some(found) => return Err(IdentityError::Format { path: path.to_owned(), found }),
            None => return Err(damaged("the file is truncated").into()),
        }

        let Some((content, digest)) = bytes.split_last_chunk::<32>() else {
            return Err(damaged("the file is truncated").into());
        };
        if blake3::hash(content).as_bytes() != digest {
            return Err(damaged("the digest at its end does not match").into());
        }

        let identity = Self::read(&content[10..]).map_err(|error| damaged(&error.to_string()))?;
        Ok(identity.ok_or_else(|| damaged("unknown suite, or an origin that is not UTF-8"))?)
    }

    fn read(content: &[u8]) -> Result<Option<Self>, ShapeError> {
        let mut reader = Reader::new(content);
        let ledger_id = LedgerId(reader.array()?);
        let origin = reader.block()?;
        let suite = reader.block()?;
        let bureau = reader.u32()?;
        let node_id = reader.u64()?;
        let incarnation = reader.u64()?;
        reader.end()?;

        let suite = str::from_utf8(suite).ok().and_then(Suite::from_name);
        let (Ok(origin), Some(suite)) = (str::from_utf8(origin), suite) else {
            return Ok(None);
        };

        Ok(Some(Self {
            ledger_id,
            origin: origin.to_owned(),
            suite,
            bureau: BureauNumber(bureau),
            node_id: NodeId(node_id),
            incarnation,
        }))
    }
}
