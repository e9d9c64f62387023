//! The checks that need more than the files: whether a record matches its stub, and which bureau owns a key.

use muniment_core::keys::PUBLIC_KEY_LENGTH;
use muniment_core::leaf::{OpenLeaf, check_each};
use muniment_core::{BureauNumber, Hash, LeafIndex, UnixMillis};

use crate::identity::Identity;

/// The checks that `fsck` delegates to code that understands records and knows the state.
pub trait CheckLeaf: Sync {
    /// Returns each leaf's record digest, or the mismatch between its stub, blind and record. This is
    /// [`check_leaves`], except in tests with synthetic records. Many threads call it at once.
    fn records(&self, identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>>;

    /// Checks that a key may sign the admission of a bureau's leaf. The tree proves the records but not their
    /// signer, so a member that serves files could substitute another signature. This check needs the state.
    /// Of consecutive leaves with the same admission and submitter, only the first is checked.
    ///
    /// # Errors
    /// A message that says whose key it is.
    fn signer(
        &self,
        leaf: LeafIndex,
        submitter: BureauNumber,
        public_key: &[u8; PUBLIC_KEY_LENGTH],
    ) -> Result<(), String> {
        let _ = (leaf, submitter, public_key);
        Ok(())
    }

    /// The floor in force according to the state, or `None` without a state. Then a peer's files may lack no
    /// report, and a node's own are checked against the floor that it recorded when it deleted.
    fn expired_before(&self) -> Option<UnixMillis> {
        None
    }
}

/// A reference to the leaf checks to use.
pub type LeafCheck<'a> = &'a dyn CheckLeaf;

impl<F> CheckLeaf for F
where
    F: Fn(&Identity, &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> + Sync,
{
    fn records(&self, identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> {
        self(identity, leaves)
    }
}

/// Checks records against their stubs: canonical form, kind, submitter, times, index terms and content
/// digest. Returns each record's digest, or the mismatch.
#[must_use]
pub fn check_leaves(identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> {
    let checked = check_each(identity.suite, &identity.ledger_id, leaves, drop).into_iter();
    checked.map(|leaf| leaf.map(|leaf| leaf.record_digest).map_err(|error| error.to_string())).collect()
}
