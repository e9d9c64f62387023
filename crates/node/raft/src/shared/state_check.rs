//! Checks another member's leaves: by themselves, and against a state that says which bureau owns each key.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use muniment_core::keys::PUBLIC_KEY_LENGTH;
use muniment_core::leaf::OpenLeaf;
use muniment_core::{BureauNumber, Hash, LeafIndex, UnixMillis};
use muniment_state_machine::StateView;
use muniment_storage::Identity;
use muniment_storage::fsck::{CheckLeaf, check_leaves};

/// Checks leaves against a state, which may be older than they are.
pub struct StateCheck {
    /// The state that says which bureau owns each key.
    pub state: StateView,
    /// Grows as the check goes on.
    pub checked_leaves: Arc<AtomicU64>,
}

impl CheckLeaf for StateCheck {
    fn records(&self, identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> {
        self.checked_leaves.fetch_add(leaves.len() as u64, Ordering::Relaxed);
        check_leaves(identity, leaves)
    }

    fn signer(
        &self,
        leaf: LeafIndex,
        submitter: BureauNumber,
        public_key: &[u8; PUBLIC_KEY_LENGTH],
    ) -> Result<(), String> {
        // A leaf that cannot be checked is not accepted.
        self.state
            .check_signer(leaf, submitter, public_key)
            .unwrap_or_else(|fault| Err(format!("leaf {leaf} cannot be checked: {fault}")))
    }

    fn expired_before(&self) -> Option<UnixMillis> {
        Some(self.state.expired_before())
    }
}
