//! The summary of a span: for each key, the children that have it.
//!
//! An *entry* is a key followed by the four bits of a child's number. A summary's entries are sorted, and cut
//! into rows whose ranges of keys cover all keys. A row has its first and last possible key (u32 each), and
//! then the difference of each entry to the one before, as a varint.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use prost::encoding::{decode_varint, encode_varint};

use super::span::{CHILD_BITS, Children};

/// A row ends with the first key that makes it this long. sled needs memory for every row.
const ROW_BYTES: usize = 3_072;

/// The kinds of keys. Each has its own rows in a summary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Family {
    Digests = 0,
    Requests = 1,
    Terms = 2,
}

impl Family {
    pub(super) const ALL: [Self; 3] = [Self::Digests, Self::Requests, Self::Terms];
}

/// The keys in one row of a block or of a summary, in any order.
pub(super) struct RowKeys {
    pub(super) keys: Vec<u32>,
    /// The last key that the row could have.
    pub(super) last: u32,
}

#[derive(Debug)]
pub(super) struct Row {
    first: u32,
    pub(super) last: u32,
    differences: Vec<u8>,
}

impl Row {
    const fn starting_at(first: u32) -> Self {
        Self { first, last: u32::MAX, differences: Vec::new() }
    }

    /// `None` unless the bytes are a row whose range has the key.
    pub(super) fn decode(bytes: &[u8], key: u32) -> Option<Self> {
        let (first, bytes) = bytes.split_first_chunk()?;
        let (last, differences) = bytes.split_first_chunk()?;
        let first = u32::from_be_bytes(*first);
        let last = u32::from_be_bytes(*last);

        (first..=last).contains(&key).then(|| Self { first, last, differences: differences.to_vec() })
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        [&self.first.to_be_bytes()[..], &self.last.to_be_bytes(), &self.differences].concat()
    }

    pub(super) fn children_with(&self, key: u32) -> Children {
        let from_key = self.entries().skip_while(|(found, _)| *found < key);
        let of_key = from_key.take_while(|(found, _)| *found == key);
        Children(of_key.fold(0, |bits, (_, child)| bits | 1 << child))
    }

    pub(super) fn keys(&self) -> RowKeys {
        RowKeys { keys: self.entries().map(|(key, _)| key).collect(), last: self.last }
    }

    /// Each key and child, ascending.
    fn entries(&self) -> impl Iterator<Item = (u32, u64)> {
        let mut bytes = self.differences.as_slice();
        let mut entry = entry_of(self.first, 0);

        std::iter::from_fn(move || {
            entry = entry.checked_add(decode_varint(&mut bytes).ok()?)?;
            Some((u32::try_from(entry >> CHILD_BITS).ok()?, entry % (1 << CHILD_BITS)))
        })
    }
}

fn entry_of(key: u32, child: usize) -> u64 {
    u64::from(key) << CHILD_BITS | child as u64
}

/// The distinct keys of one child, ascending.
struct ChildKeys<R> {
    read: R,
    keys: std::vec::IntoIter<u32>,
    /// Where the next row starts, if there is one.
    next_row: Option<u32>,
}

impl<E, R: Fn(u32) -> Result<RowKeys, E>> ChildKeys<R> {
    fn next(&mut self) -> Result<Option<u32>, E> {
        while self.keys.as_slice().is_empty()
            && let Some(first) = self.next_row
        {
            let RowKeys { mut keys, last } = (self.read)(first)?;
            keys.sort_unstable();
            keys.dedup();

            self.keys = keys.into_iter();
            self.next_row = last.checked_add(1);
        }
        Ok(self.keys.next())
    }
}

/// Writes a summary's rows in order. Each of `children` reads that child's row for a key. Only one row of each
/// is in memory at a time.
pub(super) fn merge<E>(
    children: impl Iterator<Item = impl Fn(u32) -> Result<RowKeys, E>>,
    mut write: impl FnMut(&Row) -> Result<(), E>,
) -> Result<(), E> {
    let unread = |read| ChildKeys { read, keys: Vec::new().into_iter(), next_row: Some(0) };
    let mut children: Vec<_> = children.map(unread).collect();
    let mut smallest = BinaryHeap::new();
    for (child, keys) in children.iter_mut().enumerate() {
        smallest.extend(keys.next()?.map(|key| Reverse((key, child))));
    }

    let mut row = Row::starting_at(0);
    let mut previous = 0;
    while let Some(Reverse((key, child))) = smallest.pop() {
        let is_new_key = entry_of(key, 0) > previous;
        if is_new_key && row.differences.len() >= ROW_BYTES {
            write(&Row { last: key - 1, ..row })?;
            row = Row::starting_at(key);
            previous = entry_of(key, 0);
        }

        let entry = entry_of(key, child);
        encode_varint(entry - previous, &mut row.differences);
        previous = entry;
        smallest.extend(children[child].next()?.map(|key| Reverse((key, child))));
    }

    write(&row)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::convert::Infallible;

    use super::*;

    fn random(seed: u32, number: u32) -> u32 {
        let hash = muniment_core::Suite::Blake3.hash(&[&seed.to_be_bytes(), &number.to_be_bytes()]);
        u32::from_be_bytes(*hash.0.first_chunk().unwrap())
    }

    /// The stored rows of a summary, by their last key. Each child has 16 rows.
    fn merged(children: &[Vec<u32>]) -> BTreeMap<u32, Vec<u8>> {
        let readers = children.iter().map(|keys| {
            move |first: u32| {
                let last = first | 0x0fff_ffff;
                let keys = keys.iter().copied().filter(|key| (first..=last).contains(key)).collect();
                Ok::<_, Infallible>(RowKeys { keys, last })
            }
        });

        let mut rows = BTreeMap::new();
        let Ok(()) = merge(readers, |row| {
            rows.insert(row.last, row.encode());
            Ok(())
        });
        rows
    }

    #[test]
    fn a_summary_names_exactly_the_children_with_a_key_however_keys_are_spread() {
        for (seed, mask) in [(1, u32::MAX), (2, 0x0000_03ff), (3, 0xff00_0003)] {
            let keys =
                |child: u32| (0..child * 60).map(|number| random(seed + child * 8, number) & mask).collect();
            let mut children: Vec<Vec<u32>> = (0..16).map(keys).collect();
            children[15].extend([0, u32::MAX]);
            let rows = merged(&children);
            assert!(rows.len() > 1);

            let edges = rows.keys().flat_map(|last| [*last, last.wrapping_add(1)]);
            let present = children.concat().into_iter().step_by(29);
            for key in edges.chain(present).flat_map(|key| [key, key ^ 1]) {
                let (_, bytes) = rows.range(key..).next().unwrap();
                let found = Row::decode(bytes, key).unwrap().children_with(key);

                for (child, keys) in (0..).zip(&children) {
                    assert_eq!(found.has(child), keys.contains(&key), "key {key} of child {child}");
                }
            }

            let second = rows.values().nth(1).unwrap();
            assert!(Row::decode(second, 0).is_none(), "the next row does not stand in for a lost one");
        }
    }

    #[test]
    fn random_bytes_do_not_panic() {
        for seed in 0..300 {
            let words = (0..seed % 12).map(|number| random(seed, number) | random(number, seed));
            let bytes: Vec<u8> = [0, u32::MAX].into_iter().chain(words).flat_map(u32::to_be_bytes).collect();

            let row = Row::decode(&bytes, seed).unwrap();
            assert!(row.keys().keys.is_sorted());
            assert!(Row::decode(&bytes[..seed as usize % 8], seed).is_none());
        }
    }
}
