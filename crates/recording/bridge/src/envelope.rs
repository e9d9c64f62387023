//! Extracts the rows from the envelopes that log shippers send, such as an OTLP export.

mod otlp;

use std::collections::BTreeMap;

use http::{HeaderMap, header};
use muniment_log_parser::{Mapping, rows_at};
use percent_encoding::percent_decode;
use serde::Deserialize;
use serde_json::value::{RawValue, to_raw_value};

use crate::refusal::Refusal;

/// How a source's bodies hold their rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Envelope {
    /// Lines, objects or a list of objects.
    #[default]
    None,
    /// An `EventList` of the audit webhook, or the lines of an audit log.
    Kubernetes,
    /// An OTLP log export in JSON, whose records have the rows as their bodies.
    OtlpJson,
    /// CloudEvents in structured, batched or binary mode.
    Cloudevents,
}

/// The rows of a body, a line each.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Opened {
    /// The rows.
    pub lines: Vec<u8>,
    /// The items that hold no row, a line each.
    pub others: Vec<u8>,
}

impl Envelope {
    /// Whether its rows are always JSON objects.
    pub(crate) const fn has_objects(self) -> bool {
        matches!(self, Self::Kubernetes | Self::Cloudevents)
    }

    /// Refuses OTLP in protobuf, which the bridge cannot read. The sender can be configured to send JSON.
    pub(crate) fn check_headers(self, headers: &HeaderMap) -> Result<(), Refusal> {
        let content_type =
            headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        if self == Self::OtlpJson && content_type.contains("protobuf") {
            return Err(Refusal::new("encoding", "OTLP must be JSON: set `encoding: json` in the exporter"));
        }
        Ok(())
    }

    /// Returns the rows, or `None` if the body needs no unwrapping. `reads_json` is whether the source's
    /// mapping reads JSON.
    ///
    /// # Errors
    /// If the body is not this kind of envelope.
    pub fn open(
        self,
        headers: &HeaderMap,
        body: &[u8],
        reads_json: bool,
    ) -> Result<Option<Opened>, &'static str> {
        let json = str::from_utf8(body).unwrap_or_default().trim_start_matches('\u{feff}').trim();

        match self {
            Self::Cloudevents if headers.contains_key("ce-specversion") => {
                let event = binary_event(headers, body).ok_or("the event's headers cannot be read")?;
                Ok(Some(Opened::of([event.get()])))
            }
            // The mapping's reader handles other bodies, and isolates their bad rows.
            Self::None | Self::Cloudevents if !reads_json => Ok(None),
            Self::None | Self::Cloudevents => Ok((!starts_with_row(body)).then(|| values(json)).flatten()),
            Self::Kubernetes => match rows_at(json, "items").filter(|_| json.starts_with('{')) {
                Some(items) => Ok(Some(Opened::of(items))),
                None if starts_with_row(body) => Ok(None),
                None => Err("the body is neither an EventList nor events in JSON"),
            },
            Self::OtlpJson if json == "{}" => Ok(Some(Opened::default())),
            Self::OtlpJson => {
                otlp::rows(json, reads_json).map(Some).ok_or("the body is not an OTLP log export in JSON")
            }
        }
    }
}

/// Takes lines out of objects such as `{"log": "the line"}`. `None` if the body does not start with one.
pub(crate) fn unwrapped(body: &[u8], mapping: &Mapping) -> Option<Vec<u8>> {
    let lines = || body.split_inclusive(|byte| *byte == b'\n');
    mapping.unwrapped(lines().next()?)?;
    let unwrap =
        |line: &[u8]| mapping.unwrapped(line).map_or_else(|| line.to_vec(), |row| (row + "\n").into());
    Some(lines().flat_map(unwrap).collect())
}

impl Opened {
    fn of<'a>(values: impl IntoIterator<Item = &'a str>) -> Self {
        let mut opened = Self::default();
        values.into_iter().for_each(|value| push_line(&mut opened.lines, value));
        opened
    }
}

/// Appends valid JSON as one line. Its line breaks can only be white space between tokens.
fn push_line(lines: &mut Vec<u8>, json: &str) {
    lines.extend(json.bytes().map(|byte| if b"\r\n".contains(&byte) { b' ' } else { byte }));
    lines.push(b'\n');
}

/// Whether a body starts with a line that is one JSON object.
fn starts_with_row(body: &[u8]) -> bool {
    let line = String::from_utf8_lossy(
        body.trim_ascii_start().split(|byte| *byte == b'\n').next().unwrap_or_default(),
    );
    let line = line.trim_start_matches('\u{feff}');
    line.starts_with('{') && serde_json::from_str::<&RawValue>(line).is_ok()
}

/// The JSON values that follow each other, or are the items of a list. If the text is cut off, its last part
/// is set aside. `None` if it is not JSON.
fn values(json: &str) -> Option<Opened> {
    if let Some(items) = json.starts_with('[').then(|| rows_at(json, "")).flatten() {
        return Some(Opened::of(items));
    }

    let mut opened = Opened::default();
    let is_list = json.starts_with('[');
    let mut rest = &json[usize::from(is_list)..];
    loop {
        let mut values = serde_json::Deserializer::from_str(rest).into_iter::<&RawValue>();
        match values.next() {
            Some(Ok(value)) => push_line(&mut opened.lines, value.get()),
            // An unfinished line may be followed by whole ones, which the mapping's reader isolates.
            Some(Err(error))
                if error.is_eof() && !opened.lines.is_empty() && (is_list || !rest.contains('\n')) =>
            {
                push_line(&mut opened.others, rest);
                return Some(opened);
            }
            Some(Err(_)) => return None,
            None if opened.lines.is_empty() => return None,
            None => {
                // A list without its closing bracket may have lost items. Reject a lone `[`, so that an
                // operator notices.
                opened.others.extend(if is_list { &b"[\n"[..] } else { &[] });
                return Some(opened);
            }
        }

        rest = rest[values.byte_offset()..].trim_start();
        rest = rest.strip_prefix(',').filter(|_| is_list).unwrap_or(rest);
    }
}

/// The structured form of an event whose attributes are headers. Data that is not JSON becomes a string.
fn binary_event(headers: &HeaderMap, body: &[u8]) -> Option<Box<RawValue>> {
    let mut event = BTreeMap::new();
    for (name, value) in headers {
        if let Some(attribute) = name.as_str().strip_prefix("ce-") {
            let value = percent_decode(value.as_bytes()).decode_utf8_lossy();
            event.insert(attribute, to_raw_value(&value).ok()?);
        }
    }
    if !body.is_empty() {
        let data = serde_json::from_slice(body).or_else(|_| to_raw_value(&String::from_utf8_lossy(body)));
        event.insert("data", data.ok()?);
    }
    to_raw_value(&event).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::{Value, json};

    use super::*;

    fn rows(envelope: Envelope, body: &str) -> Vec<Value> {
        let opened = envelope.open(&HeaderMap::new(), body.as_bytes(), true).unwrap();
        let lines = opened.map_or_else(|| body.as_bytes().to_vec(), |opened| opened.lines);
        String::from_utf8(lines).unwrap().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn every_envelope_gives_its_rows_back(texts in prop::collection::vec("(?s).{0,12}", 0..4), is_pretty: bool) {
            let expected: Vec<Value> = texts.iter().map(|text| json!({"a": text, "items": [text]})).collect();
            let records: Vec<Value> = expected.iter().map(|row| json!({"body": {"stringValue": row.to_string()}})).collect();
            for (envelope, body) in [
                (Envelope::None, json!(expected)),
                (Envelope::Cloudevents, json!(expected)),
                (Envelope::Kubernetes, json!({"kind": "EventList", "items": expected})),
                (Envelope::OtlpJson, json!({"resourceLogs": [{}, {"scopeLogs": [{"logRecords": records}]}]})),
            ] {
                let body = if is_pretty { format!("{body:#}") } else { body.to_string() };
                prop_assert_eq!(&rows(envelope, &body), &expected);
            }
        }

        #[test]
        fn objects_that_are_cut_off_give_the_whole_ones_and_set_the_rest_aside(
            texts in prop::collection::vec("(?s).{0,12}", 2..5), is_list: bool, cut in 1_usize..9,
        ) {
            let rows: Vec<String> = texts.iter().map(|text| json!({"a": text, "b": [1, 2]}).to_string()).collect();
            let whole = if is_list { format!("[{}]", rows.join(" ,\n")) } else { rows.concat() };
            let open = |body: &str| Envelope::None.open(&HeaderMap::new(), body.as_bytes(), true).unwrap().unwrap();
            prop_assert_eq!(open(&whole), Opened::of(rows.iter().map(String::as_str)));
            let opened = open(&whole[..whole.len() - cut]);
            let kept = rows.len() - usize::from(!is_list || cut > 1);
            prop_assert_eq!(opened.lines, Opened::of(rows[..kept].iter().map(String::as_str)).lines);
            prop_assert_eq!(opened.others.split_inclusive(|byte| *byte == b'\n').count(), 1);
        }

        #[test]
        fn a_truncated_envelope_is_never_taken_for_an_empty_one(length in 0_usize..29) {
            for (envelope, body) in [
                (Envelope::Kubernetes, r#"{"items":[{"a":1},{"a":"22"}]}"#),
                (Envelope::OtlpJson, r#"{"resourceLogs":[{"scopeLogs":[]}]}"#),
            ] {
                prop_assert!(envelope.open(&HeaderMap::new(), &body.as_bytes()[..length], true).is_err());
            }
        }
    }

    #[test]
    fn a_log_record_without_one_line_of_text_is_set_aside() {
        let records = json!([{"body": {"stringValue": "a\n"}}, {"body": {"stringValue": "b\nc"}}, {}]);
        let export = json!({"resourceLogs": [{"scopeLogs": [{"logRecords": records}]}]});
        let others = b"{\"body\":{\"stringValue\":\"b\\nc\"}}\n{}\n".to_vec();
        assert_eq!(otlp::rows(&export.to_string(), true), Some(Opened { lines: b"a\n".to_vec(), others }));
    }
}
