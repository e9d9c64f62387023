//! The calendar year that selects a key.

use std::fmt;

use crate::UnixMillis;

const DAY_MS: u64 = 86_400_000;

/// A year in UTC, from 1970 to 9999.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Year(u16);

impl Year {
    /// The year with this number, if a record can claim a time in it.
    #[must_use]
    pub const fn new(number: u16) -> Option<Self> {
        if matches!(number, 1970..=9999) { Some(Self(number)) } else { None }
    }

    /// The year of a time, unless that is after 9999.
    #[must_use]
    pub fn of(time: UnixMillis) -> Option<Self> {
        // No year has more than 366 days, so this is the year or an earlier one.
        let mut year = Self::new(u16::try_from(1970 + time.0 / (366 * DAY_MS)).ok()?)?;
        while year.end() <= time {
            year = year.next()?;
        }
        Some(year)
    }

    /// The bare number.
    #[must_use]
    pub const fn get(self) -> u16 {
        self.0
    }

    /// The following year.
    #[must_use]
    pub const fn next(self) -> Option<Self> {
        Self::new(self.0 + 1)
    }

    /// The year's first millisecond.
    #[must_use]
    pub fn start(self) -> UnixMillis {
        start_of(self.0)
    }

    /// The first millisecond after the year.
    #[must_use]
    pub fn end(self) -> UnixMillis {
        start_of(self.0 + 1)
    }
}

fn start_of(year: u16) -> UnixMillis {
    let days_until_end = |year: u64| 365 * year + year / 4 - year / 100 + year / 400;
    UnixMillis((days_until_end(u64::from(year) - 1) - days_until_end(1969)) * DAY_MS)
}

impl fmt::Display for Year {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
