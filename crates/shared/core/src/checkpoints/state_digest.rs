//! State digests, which all members compute at one tree size, and q members' signatures (leaf kind 200).

use thiserror::Error;

use crate::keys::{KeyError, PUBLIC_KEY_LENGTH, PublicKey, SIGNATURE_LENGTH, SigningKey};
use crate::reader::{Reader, ShapeError};
use crate::{Hash, LogIndex, RaftTerm, RulesVersion, TreeSize};

/// A member's state digests at one log position: a derived leaf's record bytes (fixed layout, big-endian).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateDigest {
    /// The tree size at which the digests were computed.
    pub size: TreeSize,
    /// Log index of the entry that ends at that size.
    pub log_index: LogIndex,
    /// That entry's Raft term.
    pub raft_term: RaftTerm,
    /// Root over the index runs.
    pub index_root: Hash,
    /// Root over the buckets of the state machine state.
    pub state_digest: Hash,
    /// Digest of the member list in force.
    pub members_digest: Hash,
    /// Rules version in force.
    pub rules: RulesVersion,
}

/// One bureau's signature on a state digest, by its admission key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotSignature {
    /// The admission key.
    pub public_key: [u8; PUBLIC_KEY_LENGTH],
    /// Ed25519 over the label, the origin and the bytes of [`StateDigest`].
    pub signature: [u8; SIGNATURE_LENGTH],
}

/// A state digest with its signatures, as the leader proposes it. It certifies a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotStatement {
    /// The signed digest.
    pub state_digest: StateDigest,
    /// The signatures, ascending by key, each key once.
    pub signatures: Vec<SnapshotSignature>,
}

/// Why bytes are not a snapshot statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SnapshotStatementError {
    /// Too few or too many bytes.
    #[error("state digest statement: {0}")]
    Shape(#[from] ShapeError),
    /// The signatures are too many, or do not ascend by key.
    #[error("state digest statement: signatures must ascend by key, each key once, at most {SIGNATURES_MAX}")]
    Signatures,
    /// A signature or key is refused.
    #[error("state digest statement: {0}")]
    Key(#[from] KeyError),
}

const SIGNATURES_MAX: usize = 64;

impl StateDigest {
    /// The encoded length.
    pub const LENGTH: usize = 8 + 8 + 8 + 32 + 32 + 32 + 1;

    /// The record bytes of the leaf.
    #[must_use]
    pub fn encode(&self) -> [u8; Self::LENGTH] {
        let mut bytes = [0; Self::LENGTH];
        bytes[..8].copy_from_slice(&self.size.0.to_be_bytes());
        bytes[8..16].copy_from_slice(&self.log_index.0.to_be_bytes());
        bytes[16..24].copy_from_slice(&self.raft_term.0.to_be_bytes());
        bytes[24..56].copy_from_slice(&self.index_root.0);
        bytes[56..88].copy_from_slice(&self.state_digest.0);
        bytes[88..120].copy_from_slice(&self.members_digest.0);
        bytes[120] = self.rules.0;
        bytes
    }

    /// Reads a state digest from the front of `reader`.
    ///
    /// # Errors
    /// [`SnapshotStatementError::Shape`].
    pub fn read(reader: &mut Reader<'_>) -> Result<Self, SnapshotStatementError> {
        Ok(Self {
            size: TreeSize(reader.u64()?),
            log_index: LogIndex(reader.u64()?),
            raft_term: RaftTerm(reader.u64()?),
            index_root: Hash(reader.array()?),
            state_digest: Hash(reader.array()?),
            members_digest: Hash(reader.array()?),
            rules: RulesVersion(reader.u8()?),
        })
    }

    /// Signs the digest with a node's admission key.
    #[must_use]
    pub fn sign(&self, origin: &str, key: &SigningKey) -> SnapshotSignature {
        let signature = key.sign(&self.signing_input(origin));
        SnapshotSignature { public_key: key.public_key().to_bytes(), signature }
    }

    /// Verifies one signature strictly.
    ///
    /// # Errors
    /// [`SnapshotStatementError::Key`].
    pub fn verify(
        &self,
        origin: &str,
        signature: &SnapshotSignature,
    ) -> Result<PublicKey, SnapshotStatementError> {
        let key = PublicKey::from_bytes(&signature.public_key)?;
        key.verify(&self.signing_input(origin), &signature.signature)?;
        Ok(key)
    }

    fn signing_input(&self, origin: &str) -> Vec<u8> {
        [b"muniment/v1/derived\0", origin.as_bytes(), b"\n", &self.encode()].concat()
    }
}

impl SnapshotStatement {
    /// Encodes the state digest, the number of signatures (u32), then each key and signature.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let count = u32::try_from(self.signatures.len()).expect("at most 64 signatures");
        let mut bytes = self.state_digest.encode().to_vec();
        bytes.extend_from_slice(&count.to_be_bytes());
        for signature in &self.signatures {
            bytes.extend_from_slice(&signature.public_key);
            bytes.extend_from_slice(&signature.signature);
        }
        bytes
    }

    /// Reads a statement from the front of `reader`.
    ///
    /// # Errors
    /// [`SnapshotStatementError::Shape`] and [`SnapshotStatementError::Signatures`].
    pub fn read(reader: &mut Reader<'_>) -> Result<Self, SnapshotStatementError> {
        let state_digest = StateDigest::read(reader)?;

        let count = usize::try_from(reader.u32()?).unwrap_or(usize::MAX);
        if count > SIGNATURES_MAX {
            return Err(SnapshotStatementError::Signatures);
        }

        let mut signatures = Vec::with_capacity(count);
        for _ in 0..count {
            signatures.push(SnapshotSignature { public_key: reader.array()?, signature: reader.array()? });
        }
        if !signatures.is_sorted_by(|a, b| a.public_key < b.public_key) {
            return Err(SnapshotStatementError::Signatures);
        }

        Ok(Self { state_digest, signatures })
    }
}
