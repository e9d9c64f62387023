//! Virtual time and its timers.

use std::collections::BTreeMap;
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use super::{try_with, with};

/// Where the clock starts. openraft subtracts timeouts from the present, which must not underflow.
const START: SimInstant = SimInstant(Duration::from_secs(1 << 20));

/// A point in virtual time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SimInstant(Duration);

/// A deadline, and a number that orders the timers of one deadline by their creation.
type TimerKey = (SimInstant, u64);

pub(super) struct Clock {
    now: SimInstant,
    timers: BTreeMap<TimerKey, Waker>,
}

impl Clock {
    pub(super) const fn new() -> Self {
        Self { now: START, timers: BTreeMap::new() }
    }

    /// Jumps to the next deadline, and returns the wakers of its timers.
    pub(super) fn advance(&mut self) -> Vec<Waker> {
        self.now = self.timers.keys().next().map_or(self.now, |(deadline, _)| *deadline);
        let later = self.timers.split_off(&(self.now, u64::MAX));
        std::mem::replace(&mut self.timers, later).into_values().collect()
    }
}

/// Completes at a point in virtual time.
#[derive(Debug)]
pub struct SimSleep(TimerKey);

impl SimSleep {
    pub(super) fn until(deadline: SimInstant) -> Self {
        // Shared by all simulations, so that dropping a sleep never cancels the timer of another one.
        static CREATED: AtomicU64 = AtomicU64::new(0);
        Self((deadline, CREATED.fetch_add(1, Ordering::Relaxed)))
    }
}

impl Future for SimSleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if with(|shared| shared.clock.now) >= self.0.0 {
            return Poll::Ready(());
        }
        drop(with(|shared| shared.clock.timers.insert(self.0, context.waker().clone())));
        Poll::Pending
    }
}

impl Drop for SimSleep {
    fn drop(&mut self) {
        drop(try_with(|shared| shared.clock.timers.remove(&self.0)));
    }
}

impl SimInstant {
    /// The time since the simulation began.
    #[must_use]
    pub fn since_start(self) -> Duration {
        self - START
    }
}

impl openraft::Instant for SimInstant {
    fn now() -> Self {
        with(|shared| shared.clock.now)
    }

    fn checked_add(&self, duration: Duration) -> Option<Self> {
        self.0.checked_add(duration).map(Self)
    }

    fn checked_sub(&self, duration: Duration) -> Option<Self> {
        self.0.checked_sub(duration).map(Self)
    }
}

impl Add<Duration> for SimInstant {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0 + duration)
    }
}

impl AddAssign<Duration> for SimInstant {
    fn add_assign(&mut self, duration: Duration) {
        self.0 += duration;
    }
}

impl Sub<Duration> for SimInstant {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self(self.0 - duration)
    }
}

impl SubAssign<Duration> for SimInstant {
    fn sub_assign(&mut self, duration: Duration) {
        self.0 -= duration;
    }
}

impl Sub for SimInstant {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}
