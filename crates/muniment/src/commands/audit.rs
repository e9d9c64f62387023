//! `muniment audit run`: recomputes a whole ledger from a data directory or over the network.

use std::cell::OnceCell;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::{Args, Subcommand};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use muniment_audit::{Ending, Options, Outcome, Report, Runs, StateFile, directory, network};
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_io::{UsageError, console};
use muniment_reader::words::time;
use tokio::signal::unix::{SignalKind, signal};

use super::listing::print_json;
use super::stale;
use crate::exit::Exit;
use crate::options::OutputFormat;

/// Without a terminal, a progress line is printed each time this many leaves have been audited.
const PROGRESS_LEAVES: u64 = 1_000_000;

#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// Recompute every hash, signature and verdict of a ledger, and say what could not be recomputed.
    ///
    /// Reads the network, which needs the role of an auditor or a supervisor, or a stopped node's data
    /// directory. Exits with code 3 on any deviation, and with 5 if records were withheld or unknown.
    Run(AuditArguments),
}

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
    /// write to the directory can falsify later results. With --dir, it is saved only at the end: replay restored
    /// backups from the oldest on, and then continue over the network.
    #[arg(long, value_name = "DIR")]
    state: Option<PathBuf>,
    /// Also save the state each time that so many leaves have been audited.
    #[arg(long, value_name = "LEAVES", requires = "state", conflicts_with = "dir", value_parser = clap::value_parser!(u64).range(1..))]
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

impl AuditArguments {
    fn options<'a>(&'a self, on_progress: &'a dyn Fn(u64, u64)) -> Options<'a> {
        Options {
            checkpoints: &self.checkpoints,
            answers: &self.answers,
            work_dir: self.work_dir.as_deref(),
            spill_bytes: self.spill_bytes,
            build: env!("MUNIMENT_BUILD_VERSION"),
            on_progress,
        }
    }
}

pub(super) fn of_directory(dir: &Path, arguments: &AuditArguments) -> anyhow::Result<Exit> {
    let founding = arguments.founding.as_deref().context("--dir needs --founding")?;
    let state = arguments.state.as_deref().map(StateFile::open).transpose()?;

    let ending = directory::run(dir, founding, arguments.options(&progress_bar()), state.as_ref())?;
    conclude(ending, arguments)
}

pub(super) async fn of_network(client: &Client, arguments: &AuditArguments) -> anyhow::Result<Exit> {
    if arguments.state.is_some() && stale::is_allowed() {
        let reason = "a node that lags would look like a ledger that lost leaves";
        bail!(UsageError(format!("--state cannot be used with --stale: {reason}")));
    }
    let state = arguments.state.as_deref().map(StateFile::open).transpose()?;

    let on_progress = progress_bar();
    let source = network::Source { client, freshness: stale::freshness() };
    let options = arguments.options(&on_progress);
    let ending = Box::pin(source.run(options, state.as_ref(), arguments.save_every, stop_signal()?)).await?;
    drop(on_progress);

    conclude(ending, arguments)
}

fn conclude(ending: Ending, arguments: &AuditArguments) -> anyhow::Result<Exit> {
    let (report, is_saved) = match ending {
        Ending::Finished(report, is_saved) => (report, is_saved),
        Ending::Interrupted(saved_at) => {
            if let Some(leaf) = saved_at {
                console::note(format_args!("interrupted: the next run continues at leaf {leaf}"))?;
            }
            return Ok(Exit::Interrupted);
        }
    };

    let exit = print(&report, arguments.output)?;
    match is_saved {
        // A full disk must not hide a deviation.
        Err(error) if exit == Exit::Tampered => {
            console::note(format_args!("muniment: {}", console::describe(&error)))?
        }
        Err(error) => return Err(error.into()),
        Ok(false) if arguments.state.is_some() => {
            console::note("the state was not saved, because the audit is incomplete")?
        }
        Ok(_) => {}
    }
    Ok(exit)
}

fn stop_signal() -> std::io::Result<impl Future<Output = ()>> {
    let mut interrupted = signal(SignalKind::interrupt())?;
    let mut terminated = signal(SignalKind::terminate())?;

    Ok(async move {
        tokio::select! {
            _ = interrupted.recv() => {}
            _ = terminated.recv() => {}
        }
    })
}

/// A callback that draws the progress. Dropping it clears the bar.
fn progress_bar() -> impl Fn(u64, u64) {
    let bar = OnceCell::<ProgressBar>::new();

    move |done, total| match bar.get() {
        Some(bar) => {
            bar.inc(1);
            if bar.is_hidden() && done.is_multiple_of(PROGRESS_LEAVES) {
                console::note(format_args!("audited {done} of {total} leaves")).ok();
            }
        }
        None => {
            let style = ProgressStyle::with_template("auditing {wide_bar} {pos} of {len} leaves, {eta} left");
            let new =
                ProgressBar::new(total).with_style(style.expect("a valid template")).with_position(done);
            bar.get_or_init(|| new.with_finish(ProgressFinish::AndClear)).reset_eta();
        }
    }
}

fn print(report: &Report, output: OutputFormat) -> anyhow::Result<Exit> {
    match output {
        OutputFormat::Json => print_json(report)?,
        OutputFormat::Table => print_table(report)?,
    }

    Ok(match report.outcome {
        Outcome::NoDeviation => Exit::Ok,
        Outcome::Incomplete => Exit::Undecidable,
        Outcome::Deviation => Exit::Tampered,
    })
}

fn print_table(report: &Report) -> std::io::Result<()> {
    let Report { leaves, cosigned, checkpoints, verdicts, answers, deviation_count, .. } = report;
    let mut lines = vec![
        ("leaves", format!("{leaves} hashed, {cosigned} of them cosigned")),
        ("checkpoints", format!("{checkpoints} verified")),
        ("verdicts", format!("{verdicts} recomputed")),
    ];
    lines.extend(report.admissions.map(|count| ("admissions", format!("{count} verified"))));
    lines.extend((*answers > 0).then(|| ("answers", format!("{answers} recomputed"))));
    lines.extend(report.earlier_runs.iter().map(|runs| ("earlier runs", runs_in_words(runs))));
    lines.extend(report.not_recomputed.iter().map(|what| ("not recomputed", what.clone())));
    lines.extend(report.deviations.iter().map(|what| ("DEVIATION", what.clone())));

    lines.iter().try_for_each(|(name, value)| console::result(format_args!("{name:<15} {value}")))?;
    match deviation_count {
        0 | 1 => console::result(report.outcome.name()),
        _ => console::result(format_args!("{deviation_count} deviations")),
    }
}

fn runs_in_words(runs: &Runs) -> String {
    let Runs { first_leaf, last_leaf, build, .. } = runs;
    let first = time(UnixMillis(runs.first_saved_at_ms));
    let last = time(UnixMillis(runs.last_saved_at_ms));
    let when = if first == last { format!("at {last}") } else { format!("from {first} to {last}") };

    format!("leaves {first_leaf} to {last_leaf}, {when}, by muniment {build}; not read again")
}
