//! Times as logs write them: numbers with a unit, and words.

use std::fmt::Write as _;
use std::sync::LazyLock;

use chrono::format::{Fixed, Item, Numeric, Parsed, StrftimeItems, parse};
use chrono::{
    DateTime, Datelike as _, Days, FixedOffset, MappedLocalTime, Months, NaiveDate, NaiveDateTime, NaiveTime,
    TimeDelta, TimeZone as _, Timelike as _, Utc,
};
use chrono_tz::Tz;
use muniment_core::UnixMillis;
use muniment_core::v1::Time;
use serde_json::Value;

use crate::error::RowFault;
use crate::event::is_rounded;
use crate::fields::plain;

/// 2000-01-01: a time before it is more often a wrong unit than a time.
const LIKELY_FROM_MS: i64 = 946_684_800_000;
/// How far a log's clock may be ahead of the importer's.
const AHEAD_MS: u64 = 10 * 60 * 1000;
/// Times with their zone, besides RFC 3339: with a space before it, as web servers write them, without seconds (ISO 8601), and without a zone's
/// minutes, as PostgreSQL writes them.
const ZONED: &[&str] = &[
    "%Y-%m-%d %H:%M:%S%.f %#z",
    "%Y-%m-%dT%H:%M:%S%.f%#z",
    "%d/%b/%Y:%H:%M:%S %z",
    "%Y-%m-%dT%H:%M%#z",
    "%Y-%m-%d %H:%M %#z",
];
/// The same patterns, read once: that takes longer than to read a time by them.
static ZONED_ITEMS: LazyLock<Vec<(Vec<Item<'static>>, Precision)>> =
    LazyLock::new(|| ZONED.iter().map(|pattern| items(pattern)).collect());
/// Times without.
const LOCAL: &[&str] = &[
    "%Y-%m-%d %H:%M:%S%.f",
    "%Y-%m-%dT%H:%M:%S%.f",
    "%Y/%m/%d %H:%M:%S%.f",
    "%Y-%m-%d %H:%M",
    "%Y-%m-%dT%H:%M",
    "%Y/%m/%d %H:%M",
];
/// Days.
const DATES: &[&str] = &["%Y-%m-%d", "%Y/%m/%d"];

/// How exactly a log knows when something happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Precision {
    Millisecond,
    Second,
    Minute,
    Day,
    Month,
}

/// Whose clocks local times are of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Zone {
    /// They always differ from UTC by as much.
    Offset(FixedOffset),
    /// They were changed when the IANA database says, as for summer.
    Named(Tz),
}

impl Zone {
    /// When these clocks showed a time: once, twice, or never.
    fn local(self, time: NaiveDateTime) -> MappedLocalTime<DateTime<FixedOffset>> {
        match self {
            Self::Offset(offset) => offset.from_local_datetime(&time),
            Self::Named(zone) => zone.from_local_datetime(&time).map(|time| time.fixed_offset()),
        }
    }

    /// What they showed at an instant.
    fn at(self, time: DateTime<Utc>) -> DateTime<FixedOffset> {
        match self {
            Self::Offset(offset) => time.with_timezone(&offset),
            Self::Named(zone) => time.with_timezone(&zone).fixed_offset(),
        }
    }
}

/// A time as words say it.
struct Told {
    time: DateTime<FixedOffset>,
    precision: Precision,
    /// How much later it was, perhaps: the clocks showed it twice when they were put back.
    or_later: TimeDelta,
}

/// How a mapping reads times.
#[derive(Clone, Debug, Default)]
pub(super) struct TimeRule {
    /// Nanoseconds of what a number counts.
    pub(super) unit_ns: Option<u64>,
    /// How words are written, if not in a way that is known.
    pub(super) pattern: Option<String>,
    /// How exact a time is; none = as exact as it is written.
    pub(super) precision: Option<Precision>,
    /// Whose clocks days and months are of, and times without a zone.
    pub(super) zone: Option<Zone>,
    /// Whether unlikely times are meant.
    pub(super) unlikely: bool,
}

/// How exact a time is that this pattern reads.
fn precision(pattern: &str) -> Precision {
    let has_seconds = |item| {
        let numeric = matches!(item, Item::Numeric(Numeric::Second | Numeric::Timestamp, _));
        numeric || matches!(item, Item::Fixed(Fixed::RFC2822 | Fixed::RFC3339))
    };
    if StrftimeItems::new(pattern).any(has_seconds) { Precision::Millisecond } else { Precision::Minute }
}

/// The parts of a pattern, and how exact a time is that it reads.
fn items(pattern: &str) -> (Vec<Item<'_>>, Precision) {
    (StrftimeItems::new(pattern).collect(), precision(pattern))
}

impl TimeRule {
    /// What the pattern must be instead, if times can't be read by it. One that lacks a part of the time of day would make each time a whole day.
    pub(super) fn fault_of_pattern(&self) -> Option<&'static str> {
        let pattern = self.pattern.as_deref()?;
        let has = |is_wanted: fn(&Item<'_>) -> bool| StrftimeItems::new(pattern).any(|item| is_wanted(&item));
        if has(|item| *item == Item::Error) {
            return Some("a pattern such as \"%d.%m.%Y %H:%M:%S\"");
        }
        let is_of_day = |item: &Item<'_>| {
            use Numeric::{Hour, Hour12, Minute, Nanosecond, Second};
            matches!(
                item,
                Item::Numeric(Hour | Hour12 | Minute | Second | Nanosecond, _)
                    | Item::Fixed(Fixed::LowerAmPm | Fixed::UpperAmPm)
            )
        };
        // Offsets as they can be written and read.
        let offsets = [("%#z", "%z"), ("%:::z", "%:z"), ("%::z", "%:z")];
        let writable = offsets.iter().fold(pattern.to_owned(), |text, (from, to)| text.replace(from, to));
        let mut written = String::new();
        write!(written, "{}", DateTime::from_timestamp_millis(LIKELY_FROM_MS)?.format(&writable)).ok()?;
        let says_zone =
            matches!(self.zone, Some(Zone::Named(_))) || DateTime::parse_from_str(&written, pattern).is_ok();
        if has(|item| *item == Item::Fixed(Fixed::TimezoneName)) && !says_zone {
            return Some(
                "a pattern without %Z, because zone abbreviations are ambiguous, unless `offset` names the \
                 zone, such as \"Europe/Tallinn\"",
            );
        }
        let is_of_days = matches!(self.precision, Some(Precision::Day | Precision::Month));
        match (Self { zone: Some(Zone::Named(Tz::UTC)), ..self.clone() }).words(&written) {
            Ok(Told { precision: Precision::Day, .. }) if has(is_of_day) && !is_of_days => {
                Some("a pattern with the hour (%H, or %I and %p) and the minute (%M)")
            }
            Ok(_) => None,
            Err(_) => Some("a pattern with year, month and day, such as \"%Y-%m-%d\""),
        }
    }

    /// The time of a value.
    pub(super) fn read(&self, value: &Value, now: UnixMillis) -> Result<Time, RowFault> {
        let text = plain(value).ok_or(RowFault::NoTime)?;
        // ISO 8601 lets a fraction begin with a comma, and many programs' logs do.
        let text = if self.pattern.is_none() { text.replace(',', ".") } else { text.into_owned() };
        let text = text.trim();
        if self.pattern.is_none() && is_cut(text) {
            return Err(RowFault::CutTime);
        }
        let number = if self.pattern.is_none() { decimal(text) } else { None };
        let (ms, precision, or_later) = match number {
            Some(number) => {
                let unit_ns = self.unit_ns.ok_or(RowFault::NoUnit)?;
                (milliseconds(number, unit_ns), Precision::Millisecond, TimeDelta::zero())
            }
            None => {
                let Told { time, precision, or_later } = self.words(text)?;
                (Some(time.timestamp_millis()), precision, or_later)
            }
        };
        let precision = self.precision.unwrap_or(precision);
        let zone = self.zone.unwrap_or(Zone::Named(Tz::UTC));
        let expected = "a time from 1970 to the year 9999; check `unit` in the mapping";
        let (from, until) = ms
            .and_then(DateTime::from_timestamp_millis)
            .and_then(|time| {
                let (from, _) = precision.span(time, zone)?;
                let (_, until) = precision.span(time.checked_add_signed(or_later)?, zone)?;
                Some((from, until))
            })
            .filter(|(from, until)| from.timestamp_millis() >= 0 && until.year() < 10_000)
            .ok_or(RowFault::OutOfRange { expected })?;
        if !self.unlikely {
            likely(from, now)?;
        }
        let at = |time: DateTime<FixedOffset>| u64::try_from(time.timestamp_millis()).unwrap_or_default();
        let until_ms = match precision {
            Precision::Millisecond if or_later.is_zero() => 0,
            Precision::Millisecond => at(until) + 1,
            _ => at(until),
        };
        Ok(Time { from_ms: at(from), until_ms })
    }

    fn words(&self, text: &str) -> Result<Told, RowFault> {
        let own = self.pattern.as_deref();
        let (local, dates) = match own.as_slice() {
            [] => (LOCAL, DATES),
            own => (own, own),
        };
        if let Some(time) = DateTime::parse_from_rfc3339(text).ok().filter(|_| own.is_none()) {
            return Ok(Told { time, precision: Precision::Millisecond, or_later: TimeDelta::zero() });
        }
        let with_zone = |(items, precision): &(Vec<Item<'_>>, Precision)| {
            let mut parsed = Parsed::new();
            parse(&mut parsed, text, items.iter()).ok()?;
            Some(Told {
                time: parsed.to_datetime().ok()?,
                precision: *precision,
                or_later: TimeDelta::zero(),
            })
        };
        if let Some(told) =
            own.map_or_else(|| ZONED_ITEMS.iter().find_map(with_zone), |own| with_zone(&items(own)))
        {
            return Ok(told);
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
        match self.zone.ok_or(RowFault::NoZone)?.local(time) {
            MappedLocalTime::Single(time) => Ok(Told { time, precision, or_later: TimeDelta::zero() }),
            MappedLocalTime::Ambiguous(time, later) => {
                let or_later = if is_day { TimeDelta::zero() } else { later - time };
                Ok(Told { time, precision, or_later })
            }
            // In some zones days begin at one o'clock when summer does.
            MappedLocalTime::None if is_day => {
                let noon = self.zone.and_then(|zone| zone.local(time + TimeDelta::hours(12)).earliest());
                Ok(Told { time: noon.ok_or(RowFault::NoTime)?, precision, or_later: TimeDelta::zero() })
            }
            MappedLocalTime::None => Err(RowFault::SkippedTime),
        }
    }
}

/// Questions what is most often a mistake: what is in the ledger is there for ever.
fn likely(time: DateTime<FixedOffset>, now: UnixMillis) -> Result<(), RowFault> {
    let ms = time.timestamp_millis();
    if ms < LIKELY_FROM_MS {
        return Err(RowFault::LongAgo { year: time.to_utc().year() });
    }
    let ahead_ms = u64::try_from(ms).unwrap_or_default().saturating_sub(now.0);
    if ahead_ms > AHEAD_MS {
        return Err(RowFault::StillToCome { minutes: ahead_ms / 60_000 });
    }
    Ok(())
}

impl Precision {
    /// The second, minute, day or month in which an instant lies, by a zone's clocks.
    fn span(self, time: DateTime<Utc>, zone: Zone) -> Option<(DateTime<FixedOffset>, DateTime<FixedOffset>)> {
        let time = zone.at(time);
        let local = time.naive_local();
        let midnight = local.date().and_time(NaiveTime::MIN);
        let (from, until) = match self {
            Self::Millisecond => (local, local),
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
        let is_of_days = matches!(self, Self::Day | Self::Month);
        let at = |local: NaiveDateTime| match zone.local(local) {
            MappedLocalTime::Single(time) | MappedLocalTime::Ambiguous(time, _) if is_of_days => Some(time),
            // Where midnight is skipped, the day begins when summer does.
            MappedLocalTime::None if is_of_days => {
                let before = zone.local(local - TimeDelta::hours(3)).latest()?;
                local.and_local_timezone(*before.offset()).single()
            }
            // What is shorter than an hour has one offset.
            _ => local.and_local_timezone(*time.offset()).single(),
        };
        Some((at(from)?, at(until)?))
    }
}

/// Whether a spreadsheet kept the first six digits of a number only, as in `1.79738E+12`: they say which hours it was.
fn is_cut(text: &str) -> bool {
    let digits = text.split(['E', 'e']).next().unwrap_or_default();
    // Java writes no plus, and all digits.
    text.contains("E+") && is_rounded(text) && digits.bytes().filter(u8::is_ascii_digit).count() <= 6
}

/// A number with a fraction, as whole part and billionths; none where the text is no number.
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

/// Milliseconds since 1970 of a number that counts so many nanoseconds.
fn milliseconds((whole, billionths): (i128, i128), unit_ns: u64) -> Option<i64> {
    let unit_ns = i128::from(unit_ns);
    let ns = whole.checked_mul(unit_ns)? + billionths * unit_ns / 1_000_000_000;
    i64::try_from(ns.div_euclid(1_000_000)).ok()
}
