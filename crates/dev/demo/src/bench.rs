//! `muniment bench`: runs member processes and a load generator locally, on mutual TLS and a real disk.
//!
//! A figure is meaningful only as a ratio to another system measured on the same machine in the same hour.

mod copies;
mod disk;
mod distance;
mod joining;
mod library;
mod load;
mod mix;
mod queries;
mod records;
mod relay;
#[cfg(test)]
mod relay_tests;
mod report;
mod reports;
mod resource_usage;
mod tree;

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail};
use clap::Args;
use clap::builder::{ArgPredicate, PossibleValuesParser, TypedValueParser as _};
use muniment_core::Suite;
use muniment_io::{UsageError, console};

use load::{DISTANT_LOADS, LOADS, Load, Plan};
pub use report::Report;

use crate::Processes;
use crate::SuiteName;
pub use reports::Reconcile;

const READY_TIMEOUT: Duration = Duration::from_secs(30);

/// Lifts the per-bureau rate limits, which would otherwise cap the throughput that is measured.
const UNLIMITED: &[&str] = &["rate.records_per_second=1000000000", "rate.bytes_per_second=1000000000000"];
/// The same, with the Raft timing that operators must set above [`LAN_ROUND_TRIP_MAX_MS`].
const UNLIMITED_WAN: &[&str] = &[UNLIMITED[0], UNLIMITED[1], "network=wan"];
const LAN_ROUND_TRIP_MAX_MS: u64 = 10;
/// More members on one machine delay each other's heartbeats under load, so they get that timing too.
const LAN_MEMBERS_MAX: u8 = 5;
/// The help and the completions list them.
const MEMBER_COUNTS: [&str; 15] =
    ["3", "4", "5", "6", "7", "8", "9", "10", "11", "12", "13", "14", "15", "16", "17"];

/// Arguments of `muniment bench`.
#[derive(Debug, Args)]
pub struct BenchArguments {
    /// Parent of the benchmark's data directory, which is removed afterwards. Must be on a disk, not in
    /// memory. Default: the system's temporary directory.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Path of the node program. Default: munimentd in the same directory as this program.
    #[arg(long, value_name = "FILE")]
    munimentd: Option<PathBuf>,
    /// Hash suite of the ledger.
    #[arg(long, value_enum, default_value_t = SuiteName::Blake3)]
    suite: SuiteName,
    /// Delay the traffic between members by this round trip, of 1 to 100 ms, and run the workloads for
    /// members in different cities. Makes 0 the default of --leaves.
    #[arg(long, value_name = "MS", value_parser = clap::value_parser!(u64).range(1..=100))]
    round_trip: Option<u64>,
    /// Number of members, 3 to 17. The seventeenth joins before the first workload.
    #[arg(long, value_name = "NUMBER", default_value_t = 3)]
    #[arg(value_parser = PossibleValuesParser::new(MEMBER_COUNTS).try_map(|number| number.parse::<u8>()))]
    members: u8,
    /// Measurement time per workload, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 7, value_parser = clap::value_parser!(u64).range(1..=600))]
    window: u64,
    /// Warm-up time per workload, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 2, value_parser = clap::value_parser!(u64).range(0..=600))]
    warm_up: u64,
    /// Records that each workload writes before its warm-up, in batches.
    #[arg(long, value_name = "NUMBER", default_value_t = 0, conflicts_with = "library")]
    fill: u64,
    /// Run only the workloads whose name contains NAME. May be repeated.
    #[arg(long, value_name = "NAME")]
    only: Vec<String>,
    /// Fill the ledger to this many leaves, then measure proofs, memory and restart time. 0 skips that part.
    #[arg(long, value_name = "NUMBER", default_value_t = 1_000_000)]
    #[arg(default_value_if("round_trip", ArgPredicate::IsPresent, "0"))]
    leaves: u64,
    /// Then also measure backing up and restoring that ledger, and for one window the lag of a read replica.
    #[arg(long)]
    copies: bool,
    /// Then also measure a query with 100 matches in that ledger, and rebuilding a member's index.
    #[arg(long)]
    queries: bool,
    /// Then also add this many exchanges, spread over 100 days, and measure reconciling one day and all of
    /// them.
    #[arg(long, value_name = "EXCHANGES", value_parser = clap::value_parser!(u64).range(reports::DAYS..=100_000_000))]
    reports: Option<u64>,
    /// Size of each record, in bytes.
    #[arg(long, value_name = "NUMBER", default_value_t = 512, value_parser = clap::value_parser!(u64).range(400..=2_000))]
    record_bytes: u64,
    /// A word of the command that generates the load, for `cargo xtask bench`.
    #[arg(long, value_name = "WORD", hide = true, allow_hyphen_values = true)]
    library: Vec<OsString>,
}

/// Runs the benchmark and removes the data directory.
///
/// # Errors
/// If the file system is in memory, `munimentd` is missing, or a member or a call fails.
pub fn run(arguments: &BenchArguments, reconcile: Reconcile) -> anyhow::Result<Report> {
    let parent = arguments.dir.clone().unwrap_or_else(std::env::temp_dir);
    let device = disk::disk_device(&parent)?;
    let loads = arguments.loads()?;
    if arguments.queries && arguments.leaves == 0 {
        return Err(UsageError("--queries needs a filled ledger: set --leaves above 0".to_owned()).into());
    }

    let scratch = disk::Scratch::create(&parent)?;
    let runtime = tokio::runtime::Runtime::new().context("start threads")?;
    let program = arguments.munimentd.as_deref();
    let mut processes =
        Processes::bootstrap_with(program, &scratch.path, Suite::from(arguments.suite), arguments.members)?;

    let is_wide = arguments.round_trip.is_some_and(|ms| ms > LAN_ROUND_TRIP_MAX_MS);
    let is_crowded = arguments.members > LAN_MEMBERS_MAX;
    processes.settings = if is_wide || is_crowded { UNLIMITED_WAN } else { UNLIMITED };
    let separated = arguments.round_trip.map(|ms| distance::separate(&mut processes, ms));
    let (_relays, round_trip) = separated.transpose()?.unzip();

    let mut report = Report::new(device, arguments.record_bytes, arguments.members, &scratch.path)?;
    report.round_trip = round_trip;

    let measured = runtime.block_on(measure(arguments, &loads, &mut processes, reconcile, &mut report));
    drop(processes);
    measured?;

    report.flush_after = Some(disk::probe(&scratch.path)?);
    Ok(report)
}

impl BenchArguments {
    /// Selects the workloads. Rejects a mistyped `--only`, which would otherwise run for minutes without the
    /// intended workload.
    fn loads(&self) -> Result<Vec<&'static Load>, UsageError> {
        let distant = if self.round_trip.is_some() { DISTANT_LOADS } else { &[] };
        if self.only.is_empty() {
            return Ok(if distant.is_empty() { LOADS } else { distant }.iter().collect());
        }

        let known = || distant.iter().chain(LOADS);
        let is_unknown = |part: &&String| known().all(|load| !load.name.contains(part.as_str()));
        if let Some(unknown) = self.only.iter().find(is_unknown) {
            let names = |loads: &[Load]| loads.iter().map(|load| load.name).collect::<Vec<_>>().join(", ");
            return Err(UsageError(format!(
                "no workload name contains {unknown:?}; the workloads are {}, and with --round-trip also {}",
                names(LOADS),
                names(DISTANT_LOADS)
            )));
        }

        Ok(known().filter(|load| self.only.iter().any(|part| load.name.contains(part.as_str()))).collect())
    }
}

async fn measure(
    arguments: &BenchArguments,
    loads: &[&Load],
    processes: &mut Processes,
    reconcile: Reconcile,
    report: &mut Report,
) -> anyhow::Result<()> {
    for member in 0..processes.len() {
        processes.start(member)?;
    }

    let founders: Vec<usize> = (0..processes.founding.founders.len()).collect();
    processes.leader(&founders, READY_TIMEOUT).await?;
    Box::pin(joining::complete(processes)).await.context("add the seventeenth member")?;

    let members: Vec<usize> = (0..processes.len()).collect();
    let leader = processes.leader(&members, READY_TIMEOUT).await?;
    report.idle_rss_bytes = resource_usage::rss(processes)?;

    let window = Duration::from_secs(arguments.window);
    let warm_up = Duration::from_secs(arguments.warm_up);
    let record_bytes = usize::try_from(arguments.record_bytes).context("the size of a record")?;
    let round_trip = report.round_trip;
    let library = &arguments.library[..];
    let plan = Plan { record_bytes, fill: arguments.fill, warm_up, window, round_trip, library };
    let (mixes, accesses): (Vec<&Load>, Vec<&Load>) = loads.iter().partition(|load| load.is_mix());

    let run = async |load: &Load, processes: &Processes, leader: usize, report: &mut Report| {
        console::note(format_args!("{} ...", load.name))?;
        let row = load::run(load, processes, leader, &plan).await?;
        if processes.leader(&members, READY_TIMEOUT).await? != leader {
            bail!("{}: the leader changed; the machine is too busy to measure", load.name);
        }
        report.loads.push(row);
        Ok(())
    };

    for load in accesses {
        run(load, processes, leader, report).await?;
    }

    if arguments.leaves > 0 {
        report.tree = Some(tree::measure(processes, leader, arguments.leaves, record_bytes).await?);
    }
    if let Some(exchanges) = arguments.reports {
        report.reports = Some(Box::pin(reports::measure(processes, exchanges, reconcile)).await?);
    }
    if arguments.queries {
        report.queries = Some(queries::measure(processes, leader).await?);
    }
    if arguments.copies {
        report.copies = Some(copies::measure(processes, leader, record_bytes, window).await?);
    }

    // Its licences would change the memory and the times of the parts above.
    for load in mixes {
        run(load, processes, processes.leader(&members, READY_TIMEOUT).await?, report).await?;
    }

    Ok(())
}
