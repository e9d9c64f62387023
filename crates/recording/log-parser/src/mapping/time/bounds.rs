//! The starts and ends of licences and grants. They may be decades old, or in the future.

use chrono::{DateTime, Datelike as _, FixedOffset, NaiveTime};
use muniment_core::UnixMillis;
use muniment_core::v1::Time;
use serde_json::Value;

use super::{Precision, TimeRule};
use crate::error::RowFault;
use crate::fields::scalar_text;

const HOUR_MS: u64 = 60 * 60 * 1_000;
/// A day on which the clocks are put forward has 23 hours.
const DAY_MS_MIN: u64 = 23 * HOUR_MS;
const YEAR_MS: u64 = 365 * 24 * HOUR_MS;
/// Databases write a day of this year for "no end".
const LAST_YEAR: i32 = 9_999;
/// Databases and spreadsheets write earlier days for "unknown", such as 1900-01-01.
const FIRST_YEAR: i32 = 1_920;
/// What a start before 1970 is recorded as. No record has an earlier time, and 0 would mean "not set".
const EARLIEST: UnixMillis = UnixMillis(1);

impl TimeRule {
    /// Reads a date of issue. A register can list something before that day, and it then counts as issued now.
    pub(in crate::mapping) fn read_issue(&self, value: &Value, now: UnixMillis) -> Result<Time, RowFault> {
        let (from, time) = match self.read_any(value) {
            Err(RowFault::OutOfRange { .. }) if self.is_before_1970(value)? => return Ok(Time::at(EARLIEST)),
            read => read?,
        };

        if time.from_ms > now.0 {
            return self.read_start(value, now).map(|_| Time::at(now));
        }
        self.check_likely(from).map(|()| time)
    }

    /// The first millisecond of a period.
    pub(in crate::mapping) fn read_start(&self, value: &Value, now: UnixMillis) -> Result<u64, RowFault> {
        let from_ms = match self.read_bound(value) {
            Err(RowFault::OutOfRange { .. }) if self.is_before_1970(value)? => EARLIEST.0,
            read => read?.1.from_ms,
        };

        match from_ms.saturating_sub(now.0) {
            ahead_ms if ahead_ms > YEAR_MS && !self.unlikely => {
                Err(RowFault::InFuture { minutes: ahead_ms / 60_000 })
            }
            _ => Ok(from_ms),
        }
    }

    /// The first millisecond after a period, or 0 if it has no end. A day or a month counts to its end. A grant
    /// may end at any time of day but a local midnight.
    pub(in crate::mapping) fn read_end(&self, value: &Value, is_grant: bool) -> Result<u64, RowFault> {
        let text = scalar_text(value).ok_or(RowFault::UnknownEnd)?;
        if self.no_end.iter().any(|no_end| *no_end == text) {
            return Ok(0);
        }
        let is_last_year = || self.parse_text(&text).is_ok_and(|parsed| parsed.time.year() == LAST_YEAR);
        let is_doubtful = || !is_grant || self.is_local_midnight(text.trim());
        match self.read_bound(value) {
            Ok((LAST_YEAR, _)) => Ok(0),
            Err(RowFault::OutOfRange { .. }) if is_last_year() => Ok(0),
            Err(RowFault::NoTime) => Err(RowFault::UnknownEnd),
            Err(fault) => Err(fault),
            // Exports write the last valid day as `2026-12-31 00:00:00`, which as an instant is a day early.
            Ok((_, time))
                if self.precision.is_none() && time.until_ms < time.from_ms + DAY_MS_MIN && is_doubtful() =>
            {
                Err(RowFault::AmbiguousEnd)
            }
            // This is the instant 0, which in a record would mean "no end".
            Ok((_, Time { from_ms: 0, until_ms: 0 })) => Err(RowFault::EndsBeforeStart),
            Ok((_, time)) => Ok(time.until_ms.max(time.from_ms)),
        }
    }

    /// Whether a text has the time 00:00 and no offset.
    fn is_local_midnight(&self, text: &str) -> bool {
        let is_local = matches!(Self { zone: None, ..self.clone() }.parse_text(text), Err(RowFault::NoZone));
        is_local && self.parse_text(text).is_ok_and(|parsed| parsed.time.time() == NaiveTime::MIN)
    }

    /// Whether it reads days without saying where. A registry's days need not begin at midnight UTC.
    pub(in crate::mapping) const fn lacks_zone(&self) -> bool {
        self.zone.is_none() && matches!(self.precision, Some(Precision::Day | Precision::Month))
    }

    /// Returns a time with its year.
    fn read_bound(&self, value: &Value) -> Result<(i32, Time), RowFault> {
        let (from, time) = self.read_any(value)?;
        self.check_likely(from)?;
        Ok((from.year(), time))
    }

    /// Whether a value is a written date before 1970. Fails if that date is unlikely.
    fn is_before_1970(&self, value: &Value) -> Result<bool, RowFault> {
        let parsed = scalar_text(value).and_then(|text| self.parse_text(text.trim()).ok());
        match parsed {
            Some(parsed) if parsed.time.timestamp_millis() < 0 => {
                self.check_likely(parsed.time).map(|()| true)
            }
            _ => Ok(false),
        }
    }

    /// Rejects a placeholder, and a number in too small a unit, which gives a time in 1970.
    fn check_likely(&self, time: DateTime<FixedOffset>) -> Result<(), RowFault> {
        let year = time.year();
        let is_timestamp_zero = time.timestamp_millis().unsigned_abs() <= 24 * HOUR_MS;

        if self.unlikely {
            Ok(())
        } else if self.unit_ns.is_some() && year == 1970 {
            Err(RowFault::LongAgo { year })
        } else if is_timestamp_zero || year < FIRST_YEAR {
            Err(RowFault::UnlikelyDate { year })
        } else {
            Ok(())
        }
    }
}
