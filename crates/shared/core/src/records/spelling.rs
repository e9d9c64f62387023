//! The canonical spelling of text that people type and programs log (`docs/reference/rules.md`).
//!
//! The ledger compares bytes. The importer, the command line and the explorer use these functions so that one
//! name always has the same bytes. The rules never call them, because Unicode's tables differ between builds.

use std::borrow::Cow;
use std::fmt::Write as _;

use unicode_normalization::{UnicodeNormalization as _, is_nfc};

use crate::UnixMillis;
use crate::follow_up::YEAR_10000_MS;
use crate::identifier::{Identifier, IdentifierError, is_space};

/// A plain value, such as a purpose or an ID: trimmed, with plain spaces, in Unicode normal form C.
#[must_use]
pub fn text(raw: &str) -> Cow<'_, str> {
    normalise(trim(raw))
}

/// A value without the white space and the invisible marks around it.
#[must_use]
pub fn trim(raw: &str) -> &str {
    raw.trim_matches(|character: char| {
        character.is_whitespace() || matches!(character, '\u{200b}' | '\u{feff}')
    })
}

fn normalise(raw: &str) -> Cow<'_, str> {
    if raw.is_ascii() || is_nfc(raw) && !raw.contains(|character| character != ' ' && is_space(character)) {
        return Cow::Borrowed(raw);
    }
    raw.chars().map(|character| if is_space(character) { ' ' } else { character }).nfc().collect()
}

/// Percent-encodes `%`, `/`, white space and controls, so that different parts never join to one identifier.
#[must_use]
pub fn escape(part: &str) -> String {
    escape_where(part, |rest| rest.starts_with(['%', '/']))
}

/// One part of an identifier's value, such as a log's field in a template.
#[must_use]
pub fn part(raw: &str) -> String {
    escape(&text(raw))
}

/// A whole `scheme:value`. Slashes and existing escapes are kept, so the function is idempotent.
///
/// # Errors
/// [`IdentifierError`] if no record can have it.
pub fn identifier(raw: &str) -> Result<String, IdentifierError> {
    let (scheme, value) = raw.split_once(':').ok_or(IdentifierError::NoScheme)?;
    let is_escape = |rest: &str| rest.bytes().skip(1).take(2).filter(u8::is_ascii_hexdigit).count() == 2;

    // An accent after an escape must not combine with its last digit.
    let value = trim(value);
    let mut normal = String::new();
    let mut from = 0;
    let escapes = value.match_indices('%').map(|(at, _)| at).filter(|at| is_escape(&value[*at..]));
    for end in escapes.map(|at| at + "%00".len()).chain([value.len()]) {
        normal.push_str(&normalise(&value[from..end]));
        from = end;
    }

    let value = escape_where(&normal, |rest| rest.starts_with('%') && !is_escape(rest));
    let spelled = format!("{}:{value}", text(scheme));
    Identifier::parse(&spelled)?;
    Ok(spelled)
}

/// The identifiers that a search for a typed name must ask for, without repeats.
///
/// Typed text does not show whether `/` and `%` are part of a name, and records from the API or from earlier
/// importers may not be normalised. Most names have only one spelling.
///
/// # Errors
/// The [`IdentifierError`] of [`identifier`], if no record can have any of them.
pub fn spellings(raw: &str) -> Result<Vec<String>, IdentifierError> {
    let (scheme, value) = raw.split_once(':').ok_or(IdentifierError::NoScheme)?;
    let scheme = text(scheme);
    let first = identifier(raw);

    let mut all: Vec<String> = first.iter().cloned().collect();
    for other in [format!("{scheme}:{}", part(value)), raw.to_owned(), format!("{scheme}:{}", escape(value))]
    {
        if !all.contains(&other) && Identifier::parse(&other).is_ok() {
            all.push(other);
        }
    }

    match first {
        Err(error) if all.is_empty() || error == IdentifierError::NoValue => Err(error),
        _ => Ok(all),
    }
}

/// The spellings that releases before 0.3.0 imported unchanged, for a name in its canonical spelling: decomposed
/// accents, a web server's escapes, and no-break and ideographic spaces.
#[must_use]
pub fn earlier_spellings(spelled: &str) -> [String; 4] {
    [
        spelled.nfd().collect(),
        as_logged(spelled),
        spelled.replace("%20", "%C2%A0"),
        spelled.replace("%20", "%E3%80%80"),
    ]
}

/// Escapes non-ASCII bytes as nginx does in its logs.
fn as_logged(text: &str) -> String {
    text.bytes().fold(String::new(), |mut logged, byte| {
        if byte.is_ascii() {
            logged.push(byte.into())
        } else {
            write!(logged, "\\x{byte:02X}").unwrap_or_default()
        }
        logged
    })
}

/// Encodes white space, controls, and each `%` or `/` at which `is_reserved` holds for the rest of the text.
fn escape_where(text: &str, is_reserved: impl Fn(&str) -> bool) -> String {
    if text.bytes().all(|byte| byte.is_ascii_graphic() && !matches!(byte, b'%' | b'/')) {
        return text.to_owned();
    }

    let mut escaped = String::with_capacity(text.len());
    for (at, character) in text.char_indices() {
        if character.is_whitespace() || character.is_control() || is_reserved(&text[at..]) {
            for byte in character.encode_utf8(&mut [0; 4]).bytes() {
                write!(escaped, "%{byte:02X}").expect("writing to a String does not fail");
            }
        } else {
            escaped.push(character);
        }
    }
    escaped
}

/// The time in a correction's value: RFC 3339 with a zone, or milliseconds.
#[must_use]
pub fn time(text: &str) -> Option<UnixMillis> {
    let text = text.trim();
    let written = || chrono::DateTime::parse_from_rfc3339(text).ok().map(|time| time.timestamp_millis());
    let ms = text.parse().ok().or_else(written)?;

    u64::try_from(ms).ok().filter(|ms| *ms < YEAR_10000_MS).map(UnixMillis)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn the_shared_vectors_hold() {
        let vectors: Value =
            serde_json::from_str(include_str!("../../../../../tests/vectors/spelling.json")).unwrap();
        for case in vectors["text"].as_array().unwrap() {
            let input = case["input"].as_str().unwrap();
            assert_eq!(json!({"input": input, "text": text(input), "part": part(input)}), *case);
        }
        for case in vectors["identifier"].as_array().unwrap() {
            let input = case["input"].as_str().unwrap();
            let (one, all) = (identifier(input).ok(), spellings(input).unwrap_or_default());
            assert_eq!(json!({"input": input, "identifier": one, "spellings": all}), *case);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            rng_seed: RngSeed::Fixed(1),
            ..ProptestConfig::default()
        })]

        #[test]
        fn padding_kind_of_space_and_unicode_form_make_no_difference(
            name in "\\PC*",
            padding in "[ \t\u{a0}\u{3000}\u{feff}]{0,3}",
        ) {
            let variant = format!("{padding}{}{padding}", name.replace(' ', "\u{a0}").nfd().collect::<String>());
            let spelled = text(&name);
            prop_assert_eq!(&text(&variant), &spelled);
            prop_assert_eq!(&text(&spelled), &spelled);
        }

        #[test]
        fn a_search_asks_for_what_a_template_gives(name in "[a-cé数/% 2-3F\u{307}]{1,12}") {
            let (typed, imported) = (format!("org:{name}"), format!("org:{}", part(&name)));
            prop_assume!(Identifier::parse(&imported).is_ok());
            prop_assert!(spellings(&typed).unwrap().contains(&imported));
            prop_assert_eq!(identifier(&imported).unwrap(), imported);
        }
    }
}
