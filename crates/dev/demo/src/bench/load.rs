//! The workloads. Each is a closed loop, with one outstanding call per worker.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow};
use futures::StreamExt as _;
use muniment_client::{Client, StreamOptions};
use muniment_core::TreeSize;
use muniment_proto::submission::Level;
use serde::Serialize;
use tokio::task::JoinSet;

use super::disk::ms;
use super::distance::{Latency, RoundTrip};
use super::mix::{Mix, Parties, ensure_unflagged};
use super::records::Records;
use super::{library, resource_usage as cost};
use crate::Processes;

/// The most connections that the workers share, across all members.
const CONNECTIONS_MAX: usize = 8;

#[derive(Clone, Copy, Debug)]
enum Shape {
    /// One record a call.
    Single(Level),
    /// One permit a call, at level `Committed`.
    Permit,
    /// This many records a call, at level `Committed`.
    Batch(usize),
    /// The same, with the records of a [`Mix`] instead of accesses that cite nothing.
    Mix(usize, Variant),
    /// One stream, its records acknowledged one by one.
    Stream,
}

impl Shape {
    const fn library_call(self) -> library::Call {
        match self {
            Self::Permit => library::Call::Permit,
            Self::Single(Level::Cosigned) => library::Call::Receipt,
            _ => library::Call::Commit,
        }
    }
}

/// How a mix differs from the usual one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Variant {
    Usual,
    /// Its connections have [`MANY_GRANTS`] together.
    ManyGrants,
    /// Every second connection is the consumer's bureau, and reports under the grants of the one before.
    BothSides,
}

/// The grants of each connection of a mix.
const GRANTS: usize = 64;
const MANY_GRANTS: usize = 10_000;
/// The records per call before the warm-up.
const FILL_BATCH: usize = 256;

const COMMIT: Shape = Shape::Single(Level::Committed);
const RECEIPT: Shape = Shape::Single(Level::Cosigned);

/// The members that the workers call.
#[derive(Clone, Copy, Debug)]
enum Target {
    Leader,
    Follower,
    /// Every second worker calls a follower, and the others call the leader.
    Both,
    /// Each member has the load's number of workers, which share one connection.
    Each,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub(super) name: &'static str,
    workers: usize,
    shape: Shape,
    target: Target,
}

/// The loads for members on one machine, in the order of the report.
pub(super) const LOADS: &[Load] = &[
    Load { name: "single-1", workers: 1, shape: COMMIT, target: Target::Leader },
    Load { name: "cosigned-1", workers: 1, shape: RECEIPT, target: Target::Leader },
    Load { name: "single-64", workers: 64, shape: COMMIT, target: Target::Both },
    Load { name: "cosigned-64", workers: 64, shape: RECEIPT, target: Target::Both },
    Load { name: "permit-64", workers: 64, shape: Shape::Permit, target: Target::Both },
    Load { name: "single-256", workers: 256, shape: COMMIT, target: Target::Both },
    Load { name: "batch-256x8", workers: 8, shape: Shape::Batch(256), target: Target::Leader },
    Load { name: "stream-1", workers: 1, shape: Shape::Stream, target: Target::Leader },
    Load { name: "stream-4", workers: 4, shape: Shape::Stream, target: Target::Leader },
    Load { name: "mix-256x8", workers: 8, shape: Shape::Mix(256, Variant::Usual), target: Target::Leader },
    Load {
        name: "grants-256x8",
        workers: 8,
        shape: Shape::Mix(256, Variant::ManyGrants),
        target: Target::Leader,
    },
    Load {
        name: "sides-256x8",
        workers: 8,
        shape: Shape::Mix(256, Variant::BothSides),
        target: Target::Both,
    },
];

/// The loads for members with a round trip between them.
pub(super) const DISTANT_LOADS: &[Load] = &[
    Load { name: "cities-commit", workers: 16, shape: COMMIT, target: Target::Each },
    Load { name: "cities-receipt", workers: 16, shape: RECEIPT, target: Target::Each },
    Load { name: "leader-commit", workers: 1, shape: COMMIT, target: Target::Leader },
    Load { name: "leader-receipt", workers: 1, shape: RECEIPT, target: Target::Leader },
    Load { name: "follower-commit", workers: 1, shape: COMMIT, target: Target::Follower },
    Load { name: "follower-receipt", workers: 1, shape: RECEIPT, target: Target::Follower },
];

/// The results of one workload.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Row {
    pub(super) name: &'static str,
    pub(super) workers: usize,
    pub(super) calls: usize,
    pub(super) records_per_s: f64,
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
    pub(super) max_ms: f64,
    /// A node's CPU time per record, in microseconds, averaged over the nodes.
    pub(super) node_cpu_us: f64,
    /// The load generator's CPU time per record, in microseconds.
    pub(super) load_cpu_us: f64,
    /// Bytes that a node wrote per byte of records, averaged over the nodes.
    pub(super) written_ratio: f64,
    /// The most memory that a node has had since its start, in bytes.
    pub(super) peak_rss_bytes: u64,
    /// If the calls got receipts, how many records shared a checkpoint.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) records_per_checkpoint: Option<f64>,
    /// With a round trip between the members, the calls at the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) at_leader: Option<Latency>,
    /// The same for the calls at followers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) at_followers: Option<Latency>,
}

/// One connection, which workers share.
#[derive(Clone)]
struct Caller {
    member: usize,
    client: Client,
    records: Arc<Records>,
    mix: Option<Arc<Mix>>,
}

#[derive(Default)]
struct Samples {
    times: Vec<Duration>,
    records: u64,
    checkpoints: BTreeSet<TreeSize>,
}

/// The period in which a workload is measured.
#[derive(Clone, Copy)]
struct Window {
    from: Instant,
    until: Instant,
}

/// How every workload is run.
pub(super) struct Plan<'a> {
    pub(super) record_bytes: usize,
    /// The records that are written before the warm-up.
    pub(super) fill: u64,
    pub(super) warm_up: Duration,
    pub(super) window: Duration,
    pub(super) round_trip: Option<RoundTrip>,
    /// The command of a [`library`] program. If it is empty, this process makes the calls.
    pub(super) library: &'a [OsString],
}

#[derive(Default)]
pub(super) struct Measured {
    pub(super) at_leader: Vec<Duration>,
    pub(super) at_followers: Vec<Duration>,
    pub(super) records: u64,
    /// The checkpoints of the receipts that this process got.
    pub(super) checkpoints: BTreeSet<TreeSize>,
    /// The members' usage and the load's CPU time, at the window's start and end.
    pub(super) before: (cost::Usage, Duration),
    pub(super) after: (cost::Usage, Duration),
}

/// Fails as soon as a call has used up its retries.
pub(super) async fn run(
    load: &Load,
    processes: &Processes,
    leader: usize,
    plan: &Plan<'_>,
) -> anyhow::Result<Row> {
    let (worker_count, members) = load.workers_and_members(processes.len(), leader);
    let measured = match (load.shape, plan.library) {
        (_, []) => run_here(load, (worker_count, &members), processes, leader, plan).await,
        (Shape::Single(_) | Shape::Permit, _) => {
            let mut workers = BTreeMap::new();
            for member in members.iter().cycle().take(worker_count) {
                *workers.entry(*member).or_default() += 1;
            }
            library::run(plan, load.shape.library_call(), &workers, processes, leader).await
        }
        _ => Err(anyhow!("--library runs only workloads of single records: choose some with --only")),
    };
    let Measured { mut at_leader, mut at_followers, records, checkpoints, before, after } =
        measured.with_context(|| format!("load {}", load.name))?;

    let mut all = [&at_leader[..], &at_followers].concat();
    for times in [&mut all, &mut at_leader, &mut at_followers] {
        times.sort_unstable();
    }

    let nodes = as_f64(u64::try_from(processes.len()).unwrap_or(u64::MAX));
    let records_per_s = (as_f64(records) / plan.window.as_secs_f64()).round();
    let records = as_f64(records.max(1));
    let checkpoints = u64::try_from(checkpoints.len())?;
    let written = as_f64(after.0.written.saturating_sub(before.0.written));

    Ok(Row {
        name: load.name,
        workers: worker_count,
        calls: all.len(),
        records_per_s,
        p50_ms: ms(quantile(&all, 50)),
        p99_ms: ms(quantile(&all, 99)),
        max_ms: ms(quantile(&all, 100)),
        node_cpu_us: tenths(after.0.cpu.saturating_sub(before.0.cpu).as_secs_f64() * 1e6 / records / nodes),
        load_cpu_us: tenths(after.1.saturating_sub(before.1).as_secs_f64() * 1e6 / records),
        written_ratio: tenths(written / nodes / records / as_f64(u64::try_from(plan.record_bytes)?)),
        peak_rss_bytes: cost::peak_rss(processes)?.into_iter().max().unwrap_or_default(),
        records_per_checkpoint: (checkpoints > 0).then(|| tenths(records / as_f64(checkpoints))),
        at_leader: plan.round_trip.and_then(|round_trip| round_trip.latency(&at_leader)),
        at_followers: plan.round_trip.and_then(|round_trip| round_trip.latency(&at_followers)),
    })
}

async fn run_here(
    load: &Load,
    (worker_count, members): (usize, &[usize]),
    processes: &Processes,
    leader: usize,
    plan: &Plan<'_>,
) -> anyhow::Result<Measured> {
    let callers = callers(load, members, processes, plan.record_bytes).await?;
    fill(&callers, plan.fill).await?;

    let from = Instant::now() + plan.warm_up;
    let span = Window { from, until: from + plan.window };
    let mut workers = JoinSet::new();
    for worker in 0..worker_count {
        let caller = &callers[worker % callers.len()];
        let is_at_leader = caller.member == leader;
        let samples = work(load.shape, caller.clone(), span);
        workers.spawn(async move { samples.await.map(|samples| (is_at_leader, samples)) });
    }

    tokio::time::sleep_until(span.from.into()).await;
    let before = (cost::usage(processes)?, cost::own_cpu()?);
    tokio::time::sleep_until(span.until.into()).await;
    let after = (cost::usage(processes)?, cost::own_cpu()?);

    let mut measured = Measured { before, after, ..Measured::default() };
    while let Some(done) = workers.join_next().await {
        let (is_at_leader, samples) = done.context("a worker")??;
        if is_at_leader { &mut measured.at_leader } else { &mut measured.at_followers }.extend(samples.times);
        measured.records += samples.records;
        measured.checkpoints.extend(samples.checkpoints);
    }
    Ok(measured)
}

impl Load {
    pub(super) const fn is_mix(&self) -> bool {
        matches!(self.shape, Shape::Mix(..))
    }

    /// Returns the number of workers, and the member that each of their connections goes to.
    fn workers_and_members(&self, members: usize, leader: usize) -> (usize, Vec<usize>) {
        let followers: Vec<usize> = (0..members).filter(|member| *member != leader).collect();
        let connections = 0..self.workers.min(CONNECTIONS_MAX);
        let alternate = |n: usize| if n % 2 == 1 { followers[n / 2 % followers.len()] } else { leader };
        match self.target {
            Target::Leader => (self.workers, connections.map(|_| leader).collect()),
            Target::Follower => (self.workers, connections.map(|_| followers[0]).collect()),
            Target::Both => (self.workers, connections.map(alternate).collect()),
            Target::Each => (self.workers * members, (0..members).collect()),
        }
    }
}

/// Returns a client and a record generator for each of `members`. The workers share them round-robin.
async fn callers(
    load: &Load,
    members: &[usize],
    processes: &Processes,
    record_bytes: usize,
) -> anyhow::Result<Vec<Caller>> {
    let mut run = [0; 8];
    getrandom::fill(&mut run).context("generate a random number")?;

    let bureau = |member: usize| format!("bureau:{}", processes.nodes[member].code);

    let mut callers: Vec<Caller> = Vec::new();
    for (connection, &member) in members.iter().enumerate() {
        // A node signs for its own bureau's clients only, so each bureau's clients call its own node.
        let client = processes.client(member, &[member])?;
        let region = &processes.nodes[member].region;
        let run = u64::from_be_bytes(run).wrapping_add(u64::try_from(connection)?);
        let records = Arc::new(Records::new(&client, region, record_bytes, run)?);

        let parties = Parties { own: bureau(member), grantee: None };
        let mix = match load.shape {
            Shape::Mix(_, Variant::BothSides) if connection % 2 == 1 => {
                let providers = callers.last().and_then(|caller| caller.mix.as_deref());
                providers.map(|mix| mix.of_consumer(Arc::clone(&records), run, parties.own))
            }
            Shape::Mix(_, variant) => {
                let grants =
                    if variant == Variant::ManyGrants { MANY_GRANTS / members.len() } else { GRANTS };
                let grantee = (variant == Variant::BothSides).then(|| bureau(members[connection + 1]));
                let parties = Parties { grantee, ..parties };
                Some(Mix::prepare(&client, Arc::clone(&records), run, parties, grants).await?)
            }
            Shape::Permit => Some(Mix::prepare(&client, Arc::clone(&records), run, parties, 1).await?),
            Shape::Single(_) | Shape::Batch(_) | Shape::Stream => None,
        };
        callers.push(Caller { member, client, records, mix: mix.map(Arc::new) });
    }

    Ok(callers)
}

/// Has the callers write at least so many records together.
async fn fill(callers: &[Caller], records: u64) -> anyhow::Result<()> {
    let batches_each = records.div_ceil(u64::try_from(FILL_BATCH * callers.len())?);

    let mut fillers = JoinSet::new();
    for caller in callers {
        let caller = caller.clone();
        fillers.spawn(async move {
            for _ in 0..batches_each {
                caller.submit_batch(FILL_BATCH).await?;
            }
            anyhow::Ok(())
        });
    }

    while let Some(done) = fillers.join_next().await {
        done?.context("fill the ledger")?;
    }
    Ok(())
}

impl Caller {
    /// Writes one batch, and returns when its call began.
    async fn submit_batch(&self, size: usize) -> anyhow::Result<Instant> {
        let next = |_| self.mix.as_ref().map_or_else(|| self.records.next(), |mix| mix.next());
        let batch = self.client.prepare_batch((0..size).map(next))?;

        let begun = Instant::now();
        for result in self.client.submit_batch(&batch, Level::Committed).await? {
            ensure_unflagged(result?.place.map(|place| place.verdict).filter(|_| self.mix.is_some()))?;
        }
        Ok(begun)
    }
}

async fn work(shape: Shape, caller: Caller, span: Window) -> anyhow::Result<Samples> {
    let Caller { client, records, .. } = caller.clone();
    let mut samples = Samples::default();

    while Instant::now() < span.until {
        let (begun, sent) = match shape {
            Shape::Single(level) => {
                let prepared = client.prepare(records.next())?;
                let begun = Instant::now();
                let receipt = client.submit(&prepared, level).await?.receipt.filter(|_| begun >= span.from);
                samples.checkpoints.extend(receipt.map(|receipt| receipt.proven.checkpoint.size));
                (begun, 1)
            }
            Shape::Permit => {
                let planned = caller.mix.as_ref().context("a permit needs a grant")?.planned();
                let begun = Instant::now();
                Box::pin(client.permit(planned, Level::Committed)).await?;
                (begun, 1)
            }
            Shape::Batch(size) | Shape::Mix(size, _) => {
                (caller.submit_batch(size).await?, u64::try_from(size)?)
            }
            Shape::Stream => return stream(client, records, span).await,
        };

        let ended = Instant::now();
        if ended >= span.from && ended < span.until {
            samples.times.push(ended - begun);
            samples.records += sent;
        }
    }

    Ok(samples)
}

/// Submits records on one stream. Latency runs from entering the stream to the response, including queueing.
async fn stream(client: Client, records: Arc<Records>, span: Window) -> anyhow::Result<Samples> {
    let (sent, send_times) = std::sync::mpsc::channel();
    let mut name = [0; 8];
    getrandom::fill(&mut name).context("generate a name")?;
    let name = format!("outbox/{:016x}", u64::from_be_bytes(name));

    let preparing = client.clone();
    let submissions = futures::stream::iter(1_u64..)
        .map(move |sequence| preparing.prepare(records.next_in_stream(&name, sequence)))
        .take_while(move |_| std::future::ready(Instant::now() < span.until))
        .take_while(|prepared| std::future::ready(prepared.is_ok()))
        .filter_map(|prepared| std::future::ready(prepared.ok()))
        .inspect(move |_| {
            // This fails only once the responses have ended and the receiver is gone.
            sent.send(Instant::now()).unwrap_or_default();
        });

    let mut responses = std::pin::pin!(client.submit_stream(submissions, StreamOptions::default()));
    let mut samples = Samples::default();
    while let Some(response) = responses.next().await {
        response?.result?;
        let ended = Instant::now();
        let begun = send_times.try_recv().context("received a response without a request")?;
        if ended >= span.from && ended < span.until {
            samples.times.push(ended - begun);
            samples.records += 1;
        }
    }

    Ok(samples)
}

/// Returns a percentile of the sorted `times`, or zero if there are none.
pub(super) fn quantile(times: &[Duration], percent: usize) -> Duration {
    let rank = (times.len() * percent).div_ceil(100).saturating_sub(1);
    times.get(rank).copied().unwrap_or_default()
}

/// Converts a count to `f64`, which is exact below 2^53.
#[expect(clippy::cast_precision_loss, reason = "counts of a benchmark are far below 2^53")]
pub(super) fn as_f64(count: u64) -> f64 {
    count as f64
}

pub(super) fn tenths(number: f64) -> f64 {
    (number * 10.0).round() / 10.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_times_that_were_measured() {
        let times: Vec<Duration> = (1..=200).map(Duration::from_millis).collect();
        for (percent, expected) in [(0, 1), (50, 100), (99, 198), (100, 200)] {
            assert_eq!(quantile(&times, percent), Duration::from_millis(expected), "{percent} %");
        }
        assert_eq!(quantile(&times[..1], 99), Duration::from_millis(1));
        assert_eq!(quantile(&[], 50), Duration::ZERO);
    }
}
