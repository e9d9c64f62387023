//! Address rows: the locations of a leaf's record and admission, and the record's digest. They are computed
//! data, 64 bytes per leaf (`docs/internals/node-format.md`, "Addresses"). The digests of an admission's
//! records are adjacent here, and a receipt's admission path is built from them.

use muniment_core::{Hash, LeafIndex, RetentionClass};

use super::cursor::{FrameLocation, FramePosition, Sequence};
use super::file::LedgerFile;
use crate::frame::FRAME_HEADER;

pub(crate) const ADDRESS_LENGTH: usize = 64;
const CHECKSUM_OFFSET: usize = ADDRESS_LENGTH - 4;

/// The segment number stored for a leaf without an admission.
const NO_ADMISSION: u32 = u32::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Address {
    pub(crate) class: RetentionClass,
    /// The record's frame, with its CRC seed so that every read can be checked.
    pub(crate) record: FrameLocation,
    /// Segment and offset of the admission's frame.
    pub(crate) admission: Option<(u32, u32)>,
    /// Position of the record in its admission, from 0.
    pub(crate) position: u16,
    /// H("muniment/v1/record" 00 blind record).
    pub(crate) record_digest: Hash,
}

impl Address {
    pub(super) const fn records_file(&self) -> LedgerFile {
        LedgerFile::Records(self.class, self.record.segment)
    }

    pub(super) const fn frame_length(&self) -> usize {
        FRAME_HEADER + self.record.length as usize
    }

    /// The position of the leaf's frame in a segment sequence, if it has one there.
    pub(crate) fn frame(&self, sequence: Sequence) -> Option<FramePosition> {
        match sequence {
            Sequence::Records(class) => {
                (class == self.class).then_some((self.record.segment, self.record.offset))
            }
            Sequence::Admissions => self.admission,
            Sequence::Checkpoints(_) => None,
        }
    }

    pub(crate) fn encode(&self, leaf: LeafIndex) -> [u8; ADDRESS_LENGTH] {
        let (segment, offset) = self.admission.unwrap_or((NO_ADMISSION, 0));
        let FrameLocation { segment: record_segment, offset: record_offset, length, seed } = self.record;

        let mut bytes = [0; ADDRESS_LENGTH];
        let words = [record_segment, record_offset, length, seed, segment, offset];
        for (at, word) in words.into_iter().enumerate() {
            bytes[4 * at..4 * at + 4].copy_from_slice(&word.to_be_bytes());
        }

        bytes[24..26].copy_from_slice(&self.position.to_be_bytes());
        bytes[26] = self.class.number();
        bytes[28..CHECKSUM_OFFSET].copy_from_slice(&self.record_digest.0);

        let crc = checksum(leaf, &bytes);
        bytes[CHECKSUM_OFFSET..].copy_from_slice(&crc.to_be_bytes());
        bytes
    }

    /// Reads a row; `None` if its checksum or a field is wrong.
    pub(crate) fn decode(leaf: LeafIndex, bytes: &[u8; ADDRESS_LENGTH]) -> Option<Self> {
        let word = |at: usize| u32::from_be_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]]);
        if word(CHECKSUM_OFFSET) != checksum(leaf, bytes) || bytes[27] != 0 {
            return None;
        }
        Some(Self {
            class: RetentionClass::from_number(bytes[26])?,
            record: FrameLocation { segment: word(0), offset: word(4), length: word(8), seed: word(12) },
            admission: (word(16) != NO_ADMISSION).then(|| (word(16), word(20))),
            position: u16::from_be_bytes([bytes[24], bytes[25]]),
            record_digest: Hash(std::array::from_fn(|at| bytes[28 + at])),
        })
    }
}

/// Covers the leaf index as well as the row, so that a misplaced row fails the check.
fn checksum(leaf: LeafIndex, bytes: &[u8; ADDRESS_LENGTH]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&leaf.0.to_be_bytes()), &bytes[..CHECKSUM_OFFSET])
}
