//! The window of 2^20 recent exchange sides. It shows whether a report repeats an earlier one (S03, S04), and has the
//! small accesses that the state does not store.
//!
//! From rules version 6, each bureau has a queue of its own, and a full window drops the oldest side of the longest
//! queue. So no bureau can push out another's reports. Earlier versions have one queue for all, which is dropped first.

mod queue;

use std::collections::BTreeMap;

use muniment_core::{BureauNumber, LeafIndex};

use self::queue::{Queue, SideLog};
use super::layout::layout;

/// The number of sides in the window.
pub const EXCHANGE_SIDES_MAX: usize = 1 << 20;
/// Stands for the queue of the versions before 6. No bureau has this number.
pub(crate) const SHARED_QUEUE: BureauNumber = BureauNumber(0);

/// Identifies a side: the first 16 bytes of H("muniment/v1/exchange" 00 submitter kind side exchange).
pub type SideName = [u8; 16];

/// A record's report of one side of an exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SideReport {
    /// The side.
    pub name: SideName,
    /// The first 16 bytes of H("muniment/v1/exchange content" 00 ...) over the report.
    pub content: [u8; 16],
    /// The first 8 bytes of H("muniment/v1/exchange row" 00 ...), which identifies the log row that it was made from.
    pub row: [u8; 8],
}

layout! {
    /// What an access added to a quota's counter, if the state stores nothing else of it.
    #[derive(Copy)]
    pub struct SmallAccess {
        /// The leaf of the grant.
        pub grant: LeafIndex,
        /// Its rows.
        pub rows: u64,
        /// Whether the call was neither refused nor failed.
        pub is_served: bool,
    }
}

/// A side in the window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Remembered {
    pub(crate) name: SideName,
    /// The digest of the report's content. From rules version 4, the last 8 bytes are those of its row instead.
    pub(crate) content: [u8; 16],
    /// The report's leaf. A dump omits it in the shared queue, so nothing may read it there.
    pub(crate) leaf: LeafIndex,
    pub(crate) small: Option<SmallAccess>,
}

layout! {
    /// A side of the shared queue, as a dump has it under its name.
    pub struct SharedSide {
        /// Its number in the order of arrival, from 0.
        pub number: u64,
        /// The digests of its content and its row.
        pub content: [u8; 16],
    }
}

layout! {
    /// A side of a bureau's queue, as a dump has it under its name.
    pub struct BureauSide {
        /// The bureau.
        pub submitter: BureauNumber,
        /// The report's leaf.
        pub leaf: LeafIndex,
        /// The digests of its content and its row.
        pub content: [u8; 16],
        /// Set if the report is a small access that a quota counted.
        pub small: Option<SmallAccess>,
    }
}

/// The window, as apply uses it.
#[derive(Clone, Debug)]
pub(crate) struct ExchangeWindow {
    queues: BTreeMap<BureauNumber, Queue>,
    sides: usize,
    sides_max: usize,
}

/// A view of the window's queues.
#[derive(Clone, Debug)]
pub(crate) struct ExchangeLog(Vec<(BureauNumber, SideLog)>);

impl ExchangeLog {
    /// Each side with its queue, and its number in that queue.
    pub(super) fn entries(&self) -> impl Iterator<Item = (BureauNumber, u64, &Remembered)> {
        self.0.iter().flat_map(|(queue, log)| log.entries().map(|(number, side)| (*queue, number, side)))
    }

    /// The bucket of each of the [`Self::entries`]. `bucket_of` must be the same function in every call.
    pub(super) fn buckets(&self, mut bucket_of: impl FnMut(BureauNumber, &Remembered) -> u16) -> Vec<u16> {
        self.0.iter().flat_map(|(queue, log)| log.buckets(|side| bucket_of(*queue, side))).collect()
    }
}

impl ExchangeWindow {
    pub(crate) const fn new() -> Self {
        Self { queues: BTreeMap::new(), sides: 0, sides_max: EXCHANGE_SIDES_MAX }
    }

    /// The window that has the sides of a dump, or else why they are no window.
    pub(super) fn restored(
        mut shared: Vec<(SideName, SharedSide)>,
        mut own: Vec<(SideName, BureauSide)>,
    ) -> Result<Self, &'static str> {
        const NOT_ONE_WINDOW: &str = "the exchange sides are not one window";

        shared.sort_unstable_by_key(|(_, side)| side.number);
        own.sort_unstable_by_key(|(_, side)| side.leaf);

        let first = shared.first().map_or(0, |(_, side)| side.number);
        // No ledger gets so far, and numbering further sides must not overflow.
        if first > u64::MAX / 2 {
            return Err("the exchange sides have impossible numbers");
        }

        let are_too_many = shared.len() + own.len() > EXCHANGE_SIDES_MAX;
        let has_gap = shared.iter().zip(first..).any(|((_, side), number)| side.number != number);
        let repeats_leaf = own.array_windows().any(|[(_, side), (_, next)]| side.leaf == next.leaf);
        if are_too_many || has_gap || repeats_leaf {
            return Err(NOT_ONE_WINDOW);
        }

        let mut window = Self::new();
        window.queues.insert(SHARED_QUEUE, Queue::starting_at(first));
        for (name, SharedSide { content, .. }) in shared {
            window.insert(SHARED_QUEUE, Remembered { name, content, leaf: LeafIndex(0), small: None });
        }

        for (name, BureauSide { submitter, leaf, content, small }) in own {
            if submitter == SHARED_QUEUE || window.get(submitter, &name).is_some() {
                return Err(NOT_ONE_WINDOW);
            }
            window.insert(submitter, Remembered { name, content, leaf, small });
        }
        Ok(window)
    }

    pub(crate) fn log(&self) -> ExchangeLog {
        ExchangeLog(self.queues.iter().map(|(bureau, queue)| (*bureau, queue.log.clone())).collect())
    }

    /// The first report of a bureau's side, if it is in the window.
    pub(crate) fn get(&self, submitter: BureauNumber, name: &SideName) -> Option<&Remembered> {
        self.queues_of(submitter).find_map(|queue| queue.get(name))
    }

    /// Loads what [`get`](Self::get) and [`insert`](Self::insert) will read into the CPU cache.
    ///
    /// The index is larger than the cache, and is accessed at random. Between other work, each access would
    /// wait for memory separately. Consecutive accesses overlap their waits.
    pub(crate) fn prefetch<'a>(
        &self,
        submitter: BureauNumber,
        sides: impl Iterator<Item = &'a SideReport> + Clone,
    ) {
        for queue in self.queues_of(submitter) {
            sides.clone().for_each(|side| queue.touch(&side.name));
        }

        let dropped = (self.sides + sides.count()).saturating_sub(self.sides_max);
        if let Some(bureau) = self.next_to_shorten() {
            self.queues[&bureau].touch_oldest(dropped);
        }
    }

    /// Adds a side that is not in the window to a queue, and drops one if there are too many.
    pub(crate) fn insert(&mut self, queue: BureauNumber, side: Remembered) {
        assert!(self.get(queue, &side.name).is_none(), "a side is noted once");
        self.queues.entry(queue).or_insert_with(|| Queue::starting_at(0)).push(side);

        if self.sides < self.sides_max {
            self.sides += 1;
            return;
        }

        let shortened = self.next_to_shorten().and_then(|bureau| self.queues.get_mut(&bureau));
        shortened.expect("the window is full").drop_oldest();
    }

    /// The queues that can have a bureau's sides.
    fn queues_of(&self, submitter: BureauNumber) -> impl Iterator<Item = &Queue> {
        [submitter, SHARED_QUEUE].into_iter().filter_map(|bureau| self.queues.get(&bureau))
    }

    /// The shared queue unless it is empty, or else the longest. Among equals, the highest bureau number.
    fn next_to_shorten(&self) -> Option<BureauNumber> {
        let used = self.queues.iter().filter(|(_, queue)| queue.len() > 0);
        let next = used.max_by_key(|(bureau, queue)| (**bureau == SHARED_QUEUE, queue.len()));

        next.map(|(bureau, _)| *bureau)
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::queue::CHUNK;
    use super::*;

    const HONEST: BureauNumber = BureauNumber(1);
    const RIVAL: BureauNumber = BureauNumber(2);

    fn side(number: u64) -> Remembered {
        let mut name = [0; 16];
        name[..8].copy_from_slice(&number.to_be_bytes());
        Remembered { name, content: name, leaf: LeafIndex(number), small: None }
    }

    fn window(sides_max: u64) -> ExchangeWindow {
        ExchangeWindow { sides_max: usize::try_from(sides_max).unwrap(), ..ExchangeWindow::new() }
    }

    fn remembered(window: &ExchangeWindow, submitter: BureauNumber, numbers: Range<u64>) -> Vec<u64> {
        numbers.filter(|number| window.get(submitter, &side(*number).name).is_some()).collect()
    }

    fn check(first: u64, sides_max: u64) {
        let mut window = window(sides_max);
        window.queues.insert(SHARED_QUEUE, Queue::starting_at(first));

        let mut views = Vec::new();
        let end = first + 3 * CHUNK + 7;
        for number in first..end {
            window.insert(SHARED_QUEUE, side(number));
            views.push(window.log());
        }
        assert_eq!(remembered(&window, HONEST, first..end), Vec::from_iter(end - sides_max..end));

        for (inserted, view) in (1..).zip(views) {
            let from = (first + inserted).saturating_sub(sides_max).max(first);
            let numbers: Vec<u64> = view.entries().map(|(_, number, _)| number).collect();
            assert_eq!(numbers, (from..first + inserted).collect::<Vec<_>>(), "after {inserted}");

            let bucket_of = |_, side: &Remembered| u16::from_be_bytes([side.name[6], side.name[7]]);
            let buckets: Vec<u16> = view.entries().map(|(queue, _, side)| bucket_of(queue, side)).collect();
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

    #[test]
    fn a_flood_pushes_out_the_shared_queue_and_then_only_its_own_sides() {
        let mut window = window(100);
        (0..30).for_each(|number| window.insert(SHARED_QUEUE, side(number)));
        (30..70).for_each(|number| window.insert(HONEST, side(number)));
        (70..2_000).for_each(|number| window.insert(RIVAL, side(number)));

        assert_eq!(remembered(&window, HONEST, 0..2_000), Vec::from_iter(30..70));
        assert_eq!(remembered(&window, RIVAL, 0..2_000), Vec::from_iter(1_940..2_000));
    }

    #[test]
    fn two_busy_bureaus_get_half_of_the_window_each() {
        let mut window = window(100);
        (0..1_000).for_each(|number| window.insert(RIVAL, side(number)));
        (1_000..2_000).for_each(|number| window.insert(HONEST, side(number)));

        assert_eq!(remembered(&window, RIVAL, 0..2_000), Vec::from_iter(950..1_000));
        assert_eq!(remembered(&window, HONEST, 0..2_000), Vec::from_iter(1_950..2_000));
    }
}
