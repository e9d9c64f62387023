//! The values of one row that a mapping reads, in any file format.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use regex::bytes::Regex;
use serde::de::{DeserializeSeed, Deserializer, Error as _, IgnoredAny, MapAccess, Visitor};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use crate::error::RowFault;
use crate::spelling::{Spelling, logged};

pub(crate) const UNEXPECTED_END: &str = "unexpected end of the row";

/// The values of one row that a mapping reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Fields {
    values: Value,
    pub(crate) spelling: Spelling,
    /// Whether an earlier release would have read different values.
    pub(crate) is_respelled: bool,
    /// Whether `200.0` equals `200`, which it did not up to release 0.3.0.
    pub(crate) compares_numbers: bool,
}

/// Stands for a value that is only white space, in formats other than CSV. It counts as absent, but is kept
/// apart from an empty value because a caller may have sent it.
const BLANK: &str = " ";

impl Fields {
    pub(crate) const fn new(values: Map<String, Value>, spelling: Spelling, is_respelled: bool) -> Self {
        let compares_numbers = matches!(spelling, Spelling::Current);
        Self { values: Value::Object(values), spelling, is_respelled, compares_numbers }
    }

    /// Whether one of the row's values is the text that a mapping compares it with.
    pub(crate) fn equals(&self, value: &str, compared: &str) -> bool {
        self.spelling.equals(value, compared) || self.compares_numbers && whole_part(value) == Some(compared)
    }

    /// A copy of the row with `change` applied to each text, and the results in the current spelling.
    pub(crate) fn changed(&self, change: &dyn Fn(&str) -> String) -> Self {
        let mut changed = self.clone();
        change_texts(std::iter::once(&mut changed.values), &|raw| {
            Spelling::Current.value(&change(raw)).into_owned().into()
        });
        changed
    }

    /// A copy of the row with only the values that these paths lead through.
    pub(crate) fn only(&self, paths: &[String]) -> Self {
        let all = self.values.as_object().into_iter().flatten();
        let wanted = all.filter(|(name, _)| paths.iter().any(|path| remaining_path(path, name).is_some()));

        let values = wanted.map(|(name, value)| (name.clone(), value.clone())).collect();
        Self { values: Value::Object(values), ..*self }
    }

    /// The value at a path such as `user.username`, `agent.0.name` or `agent.requestor=true.name`, unless it
    /// is absent: null, empty or blank.
    pub(crate) fn get(&self, path: &str) -> Option<&Value> {
        let is_absent = |value: &Value| value.is_null() || value == "" || self.is_blank_value(value);
        find(&self.values, path).filter(|value| !is_absent(value))
    }

    /// Whether the value at a path is absent because it was only white space.
    pub(crate) fn is_blank(&self, path: &str) -> bool {
        find(&self.values, path).is_some_and(|value| self.is_blank_value(value))
    }

    fn is_blank_value(&self, value: &Value) -> bool {
        self.spelling == Spelling::Current && value == BLANK
    }

    /// The row once for each item of the list at `path`, with that item in the list's place. A value that is
    /// no list counts as a list of one.
    pub(crate) fn each<'a>(&'a self, path: &'a str) -> Result<impl Iterator<Item = Self> + 'a, RowFault> {
        let items = items(self.get(path).ok_or(RowFault::Missing)?)?;
        let others = self.values.as_object().into_iter().flatten().filter(move |(name, _)| *name != path);
        Ok(items.iter().map(move |item| {
            let others = others.clone().map(|(name, value)| (name.clone(), value.clone()));
            Self::new(
                others.chain([(path.to_owned(), item.clone())]).collect(),
                self.spelling,
                self.is_respelled,
            )
        }))
    }

    /// Whether the texts at these paths contain no U+FFFD.
    pub(crate) fn are_intact(&self, paths: &[String]) -> bool {
        paths.iter().filter_map(|path| self.get(path)?.as_str()).all(|text| !text.contains(LOST))
    }

    /// Whether the values at these paths are ASCII, and so the same in almost every encoding. A wrong encoding
    /// may be why a path is not found, unless that is ASCII too.
    pub(crate) fn are_ascii(&self, paths: &[String]) -> bool {
        paths.iter().all(|path| match find(&self.values, path) {
            Some(value) => value.to_string().is_ascii(),
            None => path.is_ascii(),
        })
    }
}

/// The items of a list, or the value alone. An empty list is absent.
pub(crate) fn items(value: &Value) -> Result<&[Value], RowFault> {
    let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    match items.len() {
        0 => Err(RowFault::Missing),
        1..=256 => Ok(items),
        _ => Err(RowFault::OutOfRange { expected: "1 to 256 items" }),
    }
}

/// The `3` of `3.0` or `3.00`. Data frames write whole numbers that way if their column has a missing value.
/// `3.000` is not accepted: in many countries that is three thousand.
pub(crate) fn whole_part(text: &str) -> Option<&str> {
    let whole = text.strip_suffix(".0").or_else(|| text.strip_suffix(".00"))?;
    whole.trim_start_matches('-').bytes().all(|byte| byte.is_ascii_digit()).then_some(whole)
}

/// A number or a time that was typed with full-width digits, in ASCII. Any other text stays as it is.
pub(crate) fn with_ascii_digits(text: &str) -> Cow<'_, str> {
    /// Unicode has the full-width forms in ASCII's order, this far above it.
    const DISTANCE: u32 = '０' as u32 - '0' as u32;

    let narrow = |character| match character {
        '！'..='～' => char::from_u32(u32::from(character) - DISTANCE).unwrap_or(character),
        _ => character,
    };
    let has_wide_digit = !text.is_ascii() && text.contains(|character| matches!(character, '０'..='９'));
    if has_wide_digit { text.chars().map(narrow).collect() } else { text.into() }
}

/// The character that a decoder substitutes for invalid bytes.
pub(crate) const LOST: char = '\u{fffd}';

impl FromIterator<(String, Value)> for Fields {
    fn from_iter<I: IntoIterator<Item = (String, Value)>>(fields: I) -> Self {
        Self::new(fields.into_iter().collect(), Spelling::Current, false)
    }
}

/// Follows a path. Names may themselves contain dots (`app.kubernetes.io/name`), so every split is tried.
pub(crate) fn find<'a>(value: &'a Value, path: &str) -> Option<&'a Value> {
    step(value, path).or_else(|| {
        path.match_indices('.').find_map(|(dot, _)| find(step(value, &path[..dot])?, &path[dot + 1..]))
    })
}

/// Returns an object's field, or a list's item: by position from 0, or the first that matches `field=value`.
fn step<'a>(value: &'a Value, name: &str) -> Option<&'a Value> {
    let Value::Array(items) = value else {
        // An object has only the few fields that a mapping reads, and most of their names differ in length.
        return value.as_object()?.iter().find(|(own, _)| *own == name).map(|(_, field)| field);
    };
    let Some((field, text)) = name.split_once('=') else { return items.get(name.parse::<usize>().ok()?) };

    items.iter().find(|item| find(item, field).and_then(scalar_text).is_some_and(|found| found == text))
}

/// Returns a scalar as text, or `None` for null, lists and objects.
pub(crate) fn scalar_text(value: &Value) -> Option<Cow<'_, str>> {
    match value {
        Value::String(text) => Some(Cow::Borrowed(text)),
        Value::Number(number) => Some(Cow::Owned(number.to_string())),
        Value::Bool(truth) => Some(Cow::Borrowed(if *truth { "true" } else { "false" })),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

const DEPTH_MAX: u8 = 127;

/// Extracts the parts of a value that the `wanted` paths need. Numbers are kept exactly as written, because
/// an ID may not fit any numeric type. Returns `None` if a string is invalid or the nesting is too deep.
fn extract(raw: &RawValue, wanted: &[&str], depth: u8) -> Option<Value> {
    let text = raw.get();
    let depth = depth.checked_sub(1)?;
    match text.as_bytes().first()? {
        b'{' => {
            let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text).ok()?;
            let fields = fields.into_iter().map(|(name, raw)| (remaining_paths(wanted, &name), name, raw));
            let fields = fields.filter(|(wanted, ..)| !wanted.is_empty());
            fields.map(|(wanted, name, raw)| Some((name, extract(raw, &wanted, depth)?))).collect()
        }
        b'[' => {
            let items: Vec<&RawValue> = serde_json::from_str(text).ok()?;
            // An item is named by its position, or by a field's value; either may be any part of a path.
            let parts = wanted.iter().flat_map(|path| {
                let remaining_paths = path.match_indices('.').map(|(dot, _)| &path[dot + 1..]);
                let fields = path.match_indices('=').map(|(equals, _)| &path[..equals]);
                remaining_paths.chain(path.split(['.', '='])).chain(fields)
            });
            let wanted: Vec<&str> = parts.collect();
            items.into_iter().map(|raw| extract(raw, &wanted, depth)).collect()
        }
        b'-' | b'0'..=b'9' => Some(Value::from(text)),
        b'"' if !text.contains('\\') => Some(Value::from(text.strip_prefix('"')?.strip_suffix('"')?)),
        _ => serde_json::from_str(text).ok(),
    }
}

/// Returns the remainder of each path that leads through the field `name`.
fn remaining_paths<'a>(paths: &[&'a str], name: &str) -> Vec<&'a str> {
    paths.iter().filter_map(|path| remaining_path(path, name)).collect()
}

fn remaining_path<'a>(path: &'a str, name: &str) -> Option<&'a str> {
    match path.strip_prefix(name)? {
        "" => Some(""),
        rest => rest.strip_prefix('.'),
    }
}

/// Replaces lone surrogates (such as `\ud83d`) by question marks. JavaScript writes them when it truncates a
/// string, and they would make the whole line unreadable.
fn without_lone_surrogates(line: &str) -> Cow<'_, str> {
    let surrogate = |at: usize| {
        let code = line.get(at..at + 6)?.strip_prefix("\\u")?;
        u16::from_str_radix(code, 16).ok().filter(|code| (0xd800..0xe000).contains(code))
    };

    let mut at = 0;
    let mut lone = Vec::new();
    while let Some(escape) = line[at..].find('\\').map(|found| at + found) {
        at = escape + 2;
        match (surrogate(escape), surrogate(escape + 6)) {
            (Some(..0xdc00), Some(0xdc00..)) => at = escape + 12,
            (Some(_), _) => lone.push(escape),
            _ if line.is_char_boundary(at) => {}
            _ => return Cow::Borrowed(line),
        }
    }

    if lone.is_empty() {
        return Cow::Borrowed(line);
    }
    let mut whole = line.to_owned();
    lone.into_iter().for_each(|surrogate| whole.replace_range(surrogate..surrogate + 6, "\\u003f"));
    Cow::Owned(whole)
}

/// Finds the fields of a JSON object that these paths need, and skips the others undecoded.
struct Wanted<'a>(&'a [&'a str]);

impl<'de> DeserializeSeed<'de> for Wanted<'_> {
    type Value = BTreeMap<String, &'de RawValue>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for Wanted<'_> {
    type Value = BTreeMap<String, &'de RawValue>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON object")
    }

    /// Refuses a duplicate field, which makes the row ambiguous.
    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut fields = BTreeMap::new();
        while let Some(name) = map.next_key::<String>()? {
            if self.0.iter().all(|path| remaining_path(path, &name).is_none()) {
                map.next_value::<IgnoredAny>()?;
            } else if fields.insert(name, map.next_value()?).is_some() {
                return Err(A::Error::custom("duplicate field"));
            }
        }
        Ok(fields)
    }
}

/// The text of the member of a JSON object through which a path leads, and the rest of the path.
pub(crate) fn member<'json, 'path>(json: &'json str, path: &'path str) -> Option<(&'json str, &'path str)> {
    let mut reader = serde_json::Deserializer::from_str(json);
    let (name, value) = Wanted(&[path]).deserialize(&mut reader).ok()?.pop_last()?;
    reader.end().ok()?;
    Some((value.get(), remaining_paths(&[path], &name).pop()?))
}

/// Parses a text as one JSON object. Fields that are not wanted may contain anything.
pub(crate) fn object(line: &[u8], wanted: &[String], spelling: Spelling) -> Result<Fields, RowFault> {
    let text = String::from_utf8_lossy(line);
    let text = without_lone_surrogates(&text);

    let wanted: Vec<&str> = wanted.iter().map(String::as_str).collect();
    let mut reader = serde_json::Deserializer::from_str(&text);
    let found = Wanted(&wanted).deserialize(&mut reader);
    let found = found.and_then(|found| reader.end().map(|()| found)).map_err(|error| {
        // Do not use the parser's message, which may quote the value.
        let what = match error.classify() {
            serde_json::error::Category::Eof => UNEXPECTED_END,
            serde_json::error::Category::Data => "another type of JSON value, or a duplicate field",
            serde_json::error::Category::Syntax | serde_json::error::Category::Io => "syntax error",
        };
        RowFault::NotAnObject { what, column: error.column() }
    })?;

    let value = |(name, raw): (String, &RawValue)| {
        let column = 1 + raw.get().as_ptr().addr() - text.as_ptr().addr();
        let what = "an unreadable value";
        let has_parts = raw.get().starts_with(['{', '[']);
        let remaining_paths = if has_parts { remaining_paths(&wanted, &name) } else { Vec::new() };
        Ok((name, extract(raw, &remaining_paths, DEPTH_MAX).ok_or(RowFault::NotAnObject { what, column })?))
    };

    let mut values: Map<String, Value> = found.into_iter().map(value).collect::<Result<_, RowFault>>()?;
    let is_respelled = spelling == Spelling::Current
        && change_texts(values.values_mut(), &|raw| Spelling::Current.value(raw));
    Ok(Fields::new(values, spelling, is_respelled))
}

/// Applies `change` to all texts in these values. Returns whether any changed.
fn change_texts<'a>(
    values: impl Iterator<Item = &'a mut Value>,
    change: &dyn Fn(&str) -> Cow<'_, str>,
) -> bool {
    let changes = |value: &mut Value| match value {
        Value::Object(fields) => change_texts(fields.values_mut(), change),
        Value::Array(items) => change_texts(items.iter_mut(), change),
        Value::String(raw) => {
            let changed = Some(change(raw)).filter(|text| text != raw);
            changed.map(|text| or_blank(text.into_owned())).map(|text| *raw = text).is_some()
        }
        _ => false,
    };
    values.map(changes).filter(|is_changed| *is_changed).count() > 0
}

fn or_blank(text: String) -> String {
    if text.is_empty() { BLANK.to_owned() } else { text }
}

/// Parses a line by the named groups of a pattern.
pub(crate) fn captures(pattern: &Regex, line: &[u8], spelling: Spelling) -> Result<Fields, RowFault> {
    let found = pattern.captures(line).ok_or(RowFault::NoMatch)?;

    let mut values = Map::new();
    let mut is_respelled = false;
    for (name, group) in pattern.capture_names().flatten().filter_map(|name| Some((name, found.name(name)?)))
    {
        let raw = str::from_utf8(group.as_bytes()).map_err(|_| RowFault::NotUtf8)?;
        let text = match spelling {
            Spelling::Current if !raw.is_empty() => {
                or_blank(logged(raw, line[..group.start()].ends_with(b"/")))
            }
            _ => raw.to_owned(),
        };

        is_respelled |= text != raw || text == BLANK;
        values.insert(name.to_owned(), text.into());
    }

    Ok(Fields::new(values, spelling, is_respelled))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_path_reaches_nested_fields_and_list_items() {
        let values = json!({
            "user": {"username": "ann", "groups": ["a", "b"]},
            "labels": {"app.kubernetes.io/name": "deeds"},
            "agent": [{"requestor": false, "name": "proxy", "type": {"code": "x"}}, {"requestor": true, "name": "ann", "note": ""}],
            "user.id": 7,
        });
        let row: Fields = values.as_object().unwrap().clone().into_iter().collect();
        for (path, expected) in [
            ("user.username", Some("ann")),
            ("user.groups.1", Some("b")),
            ("user.groups.2", None),
            ("labels.app.kubernetes.io/name", Some("deeds")),
            ("agent.0.name", Some("proxy")),
            ("agent.requestor=true.name", Some("ann")),
            ("agent.requestor=true.note", None),
            ("agent.requestor=maybe.name", None),
            ("agent.type.code=x.name", Some("proxy")),
            ("user.id", Some("7")),
            ("user.username.first", None),
        ] {
            assert_eq!(row.get(path).and_then(scalar_text).as_deref(), expected, "{path}");
            let read = object(values.to_string().as_bytes(), &[path.to_owned()], Spelling::Current).unwrap();
            assert_eq!(read.get(path).and_then(scalar_text).as_deref(), expected, "{path} alone");
        }
    }
}
