//! How much one person may ask of the console.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::room::Room;

pub(super) const BODY_BYTES_MAX: usize = 256 * 1024;

/// A rate, as the time between calls, and the calls that may come at once.
#[derive(Clone, Copy)]
pub(super) struct Rate {
    interval: Duration,
    burst: u32,
}

impl Rate {
    pub(super) const READS: Self = Self { interval: Duration::from_millis(10), burst: 1_000 };
    pub(super) const WRITES: Self = Self { interval: Duration::from_secs(1), burst: 60 };
}

struct Allowance {
    /// When the allowance of each rate is whole again, by the rate's interval.
    whole_at: BTreeMap<Duration, Instant>,
    room: Room,
}

/// By subject. It grows only with the settings file: all unlisted persons share one entry.
#[derive(Default)]
pub(super) struct Limits {
    all: Mutex<BTreeMap<Option<String>, Allowance>>,
    logged_at: Mutex<Option<Instant>>,
}

impl Limits {
    /// True at most once a second.
    pub(super) fn is_log_due(&self, now: Instant) -> bool {
        let mut logged_at = self.logged_at.lock();
        logged_at.take_if(|at| now.duration_since(*at).as_secs() > 0);
        let is_due = logged_at.is_none();
        logged_at.get_or_insert(now);
        is_due
    }

    /// Counts a call, and returns its person's room. `None` if it exceeds the rate.
    pub(super) fn take(&self, listed: Option<&str>, rate: Rate, now: Instant) -> Option<Room> {
        let new = || Allowance { whole_at: BTreeMap::new(), room: Room::of_person() };
        let mut all = self.all.lock();
        let own = all.entry(listed.map(str::to_owned)).or_insert_with(new);
        let whole_at = own.whole_at.entry(rate.interval).or_insert(now);
        let next = now.max(*whole_at) + rate.interval;
        (next <= now + rate.interval * rate.burst).then(|| {
            *whole_at = next;
            own.room.clone()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_person_uses_up_only_one_allowance_which_returns_with_time() {
        let (limits, start) = (Limits::default(), Instant::now());
        let taken = |subject, rate, seconds| {
            let now = start + Duration::from_secs(seconds);
            (0..2_000).filter(|_| limits.take(subject, rate, now).is_some()).count()
        };
        assert_eq!(taken(Some("a"), Rate::WRITES, 0), 60);
        assert_eq!(taken(Some("a"), Rate::READS, 0), 1_000);
        assert_eq!(taken(Some("b"), Rate::WRITES, 0), 60);
        assert_eq!(taken(Some("a"), Rate::WRITES, 3), 3);
        assert_eq!(taken(Some("a"), Rate::WRITES, 3_600), 60);
    }
}
