//! The machine's time, and times as RFC 3339 in UTC.

use std::time::{SystemTime, UNIX_EPOCH};

use chrono::{DateTime, SecondsFormat};
use muniment_core::UnixMillis;

/// This machine's time.
pub fn now() -> UnixMillis {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    UnixMillis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

/// Formats a time like "2026-11-23T18:51:09.123Z", or as milliseconds if it is after the year 262,142.
pub fn utc(time: UnixMillis) -> String {
    match i64::try_from(time.0).ok().and_then(DateTime::from_timestamp_millis) {
        // chrono puts a plus sign before years after 9999.
        Some(time) => time.to_rfc3339_opts(SecondsFormat::Millis, true).trim_start_matches('+').to_owned(),
        None => format!("{} ms after 1970", time.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_those_of_the_calendar() {
        for (unix_ms, text) in [
            (0, "1970-01-01T00:00:00.000Z"),
            (951_782_399_999, "2000-02-28T23:59:59.999Z"),
            (951_782_400_000, "2000-02-29T00:00:00.000Z"),
            (1_603_802_102_192, "2020-10-27T12:35:02.192Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
            (253_402_300_799_000, "9999-12-31T23:59:59.000Z"),
            (253_402_300_800_000, "10000-01-01T00:00:00.000Z"),
        ] {
            assert_eq!(utc(UnixMillis(unix_ms)), text);
        }
        assert!(!utc(UnixMillis(u64::MAX)).is_empty());
    }
}
