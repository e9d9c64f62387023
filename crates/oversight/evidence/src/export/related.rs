//! The corrections and changes that a package adds, when there are more than it can hold.
//!
//! A bureau can correct its own record without end. That must neither make the record impossible to export,
//! nor displace another bureau's corrections.

use std::collections::{BTreeMap, VecDeque};

use muniment_core::{BureauNumber, LeafIndex};

/// The most corrections and changes of one record or grant. The latest are kept.
const PER_ROOT_MAX: usize = 1_000;
/// The most that are remembered of one bureau.
const PER_BUREAU_MAX: usize = 100_000;

#[derive(Debug, Default)]
pub(super) struct Related {
    /// Each one's submitter, and the selected record or cited grant from which it follows.
    origins: BTreeMap<LeafIndex, (BureauNumber, LeafIndex)>,
    /// The same leaves by that origin, ascending.
    queues: BTreeMap<(BureauNumber, LeafIndex), VecDeque<LeafIndex>>,
    counts: BTreeMap<BureauNumber, usize>,
    /// How many were offered.
    pub(super) seen: usize,
}

impl Related {
    /// The submitter and the root of a leaf that is kept.
    pub(super) fn origin(&self, leaf: LeafIndex) -> Option<(BureauNumber, LeafIndex)> {
        self.origins.get(&leaf).copied()
    }

    pub(super) fn add(&mut self, leaf: LeafIndex, submitter: BureauNumber, root: LeafIndex) {
        self.seen += 1;
        let (queue, count) =
            (self.queues.entry((submitter, root)).or_default(), self.counts.entry(submitter).or_default());
        if (queue.len() == PER_ROOT_MAX || *count >= PER_BUREAU_MAX)
            && let Some(oldest) = queue.pop_front()
        {
            self.origins.remove(&oldest);
            *count -= 1;
        }

        queue.push_back(leaf);
        self.origins.insert(leaf, (submitter, root));
        *count += 1;
    }

    pub(super) fn count(&self) -> usize {
        self.origins.len()
    }

    /// At most `room` leaves with their submitters. Bureaus take turns, and so do each bureau's roots.
    pub(super) fn take(self, room: usize) -> impl Iterator<Item = (LeafIndex, BureauNumber)> {
        let mut by_bureau: BTreeMap<BureauNumber, Vec<(usize, LeafIndex)>> = BTreeMap::new();
        for ((bureau, _), queue) in self.queues {
            by_bureau.entry(bureau).or_default().extend(queue.into_iter().rev().enumerate());
        }

        let mut all = Vec::new();
        for (bureau, mut leaves) in by_bureau {
            leaves.sort_unstable();
            all.extend(leaves.into_iter().enumerate().map(|(turn, (_, leaf))| (turn, leaf, bureau)));
        }
        all.sort_unstable();
        all.into_iter().take(room).map(|(_, leaf, bureau)| (leaf, bureau))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_keeps_its_latest_and_displaces_no_other_bureau() {
        let mut related = Related::default();
        let honest = BureauNumber(1);
        let rival = BureauNumber(2);
        (100..105).for_each(|leaf| related.add(LeafIndex(leaf), honest, LeafIndex(0)));
        (200..5_200).for_each(|leaf| related.add(LeafIndex(leaf), rival, LeafIndex(1 + leaf % 2)));
        assert_eq!((related.seen, related.count()), (5_005, 2_005));
        let mut kept: Vec<u64> = related.take(12).map(|(leaf, _)| leaf.0).collect();
        kept.sort_unstable();
        assert_eq!(kept, [100, 101, 102, 103, 104, 5_192, 5_194, 5_195, 5_196, 5_197, 5_198, 5_199]);
    }
}
