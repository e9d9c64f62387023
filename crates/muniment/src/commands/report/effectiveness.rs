//! `muniment report effectiveness`.

use std::ops::Range;

use clap::Args;
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_findings::reports::TERMINALS;
use muniment_findings_cache::Need;
use muniment_io::console;

use super::{By, period_in_words, print_totals};
use crate::cli::{Connection, RowsFormat};
use crate::commands::listing::print_json;
use crate::commands::store::{Reading, StoreArguments};
use crate::commands::{sheet, stale};
use crate::exit::Exit;
use muniment_reader::time_input::{first_time, last_time};

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The first period, such as 2026-10..2026-11 for October. A record counts where its stated time begins.
    #[arg(long, value_name = "FROM..UNTIL", value_parser = period)]
    before: Range<UnixMillis>,
    /// The second period.
    #[arg(long, value_name = "FROM..UNTIL", value_parser = period)]
    after: Range<UnixMillis>,
    /// Report certificates that were used from at least this many terminals within a period.
    #[arg(long, value_name = "COUNT", default_value_t = TERMINALS, value_parser = clap::value_parser!(u16).range(2..))]
    terminals: u16,
    /// Print the totals of both periods instead of the figures. JSON always has all totals.
    #[arg(long, value_enum)]
    by: Option<By>,
    /// Read from one node, without proof that no record is missing.
    #[arg(long)]
    unproven: bool,
    #[command(flatten)]
    store: StoreArguments,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

fn period(text: &str) -> Result<Range<UnixMillis>, String> {
    let (from, until) = text.split_once("..").ok_or("expected FROM..UNTIL, such as 2026-10..2026-11")?;
    let period = first_time(from)?..last_time(until)?;
    if period.is_empty() {
        Err("it must end after it begins; the end is not included".to_owned())
    } else {
        Ok(period)
    }
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    arguments: &Arguments,
) -> anyhow::Result<Exit> {
    let periods = [arguments.before.clone(), arguments.after.clone()];
    let [before, after] = periods.each_ref().map(period_in_words);

    let ledger = stale::reported(client, arguments.unproven);
    let source = Reading::open(connection, ledger, &arguments.store, Need::Recent).await?;
    let report = source.effectiveness(periods, arguments.terminals).await?;
    source.finish_with(report.basis())?;

    match (arguments.output, arguments.by) {
        (RowsFormat::Json, _) => return Ok(print_json(&report.to_json()).map(|()| Exit::Ok)?),
        (output, Some(by)) => print_totals(
            (by, output),
            |by, is_csv| report.totals(by, is_csv),
            &report.sections(),
            &report.states(),
        )?,
        (output, None) => sheet::print(&report.table(output == RowsFormat::Csv), output)?,
    }

    console::note(format_args!("question: records {before}, against those {after}"))?;
    report.summary().iter().try_for_each(console::note)?;
    Ok(Exit::Ok)
}
