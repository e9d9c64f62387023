//! What is left of a licence's number once a spreadsheet has taken it for a number or a date.

use muniment_core::v1::Record;
use muniment_core::v1::record::Body;

const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const DATE_MARKS: [char; 6] = ['-', '/', '.', '年', '月', '日'];

/// Whether a record issues a licence whose number a spreadsheet could change.
pub(super) fn is_fragile(record: &Record) -> bool {
    matches!(&record.body, Some(Body::LicenceIssued(issue)) if essence(&issue.licence) != issue.licence)
}

/// The same text for `000123` and `123`, and for `2026-3`, `Mar-26` and `2026-03-01`.
pub(super) fn essence(licence: &str) -> String {
    let (scheme, value) = licence.split_once(':').unwrap_or(("", licence));

    // A template has escaped the slashes of a date.
    let value = value.replace("%2F", "/");
    let essence = as_date(&value).unwrap_or_else(|| without_leading_zeros(&value));
    format!("{scheme}:{essence}")
}

/// A template may put letters before the cell's number.
fn without_leading_zeros(value: &str) -> String {
    let prefix = value.trim_end_matches(|character: char| character.is_ascii_digit());
    format!("{prefix}{}", value[prefix.len()..].trim_start_matches('0'))
}

/// The parts of a date, ascending, without the century, and without the day 1 that a month gets.
fn as_date(value: &str) -> Option<String> {
    let number = |part: &str| {
        let month = MONTHS.iter().position(|month| part.eq_ignore_ascii_case(month));
        match month.map(|before| before + 1).or_else(|| part.parse().ok())? {
            year @ 1_900..2_100 => Some(year % 100),
            small @ ..100 => Some(small),
            _ => None,
        }
    };

    let parts = value.split(DATE_MARKS).filter(|part| !part.is_empty());
    let mut numbers: Vec<usize> = parts.map(number).collect::<Option<_>>()?;
    if let [_, _, 1] = numbers[..] {
        numbers.pop();
    }

    numbers.sort_unstable();
    (2..=3).contains(&numbers.len()).then(|| format!("{numbers:?}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_a_spreadsheet_changes_is_ignored() {
        let groups: [&[&str]; 6] = [
            &["000123", "123"],
            &["124"],
            &["2026-3", "Mar-26", "2026-03-01", "2026年3月", "2026%2F3%2F1"],
            &["2026-4"],
            &["1-2-301"],
            &["2-1-301"],
        ];

        let numbered =
            groups.iter().enumerate().flat_map(|(group, all)| all.iter().map(move |one| (group, one)));
        for (group, one) in numbered.clone() {
            for (other_group, other) in numbered.clone() {
                let are_alike = essence(&format!("licence:{one}")) == essence(&format!("licence:{other}"));
                assert_eq!(are_alike, group == other_group, "{one} and {other}");
            }
        }
    }
}
