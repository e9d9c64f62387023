//! Exchange sides in the order of their arrival.
//!
//! A chunked log keeps them, so a view is cheap and the oldest is dropped first. An index, used only by apply and
//! rebuildable from the log, finds a side by name. Only the log holds full names.

#![expect(clippy::disallowed_types, reason = "a chunk's buckets follow from its sides")]

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

use hashbrown::HashTable;

use super::{Remembered, SideName};

/// Sides per copy-on-write chunk.
pub(super) const CHUNK: u64 = 512;

/// The sides, in order. A clone is a view.
#[derive(Clone, Debug)]
pub(super) struct SideLog {
    /// Number of the oldest side remembered.
    oldest: u64,
    /// Number of the first side of the first chunk.
    first: u64,
    full: Arc<VecDeque<Arc<Chunk>>>,
    tail: Arc<Vec<Remembered>>,
}

#[derive(Debug)]
struct Chunk {
    sides: Vec<Remembered>,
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

/// The log with its index.
#[derive(Clone, Debug)]
pub(super) struct Queue {
    pub(super) log: SideLog,
    /// By the side's name. Never iterated.
    index: HashTable<IndexEntry>,
}

impl SideLog {
    fn next(&self) -> u64 {
        self.first + count(self.full.len()) * CHUNK + count(self.tail.len())
    }

    /// The sides with their numbers, which ascend.
    pub(super) fn entries(&self) -> impl Iterator<Item = (u64, &Remembered)> {
        let sides = self.full.iter().flat_map(|chunk| &chunk.sides).chain(self.tail.iter());
        (self.first..).zip(sides).skip_while(|(number, _)| *number < self.oldest)
    }

    /// The bucket of each of the [`Self::entries`]. `bucket_of` must be the same function in every call.
    pub(super) fn buckets(&self, mut bucket_of: impl FnMut(&Remembered) -> u16) -> Vec<u16> {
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

    fn get(&self, number: u64) -> Option<&Remembered> {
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
    fn side_at(&self, offset: u32) -> &Remembered {
        let base = self.oldest & !u64::from(u32::MAX) | u64::from(offset);
        let number = if base < self.oldest { base + (1 << 32) } else { base };
        self.get(number).expect("the index follows from the log")
    }

    fn push(&mut self, side: Remembered) {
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

impl Queue {
    /// An empty queue whose first side gets this number.
    pub(super) fn starting_at(number: u64) -> Self {
        let log = SideLog { oldest: number, first: number, full: Arc::default(), tail: Arc::default() };
        Self { log, index: HashTable::new() }
    }

    pub(super) fn len(&self) -> usize {
        self.index.len()
    }

    pub(super) fn get(&self, name: &SideName) -> Option<&Remembered> {
        let prefix = prefix_of(name);
        let is_side =
            |entry: &IndexEntry| entry.name == prefix && self.log.side_at(entry.offset).name == *name;

        self.index.find(hash(prefix), is_side).map(|entry| self.log.side_at(entry.offset))
    }

    /// Loads the part of the index that has a name into the CPU cache.
    pub(super) fn touch(&self, name: &SideName) {
        let prefix = prefix_of(name);
        std::hint::black_box(self.index.find(hash(prefix), |entry| entry.name == prefix));
    }

    /// Does so for the oldest sides.
    pub(super) fn touch_oldest(&self, sides: usize) {
        let oldest = (self.log.oldest..).take(sides).map_while(|number| self.log.get(number));
        oldest.for_each(|side| self.touch(&side.name));
    }

    pub(super) fn push(&mut self, side: Remembered) {
        let entry = IndexEntry { offset: offset_of(self.log.next()), name: prefix_of(&side.name) };
        self.log.push(side);
        self.index.insert_unique(hash(entry.name), entry, |entry| hash(entry.name));
    }

    pub(super) fn drop_oldest(&mut self) {
        let oldest = offset_of(self.log.oldest);
        let name = self.log.pop().expect("the queue is not empty");
        let found = self.index.find_entry(hash(prefix_of(&name)), |entry| entry.offset == oldest);
        found.expect("the index follows from the log").remove();

        // Otherwise each bureau that has ever filled the window would keep an index for all of it.
        if self.index.len() < self.index.capacity() / 8 {
            self.index.shrink_to_fit(|entry| hash(entry.name));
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
