//! The bytes of one Raft entry: one batch of admitted records (`docs/internals/node-format.md`, "Batch").

use thiserror::Error;

use crate::admission::{Admission, AdmissionError};
use crate::limits::{BATCH_BYTES_MAX, BATCH_RECORDS_MAX, RECORD_BYTES_MAX};
use crate::reader::{Reader, ShapeError};
use crate::state_digest::{SnapshotStatement, SnapshotStatementError};
use crate::{Blind, LedgerId, RulesVersion, TreeSize, UnixMillis};

/// The batch format, which is the first byte.
const FORMAT: u8 = 1;
/// The type of a part with an admission and its records.
const PART_ADMISSION: u8 = 1;
/// The type of a part with a state digest signed by q bureaus.
const PART_DERIVED: u8 = 2;

/// The leader's instruction to members at the end of a batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum SealMark {
    /// Nothing.
    #[default]
    None = 0,
    /// Members sign a checkpoint of the tree after this batch.
    Seal = 1,
    /// Members sign a checkpoint and compute the state digest (leaf kind 200). The digest covers the state
    /// after exactly this batch, so all members must compute it at the same batch.
    Derive = 2,
}

impl SealMark {
    fn read(byte: u8) -> Result<Self, BatchError> {
        match byte {
            0 => Ok(Self::None),
            1 => Ok(Self::Seal),
            2 => Ok(Self::Derive),
            other => Err(BatchError::SealMark(other)),
        }
    }
}

/// The fields before the parts of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchHeader {
    /// The rules version in force according to the leader. Members judge by the version that is really in
    /// force, and raise an alarm if this one differs.
    pub rules: RulesVersion,
    /// The ledger.
    pub ledger_id: LedgerId,
    /// The leader's clock when it proposed.
    pub proposed_at: UnixMillis,
    /// What members do at the end of this batch.
    pub seal: SealMark,
    /// The number of leaves that the leader had applied.
    pub applied_size: TreeSize,
    /// First eight bytes of the leader's root at that size.
    pub root_prefix: [u8; 8],
}

/// One record as it was submitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SubmittedRecord<'a> {
    /// Its blind.
    pub blind: Blind,
    /// Its bytes; untrusted until the record codec accepts them.
    pub bytes: &'a [u8],
}

/// An indivisible part of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part<'a> {
    /// An admission and the records that it covers.
    Admission {
        /// The signed statement; its signature is not yet verified.
        admission: Admission,
        /// Its records, in order.
        records: Vec<SubmittedRecord<'a>>,
    },
    /// A snapshot statement, which becomes a derived leaf (kind 200) if it is valid.
    Derived(SnapshotStatement),
}

/// A decoded batch. Signatures, roots and records are not yet verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch<'a> {
    /// The header.
    pub header: BatchHeader,
    /// The parts, in order.
    pub parts: Vec<Part<'a>>,
}

/// Why bytes are not a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BatchError {
    /// Too few or too many bytes.
    #[error("batch: {0}")]
    Shape(#[from] ShapeError),
    /// An unknown format.
    #[error("batch format {0} is unknown to this build, which knows {FORMAT}")]
    Format(u8),
    /// A seal mark that this build does not know.
    #[error("batch: seal mark {0} is not 0, 1 or 2")]
    SealMark(u8),
    /// A part of a type that this build does not know.
    #[error("batch part {part} has unknown type {kind}")]
    PartType {
        /// Position of the part, from 0.
        part: u32,
        /// Its type.
        kind: u8,
    },
    /// A part's admission is malformed.
    #[error("batch part {part}: {error}")]
    Admission {
        /// Position of the part, from 0.
        part: u32,
        /// What is wrong.
        error: AdmissionError,
    },
    /// A part's snapshot statement is malformed.
    #[error("batch part {part}: {error}")]
    Derived {
        /// Position of the part, from 0.
        part: u32,
        /// What is wrong.
        error: SnapshotStatementError,
    },
    /// Over a limit of the rules version.
    #[error("batch holds {found} {what}; the limit is {limit}")]
    TooLarge {
        /// The unit of the limit.
        what: &'static str,
        /// The amount found.
        found: usize,
        /// The limit.
        limit: usize,
    },
}

impl<'a> Batch<'a> {
    /// Reads the header alone.
    ///
    /// # Errors
    /// [`BatchError::Shape`], [`BatchError::Format`], [`BatchError::SealMark`].
    pub fn read_header(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
        read_header(&mut Reader::new(bytes))
    }

    /// Reads a batch.
    ///
    /// # Errors
    /// [`BatchError`] names the first part that is wrong.
    pub fn decode(bytes: &'a [u8]) -> Result<Self, BatchError> {
        limit("bytes", bytes.len(), BATCH_BYTES_MAX)?;
        let mut reader = Reader::new(bytes);
        let header = read_header(&mut reader)?;

        let count = reader.u32()?;
        let mut parts = Vec::with_capacity(reader.left().min(1024) / 8);
        let mut records_total = 0;
        for part in 0..count {
            let kind = reader.u8()?;
            let mut content = Reader::new(reader.block()?);
            parts.push(match kind {
                PART_ADMISSION => read_admission(&mut content, part, &mut records_total)?,
                PART_DERIVED => SnapshotStatement::read(&mut content)
                    .map(Part::Derived)
                    .map_err(|error| BatchError::Derived { part, error })?,
                kind => return Err(BatchError::PartType { part, kind }),
            });
            content.end()?;
        }

        reader.end()?;
        Ok(Self { header, parts })
    }

    /// Writes a batch.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let parts: Vec<Vec<u8>> = self.parts.iter().map(Part::encode).collect();
        encode_batch(&self.header, &parts)
    }
}

impl Part<'_> {
    /// Reads the admission of an encoded part and leaves its records unread.
    ///
    /// # Errors
    /// [`BatchError`], also for a part of another type; it counts as part 0.
    pub fn read_admission(bytes: &[u8]) -> Result<Admission, BatchError> {
        let mut reader = Reader::new(bytes);
        match reader.u8()? {
            PART_ADMISSION => {}
            kind => return Err(BatchError::PartType { part: 0, kind }),
        }
        let mut content = Reader::new(reader.block()?);
        Admission::read(&mut content).map_err(|error| BatchError::Admission { part: 0, error })
    }

    /// Reads the records of an encoded part; `None` for another type of part or an invalid one.
    #[must_use]
    pub fn read_records(bytes: &[u8]) -> Option<Vec<SubmittedRecord<'_>>> {
        let mut reader = Reader::new(bytes);
        reader.u8().ok().filter(|kind| *kind == PART_ADMISSION)?;
        match read_admission(&mut Reader::new(reader.block().ok()?), 0, &mut 0).ok()? {
            Part::Admission { records, .. } => Some(records),
            Part::Derived(_) => None,
        }
    }

    /// Returns when an encoded part's admission was signed; `None` for another type of part or too few bytes.
    #[must_use]
    pub fn signed_at(bytes: &[u8]) -> Option<UnixMillis> {
        let mut reader = Reader::new(bytes);
        let kind = reader.u8().ok()?;
        // Skip the part's length and the admission's version, which precede the time.
        reader.take(4 + 1).ok()?;
        let signed_at = reader.u64().ok()?;
        (kind == PART_ADMISSION).then_some(UnixMillis(signed_at))
    }

    /// Encodes type, length and content, as [`encode_batch`] expects.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Admission { admission, records } => encode_admission_part(admission, records),
            Self::Derived(statement) => {
                let content = statement.encode();
                [part_header(PART_DERIVED, content.len()), content].concat()
            }
        }
    }
}

/// Writes an admission and its records as one part.
#[must_use]
pub fn encode_admission_part(admission: &Admission, records: &[SubmittedRecord<'_>]) -> Vec<u8> {
    let admission = admission.encode();
    let record_bytes: usize = records.iter().map(|record| 20 + record.bytes.len()).sum();
    let mut bytes = part_header(PART_ADMISSION, admission.len() + record_bytes);
    bytes.extend_from_slice(&admission);
    for record in records {
        bytes.extend_from_slice(&record.blind.0);
        bytes.extend_from_slice(&length(record.bytes.len()).to_be_bytes());
        bytes.extend_from_slice(record.bytes);
    }
    bytes
}

/// Writes a batch of parts that are encoded already, so that a leader never re-encodes what a follower sent.
#[must_use]
pub fn encode_batch(header: &BatchHeader, parts: &[impl AsRef<[u8]>]) -> Vec<u8> {
    let body: usize = parts.iter().map(|part| part.as_ref().len()).sum();

    let mut bytes = Vec::with_capacity(BATCH_HEADER_LENGTH + body);
    bytes.push(FORMAT);
    bytes.push(header.rules.0);
    bytes.extend_from_slice(&header.ledger_id.0);
    bytes.extend_from_slice(&header.proposed_at.0.to_be_bytes());
    bytes.push(header.seal as u8);
    bytes.extend_from_slice(&header.applied_size.0.to_be_bytes());
    bytes.extend_from_slice(&header.root_prefix);
    bytes.extend_from_slice(&u32::try_from(parts.len()).expect("at most 2,048 parts").to_be_bytes());

    for part in parts {
        bytes.extend_from_slice(part.as_ref());
    }
    bytes
}

/// The length of a batch before its first part.
pub const BATCH_HEADER_LENGTH: usize = 1 + 1 + 32 + 8 + 1 + 8 + 8 + 4;

/// Returns a part's header, with spare capacity for its content.
fn part_header(kind: u8, content_bytes: usize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(5 + content_bytes);
    bytes.push(kind);
    bytes.extend_from_slice(&length(content_bytes).to_be_bytes());
    bytes
}

fn length(bytes: usize) -> u32 {
    u32::try_from(bytes).expect("records and batches are far below 4 GiB")
}

fn read_header(reader: &mut Reader<'_>) -> Result<BatchHeader, BatchError> {
    match reader.u8()? {
        FORMAT => {}
        other => return Err(BatchError::Format(other)),
    }
    Ok(BatchHeader {
        rules: RulesVersion(reader.u8()?),
        ledger_id: LedgerId(reader.array()?),
        proposed_at: UnixMillis(reader.u64()?),
        seal: SealMark::read(reader.u8()?)?,
        applied_size: TreeSize(reader.u64()?),
        root_prefix: reader.array()?,
    })
}

fn read_admission<'a>(
    content: &mut Reader<'a>,
    part: u32,
    records_total: &mut usize,
) -> Result<Part<'a>, BatchError> {
    let admission = Admission::read(content).map_err(|error| BatchError::Admission { part, error })?;
    let count = usize::try_from(admission.record_count()).expect("at most 2,048 records");
    *records_total += count;
    limit("records", *records_total, BATCH_RECORDS_MAX)?;

    let mut records = Vec::with_capacity(count);
    for _ in 0..count {
        let blind = Blind(content.array()?);
        let bytes = content.block()?;
        limit("bytes in one record", bytes.len(), RECORD_BYTES_MAX)?;
        records.push(SubmittedRecord { blind, bytes });
    }
    Ok(Part::Admission { admission, records })
}

const fn limit(what: &'static str, found: usize, limit: usize) -> Result<(), BatchError> {
    if found > limit {
        return Err(BatchError::TooLarge { what, found, limit });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admission::Submission;
    use crate::keys::SigningKey;
    use crate::{RequestId, Suite, digest};

    fn encoded() -> Vec<u8> {
        let records = [SubmittedRecord { blind: Blind([3; 16]), bytes: b"one" }];
        let digests = records.iter().map(|r| digest::record_digest(Suite::Blake3, &r.blind, r.bytes));
        let submissions = vec![Submission { request_id: RequestId([9; 16]), count: 1 }];
        let key = SigningKey::from_seed(&[1; 32]);
        let admission =
            Admission::sign(Suite::Blake3, "example/ledger", &key, UnixMillis(5), submissions, digests);
        let header = BatchHeader {
            rules: RulesVersion(1),
            ledger_id: LedgerId([4; 32]),
            proposed_at: UnixMillis(5),
            seal: SealMark::Derive,
            applied_size: TreeSize(6),
            root_prefix: [7; 8],
        };
        Batch { header, parts: vec![Part::Admission { admission, records: records.to_vec() }] }.encode()
    }

    #[test]
    fn a_batch_round_trips() {
        let bytes = encoded();
        let batch = Batch::decode(&bytes).expect("own bytes decode");
        assert_eq!(batch.encode(), bytes);
        let Part::Admission { admission, records } = &batch.parts[0] else { panic!("an admission went in") };
        assert_eq!(records[0].bytes, b"one");
        admission.verify_signature(Suite::Blake3, "example/ledger").expect("own signature holds");
        assert!(admission.verify_signature(Suite::Blake3, "example/other").is_err(), "another origin's");
        assert_eq!(Part::signed_at(&batch.parts[0].encode()), Some(UnixMillis(5)));
    }

    #[test]
    fn a_truncated_or_extended_batch_is_refused() {
        let bytes = encoded();
        for end in 0..bytes.len() {
            assert!(Batch::decode(&bytes[..end]).is_err(), "cut at {end}");
        }
        assert!(Batch::decode(&[bytes.as_slice(), &[0]].concat()).is_err(), "one byte more");
    }
}
