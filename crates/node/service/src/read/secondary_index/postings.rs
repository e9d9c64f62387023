//! The term index of one block: for each key, the leaves that have it (`docs/internals/storage.md`).

use std::ops::Range;

use muniment_core::question::overlaps;
use muniment_core::{Stub, v1};
use prost::encoding::{decode_varint, encode_varint};

use super::span::Layout;

/// The earliest start and the latest end of the times that some records claim.
#[derive(Clone, Copy, Debug)]
pub(super) struct Times {
    from_ms: u64,
    until_ms: u64,
}

impl Times {
    pub(super) const NONE: Self = Self { from_ms: u64::MAX, until_ms: 0 };

    pub(super) fn with(self, other: Self) -> Self {
        Self { from_ms: self.from_ms.min(other.from_ms), until_ms: self.until_ms.max(other.until_ms) }
    }

    pub(super) fn overlap(self, period: Option<v1::Period>) -> bool {
        overlaps(period, self.from_ms, self.until_ms)
    }

    pub(super) fn encode(self) -> Vec<u8> {
        [self.from_ms, self.until_ms].map(u64::to_be_bytes).concat()
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let ([from, until], []) = bytes.as_chunks() else { return None };
        Some(Self { from_ms: u64::from_be_bytes(*from), until_ms: u64::from_be_bytes(*until) })
    }
}

/// Consecutive leaves that have a key. A block has at most 2^16 leaves.
#[derive(Clone, Copy, Debug)]
struct Run {
    key: u32,
    first: u16,
    last: u16,
}

/// A block while it is being indexed.
#[derive(Clone, Debug)]
pub(super) struct Block {
    pub(super) first: u64,
    leaves: u32,
    layout: Layout,
    /// The runs of each row, in leaf order.
    buckets: Vec<Vec<Run>>,
    pub(super) times: Times,
}

impl Block {
    pub(super) fn at(layout: Layout, first: u64) -> Self {
        Self { first, leaves: 0, layout, buckets: vec![Vec::new(); layout.term_rows()], times: Times::NONE }
    }

    pub(super) fn next(&self) -> u64 {
        self.first + u64::from(self.leaves)
    }

    /// Adds the next leaf.
    pub(super) fn add(&mut self, stub: &Stub, occurred_until_ms: u64, keys: Vec<u32>) {
        let offset = u16::try_from(self.leaves).expect("a full block is not added to");
        for key in keys {
            push(&mut self.buckets[usize::from(self.layout.term_row_of(key))], key, offset);
        }

        let from_ms = stub.occurred_at.0;
        let until_ms = occurred_until_ms.max(from_ms.saturating_add(1));
        self.times = self.times.with(Times { from_ms, until_ms });
        self.leaves += 1;
    }

    /// The leaves that have a key.
    pub(super) fn runs_of(&self, key: u32) -> Vec<Range<u64>> {
        let runs =
            self.buckets[usize::from(self.layout.term_row_of(key))].iter().filter(|run| run.key == key);
        runs.map(|run| self.first + u64::from(run.first)..self.first + u64::from(run.last) + 1).collect()
    }

    /// All rows, empty ones too: a row that is missing must mean damage.
    pub(super) fn rows(&self) -> impl Iterator<Item = Vec<u8>> {
        self.buckets.iter().cloned().map(encode)
    }
}

/// Records that the newest leaf has a key. Neighbours share most keys, so this usually extends a run.
fn push(bucket: &mut Vec<Run>, key: u32, offset: u16) {
    match bucket.last_mut() {
        Some(run) if run.key == key && offset - run.last <= 1 => run.last = offset,
        _ => bucket.push(Run { key, first: offset, last: offset }),
    }
}

/// For each key: its four bytes, the length of its list, and the list, as runs of consecutive offsets.
fn encode(mut bucket: Vec<Run>) -> Vec<u8> {
    bucket.sort_unstable_by_key(|run| {
        u64::from(run.key) << 32 | u64::from(run.first) << 16 | u64::from(run.last)
    });

    let mut row = Vec::new();
    let mut list = Vec::new();
    for postings in bucket.chunk_by(|a, b| a.key == b.key) {
        let mut next = 0;
        for runs in postings.chunk_by(|a, b| b.first - a.last <= 1) {
            let (first, last) = (u32::from(runs[0].first), u32::from(runs[runs.len() - 1].last));
            encode_varint(u64::from(first - next) << 1 | u64::from(last > first), &mut list);
            if last > first {
                encode_varint((last - first).into(), &mut list);
            }
            next = last + 1;
        }

        row.extend_from_slice(&postings[0].key.to_be_bytes());
        encode_varint(list.len() as u64, &mut row);
        row.append(&mut list);
    }

    row
}

/// The keys in a row; `None` if it is malformed.
pub(super) fn keys_in(mut row: &[u8]) -> Option<Vec<u32>> {
    let mut keys = Vec::new();
    while !row.is_empty() {
        keys.push(take_list(&mut row)?.0);
    }
    Some(keys)
}

/// The leaves that have a key, from a row of the block at `first_leaf`; `None` if the row is malformed.
pub(super) fn runs_in(mut row: &[u8], key: u32, first_leaf: u64) -> Option<Vec<Range<u64>>> {
    let mut runs = Vec::new();

    while !row.is_empty() {
        let (found, mut list) = take_list(&mut row)?;
        let mut next = first_leaf;
        while found == key && !list.is_empty() {
            let head = decode_varint(&mut list).ok()?;
            let first = next.checked_add(head >> 1)?;
            let more = if head & 1 == 1 { decode_varint(&mut list).ok()? } else { 0 };
            next = first.checked_add(more)?.checked_add(1)?;
            runs.push(first..next);
        }
    }

    Some(runs)
}

/// Takes a key and its list from the start of a row.
fn take_list<'a>(row: &mut &'a [u8]) -> Option<(u32, &'a [u8])> {
    let (key, mut rest) = row.split_first_chunk()?;
    let length = usize::try_from(decode_varint(&mut rest).ok()?).ok()?;
    let (list, rest) = rest.split_at_checked(length)?;

    *row = rest;
    Some((u32::from_be_bytes(*key), list))
}

#[cfg(test)]
mod tests {
    use muniment_core::Suite;

    use super::*;

    #[test]
    fn random_lists_round_trip_and_a_damaged_row_does_not_panic() {
        for seed in 0_u32..200 {
            let random = Suite::Blake3.hash(&[&seed.to_be_bytes()]).0;
            let runs = random.as_chunks::<4>().0.iter().flat_map(|[key, high, low, length]| {
                let first = u16::from_be_bytes([*high, *low]);
                (first..=first.saturating_add(u16::from(length % 3) * 100))
                    .map(|offset| (u32::from(*key % 3), offset))
            });
            let mut bucket: Vec<(u32, u16)> = runs.flat_map(|posting| [posting; 2]).collect();
            bucket.sort_by_key(|(_, offset)| *offset);
            let mut pushed = Vec::new();
            bucket.iter().for_each(|(key, offset)| push(&mut pushed, *key, *offset));
            let mut row = encode(pushed);
            bucket.sort_unstable();
            bucket.dedup();
            for key in 0..4 {
                let found = runs_in(&row, key, 0).unwrap();
                assert_eq!(keys_in(&row).unwrap().contains(&key), !found.is_empty());
                let expected = bucket.iter().filter(|it| it.0 == key).map(|it| u64::from(it.1));
                assert!(found.into_iter().flatten().eq(expected), "{seed}");
            }
            assert_eq!(runs_in(&row[..row.len() - 1], 0, 0), None);
            let at = seed as usize % row.len();
            row[at] ^= random[0];
            runs_in(&row, 1, 0);
        }
    }
}
