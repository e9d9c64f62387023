//! The conditions of a question, as keys of the term index.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use muniment_core::v1;

use super::postings::Times;
use super::span::Children;

#[derive(Clone, Debug, Default)]
pub(super) struct TermFilter {
    /// A matching leaf has at least one key from each list.
    lists: Vec<Vec<u32>>,
    occurred: Option<v1::Period>,
}

/// A filter with the children of one span that have each of its keys.
pub(super) struct Located {
    lists: Vec<Vec<(u32, Children)>>,
    occurred: Option<v1::Period>,
    /// The children that have a key from each list.
    matching: Children,
}

impl TermFilter {
    pub(super) const fn new(lists: Vec<Vec<u32>>, occurred: Option<v1::Period>) -> Self {
        Self { lists, occurred }
    }

    pub(super) const fn admits_all(&self) -> bool {
        self.lists.is_empty() && self.occurred.is_none()
    }

    pub(super) const fn has_period(&self) -> bool {
        self.occurred.is_some()
    }

    pub(super) fn admits(&self, times: Times) -> bool {
        self.occurred.is_none() || times.overlap(self.occurred)
    }

    /// Asks a summary for the keys, until no child is left that could match.
    pub(super) fn locate(&self, children_with: impl Fn(u32) -> Children) -> Located {
        let mut located = Located { lists: Vec::new(), occurred: self.occurred, matching: Children::ALL };

        for keys in &self.lists {
            let list: Vec<_> = keys.iter().map(|key| (*key, children_with(*key))).collect();
            located.matching.0 &= list.iter().fold(0, |any, (_, children)| any | children.0);
            located.lists.push(list);

            if located.matching == Children::NONE {
                break;
            }
        }
        located
    }

    /// The parts of a range that have a key from each list, ascending. `runs_of` gives the leaves that have a
    /// key. If it returns `None`, so does this. `decoded` counts what it gives.
    pub(super) fn runs(
        &self,
        within: Range<u64>,
        decoded: &AtomicU64,
        runs_of: impl Fn(u32) -> Option<Vec<Range<u64>>>,
    ) -> Option<Vec<Range<u64>>> {
        let mut common = vec![within];

        for keys in &self.lists {
            let mut runs = Vec::new();
            for key in keys {
                runs.extend(runs_of(*key)?);
            }

            decoded.fetch_add(runs.len() as u64, Ordering::Relaxed);
            common = intersection(&common, runs);
            if common.is_empty() {
                break;
            }
        }
        Some(common)
    }
}

impl Located {
    /// The filter for a child that may match. It has only the keys that the child has.
    pub(super) fn for_child(&self, number: u64) -> Option<TermFilter> {
        let narrowed = |list: &Vec<(u32, Children)>| {
            list.iter().filter_map(|(key, children)| children.has(number).then_some(*key)).collect()
        };

        let may_match = self.matching.has(number);
        may_match
            .then(|| TermFilter { lists: self.lists.iter().map(narrowed).collect(), occurred: self.occurred })
    }
}

/// The parts of `sorted` that are in any of `runs`. Unlike `runs`, it and the result ascend without overlaps.
fn intersection(sorted: &[Range<u64>], mut runs: Vec<Range<u64>>) -> Vec<Range<u64>> {
    runs.sort_by_key(|run| run.start);
    let mut runs = runs.into_iter().peekable();
    let mut common = Vec::new();

    for range in sorted {
        let mut next = range.start;
        while let Some(run) = runs.peek().filter(|run| run.start < range.end) {
            let shared = run.start.max(next)..run.end.min(range.end);
            if !shared.is_empty() {
                next = shared.end;
                common.push(shared);
            }

            let reaches_further = run.end > range.end;
            if reaches_further {
                break;
            }
            runs.next();
        }
    }
    common
}

#[cfg(test)]
mod tests {
    use muniment_core::Suite;

    use super::*;

    #[test]
    fn the_runs_have_exactly_the_leaves_with_a_key_of_each_list() {
        let filter = TermFilter { lists: vec![vec![0, 1], vec![2], vec![3, 4, 5]], occurred: None };

        for seed in 0_u32..200 {
            let runs_of = |key: u32| -> Vec<Range<u64>> {
                let random = Suite::Blake3.hash(&[&seed.to_be_bytes(), &key.to_be_bytes()]).0.map(u64::from);
                random.chunks(4).map(|pair| pair[0]..pair[0] + 1 + pair[1] % 30).collect()
            };
            let any_of = |keys: &Vec<u32>| keys.iter().copied().flat_map(runs_of).collect::<Vec<_>>();
            let lists: Vec<_> = filter.lists.iter().map(any_of).collect();
            let matches = |leaf: &u64| lists.iter().all(|runs| runs.iter().any(|run| run.contains(leaf)));

            let found = filter.runs(20..240, &AtomicU64::new(0), |key| Some(runs_of(key))).unwrap();
            assert!(found.into_iter().flatten().eq((20..240).filter(matches)), "{seed}");
        }
    }
}
