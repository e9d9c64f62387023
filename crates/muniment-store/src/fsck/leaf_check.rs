//! What the check of files can't tell by itself: whether a record is the one that its stub names, and whose keys are whose.

use muniment_core::keys::PUBLIC_KEY_LENGTH;
use muniment_core::leaf::{OpenLeaf, check_each};
use muniment_core::{BureauNumber, Hash, LeafIndex};

use crate::identity::Identity;

/// What the check of files asks of those who understand records and know the state.
pub trait CheckLeaf: Sync {
    /// Of each leaf its record's digest, or what does not agree between stub, blind and record: [`check_leaves`], but for tests with
    /// made-up records. Asked from many threads at once.
    fn records(&self, identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>>;

    /// Whether a key may have signed the admission of a bureau's leaf. The tree proves records, not who signed for them: a member that
    /// hands over files could put another signature there. Who has no state can't tell. Of leaves that follow each other in
    /// one admission and have one submitter only the first is asked about.
    ///
    /// # Errors
    /// Whose key it is.
    fn signer(
        &self,
        leaf: LeafIndex,
        submitter: BureauNumber,
        public_key: &[u8; PUBLIC_KEY_LENGTH],
    ) -> Result<(), String> {
        let _ = (leaf, submitter, public_key);
        Ok(())
    }
}

/// By what leaves are checked.
pub type LeafCheck<'a> = &'a dyn CheckLeaf;

impl<F> CheckLeaf for F
where
    F: Fn(&Identity, &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> + Sync,
{
    fn records(&self, identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> {
        self(identity, leaves)
    }
}

/// Holds records against their stubs: canonical form, kind, submitter, times, terms, content digest. Answers each record's digest, or what
/// does not agree.
#[must_use]
pub fn check_leaves(identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> {
    let checked = check_each(identity.suite, &identity.ledger_id, leaves, drop).into_iter();
    checked.map(|leaf| leaf.map(|leaf| leaf.record_digest).map_err(|error| error.to_string())).collect()
}
