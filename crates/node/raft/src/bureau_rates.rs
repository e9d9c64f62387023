//! Rate limits for each bureau: a token bucket for records, one for bytes, and a limit on submissions in
//! flight. They keep one bureau's flood from taking the throughput of the others.
//!
//! Each node's request validation counts what its own clients submit. The leader counts all that it proposes,
//! whichever node accepted it.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use muniment_core::BureauNumber;

/// The retry delay for a submission that finds too many others in flight.
const IN_FLIGHT_WAIT: Duration = Duration::from_millis(50);

/// The limits on each bureau's writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateLimits {
    /// Records per second, at least 1.
    pub records_per_second: u64,
    /// Record bytes per second, at least 1.
    pub bytes_per_second: u64,
    /// Submissions that may wait for their outcome at once. The receiving node counts calls, and a stream as
    /// one call. The leader counts admissions.
    pub in_flight_max: usize,
}

impl Default for RateLimits {
    /// The record rate is more than a cluster sustains, so only an explicit setting limits it. The byte rate
    /// is less than a disk sustains, because what one bureau writes stays on every member's disk permanently.
    fn default() -> Self {
        Self { records_per_second: 200_000, bytes_per_second: 16 * 1024 * 1024, in_flight_max: 8_192 }
    }
}

/// One of the limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Rate {
    /// [`RateLimits::records_per_second`].
    Records = 0,
    /// [`RateLimits::bytes_per_second`].
    Bytes = 1,
    /// [`RateLimits::in_flight_max`].
    InFlight = 2,
}

/// A limit that a bureau has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("over {limit} {rate}")]
pub struct OverRate {
    /// The bureau.
    pub bureau: BureauNumber,
    /// Which limit was reached.
    pub rate: Rate,
    /// The limit's value.
    pub limit: u64,
    /// The delay after which a retry may succeed.
    pub retry_after: Duration,
}

/// The buckets of all bureaus.
#[derive(Debug)]
pub struct RateLimiter {
    limits: RateLimits,
    buckets: BTreeMap<BureauNumber, Buckets>,
}

#[derive(Clone, Copy, Debug)]
struct Buckets {
    records: Bucket,
    bytes: Bucket,
    in_flight: usize,
}

/// Holds at most one second's worth of tokens. One submission may take it below zero, and the next one then
/// waits. Otherwise a batch larger than the bucket could never pass.
#[derive(Clone, Copy, Debug)]
struct Bucket {
    /// Thousandths of a token.
    level: i128,
    filled_at: Duration,
}

impl Rate {
    /// Every limit.
    pub const ALL: [Self; 3] = [Self::Records, Self::Bytes, Self::InFlight];
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Records => "records per second",
            Self::Bytes => "bytes per second",
            Self::InFlight => "submissions in flight",
        })
    }
}

impl Bucket {
    fn full(per_second: u64, now: Duration) -> Self {
        Self { level: i128::from(per_second) * 1_000, filled_at: now }
    }

    /// Refills the bucket up to `now`. If it is still empty, returns how long to wait.
    fn fill(&mut self, per_second: u64, now: Duration) -> Option<Duration> {
        let micros = now.saturating_sub(self.filled_at).as_micros();
        // The cap is thousands of years and a rate has 64 bits, so the product cannot overflow.
        let micros = i128::try_from(micros.min(1 << 60)).expect("it has 61 bits at most");
        let full = i128::from(per_second) * 1_000;
        self.level = (self.level + i128::from(per_second) * micros / 1_000).min(full);
        self.filled_at = now;
        if self.level > 0 {
            return None;
        }
        let missing = 1 - self.level;
        let micros = missing * 1_000 / i128::from(per_second.max(1)) + 1;
        Some(Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX)))
    }

    fn take(&mut self, tokens: usize) {
        self.level -= i128::try_from(tokens).unwrap_or(i128::MAX / 2_000) * 1_000;
    }
}

impl RateLimiter {
    /// Starts with full buckets for every bureau.
    #[must_use]
    pub const fn new(limits: RateLimits) -> Self {
        Self { limits, buckets: BTreeMap::new() }
    }

    /// Charges a submission and counts it as in flight until [`Self::done`]. `now` is any monotonic time.
    ///
    /// # Errors
    /// [`OverRate`]; nothing was counted.
    pub fn admit(
        &mut self,
        bureau: BureauNumber,
        records: usize,
        bytes: usize,
        now: Duration,
    ) -> Result<(), OverRate> {
        self.enter(bureau, now)?;
        let paid = self.pay(bureau, records, bytes, now);
        if paid.is_err() {
            self.done(bureau);
        }
        paid
    }

    /// Charges records without counting them as in flight.
    ///
    /// # Errors
    /// [`OverRate`]; nothing was counted.
    pub fn pay(
        &mut self,
        bureau: BureauNumber,
        records: usize,
        bytes: usize,
        now: Duration,
    ) -> Result<(), OverRate> {
        let RateLimits { records_per_second, bytes_per_second, .. } = self.limits;
        let buckets = self.buckets(bureau, now);
        let over = |rate, limit, retry_after| Err(OverRate { bureau, rate, limit, retry_after });

        if let Some(wait) = buckets.records.fill(records_per_second, now) {
            return over(Rate::Records, records_per_second, wait);
        }
        if let Some(wait) = buckets.bytes.fill(bytes_per_second, now) {
            return over(Rate::Bytes, bytes_per_second, wait);
        }

        buckets.records.take(records);
        buckets.bytes.take(bytes);
        Ok(())
    }

    /// Counts an already charged submission as in flight until [`Self::done`].
    ///
    /// # Errors
    /// [`OverRate`]; nothing was counted.
    pub fn enter(&mut self, bureau: BureauNumber, now: Duration) -> Result<(), OverRate> {
        let in_flight_max = self.limits.in_flight_max;
        let buckets = self.buckets(bureau, now);
        if buckets.in_flight >= in_flight_max {
            let limit = u64::try_from(in_flight_max).unwrap_or(u64::MAX);
            return Err(OverRate { bureau, rate: Rate::InFlight, limit, retry_after: IN_FLIGHT_WAIT });
        }
        buckets.in_flight += 1;
        Ok(())
    }

    fn buckets(&mut self, bureau: BureauNumber, now: Duration) -> &mut Buckets {
        let RateLimits { records_per_second, bytes_per_second, .. } = self.limits;
        self.buckets.entry(bureau).or_insert_with(|| Buckets {
            records: Bucket::full(records_per_second, now),
            bytes: Bucket::full(bytes_per_second, now),
            in_flight: 0,
        })
    }

    /// Stops counting a submission as in flight, once it has its outcome.
    pub fn done(&mut self, bureau: BureauNumber) {
        if let Some(buckets) = self.buckets.get_mut(&bureau) {
            buckets.in_flight = buckets.in_flight.saturating_sub(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: BureauNumber = BureauNumber(1);
    const B: BureauNumber = BureauNumber(2);

    #[test]
    fn only_the_bureau_over_its_rate_waits_until_retry_after() {
        let limits = RateLimits { records_per_second: 100, bytes_per_second: 1_000_000, in_flight_max: 10 };
        let mut limiter = RateLimiter::new(limits);
        let start = Duration::from_secs(5);
        // A batch larger than the bucket passes once, and later submissions wait for it.
        assert_eq!(limiter.admit(A, 300, 10, start), Ok(()), "the bucket is full");
        let over = limiter.admit(A, 1, 10, start).expect_err("it is empty");
        assert_eq!((over.bureau, over.rate, over.limit), (A, Rate::Records, 100));
        let wait = over.retry_after;
        assert!(wait > Duration::from_millis(1_900) && wait < Duration::from_millis(2_100), "{wait:?}");
        assert_eq!(limiter.admit(B, 1, 10, start), Ok(()), "another bureau");
        let mut now = start;
        while now < start + wait {
            assert!(limiter.admit(A, 1, 10, now).is_err(), "too early");
            now += Duration::from_millis(500);
        }
        assert_eq!(limiter.admit(A, 1, 10, start + wait), Ok(()), "as it was told");
    }

    /// The whole of a pause must count towards the refill, not only its first second.
    #[test]
    fn a_bureau_that_is_idle_until_retry_after_is_admitted() {
        let limits = RateLimits { records_per_second: 100, ..RateLimits::default() };
        let mut limiter = RateLimiter::new(limits);
        assert_eq!(limiter.pay(A, 500, 10, Duration::ZERO), Ok(()));
        let wait = limiter.pay(A, 1, 10, Duration::ZERO).expect_err("it is empty").retry_after;
        assert_eq!(limiter.pay(A, 1, 10, wait), Ok(()));
        // No pause earns more than one second's worth of tokens.
        assert_eq!(limiter.pay(A, 100, 10, Duration::MAX), Ok(()));
        assert!(limiter.pay(A, 1, 10, Duration::MAX).is_err());
    }

    #[test]
    fn bytes_and_submissions_in_flight_have_separate_limits() {
        let limits = RateLimits { records_per_second: 1_000, bytes_per_second: 1_000, in_flight_max: 2 };
        let mut limiter = RateLimiter::new(limits);
        let now = Duration::ZERO;
        assert_eq!(limiter.admit(A, 1, 1, now), Ok(()));
        assert_eq!(limiter.admit(A, 1, 1, now), Ok(()));
        assert_eq!(limiter.admit(A, 1, 1, now).map_err(|over| over.rate), Err(Rate::InFlight));
        limiter.done(A);
        assert_eq!(limiter.admit(A, 1, 5_000, now), Ok(()), "one is in flight");
        limiter.done(A);
        assert_eq!(limiter.admit(A, 1, 1, now).map_err(|over| over.rate), Err(Rate::Bytes));
    }
}
