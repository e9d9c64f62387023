//! `muniment report`: figures that the client computes from the records of a period.

mod effectiveness;
mod reconcile;

use std::ops::Range;

use clap::{Subcommand, ValueEnum};
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_core::v1::Period;
use muniment_findings::{Section, Table};
use muniment_io::console;

use super::{period, query, sheet};
use crate::cli::{Connection, RowsFormat};
use crate::exit::Exit;

#[derive(Debug, Subcommand)]
pub(crate) enum ReportCommand {
    /// Pair the provider's and the consumer's report of each exchange, and list those that do not agree.
    ///
    /// An exchange is matched, mismatched, one-sided, pending (one-sided, but less than 24 hours old),
    /// ambiguous (its ID was used several times) or cannot-tell (the other half may be withheld from you). A
    /// report in a name that another bureau owns is listed as third-party, and counts for nothing. The
    /// summary counts the findings by state, for each pair of bureaus.
    Reconcile(reconcile::Arguments),
    /// Compare two periods: coverage, flags, reporting delay, and certificates used from many terminals.
    Effectiveness(effectiveness::Arguments),
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    command: ReportCommand,
) -> anyhow::Result<Exit> {
    match command {
        ReportCommand::Reconcile(arguments) => reconcile::run(connection, client, &arguments).await,
        ReportCommand::Effectiveness(arguments) => effectiveness::run(connection, client, &arguments).await,
    }
}

/// A period in local time.
pub(super) fn period_in_words(period: &Range<UnixMillis>) -> String {
    match (period.start.0, period.end.0) {
        (0, u64::MAX) => "at any time".to_owned(),
        (from_ms, u64::MAX) => query::period_in_words(Period { from_ms, to_ms: 0 }, period::in_words),
        (from_ms, to_ms) => query::period_in_words(Period { from_ms, to_ms }, period::in_words),
    }
}

/// What totals are grouped by.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum By {
    /// Findings by state, late paperwork and reports. CSV has one row for each bureau, whose counts include what
    /// only others report.
    Bureau,
    /// The pair of bureaus and the type of finding, with a count for each state.
    Pair,
    /// The data set.
    DataSet,
    /// The consumer.
    Consumer,
}

/// Prints one of a report's sorts of totals.
fn print_totals(
    (by, output): (By, RowsFormat),
    totals: impl FnOnce(muniment_findings::By, bool) -> Table,
    sections: &[Section],
    states: &Table,
) -> anyhow::Result<()> {
    let by = match by {
        By::Bureau if output == RowsFormat::Table => return print_sections(sections),
        By::Pair => return sheet::print(states, output),
        By::Bureau => muniment_findings::By::Bureau,
        By::DataSet => muniment_findings::By::DataSet,
        By::Consumer => muniment_findings::By::Consumer,
    };
    sheet::print(&totals(by, output == RowsFormat::Csv), output)
}

fn print_sections(sections: &[Section]) -> anyhow::Result<()> {
    console::result("Only a bureau's acceptance or a supervisor's decision establishes a finding.")?;

    for section in sections.iter().filter(|section| !section.table.rows.is_empty()) {
        console::result(format_args!("\n{}", section.title))?;
        sheet::print(&section.table, RowsFormat::Table)?;
    }
    Ok(())
}
