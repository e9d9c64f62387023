//! Measures query latency in a filled ledger, and a member's cost of indexing.

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use muniment_client::{Client, QueryOptions};
use muniment_core::v1::Question;
use serde::Serialize;

use super::disk::ms;
use super::load::quantile;
use super::records::RARE_DATA_SET;
use super::resource_usage::peak_rss;
use super::tree::{internal_address, metrics, mib, settle, tree_size};
use crate::Processes;

/// The number of records that have the rare data set.
pub(super) const MATCHES: u64 = 100;
/// How often the question is asked after the first time.
const REPEATS: usize = 30;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long indexing may stall before the benchmark gives up.
const TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Debug, Serialize)]
pub(super) struct QueriesRow {
    matches: usize,
    /// From the call until the client has verified every record and a quorum's signatures.
    first_ms: f64,
    p50_ms: f64,
    max_ms: f64,
    /// The highest peak memory of any member, after indexing records as they arrived.
    filling_peak_rss_bytes: u64,
    /// From a member's start without an index until it covers the ledger.
    rebuild_s: f64,
    rebuild_peak_rss_bytes: u64,
}

impl fmt::Display for QueriesRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { matches, first_ms, p50_ms, max_ms, rebuild_s, .. } = self;
        let [filling, rebuild] = [self.filling_peak_rss_bytes, self.rebuild_peak_rss_bytes].map(mib);
        writeln!(
            f,
            "query with {matches} matches, signed and verified: first {first_ms:.1} ms, then p50 {p50_ms:.1} ms, \
             max {max_ms:.1} ms"
        )?;
        writeln!(f, "peak memory of a member that indexes new records: {filling} MiB")?;
        write!(f, "rebuilding a member's index: {rebuild_s:.1} s, peak memory {rebuild} MiB")
    }
}

/// Queries the filled ledger, then has a follower rebuild its index.
pub(super) async fn measure(processes: &mut Processes, leader: usize) -> anyhow::Result<QueriesRow> {
    let client = processes.client(leader, &[leader])?;
    let size = tree_size(&client).await?;
    for member in 0..processes.len() {
        wait_indexed(processes, member, size).await?;
    }
    settle(processes).await?;
    let filling_peak_rss_bytes = peak_rss(processes)?.into_iter().max().unwrap_or_default();
    // A bureau that is not an auditor must name itself in the question.
    let data_sets = vec![RARE_DATA_SET.to_owned()];
    let submitters = vec![processes.bureau(leader).0];
    let question = Question { data_sets, submitters, ..Question::default() };
    let (matches, first) = ask(&client, &question).await?;
    let mut times = Vec::new();
    for _ in 0..REPEATS {
        times.push(ask(&client, &question).await?.1);
    }
    times.sort_unstable();

    let follower = (leader + 1) % processes.len();
    processes.stop(follower)?;
    std::fs::remove_dir_all(processes.data_dir(follower).join("lookup")).context("remove the index")?;
    let began = Instant::now();
    processes.start(follower)?;
    wait_indexed(processes, follower, size).await?;
    Ok(QueriesRow {
        matches,
        first_ms: ms(first),
        p50_ms: ms(quantile(&times, 50)),
        max_ms: ms(quantile(&times, 100)),
        filling_peak_rss_bytes,
        rebuild_s: began.elapsed().as_secs_f64(),
        rebuild_peak_rss_bytes: peak_rss(processes)?[follower],
    })
}

/// Returns the number of matches, and the time.
async fn ask(client: &Client, question: &Question) -> anyhow::Result<(usize, Duration)> {
    let began = Instant::now();
    let mut matches = 0;
    let options = QueryOptions { question: question.clone(), ..QueryOptions::default() };
    let mut answer = Box::pin(client.query(options)).await?;
    while let Some(page) = answer.next_page().await? {
        matches += page.records.len();
    }
    Ok((matches, began.elapsed()))
}

/// Waits until both parts of a member's secondary index cover `size` leaves.
pub(super) async fn wait_indexed(processes: &Processes, member: usize, size: u64) -> anyhow::Result<()> {
    let address = internal_address(processes, member)?;
    let mut reached = [0; 2];
    let mut progressed = Instant::now();

    while reached.iter().any(|leaves| *leaves < size) {
        ensure!(progressed.elapsed() < TIMEOUT, "the index stays at {reached:?} of {size} leaves");
        tokio::time::sleep(POLL_INTERVAL).await;

        // A member that is starting has no metrics yet.
        let text = metrics(&address).unwrap_or_default();
        let gauge = |name| text.lines().find_map(|line| line.strip_prefix(name)?.parse().ok()).unwrap_or(0);
        let now: [u64; 2] = ["muniment_indexed_leaves ", "muniment_lookup_size "].map(gauge);
        if now != reached {
            (reached, progressed) = (now, Instant::now());
        }
    }

    Ok(())
}
