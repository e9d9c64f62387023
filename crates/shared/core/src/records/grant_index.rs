//! Finds the grants that may cover a use, without comparing the use with each of them.
//!
//! A consumer can hold any number of grants, even for one data set, so no single key narrows them down. The index
//! halves its list again and again, and skips each part in which no grant has a wanted key, or none reaches the wanted
//! time or quota. It can name a grant that does not cover the use, but never skips one that does.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::ops::Range;

thread_local! {
    static STEPS: Cell<u64> = const { Cell::new(0) };
}

/// How many grants and parts of an index this thread has looked at. Tests compare this instead of times.
#[must_use]
pub fn steps() -> u64 {
    STEPS.get()
}

/// Adds one to [`steps`].
pub fn count_step() {
    STEPS.set(STEPS.get() + 1);
}

/// Something that a grant has or allows, such as a purpose. It is a hash, which must not be stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key(u64);

impl Key {
    /// Equal values have equal keys.
    #[must_use]
    pub fn of(value: &impl Hash) -> Self {
        let mut hasher = DefaultHasher::new();
        value.hash(&mut hasher);
        Self(hasher.finish())
    }
}

/// The outer limits of some terms. Times are milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// They apply at no earlier time.
    pub from_ms: u64,
    /// They apply only before this time.
    pub until_ms: u64,
    /// None of them was recorded earlier.
    pub recorded_ms: u64,
    /// None of them allows more rows.
    pub rows: u64,
}

impl Limits {
    /// Those of no terms.
    pub const NONE: Self = Self { from_ms: u64::MAX, until_ms: 0, recorded_ms: u64::MAX, rows: 0 };

    /// The limits of both.
    #[must_use]
    pub fn including(self, other: Self) -> Self {
        Self {
            from_ms: self.from_ms.min(other.from_ms),
            until_ms: self.until_ms.max(other.until_ms),
            recorded_ms: self.recorded_ms.min(other.recorded_ms),
            rows: self.rows.max(other.rows),
        }
    }
}

/// What an index knows of one grant.
#[derive(Clone, Debug)]
pub struct Outline {
    /// The keys of all its terms.
    pub keys: BTreeSet<Key>,
    /// The limits of all its terms.
    pub limits: Limits,
}

/// What a grant must offer. The default admits every grant.
#[derive(Clone, Debug, Default)]
pub struct Demand {
    /// It must have at least one key of each list.
    pub keys: Vec<Vec<Key>>,
    /// It must begin before the end of this period, and end after its start.
    pub period_ms: Option<Range<u64>>,
    /// It must have been recorded before this time.
    pub recorded_before_ms: Option<u64>,
    /// It must allow so many rows.
    pub rows: u64,
    /// Its position must be less than this.
    pub end: Option<usize>,
}

impl Demand {
    fn fits(&self, limits: Limits) -> bool {
        let reaches = |period: &Range<u64>| limits.from_ms < period.end && period.start < limits.until_ms;
        let is_in_time = self.recorded_before_ms.is_none_or(|time| limits.recorded_ms < time);

        self.period_ms.as_ref().is_none_or(reaches) && is_in_time && self.rows <= limits.rows
    }
}

/// The end of the list at which a search begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// By ascending position.
    OldestFirst,
    /// By descending position.
    NewestFirst,
}

/// An index of a list of grants, which it knows by their positions.
#[derive(Clone, Debug, Default)]
pub struct GrantIndex {
    len: usize,
    /// Each key with the position of a grant that has it, in order.
    keys: Vec<(Key, usize)>,
    /// A binary heap: part 1 is the whole list, and the halves of part n are 2n and 2n + 1.
    parts: Vec<Limits>,
}

impl FromIterator<Outline> for GrantIndex {
    fn from_iter<I: IntoIterator<Item = Outline>>(outlines: I) -> Self {
        let mut keys = Vec::new();
        let mut limits = Vec::new();
        for (position, outline) in outlines.into_iter().enumerate() {
            keys.extend(outline.keys.into_iter().map(|key| (key, position)));
            limits.push(outline.limits);
        }
        keys.sort_unstable();

        let width = limits.len().next_power_of_two();
        let mut parts = vec![Limits::NONE; 2 * width];
        parts[width..width + limits.len()].copy_from_slice(&limits);
        for part in (1..width).rev() {
            parts[part] = parts[2 * part].including(parts[2 * part + 1]);
        }

        Self { len: limits.len(), keys, parts }
    }
}

impl GrantIndex {
    /// The positions of the grants that may meet a demand. The search ends once it has looked at `parts_max` parts.
    /// It never needs more than three for each grant in the list.
    pub fn search<'a>(
        &'a self,
        demand: Demand,
        order: Order,
        parts_max: usize,
    ) -> impl Iterator<Item = usize> + use<'a> {
        let end = demand.end.map_or(self.len, |end| end.min(self.len));
        let holders_of_any = |keys: &Vec<Key>| Vec::from_iter(keys.iter().map(|key| self.holders(*key)));
        let holders = Vec::from_iter(demand.keys.iter().map(holders_of_any));

        let mut pending = vec![(1, 0..self.parts.len() / 2)];
        let mut parts_left = parts_max;

        std::iter::from_fn(move || {
            while let Some((part, positions)) = pending.pop() {
                if positions.start >= end {
                    continue;
                }
                parts_left = parts_left.checked_sub(1)?;
                count_step();

                let has_key = |any: &Vec<&[(Key, usize)]>| any.iter().any(|one| has_any_of(one, &positions));
                if !demand.fits(self.parts[part]) || !holders.iter().all(has_key) {
                    continue;
                }
                if positions.len() == 1 {
                    return Some(positions.start);
                }

                let middle = positions.start.midpoint(positions.end);
                let older = (2 * part, positions.start..middle);
                let newer = (2 * part + 1, middle..positions.end);
                pending.extend(if order == Order::OldestFirst { [newer, older] } else { [older, newer] });
            }
            None
        })
    }

    fn holders(&self, key: Key) -> &[(Key, usize)] {
        let start = self.keys.partition_point(|(other, _)| *other < key);
        let end = self.keys.partition_point(|(other, _)| *other <= key);
        &self.keys[start..end]
    }
}

fn has_any_of(holders: &[(Key, usize)], positions: &Range<usize>) -> bool {
    let first = holders.partition_point(|(_, position)| *position < positions.start);
    holders.get(first).is_some_and(|(_, position)| *position < positions.end)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outline(number: u64) -> Outline {
        let from_ms = number * 7 % 10;
        let limits = Limits { from_ms, until_ms: from_ms + 2, recorded_ms: number, rows: number % 4 };
        Outline { keys: [Key::of(&(number % 3))].into(), limits }
    }

    #[test]
    fn a_search_finds_what_a_comparison_with_each_grant_finds() {
        for (len, time) in (0..40).flat_map(|len| (0..12).map(move |time| (len, time))) {
            let outlines = Vec::from_iter((0..len).map(outline));
            let index = GrantIndex::from_iter(outlines.clone());
            let demand = Demand {
                keys: vec![vec![Key::of(&0_u64), Key::of(&(time % 3))]],
                period_ms: Some(time..time + 1),
                recorded_before_ms: Some(35),
                rows: time % 2,
                end: Some(37),
            };

            let meets = |position: &usize| {
                let Outline { keys, limits } = &outlines[*position];
                demand.keys[0].iter().any(|key| keys.contains(key)) && demand.fits(*limits)
            };
            let expected = Vec::from_iter((0..outlines.len()).filter(meets));

            let found = |order| Vec::from_iter(index.search(demand.clone(), order, 3 * outlines.len()));
            assert_eq!(found(Order::OldestFirst), expected);
            assert_eq!(found(Order::NewestFirst), Vec::from_iter(expected.into_iter().rev()));
        }
    }
}
