//! Measures memory, proof latency and restart time in a ledger of a given size.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_proto::header::Freshness;
use muniment_proto::submission::Level;
use serde::Serialize;
use tokio::task::JoinSet;

use super::disk::ms;
use super::load::{as_f64, quantile, tenths};
use super::queries::MATCHES;
use super::records::Records;
use super::resource_usage as cost;
use crate::Processes;

/// The number of concurrent calls that fill the ledger.
const FILLERS: u64 = 8;
/// The number of records per call.
const BATCH: u64 = 256;
/// The number of receipts that are requested, one at a time.
const RECEIPTS: u64 = 2_000;
const CPU_SAMPLE_INTERVAL: Duration = Duration::from_millis(500);
/// The members are idle when together they use less than half a CPU. A state dump or an index takes a whole
/// one, and heartbeats alone take over a tenth in an unoptimised build.
const IDLE_DIVISOR: u32 = 2;
/// How long the members may take to become idle.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
const RESTART_TIMEOUT: Duration = Duration::from_secs(120);
/// The pause between calls to a member that is starting.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Clone, Debug, Serialize)]
pub(super) struct TreeRow {
    pub(super) leaves: u64,
    /// Batch throughput while the second half of the missing leaves was written, or 0 if none were missing.
    pub(super) fill_records_per_s: f64,
    pub(super) rss_bytes: Vec<u64>,
    /// A receipt's latency at the client, including verification.
    pub(super) receipt_p50_ms: f64,
    pub(super) receipt_p99_ms: f64,
    /// The mean time to read, prove and verify a receipt, from the member's metrics.
    pub(super) receipt_making_us: f64,
    /// The median of that time, rounded up to a bucket bound of the member's histogram.
    pub(super) receipt_making_p50_us: f64,
    /// The mean for the same receipts again, when the files that they need are in the page cache.
    pub(super) receipt_remaking_us: f64,
    /// The mean time from request headers to response headers, from the member's metrics.
    pub(super) receipt_call_us: f64,
    /// From the start of the process to its first linearizable read.
    pub(super) restart_ms: f64,
    pub(super) restarted_rss_bytes: u64,
}

/// Fills the ledger to `leaves`, then takes the measurements.
pub(super) async fn measure(
    processes: &mut Processes,
    leader: usize,
    leaves: u64,
    record_bytes: usize,
) -> anyhow::Result<TreeRow> {
    let client = processes.client(leader, &[leader])?;
    let records = Records::new(&client, &processes.nodes[leader].region, record_bytes, leaves)?;
    let missing = leaves.saturating_sub(tree_size(&client).await?);
    let records = Arc::new(records.with_rare(MATCHES, missing));

    let halfway = fill(&client, Arc::clone(&records), leaves - missing / 2).await?;
    let begun = Instant::now();
    let size = fill(&client, records, leaves).await?;
    let fill_records_per_s = (as_f64(size.saturating_sub(halfway)) / begun.elapsed().as_secs_f64()).round();
    let rss_bytes = cost::rss(processes)?;
    settle(processes).await?;

    let internal = internal_address(processes, leader)?;
    let before = metrics(&internal)?;
    let times = receipts(&client, size).await?;
    let after = metrics(&internal)?;
    let making = Histogram::between(&before, &after, "muniment_receipt_making_seconds", "")?;
    let call = Histogram::between(&before, &after, "grpc_server_handling_seconds", "\"GetReceipt\"")?;
    receipts(&client, size).await?;
    let remaking = Histogram::between(&after, &metrics(&internal)?, "muniment_receipt_making_seconds", "")?;

    let follower = (leader + 1) % processes.len();
    let (restart_ms, restarted_rss_bytes) = restart(processes, follower).await?;

    Ok(TreeRow {
        leaves: size,
        fill_records_per_s,
        rss_bytes,
        receipt_p50_ms: ms(quantile(&times, 50)),
        receipt_p99_ms: ms(quantile(&times, 99)),
        receipt_making_us: tenths(making.mean() * 1e6),
        receipt_making_p50_us: tenths(making.median_bound() * 1e6),
        receipt_remaking_us: tenths(remaking.mean() * 1e6),
        receipt_call_us: tenths(call.mean() * 1e6),
        restart_ms,
        restarted_rss_bytes,
    })
}

pub(super) async fn tree_size(client: &Client) -> anyhow::Result<u64> {
    Ok(client.statistics(Freshness::Linearizable).await?.header.map_or(0, |header| header.tree_size))
}

async fn fill(client: &Client, records: Arc<Records>, leaves: u64) -> anyhow::Result<u64> {
    loop {
        let size = tree_size(client).await?;
        if size >= leaves {
            return Ok(size);
        }

        let batches = (leaves - size).div_ceil(BATCH);
        let mut fillers = JoinSet::new();
        for filler in 0..FILLERS.min(batches) {
            let (client, records) = (client.clone(), Arc::clone(&records));
            let share = batches / FILLERS + u64::from(filler < batches % FILLERS);
            fillers.spawn(async move {
                for _ in 0..share {
                    let batch = client.prepare_batch((0..BATCH).map(|_| records.next()))?;
                    for result in client.submit_batch(&batch, Level::Committed).await? {
                        result?;
                    }
                }
                anyhow::Ok(())
            });
        }

        while let Some(done) = fillers.join_next().await {
            done.context("fill the ledger")?.context("fill the ledger")?;
        }
    }
}

/// Waits until the members are idle, so that leftover state dumps and flushes do not skew the next figure.
pub(super) async fn settle(processes: &Processes) -> anyhow::Result<()> {
    let begun = Instant::now();
    loop {
        let before = cost::usage(processes)?.cpu;
        tokio::time::sleep(CPU_SAMPLE_INTERVAL).await;
        if cost::usage(processes)?.cpu.saturating_sub(before) < CPU_SAMPLE_INTERVAL / IDLE_DIVISOR {
            return Ok(());
        }
        if begun.elapsed() > IDLE_TIMEOUT {
            bail!("the members are still busy {IDLE_TIMEOUT:?} after the last record");
        }
    }
}

/// Fetches receipts of leaves spread over the tree. Returns their latencies, sorted.
async fn receipts(client: &Client, size: u64) -> anyhow::Result<Vec<Duration>> {
    client.checkpoint(None).await?;
    let mut times = Vec::new();
    for number in 0..RECEIPTS {
        let leaf = LeafIndex(number.wrapping_mul(0x9e37_79b9_7f4a_7c15) % size.max(1));
        let begun = Instant::now();
        client.receipt(leaf).await.with_context(|| format!("receipt of leaf {}", leaf.0))?;
        times.push(begun.elapsed());
    }
    times.sort_unstable();
    Ok(times)
}

async fn restart(processes: &mut Processes, member: usize) -> anyhow::Result<(f64, u64)> {
    processes.stop(member)?;

    let begun = Instant::now();
    processes.start(member)?;
    loop {
        let client = processes.client(member, &[member])?;
        if client.statistics(Freshness::Linearizable).await.is_ok() {
            break;
        }
        if begun.elapsed() > RESTART_TIMEOUT {
            bail!("the member did not respond within {RESTART_TIMEOUT:?} of starting");
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }

    let took = begun.elapsed();
    let rss = cost::rss(processes)?;
    Ok((ms(took), rss.get(member).copied().unwrap_or_default()))
}

/// Where a member serves its metrics.
pub(super) fn internal_address(processes: &Processes, member: usize) -> anyhow::Result<String> {
    let file = processes.bureau_dir(member).join("munimentd.toml");
    let text = std::fs::read_to_string(&file).with_context(|| format!("read {}", file.display()))?;
    let table: toml::Table = text.parse().with_context(|| format!("read {}", file.display()))?;
    let listen =
        table.get("internal").and_then(|internal| internal.get("listen")).and_then(toml::Value::as_str);
    Ok(listen.with_context(|| format!("{} does not set internal.listen", file.display()))?.to_owned())
}

/// The observations that a member's histogram gained between two scrapes.
struct Histogram {
    seconds: f64,
    count: f64,
    /// Each bucket's upper bound in seconds, and its cumulative count.
    buckets: Vec<(f64, f64)>,
}

impl Histogram {
    /// The difference for the histogram `name`, from the lines with `label`. Fails without observations.
    fn between(before: &str, after: &str, name: &str, label: &str) -> anyhow::Result<Self> {
        let lines = |text: &str, part: &str| -> Vec<(Option<f64>, f64)> {
            let start = format!("{name}_{part}");
            let lines = text.lines().filter(|line| line.starts_with(&start) && line.contains(label));
            let bound = |line: &str| line.split_once("le=\"")?.1.split('"').next()?.parse().ok();
            lines.filter_map(|line| Some((bound(line), line.rsplit(' ').next()?.parse().ok()?))).collect()
        };

        let grown = |part| -> Vec<(Option<f64>, f64)> {
            let earlier =
                lines(before, part).into_iter().map(|(_, value)| value).chain(std::iter::repeat(0.0));
            lines(after, part)
                .into_iter()
                .zip(earlier)
                .map(|((bound, now), then)| (bound, now - then))
                .collect()
        };

        let sum = |part| grown(part).first().map_or(0.0, |(_, value)| *value);
        let buckets =
            grown("bucket").into_iter().filter_map(|(bound, count)| Some((bound?, count))).collect();
        let count = sum("count");

        if count < 1.0 {
            bail!("the member counted nothing in {name}");
        }
        Ok(Self { seconds: sum("sum"), count, buckets })
    }

    fn mean(&self) -> f64 {
        self.seconds / self.count
    }

    /// The upper bound of the bucket that contains the median.
    fn median_bound(&self) -> f64 {
        let reached = self.buckets.iter().find(|(_, count)| *count >= self.count / 2.0);
        reached.map_or(f64::INFINITY, |(seconds, _)| *seconds)
    }
}

pub(super) fn metrics(address: &str) -> anyhow::Result<String> {
    let mut stream = TcpStream::connect(address).with_context(|| format!("connect to {address}"))?;
    write!(stream, "GET /metrics HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n")?;
    let mut text = String::new();
    stream.read_to_string(&mut text).context("read the metrics")?;
    Ok(text)
}

pub(super) fn mib(bytes: u64) -> f64 {
    tenths(as_f64(bytes) / 1_048_576.0)
}
