//! `muniment record get`, `list` and `watch`.

use futures::StreamExt as _;
use muniment_client::{Client, Error, LedgerRecord, ListOptions, OptionsError, WatchOptions, Watched};
use muniment_core::LeafIndex;
use muniment_findings::Evaluator;
use muniment_io::{console, utc};
use muniment_proto::record_filter::RecordName;
use muniment_reader::{Bureaus, Proof};
use serde::Serialize;
use serde_json::to_value;

use super::super::listing::{Beside, Selection};
use super::super::{sheet, view, views};
use super::{GetArguments, ListArguments, WatchArguments};
use crate::cli::RowsFormat;
use crate::commands::stale;
use crate::exit::Exit;
use crate::rows::{csv_line, print_one, row_limit};

const DELETED: &str = "deleted, because it has expired: see `muniment retention status`";

#[derive(Serialize)]
struct GetJson<'a> {
    #[serde(flatten)]
    record: view::RecordJson,
    #[serde(flatten)]
    meaning: views::MeaningJson<'a>,
}

pub(super) async fn get(client: &Client, arguments: &GetArguments) -> anyhow::Result<Exit> {
    let record = match arguments.record {
        RecordName::Leaf(leaf) => client.get_with_expired(leaf, stale::freshness()).await?,
        name => client.get(name, stale::freshness()).await?,
    };
    let meaning =
        if record.is_deleted() { None } else { Box::pin(views::of_record(client, &record)).await? };
    let json = view::json(&record)?;

    let stub = &record.stub;
    let proven = record.included_in.map(|size| format!("included in the cosigned checkpoint of size {size}"));

    let mut lines = vec![
        ("leaf", record.leaf.to_string()),
        ("kind", view::kind_name(stub.kind).to_owned()),
        ("submitter", stub.submitter.to_string()),
        ("accepted at", utc(stub.accepted_at)),
        ("occurred at", view::occurred_at(stub)),
        ("flags", none_or(view::flags(stub.verdict).join(" "))),
        ("rules", stub.rules.to_string()),
        (
            "record digest",
            if record.is_deleted() { "deleted".to_owned() } else { record.record_digest.to_string() },
        ),
        ("proven", proven.unwrap_or_else(|| "not yet: no checkpoint covers it".to_owned())),
    ];
    let meaning = views::describe(meaning.as_ref(), &mut lines);
    let body = match &json.record {
        serde_json::Value::Null if record.is_deleted() => DELETED.to_owned(),
        serde_json::Value::Null if record.is_withheld() => "withheld".to_owned(),
        serde_json::Value::Null => "written by the ledger".to_owned(),
        body => serde_json::to_string_pretty(body)?,
    };
    lines.push(("record", body));

    print_one(arguments.output, &lines, &GetJson { record: json, meaning })?;
    Ok(if record.is_deleted() { Exit::Deleted } else { Exit::Ok })
}

fn none_or(text: String) -> String {
    if text.is_empty() { "none".to_owned() } else { text }
}

/// The bureaus' names. Any member can prove a list without a filter, so that does not wait for the own
/// bureau's nodes: the trust file then names the members.
async fn bureaus_for(client: &Client, filter: &super::FilterArguments) -> anyhow::Result<Bureaus> {
    let error = match Bureaus::read(client, stale::freshness()).await {
        Ok(bureaus) => return Ok(bureaus),
        Err(error) => error,
    };

    let members = Bureaus::of_trust(&client.current_trust());
    let is_unfiltered = matches!(filter.filter(&members), Ok(None));
    let lacks_trusted_node = matches!(
        error.cause(),
        muniment_reader::Error::Call(
            Error::Unreachable { .. } | Error::Options(OptionsError::NoTrustedMember)
        )
    );
    if is_unfiltered && lacks_trusted_node { Ok(members) } else { Err(error.into()) }
}

pub(super) async fn list(client: &Client, arguments: &ListArguments) -> anyhow::Result<Exit> {
    let bureaus = bureaus_for(client, &arguments.filter).await?;
    let filter = arguments.filter.filter(&bureaus)?;
    let options = ListOptions { from: LeafIndex(arguments.from), filter, ..stale::list_options() };

    let selection = Selection {
        ledger: &stale::ledger(client, Proof::List),
        options,
        period: &arguments.period,
        limit: row_limit(arguments.limit, arguments.output),
        is_by_time: arguments.period.sorts_by_occurrence(false),
    };
    let mut evaluator = selection.evaluator(arguments.output).await?;
    let records = Box::pin(selection.read(evaluator.as_mut(), |_| true)).await?;

    let needs_corrections = evaluator.is_none() && arguments.output == RowsFormat::Table;
    let read =
        if needs_corrections { views::corrections_of(selection.ledger, &records).await? } else { None };

    let corrections = evaluator.as_ref().map(Evaluator::corrections).or(read.as_ref());
    let beside = corrections.map_or(Beside::Nothing, Beside::Corrections);
    records.printer(&bureaus, beside).print(arguments.output)?;
    Ok(Exit::Ok)
}

pub(super) async fn watch(client: &Client, arguments: &WatchArguments) -> anyhow::Result<Exit> {
    let bureaus = bureaus_for(client, &arguments.filter).await?;
    let filter = arguments.filter.filter(&bureaus)?;
    let options = WatchOptions { from: LeafIndex(arguments.from), filter };
    let mut watch = std::pin::pin!(client.watch_with_expired(options));

    if arguments.output == RowsFormat::Csv {
        console::result(sheet::head(sheet::COLUMNS))?;
    }

    let mut left = arguments.count;
    while left != Some(0) {
        match watch.next().await {
            None => break,
            Some(watched) => match watched? {
                Watched::Progress { .. } => {}
                Watched::Record(record) => {
                    print(arguments.output, &record, &bureaus)?;
                    left = left.map(|left| left - 1);
                }
            },
        }
    }
    Ok(Exit::Ok)
}

/// Prints one record of an endless stream, for which column widths are unknown.
fn print(format: RowsFormat, record: &LedgerRecord, bureaus: &Bureaus) -> anyhow::Result<()> {
    match format {
        RowsFormat::Json => console::result(to_value(view::json(record)?)?)?,
        RowsFormat::Csv => console::result(csv_line(&sheet::cells(record, bureaus)))?,
        RowsFormat::Table => console::result(view::cells(record, bureaus).join("  ").trim_end())?,
    }
    Ok(())
}
