//! Reads the evidence files concurrently with their writer.

use std::sync::Arc;

use muniment_core::admission::KeptAdmission;
use muniment_core::leaf::{CheckedLeaf, Content, LeafProof};
use muniment_core::tree::HashReader;
use muniment_core::{Blind, Hash, LeafIndex, LogIndex, Stub, Suite, Tree, TreeSize};

use super::address::{ADDRESS_LENGTH, Address};
use super::checkpoints::Checkpoints;
use super::current::RecoveryPoint;
use super::damage::Finding;
use super::dump_files::load_valid_dump;
use super::dump_reader::DumpedState;
use super::extents::locate_row;
use super::file::LedgerFile;
use super::locations::{AdmissionLocation, AdmissionOfLeaf, AdmissionSlot, LeafAddress};
use super::shared::Shared;
use super::state_dump::log_index_of;
use crate::error::StorageError;
use crate::frame::{FRAME_HEADER, FrameHeader, FrameKind, frame_crc};

/// A reader of what the writer has published. Cheap to clone, and safe to hold indefinitely.
#[derive(Clone, Debug)]
pub struct View {
    pub(super) shared: Arc<Shared>,
    pub(super) suite: Suite,
    /// The writer's size, if the writer itself reads. It also sees the leaves that are not published.
    pub(super) appended: Option<TreeSize>,
}

impl View {
    /// The number of published leaves.
    #[must_use]
    pub fn size(&self) -> TreeSize {
        self.appended.unwrap_or_else(|| self.shared.published.lock().0)
    }

    /// The number of published leaves, and their root.
    #[must_use]
    pub fn tree_head(&self) -> (TreeSize, Hash) {
        *self.shared.published.lock()
    }

    /// The root of the published leaves (RFC 9162 2.1.1).
    #[must_use]
    pub fn root(&self) -> Hash {
        self.shared.published.lock().1
    }

    /// The newest recovery point.
    #[must_use]
    pub fn recovery_point(&self) -> RecoveryPoint {
        self.shared.recovery_point()
    }

    /// One message for each damaged file that opening recovered from.
    #[must_use]
    pub fn repairs(&self) -> &[String] {
        &self.shared.repairs
    }

    /// The length of the dump that a start would read: the newest partial or periodic one.
    #[must_use]
    pub fn restart_dump_bytes(&self) -> u64 {
        self.shared.restart_bytes.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// The newest full state dump of the recovery point that is intact. It reads every byte.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn intact_dump(&self) -> Result<Option<DumpedState>, StorageError> {
        let files = &self.shared.files;
        let dump = self.recovery_point().dump;
        load_valid_dump(&*files.disk, &files.dir, (self.shared.ledger_id, dump), &mut Vec::new())
    }

    /// The last entry that a start does not need, even if the newest state dump is damaged. `None` while the
    /// whole log is needed.
    #[must_use]
    pub fn purgeable_index(&self) -> Option<LogIndex> {
        self.shared.older_dump.lock().as_deref().and_then(log_index_of)
    }

    /// The smallest checkpoint note that covers a leaf. After a crash its size may exceed [`View::size`].
    ///
    /// # Errors
    /// As [`Checkpoints::at_or_above`].
    pub fn first_note_covering(&self, leaf: LeafIndex) -> Result<Option<Vec<u8>>, StorageError> {
        let found =
            Checkpoints::new(Arc::clone(&self.shared)).at_or_above(TreeSize(leaf.0.saturating_add(1)))?;
        Ok(found.map(|(_, note)| note))
    }

    /// A leaf's stored stub, checked against its leaf hash.
    ///
    /// # Errors
    /// [`StorageError::Refused`] beyond [`View::size`], [`StorageError::Corrupt`] if the stub and the leaf
    /// hash differ, or a disk error.
    pub fn stub(&self, leaf: LeafIndex) -> Result<[u8; Stub::LENGTH], StorageError> {
        self.shared.files.track_damage(self.checked_stub(leaf))
    }

    fn checked_stub(&self, leaf: LeafIndex) -> Result<[u8; Stub::LENGTH], StorageError> {
        let stub = self.row(leaf, LedgerFile::Stubs)?;
        let hash = self.node(0, leaf.0)?;
        if self.suite.leaf(Tree::Ledger, &stub) != hash {
            return Err(self.stub_mismatch(leaf));
        }
        Ok(stub)
    }

    /// A leaf's blind and record bytes; the frame's checksum is verified.
    ///
    /// # Errors
    /// As [`View::stub`], or [`StorageError::Pruned`] if it is deleted.
    pub fn record(&self, leaf: LeafIndex) -> Result<(Blind, Vec<u8>), StorageError> {
        self.shared.files.track_damage(self.address(leaf).and_then(|address| self.record_at(leaf, &address)))
    }

    /// Reads the bytes from a record's frame on. Returns false if its segment is deleted.
    pub(super) fn read_frames(&self, first: &Address, bytes: &mut [u8]) -> Result<bool, StorageError> {
        let files = &self.shared.files;
        let file = first.records_file();
        let read = files.read(file, first.record.offset.into(), bytes);

        // Ask after the read, which a deletion may have overtaken.
        if files.deleted().contains(file) { Ok(false) } else { read.map(|()| true) }
    }

    fn record_at(&self, leaf: LeafIndex, address: &Address) -> Result<(Blind, Vec<u8>), StorageError> {
        let mut frame = vec![0; address.frame_length()];
        if !self.read_frames(address, &mut frame)? {
            return Err(StorageError::Pruned { leaf });
        }

        let (blind, record) = self.record_in(address, &frame)?;
        Ok((blind, record.to_vec()))
    }

    /// A leaf's stub and decoded record. The record is checked against the stub, and the stub against its leaf hash.
    ///
    /// # Errors
    /// As [`View::record`]. A missing or unreadable file is [`StorageError::Corrupt`] too, so that a start repairs it.
    pub fn checked_leaf(&self, index: LeafIndex) -> Result<CheckedLeaf, StorageError> {
        let files = &self.shared.files;

        files.track_damage(self.read_and_check(index)).map_err(|error| {
            match Finding::from_error(&files.dir, &error) {
                Some(found) => StorageError::corrupt(&files.dir.join(found.file), found.offset, found.what),
                None => error,
            }
        })
    }

    fn read_and_check(&self, index: LeafIndex) -> Result<CheckedLeaf, StorageError> {
        let stub = self.checked_stub(index)?;
        let address = self.address(index)?;
        let (blind, record) = self.record_at(index, &address)?;

        let leaf = LeafProof { index, stub, content: Content::Open { blind, record }, path: Vec::new() };
        leaf.check(self.suite, &self.shared.ledger_id).map_err(|error| {
            let path = self.shared.files.path(address.records_file());
            StorageError::corrupt(&path, address.record.offset.into(), format!("leaf {index}: {error}"))
        })
    }

    /// A leaf's record digest and the location of its admission.
    ///
    /// # Errors
    /// As [`View::leaf_addresses`].
    pub fn leaf_address(&self, leaf: LeafIndex) -> Result<LeafAddress, StorageError> {
        self.shared.files.track_damage(self.address(leaf)).map(|address| LeafAddress::of(&address))
    }

    /// Reads a stored admission. Its signature and root are not verified.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] if it cannot be decoded, or a disk error.
    pub fn kept_admission(&self, location: AdmissionLocation) -> Result<KeptAdmission, StorageError> {
        let (segment, offset) = location.0;
        self.shared.files.track_damage(self.read_admission(segment, offset))
    }

    /// A leaf's admission, if one covers it. The caller must check the signature and the root.
    ///
    /// # Errors
    /// As [`View::leaf_address`] and [`View::kept_admission`].
    pub fn admission(&self, leaf: LeafIndex) -> Result<Option<AdmissionOfLeaf>, StorageError> {
        let Some(AdmissionSlot { location, position }) = self.leaf_address(leaf)?.slot else {
            return Ok(None);
        };
        Ok(Some(AdmissionOfLeaf { kept: self.kept_admission(location)?, position }))
    }

    /// The root of the complete subtree of 2^`level` leaves at position `index` (RFC 9162 2.1.1).
    ///
    /// # Errors
    /// [`StorageError::Refused`] if that subtree is not complete at [`View::size`], or a disk error.
    pub fn node(&self, level: u8, index: u64) -> Result<Hash, StorageError> {
        self.shared.files.track_damage(self.checked_node(level, index))
    }

    fn checked_node(&self, level: u8, index: u64) -> Result<Hash, StorageError> {
        let size = self.size().0;
        if index >= size.checked_shr(u32::from(level)).unwrap_or(0) {
            let what = format!("no complete subtree {index} at level {level} of a tree of {size}");
            return Err(StorageError::refused(what));
        }

        let Shared { files, upper_nodes, .. } = &*self.shared;
        let read = || {
            let mut hash = [0; 32];
            let (number, offset) = locate_row(index, 32);
            files.read(LedgerFile::Tree(level, number), offset, &mut hash)?;
            Ok(Hash(hash))
        };

        // A damaged range is not served from memory either.
        if files.damage.is_known() { read() } else { upper_nodes.get(level, index, read) }
    }

    /// What is known to be damaged in these files.
    #[must_use]
    pub fn damage(&self) -> Vec<Finding> {
        self.shared.files.damage.findings()
    }

    /// Whether any damage is known. If so, nothing computed from these files may be signed.
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        self.shared.files.damage.is_known()
    }

    /// Records a check's findings. From now on, reads of these ranges return [`StorageError::Corrupt`].
    pub fn add_damage(&self, findings: impl IntoIterator<Item = Finding>) {
        let files = &self.shared.files;
        let kept = findings.into_iter().filter(|found| !found.is_in_reports_below(files.deleted().segments));
        kept.for_each(|finding| files.damage.add(finding));
    }

    /// Checks that a range of a file has no known damage, before it is sent to a peer.
    ///
    /// # Errors
    /// [`StorageError::Corrupt`] with the damaged file and offset.
    pub fn check_undamaged(&self, name: &str, offset: u64, length: u64) -> Result<(), StorageError> {
        let files = &self.shared.files;
        files.damage.check_undamaged(&files.dir, name, offset, length)
    }

    /// Records that the tree's hashes do not lead to its root, and returns the error. Only a file check can
    /// tell which file is damaged.
    #[must_use]
    pub fn report_tree_damage(&self, what: String) -> StorageError {
        let path = self.shared.files.dir.join("tree");
        let tracked: Result<(), _> =
            self.shared.files.track_damage(Err(StorageError::corrupt(&path, 0, what.as_str())));
        tracked.err().unwrap_or_else(|| StorageError::corrupt(&path, 0, what))
    }

    /// Blind and record bytes in a frame; its checksum is verified.
    pub(super) fn record_in<'f>(
        &self,
        address: &Address,
        frame: &'f [u8],
    ) -> Result<(Blind, &'f [u8]), StorageError> {
        let damaged = || {
            let path = self.shared.files.path(address.records_file());
            let offset = u64::from(address.record.offset);
            StorageError::corrupt(&path, offset, "the record's frame fails its checksum")
        };

        let (header, payload) = frame.split_first_chunk::<FRAME_HEADER>().ok_or_else(damaged)?;
        let header = FrameHeader::read(header);
        let whole = header.length == address.record.length && header.kind == FrameKind::Record as u8;
        if !whole || frame_crc(address.record.seed, frame) != header.crc {
            return Err(damaged());
        }

        let (blind, record) = payload.split_first_chunk().ok_or_else(damaged)?;
        Ok((Blind(*blind), record))
    }

    fn address(&self, leaf: LeafIndex) -> Result<Address, StorageError> {
        let row = self.row::<ADDRESS_LENGTH>(leaf, LedgerFile::Addresses)?;
        Address::decode(leaf, &row).ok_or_else(|| self.broken_address(leaf))
    }

    fn row<const N: usize>(
        &self,
        leaf: LeafIndex,
        file: impl FnOnce(u32) -> LedgerFile,
    ) -> Result<[u8; N], StorageError> {
        let size = self.size();
        if leaf.0 >= size.0 {
            return Err(StorageError::refused(format!("leaf {leaf} of a ledger of {size}")));
        }
        let mut row = [0; N];
        let (number, offset) = locate_row(leaf.0, N as u64);
        self.shared.files.read(file(number), offset, &mut row)?;
        Ok(row)
    }

    fn read_admission(&self, segment: u32, offset: u32) -> Result<KeptAdmission, StorageError> {
        let (file, offset) = (LedgerFile::Admissions(segment), u64::from(offset));
        let damaged = |what: String| StorageError::corrupt(&self.shared.files.path(file), offset, what);

        let mut header = [0; FRAME_HEADER];
        self.shared.files.read(file, offset, &mut header)?;
        let header = FrameHeader::read(&header);

        let end = self.shared.files.open(file)?.len();
        let end = end.map_err(|error| StorageError::io("measure", &self.shared.files.path(file), error))?;
        if offset + header.frame_length() > end {
            return Err(damaged("the frame's length is wrong".to_owned()));
        }

        let mut payload = vec![0; header.length as usize];
        self.shared.files.read(file, offset + FRAME_HEADER as u64, &mut payload)?;
        if header.kind != FrameKind::Admission as u8 {
            return Err(damaged("there is no admission here".to_owned()));
        }

        KeptAdmission::decode(&payload).map_err(|error| damaged(error.to_string()))
    }
}

impl HashReader for View {
    type Error = StorageError;

    fn node(&self, level: u8, index: u64) -> Result<Hash, StorageError> {
        Self::node(self, level, index)
    }
}
