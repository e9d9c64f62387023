//! The parts of leaves that a rebuilt archive lacks.

use std::collections::BTreeMap;
use std::ops::Range;

use muniment_core::LeafIndex;

/// The part of a leaf that is lost, from the least to the most serious.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LostPart {
    /// The record is proven, but no receipt can be made.
    Admission,
    /// Only the stub is proven.
    Record,
    /// Only the leaf's hash is known.
    Stub,
}

/// Adjacent leaves that lack the same part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The leaves.
    pub leaves: Range<u64>,
    /// The part that they lack.
    pub part: LostPart,
}

/// The data that no source had intact. Empty for a complete archive.
#[derive(Clone, Debug, Default)]
pub struct Losses {
    /// The gaps, in ascending order.
    pub gaps: Vec<Gap>,
    /// If the state was rebuilt: the last leaf of each kind whose effect it lacks. A lost stub has no kind.
    pub not_in_state: BTreeMap<Option<u8>, LeafIndex>,
}

impl Losses {
    /// The part that a leaf lacks, if any.
    #[must_use]
    pub fn of(&self, leaf: u64) -> Option<LostPart> {
        let gap = self.gaps.get(self.gaps.partition_point(|gap| gap.leaves.end <= leaf))?;
        gap.leaves.contains(&leaf).then_some(gap.part)
    }

    /// Notes the loss of a leaf that is later than all noted so far.
    pub(super) fn note(&mut self, leaf: u64, part: LostPart) {
        match self.gaps.last_mut() {
            Some(last) if last.part == part && last.leaves.end == leaf => last.leaves.end += 1,
            _ => self.gaps.push(Gap { leaves: leaf..leaf + 1, part }),
        }
    }
}
