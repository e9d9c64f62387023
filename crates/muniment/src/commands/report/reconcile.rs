//! `muniment report reconcile`.

use clap::Args;
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_findings::Line;
use muniment_findings::reports::{Listed, Reconciliation};
use muniment_io::console;

use super::{By, period_in_words, print_totals};
use crate::cli::RowsFormat;
use crate::commands::listing::print_json;
use crate::commands::period::between;
use crate::commands::{sheet, stale};
use crate::exit::Exit;
use crate::time_input::{first_time, last_time};

/// Arguments of `muniment report reconcile`.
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
    by: Option<By>,
    /// Read from one node, without proof that no record is missing.
    #[arg(long)]
    unproven: bool,
    /// Output format. For a table and CSV, the summary goes to stderr.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

pub(super) async fn run(client: &Client, arguments: &Arguments) -> anyhow::Result<Exit> {
    let period = between(arguments.since, arguments.until)?;
    let count = if arguments.by.is_some() { 0 } else { usize::MAX };
    let listed = Listed { matched: arguments.all, involving: arguments.involving.as_deref(), count };
    let report = Reconciliation::read(&stale::reported(client, arguments.unproven), &period, listed).await?;
    match (arguments.output, arguments.by) {
        (RowsFormat::Json, _) => return Ok(print_json(&report).map(|()| Exit::Ok)?),
        (output, Some(by)) => {
            print_totals(
                (by, output),
                |by, is_csv| report.totals(by, is_csv),
                &report.sections(),
                &report.states(),
            )?;
        }
        (output @ RowsFormat::Csv, None) => {
            sheet::print_each(Line::CSV_COLUMNS, |visit| report.each(|it| visit(it.csv_cells())), output)?
        }
        (output, None) => {
            sheet::print_each(Line::TABLE_COLUMNS, |visit| report.each(|it| visit(it.table_cells())), output)?
        }
    }
    console::note(format_args!("question: exchanges that began {}", period_in_words(&period)))?;
    report.summary().iter().try_for_each(console::note)?;
    Ok(Exit::Ok)
}
