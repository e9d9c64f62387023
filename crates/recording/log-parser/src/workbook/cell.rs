//! The text of one cell.

use std::ops::Range;

use calamine::{DataRef, ExcelDateTime};

use super::format::{DateShown, Format};
use super::misshown::Cause;

/// Spreadsheets keep 15 digits. A longer number is given as rounded, so that nobody takes it for an ID.
const EXACT_BELOW: f64 = 1e15;
/// The days from about 1915 to 2200, and those of 9999. Any other was typed as a number, such as 20271231.
const DAYS: [Range<f64>; 2] = [5_500.0..110_000.0, 2_956_000.0..2_958_466.0];
const MIDNIGHT: &str = "00:00:00";
/// Stands for any error of a formula.
const ERROR: &str = "#N/A";

/// A cell's value, if its format shows that value. A date whose time does not show is its day.
pub(super) fn text_of(value: &DataRef<'_>, format: &Format) -> Result<String, Cause> {
    let as_date = |day: &str, time: &str| match format.date_shown {
        DateShown::DayAndTime => Ok(format!("{day} {time}")),
        DateShown::Day => Ok(day.to_owned()),
        DateShown::Part => Err(Cause::PartOfDate),
    };

    match value {
        DataRef::Empty => Ok(String::new()),
        DataRef::Error(_) => Ok(ERROR.to_owned()),
        DataRef::String(text) | DataRef::DurationIso(text) if format.shows_text() => Ok(text.clone()),
        DataRef::SharedString(text) if format.shows_text() => Ok((*text).to_owned()),
        DataRef::Bool(truth) if format.shows_text() => Ok(truth.to_string()),
        DataRef::Float(number) if number.abs() >= EXACT_BELOW => {
            Ok(format!("{number:.5E}").replace('E', "E+"))
        }
        DataRef::Float(number) if format.shows_number(*number) => Ok(number.to_string()),
        DataRef::DateTimeIso(text) => {
            let (day, time) = text.split_once('T').unwrap_or((text, MIDNIGHT));
            as_date(day, time)
        }
        DataRef::DateTime(date) if DAYS.iter().any(|days| days.contains(&date.as_f64())) => {
            let (day, time) = day_and_time(*date);
            as_date(&day, &time)
        }
        _ => Err(Cause::OtherValue),
    }
}

fn day_and_time(date: ExcelDateTime) -> (String, String) {
    let (year, month, day, hour, minute, second, _) = date.to_ymd_hms_milli();
    (format!("{year:04}-{month:02}-{day:02}"), format!("{hour:02}:{minute:02}:{second:02}"))
}
