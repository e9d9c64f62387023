//! Measures how long a member takes to rejoin after missing many records, at 1,500 records a second.
//!
//! The baseline is copying and hashing the files that it lacks, which is the least that rejoining can take.
//! All three members share this machine's cores.

use std::fs::File;
use std::io::{ErrorKind, Read as _, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::stream;
use harness::cluster::{Cluster, ClusterOptions};
use harness::ledger::submission;
use muniment_core::{NodeId, Suite};
use muniment_raft::{Environment as _, Handle, RateLimits, Refusal, SubmitError, SystemEnvironment, Wait};
use muniment_store::FileDisk;
use tokio::time::{MissedTickBehavior, interval, sleep};

use crate::Outcome;

/// Records of a submission while the member is away.
const SUBMISSION_RECORDS: u64 = 1_000;
const CONCURRENT: usize = 16;
/// The load while the member rejoins: records per submission, and the interval between submissions.
const ONGOING_LOAD: (u64, Duration) = (15, Duration::from_millis(10));
/// The pause around records written at full speed. It lets the others notice the member's absence, and
/// certify the snapshots that they would in the eleven minutes that a million records take at 1,500 a second.
const SETTLE: Duration = Duration::from_secs(15);
/// A member has caught up once it lags by fewer records than this, because that many are always in flight.
const CAUGHT_UP_LAG: u64 = 1_500;

/// How the member catches up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Way {
    /// With the default settings: the newest certified snapshot, and then the Raft log.
    Default,
    /// The Raft log alone, as far as it is ever kept.
    Log,
}

/// Stops one of three members, writes `records`, and starts it again.
pub(crate) fn measure(suite: Suite, dir: &Path, records: u64, way: Way) -> Outcome<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(rejoin(suite, dir, records, way))
}

async fn rejoin(suite: Suite, dir: &Path, records: u64, way: Way) -> Outcome<()> {
    let mut options = ClusterOptions::new(suite, 3);
    if way == Way::Log {
        options.limits.short_log_bytes = u64::MAX;
    }
    options.limits.bureau_rates =
        RateLimits { records_per_second: u64::MAX, bytes_per_second: u64::MAX, ..RateLimits::default() };
    let mut cluster = Cluster::new(SystemEnvironment, options);
    let dir_of = |id: NodeId| dir.join(id.0.to_string());
    for id in cluster.ids() {
        cluster.start(id, Arc::new(FileDisk), dir_of(id)).await?;
    }
    for node in cluster.running() {
        while !node.status().confirmed {
            sleep(Duration::from_millis(10)).await;
        }
    }
    let (leader, away) = (cluster.node(1), NodeId(3));
    leader.initialize().await?;
    leader.wait_running().await?;
    let ledger_id = cluster.founding().ledger_id();
    let submit = async |serial, count| loop {
        let now = SystemEnvironment.now();
        let submitted = submission(&ledger_id, 1, serial, count, now, Wait::Committed);
        match leader.submit_local(submitted).await {
            Err(SubmitError::NotWritten(Refusal::Overloaded { retry_after, .. })) => sleep(retry_after).await,
            done => break done,
        }
    };
    submit(0, 1).await?;
    cluster.remove(away).ok_or("it runs")?.shutdown().await;
    let first_after = records.div_ceil(SUBMISSION_RECORDS) + 1;
    // Records after the last snapshot come from the log: up to a fifth of a million, so use a tenth here.
    let last_tenth = first_after - first_after / 10;
    for serials in [1..last_tenth, last_tenth..first_after] {
        sleep(SETTLE).await;
        let mut written = stream::iter(serials)
            .map(|serial| submit(serial, SUBMISSION_RECORDS))
            .buffer_unordered(CONCURRENT);
        while let Some(outcome) = written.next().await {
            outcome?;
        }
    }
    sleep(SETTLE).await;
    let snapshot = leader.status().offered_size;
    let (bytes, copied) = copy_and_hash(suite, &dir_of(NodeId(1)).join("ledger"), &dir.join("copy"))?;

    let start = Instant::now();
    let returned = cluster.start(away, Arc::new(FileDisk), dir_of(away)).await?;
    let (mut next, mut ticks) = (first_after, interval(ONGOING_LOAD.1));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
    while size(&returned) + CAUGHT_UP_LAG < size(&leader) {
        ticks.tick().await;
        submit(next, ONGOING_LOAD.0).await?;
        next += 1;
    }
    let taken = start.elapsed().as_secs_f64();
    let snapshot = snapshot.map_or(0, |size| size.0);
    println!("{suite}: the others offered a derived point of {snapshot} leaves");
    let went_on = (next - first_after) * ONGOING_LOAD.0;
    println!(
        "{suite}: a member that was away for {records} records is back by the {way:?} way after {taken:.1} s, while {went_on} went on; copying \
         and hashing their {} MB takes {copied:.1} s, {:.0} % of that",
        bytes / 1_000_000,
        100.0 * copied / taken
    );
    cluster.stop_all().await;
    Ok(())
}

fn size(node: &Handle<SystemEnvironment>) -> u64 {
    node.view().map_or(0, |view| view.size.0)
}

/// Copies and hashes all files below a directory. Returns their total bytes, and the seconds that it took.
fn copy_and_hash(suite: Suite, from: &Path, to: &Path) -> Outcome<(u64, f64)> {
    let start = Instant::now();
    let (mut total, mut directories) = (0, vec![(from.to_owned(), to.to_owned())]);
    let mut buffer = vec![0; 1 << 20];
    while let Some((from, to)) = directories.pop() {
        std::fs::create_dir_all(&to)?;
        for entry in std::fs::read_dir(from)? {
            let entry = entry?;
            let target = to.join(entry.file_name());
            if entry.file_type()?.is_dir() {
                directories.push((entry.path(), target));
                continue;
            }
            let mut source = match File::open(entry.path()) {
                // A newer state dump has replaced this one.
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                opened => opened?,
            };
            let mut copy = File::create(target)?;
            loop {
                let length = source.read(&mut buffer)?;
                if length == 0 {
                    break;
                }
                std::hint::black_box(suite.hash(&[&buffer[..length]]));
                copy.write_all(&buffer[..length])?;
                total += length as u64;
            }
            copy.sync_all()?;
        }
    }
    Ok((total, start.elapsed().as_secs_f64()))
}
