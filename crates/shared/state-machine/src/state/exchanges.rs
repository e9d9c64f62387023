//! The last 2^20 exchange sides, kept to detect an exchange ID that is reused with other content (S03).
//!
//! A chunked log keeps them in arrival order, so a view is cheap and the oldest is dropped first. An index,
//! used only by apply and rebuildable from the log, finds a side by name. Only the log holds full names.

#![expect(clippy::disallowed_types, reason = "a chunk's buckets follow from its sides")]

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

use hashbrown::HashTable;

use super::layout::layout;

/// The number of sides in the window.
pub const EXCHANGE_SIDES_MAX: u64 = 1 << 20;
/// Sides per copy-on-write chunk.
const CHUNK: u64 = 512;

/// Identifies a side: the first 16 bytes of H("muniment/v1/exchange" 00 submitter kind side exchange).
pub type SideName = [u8; 16];

layout! {
    /// The stored report of one side of an exchange.
    pub struct ExchangeSide {
        /// Its number in the order of arrival, from 0.
        pub number: u64,
        /// The first 16 bytes of H("muniment/v1/exchange content" 00 ...) over the report. From rules
        /// version 4, the last 8 are those of its row's digest instead.
        pub content: [u8; 16],
    }
}

/// A record's report of one side of an exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SideReport {
    /// The side.
    pub name: SideName,
    /// The digest of the report.
    pub content: [u8; 16],
}

/// The sides remembered, in order; a clone is a view.
#[derive(Clone, Debug)]
pub struct ExchangeLog {
    /// Number of the oldest side remembered.
    oldest: u64,
    /// Number of the first side of the first chunk.
    first: u64,
    full: Arc<VecDeque<Arc<Chunk>>>,
    tail: Arc<Vec<SideReport>>,
}

#[derive(Debug)]
struct Chunk {
    sides: Vec<SideReport>,
    /// Their buckets in a dump. A side is in several dumps, and only the first hashes its key.
    buckets: OnceLock<Box<[u16]>>,
}

/// An entry of the index. It includes a prefix of the name, so that rehashing a million entries need not read
/// the log, which is scattered in memory.
#[derive(Clone, Copy, Debug)]
struct IndexEntry {
    /// The side's number modulo 2^32: the window is far smaller.
    offset: u32,
    name: u32,
}

/// The log with its index, as apply uses it.
#[derive(Clone, Debug)]
pub struct ExchangeWindow {
    log: ExchangeLog,
    /// By the side's name. Never iterated.
    index: HashTable<IndexEntry>,
    sides_max: u64,
}

impl ExchangeLog {
    fn starting_at(number: u64) -> Self {
        Self { oldest: number, first: number, full: Arc::new(VecDeque::new()), tail: Arc::new(Vec::new()) }
    }

    fn next(&self) -> u64 {
        self.first + count(self.full.len()) * CHUNK + count(self.tail.len())
    }

    /// The sides remembered, ascending by number.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (u64, &SideReport)> {
        let sides = self.full.iter().flat_map(|chunk| &chunk.sides).chain(self.tail.iter());
        (self.first..).zip(sides).skip_while(|(number, _)| *number < self.oldest)
    }

    /// The bucket of each of the [`Self::entries`]. `bucket_of` must be the same function in every call.
    pub(super) fn buckets(&self, mut bucket_of: impl FnMut(&SideReport) -> u16) -> Vec<u16> {
        let mut buckets = Vec::new();
        for chunk in self.full.iter() {
            let of_chunk = chunk.buckets.get_or_init(|| chunk.sides.iter().map(&mut bucket_of).collect());
            buckets.extend_from_slice(of_chunk);
        }
        buckets.extend(self.tail.iter().map(bucket_of));

        let evicted = usize::try_from(self.oldest - self.first).expect("less than a chunk");
        buckets.drain(..evicted);
        buckets
    }

    fn get(&self, number: u64) -> Option<&SideReport> {
        let offset = number.checked_sub(self.first)?;
        let chunk = usize::try_from(offset / CHUNK).ok()?;
        let position = usize::try_from(offset % CHUNK).ok()?;
        match self.full.get(chunk) {
            Some(chunk) => chunk.sides.get(position),
            None if chunk == self.full.len() => self.tail.get(position),
            None => None,
        }
    }

    /// The side whose number is congruent to `offset` modulo 2^32.
    fn side_at(&self, offset: u32) -> &SideReport {
        let base = self.oldest & !u64::from(u32::MAX) | u64::from(offset);
        let number = if base < self.oldest { base + (1 << 32) } else { base };
        self.get(number).expect("the look-up follows from the log")
    }

    fn push(&mut self, side: SideReport) {
        let tail = Arc::make_mut(&mut self.tail);
        tail.push(side);
        if count(tail.len()) == CHUNK {
            let mut sides = std::mem::take(tail);
            sides.shrink_to_fit();
            Arc::make_mut(&mut self.full).push_back(Arc::new(Chunk { sides, buckets: OnceLock::new() }));
        }
    }

    fn pop(&mut self) -> Option<SideName> {
        let name = self.get(self.oldest)?.name;
        self.oldest += 1;
        if self.oldest - self.first == CHUNK {
            Arc::make_mut(&mut self.full).pop_front();
            self.first = self.oldest;
        }
        Some(name)
    }
}

impl ExchangeWindow {
    #[must_use]
    pub(crate) fn new() -> Self {
        Self::starting_at(0)
    }

    /// A window of these sides, numbered from `first`. Their names must be distinct.
    pub(crate) fn restored(first: u64, sides: impl ExactSizeIterator<Item = SideReport>) -> Self {
        let mut window = Self { index: HashTable::with_capacity(sides.len()), ..Self::starting_at(first) };
        sides.for_each(|side| window.insert(side));
        window
    }

    fn starting_at(number: u64) -> Self {
        let log = ExchangeLog::starting_at(number);
        Self { log, index: HashTable::new(), sides_max: EXCHANGE_SIDES_MAX }
    }

    #[must_use]
    pub(crate) fn log(&self) -> ExchangeLog {
        self.log.clone()
    }

    /// Loads what [`content`](Self::content) and [`insert`](Self::insert) will read into the CPU cache.
    ///
    /// The index is larger than the cache, and is accessed at random. Between other work, each access would
    /// wait for memory separately. Consecutive accesses overlap their waits.
    pub(crate) fn prefetch<'a>(&self, sides: impl Iterator<Item = &'a SideReport>) {
        let is_full = count(self.index.len()) >= self.sides_max;
        for (side, number) in sides.zip(self.log.oldest..) {
            self.touch(&side.name);
            // Each new side evicts the oldest.
            if is_full && let Some(oldest) = self.log.get(number) {
                self.touch(&oldest.name);
            }
        }
    }

    fn touch(&self, name: &SideName) {
        let prefix = prefix_of(name);
        std::hint::black_box(self.index.find(hash(prefix), |entry| entry.name == prefix));
    }

    /// The content first reported for a side, if it is in the window.
    #[must_use]
    pub fn content(&self, name: &SideName) -> Option<[u8; 16]> {
        let prefix = prefix_of(name);
        let is_side =
            |entry: &IndexEntry| entry.name == prefix && self.log.side_at(entry.offset).name == *name;
        let entry = self.index.find(hash(prefix), is_side)?;
        Some(self.log.side_at(entry.offset).content)
    }

    /// Adds a side that is not in the window, and evicts the oldest if there are too many.
    pub(crate) fn insert(&mut self, side: SideReport) {
        assert!(self.content(&side.name).is_none(), "a side is noted once");
        let Self { log, index, .. } = self;
        let entry = IndexEntry { offset: offset_of(log.next()), name: prefix_of(&side.name) };
        log.push(side);
        index.insert_unique(hash(entry.name), entry, |entry| hash(entry.name));
        if count(index.len()) > self.sides_max {
            let oldest = offset_of(log.oldest);
            let name = log.pop().expect("the window is not empty");
            let found = index.find_entry(hash(prefix_of(&name)), |entry| entry.offset == oldest);
            found.expect("the look-up follows from the log").remove();
        }
    }
}

fn offset_of(number: u64) -> u32 {
    u32::try_from(number & u64::from(u32::MAX)).expect("masked to 32 bits")
}

/// The first 32 bits of a name. A name is a digest, so they are uniformly distributed.
fn prefix_of(name: &SideName) -> u32 {
    u32::from_be_bytes(std::array::from_fn(|at| name[at]))
}

/// The table picks a bucket by up to 21 low bits, and distinguishes neighbours by the highest seven.
fn hash(prefix: u32) -> u64 {
    u64::from(prefix) << 32 | u64::from(prefix)
}

fn count(length: usize) -> u64 {
    u64::try_from(length).expect("usize is at most 64 bits")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn side(number: u64) -> SideReport {
        let mut name = [0; 16];
        name[..8].copy_from_slice(&number.to_be_bytes());
        SideReport { name, content: name }
    }

    fn check(first: u64, sides_max: u64) {
        let mut window = ExchangeWindow { sides_max, ..ExchangeWindow::starting_at(first) };
        let mut views = Vec::new();
        let total = 3 * CHUNK + 7;
        for number in first..first + total {
            window.insert(side(number));
            views.push(window.log());
        }
        let oldest = first + total - sides_max;
        for number in first..first + total {
            let expected = (number >= oldest).then_some(side(number).content);
            assert_eq!(window.content(&side(number).name), expected, "{number}");
        }
        for (inserted, view) in (1..).zip(views) {
            let from = (first + inserted).saturating_sub(sides_max).max(first);
            let numbers: Vec<u64> = view.entries().map(|(number, _)| number).collect();
            assert_eq!(numbers, (from..first + inserted).collect::<Vec<_>>(), "after {inserted}");

            let bucket_of = |side: &SideReport| u16::from_be_bytes([side.name[6], side.name[7]]);
            let buckets: Vec<u16> = view.entries().map(|(_, side)| bucket_of(side)).collect();
            assert_eq!(view.buckets(bucket_of), buckets, "after {inserted}");
        }
    }

    #[test]
    fn the_window_remembers_the_newest_sides_and_views_keep_what_they_saw() {
        check(0, CHUNK + 3);
        check(5, CHUNK);
    }

    #[test]
    fn numbers_above_32_bits_are_found() {
        check(u64::from(u32::MAX) - 700, CHUNK + 3);
    }
}
