//! What makes a row the event that it is, wherever it is read and whatever its file is called.
//!
//! Where a log gives its exchanges ids, two equal rows are one event. Where it gives none, each row is an event of its own, and
//! needs an id that nobody else gives: the importer makes one that says so by how it begins.

use muniment_core::v1::{Leaf, Record, record::Body};

/// How the id of an exchange begins that an importer made.
pub const MADE: &str = "import-row:";
/// How an id begins that stands for one that the ledger refuses.
pub const WITHHELD: &str = "withheld:";

/// The id of the exchange that a record reports; none for kinds without.
#[must_use]
pub fn exchange(record: &mut Record) -> Option<&mut String> {
    match &mut record.body {
        Some(Body::AccessExecuted(access)) => Some(&mut access.exchange),
        Some(Body::DataDelivered(delivery)) => Some(&mut delivery.exchange),
        _ => None,
    }
}

/// Whether a record is a catalogue entry or an authorisation. Its body alone identifies it, whenever it was logged.
#[must_use]
pub const fn is_registered(record: &Record) -> bool {
    matches!(record.body, Some(Body::CataloguePublished(_) | Body::AuthorisationGranted(_)))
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

/// Whether equal records are one event: it reports an exchange by an ID that its log gave, or [`is_registered`].
#[must_use]
pub fn has_id(record: &mut Record) -> bool {
    is_registered(record) || exchange(record).is_some_and(|exchange| !exchange.starts_with(MADE))
}

/// The id that a log gave, if it begins as those that importers make: whoever chose it may want it to pass for one of those.
pub(crate) fn imitated(record: &mut Record) -> Option<String> {
    let is_imitated =
        |id: &&mut String| id.starts_with(WITHHELD) || id.len() > MADE.len() && id.starts_with(MADE);
    exchange(record).filter(is_imitated).cloned()
}

/// Gives an exchange without an id the beginning of one. Programs write many things for an id that an exchange does not have, and
/// tracers zeros; where an id is made of several fields, its own part comes last.
pub(crate) fn name_if_nameless(record: &mut Record) {
    let says_none = |text: &str| {
        let word = text.trim_matches(|sign: char| !sign.is_alphanumeric());
        let is_one = |none: &&str| word.eq_ignore_ascii_case(none) || text.eq_ignore_ascii_case(none);
        !text.is_empty() && word.is_empty() || NO_ID.iter().any(is_one)
    };
    let is_none = |id: &String| {
        let last = id.rsplit(['/', ':', '#']).next().unwrap_or_default();
        says_none(id)
            || says_none(last)
            || is_rounded(last)
            || SPREADSHEET_ERRORS.iter().any(|error| id.ends_with(error))
            || is_placeholder(last)
            || id.chars().all(|sign| sign == '0' || !sign.is_alphanumeric())
            || last.len() >= ZEROS_MIN && last.chars().all(|sign| matches!(sign, '0' | '-'))
    };
    if let Some(exchange) = exchange(record).filter(|exchange| is_none(exchange)) {
        MADE.clone_into(exchange);
    }
}

/// Signs of an id of zeros behind other text, at least: a short one may count from 0, and stand in a time.
const ZEROS_MIN: usize = 8;

/// Whether it is the name of a value that was never put there: `$request_id`, `${request_id}`, `%{request_id}`, `{{id}}`.
fn is_placeholder(id: &str) -> bool {
    let name = id.trim_matches(|sign| "$%{} ".contains(sign));
    // GUIDs may stand in braces, and texts behind a dollar.
    let is_plain =
        || id.starts_with('$') && name.bytes().all(|sign| sign.is_ascii_lowercase() || sign == b'_');
    let is_marked = ["${", "%{", "{{"].iter().any(|begin| id.starts_with(begin));
    name.starts_with(char::is_alphabetic) && (is_marked || is_plain())
}

/// Whether it is a number of which a spreadsheet kept the first digits only, such as `2.02612E+17`: many ids became this one.
pub(crate) fn is_rounded(id: &str) -> bool {
    let Some((digits, exponent)) = id.split_once(['E', 'e']) else { return false };
    let (whole, fraction) = digits.split_once(['.', ',']).unwrap_or((digits, ""));
    let is_number = |text: &str| text.bytes().all(|sign| sign.is_ascii_digit());
    // Java writes no sign; without a fraction that may be a code.
    let digits = exponent.strip_prefix('+').or((!fraction.is_empty()).then_some(exponent));
    let exponent = digits.and_then(|digits| digits.parse::<usize>().ok());
    whole.len() == 1 && is_number(whole) && is_number(fraction) && exponent > Some(fraction.len())
}

/// What a spreadsheet shows in place of a value that it could not find.
const SPREADSHEET_ERRORS: &[&str] = &[
    "#REF!", "#NAME?", "#VALUE!", "#DIV/0!", "#NUM!", "#NULL!", "#N/A", "#SPILL!", "#ERROR!", "#NV",
    "#WERT!", "#BEZUG!", "#CALC!",
];

/// What stands where there is no id; `\N` is what databases export.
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
