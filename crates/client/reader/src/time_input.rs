//! Reads the times that people type, in options, cells and JSON.

mod zone;

use std::vec::IntoIter;

use chrono::{DateTime, Local, NaiveDate, NaiveDateTime, NaiveTime};
use muniment_core::UnixMillis;

pub use self::zone::check_known as check_zone;

/// The end of the year 9999. No record can have a later time.
const TIME_MAX_MS: u64 = 253_402_300_799_999;
const DAY_FORMATS: &[&str] = &["%Y-%m-%d", "%Y/%m/%d", "%Y.%m.%d", "%Y年%m月%d日"];
const LOCAL_FORMATS: &[&str] = &[
    "%Y-%m-%d %H:%M:%S",
    "%Y-%m-%dT%H:%M:%S",
    "%Y-%m-%d %H:%M",
    "%Y-%m-%dT%H:%M",
    "%Y/%m/%d %H:%M:%S",
    "%Y/%m/%d %H:%M",
];

/// Parses a period's start. An ambiguous local time means its first occurrence, so that nothing is left out.
pub fn first_time(text: &str) -> Result<UnixMillis, String> {
    time(text, Iterator::min)
}

/// Parses the end of a period. An ambiguous local time means its second occurrence.
pub fn last_time(text: &str) -> Result<UnixMillis, String> {
    time(text, Iterator::max)
}

/// Parses an instant: as a period's start, or in milliseconds since 1970.
pub fn instant(text: &str) -> Result<UnixMillis, String> {
    if text.parse::<u64>().is_ok() { exact_time(text) } else { first_time(text) }
}

/// Parses a deadline. A day means its last second.
pub fn deadline(text: &str) -> Result<UnixMillis, String> {
    let expected = || "expected a day or a time, such as 2027-01-15 or 2027-01-15T17:00:00+08:00".to_owned();
    match NaiveDate::parse_from_str(text, "%Y-%m-%d") {
        Ok(day) => last_time(&format!("{day} 23:59:59")),
        // A month would mean its start.
        Err(_) if text.contains(':') => last_time(text),
        Err(_) => Err(expected()),
    }
}

/// Parses the first day of a validity, or a time.
pub fn validity_start(text: &str) -> Result<UnixMillis, String> {
    match day(text)? {
        Some(first) => first_time(&first.to_string()),
        None => first_time(text.trim()),
    }
}

/// Parses the last day of a validity, or a time. Returns the exclusive end.
pub fn validity_end(text: &str) -> Result<UnixMillis, String> {
    match day(text)? {
        // Not the next day's midnight, which summer time can skip.
        Some(last) => Ok(UnixMillis((last_time(&format!("{last} 23:59:59"))?.0 + 1_000).min(TIME_MAX_MS))),
        None => last_time(text.trim()),
    }
}

/// Parses the time of a review. A day means its last moment.
pub fn review_time(text: &str) -> Result<UnixMillis, String> {
    match day(text) {
        Ok(Some(_)) => Ok(UnixMillis(validity_end(text)?.0 - 1)),
        Ok(None) | Err(_) => first_time(text),
    }
}

/// Parses a day, or gives `None` for a time. A month is refused, since it does not say which day is meant.
fn day(text: &str) -> Result<Option<NaiveDate>, String> {
    if text.contains(':') {
        return Ok(None);
    }

    let day = DAY_FORMATS.iter().find_map(|pattern| NaiveDate::parse_from_str(text.trim(), pattern).ok());
    day.map(Some)
        .ok_or_else(|| "expected a day or a time, such as 2027-12-31 or \"2027-12-31 17:00\"".to_owned())
}

/// Reads a record's time: milliseconds since 1970, or RFC 3339. It never depends on this machine's zone.
pub fn exact_time(text: &str) -> Result<UnixMillis, String> {
    let Ok(number) = text.parse::<u64>() else {
        let found = zoned(text).and_then(|ms| u64::try_from(ms).ok()).map(UnixMillis);
        let expected =
            "expected milliseconds since 1970, or a time with its offset, such as 2026-12-16T09:30:00+08:00";
        return found.ok_or_else(|| expected.to_owned());
    };
    // As milliseconds, these are in the first years after 1970, or over 30,000 years ahead.
    let unit = match number {
        19_000_000..30_000_000 => "a date",
        100_000_000..10_000_000_000 => "seconds",
        1_000_000_000_000_000..4_000_000_000_000_000 => "microseconds",
        1_000_000_000_000_000_000..4_000_000_000_000_000_000 => "nanoseconds",
        _ => return Ok(UnixMillis(number)),
    };
    Err(format!(
        "{number} looks like {unit}; give milliseconds since 1970, or a time such as 2026-12-16T09:30:00+08:00"
    ))
}

fn zoned(text: &str) -> Option<i64> {
    let patterns = ["%Y-%m-%dT%H:%M%:z", "%Y-%m-%d %H:%M%:z", "%Y-%m-%d %H:%M:%S%:z"];
    let other = || patterns.iter().find_map(|pattern| DateTime::parse_from_str(text, pattern).ok());
    DateTime::parse_from_rfc3339(text).ok().or_else(other).map(|time| time.timestamp_millis())
}

/// Parses a time. `choose` resolves a local time that occurs twice. A day or a month means its start.
fn time(text: &str, choose: fn(IntoIter<i64>) -> Option<i64>) -> Result<UnixMillis, String> {
    let time = zoned(text);
    if time.is_none() {
        zone::check_known()?;
    }

    let local = || {
        let day =
            |text: &str| Some(NaiveDate::parse_from_str(text, "%Y-%m-%d").ok()?.and_time(NaiveTime::MIN));
        let time = LOCAL_FORMATS.iter().find_map(|pattern| NaiveDateTime::parse_from_str(text, pattern).ok());
        let local =
            time.or_else(|| day(text)).or_else(|| day(&format!("{text}-01")))?.and_local_timezone(Local);
        let both =
            [local.earliest(), local.latest()].into_iter().flatten().map(|time| time.timestamp_millis());
        choose(both.collect::<Vec<i64>>().into_iter())
    };

    let found = time.or_else(local).and_then(|ms| u64::try_from(ms).ok()).map(UnixMillis);
    found.ok_or_else(|| {
        "expected a time such as 2026-12, 2026-12-16, \"2026-12-16 09:30\" or 2026-12-16T09:30:00+08:00"
            .to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_with_their_zone_or_in_local_time() {
        let at = UnixMillis(1_797_384_600_000);
        for text in [
            "2026-12-16T01:30:00Z",
            "2026-12-16T09:30:00+08:00",
            "2026-12-16 09:30+08:00",
            "2026-12-16T09:30+08:00",
        ] {
            assert_eq!((first_time(text), exact_time(text)), (Ok(at), Ok(at)), "{text}");
        }
        let here = DateTime::from_timestamp(1_797_384_600, 0).unwrap().with_timezone(&Local);
        for pattern in ["%Y-%m-%d %H:%M:%S", "%Y-%m-%dT%H:%M"] {
            assert_eq!(last_time(&here.format(pattern).to_string()), Ok(at), "{pattern}");
        }
        assert_eq!(first_time("2020-10").unwrap(), first_time("2020-10-01 00:00").unwrap());
        for text in ["", "yesterday", "16.12.2026", "2026-13-01", "2026-13", "1969-01-01T00:00:00Z"] {
            assert!(first_time(text).is_err() && exact_time(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_validity_includes_its_last_day_in_every_spelling() {
        for last in NaiveDate::from_ymd_opt(2027, 12, 1).unwrap().iter_days().take(400) {
            let next = validity_start(&last.succ_opt().unwrap().to_string()).unwrap();

            for pattern in ["%Y-%m-%d", " %Y/%-m/%-d ", "%Y.%-m.%-d", "%Y年%-m月%-d日"] {
                assert_eq!(validity_end(&last.format(pattern).to_string()), Ok(next), "{last} as {pattern}");
            }
        }
        for text in ["", "2027-12", "27-12-31", "31.12.2027", "2027-02-29"] {
            assert!(validity_start(text).is_err() && validity_end(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_number_in_another_unit_is_refused_with_that_unit() {
        for (zeros, unit) in [("", " seconds"), ("000000", " microseconds"), ("000000000", " nanoseconds")] {
            assert!(exact_time(&format!("1798265658{zeros}")).unwrap_err().contains(unit), "{unit}");
        }
        assert!(exact_time("20261226").unwrap_err().contains("a date"));
        for number in [0, 1, 1_798_265_658_000, 253_402_300_799_999, u64::MAX] {
            assert_eq!(exact_time(&number.to_string()), Ok(UnixMillis(number)));
        }
    }
}
