//! The time zone of a mapping. Named zones come from the IANA database that is compiled in, so that a row
//! has the same time on every machine.

use chrono::{DateTime, FixedOffset, MappedLocalTime, NaiveDateTime, Offset as _, TimeZone as _, Utc};
use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone, TimeZoneDatabase};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::mapping) enum Zone {
    Offset(FixedOffset),
    /// A zone of the IANA database, with its daylight saving changes.
    Named(TimeZone),
}

impl Zone {
    pub(super) fn utc() -> Self {
        Self::Offset(Utc.fix())
    }

    /// The zone of the IANA database that has this name.
    pub(in crate::mapping) fn named(name: &str) -> Option<Self> {
        let zone = TimeZoneDatabase::bundled().get(name).ok()?;
        (!zone.is_unknown()).then_some(Self::Named(zone))
    }

    /// Resolves a local time to one instant, two, or none.
    pub(super) fn local(&self, time: NaiveDateTime) -> MappedLocalTime<DateTime<FixedOffset>> {
        let zone = match self {
            Self::Offset(offset) => return offset.from_local_datetime(&time),
            Self::Named(zone) => zone,
        };

        let civil = Offset::UTC.to_datetime(timestamp(time.and_utc()));
        let with = |offset| fixed(offset)?.from_local_datetime(&time).single();
        let resolved = match zone.to_ambiguous_timestamp(civil).offset() {
            AmbiguousOffset::Unambiguous { offset } => with(offset).map(MappedLocalTime::Single),
            AmbiguousOffset::Fold { before, after } => {
                with(before).zip(with(after)).map(|(first, second)| MappedLocalTime::Ambiguous(first, second))
            }
            AmbiguousOffset::Gap { .. } => None,
        };
        resolved.unwrap_or(MappedLocalTime::None)
    }

    /// Converts an instant to local time.
    pub(super) fn at(&self, time: DateTime<Utc>) -> Option<DateTime<FixedOffset>> {
        let offset = match self {
            Self::Offset(offset) => *offset,
            Self::Named(zone) => fixed(zone.to_offset(timestamp(time)))?,
        };
        Some(time.with_timezone(&offset))
    }
}

/// The nearest instant that jiff has. Its range ends before 9999-12-31, which databases write for "no end".
fn timestamp(time: DateTime<Utc>) -> Timestamp {
    let nearest = if time.timestamp() < 0 { Timestamp::MIN } else { Timestamp::MAX };
    Timestamp::from_second(time.timestamp()).unwrap_or(nearest)
}

const fn fixed(offset: Offset) -> Option<FixedOffset> {
    FixedOffset::east_opt(offset.seconds())
}

#[cfg(test)]
mod tests {
    use chrono::NaiveDate;

    use super::*;

    #[test]
    fn the_last_day_of_the_year_9999_has_its_zone_s_offset() {
        let zone = Zone::named("Asia/Shanghai").unwrap();
        let last = NaiveDate::from_ymd_opt(9999, 12, 31).unwrap().and_hms_opt(23, 59, 59).unwrap();

        let time = zone.local(last).single().unwrap();

        assert_eq!(time.to_rfc3339(), "9999-12-31T23:59:59+08:00");
        assert_eq!(zone.at(time.to_utc()).unwrap().naive_local(), last);
    }

    #[test]
    fn a_name_without_rules_is_no_zone() {
        assert_eq!(Zone::named("Etc/Unknown"), None);
        assert_eq!(Zone::named("Asia/Hefei"), None);
    }
}
