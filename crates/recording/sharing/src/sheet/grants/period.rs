//! The cells `from` and `to`. A list has what a clerk would type, if that gives exactly the recorded time.

use chrono::SecondsFormat;
use muniment_core::UnixMillis;
use muniment_io::utc;
use muniment_reader::time_input::{exact_time, validity_end, validity_start};
use muniment_reader::words::local;

use crate::sheet::cells::word;

const NO_END: &str = "open";

pub(super) fn start(text: &str) -> Result<u64, String> {
    validity_start(text).map(|start| start.0)
}

/// Reads an exclusive end, or 0 for none.
pub(super) fn end(text: &str) -> Result<u64, String> {
    let is_exact = text.contains(':') && exact_time(text).is_ok();
    if matches!(&*word(text), "" | NO_END | "长期") || text.starts_with("9999") && !is_exact {
        return Ok(0);
    }

    let time = text.rsplit([' ', 'T']).next().filter(|time| time.contains(':'));
    let is_midnight = time.is_some_and(|time| time.chars().all(|character| matches!(character, '0' | ':')));
    if is_midnight && !is_exact {
        return Err("that may mean the whole day or none of it: give the last day without a time".to_owned());
    }
    validity_end(text).map(|end| end.0)
}

pub(super) fn start_cell(from_ms: u64) -> String {
    plainest(from_ms, from_ms, start)
}

pub(super) fn end_cell(to_ms: u64) -> String {
    to_ms.checked_sub(1).map_or_else(|| NO_END.to_owned(), |last_ms| plainest(to_ms, last_ms, end))
}

/// The first of these that `read` takes for `ms`: the local day of `day_ms`, the local minute, and the exact time.
fn plainest(ms: u64, day_ms: u64, read: fn(&str) -> Result<u64, String>) -> String {
    let time = local(UnixMillis(ms));
    let spellings = [
        local(UnixMillis(day_ms)).map(|time| time.date_naive().to_string()),
        time.map(|time| time.format("%Y-%m-%d %H:%M").to_string()),
        time.map(|time| time.to_rfc3339_opts(SecondsFormat::AutoSi, true)),
    ];

    spellings.into_iter().flatten().find(|text| read(text) == Ok(ms)).unwrap_or_else(|| utc(UnixMillis(ms)))
}
