//! Takes the rows out of what shippers wrap them in.

use std::collections::BTreeMap;

use http::{HeaderMap, header};
use muniment_intake::rows_at;
use percent_encoding::percent_decode;
use serde::Deserialize;
use serde_json::value::{RawValue, to_raw_value};

use crate::refusal::Refusal;

/// How a source's bodies hold their rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Envelope {
    /// Lines, one object or a list of objects.
    #[default]
    None,
    /// An `EventList` of the audit webhook.
    Kubernetes,
    /// An OTLP log export in JSON, whose records have the rows as text bodies.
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

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct LogExport<'a> {
    #[serde(borrow)]
    resource_logs: Vec<ResourceLogs<'a>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ResourceLogs<'a> {
    #[serde(borrow, default)]
    scope_logs: Vec<ScopeLogs<'a>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ScopeLogs<'a> {
    #[serde(borrow, default)]
    log_records: Vec<&'a RawValue>,
}

#[derive(Deserialize)]
struct LogRecord {
    body: TextBody,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct TextBody {
    string_value: String,
}

impl Envelope {
    /// Whether its rows are always JSON objects.
    pub(crate) const fn has_objects(self) -> bool {
        matches!(self, Self::Kubernetes | Self::Cloudevents)
    }

    /// Refuses a body that the sender can be configured to send in a readable form.
    pub(crate) fn check_headers(self, headers: &HeaderMap) -> Result<(), Refusal> {
        let content_type =
            headers.get(header::CONTENT_TYPE).and_then(|it| it.to_str().ok()).unwrap_or_default();
        if self == Self::OtlpJson && content_type.contains("protobuf") {
            return Err(Refusal::new("encoding", "OTLP must be JSON: set `encoding: json` in the exporter"));
        }
        Ok(())
    }

    /// Returns the rows, or `None` if the body is its rows already. `reads_json` is whether the mapping does.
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
            Self::None | Self::Cloudevents if json.starts_with('[') => Ok(rows_at(json, "").map(Opened::of)),
            Self::None | Self::Cloudevents => {
                let whole = serde_json::from_str::<&RawValue>(json).ok().filter(|_| json.contains('\n'));
                Ok(whole.map(|object| Opened::of([object.get()])))
            }
            Self::Kubernetes => {
                let items = rows_at(json, "items").filter(|_| json.starts_with('{'));
                Ok(Some(Opened::of(items.ok_or("the body is not an EventList in JSON")?)))
            }
            Self::OtlpJson if json == "{}" => Ok(Some(Opened::default())),
            Self::OtlpJson => log_records(json).map(Some).ok_or("the body is not an OTLP log export in JSON"),
        }
    }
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

fn log_records(json: &str) -> Option<Opened> {
    let export: LogExport<'_> = serde_json::from_str(json).ok()?;
    let mut opened = Opened::default();
    for record in export.resource_logs.iter().flat_map(|it| &it.scope_logs).flat_map(|it| &it.log_records) {
        let row = serde_json::from_str(record.get()).map(|LogRecord { body }| body.string_value);
        // A body of several lines would become several rows, of which a caller may have written some.
        match row.as_deref().map(str::trim_end) {
            Ok(row) if !row.contains('\n') => opened.lines.extend([row.as_bytes(), b"\n"].concat()),
            _ => push_line(&mut opened.others, record.get()),
        }
    }
    Some(opened)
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
        assert_eq!(log_records(&export.to_string()), Some(Opened { lines: b"a\n".to_vec(), others }));
    }
}
