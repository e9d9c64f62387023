//! Measures backup and restore against a plain copy, and the lag of a read replica.

use std::fmt;
use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use futures::TryStreamExt as _;
use muniment_client::{Client, WatchOptions, Watched};
use muniment_core::{LeafIndex, Suite};
use muniment_proto::header::Freshness;
use muniment_proto::submission::Level;
use serde::Serialize;
use tokio::task::JoinSet;

use super::disk::ms;
use super::load::quantile;
use super::records::Records;
use super::tree::{mib, settle};
use crate::{PortBlock, Processes};

/// One batch of [`BATCH`] records is sent per interval, which makes 1,500 records a second.
const BATCH_INTERVAL: Duration = Duration::from_millis(10);
const BATCH: usize = 15;
/// How long the replica may take to start, and to deliver the last record.
const TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Debug, Serialize)]
pub(super) struct CopiesRow {
    /// The size of the backup.
    bytes: u64,
    /// The time to read the backup's files, hash them once with BLAKE3, and write and flush a copy.
    copy_and_hash_s: f64,
    create_s: f64,
    verify_s: f64,
    restore_s: f64,
    lag_records: usize,
    /// From a record's acknowledgement until a client has verified it in a watch of the replica.
    lag_p50_ms: f64,
    lag_p99_ms: f64,
    lag_max_ms: f64,
}

impl fmt::Display for CopiesRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "copying and hashing a backup of {} MiB: {:.2} s",
            mib(self.bytes),
            self.copy_and_hash_s
        )?;

        for (name, seconds) in
            [("create", self.create_s), ("verify", self.verify_s), ("restore", self.restore_s)]
        {
            let share = 100.0 * self.copy_and_hash_s / seconds;
            writeln!(f, "backup {name}: {seconds:.2} s, {share:.0} % of that speed")?;
        }

        let Self { lag_records, lag_p50_ms: p50, lag_p99_ms: p99, lag_max_ms: max, .. } = self;
        write!(
            f,
            "replica lag of {lag_records} records at 1,500 a second: p50 {p50:.0} ms, p99 {p99:.0} ms, max {max:.0} ms"
        )
    }
}

/// Backs up a follower's ledger, restores it for a replica, and runs that replica under load for `window`.
pub(super) async fn measure(
    processes: &mut Processes,
    leader: usize,
    record_bytes: usize,
    window: Duration,
) -> anyhow::Result<CopiesRow> {
    let member = (leader + 1) % processes.len();
    let [backup, copy, data] =
        ["backup", "copy", "replica"].map(|name| processes.bureau_dir(member).join(name));
    let backup_command = |arguments: &[&str]| processes.replica_command(member, &data, arguments);
    settle(processes).await?;
    let create_s = timed(backup_command(&["backup", "create"]).arg(&backup))?;
    settle(processes).await?;
    let began = Instant::now();
    let bytes = copy_and_hash(&backup, &copy).context("copy the backup")?;
    let copy_and_hash_s = began.elapsed().as_secs_f64();
    let mut verify = Command::new(processes.program());
    let verify_s =
        timed(verify.args(["backup", "verify", "--trust"]).arg(processes.trust_file()).arg(&backup))?;
    let restore_s = timed(backup_command(&["backup", "restore", "--replica"]).arg(&backup))?;

    let mut ports = PortBlock::reserve()?;
    let address = format!("127.0.0.1:{}", ports.next_free()?);
    processes.start_replica(member, &data, &address)?;
    let mut options = processes.client_options(member, &[member], "client");
    (options.endpoints, options.deadline, options.retry.wait_for_ready) = (vec![address], TIMEOUT, true);
    let replica = Client::new(&options)?;
    let writer = processes.client(member, &[member])?;
    let records = Records::new(&writer, &processes.nodes[member].region, record_bytes, u64::MAX)?;
    let lags = lags(&writer, &replica, &records, window).await?;
    Ok(CopiesRow {
        bytes,
        copy_and_hash_s,
        create_s,
        verify_s,
        restore_s,
        lag_records: lags.len(),
        lag_p50_ms: ms(quantile(&lags, 50)),
        lag_p99_ms: ms(quantile(&lags, 99)),
        lag_max_ms: ms(lags.last().copied().unwrap_or_default()),
    })
}

fn timed(command: &mut Command) -> anyhow::Result<f64> {
    let began = Instant::now();
    let done = command.stdout(Stdio::null()).stderr(Stdio::piped()).output().context("run munimentd")?;
    ensure!(done.status.success(), "{command:?}: {}", String::from_utf8_lossy(&done.stderr));
    Ok(began.elapsed().as_secs_f64())
}

/// Returns the number of bytes copied.
fn copy_and_hash(from: &Path, to: &Path) -> std::io::Result<u64> {
    if from.is_dir() {
        fs::create_dir(to)?;
        let copy = |entry: std::io::Result<fs::DirEntry>| {
            entry.and_then(|entry| copy_and_hash(&entry.path(), &to.join(entry.file_name())))
        };
        return fs::read_dir(from)?.map(copy).sum();
    }

    let mut source = File::open(from)?;
    let mut target = File::create(to)?;
    let mut buffer = vec![0; 1 << 20];
    while let length @ 1.. = source.read(&mut buffer)? {
        std::hint::black_box(Suite::Blake3.hash(&[&buffer[..length]]));
        target.write_all(&buffer[..length])?;
    }

    target.sync_all()?;
    Ok(target.metadata()?.len())
}

/// Writes at a fixed rate, without waiting for responses. Returns each record's lag, in ascending order.
async fn lags(
    writer: &Client,
    replica: &Client,
    records: &Records,
    window: Duration,
) -> anyhow::Result<Vec<Duration>> {
    let from = replica.statistics(Freshness::Linearizable).await?.header.map_or(0, |header| header.tree_size);
    let batches = window.as_millis() / BATCH_INTERVAL.as_millis();
    let count = usize::try_from(batches)? * BATCH;

    let watch = replica.watch(WatchOptions { from: LeafIndex(from), filter: None });
    let arrivals = tokio::spawn(async move {
        let mut watch = std::pin::pin!(watch);
        let mut arrivals = Vec::new();
        let mut written = 0;
        while written < count {
            if let Some(Watched::Record(record)) = watch.try_next().await? {
                // The ledger's own leaves have no record.
                written += usize::from(record.record.is_some());
                arrivals.push(Instant::now());
            }
        }
        anyhow::Ok(arrivals)
    });

    let mut calls = JoinSet::new();
    let mut ticks = tokio::time::interval(BATCH_INTERVAL);
    for _ in 0..batches {
        ticks.tick().await;
        let client = writer.clone();
        let batch = writer.prepare_batch((0..BATCH).map(|_| records.next()))?;
        calls.spawn(async move { (client.submit_batch(&batch, Level::Committed).await, Instant::now()) });
    }

    let mut acknowledged = Vec::with_capacity(count);
    for (results, at) in calls.join_all().await {
        for result in results? {
            acknowledged.push((result?.place.context("a record has no leaf")?.leaf, at));
        }
    }

    let arrivals =
        tokio::time::timeout(TIMEOUT, arrivals).await.context("the replica does not catch up")???;

    let lag = |(leaf, at): (LeafIndex, Instant)| {
        Some(arrivals.get(usize::try_from(leaf.0.checked_sub(from)?).ok()?)?.saturating_duration_since(at))
    };
    let lags: Option<Vec<Duration>> = acknowledged.into_iter().map(lag).collect();
    let mut lags = lags.context("the watch lacks a record")?;
    lags.sort_unstable();
    Ok(lags)
}
