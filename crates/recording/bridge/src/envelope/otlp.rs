//! OTLP log exports in JSON.

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::{Opened, push_line};

// As in all of protobuf's JSON, a list may be absent or null.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct LogExport<'a> {
    /// Required, because any other object would pass as an empty export.
    #[serde(borrow, deserialize_with = "Option::deserialize")]
    resource_logs: Option<Vec<ResourceLogs<'a>>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ResourceLogs<'a> {
    #[serde(borrow)]
    scope_logs: Option<Vec<ScopeLogs<'a>>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ScopeLogs<'a> {
    #[serde(borrow)]
    log_records: Option<Vec<&'a RawValue>>,
}

/// The records' bodies: a line of text each, or an object that a collector has parsed.
pub(super) fn rows(json: &str, reads_json: bool) -> Option<Opened> {
    let export: LogExport<'_> = serde_json::from_str(json).ok()?;
    let scopes =
        export.resource_logs.iter().flatten().flat_map(|resource| resource.scope_logs.iter().flatten());

    let mut opened = Opened::default();
    for record in scopes.flat_map(|scope| scope.log_records.iter().flatten()) {
        let body =
            serde_json::from_str::<Value>(record.get()).map_or(Value::Null, |record| plain(&record["body"]));
        match body {
            // A body of several lines would become several rows, and a caller could forge one by sending a
            // line break.
            Value::String(row) if !row.trim_end().contains('\n') => {
                opened.lines.extend([row.trim_end().as_bytes(), b"\n"].concat());
            }
            Value::Object(_) if reads_json => push_line(&mut opened.lines, &body.to_string()),
            _ => push_line(&mut opened.others, record.get()),
        }
    }

    Some(opened)
}

/// The JSON value that an `AnyValue` stands for. An integer may be a string, which mappings read alike.
fn plain(any: &Value) -> Value {
    let values = |name: &str| {
        any.get(name)
            .filter(|list| !list.is_null())
            .map(|list| list["values"].as_array().into_iter().flatten())
    };

    if let Some(pairs) = values("kvlistValue") {
        return pairs.map(|pair| (pair["key"].as_str().unwrap_or_default(), plain(&pair["value"]))).collect();
    }
    if let Some(items) = values("arrayValue") {
        return items.map(plain).collect();
    }

    let scalars = ["stringValue", "intValue", "doubleValue", "boolValue"].map(|name| &any[name]);
    scalars.into_iter().find(|scalar| !scalar.is_null()).cloned().unwrap_or_default()
}
