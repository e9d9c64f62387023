//! Whole UTC days: the unit in which reports are read and judged.

use std::ops::{Range, RangeInclusive};

use muniment_core::UnixMillis;
use muniment_core::limits::CLAIMED_TIME_MS;
use muniment_core::v1::Record;
use muniment_reader::DAY_MS;

use crate::packed;

/// The most days by which a claimed time ends after the day on which it begins.
pub const SPAN_DAYS_MAX: u64 = CLAIMED_TIME_MS / DAY_MS;

/// Claimed times end long before this day, and its milliseconds do not overflow.
const DAY_MAX: u64 = u32::MAX as u64;

/// Whether a record can claim a day that was read from a store.
pub const fn is_possible_day(day: u64) -> bool {
    day <= DAY_MAX
}

/// The largest time difference searched between two reports. Clocks differ; a delivery is acknowledged later.
pub(crate) const fn margin_ms(is_delivery: bool) -> u64 {
    if is_delivery { CLAIMED_TIME_MS } else { DAY_MS }
}

/// Consecutive days since 1970. Both ends are included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Days {
    /// The first day.
    pub first: u64,
    /// The last day.
    pub last: u64,
}

packed!(Days { first, last } if Self::is_ordered);

impl Days {
    /// A single day.
    pub const fn one(day: u64) -> Self {
        Self { first: day, last: day }
    }

    const fn is_ordered(&self) -> bool {
        self.first <= self.last
    }

    /// Whether records can claim them.
    pub const fn is_possible(self) -> bool {
        is_possible_day(self.last)
    }

    /// The days of two moments, and those between.
    pub fn between(from_ms: u64, last_ms: u64) -> Self {
        Self { first: from_ms / DAY_MS, last: last_ms.max(from_ms) / DAY_MS }
    }

    /// The days that a period touches.
    pub fn of_period(period: &Range<UnixMillis>) -> Self {
        Self::between(period.start.0, period.end.0.saturating_sub(1))
    }

    /// The days of a record's claimed time.
    pub fn of_record(record: &Record) -> Self {
        let time = record.occurred_at.unwrap_or_default();
        Self::of_period(&(UnixMillis(time.from_ms)..time.end()))
    }

    /// The days that are searched for the other halves of reports on these.
    pub const fn window(self, is_delivery: bool) -> Self {
        let margin = margin_ms(is_delivery) / DAY_MS;
        Self { first: self.first.saturating_sub(margin), last: self.last + margin }
    }

    /// The days on which a claimed time that touches these can begin.
    pub const fn possible_starts(self) -> Self {
        Self { first: self.first.saturating_sub(SPAN_DAYS_MAX), ..self }
    }

    /// Each day, in order.
    pub const fn each(self) -> RangeInclusive<u64> {
        self.first..=self.last
    }

    /// The days of both, and those between.
    pub fn including(self, other: Self) -> Self {
        Self { first: self.first.min(other.first), last: self.last.max(other.last) }
    }

    /// Whether both have a day in common.
    pub const fn touches(self, other: Self) -> bool {
        self.first <= other.last && other.first <= self.last
    }
}

/// Any days, as ascending runs with gaps between them.
#[derive(Clone, Debug, Default)]
pub struct DaySet(Vec<Days>);

impl DaySet {
    pub(crate) fn runs(&self) -> impl Iterator<Item = Days> {
        self.0.iter().copied()
    }

    /// Adds some days, and joins the runs that they touch or adjoin.
    pub fn insert(&mut self, mut days: Days) {
        let start = self.0.partition_point(|run| run.last + 1 < days.first);
        let end = self.0.partition_point(|run| run.first <= days.last + 1);

        for run in self.0.drain(start..end) {
            days = days.including(run);
        }
        self.0.insert(start, days);
    }

    /// Whether it has any of some days.
    pub fn touches(&self, days: Days) -> bool {
        let earlier = self.0.partition_point(|run| run.last < days.first);
        self.0.get(earlier).is_some_and(|run| run.touches(days))
    }

    /// The runs of its days that `other` lacks.
    pub(crate) fn without(&self, other: &Self) -> Vec<Days> {
        let mut left = Vec::new();

        for run in self.runs() {
            let mut first = run.first;
            for gap in other.runs().filter(|gap| gap.touches(run)) {
                if first < gap.first {
                    left.push(Days { first, last: gap.first - 1 });
                }
                first = gap.last + 1;
            }

            if first <= run.last {
                left.push(Days { first, ..run });
            }
        }
        left
    }
}
