//! `muniment audit run`: recomputes a whole ledger from a data directory or over the network.

mod auditor;
mod directory;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use futures::TryStreamExt as _;
use muniment_client::{Client, ListOptions};

use super::stale;
use crate::exit::Exit;
use crate::options::OutputFormat;
use auditor::Auditor;

/// Commands of `muniment audit`.
#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// Recompute every hash, signature and verdict of a ledger, and say what could not be recomputed.
    ///
    /// Reads the network, which needs the role of an auditor or a supervisor, or a stopped node's data
    /// directory. Exits with code 3 on any deviation, and with 5 if records were withheld or unknown.
    Run(AuditArguments),
}

/// Arguments of `muniment audit run`.
#[derive(Debug, Args)]
pub(crate) struct AuditArguments {
    /// Data directory of a stopped member or replica. It is not changed.
    #[arg(long, value_name = "DIR", requires = "founding")]
    pub(super) dir: Option<PathBuf>,
    /// The ledger's founding file, from a source that you trust.
    #[arg(long, value_name = "FILE", requires = "dir")]
    founding: Option<PathBuf>,
    /// A receipt or a checkpoint from earlier, which the ledger must still contain. May be repeated.
    #[arg(long = "checkpoint", value_name = "FILE")]
    checkpoints: Vec<PathBuf>,
    /// A saved answer, whose matches are recomputed without any index. May be repeated.
    #[arg(long = "answer", value_name = "FILE")]
    answers: Vec<PathBuf>,
    /// Where to keep a large state meanwhile; the default is the system's temporary directory.
    #[arg(long, value_name = "DIR")]
    work_dir: Option<PathBuf>,
    /// Memory for changed objects before they move to the work directory; up to three times as much is used.
    #[arg(long, value_name = "BYTES", default_value_t = muniment_state::SPILL_BYTES, value_parser = clap::value_parser!(u64).range(4_096..))]
    spill_bytes: u64,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(super) use directory::run as of_directory;

/// Audits what the members serve, up to their latest checkpoint.
pub(super) async fn of_network(client: &Client, arguments: &AuditArguments) -> anyhow::Result<Exit> {
    let size = client.statistics(stale::freshness()).await?.header.map_or(0, |header| header.tree_size);
    let least = (size > 0 && !stale::is_allowed()).then_some(muniment_core::TreeSize(size));
    let checkpoint = Box::pin(client.checkpoint(least)).await?;
    let size = checkpoint.body.size;
    let mut auditor = Auditor::new(client.roster_with(stale::freshness()).await?, size, arguments)?;
    auditor.add_checkpoint("the latest checkpoint", &checkpoint);
    let options =
        ListOptions { until: Some(size.next_leaf()), page_size: Some(1_000), ..stale::list_options() };
    let mut records = std::pin::pin!(client.list(options));
    while let Some(found) = records.try_next().await? {
        auditor.leaf(&found.stub, &found.content, found.record.as_ref(), &found.record_digest);
    }
    auditor.not_recomputed("submitters' signatures: only data directories and receipts have them");
    auditor.finish(arguments.output)
}
