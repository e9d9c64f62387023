//! Which days are working days.

mod days;

use std::collections::BTreeMap;
use std::fmt;

use chrono::{Datelike as _, NaiveDate};
use muniment_core::v1::CalendarAdopted;
use muniment_core::v1::record::Body;
use muniment_proto::header::Freshness;
use muniment_reader::governance::adopted_calendars;
use muniment_reader::{Ledger, Proof};
use serde::Serialize;

pub use self::days::Exceptions;
use self::days::{days_off, is_weekend, off_only_in};
use crate::RefusalKind::Conflict;
use crate::{Draft, Error, Result, Sharing};

/// The calendars in force. In a year without one, Monday to Friday are working days.
#[derive(Clone, Debug, Default)]
pub struct Calendar {
    years: BTreeMap<u32, CalendarAdopted>,
}

/// Which calendar applies to a year.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct YearBasis {
    /// The year.
    pub year: i32,
    /// The adopted version, or `None` for Monday to Friday.
    pub version: Option<u32>,
}

impl fmt::Display for YearBasis {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.version {
            Some(version) => write!(formatter, "{}: the adopted calendar, version {version}", self.year),
            None => write!(formatter, "{}: Monday to Friday, as no calendar is adopted", self.year),
        }
    }
}

impl Calendar {
    /// Which calendar applies to a year.
    #[must_use]
    pub fn basis(&self, year: i32) -> YearBasis {
        YearBasis { year, version: self.adopted(year).map(|adopted| adopted.version) }
    }

    /// How a year differs from Monday to Friday.
    #[must_use]
    pub fn exceptions(&self, year: i32) -> Exceptions {
        self.adopted(year).map(Exceptions::of).unwrap_or_default()
    }

    /// The days that a proposal changes in the version in force, for people. Empty if its year has none.
    #[must_use]
    pub fn changes(&self, proposed: &CalendarAdopted) -> Vec<String> {
        let Some(in_force) = self.years.get(&proposed.year) else { return Vec::new() };

        let describe = |change: &str, days: Vec<String>| {
            let version = in_force.version;
            (!days.is_empty())
                .then(|| format!("compared with version {version}, {change}: {}", days.join(", ")))
        };
        let lost = describe("no longer off", off_only_in(in_force, proposed));
        let gained = describe("newly off", off_only_in(proposed, in_force));

        lost.into_iter().chain(gained).collect()
    }

    /// The last of `count` working days after `start`, and the calendar of each year that was counted in.
    pub(crate) fn count_from(&self, start: NaiveDate, count: u8) -> (NaiveDate, Vec<YearBasis>) {
        let first = start.succ_opt().unwrap_or(start);
        let working_days = first.iter_days().filter(|day| self.is_working_day(*day));
        let last = working_days.take(count.into()).last().unwrap_or(start);

        (last, (first.year()..=last.year()).map(|year| self.basis(year)).collect())
    }

    fn is_working_day(&self, day: NaiveDate) -> bool {
        match self.adopted(day.year()) {
            Some(adopted) => !adopted.days_off.contains(&day.ordinal()),
            None => !is_weekend(day),
        }
    }

    fn adopted(&self, year: i32) -> Option<&CalendarAdopted> {
        self.years.get(&year.cast_unsigned())
    }
}

impl Sharing<'_> {
    /// Reads the calendars that a majority has adopted.
    pub async fn calendar(&self) -> Result<Calendar> {
        let proof = if self.freshness == Freshness::Linearizable { Proof::Quorum } else { Proof::List };
        let ledger = Ledger { client: self.client, freshness: self.freshness, proof };
        let roster = Box::pin(self.client.roster_with(self.freshness)).await?;

        match Box::pin(adopted_calendars(&ledger, &roster)).await {
            Err(muniment_reader::Error::NewerRules(..)) => {
                Err(Error::Unreadable("the ledger has newer rules: use a newer muniment".to_owned()))
            }
            years => Ok(Calendar { years: years? }),
        }
    }

    /// Drafts the proposal of a year's whole calendar.
    ///
    /// # Errors
    /// If a day is invalid, or the same calendar is in force.
    pub async fn propose_calendar(&self, year: i32, typed: &Exceptions) -> Result<Draft> {
        let days_off = days_off(year, typed)?;
        let calendar = self.calendar().await?;
        let in_force = calendar.adopted(year);

        if in_force.is_some_and(|adopted| adopted.days_off == days_off) {
            return Err(Conflict.because(format!("this calendar of {year} is in force already")));
        }

        let version = in_force.map_or(1, |adopted| adopted.version + 1);
        let proposal = CalendarAdopted { version, year: year.cast_unsigned(), days_off };
        let warnings = calendar.changes(&proposal).into();

        Ok(Draft { warnings, ..self.draft(Body::CalendarAdopted(proposal)) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A holiday from Thursday to Wednesday, and work on the Saturday after it.
    fn national_day() -> Calendar {
        let typed =
            Exceptions { holidays: vec!["10-01..10-07".to_owned()], working: vec!["10-10".to_owned()] };
        let adopted = CalendarAdopted { version: 2, year: 2026, days_off: days_off(2026, &typed).unwrap() };
        Calendar { years: [(2026, adopted)].into() }
    }

    #[test]
    fn due_dates_skip_a_holiday_week_and_count_a_working_saturday() {
        for (start, count, adopted, plain) in [
            ("2026-09-29", 1, "2026-09-30", "2026-09-30"),
            ("2026-09-30", 1, "2026-10-08", "2026-10-01"),
            ("2026-10-03", 1, "2026-10-08", "2026-10-05"),
            ("2026-10-09", 1, "2026-10-10", "2026-10-12"),
            ("2026-10-10", 1, "2026-10-12", "2026-10-12"),
            ("2026-09-30", 10, "2026-10-20", "2026-10-14"),
        ] {
            let due = |calendar: Calendar| calendar.count_from(start.parse().unwrap(), count).0.to_string();
            assert_eq!(
                [due(national_day()), due(Calendar::default())],
                [adopted, plain],
                "{count} after {start}"
            );
        }
    }

    #[test]
    fn each_year_that_is_counted_in_names_its_calendar() {
        let old = YearBasis { year: 2026, version: Some(2) };
        let new = YearBasis { year: 2027, version: None };

        for (start, count, due, years) in [
            ("2026-12-30", 1, "2026-12-31", vec![old]),
            ("2026-12-30", 3, "2027-01-04", vec![old, new]),
            ("2026-12-31", 1, "2027-01-01", vec![new]),
        ] {
            assert_eq!(
                national_day().count_from(start.parse().unwrap(), count),
                (due.parse().unwrap(), years)
            );
        }
    }
}
