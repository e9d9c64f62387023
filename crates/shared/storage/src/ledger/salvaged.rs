//! Writing leaves of which a part may be lost.
//!
//! A lost record or admission becomes an empty frame, and a lost stub a row of zeros. Every read reports
//! these as damage. The leaf's hash is written all the same, so that the other leaves keep their proofs.

use muniment_core::{Hash, LeafIndex, RetentionClass, Stub};

use super::address::Address;
use super::cursor::Sequence;
use super::extents::Extents;
use super::file::LedgerFile;
use super::writer::{Writer, enter_leaf, length};
use crate::error::StorageError;
use crate::frame::FrameKind;

/// What is left of a leaf.
#[derive(Clone, Debug)]
pub struct SalvagedLeaf {
    /// Its hash in the tree.
    pub hash: Hash,
    /// Its stub; `None` if it is lost.
    pub stub: Option<[u8; Stub::LENGTH]>,
    /// Its retention class.
    pub class: RetentionClass,
    /// Its blind and its record; empty if they are lost.
    pub payload: Vec<u8>,
    /// The record's digest, which the receipts of its admission's other leaves need.
    pub record_digest: Hash,
    /// Its position in its admission.
    pub position: u16,
}

impl Writer {
    /// Appends one admission's leaves. `admission` is empty if it is lost, and `None` if they need none.
    ///
    /// # Errors
    /// If disk I/O fails. The failure is permanent.
    pub fn append_salvaged(
        &mut self,
        admission: Option<&[u8]>,
        leaves: &[SalvagedLeaf],
    ) -> Result<(), StorageError> {
        self.shared.files.health.check()?;

        let mut extents = Extents::default();
        let first = self.size().0;
        let admission = admission.map(|kept| {
            let cursor = &mut self.cursors.admissions;
            let fill = |out: &mut Vec<u8>| out.extend(kept);
            let place = cursor.push(
                Sequence::Admissions,
                &mut extents,
                FrameKind::Admission,
                length(kept.len()),
                fill,
            );
            (place.segment, place.offset)
        });

        for (index, leaf) in (first..).zip(leaves) {
            let SalvagedLeaf { class, position, record_digest, .. } = *leaf;
            if let Some(stub) = &leaf.stub {
                enter_leaf(&mut self.cursors, &mut self.last_stub, stub);
            }

            let cursor = self.cursors.records(class);
            let fill = |out: &mut Vec<u8>| out.extend(&leaf.payload);
            let bytes = length(leaf.payload.len());
            let record = cursor.push(Sequence::Records(class), &mut extents, FrameKind::Record, bytes, fill);

            let address = Address { class, record, admission, position, record_digest };
            extents.push_row(LedgerFile::Addresses, index, &address.encode(LeafIndex(index)));
            extents.push_row(LedgerFile::Stubs, index, &leaf.stub.unwrap_or([0; Stub::LENGTH]));
        }

        self.frontier.extend(leaves.iter().map(|leaf| leaf.hash).collect(), |level, first, hashes| {
            extents.push_rows(
                |number| LedgerFile::Tree(level, number),
                first,
                hashes.iter().map(|hash| hash.0),
            );
        });

        let written = extents.list.iter().try_for_each(|extent| self.write(extent));
        written.map_err(|error| self.shared.files.health.fail(error))
    }
}
