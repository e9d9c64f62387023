//! The identity of a row's event, which does not depend on the file that the row is in.
//!
//! If a log has exchange IDs, two equal rows are one event. Otherwise each row is a separate event and needs
//! a unique ID, which the importer generates with a reserved prefix.

use muniment_core::UnixMillis;
use muniment_core::cells;
use muniment_core::v1::{AccessExecuted, Leaf, LicenceUsed, Record, record::Body};

use crate::mapping::time::AHEAD_MS;

/// The prefix of an exchange ID that the importer generated.
pub const GENERATED: &str = "import-row:";
/// The prefix of the keyed hash that replaces an exchange ID if the ledger refuses the ID.
pub const WITHHELD: &str = "withheld:";

/// The ID of the exchange that a record reports, or `None` for kinds without one.
#[must_use]
pub fn exchange(record: &mut Record) -> Option<&mut String> {
    match &mut record.body {
        Some(Body::AccessExecuted(access)) => Some(&mut access.exchange),
        Some(Body::DataDelivered(delivery)) => Some(&mut delivery.exchange),
        _ => None,
    }
}

/// The field in which a record cites an authorisation; `None` for kinds without.
#[must_use]
pub fn citation(record: &mut Record) -> Option<&mut Option<Leaf>> {
    match record.body.as_mut()? {
        Body::AccessExecuted(access) => Some(&mut access.authorisation),
        Body::DataDelivered(delivery) => Some(&mut delivery.authorisation),
        Body::LicenceUsed(used) => Some(&mut used.authorisation),
        _ => None,
    }
}

/// The tags of the persons whom an access concerns.
#[must_use]
pub fn subject_tags(record: &Record) -> &[Vec<u8>] {
    if let Some(Body::AccessExecuted(access)) = &record.body { &access.subject_tags } else { &[] }
}

/// A copy of a record without its tags, if it has any. They are no part of its event's identity.
#[must_use]
pub fn without_tags(record: &Record) -> Option<Record> {
    let body = match record.body.as_ref()? {
        Body::AccessExecuted(access) if !access.subject_tags.is_empty() => {
            Body::AccessExecuted(AccessExecuted { subject_tags: Vec::new(), ..access.clone() })
        }
        Body::LicenceUsed(used) if !used.holder_tag.is_empty() => {
            Body::LicenceUsed(LicenceUsed { holder_tag: Vec::new(), ..used.clone() })
        }
        _ => return None,
    };
    Some(Record { body: Some(body), ..record.clone() })
}

/// Whether equal records are one event: the record has an exchange ID from its log.
#[must_use]
pub fn has_id(record: &mut Record) -> bool {
    exchange(record).is_some_and(|exchange| !exchange.starts_with(GENERATED))
}

/// Returns the log's ID if it has one of the importer's prefixes, and so may imitate a generated ID.
pub(crate) fn imitated_id(record: &Record) -> Option<String> {
    let id = match record.body.as_ref()? {
        Body::AccessExecuted(access) => &access.exchange,
        Body::DataDelivered(delivery) => &delivery.exchange,
        _ => return None,
    };
    (id.starts_with(WITHHELD) || id.len() > GENERATED.len() && id.starts_with(GENERATED)).then(|| id.clone())
}

/// Replaces a missing exchange ID by the prefix of generated IDs. Programs write many placeholders for a
/// missing ID, and tracers write all-zero IDs. In an ID made of several fields, the unique part comes last.
pub(crate) fn mark_missing_id(record: &mut Record) {
    let is_none = |id: &String| {
        let last = id.rsplit(['/', ':', '#']).next().unwrap_or_default();
        means_absent(id)
            || means_absent(last)
            || is_rounded(last)
            || cells::ERRORS.iter().any(|error| id.ends_with(error))
            || is_placeholder(last)
            || id.chars().all(|c| c == '0' || !c.is_alphanumeric())
            || last.len() >= ZEROS_MIN && last.chars().all(|c| matches!(c, '0' | '-'))
    };
    if let Some(exchange) = exchange(record).filter(|exchange| is_none(exchange)) {
        GENERATED.clone_into(exchange);
    }
}

/// Whether a text is what programs write for a missing value, such as `-` or `null`.
pub(crate) fn means_absent(text: &str) -> bool {
    let word = text.trim_matches(|c: char| !c.is_alphanumeric());
    let is_one = |none: &&str| word.eq_ignore_ascii_case(none) || text.eq_ignore_ascii_case(none);
    !text.is_empty() && word.is_empty() || NO_ID.iter().any(is_one)
}

/// The minimum length of an all-zero last part that means "no ID". A shorter one may be a counter or a time.
const ZEROS_MIN: usize = 8;

/// Whether the ID is an unexpanded variable: `$request_id`, `${request_id}`, `%{request_id}`, `{{id}}`.
fn is_placeholder(id: &str) -> bool {
    let name = id.trim_matches(|c| "$%{} ".contains(c));
    // Real IDs can look similar: a GUID in braces, or other text after a dollar sign.
    let is_plain = || id.starts_with('$') && name.bytes().all(|c| c.is_ascii_lowercase() || c == b'_');
    let is_marked = ["${", "%{", "{{"].iter().any(|begin| id.starts_with(begin));
    name.starts_with(char::is_alphabetic) && (is_marked || is_plain())
}

/// Whether the ID is a number that a spreadsheet rounded, such as `2.02612E+17`. Many IDs then collide.
pub(crate) fn is_rounded(id: &str) -> bool {
    let Some((digits, exponent)) = id.split_once(['E', 'e']) else { return false };
    let (whole, fraction) = digits.split_once(['.', ',']).unwrap_or((digits, ""));
    let is_number = |text: &str| text.bytes().all(|c| c.is_ascii_digit());
    // Java omits the plus sign. Without a plus sign or a fraction, the ID may be an ordinary code.
    let digits = exponent.strip_prefix('+').or((!fraction.is_empty()).then_some(exponent));
    let exponent = digits.and_then(|digits| digits.parse::<usize>().ok());
    whole.len() == 1 && is_number(whole) && is_number(fraction) && exponent > Some(fraction.len())
}

/// Placeholders for a missing ID. Databases export `\N`.
const NO_ID: &[&str] = &[
    "null",
    "nil",
    "none",
    "n/a",
    "nan",
    "undefined",
    "unknown",
    "unset",
    "not set",
    "missing",
    "empty",
    "not available",
    r"\N",
    "-1",
    "-1.0",
    "0x0",
    "0x",
    "na",
    "n.a",
    "blank",
    "nat",
    "no value",
    "%!s(<nil>)",
    "ffffffff-ffff-ffff-ffff-ffffffffffff",
    "false",
    "tbd",
    "object Object",
    "无",
    "暂无",
    "空",
    "未知",
];

/// Whether the ledger could have accepted a report of this time before a floor. A row may be dated a little ahead.
#[must_use]
pub const fn may_be_expired(from_ms: u64, floor: UnixMillis) -> bool {
    floor.0 != 0 && from_ms < floor.0.saturating_add(AHEAD_MS)
}
