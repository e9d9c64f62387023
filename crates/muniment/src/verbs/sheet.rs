//! Records as rows of a spreadsheet: a column a field, and times that it reads as times.

use chrono::{DateTime, FixedOffset, Local, Offset as _};
use muniment_client::LedgerRecord;
use muniment_core::UnixMillis;
use serde_json::Value;

use super::bureau::Bureaus;
use super::period::{local, span};
use super::record::meaning;
use super::view::{about, flags, kind_name};
use crate::cli::RowsFormat;
use crate::rows::{Rows, csv_line};
use crate::{console, proto_json};

/// Headings that every record has values for; those of its fields follow.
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
/// Fields of a record that the columns have already, or that say nothing about it.
const PASSED_OVER: &[&str] = &["schema_version", "ledger_id", "submitter", "occurred_at"];
/// What spreadsheets take for the beginning of a formula: others may have written it.
const FORMULA: [char; 5] = ['=', '+', '-', '@', '\t'];

/// A record's cells under [`COLUMNS`].
pub(super) fn cells(record: &LedgerRecord, bureaus: &Bureaus) -> Vec<String> {
    let stub = &record.stub;
    let ((from, until), zone) = (span(record), zone(record));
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

/// The zone of all times in a record's row: one column names it, and an hour may have been added to or taken from local time since it happened.
fn zone(record: &LedgerRecord) -> FixedOffset {
    span(record).0.map_or_else(|| Local::now().offset().fix(), |from| from.offset().fix())
}

/// What a record says, each value under the name of its column.
pub(super) type Row = Vec<(String, String)>;

/// The columns of a sheet: those of all records, and of the fields that one of them has.
pub(super) struct Sheet {
    pub(super) columns: Vec<String>,
}

impl Sheet {
    pub(super) fn new() -> Self {
        Self { columns: COLUMNS.iter().map(|name| (*name).to_owned()).collect() }
    }

    /// Makes room for a row.
    pub(super) fn widen(&mut self, row: Row) {
        for (name, _) in row {
            if !self.columns.contains(&name) {
                self.columns.push(name);
            }
        }
    }

    /// A row under these columns.
    pub(super) fn line(&self, row: Row) -> String {
        let mut cells = vec![String::new(); self.columns.len()];
        for (name, cell) in row {
            if let Some(column) = self.columns.iter().position(|column| *column == name) {
                cells[column] = cell;
            }
        }
        line(&cells)
    }
}

/// A record as a row.
pub(super) fn row(record: &LedgerRecord, bureaus: &Bureaus) -> anyhow::Result<Row> {
    let names = COLUMNS.iter().map(|name| (*name).to_owned());
    Ok(names.zip(cells(record, bureaus)).chain(fields(record)?).collect())
}

/// Prints rows of cells as CSV, or else as a table.
pub(super) fn print(
    columns: &[&'static str],
    rows: impl Iterator<Item = Vec<String>>,
    format: RowsFormat,
) -> anyhow::Result<()> {
    if format == RowsFormat::Csv {
        let mut lines = std::iter::once(head(columns)).chain(rows.map(|cells| line(&cells)));
        return Ok(lines.try_for_each(console::result)?);
    }
    let mut table = Rows::new(columns);
    rows.for_each(|cells| table.push(cells, Value::Null));
    table.print(RowsFormat::Table)
}

/// A line of headings. It begins with the mark by which spreadsheets know UTF-8.
pub(super) fn head(columns: &[impl AsRef<str>]) -> String {
    format!("\u{feff}{}", csv_line(columns))
}

/// A line of cells, of which none is a formula.
pub(super) fn line(cells: &[String]) -> String {
    let cells =
        cells.iter().map(|cell| if cell.starts_with(FORMULA) { format!("'{cell}") } else { cell.clone() });
    csv_line(&cells.collect::<Vec<_>>())
}

/// What a record says, field by field. Those of its body stand for themselves: its kind has a column.
fn fields(record: &LedgerRecord) -> anyhow::Result<Vec<(String, String)>> {
    let (mut fields, zone) = (Vec::new(), zone(record));
    let Some(found) = &record.record else { return Ok(fields) };
    let found = proto_json::to_json("muniment.v1.Record", found)?;
    for (name, value) in found.as_object().into_iter().flatten() {
        if name == kind_name(record.stub.kind) {
            for (name, value) in value.as_object().into_iter().flatten() {
                flatten(name, value, zone, &mut fields);
            }
        } else if !PASSED_OVER.contains(&name.as_str()) {
            flatten(&format!("record.{name}"), value, zone, &mut fields);
        }
    }
    Ok(fields)
}

/// Gives each plain value a name; a list is one value, and so is a leaf.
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

/// A time as spreadsheets read it.
fn time(time: Option<DateTime<Local>>, zone: FixedOffset) -> String {
    let shown = |time: DateTime<Local>| time.with_timezone(&zone).format("%Y-%m-%d %H:%M:%S").to_string();
    time.map_or_else(String::new, shown)
}
