//! `muniment flag list`: lists flagged records.

use clap::{Args, Subcommand};
use muniment_client::{Client, ListOptions};
use muniment_core::{Flag, LeafIndex};
use muniment_proto::v1::RecordFilter;
use muniment_reader::{Bureaus, Proof};

use super::listing::Selection;
use super::period::Period;
use super::record::flag;
use crate::cli::RowsFormat;
use crate::commands::{stale, views};
use crate::exit::Exit;
use crate::rows::row_limit;

#[derive(Debug, Subcommand)]
pub(crate) enum FlagCommand {
    /// List flagged records.
    List(ListArguments),
}

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// Select records with this flag, such as `A01`. May be repeated to match any of several. Default: any
    /// flag.
    #[arg(long = "flag", value_name = "FLAG", value_parser = flag)]
    flags: Vec<Flag>,
    #[command(flatten)]
    period: Period,
    /// Leaf index to start from.
    #[arg(long, value_name = "LEAF", default_value_t = 0)]
    from: u64,
    /// Maximum number of records. Default: 100 for a table, and otherwise all.
    #[arg(long, value_name = "COUNT")]
    limit: Option<usize>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

pub(crate) async fn run(client: &Client, command: FlagCommand) -> anyhow::Result<Exit> {
    let FlagCommand::List(arguments) = command;
    // Without `--flag`, match every bit, including those that this build does not know.
    let any = if arguments.flags.is_empty() { u64::MAX } else { 0 };
    let flags_any = arguments.flags.iter().fold(any, |bits, flag| bits | 1 << flag.bit());

    let filter = Some(RecordFilter { flags_any, ..RecordFilter::default() });
    let options = ListOptions { from: LeafIndex(arguments.from), filter, ..stale::list_options() };
    let bureaus = Bureaus::read(client, stale::freshness()).await?;

    let selection = Selection {
        ledger: &stale::ledger(client, Proof::List),
        options,
        period: &arguments.period,
        limit: row_limit(arguments.limit, arguments.output),
        is_by_time: arguments.period.sorts_by_occurrence(false),
    };
    let mut evaluator = selection.evaluator(arguments.output).await?;
    let records = Box::pin(selection.read(evaluator.as_mut(), |_| true)).await?;

    Box::pin(views::print(client, &records, &bureaus, arguments.output)).await?;
    Ok(Exit::Ok)
}
