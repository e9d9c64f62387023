//! Checks many leaves at once.
//!
//! One leaf needs a dozen short hashes, most of which depend on another. Across many leaves, the same step
//! can be hashed in parallel, and neighbouring leaves share most of their index terms.

use super::{CheckedLeaf, LeafError, check_body, check_stub, terms_of_leaf};
use crate::digest::{self, Salt};
use crate::terms::TermMemo;
use crate::{Blind, Hash, HashInputs, LedgerId, Stub, Suite, v1};

/// The best number of leaves to check at once: enough to fill the SIMD lanes although lengths differ, and few
/// enough to stay in the CPU cache.
pub const CHUNK_LEAVES: usize = 128;

/// An upper bound on the extra bytes hashed for each record: its blind twice, and two labels.
const HASH_OVERHEAD_BYTES: usize = 80;

/// A leaf with its record, borrowed from a file or a page.
#[derive(Clone, Copy, Debug)]
pub struct OpenLeaf<'a> {
    /// Its stub's bytes.
    pub stub: &'a [u8; Stub::LENGTH],
    /// Its record's blind.
    pub blind: &'a Blind,
    /// Its record's canonical bytes.
    pub record: &'a [u8],
}

/// Returns the result of [`LeafProof::check`](super::LeafProof::check) for each leaf, in order. Pass the
/// leaves in chunks of [`CHUNK_LEAVES`].
///
/// `keep` maps each decoded record to the value to keep: a decoded record is large, and few callers need it.
pub fn check_each<R>(
    suite: Suite,
    ledger: &LedgerId,
    leaves: &[OpenLeaf<'_>],
    keep: impl Fn(v1::Record) -> R,
) -> Vec<Result<CheckedLeaf<R>, LeafError>> {
    let bytes = leaves.iter().map(|leaf| leaf.record.len() + HASH_OVERHEAD_BYTES).sum();
    let mut inputs = HashInputs::with_capacity(2 * leaves.len(), bytes);
    for leaf in leaves {
        digest::push_record(&mut inputs, leaf.blind, leaf.record);
        digest::push_salt(&mut inputs, leaf.blind);
    }
    let first = suite.hash_each(&inputs);
    let (first, _) = first.as_chunks::<2>();

    inputs.clear();
    let mut memo = TermMemo::new(suite);
    let mut checked = Vec::with_capacity(leaves.len());
    for (leaf, [record_digest, salt]) in leaves.iter().zip(first) {
        checked.push(read(ledger, leaf, &mut memo, &keep).map(|(stub, record, keys)| {
            digest::push_terms(&mut inputs, Salt::from_hash(salt), &keys);
            CheckedLeaf { stub, record, record_digest: *record_digest, terms_digest: Hash([0; 32]) }
        }));
    }
    let terms_digests = suite.hash_each(&inputs);

    inputs.clear();
    for (leaf, terms_digest) in checked.iter_mut().flatten().zip(terms_digests) {
        leaf.terms_digest = terms_digest;
        digest::push_content(&mut inputs, &leaf.record_digest, &terms_digest);
    }
    let mut contents = suite.hash_each(&inputs).into_iter();
    for leaf in &mut checked {
        if leaf.as_ref().is_ok_and(|leaf| contents.next() != Some(leaf.stub.content)) {
            *leaf = Err(LeafError::Content);
        }
    }
    checked
}

/// Returns a leaf's stub, its record and its term keys.
fn read<R>(
    ledger: &LedgerId,
    leaf: &OpenLeaf<'_>,
    memo: &mut TermMemo,
    keep: impl Fn(v1::Record) -> R,
) -> Result<(Stub, Option<R>, Vec<Hash>), LeafError> {
    let stub = check_stub(leaf.stub)?;
    let record = check_body(&stub, ledger, leaf.blind, leaf.record)?;
    let keys = memo.keys(&terms_of_leaf(&stub, record.as_ref())?, stub.verdict);
    Ok((stub, record.map(keep), keys))
}
