//! Measures the reconciliation of one day as the ledger grows tenfold, and of the whole ledger.

use std::fmt;
use std::ops::Range;
use std::time::Instant;

use anyhow::{Context as _, ensure};
use futures::future::LocalBoxFuture;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Actor, Outcome, Record, Side, Time};
use muniment_proto::submission::Level;
use serde::Serialize;

use super::disk::ms;
use super::load::quantile;
use super::queries::wait_indexed;
use super::resource_usage::own_peak_rss;
use super::tree::{mib, settle, tree_size};
use crate::Processes;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
/// 2020-01-01, before the records of any other workload.
const START_MS: u64 = 18_262 * DAY_MS;
/// The days of the whole ledger. A tenth of them is filled first.
pub(super) const DAYS: u64 = 100;
/// The day that is reconciled.
const DAY: u64 = 5;
const BATCH: u64 = 1_000;
const REPEATS: usize = 3;

/// Reconciles a period as `muniment report reconcile` does, and serialises all its exchanges as JSON. Returns
/// the number of matched exchanges.
pub type Reconcile = fn(&Client, Range<UnixMillis>) -> LocalBoxFuture<'_, anyhow::Result<usize>>;

#[derive(Clone, Debug, Serialize)]
pub(super) struct ReportsRow {
    exchanges: u64,
    /// The median time for one day, in a ledger of 10 and of 100 days.
    day_ms: [f64; 2],
    all_s: f64,
    /// The peak memory of this process, which also submitted the records.
    peak_rss_bytes: u64,
}

impl fmt::Display for ReportsRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { exchanges, day_ms: [short, long], all_s, peak_rss_bytes } = self;
        let days = DAYS / 10;
        let ratio = long / short;
        let peak = mib(*peak_rss_bytes);
        writeln!(
            f,
            "reconciling one day: {short:.0} ms of {days} days, {long:.0} ms of {DAYS} days, ratio {ratio:.2}"
        )?;
        write!(f, "reconciling and listing {exchanges} exchanges: {all_s:.1} s, peak memory {peak} MiB")
    }
}

/// Two bureaus report their sides, and the provider reconciles.
pub(super) async fn measure(
    processes: &Processes,
    exchanges: u64,
    reconcile: Reconcile,
) -> anyhow::Result<ReportsRow> {
    let clients = [processes.client(0, &[0])?, processes.client(1, &[1])?];
    let daily = exchanges / DAYS;

    let period = |days: Range<u64>| {
        UnixMillis(START_MS + days.start * DAY_MS)..UnixMillis(START_MS + days.end * DAY_MS)
    };
    let time = async |days: Range<u64>| {
        let began = Instant::now();
        let expected = daily * (days.end - days.start);
        let matched = reconcile(&clients[0], period(days)).await?;
        ensure!(matched as u64 == expected, "{matched} of {expected} exchanges are matched");
        Ok(began.elapsed())
    };

    let mut day_ms = [0.0; 2];
    for (days, median_ms) in [0..DAYS / 10, DAYS / 10..DAYS].into_iter().zip(&mut day_ms) {
        fill(processes, &clients, days.start * daily..days.end * daily, daily).await?;
        let mut times = Vec::new();
        for _ in 0..REPEATS {
            times.push(time(DAY..DAY + 1).await?);
        }
        times.sort_unstable();
        *median_ms = ms(quantile(&times, 50));
    }

    let all_s = time(0..DAYS).await?.as_secs_f64();
    Ok(ReportsRow { exchanges: daily * DAYS, day_ms, all_s, peak_rss_bytes: own_peak_rss()? })
}

async fn fill(
    processes: &Processes,
    clients: &[Client; 2],
    numbers: Range<u64>,
    daily: u64,
) -> anyhow::Result<()> {
    let names = [0, 1].map(|at| format!("bureau:{}", processes.nodes[at].code));
    let batches =
        numbers.clone().step_by(usize::try_from(BATCH)?).map(|first| first..numbers.end.min(first + BATCH));
    let sides = batches.flat_map(|batch| {
        [(&clients[0], Side::Provider, batch.clone()), (&clients[1], Side::Consumer, batch)]
    });

    let submit = async |(client, side, batch): (&Client, Side, Range<u64>)| {
        let batch = client.prepare_batch(batch.map(|number| record(number, daily, side, &names)))?;
        let results = client.submit_batch(&batch, Level::Committed).await?;
        results.into_iter().try_for_each(|result| result.map(drop))?;
        anyhow::Ok(())
    };

    stream::iter(sides)
        .map(submit)
        .buffer_unordered(4)
        .try_collect::<()>()
        .await
        .context("fill the ledger")?;

    let size = tree_size(&clients[0]).await?;
    for member in 0..processes.len() {
        wait_indexed(processes, member, size).await?;
    }
    settle(processes).await
}

fn record(number: u64, daily: u64, side: Side, [provider, consumer]: &[String; 2]) -> Record {
    let access = AccessExecuted {
        side: side.into(),
        exchange: format!("urn:example:exchange:of-the-benchmark:{number:x}"),
        provider: provider.clone(),
        consumer: consumer.clone(),
        data_set: format!("dataset:register-{}", number % 20),
        purpose: "enrolment".to_owned(),
        outcome: Outcome::Succeeded.into(),
        rows: 1 + number % 7,
        request_digest: vec![1; 32],
        response_digest: vec![2; 32],
        ..AccessExecuted::default()
    };

    let at = START_MS + number / daily * DAY_MS + number % daily * DAY_MS / daily;
    Record {
        actor: Some(Actor { system: "system:benchmark".to_owned(), ..Actor::default() }),
        occurred_at: Some(Time::at(UnixMillis(at))),
        historic: true,
        body: Some(Body::AccessExecuted(access)),
        ..Record::default()
    }
}
