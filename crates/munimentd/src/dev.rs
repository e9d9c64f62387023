//! `munimentd dev`: a development ledger of bureaus in one process, each with its own CA, keys and directory.
//!
//! The files are the same as a real bureau's. After stopping it, you can run a member with `munimentd serve
//! --config <dir>/<bureau>/munimentd.toml`.

mod auditor;
mod bureau;
mod consoles;
mod contexts;
mod joining;
mod sample;
mod submit;

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, bail};
use clap::Args;
use muniment_core::Suite;
use muniment_core::founding::FOUNDERS_MAX;
use muniment_core::v1::Role;
use muniment_service::StartCheck;
use tokio::runtime::Handle;

use crate::files::Files;
use crate::founding::suite;
use crate::init::{self, InitArguments};
use crate::serve::Served as _;
use crate::serve::node::{RunningMember, introductions};
use crate::serve::signals::{Signal, Signals};
use crate::serve::{descriptors, logging};
use bureau::{BUREAUS, Bureau};
use consoles::Console;

/// Arguments of `munimentd dev`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Number of members, 1 to 17. The seventeenth is no founder, and joins at the first start. With
    /// --files-only, the founders must invite it.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=17))]
    nodes: u8,
    /// Keep the ledger in this directory, and resume it if it exists. By default a temporary directory is
    /// used and deleted on exit.
    #[arg(long)]
    data: Option<PathBuf>,
    /// The hash suite of a new ledger: blake3, sha256 or sm3.
    #[arg(long, default_value = "blake3", value_parser = suite)]
    suite: Suite,
    /// Create the files of a new ledger and exit. Run its members with `munimentd serve`.
    #[arg(long, requires = "data")]
    files_only: bool,
    /// Make the last founder an auditor, by a majority's records, and add the context `auditor` for it.
    #[arg(long, conflicts_with = "files_only")]
    auditor: bool,
    /// Fill an empty ledger with a month of synthetic traffic, some of it misuse, and with replies and cases.
    /// Implies --auditor, and makes that bureau a supervisor too.
    #[arg(long, conflicts_with = "files_only")]
    sample: bool,
    /// Also serve each bureau's console on loopback, without a login. Implies --sample.
    #[arg(long, conflicts_with = "files_only")]
    console: bool,
}

/// Runs a ledger until the process gets a stop signal.
pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let _log = logging::start_quietly();
    // All members share one process. Development needs few connections, so the raised limit is not checked.
    descriptors::raise();

    // Create a temporary directory only if needed: in a container, `--data` may be the only writable path.
    let scratch = arguments
        .data
        .is_none()
        .then(tempfile::tempdir)
        .transpose()
        .context("cannot create a temporary directory")?;
    let kept = arguments.data.as_deref();
    let dir = kept.or_else(|| scratch.as_ref().map(tempfile::TempDir::path)).context("a directory")?;

    let bureaus: Vec<Bureau> =
        BUREAUS.iter().take(usize::from(arguments.nodes)).map(|about| Bureau::new(dir, *about)).collect();
    let configured: Vec<bool> = bureaus.iter().map(|bureau| bureau.config_file().exists()).collect();
    if configured.iter().all(|there| !there) {
        bureau::create_ledger_files(dir, &bureaus, arguments.suite)?;
        for (position, bureau) in bureaus.iter().enumerate() {
            init::run(
                &bureau.config()?,
                &InitArguments { first: position == 0, ..InitArguments::default() },
            )?;
        }
    } else if configured.iter().any(|there| !there) {
        bail!("{} has a ledger with fewer than {} members", dir.display(), bureaus.len());
    }

    if arguments.files_only {
        return Ok(());
    }

    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_all().build().context("cannot start threads")?;
    let done = runtime.block_on(serve(dir, &bureaus, arguments));
    runtime.shutdown_timeout(std::time::Duration::from_secs(1));
    done
}

async fn serve(dir: &Path, bureaus: &[Bureau], arguments: &Arguments) -> anyhow::Result<()> {
    let wants_sample = arguments.sample || arguments.console;
    let has_auditor = arguments.auditor || wants_sample;
    let mut signals = Signals::listen()?;
    let mut members = Vec::with_capacity(bureaus.len());
    for bureau in bureaus {
        let own = bureau.clone();
        let runtime = Handle::current();
        let start_check: StartCheck = Arc::new(move || {
            let checked =
                own.config().and_then(|config| introductions(&config, &Files::read(&config)?, &runtime));
            checked.map_err(|error| format!("{error:#}"))
        });
        let started = RunningMember::start(&bureau.config()?, start_check).await;
        members.push(started.with_context(|| format!("cannot start the member of {}", bureau.city.name))?);
    }

    let founders = &bureaus[..bureaus.len().min(FOUNDERS_MAX)];
    for member in &members[..founders.len()] {
        member.wait_running().await?;
    }

    let nodes: Vec<_> = members[..founders.len()].iter().map(RunningMember::handle).collect();
    if let Some(last) = founders.last().filter(|_| has_auditor) {
        let has_sample = wants_sample && sample::may_fill(&nodes).await?;
        let roles: &[Role] = if has_sample { &[Role::Auditor, Role::Supervisor] } else { &[Role::Auditor] };
        auditor::appoint(&nodes, last.city.name, roles).await.context("cannot appoint the auditor")?;
        contexts::add_auditor(dir, last.city.code)?;
        if has_sample {
            sample::fill(&nodes, founders).await.context("cannot add the sample")?;
        }
    }
    if let Some(last) = members.get(FOUNDERS_MAX) {
        joining::join(&nodes, last.handle()).await.context("the seventeenth member cannot join")?;
        last.wait_running().await?;
    }

    let shown = bureaus.iter().filter(|_| arguments.console);
    let consoles =
        shown.map(|bureau| Console::start(dir, bureau.city.code)).collect::<anyhow::Result<Vec<_>>>()?;
    print_instructions(dir, bureaus, (&members, &consoles), has_auditor)
        .context("cannot print the ledger's addresses")?;
    while signals.next().await != Signal::Stop {
        for member in &members {
            member.reload().await;
        }
    }
    for member in members {
        member.stop().await;
    }
    Ok(())
}

/// Prints the members' addresses and some commands to try.
fn print_instructions(
    root: &Path,
    bureaus: &[Bureau],
    (members, consoles): (&[RunningMember], &[Console]),
    has_auditor: bool,
) -> io::Result<()> {
    let mut out = io::stdout().lock();
    writeln!(out, "A ledger of {} members is up.\n", members.len())?;
    for (bureau, member) in bureaus.iter().zip(members) {
        let address = member.public_address();
        writeln!(out, "{:<8} {address}   files {}", bureau.city.name, bureau.dir.display())?;
    }

    let (Some(first), Some(member)) = (bureaus.first(), members.first()) else { return Ok(()) };
    let (dir, address) = (first.dir.display(), member.public_address());
    let call = format!("grpcurl -cacert {dir}/ca.pem -cert {dir}/client.pem -key {dir}/client.key {address}");

    writeln!(out, "\nTry (every bureau has a context, and one named <bureau>-admin):\n")?;
    let contexts = contexts::file(root);
    let muniment = format!("muniment --config {}", contexts.display());
    writeln!(out, "  {muniment} record list")?;
    writeln!(out, "  {muniment} --context {}-admin cluster status", first.city.code)?;
    writeln!(out, "  {muniment} --context {}-admin proposal --help", first.city.code)?;
    if has_auditor {
        writeln!(out, "  {muniment} --context auditor explore")?;
        writeln!(out, "  {muniment} --context auditor query --flagged")?;
    }

    writeln!(out, "\nOr, with grpcurl:\n")?;
    writeln!(out, "  {call} list")?;
    writeln!(out, "  {call} muniment.v1.LedgerService/GetStatistics")?;
    writeln!(out, "  {call} muniment.v1.LedgerService/GetCheckpoint")?;

    if !consoles.is_empty() {
        writeln!(out, "\nOpen a bureau's console in a browser. The last founder is the supervisor:\n")?;
    }
    for (bureau, console) in bureaus.iter().zip(consoles) {
        writeln!(out, "  {:<8} {}", bureau.city.name, console.address.trim_end())?;
    }

    writeln!(out, "\nCtrl-C ends it.")?;
    out.flush()
}
