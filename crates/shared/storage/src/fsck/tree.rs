//! Checks every stored tree hash by recomputing it from the stubs.

use std::path::Path;

use muniment_core::tree::Frontier;
use muniment_core::{Hash, Suite, Tree};

use super::report::Report;
use super::rows::Rows;
use crate::disk::Disk;
use crate::error::StorageError;
use crate::ledger::{LedgerFile, RecoveryPoint};

/// Recomputes the tree leaf by leaf and compares it with the level files.
pub(super) struct TreeCheck<'a> {
    suite: Suite,
    size: u64,
    /// The root recorded in `CURRENT`.
    root: Hash,
    frontier: Frontier,
    levels: Vec<Rows<'a, 32>>,
}

/// Whether a stub can be trusted after comparison with its leaf hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StubState {
    /// Stub and leaf hash agree, or the leaf hash alone is damaged.
    Sound,
    Damaged,
}

impl<'a> TreeCheck<'a> {
    /// Prepares to check the leaves from the trusted `base` up to `point`. Fails with
    /// [`StorageError::Corrupt`] if the stored hashes do not lead to the root of `base`.
    pub(super) fn new(
        disk: &'a dyn Disk,
        dir: &'a Path,
        suite: Suite,
        base: &RecoveryPoint,
        point: &RecoveryPoint,
    ) -> Result<Self, StorageError> {
        let size = point.size.0;
        let levels = (0..64_u8).take_while(|level| size >> level > 0);
        let levels: Vec<Rows<'a, 32>> = levels
            .map(|level| {
                let (first, count) = (base.size.0 >> level, size >> level);
                Rows::starting_at(disk, dir, first, count, move |number| LedgerFile::Tree(level, number))
            })
            .collect();

        let peak = |level: u8, row| levels[usize::from(level)].at(row).map(Hash);
        let frontier = Frontier::open(suite, Tree::Ledger, base.size, peak)?;
        if frontier.root() != base.root {
            let what = format!("this node's hashes do not match its root at size {}", base.size);
            return Err(StorageError::corrupt(&dir.join("tree"), 0, what));
        }

        Ok(Self { suite, size, root: point.root, frontier, levels })
    }

    /// Adds the next leaves and reports mismatches in the tree files or stub files. `locate` gives a stub's
    /// file and offset.
    pub(super) fn leaves(
        &mut self,
        stubs: &[[u8; 64]],
        locate: impl Fn(u64) -> (LedgerFile, u64),
        report: &mut Report,
    ) -> Result<Vec<StubState>, StorageError> {
        let mut hashes = self.suite.leaves(Tree::Ledger, stubs);
        let mut states = vec![StubState::Sound; stubs.len()];
        for (position, index) in (0..stubs.len()).zip(self.frontier.size().0..) {
            let (computed, stored) = (hashes[position], Hash(self.levels[0].next()?));
            if computed != stored {
                (hashes[position], states[position]) =
                    self.resolve_mismatch(&hashes[..position], computed, stored, locate(index), report)?;
            }
        }

        let mut compared = Ok(());
        self.frontier.extend(hashes, |level, first, hashes| {
            report.counts.nodes += hashes.len() as u64;
            if level > 0 && compared.is_ok() {
                compared = compare(&mut self.levels[usize::from(level)], first, hashes, report);
            }
        });
        compared.map(|()| states)
    }

    /// Checks the computed root against the recovery point's.
    pub(super) fn finish(&self, current_name: &str, report: &mut Report) {
        let root = self.frontier.root();
        if root != self.root && report.is_sound() {
            let what = format!("it has root {}, but the stubs hash to {root}", self.root);
            report.find(current_name, 0, 0, what);
        }
    }

    /// Decides whether the stub or the leaf hash is damaged when they differ. The parent's hash decides, or
    /// the root if the leaf has no sibling. `before` has the leaves between the frontier and this one.
    fn resolve_mismatch(
        &self,
        before: &[Hash],
        computed: Hash,
        stored: Hash,
        (stub_file, stub_offset): (LedgerFile, u64),
        report: &mut Report,
    ) -> Result<(Hash, StubState), StorageError> {
        let stub_is_right = self.matches_parent(before, computed)?;
        let stored_is_right = self.matches_parent(before, stored)?;
        let (file, offset) = self.levels[0].locate(self.frontier.size().0 + before.len() as u64);

        if !stored_is_right {
            report.find(file.relative(), offset, 32, "the leaf hash does not match its stub");
        }
        if !stub_is_right {
            report.find(stub_file.relative(), stub_offset, 64, "the stub does not match its leaf hash");
        }

        Ok(if stored_is_right { (stored, StubState::Damaged) } else { (computed, StubState::Sound) })
    }

    /// Whether a leaf hash leads to the stored parent, or to the root if it has no sibling.
    fn matches_parent(&self, before: &[Hash], hash: Hash) -> Result<bool, StorageError> {
        let index = self.frontier.size().0 + before.len() as u64;
        let sibling = index ^ 1;
        if sibling >= self.size {
            let mut frontier = self.frontier.clone();
            frontier.extend([before, &[hash]].concat(), |_, _, _| ());
            return Ok(frontier.root() == self.root);
        }
        let sibling = Hash(self.levels[0].at(sibling)?);
        let (left, right) = if index & 1 == 0 { (hash, sibling) } else { (sibling, hash) };
        let parent = self.levels[1].at(index >> 1)?;
        Ok(self.suite.node(Tree::Ledger, &left, &right).0 == parent)
    }
}

/// Compares inner nodes, from row `first` on, with the next stored ones.
fn compare(
    stored: &mut Rows<'_, 32>,
    first: u64,
    nodes: &[Hash],
    report: &mut Report,
) -> Result<(), StorageError> {
    for (row, node) in (first..).zip(nodes) {
        if stored.next()? != node.0 {
            let (file, offset) = stored.locate(row);
            report.find(file.relative(), offset, 32, "the hash does not match its two children");
        }
    }
    Ok(())
}
