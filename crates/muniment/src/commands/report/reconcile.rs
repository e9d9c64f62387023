//! `muniment report reconcile`.

use clap::builder::PossibleValue;
use clap::{Args, ValueEnum};
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_findings::Line;
use muniment_findings::reports::Listed;
use muniment_findings_cache::Need;
use muniment_io::console;

use super::{By, period_in_words, print_totals};
use crate::cli::{Connection, RowsFormat};
use crate::commands::listing::print_json;
use crate::commands::period::between;
use crate::commands::store::{Reading, StoreArguments};
use crate::commands::{sheet, stale};
use crate::exit::Exit;
use muniment_reader::time_input::{first_time, last_time};

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Select exchanges with a report that began at or after TIME, such as 2026-12 or
    /// 2026-12-16T09:30:00+08:00.
    #[arg(long, value_name = "TIME", value_parser = first_time)]
    since: Option<UnixMillis>,
    /// Select exchanges with a report that began before TIME.
    #[arg(long, value_name = "TIME", value_parser = last_time)]
    until: Option<UnixMillis>,
    /// List all matched exchanges too, not only the corrected ones.
    #[arg(long)]
    all: bool,
    /// List only the exchanges in which this bureau is a side, or reported one. The totals cover all.
    #[arg(long, value_name = "BUREAU")]
    involving: Option<String>,
    /// Print totals instead of the exchanges. JSON always has all totals.
    #[arg(long, value_enum, conflicts_with_all = ["all", "involving"])]
    by: Option<Grouping>,
    /// Read from one node, without proof that no record is missing.
    #[arg(long)]
    unproven: bool,
    #[command(flatten)]
    store: StoreArguments,
    /// Output format. For a table and CSV, the summary goes to stderr.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// The totals that all reports have, and this one's own.
#[derive(Clone, Copy, Debug)]
enum Grouping {
    Totals(By),
    Traffic,
}

impl ValueEnum for Grouping {
    fn value_variants<'a>() -> &'a [Self] {
        &[
            Self::Totals(By::Bureau),
            Self::Totals(By::Pair),
            Self::Totals(By::DataSet),
            Self::Totals(By::Consumer),
            Self::Traffic,
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let help = "The pair of bureaus and the data set, with all exchanges and those that were served";
        match self {
            Self::Totals(by) => by.to_possible_value(),
            Self::Traffic => Some(PossibleValue::new("traffic").help(help)),
        }
    }
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    arguments: &Arguments,
) -> anyhow::Result<Exit> {
    let period = between(arguments.since, arguments.until)?;
    let count = if arguments.by.is_some() { 0 } else { usize::MAX };
    let listed = Listed { matched: arguments.all, involving: arguments.involving.as_deref(), count };

    let ledger = stale::reported(client, arguments.unproven);
    let source = Reading::open(connection, ledger, &arguments.store, Need::Recent).await?;
    let report = source.reconciliation(&period, listed).await?;
    source.finish_with(report.basis())?;

    match (arguments.output, arguments.by) {
        (RowsFormat::Json, _) => return Ok(print_json(&report).map(|()| Exit::Ok)?),
        (output, Some(Grouping::Traffic)) => sheet::print(&report.traffic(), output)?,
        (output, Some(Grouping::Totals(by))) => {
            print_totals(
                (by, output),
                |by, is_csv| report.totals(by, is_csv),
                &report.sections(),
                &report.states(),
            )?;
        }
        (output @ RowsFormat::Csv, None) => {
            sheet::print_each(Line::CSV_COLUMNS, |visit| report.each(|line| visit(line.csv_cells())), output)?
        }
        (output, None) => sheet::print_each(
            Line::TABLE_COLUMNS,
            |visit| report.each(|line| visit(line.table_cells())),
            output,
        )?,
    }

    console::note(format_args!("question: exchanges that began {}", period_in_words(&period)))?;
    report.summary().iter().try_for_each(console::note)?;
    Ok(Exit::Ok)
}
