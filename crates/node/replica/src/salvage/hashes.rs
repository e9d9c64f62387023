//! The leaf hashes of a damaged source.
//!
//! Each is stored twice, as a stub and as a hash, and other sources may have it too. What is chosen here is
//! only a guess, until the root of all hashes equals a signed one.

use std::collections::BTreeSet;

use muniment_core::tree::Frontier;
use muniment_core::{Hash, Suite, Tree};
use muniment_storage::ledger::Remains;

/// Tree sizes, each with a root that a checkpoint states for it.
pub(super) type Roots = BTreeSet<(u64, [u8; 32])>;

pub(super) struct Hashes<'a> {
    suite: Suite,
    /// The source's files, then those of the others.
    copies: &'a [Remains],
    roots: &'a Roots,
    frontier: Frontier,
}

impl<'a> Hashes<'a> {
    pub(super) const fn new(suite: Suite, copies: &'a [Remains], roots: &'a Roots) -> Self {
        Self { suite, copies, roots, frontier: Frontier::new(suite, Tree::Ledger) }
    }

    /// Those of the roots that the source's hashes lead to.
    pub(super) fn matches(mut self) -> Roots {
        let mut matches = Roots::new();
        for &(size, root) in self.roots {
            while self.frontier.size().0 < size {
                if self.next().is_none() {
                    return matches;
                }
            }
            if self.frontier.root().0 == root {
                matches.insert((size, root));
            }
        }
        matches
    }

    fn stored(&self, copy: &Remains, leaf: u64) -> [Option<Hash>; 2] {
        [copy.stub(leaf).map(|stub| self.suite.leaf(Tree::Ledger, &stub)), copy.node(0, leaf)]
    }

    fn candidates(&self, leaf: u64) -> impl Iterator<Item = Hash> {
        self.copies.iter().flat_map(move |copy| self.stored(copy, leaf)).flatten()
    }

    /// The candidate that leads to the source's stored parent hash, or to a checkpoint ending with this leaf.
    fn confirmed(&self, leaf: u64) -> Option<Hash> {
        let parent = self.copies.first()?.node(1, leaf >> 1);
        let has_parent = |hash: &Hash| {
            self.candidates(leaf ^ 1).any(|sibling| {
                let (left, right) = if leaf & 1 == 0 { (hash, &sibling) } else { (&sibling, hash) };
                Some(self.suite.node(Tree::Ledger, left, right)) == parent
            })
        };

        let has_root = |hash: &Hash| {
            let mut frontier = self.frontier.clone();
            frontier.push(*hash, |_, _, _| ());
            self.roots.contains(&(leaf + 1, frontier.root().0))
        };

        self.candidates(leaf).find(has_parent).or_else(|| self.candidates(leaf).find(has_root))
    }
}

impl Iterator for Hashes<'_> {
    type Item = Hash;

    fn next(&mut self) -> Option<Hash> {
        let leaf = self.frontier.size().0;
        let [of_stub, stored] = self.stored(self.copies.first()?, leaf);
        let hash = if of_stub == stored { stored } else { self.confirmed(leaf).or(of_stub).or(stored) }?;
        self.frontier.push(hash, |_, _, _| ());
        Some(hash)
    }
}
