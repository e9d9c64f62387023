//! `CURRENT`: the stored recovery point (`docs/internals/node-format.md`, "CURRENT").

use std::collections::BTreeMap;
use std::path::Path;

use muniment_core::reader::{Reader, ShapeError};
use muniment_core::{Hash, LeafIndex, LedgerId, Stub, Tree, TreeSize};

use super::address::ADDRESS_LENGTH;
use super::cursor::Cursors;
use super::deleted::Deleted;
use super::dump_writer::DumpHeader;
use super::entry_position::{EntryPosition, read_position, write_position};
use super::file::LedgerFile;
use super::lengths;
use super::state_dump::StateDumpRef;
use crate::disk::Disk;
use crate::duplicated::replace_both;
use crate::error::StorageError;
use crate::identity::Identity;
use crate::replace::{exists, read_file};
use crate::segment::FORMAT_VERSION;

const MAGIC: &[u8; 8] = b"MUNICURR";
/// The most that the tree size and all lengths may add up to: 64 PiB.
const CLAIMED_MAX: u64 = 1 << 56;

pub(crate) const CURRENT_FILE: &str = "CURRENT";

/// A durable state of the evidence files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryPoint {
    /// The last entry applied; `None` before the first.
    pub position: Option<EntryPosition>,
    /// The Raft layer's opaque data, as given when the recovery point was prepared.
    pub membership: Vec<u8>,
    /// The number of leaves.
    pub size: TreeSize,
    /// Root at that size.
    pub root: Hash,
    /// Bytes of the record segments that this node has.
    pub record_bytes: u64,
    /// The newest state dump. Replay starts after it.
    pub dump: Option<StateDumpRef>,
    /// The derived leaf that certifies this point, if it is a certified snapshot.
    pub leaf: Option<LeafIndex>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Current {
    pub(crate) ledger_id: LedgerId,
    pub(crate) point: RecoveryPoint,
    /// The ends of the segment sequences at the recovery point.
    pub(crate) cursors: Cursors,
    /// The length of every file at the recovery point.
    pub(crate) lengths: BTreeMap<LedgerFile, u64>,
    /// The segments that `lengths` omits.
    pub(crate) deleted: Deleted,
}

impl Current {
    pub(crate) fn empty(identity: &Identity) -> Self {
        let point = RecoveryPoint {
            position: None,
            membership: Vec::new(),
            size: TreeSize(0),
            root: identity.suite.empty(Tree::Ledger),
            record_bytes: 0,
            dump: None,
            leaf: None,
        };
        let ledger_id = identity.ledger_id;
        let cursors = Cursors::default();
        Self { ledger_id, point, cursors, lengths: BTreeMap::new(), deleted: Deleted::default() }
    }

    /// The header of a state dump at this point.
    pub(super) fn dump_header(&self) -> DumpHeader {
        let size = self.point.size;
        let position = self.point.position.unwrap_or_default();
        DumpHeader { ledger_id: self.ledger_id, size, position, cursors: self.cursors }
    }

    /// Removes the files that are local to each node.
    pub(crate) fn common(mut self) -> Self {
        self.lengths.retain(|file, _| file.is_common());
        self
    }

    /// Omits deleted segments, unless it omits more already.
    pub(crate) fn drop_reports(&mut self, deleted: Deleted) {
        if deleted.segments > self.deleted.segments {
            self.deleted = deleted;
            self.lengths.retain(|file, _| !deleted.contains(*file));
            self.point.record_bytes = record_bytes(&self.lengths);
        }
    }

    /// Whether it lists exactly the common files that its size and cursors imply, and a dump of that size.
    pub(crate) fn is_whole_snapshot(&self) -> bool {
        let RecoveryPoint { size, position, dump, .. } = &self.point;
        dump.is_some_and(|dump| (dump.size, Some(dump.position)) == (*size, *position))
            && lengths::are_implied(&self.lengths, *size, &self.cursors, self.deleted)
    }

    /// If the stub or address files' total length does not match the tree size, returns it and the row width.
    pub(crate) fn row_length_mismatch(&self) -> Option<(u64, u64)> {
        let widths = [
            (LedgerFile::Stubs as fn(u32) -> LedgerFile, Stub::LENGTH as u64),
            (LedgerFile::Addresses, ADDRESS_LENGTH as u64),
        ];
        let bytes = |file: fn(u32) -> LedgerFile| -> u64 {
            (0..).map_while(|number| self.lengths.get(&file(number)).copied()).sum()
        };
        let mut files = widths.into_iter().map(|(file, width)| (bytes(file), width));
        files.find(|(bytes, width)| *bytes != self.point.size.0 * width)
    }

    pub(crate) fn load(disk: &dyn Disk, ledger_dir: &Path) -> Result<Option<Self>, StorageError> {
        Self::load_from(disk, &ledger_dir.join(CURRENT_FILE))
    }

    /// Reads a file in the format of `CURRENT`; `None` if it does not exist.
    pub(crate) fn load_from(disk: &dyn Disk, path: &Path) -> Result<Option<Self>, StorageError> {
        if !exists(disk, path)? {
            return Ok(None);
        }
        Self::decode(path, &read_file(disk, path)?).map(Some)
    }

    /// Replaces `CURRENT`. Durable on return; an earlier crash leaves the old file or the new one.
    pub(crate) fn store(&self, disk: &dyn Disk, ledger_dir: &Path) -> Result<(), StorageError> {
        self.store_as(disk, &ledger_dir.join(CURRENT_FILE))
    }

    /// As [`Current::store`], under another name.
    pub(crate) fn store_as(&self, disk: &dyn Disk, path: &Path) -> Result<(), StorageError> {
        replace_both(disk, path, &self.encode())
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        bytes.extend_from_slice(&FORMAT_VERSION.to_be_bytes());
        bytes.extend_from_slice(&self.ledger_id.0);

        let RecoveryPoint { position, membership, size, root, record_bytes: _, dump, leaf } = &self.point;
        bytes.push(u8::from(position.is_some()));
        write_position(&mut bytes, position.unwrap_or_default());
        write_block(&mut bytes, membership);
        bytes.extend_from_slice(&size.0.to_be_bytes());
        bytes.extend_from_slice(&root.0);

        bytes.push(u8::from(dump.is_some()));
        if let Some(dump) = dump {
            bytes.extend_from_slice(&dump.size.0.to_be_bytes());
            write_position(&mut bytes, dump.position);
            bytes.extend_from_slice(&dump.bytes.to_be_bytes());
            bytes.extend_from_slice(&dump.digest);
        }

        bytes.push(u8::from(leaf.is_some()));
        bytes.extend_from_slice(&leaf.map_or(0, LeafIndex::get).to_be_bytes());

        self.cursors.write(&mut bytes);
        lengths::write(&mut bytes, &self.lengths);
        self.deleted.write(&mut bytes);

        bytes.extend_from_slice(blake3::hash(&bytes).as_bytes());
        bytes
    }

    pub(crate) fn decode(path: &Path, bytes: &[u8]) -> Result<Self, StorageError> {
        let damaged = |what: String| StorageError::corrupt(path, 0, what);
        let content = bytes.split_last_chunk::<32>().filter(|(content, digest)| {
            content.len() > 10 && &content[..8] == MAGIC && blake3::hash(content).as_bytes() == *digest
        });
        let Some((content, _)) = content else {
            return Err(damaged("its digest does not match".to_owned()));
        };

        let version = u16::from_be_bytes([content[8], content[9]]);
        if version != FORMAT_VERSION {
            return Err(damaged(format!("format version {version}; this build knows {FORMAT_VERSION}")));
        }

        let current = Self::read(&content[10..]).map_err(|error| damaged(error.to_string()))?;
        current.ok_or_else(|| damaged("it lists an unknown file, or impossible lengths".to_owned()))
    }

    fn read(content: &[u8]) -> Result<Option<Self>, ShapeError> {
        let mut reader = Reader::new(content);
        let ledger_id = LedgerId(reader.array()?);

        let has_position = reader.u8()? != 0;
        let position = read_position(&mut reader)?;
        let membership = reader.block()?.to_vec();
        let size = TreeSize(reader.u64()?);
        let root = Hash(reader.array()?);

        let dump = match reader.u8()? {
            0 => None,
            _ => Some(StateDumpRef {
                size: TreeSize(reader.u64()?),
                position: read_position(&mut reader)?,
                bytes: reader.u64()?,
                digest: reader.array()?,
            }),
        };

        let has_leaf = reader.u8()? != 0;
        let leaf = LeafIndex(reader.u64()?);
        let leaf = has_leaf.then_some(leaf);

        let cursors = Cursors::read(&mut reader)?;
        let Some(lengths) = lengths::read(&mut reader)? else { return Ok(None) };
        let Some(deleted) = Deleted::read(&mut reader)? else { return Ok(None) };
        reader.end()?;

        if deleted.kept_from.0 > size.0 || deleted.segments > cursors.reports().segment {
            return Ok(None);
        }

        // With this bound, no sum of lengths overflows.
        let claimed = lengths.values().copied().chain(dump.map(|dump| dump.bytes));
        if claimed.fold(size.0, u64::saturating_add) > CLAIMED_MAX {
            return Ok(None);
        }

        let position = has_position.then_some(position);
        let record_bytes = record_bytes(&lengths);
        let point = RecoveryPoint { position, membership, size, root, record_bytes, dump, leaf };
        Ok(Some(Self { ledger_id, point, cursors, lengths, deleted }))
    }
}

pub(super) fn record_bytes(lengths: &BTreeMap<LedgerFile, u64>) -> u64 {
    lengths.iter().filter(|(file, _)| matches!(file, LedgerFile::Records(..))).map(|(_, bytes)| bytes).sum()
}

pub(crate) fn write_block(bytes: &mut Vec<u8>, block: &[u8]) {
    let length = u32::try_from(block.len()).expect("names and memberships are short");
    bytes.extend_from_slice(&length.to_be_bytes());
    bytes.extend_from_slice(block);
}
