//! `muniment audit run`: recomputes a whole ledger from a data directory or over the network.

mod auditor;
mod directory;
mod network;
mod report;

use std::path::PathBuf;

use clap::{Args, Subcommand};

pub(super) use self::directory::run as of_directory;
pub(super) use self::network::run as of_network;
use crate::options::OutputFormat;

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
    /// Continue the audit whose state is in this directory, and save it there. The first run creates it.
    ///
    /// The state is saved at the end, when the audit is interrupted, and about every ten minutes. Whoever can
    /// write to the directory can falsify later results.
    #[arg(long, value_name = "DIR", conflicts_with = "dir")]
    state: Option<PathBuf>,
    /// Also save the state each time that so many leaves have been audited.
    #[arg(long, value_name = "LEAVES", requires = "state", value_parser = clap::value_parser!(u64).range(1..))]
    save_every: Option<u64>,
    /// Where to keep a large state meanwhile; the default is --state, or the system's temporary directory.
    #[arg(long, value_name = "DIR")]
    work_dir: Option<PathBuf>,
    /// Memory for changed objects before they move to the work directory; up to three times as much is used.
    #[arg(long, value_name = "BYTES", default_value_t = muniment_object_store::SPILL_BYTES, value_parser = clap::value_parser!(u64).range(4_096..))]
    spill_bytes: u64,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}
