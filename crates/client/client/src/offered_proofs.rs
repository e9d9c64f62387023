//! The consistency proofs that came with receipts. None is trusted: each is verified when it is used.

use std::collections::VecDeque;

use muniment_core::{Hash, TreeSize};
use muniment_proto::proof::{ConsistencyProof, RECEIPT_PROOFS_MAX};
use muniment_proto::v1;
use parking_lot::Mutex;

const KEPT_MAX: usize = 128;

/// The newest proofs, newest last. All calls share them, since any call may be the one to advance the pin.
#[derive(Default)]
pub(crate) struct OfferedProofs(Mutex<VecDeque<ConsistencyProof>>);

impl OfferedProofs {
    /// Keeps the proofs of a response. A malformed one is skipped, as if the member had not sent it.
    pub(crate) fn keep(&self, offered: &[v1::ConsistencyPath]) {
        let mut kept = self.0.lock();
        for message in offered.iter().take(RECEIPT_PROOFS_MAX) {
            let sizes = (message.from_size, message.to_size);
            if !kept.iter().rev().any(|proof| (proof.from.0, proof.to.0) == sizes) {
                kept.extend(ConsistencyProof::try_from(message).ok());
            }
        }
        let excess = kept.len().saturating_sub(KEPT_MAX);
        kept.drain(..excess);
    }

    /// The unverified path between two sizes.
    pub(crate) fn path(&self, from: TreeSize, to: TreeSize) -> Option<Vec<Hash>> {
        let kept = self.0.lock();
        kept.iter().rfind(|proof| (proof.from, proof.to) == (from, to)).map(|proof| proof.path.clone())
    }
}
