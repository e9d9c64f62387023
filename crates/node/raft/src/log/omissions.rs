//! Keeps a long range of committed entries out of memory.
//!
//! openraft reads all entries of a newly committed range before it applies the first. After a restart that
//! can be the whole log, which may be larger than a member's memory. So the log gives openraft only the
//! entries that it needs, and the state machine reads those in between itself, a few at a time.
//!
//! openraft needs the last entry of a range, and those that this node proposed, to which it attaches their
//! responders. Flow control keeps these few.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;

/// The number of entries at the end of a range that are never omitted.
const KEPT: u64 = 16;

/// Which entries openraft is not given. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Omissions(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// Log indexes at which this node proposed an entry that openraft has not read for applying yet.
    proposed: BTreeSet<u64>,
    /// The start of each omitted range, by its end.
    omitted: BTreeMap<u64, u64>,
}

impl Omissions {
    pub(crate) fn note_proposed(&self, index: u64) {
        self.0.lock().proposed.insert(index);
    }

    /// Returns the parts of a committed range that openraft must be given, and notes the others as omitted.
    pub(crate) fn shorten(&self, range: Range<u64>) -> Vec<Range<u64>> {
        let mut state = self.0.lock();
        let kept = range.end.saturating_sub(KEPT).max(range.start)..range.end;
        let proposed = state.proposed.range(range.start..kept.start).map(|index| *index..index + 1);
        let given: Vec<Range<u64>> = proposed.chain([kept]).collect();
        state.proposed = state.proposed.split_off(&range.end);

        let mut next = range.start;
        for part in &given {
            if next < part.start {
                state.omitted.insert(part.start, next);
            }
            next = part.end;
        }

        given
    }

    /// The entries that were omitted just before this one, if any.
    pub(crate) fn take_before(&self, index: u64) -> Option<Range<u64>> {
        self.0.lock().omitted.remove(&index).map(|start| start..index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_entry_is_given_or_omitted_once_and_a_proposed_one_is_given() {
        let omissions = Omissions::default();
        let proposed = [3, 10, 11, 500, 995, 1_004, 1_020];
        proposed.into_iter().for_each(|index| omissions.note_proposed(index));
        for (range, count) in [(10..1_000, 19), (1_000..1_003, 3), (1_003..1_100, 18), (1_100..1_100, 0)] {
            let given: Vec<u64> = omissions.shorten(range.clone()).into_iter().flatten().collect();
            assert_eq!(given.len(), count, "{given:?}");
            assert!(proposed.iter().all(|index| given.contains(index) == range.contains(index)), "{given:?}");
            let with_omitted = |index| omissions.take_before(index).into_iter().flatten().chain([index]);
            assert!(given.into_iter().flat_map(with_omitted).eq(range));
        }
        let state = omissions.0.lock();
        assert!(state.proposed.is_empty() && state.omitted.is_empty());
    }
}
