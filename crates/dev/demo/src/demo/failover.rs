//! Scene 6: kills the leader under load, three times. Every acknowledged record must then be found and proven.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use futures::{StreamExt as _, TryStreamExt as _};
use muniment_client::{Class, Client, Prepared};
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Outcome, Record, Side};
use muniment_core::{BureauNumber, LeafIndex, TreeSize};
use muniment_io::now;
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use tokio::task::JoinSet;

use super::stage::{POLL_INTERVAL, Stage, TIMEOUT};

const KILLS: usize = 3;
/// Callers of each bureau, each with one call outstanding.
const CALLERS: usize = 2;
/// The pause between two calls of one caller.
const PAUSE: Duration = Duration::from_millis(50);
/// The number of acknowledgements to wait for before killing a leader, and again before restarting it.
const ACKS_PER_STEP: u64 = 20;
const CONCURRENT_READS: usize = 8;

#[derive(Clone, Debug)]
pub(super) struct Acknowledged {
    bureau: BureauNumber,
    pub(super) prepared: Prepared,
    pub(super) leaf: LeafIndex,
}

#[derive(Default)]
pub(super) struct Load {
    pub(super) is_stopped: AtomicBool,
    acknowledged: AtomicU64,
    /// The number of calls that got no response and were retried with the same request ID.
    unanswered: AtomicU64,
}

/// Kills and restarts leaders under load, then checks that every acknowledged record is found and proven.
/// Fails if no leader is elected in time, or a killed member does not rejoin.
pub(super) async fn kill_leaders(stage: &mut Stage) -> anyhow::Result<()> {
    stage.start_all().await?;
    let load = Arc::new(Load::default());
    let mut callers = JoinSet::new();
    for bureau in 0..stage.processes.len() {
        for caller in 0..CALLERS {
            // A node signs for its own bureau's clients only.
            let client = stage.processes.client(bureau, &[bureau])?;
            let template = stage.record(bureau, "system:exchange-gateway", now(), access(bureau, caller)?);
            callers.spawn(submit_until_stopped(
                client,
                stage.processes.bureau(bureau),
                template,
                Arc::clone(&load),
            ));
        }
    }

    let mut killed = Ok(());
    for kill in 1..=KILLS {
        killed = kill_leader(stage, kill, &load).await;
        if killed.is_err() {
            break;
        }
    }

    load.is_stopped.store(true, Ordering::SeqCst);
    let mut acknowledged = Vec::new();
    while let Some(caller) = callers.join_next().await {
        acknowledged.extend(caller.context("a caller ended early")??);
    }
    killed?;
    stage
        .narrator
        .tell(format_args!("The leading server is killed {KILLS} times while all bureaus are writing."))?;
    stage.narrator.tell("Each time, the other two carry on, and it catches up after a restart.")?;

    let unanswered = load.unanswered.load(Ordering::SeqCst);
    check_all(stage, acknowledged, unanswered).await
}

/// Kills the leader under load, waits for the others to elect a new one and accept writes, then restarts it.
async fn kill_leader(stage: &mut Stage, kill: usize, load: &Load) -> anyhow::Result<()> {
    wait_load(load, ACKS_PER_STEP).await.context("wait for load")?;

    let all: Vec<usize> = (0..stage.processes.len()).collect();
    let leader = stage.processes.leader(&all, TIMEOUT).await?;
    let others: Vec<usize> = all.iter().copied().filter(|member| *member != leader).collect();

    let before = load.acknowledged.load(Ordering::SeqCst);
    stage.processes.kill(leader)?;
    let killed = Instant::now();
    let next = loop {
        // The leader hint in a response may be slightly out of date.
        match stage.processes.leader(&others, TIMEOUT).await? {
            next if next != leader => break next,
            _ if killed.elapsed() > TIMEOUT => {
                bail!("{} was killed but is still reported as the leader", stage.name(leader))
            }
            _ => tokio::time::sleep(POLL_INTERVAL).await,
        }
    };
    let led_after = killed.elapsed();

    wait_load(load, ACKS_PER_STEP).await.context("wait for load without the leader")?;
    let meanwhile = load.acknowledged.load(Ordering::SeqCst) - before;

    stage.processes.start(leader)?;
    let started = Instant::now();
    stage.wait_ready(leader).await?;

    let line = format!(
        "kill {kill}: leader {} killed after {before} acknowledged writes; {} elected {} ms later; \
         {meanwhile} more writes without {0}, which responds {} ms after restarting",
        stage.name(leader),
        stage.name(next),
        led_after.as_millis(),
        started.elapsed().as_millis()
    );
    stage.narrator.say(line)
}

/// Waits for `further` more acknowledgements.
pub(super) async fn wait_load(load: &Load, further: u64) -> anyhow::Result<()> {
    let target = load.acknowledged.load(Ordering::SeqCst) + further;
    let deadline = Instant::now() + TIMEOUT;
    while load.acknowledged.load(Ordering::SeqCst) < target {
        if Instant::now() > deadline {
            bail!("fewer than {further} acknowledgements within {TIMEOUT:?}");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Submits one record at a time until the load stops. A record without a response is resent unchanged.
pub(super) async fn submit_until_stopped(
    client: Client,
    bureau: BureauNumber,
    template: Record,
    load: Arc<Load>,
) -> anyhow::Result<Vec<Acknowledged>> {
    let mut acknowledged = Vec::new();

    for serial in 0_u64.. {
        let prepared = client.prepare(numbered(&template, serial))?;
        loop {
            if load.is_stopped.load(Ordering::SeqCst) {
                return Ok(acknowledged);
            }
            match client.submit(&prepared, Level::Committed).await {
                Ok(submitted) => {
                    let leaf = submitted.place.context("the response has no leaf index")?.leaf;
                    acknowledged.push(Acknowledged { bureau, prepared, leaf });
                    load.acknowledged.fetch_add(1, Ordering::SeqCst);
                    break;
                }
                Err(error) if error.class() == Class::Unavailable => {
                    load.unanswered.fetch_add(1, Ordering::SeqCst);
                }
                Err(error) => return Err(error).context("submit under load"),
            }
            tokio::time::sleep(PAUSE).await;
        }
        tokio::time::sleep(PAUSE).await;
    }

    Ok(acknowledged)
}

/// Checks that each acknowledged request ID is found, proven under the last checkpoint, and has a receipt.
async fn check_all(
    stage: &mut Stage,
    acknowledged: Vec<Acknowledged>,
    unanswered: u64,
) -> anyhow::Result<()> {
    let count = acknowledged.len();
    let leaves: BTreeSet<LeafIndex> = acknowledged.iter().map(|ack| ack.leaf).collect();
    if leaves.len() != count {
        bail!("{count} acknowledgements name {} leaves", leaves.len());
    }

    let last = *leaves.last().context("nothing was acknowledged")?;
    let mut clients = Vec::new();
    for bureau in 0..stage.processes.len() {
        clients.push((stage.processes.bureau(bureau), stage.client(bureau)?));
    }
    let (_, first) = clients.first().context("a ledger without members")?;
    let size =
        first.checkpoint(Some(TreeSize(last.0 + 1))).await.context("get the last checkpoint")?.body.size;

    let found = futures::stream::iter(acknowledged)
        .map(async |ack| {
            let client = clients.iter().find(|(bureau, _)| *bureau == ack.bureau).map(|(_, client)| client);
            let client = client.context("a client of the submitter")?;
            check_one(client, &ack, size).await.with_context(|| format!("acknowledged at leaf {}", ack.leaf))
        })
        .buffer_unordered(CONCURRENT_READS)
        .try_fold(0_usize, |found, ()| std::future::ready(Ok(found + 1)))
        .await?;

    stage.narrator.say(format_args!(
        "{count} writes acknowledged, {found} found by request ID, every receipt verified against the \
         checkpoint of size {size}; {unanswered} calls failed and were retried"
    ))?;
    stage.narrator.tell(format_args!("Of the {count} records confirmed meanwhile, none is lost."))
}

/// Checks that a submission has the acknowledged leaf index and digest, and is in the checkpoint of `size`.
async fn check_one(client: &Client, ack: &Acknowledged, size: TreeSize) -> anyhow::Result<()> {
    client.checkpoint(Some(size)).await?;

    let (submitter, request_id) = (ack.bureau, ack.prepared.request_id);
    let name = RecordName::Submission { submitter, request_id, position: 0 };
    let record = client.get(name, Freshness::Linearizable).await?;

    if record.leaf != ack.leaf || record.record_digest != ack.prepared.digest {
        bail!("its request ID resolves to leaf {}, digest {}", record.leaf, record.record_digest);
    }
    if record.included_in < Some(size) {
        bail!("it is not proven under the checkpoint of size {size}");
    }

    let receipt = client.receipt(ack.leaf).await?;
    if receipt.proven.record_digest != ack.prepared.digest {
        bail!("its receipt is for digest {}", receipt.proven.record_digest);
    }
    Ok(())
}

/// An access record with a random exchange ID.
pub(super) fn access(bureau: usize, caller: usize) -> anyhow::Result<Body> {
    let mut run = [0; 8];
    getrandom::fill(&mut run).context("generate a random number")?;
    Ok(Body::AccessExecuted(AccessExecuted {
        side: Side::Provider.into(),
        exchange: format!("load-{bureau}-{caller}-{:016x}", u64::from_be_bytes(run)),
        provider: "org:weather-office".to_owned(),
        consumer: "org:flood-control".to_owned(),
        data_set: "dataset:river-levels".to_owned(),
        outcome: Outcome::Succeeded.into(),
        rows: 1,
        ..AccessExecuted::default()
    }))
}

/// Returns `template` with the current time, and with `serial` appended to its exchange ID.
fn numbered(template: &Record, serial: u64) -> Record {
    let mut record = template.clone();
    if let Some(Body::AccessExecuted(access)) = &mut record.body {
        access.exchange = format!("{}-{serial}", access.exchange);
    }
    if let Some(time) = &mut record.occurred_at {
        time.from_ms = now().0;
    }
    record
}
