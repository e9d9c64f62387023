//! How long a member takes to come back that was away for many records, while 1,500 records a second go on.
//!
//! Held against copying and hashing the files that it lacks, which is the least that coming back can take. All three members share
//! this machine's cores.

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
const TOGETHER: u64 = 1_000;
/// Submissions under way at one time.
const CONCURRENT: usize = 16;
/// While it comes back: so many records, so often.
const GOING_ON: (u64, Duration) = (15, Duration::from_millis(10));
/// Around records that are written at full speed: in this time the others miss the member, and make the points that they would make
/// in the eleven minutes that a million records take at 1,500 a second.
const SETTLE: Duration = Duration::from_secs(15);
/// A member that lacks fewer records than this is back: they are on their way at any time.
const BACK_WITHIN: u64 = 1_500;

/// What the member comes back by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Way {
    /// What the default settings lead to: files up to the newest derived point, and the Raft log from there.
    Default,
    /// The Raft log alone, as far as it is ever kept.
    Log,
}

/// Stops one of three members, writes `records`, and starts it again.
pub(crate) fn measure(suite: Suite, dir: &Path, records: u64, way: Way) -> Outcome<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(come_back(suite, dir, records, way))
}

async fn come_back(suite: Suite, dir: &Path, records: u64, way: Way) -> Outcome<()> {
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
    let first_after = records.div_ceil(TOGETHER) + 1;
    // What follows the last point comes by the log: of a million records that is none to a fifth, so a tenth here.
    let last_tenth = first_after - first_after / 10;
    for serials in [1..last_tenth, last_tenth..first_after] {
        sleep(SETTLE).await;
        let mut written =
            stream::iter(serials).map(|serial| submit(serial, TOGETHER)).buffer_unordered(CONCURRENT);
        while let Some(outcome) = written.next().await {
            outcome?;
        }
    }
    sleep(SETTLE).await;
    let point = leader.status().offered_size;
    let (bytes, copied) = copy_and_hash(suite, &dir_of(NodeId(1)).join("ledger"), &dir.join("copy"))?;

    let start = Instant::now();
    let returned = cluster.start(away, Arc::new(FileDisk), dir_of(away)).await?;
    let (mut next, mut ticks) = (first_after, interval(GOING_ON.1));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
    while size(&returned) + BACK_WITHIN < size(&leader) {
        ticks.tick().await;
        submit(next, GOING_ON.0).await?;
        next += 1;
    }
    let taken = start.elapsed().as_secs_f64();
    let point = point.map_or(0, |size| size.0);
    println!("{suite}: the others offered a derived point of {point} leaves");
    let went_on = (next - first_after) * GOING_ON.0;
    println!(
        "{suite}: a member that was away for {records} records is back by the {way:?} way after {taken:.1} s, while {went_on} went on; copying \
         and hashing their {} MB takes {copied:.1} s, {:.0} % of that",
        bytes / 1_000_000,
        100.0 * copied / taken
    );
    for id in cluster.ids() {
        cluster.remove(id).ok_or("it runs")?.shutdown().await;
    }
    Ok(())
}

fn size(node: &Handle<SystemEnvironment>) -> u64 {
    node.view().map_or(0, |view| view.size.0)
}

/// Copies all files below a directory and hashes their bytes; answers how many there are, and the seconds that it took.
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
                // A world dump that a newer one has taken the place of.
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
