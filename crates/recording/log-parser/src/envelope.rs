//! JSON objects that hold a list of rows, such as CloudTrail's files, FHIR Bundles and Kubernetes EventLists.

use std::ops::Range;

use encoding_rs::{Encoding, UTF_8};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::fields::{find, member};
use crate::objects::sign;

/// The maximum nesting depth at which a list of rows is searched for.
const DEPTH_MAX: usize = 3;

/// The rows of an envelope that are still to be read.
#[derive(Default)]
pub(crate) struct Envelope {
    text: Vec<u8>,
    rows: std::vec::IntoIter<Range<usize>>,
    /// The offset of the last row in `text`, and its line number in the file.
    at: (usize, u64),
}

impl Envelope {
    /// Takes the object out of `text`, which starts on `line`, if it has a list at `path`.
    pub(crate) fn open(
        text: &mut Vec<u8>,
        line: u64,
        path: &str,
        encoding: &'static Encoding,
    ) -> Option<Self> {
        let masked;
        let json = match str::from_utf8(text) {
            Ok(json) if encoding == UTF_8 => json,
            // Rows keep their bytes, so the structure is read from a copy of the same length in ASCII.
            _ => {
                let mut decoder = encoding.new_decoder_without_bom_handling();
                let mask =
                    |byte: &u8| Some(sign(&mut decoder, *byte)).filter(|ascii| *ascii != 0).unwrap_or(b'?');
                masked = text.iter().map(mask).map(char::from).collect::<String>();
                &masked
            }
        };

        // Most objects are rows, so avoid parsing them twice.
        if !json.contains(&format!("\"{}", path.split('.').next()?)) {
            return None;
        }

        let range = |row: &str| {
            let start = row.as_ptr().addr() - json.as_ptr().addr();
            start..start + row.len()
        };
        let rows: Vec<_> = rows_at(json.trim(), path)?.into_iter().map(range).collect();
        Some(Self { text: std::mem::take(text), rows: rows.into_iter(), at: (0, line) })
    }

    /// Puts the next row into `text`, and returns its line.
    pub(crate) fn next(&mut self, text: &mut Vec<u8>) -> Option<u64> {
        let row = self.rows.next()?;
        let line_ends = self.text[self.at.0..row.start].iter().filter(|byte| **byte == b'\n').count();
        self.at = (row.start, self.at.1 + line_ends as u64);
        text.extend_from_slice(&self.text[row]);
        text.push(b'\n');
        Some(self.at.1)
    }
}

/// The rows at a path that leads to or through a list. An item that lacks the rest of the path is a row
/// itself, so that it is reported or counted.
#[must_use]
pub fn rows_at<'a>(json: &'a str, path: &str) -> Option<Vec<&'a str>> {
    if !json.starts_with('[') {
        let (value, rest) = member(json, path)?;
        return rows_at(value, rest);
    }

    let row = |item: &'a RawValue| {
        let (mut json, mut rest) = (item.get(), path);
        while !rest.is_empty() {
            let Some(below) = member(json, rest) else { return item.get() };
            (json, rest) = below;
        }
        json
    };

    Some(serde_json::from_str::<Vec<&RawValue>>(json).ok()?.into_iter().map(row).collect())
}

/// Returns the path of a list whose first item has one of `fields`, unless the object itself has one.
pub(crate) fn list_with(object: &[u8], fields: &[String]) -> Option<String> {
    fn below(value: &Value, fields: &[String], is_in_list: bool, depth: usize) -> Option<Vec<String>> {
        match value {
            Value::Array(items) => below(items.first()?, fields, true, depth.checked_sub(1)?),
            _ if fields.iter().any(|field| find(value, field).is_some()) => is_in_list.then(Vec::new),
            _ => value.as_object()?.iter().find_map(|(name, value)| {
                Some([vec![name.clone()], below(value, fields, is_in_list, depth.checked_sub(1)?)?].concat())
            }),
        }
    }
    let object = serde_json::from_str(&String::from_utf8_lossy(object)).ok()?;
    Some(below(&object, fields, false, DEPTH_MAX + 1)?.join("."))
}
