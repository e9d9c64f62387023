//! The consistency proofs that come with receipts. Concurrent callers need the same ones, so they are cached.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::tree::TreeAt;
use muniment_core::{Suite, Tree, TreeSize};
use muniment_proto::proof::{ConsistencyProof, RECEIPT_PROOFS_MAX};
use muniment_proto::v1;
use muniment_storage::ledger::View;
use parking_lot::Mutex;

/// The most proofs in the cache. Each has at most 4,000 bytes.
const CACHED_MAX: usize = 64;

/// Makes the proofs from a client's pin to the checkpoint of its receipt.
#[derive(Default)]
pub(crate) struct ReceiptProofs {
    /// The sizes of the newest checkpoints under which this node has issued receipts.
    issued: Mutex<BTreeSet<TreeSize>>,
    /// By the larger size, then the smaller one.
    cached: Mutex<BTreeMap<(TreeSize, TreeSize), v1::ConsistencyPath>>,
}

impl ReceiptProofs {
    /// The proofs for a receipt under the checkpoint of size `to`. One that cannot be made is left out: the
    /// client then requests it, and learns why.
    pub(crate) fn leading_to(
        &self,
        (suite, files): (Suite, &View),
        pinned: TreeSize,
        to: TreeSize,
    ) -> Vec<v1::ConsistencyPath> {
        let tree = TreeAt { suite, tree: Tree::Ledger, size: to };
        self.starts(pinned, to).into_iter().filter_map(|from| self.proof(tree, files, from)).collect()
    }

    /// The sizes that the client may have pinned by the time the receipt arrives.
    fn starts(&self, pinned: TreeSize, to: TreeSize) -> Vec<TreeSize> {
        let mut issued = self.issued.lock();
        if issued.insert(to) && issued.len() > RECEIPT_PROOFS_MAX {
            issued.pop_first();
        }
        if pinned.0 == 0 || pinned >= to {
            return Vec::new();
        }
        let between = issued.range(pinned..to).copied().filter(|size| *size != pinned);
        std::iter::once(pinned).chain(between).take(RECEIPT_PROOFS_MAX).collect()
    }

    fn proof(&self, tree: TreeAt, files: &View, from: TreeSize) -> Option<v1::ConsistencyPath> {
        let to = tree.size;
        if let Some(proof) = self.cached.lock().get(&(to, from)) {
            return Some(proof.clone());
        }
        let path = tree.consistency_path(files, from).ok()?;
        let proof = v1::ConsistencyPath::from(ConsistencyProof { from, to, path });
        let mut cached = self.cached.lock();
        cached.insert((to, from), proof.clone());
        if cached.len() > CACHED_MAX {
            cached.pop_first();
        }
        Some(proof)
    }
}
