//! The upper part of an admission's tree: one root for each group of records.

use super::leaves;
use crate::tree::{MemoryTree, MissingNode, ProveError, TreeAt, root_of};
use crate::{Hash, LeafIndex, Suite, Tree};

/// The number of records in a group. Group roots are stored, so an inclusion path needs one group's digests.
pub const GROUP_RECORDS: u32 = 1 << GROUP_LEVEL;
const GROUP_LEVEL: u8 = 5;

/// The root of each group of [`GROUP_RECORDS`] records in an admission; the last may be smaller. RFC 9162
/// 2.1.1 splits at powers of two, so the tree over these roots is the upper part of the admission's tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupRoots(pub(super) Vec<Hash>);

impl GroupRoots {
    /// Computes the group roots from the record digests, in order.
    #[must_use]
    pub fn over(suite: Suite, record_digests: impl IntoIterator<Item = Hash>) -> Self {
        let tree = MemoryTree::over(suite, Tree::Admission, leaves(suite, record_digests));
        let levels = tree.into_levels();
        let mut roots = levels.get(usize::from(GROUP_LEVEL)).cloned().unwrap_or_default();
        let whole = roots.len() * GROUP_RECORDS as usize;
        let rest = levels.first().map_or(&[][..], |leaves| &leaves[whole..]);
        if !rest.is_empty() {
            roots.push(root_of(suite, Tree::Admission, rest.iter().copied()));
        }
        Self(roots)
    }

    /// Root of the whole tree.
    #[must_use]
    pub fn root(&self, suite: Suite) -> Hash {
        root_of(suite, Tree::Admission, self.0.iter().copied())
    }

    /// Returns the inclusion path of the record at `position`, given its group's record digests in order.
    ///
    /// # Errors
    /// [`ProveError`] if the record is not among them.
    pub fn inclusion_path(
        &self,
        suite: Suite,
        position: u32,
        group: impl IntoIterator<Item = Hash>,
    ) -> Result<Vec<Hash>, ProveError<MissingNode>> {
        let path = |leaves: &mut dyn Iterator<Item = Hash>, index: u32| {
            let tree = MemoryTree::over(suite, Tree::Admission, leaves);
            let at = TreeAt { suite, tree: Tree::Admission, size: tree.size() };
            at.inclusion_path(&tree, LeafIndex(u64::from(index)))
        };

        let mut hashes = path(&mut leaves(suite, group), position % GROUP_RECORDS)?;
        hashes.extend(path(&mut self.0.iter().copied(), position / GROUP_RECORDS)?);
        Ok(hashes)
    }

    /// The number of groups in an admission with this many records.
    pub(super) fn count(records: u64) -> u64 {
        records.div_ceil(u64::from(GROUP_RECORDS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::BATCH_RECORDS_MAX;

    #[test]
    fn a_path_through_groups_equals_the_path_through_the_whole_tree() {
        let suite = Suite::Blake3;
        let digests: Vec<Hash> =
            (0..BATCH_RECORDS_MAX).map(|record| suite.hash(&[&record.to_be_bytes()])).collect();
        for size in (1..=130).chain([1_023, 1_024, 1_025, 2_047, 2_048]) {
            let digests = &digests[..size];
            let whole = MemoryTree::over(suite, Tree::Admission, leaves(suite, digests.iter().copied()));
            let groups = GroupRoots::over(suite, digests.iter().copied());
            assert_eq!(groups.root(suite), whole.root(), "{size} records");
            assert_eq!(groups.0.len() as u64, GroupRoots::count(size as u64), "{size} records");
            let at = TreeAt { suite, tree: Tree::Admission, size: whole.size() };
            for (position, _) in (0_u32..).zip(digests).step_by(1 + size / 100) {
                let first = position as usize / GROUP_RECORDS as usize * GROUP_RECORDS as usize;
                let group = digests.iter().skip(first).take(GROUP_RECORDS as usize).copied();
                let expected = at.inclusion_path(&whole, LeafIndex(u64::from(position))).expect("inside");
                let found = groups.inclusion_path(suite, position, group).expect("inside");
                assert_eq!(found, expected, "record {position} of {size}");
            }
        }
    }
}
