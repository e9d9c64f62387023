//! A leaf with its proof: the stub, the record or its digests, and the inclusion path.

mod bulk;

pub use bulk::{CHUNK_LEAVES, OpenLeaf, check_each};
use thiserror::Error;

use crate::canonical::CanonicalError;
use crate::checkpoint::CheckpointBody;
use crate::digest::{Salt, content_digest, record_digest, terms_digest};
use crate::reader::Reader;
use crate::record::{self, ReadError};
use crate::state_digest::StateDigest;
use crate::terms::{Term, term_keys, terms_of};
use crate::tree::{ProofError, TreeAt};
use crate::trees::stub::StubError;
use crate::{Blind, Hash, Kind, LeafIndex, LedgerId, RetentionClass, Stub, Suite, Tree, v1};

/// The length of a prune record: the class (u8) and the leaf below which bodies are pruned (u64).
const PRUNE_LENGTH: usize = 9;

/// A record, or only its digests if its body is pruned or withheld from the reader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// The record.
    Open {
        /// Its blind.
        blind: Blind,
        /// Its canonical bytes.
        record: Vec<u8>,
    },
    /// Its digests alone.
    Withheld {
        /// H("muniment/v1/record" 00 blind record).
        record_digest: Hash,
        /// H("muniment/v1/terms" 00 salt term keys).
        terms_digest: Hash,
    },
}

impl Content {
    /// Stands for a deleted body, whose digests are gone too. Only its stub can be proven, so no check accepts this.
    pub const DELETED: Self = Self::Withheld { record_digest: Hash([0; 32]), terms_digest: Hash([0; 32]) };
}

/// A leaf of the ledger's tree and its path to a checkpoint's root.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeafProof {
    /// The leaf.
    pub index: LeafIndex,
    /// Its stub's bytes, undecoded because the stub may have a later version than this build reads.
    pub stub: [u8; Stub::LENGTH],
    /// Its record.
    pub content: Content,
    /// Inclusion path, the sibling first.
    pub path: Vec<Hash>,
}

/// The result of checking a leaf. `R` is what the caller keeps of its record.
#[derive(Clone, Debug, PartialEq)]
pub struct CheckedLeaf<R = v1::Record> {
    /// The stub.
    pub stub: Stub,
    /// The record; `None` if its body is withheld or the ledger wrote it.
    pub record: Option<R>,
    /// H("muniment/v1/record" 00 blind record).
    pub record_digest: Hash,
    /// H("muniment/v1/terms" 00 salt term keys).
    pub terms_digest: Hash,
}

/// Why a leaf's parts are inconsistent.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum LeafError {
    /// The stub cannot be decoded.
    #[error("{0}")]
    Stub(#[from] StubError),
    /// A kind that this build does not know.
    #[error("record kind {0} is unknown to this build: use a newer build")]
    UnknownKind(u8),
    /// The record cannot be decoded.
    #[error("{0}")]
    Record(#[from] ReadError),
    /// A record that the ledger wrote is malformed.
    #[error("record of kind {0}: not the fixed layout that the ledger writes, with a zero blind")]
    LedgerRecord(u8),
    /// A prune record names a retention class that this build does not know.
    #[error(
        "record of kind 201 refers to retention class {0}, which this build does not support: use a newer \
         build"
    )]
    UnknownClass(u8),
    /// Stub and record, or two parts of the stub, contradict each other.
    #[error("stub: {0} does not match the record")]
    Mismatch(&'static str),
    /// The stub's content digest does not match the record.
    #[error("stub: content is not the digest of this record and its index terms")]
    Content,
}

impl LeafError {
    /// Whether the leaf may be valid for a later build or another ledger, so that tampering is not proven.
    #[must_use]
    pub const fn is_undecidable(&self) -> bool {
        match self {
            // Versions start at 1, so no later format writes 0.
            Self::Stub(StubError::UnknownVersion(version)) => *version > 0,
            Self::Stub(StubError::UnknownBits(_)) | Self::UnknownKind(_) | Self::UnknownClass(_) => true,
            Self::Record(error) => match error {
                ReadError::SchemaVersion(_) | ReadError::OtherLedger | ReadError::Visibility(_) => true,
                ReadError::Encoding(error) => matches!(error, CanonicalError::UnknownField(_)),
            },
            Self::LedgerRecord(_) | Self::Mismatch(_) | Self::Content => false,
        }
    }
}

/// The digest of a leaf's index terms, including its flags. `record` is `None` if the ledger wrote it.
///
/// # Errors
/// [`LeafError::UnknownKind`].
pub fn leaf_terms_digest(
    suite: Suite,
    stub: &Stub,
    blind: &Blind,
    record: Option<&v1::Record>,
) -> Result<Hash, LeafError> {
    let keys = term_keys(suite, &terms_of_leaf(stub, record)?, stub.verdict);
    Ok(terms_digest(suite, Salt::of(suite, blind), &keys))
}

impl LeafProof {
    /// Checks that stub, record and index terms are consistent. It does not check inclusion in the tree.
    ///
    /// # Errors
    /// [`LeafError`].
    pub fn check(&self, suite: Suite, ledger: &LedgerId) -> Result<CheckedLeaf, LeafError> {
        let stub = check_stub(&self.stub)?;
        let (record, record_digest, terms_digest) = match &self.content {
            Content::Withheld { record_digest, terms_digest } => (None, *record_digest, *terms_digest),
            Content::Open { blind, record: bytes } => {
                let record = check_body(&stub, ledger, blind, bytes)?;
                let terms_digest = leaf_terms_digest(suite, &stub, blind, record.as_ref())?;
                (record, record_digest(suite, blind, bytes), terms_digest)
            }
        };

        if content_digest(suite, &record_digest, &terms_digest) != stub.content {
            return Err(LeafError::Content);
        }
        Ok(CheckedLeaf { stub, record, record_digest, terms_digest })
    }

    /// Replaces the record with the digests that [`Self::check`] computed.
    pub fn withhold(&mut self, checked: &CheckedLeaf) {
        let CheckedLeaf { record_digest, terms_digest, .. } = *checked;
        self.content = Content::Withheld { record_digest, terms_digest };
    }

    /// Verifies that the stub's bytes are this leaf of the checkpoint's tree.
    ///
    /// # Errors
    /// [`ProofError`].
    pub fn verify_inclusion(&self, body: &CheckpointBody) -> Result<(), ProofError> {
        let tree = TreeAt { suite: body.suite, tree: Tree::Ledger, size: body.size };
        tree.verify_inclusion(self.index, body.suite.leaf(Tree::Ledger, &self.stub), &self.path, body.root)
    }
}

/// The index terms of a leaf, without its flags.
fn terms_of_leaf<'a>(stub: &Stub, record: Option<&'a v1::Record>) -> Result<Vec<Term<'a>>, LeafError> {
    let kind = Kind::from_number(stub.kind).ok_or(LeafError::UnknownKind(stub.kind))?;
    Ok(record.map_or_else(|| vec![Term::kind(kind)], |record| terms_of(record, kind)))
}

fn check_stub(bytes: &[u8; Stub::LENGTH]) -> Result<Stub, LeafError> {
    let stub = Stub::decode(bytes)?;
    let by_ledger = stub.submitter.0 == 0;
    if by_ledger == (stub.kind < 200) {
        return Err(LeafError::Mismatch("submitter"));
    }
    if by_ledger && (stub.occurred_at != stub.accepted_at || stub.imprecise) {
        return Err(LeafError::Mismatch("occurred_at"));
    }
    Ok(stub)
}

/// Compares a record's bytes with its stub. Returns the decoded record, or `None` if the ledger wrote it.
fn check_body(
    stub: &Stub,
    ledger: &LedgerId,
    blind: &Blind,
    bytes: &[u8],
) -> Result<Option<v1::Record>, LeafError> {
    if stub.submitter.0 == 0 {
        check_ledger_record(stub, blind, bytes).map(|()| None)
    } else {
        check_record(stub, ledger, bytes).map(Some)
    }
}

fn check_record(stub: &Stub, ledger: &LedgerId, bytes: &[u8]) -> Result<v1::Record, LeafError> {
    let kind = Kind::from_number(stub.kind).ok_or(LeafError::UnknownKind(stub.kind))?;
    let record = record::read(bytes, ledger)?;

    let time = record.occurred_at.unwrap_or_default();
    let parts = [
        ("kind", record::kind(&record) == Some(kind)),
        ("submitter", record.submitter == stub.submitter.0),
        ("occurred_at", time.from_ms == stub.occurred_at.0 && time.is_imprecise() == stub.imprecise),
        ("historic", record.historic == stub.historic),
        ("confidential", record::is_confidential(&record) == stub.confidential),
    ];
    match parts.into_iter().find(|(_, same)| !same) {
        Some((part, _)) => Err(LeafError::Mismatch(part)),
        None => Ok(record),
    }
}

fn check_ledger_record(stub: &Stub, blind: &Blind, bytes: &[u8]) -> Result<(), LeafError> {
    let kind = Kind::from_number(stub.kind).ok_or(LeafError::UnknownKind(stub.kind))?;

    let mut reader = Reader::new(bytes);
    let fits = match kind {
        Kind::Derived => StateDigest::read(&mut reader).is_ok() && reader.end().is_ok(),
        Kind::Prune => bytes.len() == PRUNE_LENGTH,
        _ => false,
    };

    if !fits || *blind != Blind::ZERO {
        return Err(LeafError::LedgerRecord(stub.kind));
    }
    if kind == Kind::Prune && RetentionClass::from_number(bytes[0]).is_none() {
        return Err(LeafError::UnknownClass(bytes[0]));
    }
    Ok(())
}
