//! Answers to queries: the statement that bureaus sign, and its verification
//! (`docs/reference/data-format.md`, "Answer").

pub mod file;
mod verifier;

pub use verifier::{AnswerFailure, AnswerLeaf, AnswerVerifier};

use std::ops::Range;

use crate::keys::{PublicKey, SIGNATURE_LENGTH, SigningKey};
use crate::members::Member;
use crate::reader::{Reader, ShapeError};
use crate::{Hash, LeafIndex, LedgerId, Suite, TreeSize};

/// The maximum number of records in a page.
pub const PAGE_RECORDS_MAX: usize = 1_000;

/// States that exactly these leaves of a range match a question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement {
    /// The ledger.
    pub ledger_id: LedgerId,
    /// The checkpoint's size.
    pub size: TreeSize,
    /// The checkpoint's root.
    pub root: Hash,
    /// The question's digest.
    pub question: Hash,
    /// The range.
    pub range: Range<LeafIndex>,
    /// The number of matches.
    pub count: u64,
    /// The digest of their indexes.
    pub leaves: Hash,
}

impl Statement {
    /// The version, which is the first encoded byte.
    pub const VERSION: u8 = 1;

    /// Returns a copy whose range ends at `until` and whose matches are `leaves`, which must ascend.
    #[must_use]
    pub fn with_matches(&self, suite: Suite, until: LeafIndex, leaves: &[LeafIndex]) -> Self {
        let indexes: Vec<u8> = leaves.iter().flat_map(|leaf| leaf.0.to_be_bytes()).collect();
        Self {
            range: self.range.start..until,
            count: leaves.len() as u64,
            leaves: suite.hash(&[b"muniment/v1/leaves\0", &indexes]),
            ..*self
        }
    }

    /// Encodes the statement: 161 bytes.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let numbers = [self.range.start.0, self.range.end.0, self.count].map(u64::to_be_bytes);
        let size = self.size.0.to_be_bytes();
        let ledger_id = &self.ledger_id.0;
        let root = &self.root.0;
        let question = &self.question.0;
        [&[Self::VERSION][..], ledger_id, &size, root, question, numbers.as_flattened(), &self.leaves.0]
            .concat()
    }

    /// Reads a statement; `None` if it has another version.
    ///
    /// # Errors
    /// If there are too few bytes.
    pub fn read(reader: &mut Reader<'_>) -> Result<Option<Self>, ShapeError> {
        if reader.u8()? != Self::VERSION {
            return Ok(None);
        }
        Ok(Some(Self {
            ledger_id: LedgerId(reader.array()?),
            size: TreeSize(reader.u64()?),
            root: Hash(reader.array()?),
            question: Hash(reader.array()?),
            range: LeafIndex(reader.u64()?)..LeafIndex(reader.u64()?),
            count: reader.u64()?,
            leaves: Hash(reader.array()?),
        }))
    }

    /// Signs it with a member's admission key.
    #[must_use]
    pub fn sign(&self, origin: &str, key: &SigningKey) -> [u8; SIGNATURE_LENGTH] {
        key.sign(&self.signing_input(origin))
    }

    /// Whether a member has signed it.
    #[must_use]
    pub fn is_signed(&self, origin: &str, member: &Member, signature: &[u8]) -> bool {
        let (Ok(key), Ok(signature)) = (PublicKey::from_bytes(&member.admission_key), signature.try_into())
        else {
            return false;
        };
        key.verify(&self.signing_input(origin), signature).is_ok()
    }

    fn signing_input(&self, origin: &str) -> Vec<u8> {
        [b"muniment/v1/answer\0", origin.as_bytes(), b"\n", &self.encode()].concat()
    }
}
