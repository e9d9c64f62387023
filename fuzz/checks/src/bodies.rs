//! The bodies that log shippers post to the bridge.

use std::sync::Arc;

use http::{HeaderMap, HeaderName, HeaderValue};
use muniment_bridge::{Envelope, Opened};
use muniment_log_parser::{Import, Rows};
use serde_json::{Value, json};

use crate::Target;
use crate::fixtures::{choose, chosen};
use crate::frames::{NEXT_FILE, first_file};
use crate::logs::{self, CLOUDEVENTS, KUBERNETES, NGINX, NGINX_JSON, Sample};

/// Each source's envelope and mapping.
const SOURCES: [(Envelope, usize); 6] = [
    (Envelope::None, NGINX_JSON),
    (Envelope::None, NGINX),
    (Envelope::Kubernetes, KUBERNETES),
    (Envelope::OtlpJson, NGINX_JSON),
    (Envelope::OtlpJson, NGINX),
    (Envelope::Cloudevents, CLOUDEVENTS),
];

/// The first byte chooses a source, and a body follows. A second file has the request's headers.
pub struct Bodies {
    samples: Vec<Sample>,
    imports: Vec<Arc<Import>>,
}

impl Target for Bodies {
    fn new() -> Self {
        let samples = logs::samples();
        Self { imports: samples.iter().map(|it| Arc::new(logs::import(&it.mapping))).collect(), samples }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let log = |at: usize| String::from_utf8_lossy(&self.samples[at].log).into_owned();
        let objects = |at| -> Vec<Value> {
            serde_json::Deserializer::from_str(&log(at)).into_iter().flatten().collect()
        };
        let otlp = |at| {
            let records: Vec<Value> =
                log(at).lines().map(|it| json!({"body": {"stringValue": it}})).collect();
            json!({"resourceLogs": [{"scopeLogs": [{"logRecords": records}]}]}).to_string()
        };
        let bodies = [
            (0, log(NGINX_JSON)),
            (0, json!(objects(NGINX_JSON)).to_string()),
            (0, format!("{:#}", objects(NGINX_JSON)[0])),
            (1, log(NGINX)),
            (2, json!({"kind": "EventList", "items": objects(KUBERNETES)}).to_string()),
            (3, otlp(NGINX_JSON)),
            (4, otlp(NGINX)),
            (5, log(CLOUDEVENTS)),
        ];
        let headers =
            b"ce-specversion:1.0\nce-type:read\nce-source:%2Fs\nce-id:e1\nce-time:2026-12-02T09:00:00Z";
        let binary = chosen(5, &[&br#"{"consumer":"org:1"}"#[..], &NEXT_FILE, headers].concat());
        bodies.iter().map(|(at, body)| chosen(*at, body.as_bytes())).chain([binary]).collect()
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        (0..SOURCES.len()).flat_map(|at| [chosen(at, b"{}"), chosen(at, br#"[{"items":[1]}"#)]).collect()
    }

    fn words(&self) -> Vec<String> {
        logs::words()
    }

    fn check(&self, input: &[u8]) -> bool {
        let (&(envelope, at), input) = choose(&SOURCES, input);
        let ((body, headers), mapping) = (first_file(input), &self.samples[at].mapping);
        let headers: HeaderMap =
            headers.unwrap_or_default().split(|it| *it == b'\n').filter_map(header).collect();
        let lines = match envelope.open(&headers, body, mapping.reads_json()) {
            Err(_) => return false,
            Ok(None) => body.to_vec(),
            Ok(Some(opened)) => {
                let is_binary = envelope == Envelope::Cloudevents && headers.contains_key("ce-specversion");
                check_opened(envelope, (!is_binary).then_some(body), &opened);
                opened.lines
            }
        };
        Rows::of_bytes("body", lines.into(), mapping, Arc::clone(&self.imports[at])).is_ok_and(logs::check)
    }
}

fn header(line: &[u8]) -> Option<(HeaderName, HeaderValue)> {
    let (name, value) = line.split_at(line.iter().position(|byte| *byte == b':')?);
    HeaderName::from_bytes(name).ok().zip(HeaderValue::from_bytes(&value[1..]).ok())
}

/// Compares the rows with those that a plain JSON parser finds, so that none is lost, split or invented.
/// `body` is absent if it is one event's data.
fn check_opened(envelope: Envelope, body: Option<&[u8]>, Opened { lines, others }: &Opened) {
    let rows: Vec<&[u8]> =
        [lines, others].iter().flat_map(|it| it.split_inclusive(|byte| *byte == b'\n')).collect();
    let Some(body) = body else { return assert_eq!(rows.len(), 1) };
    let Ok(body) = serde_json::from_slice::<Value>(body) else { return };
    let items = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let expected = match envelope {
        Envelope::OtlpJson => {
            let below =
                |values: Vec<Value>, name: &str| values.iter().flat_map(|it| items(&it[name])).collect();
            // serde also reads a list as an object's fields, in order.
            let levels = ["resourceLogs", "scopeLogs", "logRecords"];
            return assert!(rows.len() >= levels.into_iter().fold(vec![body], below).len());
        }
        Envelope::Kubernetes => items(&body["items"]),
        Envelope::None | Envelope::Cloudevents if body.is_array() => items(&body),
        Envelope::None | Envelope::Cloudevents => vec![body],
    };
    let found: Result<Vec<Value>, _> = rows.into_iter().map(serde_json::from_slice).collect();
    assert_eq!(found.ok(), Some(expected));
}
