//! Hands the newest leaves to the secondary index, so that it need not read and decode them again.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use muniment_core::{Hash, LeafIndex, RequestId, Stub, TreeSize};
use muniment_state_machine::{Leaf, PackedTerms};
use parking_lot::Mutex;

/// The most leaves that wait for the index. Each takes about 200 bytes.
const LEAVES_MAX: usize = 32_768;

/// What the secondary index needs of a leaf.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecentLeaf {
    /// Its stub.
    pub stub: Stub,
    /// Its record's digest.
    pub record_digest: Hash,
    /// Its record's index terms.
    pub terms: PackedTerms,
    /// The end of its claimed time; 0 if it has none.
    pub occurred_until_ms: u64,
    /// The request ID of its submission, if it is that submission's first leaf.
    pub first_of: Option<RequestId>,
}

/// The newest leaves that were applied and not taken yet. They are consecutive. Clones share them.
#[derive(Clone, Default)]
pub struct RecentLeaves(Arc<Mutex<Queue>>);

#[derive(Default)]
struct Queue {
    leaves: VecDeque<RecentLeaf>,
    /// The tree size after the last of them.
    end: u64,
}

impl RecentLeaves {
    /// Adds the leaves of an entry, after which the tree has `size`. The oldest make room for them.
    pub(crate) fn push(&self, leaves: Vec<Leaf>, size: TreeSize) {
        let recent = |Leaf { stub, record_digest, terms, occurred_until_ms, first_of, .. }| RecentLeaf {
            stub,
            record_digest,
            terms,
            occurred_until_ms,
            first_of,
        };
        self.0.lock().extend(leaves.into_iter().map(recent), size.0);
    }

    /// Removes a range of leaves and all before it, and returns the range. `None` unless all of it is here:
    /// the caller then reads the evidence files.
    #[must_use]
    pub fn take(&self, range: Range<LeafIndex>) -> Option<Vec<RecentLeaf>> {
        let mut queue = self.0.lock();
        let first = queue.end - queue.leaves.len() as u64;
        let skipped = usize::try_from(range.start.0.checked_sub(first)?).ok()?;
        let until = usize::try_from(range.end.0.checked_sub(first)?).ok()?;
        (until <= queue.leaves.len()).then(|| queue.leaves.drain(..until).skip(skipped).collect())
    }
}

impl Queue {
    fn extend(&mut self, leaves: impl ExactSizeIterator<Item = RecentLeaf>, end: u64) {
        // A leaf's index follows from its position here, so there must be no gap.
        if self.end + leaves.len() as u64 != end {
            self.leaves.clear();
        }
        for leaf in leaves {
            if self.leaves.len() == LEAVES_MAX {
                self.leaves.pop_front();
            }
            self.leaves.push_back(leaf);
        }
        self.end = end;
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::{BureauNumber, RetentionClass, RulesVersion, UnixMillis, Verdict};

    use super::*;

    /// Adds leaves whose time is their index.
    fn add(recent: &RecentLeaves, leaves: Range<u32>) {
        let leaf = |index: u32| RecentLeaf {
            stub: Stub {
                kind: 48,
                rules: RulesVersion::NEWEST,
                class: RetentionClass::ThreeYears,
                historic: false,
                confidential: false,
                imprecise: false,
                submitter: BureauNumber(1),
                accepted_at: UnixMillis(index.into()),
                verdict: Verdict::NONE,
                occurred_at: UnixMillis(0),
                content: Hash([0; 32]),
            },
            record_digest: Hash([0; 32]),
            terms: PackedTerms::default(),
            occurred_until_ms: 0,
            first_of: None,
        };
        recent.0.lock().extend(leaves.clone().map(leaf), leaves.end.into());
    }

    fn take(recent: &RecentLeaves, range: Range<u64>) -> Option<Vec<u64>> {
        let leaves = recent.take(LeafIndex(range.start)..LeafIndex(range.end))?;
        Some(leaves.iter().map(|leaf| leaf.stub.accepted_at.0).collect())
    }

    #[test]
    fn recent_leaves_are_taken_once_and_only_as_a_whole_range() {
        let recent = RecentLeaves::default();
        assert_eq!(take(&recent, 0..1), None);
        add(&recent, 10..13);
        add(&recent, 13..13);
        add(&recent, 13..16);
        assert_eq!((take(&recent, 9..12), take(&recent, 15..17)), (None, None));
        assert_eq!(take(&recent, 12..14), Some(vec![12, 13]));
        assert_eq!((take(&recent, 10..11), take(&recent, 13..15)), (None, None));
        add(&recent, 20..22);
        assert_eq!((take(&recent, 14..16), take(&recent, 19..21)), (None, None), "after a gap");
        assert_eq!(take(&recent, 20..22), Some(vec![20, 21]));
    }

    #[test]
    fn the_oldest_recent_leaves_make_room() {
        let (recent, most) = (RecentLeaves::default(), u32::try_from(LEAVES_MAX).unwrap());
        add(&recent, 0..most);
        add(&recent, most..most + 5);
        assert_eq!(take(&recent, 4..7), None);
        assert_eq!(take(&recent, 5..7), Some(vec![5, 6]));
    }
}
