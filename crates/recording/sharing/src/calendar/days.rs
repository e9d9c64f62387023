//! Converts between a holiday notice's days and a record's list of all days off.

use std::collections::BTreeSet;

use chrono::{Datelike as _, NaiveDate, Weekday};
use muniment_core::v1::CalendarAdopted;
use serde::Serialize;

use crate::RefusalKind::Invalid;
use crate::Result;

/// How a year differs from Monday to Friday.
///
/// Each text is a day such as `2027-10-09`, or a range such as `2027-10-01..2027-10-07`. Typed days may leave out
/// the year, and one text may list several with commas.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Exceptions {
    /// The holidays, with the free weekends that they touch.
    pub holidays: Vec<String>,
    /// The Saturdays and Sundays that are working days.
    pub working: Vec<String>,
}

impl Exceptions {
    /// The exceptions in a proposed or adopted calendar.
    #[must_use]
    pub fn of(calendar: &CalendarAdopted) -> Self {
        let is_off = |day: &NaiveDate| calendar.days_off.contains(&day.ordinal());
        let (off, worked): (Vec<_>, Vec<_>) = days_of(calendar.year.cast_signed()).partition(is_off);

        let holidays = runs(&off).filter(|run| !run.iter().copied().all(is_weekend)).map(as_range);
        let working = worked.into_iter().filter(|day| is_weekend(*day)).map(|day| day.to_string());

        Self { holidays: holidays.collect(), working: working.collect() }
    }
}

/// The days and ranges that are off in one version of a year, but not in another.
pub(super) fn off_only_in(one: &CalendarAdopted, other: &CalendarAdopted) -> Vec<String> {
    let differs =
        |day: &NaiveDate| one.days_off.contains(&day.ordinal()) && !other.days_off.contains(&day.ordinal());
    let days = Vec::from_iter(days_of(one.year.cast_signed()).filter(differs));

    runs(&days).map(as_range).collect()
}

fn runs(days: &[NaiveDate]) -> impl Iterator<Item = &[NaiveDate]> {
    days.chunk_by(|day, next| day.succ_opt() == Some(*next))
}

fn as_range(run: &[NaiveDate]) -> String {
    match run {
        [first, .., last] => format!("{first}..{last}"),
        single => single[0].to_string(),
    }
}

pub(super) fn is_weekend(day: NaiveDate) -> bool {
    matches!(day.weekday(), Weekday::Sat | Weekday::Sun)
}

/// All of a year's days off, as a record lists them.
pub(super) fn days_off(year: i32, typed: &Exceptions) -> Result<Vec<u32>> {
    let holidays = parse_days(year, &typed.holidays)?;
    let working = parse_days(year, &typed.working)?;

    if let Some(day) = working.intersection(&holidays).next() {
        return Err(Invalid.because(format!("{day} is both a holiday and a working day: remove one")));
    }
    if let Some(day) = working.iter().find(|day| !is_weekend(**day)) {
        let weekday = day.format("%A");
        return Err(
            Invalid.because(format!("the working day {day} is a {weekday}: give only Saturdays and Sundays"))
        );
    }

    let is_off = |day: &NaiveDate| holidays.contains(day) || is_weekend(*day) && !working.contains(day);
    Ok(days_of(year).filter(is_off).map(|day| day.ordinal()).collect())
}

fn days_of(year: i32) -> impl Iterator<Item = NaiveDate> {
    (1..=366).filter_map(move |ordinal| NaiveDate::from_yo_opt(year, ordinal))
}

fn parse_days(year: i32, typed: &[String]) -> Result<BTreeSet<NaiveDate>> {
    let mut days = BTreeSet::new();

    for list in typed {
        for range in without_remarks(list).split([',', '，', '、']) {
            let (first, last) = parse_range(year, range)?;
            days.extend(first.iter_days().take_while(|day| *day <= last));
        }
        check_weekdays(year, list)?;
    }
    Ok(days)
}

/// Fails if a remark such as `（周五）` is wrong about its day, as in another year's notice.
fn check_weekdays(year: i32, list: &str) -> Result<()> {
    const NAMES: [char; 7] = ['一', '二', '三', '四', '五', '六', '日'];

    for (end, closing) in list.match_indices(['）', ')']) {
        let Some((_, remark)) = list[..end].rsplit_once(['（', '(']) else { continue };
        let named =
            remark.rsplit_once('周').or(remark.rsplit_once("星期")).and_then(|(_, rest)| rest.chars().next());
        let Some(stated) = NAMES.iter().position(|name| named == Some(*name)) else { continue };

        let before = without_remarks(&list[..end + closing.len()]);
        let (_, day) = parse_range(year, before.rsplit([',', '，', '、']).next().unwrap_or_default())?;
        if day.weekday().num_days_from_monday() as usize != stated {
            let weekday = day.format("%A");
            return Err(Invalid.because(format!(
                "{day} is a {weekday}, not 周{}: check that this is the notice for {year}",
                NAMES[stated]
            )));
        }
    }
    Ok(())
}

/// Removes a notice's remarks, such as `（农历腊月二十八、周日）`. One with a digit may name a day, so it stays.
fn without_remarks(list: &str) -> String {
    let is_remark = |text: &str| text.ends_with(['）', ')']) && !text.contains(char::is_numeric);

    let parts = list.split_inclusive(['）', ')']).map(|part| match part.split_once(['（', '(']) {
        Some((before, rest)) if is_remark(rest) => before,
        _ => part,
    });
    Vec::from_iter(parts).join(" ")
}

fn parse_range(year: i32, range: &str) -> Result<(NaiveDate, NaiveDate)> {
    let (first, last) = range.split_once("..").or(range.split_once('至')).unwrap_or((range, range));
    let first = parse_day(year, first.trim())?;

    // A notice does not repeat the month: 10月1日至7日.
    let day_of_month = last.trim().trim_end_matches('日').parse().ok();
    let in_same_month = day_of_month.and_then(|day| first.with_day(day));
    let last = in_same_month.map_or_else(|| parse_day(year, last.trim()), Ok)?;

    if last < first {
        let spans_new_year = first.month() == 12 && last.month() == 1;
        let remedy = if spans_new_year {
            new_year_remedy(year, "the other year")
        } else {
            "give the earlier day first".to_owned()
        };
        return Err(Invalid.because(format!("{range:?} ends before it starts: {remedy}")));
    }
    Ok((first, last))
}

/// A proposal replaces a whole year, so one with only the remaining days would remove that year's holidays.
fn new_year_remedy(year: i32, other: &str) -> String {
    format!(
        "give only days of {year} here. For the rest, propose all of {other} again, with these days added \
         (see `muniment calendar show YEAR`)"
    )
}

fn parse_day(year: i32, typed: &str) -> Result<NaiveDate> {
    let dashed = typed.trim_end_matches('日').replace(['/', '.', '年', '月'], "-");
    let parse = |text: &str| NaiveDate::parse_from_str(text, "%Y-%m-%d").ok();

    match parse(&dashed).or_else(|| parse(&format!("{year}-{dashed}"))) {
        Some(day) if day.year() == year => Ok(day),
        Some(day) => {
            let remedy = new_year_remedy(year, &day.year().to_string());
            Err(Invalid.because(format!("{typed:?} is not in {year}: {remedy}")))
        }
        None => Err(Invalid.because(format!(
            "{typed:?} is no day of {year}: give a day such as 10-01, or a range such as 10-01..10-07"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn parsed(holidays: &str, working: &str) -> Result<Vec<u32>> {
        days_off(2026, &Exceptions { holidays: vec![holidays.to_owned()], working: vec![working.to_owned()] })
    }

    #[test]
    fn days_have_several_spellings() {
        let expected = parsed("2026-10-01..2026-10-02", "10-10").unwrap();
        assert_eq!(expected.len(), 104 + 2 - 1);

        for holidays in ["10-1, 10-2", "10.1..10.2", "2026/10/01 .. 10/02", "2026年10月1日至10月2日"] {
            assert_eq!(parsed(holidays, "10月10日").unwrap(), expected, "{holidays}");
        }
    }

    #[test]
    fn days_can_be_copied_from_a_notice() {
        for (copied, plain) in [
            ("10月1日至7日", "10-01..10-07"),
            ("10月1日（周四）至7日（周三）", "10-01..10-07"),
            ("9月30日(周三) 至 10月2日(周五)", "09-30..10-02"),
            ("2月15日（农历腊月二十八、周日）至23日（农历正月初七、周一）", "02-15..02-23"),
        ] {
            let days = parsed(copied, "9月20日（周日）、10月10日（周六）").unwrap();
            assert_eq!(days, parsed(plain, "09-20,10-10").unwrap(), "{copied}");
        }
    }

    #[test]
    fn a_mistyped_day_is_named() {
        for (holidays, working, expected) in [
            ("02-29", "10-10", "\"02-29\" is no day of 2026"),
            ("2027-01-01", "10-10", "\"2027-01-01\" is not in 2026"),
            ("12-31..01-02", "10-10", "ends before it starts"),
            ("12-31..01-02", "10-10", "propose all of the other year again"),
            ("2025-12-31..2026-01-02", "10-10", "propose all of 2025 again, with these days added"),
            ("1月28日至4日", "10-10", "ends before it starts"),
            ("2月15日至30日", "10-10", "is no day of 2026"),
            ("10月1日（至7日）", "10-10", "is no day of 2026"),
            ("10月1日（周五）至7日（周四）", "10-10", "2026-10-01 is a Thursday, not 周五"),
            ("10月1日（周四）至7日（星期四）", "10-10", "2026-10-07 is a Wednesday, not 周四"),
            ("10-01..10-10", "10-10", "2026-10-10 is both"),
            ("10-01", "10-09", "2026-10-09 is a Friday"),
        ] {
            let error = parsed(holidays, working).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn what_is_shown_can_be_typed_again(year in 1970..=9999_i32, is_off in any::<[bool; 366]>()) {
            let off = days_of(year).zip(is_off).filter_map(|(day, is_off)| is_off.then_some(day.ordinal()));
            let calendar = CalendarAdopted { version: 1, year: year.cast_unsigned(), days_off: off.collect() };

            prop_assert_eq!(days_off(year, &Exceptions::of(&calendar)).unwrap(), calendar.days_off);
        }

        #[test]
        fn any_text_gives_days_of_the_year_or_a_refusal(text in "([0-9]{1,4}[-./,月日至（周） +]{0,3}){0,5}") {
            match parse_days(2026, &[text]) {
                Ok(days) => prop_assert!(!days.is_empty() && days.iter().all(|day| day.year() == 2026)),
                Err(error) => prop_assert!(matches!(error, crate::Error::Refused(_))),
            }
        }
    }
}
