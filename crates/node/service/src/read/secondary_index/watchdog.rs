//! Times each operation on the database, because sled has been seen to deadlock.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// An operation that takes this long has stalled. That alone says nothing about the database.
pub(super) const STALL: Duration = Duration::from_secs(5);
/// Each stalled operation holds a thread, which the node needs for other calls too.
const STALLED_MAX: usize = 32;
/// The most time that counts between two ticks, so that a paused process does not look stuck.
const TICK_MAX: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Watchdog(Mutex<State>);

#[derive(Default)]
struct State {
    clock: Duration,
    ticked_at: Option<Instant>,
    next_number: u64,
    /// The clock at the start of each running operation, oldest first.
    running: BTreeMap<u64, Duration>,
}

/// An operation runs until this is dropped.
pub(super) struct Running<'a> {
    watchdog: &'a Watchdog,
    number: u64,
}

impl Watchdog {
    pub(super) fn start(&self) -> Running<'_> {
        self.start_with_allowance(Duration::ZERO)
    }

    /// Starts an operation whose time counts only after an allowance. No other may run beside it.
    pub(super) fn start_with_allowance(&self, allowance: Duration) -> Running<'_> {
        let state = &mut *self.0.lock();
        let number = state.next_number;

        state.next_number += 1;
        state.running.insert(number, state.clock + allowance);
        Running { watchdog: self, number }
    }

    /// Whether so many operations have stalled that no further read should start.
    pub(super) fn is_congested(&self) -> bool {
        let state = self.0.lock();
        let last_tolerated = state.running.values().nth(STALLED_MAX - 1);
        last_tolerated.is_some_and(|started| state.clock >= *started + STALL)
    }

    /// Advances the clock, and returns how long the oldest operation has run.
    pub(super) fn tick(&self, now: Instant) -> Duration {
        let mut state = self.0.lock();
        let previous = state.ticked_at.replace(now).unwrap_or(now);
        state.clock += now.duration_since(previous).min(TICK_MAX);

        let oldest = state.running.values().next();
        oldest.map_or(Duration::ZERO, |started| state.clock.saturating_sub(*started))
    }
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.watchdog.0.lock().running.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_of_the_process_does_not_count() {
        let watchdog = Watchdog::default();
        let start = Instant::now();
        watchdog.tick(start);

        let running = watchdog.start();
        assert_eq!(watchdog.tick(start + Duration::from_hours(1)), TICK_MAX);

        drop(running);
        assert_eq!(watchdog.tick(start + Duration::from_hours(2)), Duration::ZERO);
    }

    #[test]
    fn reads_are_held_back_only_while_many_have_stalled() {
        let watchdog = Watchdog::default();
        let start = Instant::now();
        let mut running: Vec<_> = (0..STALLED_MAX).map(|_| watchdog.start()).collect();
        assert!(!watchdog.is_congested());

        for second in 0..=STALL.as_secs() {
            watchdog.tick(start + Duration::from_secs(second));
        }
        assert!(watchdog.is_congested());

        running.pop();
        assert!(!watchdog.is_congested());
    }
}
