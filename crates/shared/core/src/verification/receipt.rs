//! Receipts: one record's proof in the C2SP tlog-proof format. Verifying one needs only a trust file.

use std::fmt;

use thiserror::Error;

use crate::canonical::{self, CanonicalError};
use crate::checkpoint::{Checkpoint, CheckpointError};
use crate::encoding::lines::{LineError, Lines, array_from_base64, decimal, from_base64, to_base64};
use crate::handover::Handover;
use crate::leaf::{Content, LeafProof};
use crate::v1::receipt_extra;
use crate::{Blind, Hash, LeafIndex, Suite, v1};

/// The maximum size of a receipt.
pub const RECEIPT_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The maximum length of a path in a tree of at most 2^62 leaves.
const PATH_LENGTH_MAX: usize = 62;
/// First line of a sha256 ledger's receipt (C2SP tlog-proof).
const C2SP_TITLE: &str = "c2sp.org/tlog-proof@v1";
/// Start of the first line in the other suites.
const MUNIMENT_TITLE: &str = "muniment/proof@v1 ";
/// The start of the first line, in every version.
pub const TITLES: [&str; 2] = ["c2sp.org/tlog-proof@", "muniment/proof@"];

/// Attributes a record to its signer: a signed admission, and the record's position in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdmissionProof {
    /// The bytes of the admission's statement ([`crate::admission::AdmissionStatement`]).
    pub statement: Vec<u8>,
    /// The record's position among the admission's records, from 0.
    pub position: u32,
    /// Inclusion path of the record's digest in the admission's tree.
    pub path: Vec<Hash>,
}

/// The earlier leaf that bound a client's key to its bureau, under the receipt's own checkpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyBinding {
    /// The leaf: a record of kind 24, never withheld.
    pub leaf: LeafProof,
    /// The admission of that leaf.
    pub admission: AdmissionProof,
}

/// One unverified leaf, bound to a cosigned checkpoint (`docs/reference/data-format.md`, "Receipt").
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// Suite that the first line names.
    pub suite: Suite,
    /// The leaf.
    pub leaf: LeafProof,
    /// Its admission; none for records of the ledger itself.
    pub admission: Option<AdmissionProof>,
    /// The binding of the key that signed the admission; `None` if a member's node signed it.
    pub binding: Option<KeyBinding>,
    /// Handovers up to the checkpoint's epoch, ascending.
    pub handovers: Vec<Handover>,
    /// The checkpoint.
    pub checkpoint: Checkpoint,
}

/// Why a receipt's `extra` line is malformed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ExtraError {
    /// It is not a canonical message of this schema.
    #[error("receipt extra: {0}")]
    Message(#[from] CanonicalError),
    /// A field is missing or has the wrong length.
    #[error("receipt extra: field {0} is missing or has the wrong length")]
    Field(&'static str),
    /// A handover's checkpoint is malformed.
    #[error("receipt extra: handover: {0}")]
    Checkpoint(#[from] CheckpointError),
}

/// Why bytes are not a receipt.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ReceiptError {
    /// Larger than any receipt.
    #[error("too large for a receipt: over {RECEIPT_BYTES_MAX} bytes")]
    TooLarge,
    /// The JSON view of a receipt.
    #[error("this is a JSON view of a receipt, which cannot be verified; use the receipt's text")]
    Json,
    /// An unknown version or suite.
    #[error("receipt begins with {0:?}, which this build does not support: use a newer build")]
    UnknownTitle(String),
    /// The text is malformed.
    #[error("receipt: {0}")]
    Line(#[from] LineError),
    /// The `extra` line is malformed.
    #[error(transparent)]
    Extra(#[from] ExtraError),
    /// The checkpoint is malformed.
    #[error("receipt: {0}")]
    Checkpoint(#[from] CheckpointError),
    /// The checkpoint's signatures are not sorted.
    #[error("receipt: signature lines must ascend by key name and key id")]
    LineOrder,
}

impl Receipt {
    /// Reads a receipt in its one canonical form.
    ///
    /// # Errors
    /// [`ReceiptError`] says what and where.
    pub fn decode(bytes: &[u8]) -> Result<Self, ReceiptError> {
        if bytes.len() > RECEIPT_BYTES_MAX {
            return Err(ReceiptError::TooLarge);
        }
        if bytes.trim_ascii_start().starts_with(b"{") {
            return Err(ReceiptError::Json);
        }

        let mut lines = Lines::new(bytes)?;
        let suite = read_title(&mut lines)?;

        let expected = "extra and canonical base64";
        let extra = lines.next(expected)?.strip_prefix("extra ").and_then(from_base64);
        let extra = lines.require(extra, expected)?;

        let expected = "index and a leaf index, without leading zeros";
        let index = lines.next(expected)?.strip_prefix("index ").and_then(decimal);
        let index = LeafIndex(lines.require(index, expected)?);

        let mut path = Vec::new();
        loop {
            let line = lines.next("a path's hash, or the empty line before the checkpoint")?;
            if line.is_empty() {
                break;
            }
            let hash = array_from_base64(line).filter(|_| path.len() < PATH_LENGTH_MAX);
            path.push(Hash(lines.require(hash, "32 bytes in canonical base64, at most 62 times")?));
        }

        let checkpoint = Checkpoint::parse(lines.rest().as_bytes())?;
        if !checkpoint.is_ordered() {
            return Err(ReceiptError::LineOrder);
        }

        let extra = canonical::decode(&extra).map_err(ExtraError::Message)?;
        Ok(Self::from_extra(&extra, suite, index, path, checkpoint)?)
    }

    /// Encodes the receipt's text.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.to_string().into_bytes()
    }

    fn from_extra(
        extra: &v1::ReceiptExtra,
        suite: Suite,
        index: LeafIndex,
        path: Vec<Hash>,
        checkpoint: Checkpoint,
    ) -> Result<Self, ExtraError> {
        let content = match &extra.content {
            Some(receipt_extra::Content::Open(open)) => open_content(open, "open")?,
            Some(receipt_extra::Content::Withheld(withheld)) => Content::Withheld {
                record_digest: Hash(array(&withheld.record_digest, "withheld.record_digest")?),
                terms_digest: Hash(array(&withheld.terms_digest, "withheld.terms_digest")?),
            },
            None => return Err(ExtraError::Field("open or withheld")),
        };

        let leaf = LeafProof { index, stub: array(&extra.stub, "stub")?, content, path };
        Ok(Self {
            suite,
            leaf,
            admission: extra.admission.as_ref().map(AdmissionProof::from_message).transpose()?,
            binding: extra.binding.as_ref().map(KeyBinding::from_message).transpose()?,
            handovers: extra.handovers.iter().map(Handover::from_message).collect::<Result<_, _>>()?,
            checkpoint,
        })
    }

    fn extra(&self) -> v1::ReceiptExtra {
        let content = match &self.leaf.content {
            Content::Open { blind, record } => receipt_extra::Content::Open(open_message(blind, record)),
            Content::Withheld { record_digest, terms_digest } => {
                receipt_extra::Content::Withheld(v1::WithheldRecord {
                    record_digest: record_digest.0.to_vec(),
                    terms_digest: terms_digest.0.to_vec(),
                })
            }
        };

        v1::ReceiptExtra {
            stub: self.leaf.stub.to_vec(),
            content: Some(content),
            admission: self.admission.as_ref().map(AdmissionProof::to_message),
            binding: self.binding.as_ref().map(KeyBinding::to_message),
            handovers: self.handovers.iter().map(Handover::to_message).collect(),
        }
    }
}

impl AdmissionProof {
    fn from_message(message: &v1::AdmissionProof) -> Result<Self, ExtraError> {
        let path = hashes(&message.path, "admission.path")?;
        Ok(Self { statement: message.statement.clone(), position: message.position, path })
    }

    fn to_message(&self) -> v1::AdmissionProof {
        let path = path_bytes(&self.path);
        v1::AdmissionProof { statement: self.statement.clone(), position: self.position, path }
    }
}

impl KeyBinding {
    fn from_message(message: &v1::KeyBinding) -> Result<Self, ExtraError> {
        let record = message.record.as_ref().ok_or(ExtraError::Field("binding.record"))?;
        let admission = message.admission.as_ref().ok_or(ExtraError::Field("binding.admission"))?;
        let leaf = LeafProof {
            index: LeafIndex(message.leaf_index),
            stub: array(&message.stub, "binding.stub")?,
            content: open_content(record, "binding.record")?,
            path: hashes(&message.path, "binding.path")?,
        };
        Ok(Self { leaf, admission: AdmissionProof::from_message(admission)? })
    }

    fn to_message(&self) -> v1::KeyBinding {
        let record = match &self.leaf.content {
            Content::Open { blind, record } => Some(open_message(blind, record)),
            Content::Withheld { .. } => None,
        };
        v1::KeyBinding {
            leaf_index: self.leaf.index.0,
            stub: self.leaf.stub.to_vec(),
            record,
            path: path_bytes(&self.leaf.path),
            admission: Some(self.admission.to_message()),
        }
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.suite {
            Suite::Sha256 => writeln!(f, "{C2SP_TITLE}")?,
            Suite::Blake3 | Suite::Sm3 => writeln!(f, "{MUNIMENT_TITLE}{}", self.suite)?,
        }
        writeln!(f, "extra {}", to_base64(&canonical::encode(&self.extra())))?;
        writeln!(f, "index {}", self.leaf.index)?;
        self.leaf.path.iter().try_for_each(|hash| writeln!(f, "{}", to_base64(&hash.0)))?;
        write!(f, "\n{}", self.checkpoint.to_note())
    }
}

fn read_title(lines: &mut Lines<'_>) -> Result<Suite, ReceiptError> {
    let expected = "c2sp.org/tlog-proof@v1, or muniment/proof@v1 and a suite";
    let title = lines.next(expected)?;
    if title == C2SP_TITLE {
        return Ok(Suite::Sha256);
    }

    let suite = title.strip_prefix(MUNIMENT_TITLE).and_then(Suite::from_name);
    // A sha256 ledger's receipts have C2SP's title only.
    if let Some(suite) = suite.filter(|suite| *suite != Suite::Sha256) {
        return Ok(suite);
    }

    if TITLES.iter().any(|start| title.starts_with(start)) {
        return Err(ReceiptError::UnknownTitle(title.chars().take(64).collect()));
    }
    Err(lines.unexpected(expected).into())
}

fn array<const N: usize>(bytes: &[u8], field: &'static str) -> Result<[u8; N], ExtraError> {
    bytes.try_into().map_err(|_| ExtraError::Field(field))
}

fn hashes(path: &[Vec<u8>], field: &'static str) -> Result<Vec<Hash>, ExtraError> {
    if path.len() > PATH_LENGTH_MAX {
        return Err(ExtraError::Field(field));
    }
    path.iter().map(|bytes| array(bytes, field).map(Hash)).collect()
}

fn path_bytes(path: &[Hash]) -> Vec<Vec<u8>> {
    path.iter().map(|hash| hash.0.to_vec()).collect()
}

fn open_message(blind: &Blind, record: &[u8]) -> v1::OpenRecord {
    v1::OpenRecord { blind: blind.0.to_vec(), record: record.to_vec() }
}

fn open_content(open: &v1::OpenRecord, field: &'static str) -> Result<Content, ExtraError> {
    Ok(Content::Open { blind: Blind(array(&open.blind, field)?), record: open.record.clone() })
}
