//! Periods of time, half-open.

use muniment_core::{UnixMillis, v1};

use super::layout::layout;

layout! {
    /// Half-open period `[from, until)` in milliseconds since 1970 UTC.
    pub struct Period {
        /// Start, inclusive.
        pub from: UnixMillis,
        /// End, exclusive; `u64::MAX` = open.
        pub until: UnixMillis,
    }
}

impl Period {
    /// All time.
    pub const ALWAYS: Self = Self { from: UnixMillis(0), until: UnixMillis(u64::MAX) };

    /// The period that a record states. An absent period means all time, and an end of 0 is open.
    #[must_use]
    pub fn of(period: Option<&v1::Period>) -> Self {
        let Some(period) = period else { return Self::ALWAYS };
        let until = if period.to_ms == 0 { u64::MAX } else { period.to_ms };
        Self { from: UnixMillis(period.from_ms), until: UnixMillis(until) }
    }

    /// The instants that a claimed time may mean.
    #[must_use]
    pub fn claimed(time: Option<&v1::Time>) -> Self {
        let time = time.copied().unwrap_or_default();
        Self { from: UnixMillis(time.from_ms), until: time.end() }
    }

    /// Whether the instant lies inside.
    #[must_use]
    pub fn contains(&self, instant: UnixMillis) -> bool {
        self.from <= instant && instant < self.until
    }

    /// The intersection of two periods, if it is not empty.
    #[must_use]
    pub fn overlap(&self, other: &Self) -> Option<Self> {
        let shared = Self { from: self.from.max(other.from), until: self.until.min(other.until) };
        (shared.from < shared.until).then_some(shared)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periods_that_only_touch_do_not_overlap() {
        let period = |from, until| Period { from: UnixMillis(from), until: UnixMillis(until) };
        assert_eq!(period(1, 5).overlap(&period(5, 9)), None);
        assert_eq!(period(1, 5).overlap(&period(4, 9)), Some(period(4, 5)));
    }
}
