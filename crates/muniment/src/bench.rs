//! `muniment bench`: runs the benchmark of `muniment-demo`, and prints its report.

use std::ops::Range;

use clap::Args;
use futures::future::LocalBoxFuture;
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_demo::bench::{self, BenchArguments};
use muniment_findings::reports::{Listed, Reconciliation};
use muniment_io::console;

use crate::commands::stale;
use crate::exit::Exit;
use crate::options::OutputFormat;

#[derive(Debug, Args)]
pub(crate) struct BenchCommand {
    #[command(flatten)]
    arguments: BenchArguments,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(crate) fn run(command: &BenchCommand) -> anyhow::Result<Exit> {
    let report = bench::run(&command.arguments, reconcile)?;
    match command.output {
        OutputFormat::Table => console::result(report.to_table())?,
        OutputFormat::Json => console::result(serde_json::to_string_pretty(&report)?)?,
    }
    Ok(Exit::Ok)
}

/// The work that `muniment bench --reports` measures.
fn reconcile(client: &Client, period: Range<UnixMillis>) -> LocalBoxFuture<'_, anyhow::Result<usize>> {
    Box::pin(async move {
        let listed = Listed { matched: true, involving: None, count: usize::MAX };
        let report = Box::pin(Reconciliation::read(&stale::reported(client, false), &period, listed)).await?;
        serde_json::to_writer(std::io::sink(), &report)?;
        Ok(report.matched())
    })
}
