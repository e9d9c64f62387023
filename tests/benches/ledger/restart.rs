//! How long a node with many records takes from its start to its first confirmed read.

use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use futures::StreamExt as _;
use futures::stream;
use harness::cluster::{Cluster, ClusterOptions};
use harness::ledger::submission;
use muniment_core::{NodeId, Suite};
use muniment_raft::{Environment as _, RateLimits, SystemEnvironment, Wait};
use muniment_store::FileDisk;

use crate::Outcome;

const SUBMISSION_RECORDS: u64 = 1_000;
const CONCURRENT: usize = 16;

/// Fills a one-node ledger with ordinary submissions, and restarts the node.
pub(crate) fn measure(suite: Suite, dir: &Path, records: u64) -> Outcome<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(fill_and_restart(suite, dir, records))
}

async fn fill_and_restart(suite: Suite, dir: &Path, records: u64) -> Outcome<()> {
    let mut options = ClusterOptions::new(suite, 1);
    // Lift the rate limits, because one bureau sends the whole load.
    options.limits.bureau_rates =
        RateLimits { records_per_second: u64::MAX, bytes_per_second: u64::MAX, ..RateLimits::default() };
    let mut cluster = Cluster::new(SystemEnvironment, options);
    let node = cluster.start(NodeId(1), Arc::new(FileDisk), dir.to_owned()).await?;
    node.initialize().await?;
    node.wait_running().await?;
    let ledger_id = cluster.founding().ledger_id();
    let start = Instant::now();
    let submissions = stream::iter(0..records.div_ceil(SUBMISSION_RECORDS)).map(|serial| {
        let now = SystemEnvironment.now();
        node.submit_local(submission(&ledger_id, 1, serial, SUBMISSION_RECORDS, now, Wait::Committed))
    });
    let mut submissions = submissions.buffer_unordered(CONCURRENT);
    while let Some(outcome) = submissions.next().await {
        outcome?;
    }
    drop(submissions);
    let taken = start.elapsed().as_secs_f64();
    println!("{suite}: a node of its own takes {taken:.1} s for {records} records");
    let node = cluster.remove(NodeId(1)).ok_or("the node runs")?;
    node.shutdown().await;
    drop(node);
    let start = Instant::now();
    let node = cluster.start(NodeId(1), Arc::new(FileDisk), dir.to_owned()).await?;
    let started = start.elapsed().as_secs_f64();
    node.wait_running().await?;
    let size = node.read_index().await?.size;
    println!(
        "{suite}: a node of {size} leaves starts in {started:.2} s, reads after {:.2} s",
        start.elapsed().as_secs_f64()
    );
    cluster.remove(NodeId(1)).ok_or("the node runs")?.shutdown().await;
    Ok(())
}
