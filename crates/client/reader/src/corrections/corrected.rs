//! A record's corrections as they are printed beside it, each with the value that it replaces.

use std::collections::BTreeMap;
use std::fmt;

use muniment_client::LedgerRecord;
use prost_reflect::SerializeOptions;
use serde::Serialize;
use serde_json::Value;

use super::Corrections;
use super::values::dynamic;
use crate::words::kind_name;

/// One correction of a record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct Corrected {
    /// The correction's leaf.
    pub leaf: u64,
    field: String,
    /// The record's value, or that of the previous correction of this field. Empty if there is none.
    was: String,
    value: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    reason: String,
}

impl Corrections {
    /// The corrections of a record, oldest first.
    #[must_use]
    pub fn printed(&self, record: &LedgerRecord) -> Vec<Corrected> {
        let mut previous: BTreeMap<&str, &String> = BTreeMap::new();
        let mut all = Vec::new();

        for correction in self.of(record) {
            let (field, value) = (correction.field_in(record), &correction.value);
            let was = previous.insert(field, value).cloned().or_else(|| stated_value(record, field));
            let (field, was, value) = (field.to_owned(), was.unwrap_or_default(), value.clone());
            all.push(Corrected {
                leaf: correction.leaf.0,
                field,
                was,
                value,
                reason: correction.reason.clone(),
            });
        }
        all
    }
}

impl fmt::Display for Corrected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { leaf, field, was, value, .. } = self;
        write!(f, "by leaf {leaf}: {} is {value:?}, ", field.escape_debug())?;
        if was.is_empty() { write!(f, "was not stated") } else { write!(f, "was {was:?}") }
    }
}

/// The value at a path of names in a record's body, or else in its envelope.
fn stated_value(found: &LedgerRecord, path: &str) -> Option<String> {
    let options = SerializeOptions::new().use_proto_field_name(true).stringify_64_bit_integers(false);
    let record = dynamic(found.record.as_ref()?)?;
    let record = record.serialize_with_options(serde_json::value::Serializer, &options).ok()?;
    let roots = [&record[kind_name(found.stub.kind)], &record];
    roots.into_iter().find_map(|root| path.split('.').try_fold(root, |value, name| value.get(name))).map(text)
}

/// A list is written with spaces, and a leaf as its index.
fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join(" "),
        other => other.get("index").unwrap_or(other).to_string(),
    }
}
