//! Shares a number of bytes among bureaus.
//!
//! Equal fixed shares would be too small for one busy bureau among 32. So a holder may have up to a quarter of
//! what is still free, not counting a reserve. Each further holder thus finds room, however many fill their shares.
//! The reserve is for those who hold little or nothing, in case the others never give anything back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_core::BureauNumber;
use muniment_peer::tls::Cutter;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::lane::Lane;

/// The reserve is this fraction of the capacity.
const RESERVE_DIVISOR: usize = 4;
/// A holder with less than this fraction of the capacity may use the reserve.
const LITTLE_DIVISOR: usize = 512;
/// A holder may have this fraction of what is free beyond the reserve.
const SHARE_DIVISOR: usize = 4;

/// Who has a share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Holder {
    /// `None` for callers without a certificate.
    pub(super) bureau: Option<BureauNumber>,
    pub(super) lane: Lane,
}

/// Cheap to clone. It is locked only to update its counts.
#[derive(Clone)]
pub(super) struct Pool(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    capacity: usize,
    used: usize,
    held: BTreeMap<Holder, usize>,
    /// Each holder's queue, by ticket. An empty one is removed.
    waiting: BTreeMap<Holder, BTreeMap<u64, Waiter>>,
    /// Each holder's responses that the transport has, by ticket.
    unsent: BTreeMap<Holder, BTreeMap<u64, Response>>,
    last_ticket: u64,
}

struct Waiter {
    bytes: usize,
    wake: Arc<Notify>,
}

struct Response {
    bytes: usize,
    since: Instant,
    connection: Cutter,
}

/// Bytes that are held until this is dropped.
pub(crate) struct Charge {
    pool: Pool,
    holder: Holder,
    bytes: usize,
}

/// A place in a queue, until it is dropped.
struct Queued<'a> {
    pool: &'a Pool,
    holder: Holder,
    ticket: u64,
}

/// Says that a charge waits for its reader, until it is dropped.
pub(super) struct Unsent {
    pool: Pool,
    holder: Holder,
    ticket: u64,
}

impl Pool {
    pub(super) fn new(capacity: usize) -> Self {
        Self(Arc::new(Mutex::new(State { capacity, ..State::default() })))
    }

    /// Charges bytes if they fit now.
    pub(super) fn try_charge(&self, holder: Holder, bytes: usize) -> Option<Charge> {
        let mut state = self.0.lock();
        state.fits(holder, bytes).then(|| self.add(&mut state, holder, bytes))
    }

    /// Charges bytes that replace another charge, even if they do not fit.
    pub(super) fn overdraw(&self, holder: Holder, bytes: usize) -> Charge {
        self.add(&mut self.0.lock(), holder, bytes)
    }

    /// Charges bytes once they fit, after the holder's earlier calls.
    pub(super) async fn charge(&self, holder: Holder, bytes: usize) -> Charge {
        let (queued, wake) = {
            let mut state = self.0.lock();
            if !state.waiting.contains_key(&holder) && state.fits(holder, bytes) {
                return self.add(&mut state, holder, bytes);
            }

            let ticket = state.next_ticket();
            let wake = Arc::new(Notify::new());
            state
                .waiting
                .entry(holder)
                .or_default()
                .insert(ticket, Waiter { bytes, wake: Arc::clone(&wake) });
            (Queued { pool: self, holder, ticket }, wake)
        };

        // Only the first of a queue is woken, but another holder may take the room before it runs.
        loop {
            wake.notified().await;
            if let Some(charge) = self.try_charge(holder, bytes) {
                drop(queued);
                return charge;
            }
        }
    }

    /// If a holder lacks room mostly because of responses that were left unread, closes their connections.
    /// Nothing else takes bytes back from the transport. Returns how many it closed.
    pub(super) fn cut_slow_readers(&self, holder: Holder, timeout: Duration) -> u64 {
        let state = self.0.lock();
        let is_nearly_full = !state.fits(holder, holder.lane.turn_bytes());
        let Some(unsent) = state.unsent.get(&holder).filter(|_| is_nearly_full) else {
            return 0;
        };

        let now = Instant::now();
        let unread = || unsent.values().take_while(|response| now.duration_since(response.since) >= timeout);
        let unread_bytes: usize = unread().map(|response| response.bytes).sum();
        if 2 * unread_bytes < state.held_by(holder) {
            return 0;
        }

        unread().map(|response| u64::from(response.connection.cut())).sum()
    }

    fn add(&self, state: &mut State, holder: Holder, bytes: usize) -> Charge {
        state.add(holder, bytes);
        Charge { pool: self.clone(), holder, bytes }
    }
}

impl State {
    fn held_by(&self, holder: Holder) -> usize {
        self.held.get(&holder).copied().unwrap_or(0)
    }

    fn fits(&self, holder: Holder, bytes: usize) -> bool {
        let held = self.held_by(holder);
        let free = self.capacity.saturating_sub(self.used);
        let share = free.saturating_sub(self.capacity / RESERVE_DIVISOR) / SHARE_DIVISOR;

        let may_use_reserve = held == 0 || held + bytes <= self.capacity / LITTLE_DIVISOR;
        if may_use_reserve { bytes <= free } else { held + bytes <= share }
    }

    fn add(&mut self, holder: Holder, bytes: usize) {
        self.used += bytes;
        *self.held.entry(holder).or_default() += bytes;
    }

    const fn next_ticket(&mut self) -> u64 {
        self.last_ticket += 1;
        self.last_ticket
    }

    /// Wakes the first of each queue, if it fits.
    fn wake(&self) {
        for (holder, queue) in &self.waiting {
            if let Some(first) = queue.values().next().filter(|first| self.fits(*holder, first.bytes)) {
                first.wake.notify_one();
            }
        }
    }
}

impl Charge {
    pub(super) const fn holder(&self) -> Holder {
        self.holder
    }

    /// Adds bytes if they fit now.
    pub(super) fn try_grow(&mut self, bytes: usize) -> bool {
        let mut state = self.pool.0.lock();
        let fits = state.fits(self.holder, bytes);
        if fits {
            state.add(self.holder, bytes);
            self.bytes += bytes;
        }
        fits
    }

    pub(super) fn mark_unsent(&self, connection: Cutter) -> Unsent {
        let mut state = self.pool.0.lock();
        let ticket = state.next_ticket();
        let response = Response { bytes: self.bytes, since: Instant::now(), connection };

        state.unsent.entry(self.holder).or_default().insert(ticket, response);
        Unsent { pool: self.pool.clone(), holder: self.holder, ticket }
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        let mut state = self.pool.0.lock();
        state.used -= self.bytes;
        *state.held.entry(self.holder).or_default() -= self.bytes;
        state.wake();
    }
}

impl Drop for Queued<'_> {
    fn drop(&mut self) {
        let mut state = self.pool.0.lock();
        let queue = state.waiting.entry(self.holder).or_default();
        queue.remove(&self.ticket);
        if queue.is_empty() {
            state.waiting.remove(&self.holder);
        }
        state.wake();
    }
}

impl Drop for Unsent {
    fn drop(&mut self) {
        self.pool.0.lock().unsent.entry(self.holder).or_default().remove(&self.ticket);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;
    use crate::read_budget::RESPONSES_BYTES;

    const PAGE_BYTES: usize = 1024 * 1024;

    const fn lists_of(bureau: u32) -> Holder {
        Holder { bureau: Some(BureauNumber(bureau)), lane: Lane::Pages }
    }

    /// Takes turns and keeps their pages, until no turn fits.
    fn fill(pool: &Pool, holder: Holder) -> Vec<Charge> {
        let page =
            || pool.try_charge(holder, holder.lane.turn_bytes()).map(|_| pool.overdraw(holder, PAGE_BYTES));
        std::iter::from_fn(page).collect()
    }

    #[test]
    fn every_bureau_gets_a_turn_although_all_others_keep_their_shares() {
        let pool = Pool::new(RESPONSES_BYTES);
        let mut kept = Vec::new();

        for bureau in 1..=32 {
            for lane in [Lane::Pages, Lane::Watches, Lane::Lookups] {
                let pages = fill(&pool, Holder { lane, ..lists_of(bureau) });
                assert!(!pages.is_empty(), "bureau {bureau}, {lane:?}");
                kept.extend(pages);
            }
        }

        assert!(kept.len() * PAGE_BYTES <= RESPONSES_BYTES);
        drop(kept);
        assert_eq!(pool.0.lock().used, 0);
    }

    #[test]
    fn calls_get_room_in_order_and_one_that_gives_up_passes_it_on() {
        let pool = Pool::new(RESPONSES_BYTES);
        let pages = fill(&pool, lists_of(1));
        let turn = |bureau| Box::pin(pool.charge(lists_of(bureau), Lane::Pages.turn_bytes()));

        let mut first = turn(1);
        let mut second = turn(1);
        assert!((&mut first).now_or_never().is_none() && (&mut second).now_or_never().is_none());
        assert!(turn(2).now_or_never().is_some(), "another bureau does not wait");

        drop(pages);
        assert!((&mut second).now_or_never().is_none(), "the first is ahead");
        drop(first);
        assert!(second.now_or_never().is_some());
        assert!(pool.0.lock().waiting.is_empty());
    }
}
