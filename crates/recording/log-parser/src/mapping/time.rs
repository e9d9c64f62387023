//! Parses the times in logs: numbers with a unit, and formatted text.

mod bounds;
mod zone;

use std::fmt::Write as _;
use std::sync::LazyLock;

use chrono::format::{Fixed, Item, Numeric, Parsed, StrftimeItems, parse};
use chrono::{
    DateTime, Datelike as _, Days, FixedOffset, MappedLocalTime, Months, NaiveDate, NaiveDateTime, NaiveTime,
    TimeDelta, Timelike as _, Utc,
};
use muniment_core::UnixMillis;
use muniment_core::v1::Time;
use serde_json::Value;

pub(super) use self::zone::Zone;
use crate::error::RowFault;
use crate::event::is_rounded;
use crate::fields::scalar_text;

/// 2000-01-01. An earlier time usually means a wrong unit.
const LIKELY_FROM_MS: i64 = 946_684_800_000;
/// How far a log's clock may be ahead of the importer's.
pub(crate) const AHEAD_MS: u64 = 10 * 60 * 1000;
/// Patterns with a zone, besides RFC 3339: with a space before the zone, as web servers write them, without
/// seconds (ISO 8601), and without the offset's minutes, as PostgreSQL writes them.
const ZONED: &[&str] = &[
    "%Y-%m-%d %H:%M:%S%.f %#z",
    "%Y-%m-%dT%H:%M:%S%.f%#z",
    "%d/%b/%Y:%H:%M:%S %z",
    "%Y-%m-%dT%H:%M%#z",
    "%Y-%m-%d %H:%M %#z",
];
/// `ZONED`, parsed once, because parsing a pattern takes longer than parsing a time with it.
static ZONED_ITEMS: LazyLock<Vec<(Vec<Item<'static>>, Precision)>> =
    LazyLock::new(|| ZONED.iter().map(|pattern| items(pattern)).collect());
/// Patterns without a zone.
const LOCAL: &[&str] = &[
    "%Y-%m-%d %H:%M:%S%.f",
    "%Y-%m-%dT%H:%M:%S%.f",
    "%Y/%m/%d %H:%M:%S%.f",
    "%Y-%m-%d %H:%M",
    "%Y-%m-%dT%H:%M",
    "%Y/%m/%d %H:%M",
];
/// Patterns with only a date.
const DATES: &[&str] = &["%Y-%m-%d", "%Y/%m/%d", "%Y.%m.%d", "%Y年%m月%d日"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Precision {
    Millisecond,
    Second,
    Minute,
    Day,
    Month,
}

struct ParsedTime {
    time: DateTime<FixedOffset>,
    precision: Precision,
    /// How much later the time may be, if it occurred twice because the clocks were put back.
    or_later: TimeDelta,
}

#[derive(Clone, Debug, Default)]
pub(super) struct TimeRule {
    /// The unit of numeric times, in nanoseconds.
    pub(super) unit_ns: Option<u64>,
    /// The format of text times, if it is not a built-in one.
    pub(super) pattern: Option<String>,
    /// The precision of times. If `None`, it is the precision that they are written with.
    pub(super) precision: Option<Precision>,
    /// The zone of days, months, and times without a zone.
    pub(super) zone: Option<Zone>,
    /// Whether implausible times are accepted.
    pub(super) unlikely: bool,
    /// The values that mean that a period has no end.
    pub(super) no_end: Vec<String>,
}

fn precision(pattern: &str) -> Precision {
    let has_seconds = |item| {
        let numeric = matches!(item, Item::Numeric(Numeric::Second | Numeric::Timestamp, _));
        numeric || matches!(item, Item::Fixed(Fixed::RFC2822 | Fixed::RFC3339))
    };
    if StrftimeItems::new(pattern).any(has_seconds) { Precision::Millisecond } else { Precision::Minute }
}

/// Returns a pattern's items and the precision of its times.
fn items(pattern: &str) -> (Vec<Item<'_>>, Precision) {
    (StrftimeItems::new(pattern).collect(), precision(pattern))
}

impl TimeRule {
    /// If the pattern cannot parse times, returns what a valid one needs, for the error message. A pattern
    /// with an incomplete time of day is invalid too, because it would turn each time into a whole day.
    pub(super) fn pattern_fault(&self) -> Option<&'static str> {
        let pattern = self.pattern.as_deref()?;
        let has = |is_wanted: fn(&Item<'_>) -> bool| StrftimeItems::new(pattern).any(|item| is_wanted(&item));
        if has(|item| *item == Item::Error) {
            return Some("a pattern such as \"%d.%m.%Y %H:%M:%S\"");
        }

        let is_time_of_day = |item: &Item<'_>| {
            use Numeric::{Hour, Hour12, Minute, Nanosecond, Second};
            matches!(
                item,
                Item::Numeric(Hour | Hour12 | Minute | Second | Nanosecond, _)
                    | Item::Fixed(Fixed::LowerAmPm | Fixed::UpperAmPm)
            )
        };

        // Replace offset specifiers by ones that can be both formatted and parsed.
        let offsets = [("%#z", "%z"), ("%:::z", "%:z"), ("%::z", "%:z")];
        let writable = offsets.iter().fold(pattern.to_owned(), |text, (from, to)| text.replace(from, to));
        let mut written = String::new();
        write!(written, "{}", DateTime::from_timestamp_millis(LIKELY_FROM_MS)?.format(&writable)).ok()?;

        let has_zone =
            matches!(self.zone, Some(Zone::Named(_))) || DateTime::parse_from_str(&written, pattern).is_ok();
        if has(|item| *item == Item::Fixed(Fixed::TimezoneName)) && !has_zone {
            return Some(
                "a pattern without %Z, because zone abbreviations are ambiguous, unless `offset` names the \
                 zone, such as \"Europe/Tallinn\"",
            );
        }

        let is_day_or_month = matches!(self.precision, Some(Precision::Day | Precision::Month));
        match (Self { zone: Some(Zone::utc()), ..self.clone() }).parse_text(&written) {
            Ok(ParsedTime { precision: Precision::Day, .. }) if has(is_time_of_day) && !is_day_or_month => {
                Some("a pattern with the hour (%H, or %I and %p) and the minute (%M)")
            }
            Ok(_) => None,
            Err(_) => Some("a pattern with year, month and day, such as \"%Y-%m-%d\""),
        }
    }

    pub(super) fn read(&self, value: &Value, now: UnixMillis) -> Result<Time, RowFault> {
        let (from, time) = self.read_any(value)?;
        if !self.unlikely {
            check_plausible(from, now)?;
        }
        Ok(time)
    }

    /// Reads a time, however implausible. Also returns its start as a date.
    fn read_any(&self, value: &Value) -> Result<(DateTime<FixedOffset>, Time), RowFault> {
        let text = scalar_text(value).ok_or(RowFault::NoTime)?;
        // ISO 8601 lets a fraction begin with a comma, and many programs' logs do.
        let text = if self.pattern.is_none() { text.replace(',', ".") } else { text.into_owned() };
        let text = text.trim();
        if self.pattern.is_none() && is_rounded_time(text) {
            return Err(RowFault::RoundedTime);
        }

        let number = if self.pattern.is_none() { decimal(text) } else { None };
        let (ms, precision, or_later) = match number {
            Some(number) => {
                self.check_not_date(text)?;
                let unit_ns = self.unit_ns.ok_or(RowFault::NoUnit)?;
                (milliseconds(number, unit_ns), Precision::Millisecond, TimeDelta::zero())
            }
            None => {
                let ParsedTime { time, precision, or_later } = self.parse_text(text)?;
                (Some(time.timestamp_millis()), precision, or_later)
            }
        };

        let precision = self.precision.unwrap_or(precision);
        let utc = Zone::utc();
        let zone = self.zone.as_ref().unwrap_or(&utc);
        let expected = match number {
            Some(_) => "a time from 1970 to the year 9999; check `unit` in the mapping",
            None => "a time from 1970 to the year 9999; correct it, or check `pattern` in the mapping",
        };
        let (from, until) = ms
            .and_then(DateTime::from_timestamp_millis)
            // Near the limits of chrono's range, the local time would overflow.
            .filter(|time| (1970..=10_000).contains(&time.year()))
            .and_then(|time| {
                let (from, _) = precision.span(time, zone)?;
                let (_, until) = precision.span(time.checked_add_signed(or_later)?, zone)?;
                Some((from, until))
            })
            .filter(|(from, until)| from.timestamp_millis() >= 0 && until.year() < 10_000)
            .ok_or(RowFault::OutOfRange { expected })?;

        let at = |time: DateTime<FixedOffset>| u64::try_from(time.timestamp_millis()).unwrap_or_default();
        let until_ms = match precision {
            Precision::Millisecond if or_later.is_zero() => 0,
            Precision::Millisecond => at(until) + 1,
            _ => at(until),
        };
        Ok((from, Time { from_ms: at(from), until_ms }))
    }

    /// Rejects a date such as 20240305. With a unit, a longer number may well be a timestamp.
    fn check_not_date(&self, number: &str) -> Result<(), RowFault> {
        let pattern = match (number.len(), self.unit_ns) {
            (8, Some(_)) if self.unlikely => return Ok(()),
            (8, _) => "%Y%m%d",
            (12, None) => "%Y%m%d%H%M",
            (14, None) => "%Y%m%d%H%M%S",
            _ => return Ok(()),
        };
        let is_date = NaiveDate::parse_from_str(number, pattern).is_ok();
        if is_date { Err(RowFault::DateInDigits { pattern }) } else { Ok(()) }
    }

    fn parse_text(&self, text: &str) -> Result<ParsedTime, RowFault> {
        let own = self.pattern.as_deref();
        let (local, dates) = match own.as_slice() {
            [] => (LOCAL, DATES),
            own => (own, own),
        };

        if let Some(time) = DateTime::parse_from_rfc3339(text).ok().filter(|_| own.is_none()) {
            return Ok(ParsedTime { time, precision: Precision::Millisecond, or_later: TimeDelta::zero() });
        }

        let with_zone = |(items, precision): &(Vec<Item<'_>>, Precision)| {
            let mut parsed = Parsed::new();
            parse(&mut parsed, text, items.iter()).ok()?;
            Some(ParsedTime {
                time: parsed.to_datetime().ok()?,
                precision: *precision,
                or_later: TimeDelta::zero(),
            })
        };
        if let Some(zoned) =
            own.map_or_else(|| ZONED_ITEMS.iter().find_map(with_zone), |own| with_zone(&items(own)))
        {
            return Ok(zoned);
        }

        let local = local.iter().find_map(|pattern| {
            Some((NaiveDateTime::parse_from_str(text, pattern).ok()?, precision(pattern)))
        });
        let day = |pattern: &&str| NaiveDate::parse_from_str(text, pattern).ok();
        let month = || NaiveDate::parse_from_str(&format!("{text}-01"), "%Y-%m-%d").ok();
        let (time, precision) = local
            .or_else(|| Some((dates.iter().find_map(day)?.and_time(NaiveTime::MIN), Precision::Day)))
            .or_else(|| Some((month()?.and_time(NaiveTime::MIN), Precision::Month)))
            .ok_or(RowFault::NoTime)?;

        let is_day = matches!(precision, Precision::Day | Precision::Month);
        let zone = self.zone.as_ref().ok_or(RowFault::NoZone)?;
        match zone.local(time) {
            MappedLocalTime::Single(time) => Ok(ParsedTime { time, precision, or_later: TimeDelta::zero() }),
            MappedLocalTime::Ambiguous(time, later) => {
                let or_later = if is_day { TimeDelta::zero() } else { later - time };
                Ok(ParsedTime { time, precision, or_later })
            }
            // In some zones, the first day of daylight saving time begins at 01:00.
            MappedLocalTime::None if is_day => {
                let noon = zone.local(time + TimeDelta::hours(12)).earliest();
                Ok(ParsedTime { time: noon.ok_or(RowFault::NoTime)?, precision, or_later: TimeDelta::zero() })
            }
            MappedLocalTime::None => Err(RowFault::SkippedTime),
        }
    }
}

/// Rejects a time that is probably a mistake, because a record is permanent.
fn check_plausible(time: DateTime<FixedOffset>, now: UnixMillis) -> Result<(), RowFault> {
    let ms = time.timestamp_millis();
    if ms < LIKELY_FROM_MS {
        return Err(RowFault::LongAgo { year: time.to_utc().year() });
    }
    let ahead_ms = u64::try_from(ms).unwrap_or_default().saturating_sub(now.0);
    if ahead_ms > AHEAD_MS {
        return Err(RowFault::InFuture { minutes: ahead_ms / 60_000 });
    }
    Ok(())
}

impl Precision {
    /// Returns the bounds of the second, minute, day or month that contains an instant in a zone.
    fn span(
        self,
        time: DateTime<Utc>,
        zone: &Zone,
    ) -> Option<(DateTime<FixedOffset>, DateTime<FixedOffset>)> {
        let time = zone.at(time)?;
        let local = time.naive_local();
        let midnight = local.date().and_time(NaiveTime::MIN);

        let (from, until) = match self {
            Self::Millisecond => return Some((time, time)),
            Self::Second => {
                let from = local.with_nanosecond(0)?;
                (from, from.checked_add_signed(TimeDelta::seconds(1))?)
            }
            Self::Minute => {
                let from = local.with_nanosecond(0)?.with_second(0)?;
                (from, from.checked_add_signed(TimeDelta::minutes(1))?)
            }
            Self::Day => (midnight, midnight.checked_add_days(Days::new(1))?),
            Self::Month => {
                let from = midnight.with_day(1)?;
                (from, from.checked_add_months(Months::new(1))?)
            }
        };

        let is_day_or_month = matches!(self, Self::Day | Self::Month);
        let at = |local: NaiveDateTime| match zone.local(local) {
            MappedLocalTime::Single(time) | MappedLocalTime::Ambiguous(time, _) if is_day_or_month => {
                Some(time)
            }
            // If midnight is skipped, the day begins with daylight saving time.
            MappedLocalTime::None if is_day_or_month => {
                let before = zone.local(local - TimeDelta::hours(3)).latest()?;
                local.and_local_timezone(*before.offset()).single()
            }
            // A span shorter than an hour has one offset.
            _ => local.and_local_timezone(*time.offset()).single(),
        };

        Some((at(from)?, at(until)?))
    }
}

/// Whether a spreadsheet rounded a number to six digits, as in `1.79738E+12`, so that it may be hours off.
fn is_rounded_time(text: &str) -> bool {
    let digits = text.split(['E', 'e']).next().unwrap_or_default();
    // Java writes all digits, and no plus sign.
    text.contains("E+") && is_rounded(text) && digits.bytes().filter(u8::is_ascii_digit).count() <= 6
}

/// Parses a decimal number into its whole part and billionths. Returns `None` if the text is not a number.
fn decimal(text: &str) -> Option<(i128, i128)> {
    if text.contains(['e', 'E']) {
        // An exponent, as some programs write large numbers.
        return decimal(&text.parse::<f64>().ok()?.to_string());
    }

    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let is_number = |digits: &str| !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    let digits = whole.strip_prefix('-').unwrap_or(whole);
    if !is_number(digits) || !is_number(fraction) || digits.len() > 30 {
        return None;
    }

    let billionths = fraction.bytes().chain(std::iter::repeat(b'0')).take(9);
    let billionths = billionths.fold(0, |sum, digit| 10 * sum + i128::from(digit - b'0'));
    Some((whole.parse().ok()?, billionths))
}

/// Converts a number in units of `unit_ns` nanoseconds to milliseconds.
fn milliseconds((whole, billionths): (i128, i128), unit_ns: u64) -> Option<i64> {
    let unit_ns = i128::from(unit_ns);
    let ns = whole.checked_mul(unit_ns)? + billionths * unit_ns / 1_000_000_000;
    i64::try_from(ns.div_euclid(1_000_000)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_time_that_chrono_has_is_out_of_range_in_a_zone_ahead_of_utc() {
        let zone = FixedOffset::east_opt(8 * 3_600).map(Zone::Offset);
        let rule = TimeRule { unit_ns: Some(1_000_000), zone, ..TimeRule::default() };
        let last = Value::from(DateTime::<Utc>::MAX_UTC.timestamp_millis());

        assert!(matches!(rule.read(&last, UnixMillis(0)), Err(RowFault::OutOfRange { .. })));
    }
}
