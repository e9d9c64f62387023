//! `muniment access refusals`: the requests in a gateway's log that its check did not allow.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::bail;
use clap::Args;
use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_import::no_rows_message;
use muniment_io::{UsageError, console, now, utc};
use muniment_log_parser::{Decision, Import, Mapping, Row, Rows, built_in};
use serde_json::Value;

use crate::cli::RowsFormat;
use crate::commands::{record, sheet};
use crate::exit::Exit;

const COLUMNS: [&str; 7] = ["consumer", "data_set", "reason", "purpose", "outcome", "time", "exchange"];
const TOTALS: [&str; 4] = ["consumer", "data_set", "reason", "requests"];

#[derive(Debug, Args)]
pub(crate) struct RefusalsArguments {
    /// The gateway's logs, plain or gzip.
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// The mapping that the bridge uses for them: a file, or a built-in name.
    #[arg(long, value_name = "FILE|NAME")]
    mapping: PathBuf,
    /// Count the requests by consumer, data set and reason.
    #[arg(long)]
    totals: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

pub(super) async fn run(client: &Client, arguments: &RefusalsArguments) -> anyhow::Result<Exit> {
    let mapping = built_in::file_or_named(&arguments.mapping)?;
    if !mapping.reads_checks() {
        let what = "has no `check`: update it and the gateway's log as in examples/gateway";
        bail!(UsageError(format!("{} {what}", arguments.mapping.display())));
    }

    // Citations are not listed, so any leaf will do.
    let citations = mapping.citations().into_iter().map(|name| (name.to_owned(), LeafIndex(0))).collect();
    let bureau = client.bureau().unwrap_or(BureauNumber(1));
    let mut import = Import::new(client.trust().ledger_id, bureau, citations, now);
    Box::pin(record::read_ledger_inputs(client, &mapping, &mut import)).await?;

    let mut listed = Vec::new();
    let mut totals = BTreeMap::<Vec<String>, u64>::new();
    let exit = read(&arguments.files, &mapping, &import, |cells| {
        if arguments.totals {
            *totals.entry(cells[..TOTALS.len() - 1].to_vec()).or_default() += 1;
        } else {
            listed.push(cells.into_iter().map(Value::from).collect());
        }
    })?;

    if arguments.totals {
        let line = |(cells, count): (Vec<String>, u64)| {
            cells.into_iter().map(Value::from).chain([count.into()]).collect()
        };
        print(&TOTALS, totals.into_iter().map(line).collect(), arguments.output)?;
    } else {
        print(&COLUMNS, listed, arguments.output)?;
    }

    Ok(exit)
}

/// Visits the cells of each refused request, and reports the rows that may be further ones.
fn read(
    files: &[PathBuf],
    mapping: &Mapping,
    import: &Import,
    mut visit: impl FnMut(Vec<String>),
) -> anyhow::Result<Exit> {
    let mut is_whole = true;
    let mut without_check = 0_u64;

    for file in files {
        let mut rows = Rows::open(file, mapping, import.clone())?.growing(true).without_formers();
        for row in rows.by_ref() {
            match row {
                Ok(row) if row.checked.is_none() => without_check += 1,
                Ok(row) => cells(row).into_iter().for_each(&mut visit),
                Err(error) => {
                    is_whole = false;
                    console::note(error)?;
                }
            }
        }
        if let Some(what) = no_rows_message(file, &rows) {
            is_whole = false;
            console::note(what)?;
        }
    }

    if without_check > 0 {
        console::note(format_args!(
            "{without_check} rows lack the check's result, and are not listed: log it as in examples/gateway"
        ))?;
    }
    Ok(if is_whole && without_check == 0 { Exit::Ok } else { Exit::Malformed })
}

/// A request's values under [`COLUMNS`], unless it was allowed.
fn cells(Row { record, checked, logged_at, .. }: Row) -> Option<Vec<String>> {
    let checked = checked.filter(|checked| checked.decision != Decision::Allow)?;
    let Some(Body::AccessExecuted(access)) = record.body else { return None };
    let reason = if checked.reason.is_empty() { checked.decision.name().to_owned() } else { checked.reason };
    let outcome = access.outcome().as_str_name().trim_start_matches("OUTCOME_").to_lowercase();
    let time = utc(UnixMillis(logged_at?.from_ms));
    Some(vec![access.consumer, access.data_set, reason, access.purpose, outcome, time, access.exchange])
}

fn print(columns: &[&'static str], rows: Vec<Vec<Value>>, format: RowsFormat) -> anyhow::Result<()> {
    if format == RowsFormat::Json {
        let objects: Value =
            rows.into_iter().map(|row| columns.iter().copied().zip(row).collect::<Value>()).collect();
        return Ok(console::result(serde_json::to_string_pretty(&objects)?)?);
    }

    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let rows = rows.iter().map(|row| row.iter().map(text).collect()).collect();
    sheet::print(&muniment_findings::Table { columns: columns.to_vec(), rows }, format)
}
