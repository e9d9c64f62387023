//! When a reply is due.

use chrono::NaiveDate;
use muniment_core::UnixMillis;
use muniment_reader::words::local;

use crate::calendar::{Calendar, YearBasis};

/// The working days that a bureau has at least, whatever time another bureau states.
const NOTICE_DAYS: u8 = 1;

/// A deadline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Due {
    /// The last local day on which a reply is in time.
    pub day: NaiveDate,
    /// The exact time, if the other bureau has stated one that counts.
    pub time: Option<UnixMillis>,
    /// The calendar of each year in which days were counted.
    pub calendars: Vec<YearBasis>,
}

impl Due {
    /// An exact time. Midnight ends the day before.
    #[must_use]
    pub fn at(time: UnixMillis) -> Self {
        Self { day: local_day(UnixMillis(time.0.saturating_sub(1))), time: Some(time), calendars: Vec::new() }
    }

    /// Some working days after the day of acceptance.
    pub(super) fn counted(calendar: &Calendar, accepted_at: UnixMillis, working_days: u8) -> Self {
        let (day, calendars) = calendar.count_from(local_day(accepted_at), working_days);
        Self { day, time: None, calendars }
    }

    /// The time that a recall states, if any. The rules accept even a past one, so an early time is put off.
    pub(super) fn stated(calendar: &Calendar, accepted_at: UnixMillis, due_ms: u64) -> Option<Self> {
        // Midnight ends the day before.
        let day = local_day(UnixMillis(due_ms.checked_sub(1)?));
        let earliest = Self::counted(calendar, accepted_at, NOTICE_DAYS);

        Some(if day > earliest.day {
            Self { day, time: Some(UnixMillis(due_ms)), ..earliest }
        } else {
            earliest
        })
    }

    /// Whether a reply at this time is late.
    #[must_use]
    pub fn has_passed(&self, now: UnixMillis) -> bool {
        self.time.map_or_else(|| local_day(now) > self.day, |time| now >= time)
    }
}

pub(super) fn local_day(time: UnixMillis) -> NaiveDate {
    local(time).map_or(NaiveDate::MAX, |time| time.date_naive())
}

#[cfg(test)]
mod tests {
    use chrono::{Local, NaiveDateTime};

    use super::*;

    /// A local time in December 2026, whose 4th is a Friday.
    fn at(day_and_time: &str) -> UnixMillis {
        let time: NaiveDateTime = format!("2026-12-{day_and_time}").parse().unwrap();
        UnixMillis(time.and_local_timezone(Local).unwrap().timestamp_millis().cast_unsigned())
    }

    #[track_caller]
    fn assert_passes_at(due: &Due, time: &str) {
        assert!(!due.has_passed(UnixMillis(at(time).0 - 1)), "{due:?}");
        assert!(due.has_passed(at(time)), "{due:?}");
    }

    #[test]
    fn a_reply_is_in_time_until_local_midnight() {
        let due = |accepted: &str| Due::counted(&Calendar::default(), at(accepted), 1);

        assert_passes_at(&due("03T23:59:59"), "05T00:00:00");
        assert_passes_at(&due("04T00:00:00"), "08T00:00:00");
    }

    #[test]
    fn a_stated_time_leaves_at_least_one_working_day() {
        let due = |due_ms: u64| Due::stated(&Calendar::default(), at("04T12:00:00"), due_ms);

        for early in ["01T09:00:00", "04T12:00:01", "07T09:00:00"] {
            assert_passes_at(&due(at(early).0).unwrap(), "08T00:00:00");
        }
        assert_passes_at(&due(at("08T09:00:00").0).unwrap(), "08T09:00:00");
        assert_eq!(due(0), None);
    }
}
