//! Paths through admissions: from a record's digest to the root that its submitter's node signed.

use std::ops::Range;

use muniment_core::admission::{GROUP_RECORDS, KeptAdmission};
use muniment_core::receipt::AdmissionProof;
use muniment_core::{Hash, LeafIndex, Suite};
use muniment_storage::StorageError;
use muniment_storage::ledger::{AdmissionOfLeaf, View};
use thiserror::Error;

use crate::apply::published::ReadError;

/// Why there is no receipt.
#[derive(Clone, Debug, Error)]
pub enum ReceiptError {
    /// The leaf is not cosigned yet, or the node does not serve reads.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The evidence files cannot be read.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The files hold something that this build cannot read as a leaf.
    #[error("leaf {leaf}: {what}; run `munimentd fsck` on this node")]
    Unreadable {
        /// The leaf.
        leaf: LeafIndex,
        /// What is wrong.
        what: String,
    },
    /// The proof made from this node's files is invalid, so it is not returned.
    #[error("leaf {leaf}: this node's proof is invalid ({reason}); run `munimentd fsck` on this node")]
    DoesNotVerify {
        /// The leaf.
        leaf: LeafIndex,
        /// The failing step and why.
        reason: String,
    },
}

/// The admission of a leaf with the path to its root; `None` for a leaf that no signed admission covers.
pub(crate) fn admission_proof(
    suite: Suite,
    files: &View,
    leaf: LeafIndex,
) -> Result<Option<AdmissionProof>, ReceiptError> {
    let Some(AdmissionOfLeaf { kept, position }) = files.admission(leaf)? else { return Ok(None) };
    let KeptAdmission::Admission { admission, absent, groups } = kept else { return Ok(None) };

    let statement = admission.statement(suite);
    let first = position - position % GROUP_RECORDS;
    let group = first..statement.records.min(first + GROUP_RECORDS);
    let digests = digests(files, (leaf, position), &absent, group)?;

    let path = groups.inclusion_path(suite, position, digests);
    let path = path.map_err(|error| ReceiptError::Unreadable { leaf, what: error.to_string() })?;
    Ok(Some(AdmissionProof { statement: statement.encode(), position, path }))
}

/// The digests of an admission's records at `positions`. `known` is one of its leaves with its position. Its
/// leaves are adjacent, as it is an indivisible part of one entry. `absent` has the records without a leaf.
fn digests(
    files: &View,
    known: (LeafIndex, u32),
    absent: &[(u32, Hash)],
    positions: Range<u32>,
) -> Result<Vec<Hash>, StorageError> {
    let leaves_before = |position: u32| {
        let absent = absent.partition_point(|(absent, _)| *absent < position);
        u64::from(position) - absent as u64
    };

    let (leaf, position) = known;
    let first = leaf.0.saturating_sub(leaves_before(position));
    let leaf = |position| LeafIndex(first + leaves_before(position));
    let mut locations = files.leaf_addresses(leaf(positions.start)..leaf(positions.end))?.into_iter();

    let digest = |position: u32| match absent.binary_search_by_key(&position, |(absent, _)| *absent) {
        Ok(found) => Some(absent[found].1),
        Err(_) => locations.next().map(|location| location.record_digest),
    };
    Ok(positions.filter_map(digest).collect())
}
