//! The last 2^20 sides of exchanges, to find an exchange id that is used again with other content (S03).
//!
//! The log keeps them in the order of their arrival, in chunks, so that a view is cheap and the oldest goes first. The
//! look-up finds a side by its name, which only the log holds; it is apply's alone and follows from the log.

use std::collections::VecDeque;
use std::sync::Arc;

use hashbrown::HashTable;

use super::layout::layout;

/// Sides remembered.
pub const EXCHANGE_SIDES_MAX: u64 = 1 << 20;
/// Sides per copy-on-write chunk.
const CHUNK: u64 = 512;

/// Names one side of an exchange: the first 16 bytes of H("muniment/v1/exchange" 00 kind side exchange).
pub type SideName = [u8; 16];

layout! {
    /// What one side of an exchange said.
    pub struct ExchangeSide {
        /// Its number in the order of arrival, from 0.
        pub number: u64,
        /// First 16 bytes of H("muniment/v1/exchange content" 00 ...) over what it said.
        pub content: [u8; 16],
    }
}

/// One side as use and judgement see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SideUse {
    /// The side.
    pub name: SideName,
    /// What is said of it.
    pub content: [u8; 16],
}

/// The sides remembered, in order; a clone is a view.
#[derive(Clone, Debug)]
pub struct ExchangeLog {
    /// Number of the oldest side remembered.
    oldest: u64,
    /// Number of the first side of the first chunk.
    first: u64,
    full: Arc<VecDeque<Arc<[SideUse]>>>,
    tail: Arc<Vec<SideUse>>,
}

/// Where the look-up says that a side lies. It has a part of the name, too: the log lies all over the memory, and the look-up
/// rearranges itself now and then, with a million places.
#[derive(Clone, Copy, Debug)]
struct Place {
    /// The side's number modulo 2^32: the window is far smaller.
    offset: u32,
    name: u32,
}

/// The window as apply needs it.
#[derive(Clone, Debug)]
pub struct ExchangeWindow {
    log: ExchangeLog,
    /// By the side's name. Never iterated.
    lookup: HashTable<Place>,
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
    pub(crate) fn entries(&self) -> impl Iterator<Item = (u64, &SideUse)> {
        let sides = self.full.iter().flat_map(|chunk| chunk.iter()).chain(self.tail.iter());
        (self.first..).zip(sides).skip_while(|(number, _)| *number < self.oldest)
    }

    fn get(&self, number: u64) -> Option<&SideUse> {
        let offset = number.checked_sub(self.first)?;
        let chunk = usize::try_from(offset / CHUNK).ok()?;
        let position = usize::try_from(offset % CHUNK).ok()?;
        match self.full.get(chunk) {
            Some(sides) => sides.get(position),
            None if chunk == self.full.len() => self.tail.get(position),
            None => None,
        }
    }

    /// The side whose number is congruent to `offset` modulo 2^32.
    fn side_at(&self, offset: u32) -> &SideUse {
        let base = self.oldest & !u64::from(u32::MAX) | u64::from(offset);
        let number = if base < self.oldest { base + (1 << 32) } else { base };
        self.get(number).expect("the look-up follows from the log")
    }

    fn push(&mut self, side: SideUse) {
        let tail = Arc::make_mut(&mut self.tail);
        tail.push(side);
        if count(tail.len()) == CHUNK {
            let full = std::mem::take(tail).into();
            Arc::make_mut(&mut self.full).push_back(full);
        }
    }

    /// Forgets the oldest side and answers its name.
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
    /// An empty window.
    #[must_use]
    pub(crate) fn new() -> Self {
        Self::starting_at(0)
    }

    /// A window of these sides, of which the first has this number. Each has another name.
    pub(crate) fn restored(first: u64, sides: impl ExactSizeIterator<Item = SideUse>) -> Self {
        let mut window = Self { lookup: HashTable::with_capacity(sides.len()), ..Self::starting_at(first) };
        sides.for_each(|side| window.note(side));
        window
    }

    fn starting_at(number: u64) -> Self {
        let log = ExchangeLog::starting_at(number);
        Self { log, lookup: HashTable::new(), sides_max: EXCHANGE_SIDES_MAX }
    }

    /// The window's content as a view.
    #[must_use]
    pub(crate) fn log(&self) -> ExchangeLog {
        self.log.clone()
    }

    /// Brings what [`content`](Self::content) and [`note`](Self::note) will read of these sides close to the processor.
    ///
    /// The look-up is larger than a processor's cache, and a name leads anywhere in it. Asked one by one, between other work, each
    /// side waits for memory by itself; asked in a row, they wait together.
    pub(crate) fn fetch<'a>(&self, sides: impl Iterator<Item = &'a SideUse>) {
        let is_full = count(self.lookup.len()) >= self.sides_max;
        for (side, number) in sides.zip(self.log.oldest..) {
            self.touch(&side.name);
            // Each new side takes the place of the oldest.
            if is_full && let Some(oldest) = self.log.get(number) {
                self.touch(&oldest.name);
            }
        }
    }

    fn touch(&self, name: &SideName) {
        let start = start_of(name);
        std::hint::black_box(self.lookup.find(hash(start), |place| place.name == start));
    }

    /// What was first said of a side, if it is remembered.
    #[must_use]
    pub fn content(&self, name: &SideName) -> Option<[u8; 16]> {
        let start = start_of(name);
        let is_side = |place: &Place| place.name == start && self.log.side_at(place.offset).name == *name;
        let place = self.lookup.find(hash(start), is_side)?;
        Some(self.log.side_at(place.offset).content)
    }

    /// Notes a side that is not remembered yet; forgets the oldest when there are too many.
    pub(crate) fn note(&mut self, side: SideUse) {
        assert!(self.content(&side.name).is_none(), "a side is noted once");
        let Self { log, lookup, .. } = self;
        let place = Place { offset: offset_of(log.next()), name: start_of(&side.name) };
        log.push(side);
        lookup.insert_unique(hash(place.name), place, |place| hash(place.name));
        if count(lookup.len()) > self.sides_max {
            let oldest = offset_of(log.oldest);
            let name = log.pop().expect("the window is not empty");
            let found = lookup.find_entry(hash(start_of(&name)), |place| place.offset == oldest);
            found.expect("the look-up follows from the log").remove();
        }
    }
}

/// A side's number as the look-up holds it.
fn offset_of(number: u64) -> u32 {
    u32::try_from(number & u64::from(u32::MAX)).expect("masked to 32 bits")
}

/// A name is a digest: its first bytes are spread as a hash must be.
fn start_of(name: &SideName) -> u32 {
    u32::from_be_bytes(std::array::from_fn(|at| name[at]))
}

/// The table finds a place by the lowest bits, 21 at most, and tells neighbours apart by the highest seven.
fn hash(start: u32) -> u64 {
    u64::from(start) << 32 | u64::from(start)
}

fn count(length: usize) -> u64 {
    u64::try_from(length).expect("usize is at most 64 bits")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn side(number: u64) -> SideUse {
        let mut name = [0; 16];
        name[..8].copy_from_slice(&number.to_be_bytes());
        SideUse { name, content: name }
    }

    fn check(first: u64, sides_max: u64) {
        let mut window = ExchangeWindow { sides_max, ..ExchangeWindow::starting_at(first) };
        let mut views = Vec::new();
        let total = 3 * CHUNK + 7;
        for number in first..first + total {
            window.note(side(number));
            views.push(window.log());
        }
        let oldest = first + total - sides_max;
        for number in first..first + total {
            let expected = (number >= oldest).then_some(side(number).content);
            assert_eq!(window.content(&side(number).name), expected, "{number}");
        }
        for (noted, view) in (1..).zip(views) {
            let from = (first + noted).saturating_sub(sides_max).max(first);
            let numbers: Vec<u64> = view.entries().map(|(number, _)| number).collect();
            assert_eq!(numbers, (from..first + noted).collect::<Vec<_>>(), "after {noted}");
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
