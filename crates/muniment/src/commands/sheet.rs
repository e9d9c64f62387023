//! Records as spreadsheet rows: one column per field, and times in a format that spreadsheets parse.

use chrono::{DateTime, FixedOffset, Local, Offset as _};
use muniment_client::LedgerRecord;
use muniment_core::UnixMillis;
use muniment_io::console;
use muniment_reader::Bureaus;
use serde_json::Value;

use super::period::{local, span};
use super::view::{about, flags, kind_name, meaning};
use crate::cli::RowsFormat;
use crate::proto_json;
use crate::rows::csv_line;

/// The columns that every record has. Columns for its fields follow.
pub(super) const COLUMNS: &[&str] = &[
    "leaf",
    "kind",
    "submitter",
    "occurred_at",
    "occurred_until",
    "accepted_at",
    "utc_offset",
    "flags",
    "meaning",
    "what",
];
/// Record fields that already have a column, or are of no interest.
const SKIPPED_FIELDS: &[&str] = &["schema_version", "ledger_id", "submitter", "occurred_at"];

/// A record's cells under [`COLUMNS`].
pub(super) fn cells(record: &LedgerRecord, bureaus: &Bureaus) -> Vec<String> {
    let stub = &record.stub;
    let (from, until) = span(record);
    let zone = zone(record);

    vec![
        record.leaf.to_string(),
        kind_name(stub.kind).to_owned(),
        bureaus.name(stub.submitter),
        time(from, zone),
        time(until, zone),
        time(local(stub.accepted_at), zone),
        format!("UTC{zone}"),
        flags(stub.verdict).join(" "),
        stub.verdict.flags().map(meaning).collect::<Vec<_>>().join("; "),
        about(record, bureaus),
    ]
}

/// The offset of all times in a record's row: the local one when the event occurred. One column states it for
/// the whole row, even if daylight saving time has changed since.
fn zone(record: &LedgerRecord) -> FixedOffset {
    span(record).0.map_or_else(|| Local::now().offset().fix(), |from| from.offset().fix())
}

/// A record's values, each with the name of its column.
pub(super) type Row = Vec<(String, String)>;

/// A sheet's columns: the common ones, and every field that any of its records has.
pub(super) struct Sheet {
    pub(super) columns: Vec<String>,
}

impl Sheet {
    pub(super) fn new() -> Self {
        Self { columns: COLUMNS.iter().map(|name| (*name).to_owned()).collect() }
    }

    /// Adds the columns that a row needs.
    pub(super) fn widen(&mut self, row: Row) {
        for (name, _) in row {
            if !self.columns.contains(&name) {
                self.columns.push(name);
            }
        }
    }

    /// Moves a column to the end, so that it follows all of the records' own fields.
    pub(super) fn move_last(&mut self, name: &str) {
        self.columns.sort_by_key(|column| column == name);
    }

    /// A row under these columns.
    pub(super) fn line(&self, row: Row) -> String {
        let mut cells = vec![String::new(); self.columns.len()];
        for (name, cell) in row {
            if let Some(column) = self.columns.iter().position(|column| *column == name) {
                cells[column] = cell;
            }
        }
        csv_line(&cells)
    }
}

pub(super) fn row(record: &LedgerRecord, bureaus: &Bureaus) -> anyhow::Result<Row> {
    let names = COLUMNS.iter().map(|name| (*name).to_owned());
    Ok(names.zip(cells(record, bureaus)).chain(fields(record)?).collect())
}

/// Prints rows of cells as CSV, or else as a table.
pub(super) fn print(table: &muniment_findings::Table, format: RowsFormat) -> anyhow::Result<()> {
    print_each(&table.columns, |visit| table.rows.iter().cloned().try_for_each(visit), format)
}

/// Prints rows that may not fit in memory. `each` must visit them whenever it is called.
pub(super) fn print_each(
    columns: &[&'static str],
    each: impl Fn(&mut dyn FnMut(Vec<String>) -> anyhow::Result<()>) -> anyhow::Result<()>,
    format: RowsFormat,
) -> anyhow::Result<()> {
    if format == RowsFormat::Csv {
        console::result(head(columns))?;
        return each(&mut |cells| Ok(console::result(csv_line(&cells))?));
    }

    let mut table = crate::rows::Table::new(columns);
    each(&mut |cells| {
        table.widen(&cells);
        Ok(())
    })?;
    console::result(table.head())?;
    each(&mut |cells| Ok(console::result(table.line(&cells))?))
}

/// The header line. It starts with a byte order mark, by which spreadsheets recognise UTF-8.
pub(super) fn head(columns: &[impl AsRef<str>]) -> String {
    format!("\u{feff}{}", csv_line(columns))
}

/// A record's fields as columns. Body fields have no prefix, because the kind has its own column.
fn fields(record: &LedgerRecord) -> anyhow::Result<Vec<(String, String)>> {
    let Some(found) = &record.record else { return Ok(Vec::new()) };
    let found = proto_json::to_json("muniment.v1.Record", found)?;
    let zone = zone(record);

    let mut fields = Vec::new();

    for (name, value) in found.as_object().into_iter().flatten() {
        if name == kind_name(record.stub.kind) {
            for (name, value) in value.as_object().into_iter().flatten() {
                flatten(name, value, zone, &mut fields);
            }
        } else if !SKIPPED_FIELDS.contains(&name.as_str()) {
            flatten(&format!("record.{name}"), value, zone, &mut fields);
        }
    }
    Ok(fields)
}

/// Flattens JSON into named cells. A list is one cell, and so is a leaf reference.
fn flatten(name: &str, value: &Value, zone: FixedOffset, fields: &mut Vec<(String, String)>) {
    let cell = match value {
        Value::Object(object) => match object.get("index").filter(|_| object.len() == 1) {
            Some(leaf) => leaf.to_string(),
            None => {
                for (below, value) in object {
                    flatten(&format!("{name}.{below}"), value, zone, fields);
                }
                return;
            }
        },
        Value::Array(items) if items.iter().all(Value::is_string) => {
            items.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(" ")
        }
        Value::String(text) => text.clone(),
        Value::Number(number) => match (name.strip_suffix("_ms"), number.as_u64()) {
            (Some(name), Some(ms)) => {
                fields.push((name.to_owned(), time(local(UnixMillis(ms)), zone)));
                return;
            }
            _ => number.to_string(),
        },
        other => other.to_string(),
    };
    fields.push((name.to_owned(), cell));
}

/// Formats a time so that spreadsheets parse it.
fn time(time: Option<DateTime<Local>>, zone: FixedOffset) -> String {
    let shown = |time: DateTime<Local>| time.with_timezone(&zone).format("%Y-%m-%d %H:%M:%S").to_string();
    time.map_or_else(String::new, shown)
}
