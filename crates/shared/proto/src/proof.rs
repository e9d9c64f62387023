//! Inclusion and consistency proofs on the wire.

use bytes::Bytes;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::{Hash, LeafIndex, TreeSize};

use crate::field_error::FieldError;
use crate::identifiers::{hash, path, path_bytes};
use crate::v1;

/// The most hashes of an inclusion path, in a tree of at most 2^62 leaves.
const INCLUSION_PATH_MAX: usize = 62;
/// The most hashes of a consistency path between such trees: two for each level, plus the first.
const CONSISTENCY_PATH_MAX: usize = 2 * INCLUSION_PATH_MAX + 1;
/// The most consistency proofs that come with a receipt.
pub const RECEIPT_PROOFS_MAX: usize = 4;
/// The most hashes in the multiproof of a page of 2,048 leaves.
const PAGE_HASHES_MAX: usize = 2_048 * INCLUSION_PATH_MAX;

/// An unverified inclusion proof. See `muniment_core::tree::TreeAt::verify_inclusion`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InclusionProof {
    /// The leaf.
    pub leaf: LeafIndex,
    /// The tree size, which is greater than the leaf's index.
    pub size: TreeSize,
    /// The leaf's hash.
    pub leaf_hash: Hash,
    /// The path, the sibling first.
    pub path: Vec<Hash>,
}

/// An unverified consistency proof. See `muniment_core::tree::TreeAt::verify_consistency`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsistencyProof {
    /// The smaller size, from 1.
    pub from: TreeSize,
    /// The larger size.
    pub to: TreeSize,
    /// The hashes.
    pub path: Vec<Hash>,
}

/// An unverified proof that the records of a page are in a checkpoint's tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PageProof {
    /// The checkpoint.
    pub checkpoint: Checkpoint,
    /// Multiproof of those of the page's leaves that it covers.
    pub hashes: Vec<Hash>,
}

impl From<PageProof> for v1::PageProof {
    fn from(proof: PageProof) -> Self {
        Self { checkpoint: proof.checkpoint.to_note().into(), hashes: path_bytes(&proof.hashes) }
    }
}

impl TryFrom<v1::PageProof> for PageProof {
    type Error = FieldError;

    fn try_from(proof: v1::PageProof) -> Result<Self, FieldError> {
        let checkpoint = Checkpoint::parse(&proof.checkpoint);
        Ok(Self {
            checkpoint: checkpoint
                .map_err(|error| FieldError::invalid("proof.checkpoint", error.to_string()))?,
            hashes: path("proof.hashes", &proof.hashes, PAGE_HASHES_MAX)?,
        })
    }
}

impl From<InclusionProof> for v1::InclusionProof {
    fn from(proof: InclusionProof) -> Self {
        Self {
            leaf_index: proof.leaf.0,
            tree_size: proof.size.0,
            leaf_hash: Bytes::copy_from_slice(&proof.leaf_hash.0),
            path: path_bytes(&proof.path),
        }
    }
}

impl TryFrom<v1::InclusionProof> for InclusionProof {
    type Error = FieldError;

    fn try_from(proof: v1::InclusionProof) -> Result<Self, FieldError> {
        if proof.leaf_index >= proof.tree_size {
            return Err(FieldError::invalid("leaf_index", "is not below tree_size"));
        }
        Ok(Self {
            leaf: LeafIndex(proof.leaf_index),
            size: TreeSize(proof.tree_size),
            leaf_hash: hash("leaf_hash", &proof.leaf_hash)?,
            path: path("path", &proof.path, INCLUSION_PATH_MAX)?,
        })
    }
}

impl ConsistencyProof {
    /// Wraps the proof in a response.
    #[must_use]
    pub fn into_response(self, header: v1::ResponseHeader) -> v1::GetConsistencyProofResponse {
        v1::GetConsistencyProofResponse {
            header: Some(header),
            from_size: self.from.0,
            to_size: self.to.0,
            path: path_bytes(&self.path),
        }
    }
}

impl TryFrom<&v1::GetConsistencyProofResponse> for ConsistencyProof {
    type Error = FieldError;

    fn try_from(response: &v1::GetConsistencyProofResponse) -> Result<Self, FieldError> {
        let (from, to) = (TreeSize(response.from_size), TreeSize(response.to_size));
        if from.0 == 0 || from > to {
            return Err(FieldError::invalid("from_size", "must be between 1 and to_size"));
        }
        Ok(Self { from, to, path: path("path", &response.path, CONSISTENCY_PATH_MAX)? })
    }
}

impl From<ConsistencyProof> for v1::ConsistencyPath {
    fn from(ConsistencyProof { from, to, path }: ConsistencyProof) -> Self {
        Self { from_size: from.0, to_size: to.0, hashes: path.iter().flat_map(|hash| hash.0).collect() }
    }
}

impl TryFrom<&v1::ConsistencyPath> for ConsistencyProof {
    type Error = FieldError;

    fn try_from(message: &v1::ConsistencyPath) -> Result<Self, FieldError> {
        let (from, to) = (TreeSize(message.from_size), TreeSize(message.to_size));
        if from.0 == 0 || from >= to {
            return Err(FieldError::invalid("from_size", "must be from 1 to below to_size"));
        }

        match message.hashes.as_chunks() {
            (hashes, []) if hashes.len() <= CONSISTENCY_PATH_MAX => {
                Ok(Self { from, to, path: hashes.iter().copied().map(Hash).collect() })
            }
            _ => Err(FieldError::invalid(
                "hashes",
                format!("must be at most {CONSISTENCY_PATH_MAX} hashes of 32 bytes"),
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_consistency_path_has_whole_hashes_and_leads_to_a_larger_tree() {
        for length in 0..=32 * (CONSISTENCY_PATH_MAX + 1) {
            let hashes = (0..=250).cycle().take(length).collect();
            let message = v1::ConsistencyPath { from_size: 1, to_size: 3, hashes };
            let is_valid = length % 32 == 0 && length <= 32 * CONSISTENCY_PATH_MAX;
            let again = ConsistencyProof::try_from(&message).ok().map(v1::ConsistencyPath::from);
            assert_eq!(again, is_valid.then_some(message), "{length}");
        }
        for from_size in [0, 3, 4] {
            let message = v1::ConsistencyPath { from_size, to_size: 3, hashes: Bytes::new() };
            assert!(ConsistencyProof::try_from(&message).is_err(), "from {from_size}");
        }
    }

    #[test]
    fn proofs_round_trip_and_impossible_ones_are_refused() {
        let hashes = vec![Hash([2; 32]), Hash([3; 32])];
        let (leaf, size) = (LeafIndex(1), TreeSize(3));
        let proof = InclusionProof { leaf, size, leaf_hash: Hash([1; 32]), path: hashes.clone() };
        let message = v1::InclusionProof::from(proof.clone());
        assert_eq!(InclusionProof::try_from(message.clone()), Ok(proof));
        let field = |message: v1::InclusionProof| {
            InclusionProof::try_from(message).expect_err("it is impossible").field
        };
        assert_eq!(field(v1::InclusionProof { tree_size: 1, ..message.clone() }), "leaf_index");
        assert_eq!(field(v1::InclusionProof { leaf_hash: Bytes::new(), ..message.clone() }), "leaf_hash");
        let long = vec![Bytes::from_static(&[1; 32]); 63];
        assert_eq!(field(v1::InclusionProof { path: long, ..message }), "path");

        let proof = ConsistencyProof { from: TreeSize(1), to: TreeSize(3), path: hashes };
        let message = proof.clone().into_response(v1::ResponseHeader::default());
        assert_eq!(ConsistencyProof::try_from(&message), Ok(proof));
        for from_size in [0, 4] {
            let backwards = v1::GetConsistencyProofResponse { from_size, ..message.clone() };
            assert!(ConsistencyProof::try_from(&backwards).is_err(), "from {from_size}");
        }
    }
}
