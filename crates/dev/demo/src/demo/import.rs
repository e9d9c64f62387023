//! Scene 4: imports another system's records. Each file is one bureau's stream; all are imported at once.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use futures::channel::mpsc;
use futures::executor::block_on;
use futures::{SinkExt as _, StreamExt as _, TryStreamExt as _};
use indicatif::{ProgressBar, ProgressStyle};
use muniment_client::{Answered, Client, Prepared, StreamOptions};
use muniment_core::v1::{Record, Stream};
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_io::{UsageError, console, now};
use muniment_log_parser::{Import, IntakeError, Row, Rows};
use muniment_proto::submission::Level;
use tokio::task::JoinSet;

use super::decisions::{self, CITATION};
use super::scenario::{self, Source, importer, traffic};
use super::stage::Stage;

const READ_AHEAD: usize = 1_024;
/// How many decisions are in flight if their order does not matter.
const INDEPENDENT_DECISIONS: usize = 32;

/// Submits the decisions, imports the records, and checks the totals at every member. Fails if a row is bad
/// or lost, or a synthetic violation is not found.
pub(super) async fn import(stage: &mut Stage) -> anyhow::Result<()> {
    if stage.scenario.imported {
        return Err(UsageError("scene 4 has already run in this directory".to_owned()).into());
    }
    stage.start_all().await?;

    let imported = match stage.scenario.source.clone() {
        Source::Files { inputs, mapping } => import_files(stage, &inputs, mapping.as_deref()).await?,
        Source::Generated { seed, until_ms } => import_traffic(stage, seed, UnixMillis(until_ms)).await?,
    };
    if imported == 0 {
        bail!("nothing was imported: the input has no valid row");
    }
    stage.scenario.imported = true;
    stage.scenario.write(&stage.dir)?;

    let figures = stage.count().await?;
    stage.narrator.say(format_args!("flags other than A01: {}", figures.other_flags()))?;
    stage.narrator.say(&figures)?;
    if !figures.is_complete() || figures.bad_rows > 0 {
        bail!("the ledger's contents do not match the imported rows");
    }

    figures.story().iter().try_for_each(|line| stage.narrator.tell(line))
}

/// Imports files through a mapping, which may cite RestTest's grant. Returns how many records it submitted.
async fn import_files(
    stage: &mut Stage,
    inputs: &[PathBuf],
    mapping: Option<&std::path::Path>,
) -> anyhow::Result<u64> {
    let mapping = scenario::mapping(mapping)?;
    let grant = decisions::decide(stage).await?;
    let ledger_id = stage.ledger_id();
    stage
        .narrator
        .say(format_args!("leaf {grant}: RestTest is granted; importing {} files", inputs.len()))?;

    let mut streams: BTreeMap<BureauNumber, Vec<(String, Rows)>> = BTreeMap::new();
    for (position, input) in inputs.iter().enumerate() {
        let submitter = importer(position);
        let citations = BTreeMap::from([(CITATION.to_owned(), grant)]);
        let import = Import::new(ledger_id, submitter, citations, now);
        let rows = Rows::open(input, &mapping, import)?;
        streams.entry(submitter).or_default().push((scenario::stream(position), rows));
    }

    let bytes =
        inputs.iter().map(|input| std::fs::metadata(input).map_or(0, |metadata| metadata.len())).sum();
    let bar = progress_bar(bytes, "{bytes} of {total_bytes}");

    let mut tasks = JoinSet::new();
    for (bureau, files) in streams {
        let client = stage.client(stage.member(bureau)?)?;
        let bar = bar.clone();
        let strict = stage.strict;
        tasks.spawn(async move {
            let mut submitted = 0;
            for (stream, rows) in files {
                submitted += import_file(&client, &bar, stream, rows, strict).await?;
            }
            Ok(submitted)
        });
    }

    let imported = join(tasks).await;
    bar.finish_and_clear();
    imported
}

/// Imports one file. A separate thread reads the rows, and this task handles the responses.
async fn import_file(
    client: &Client,
    bar: &ProgressBar,
    stream: String,
    rows: Rows,
    strict: bool,
) -> anyhow::Result<u64> {
    let (sender, prepared) = mpsc::channel(READ_AHEAD);
    let reading = tokio::task::spawn_blocking({
        let (client, bar, stream) = (client.clone(), bar.clone(), stream.clone());
        move || read(&client, &bar, &stream, rows, strict, sender)
    });

    let refused = submit(client, prepared).await;
    let (numbers, read_result) = reading.await.context("the row reader stopped early")??;

    for (position, error) in refused? {
        let row = usize::try_from(position).ok().and_then(|position| numbers.get(position));
        let row = row.context("received a result without a matching row")?;
        bar.suspend(|| console::note(format_args!("{stream}: row {row}: {error}")))?;
    }

    // Rows that were read before the error are valid, and stay in the ledger.
    read_result?;
    Ok(u64::try_from(numbers.len()).unwrap_or(u64::MAX))
}

/// Sends the valid rows to `sender`. Returns their row numbers, and any error that stopped the reading.
fn read(
    client: &Client,
    bar: &ProgressBar,
    stream: &str,
    mut rows: Rows,
    strict: bool,
    mut sender: mpsc::Sender<Prepared>,
) -> anyhow::Result<(Vec<u64>, anyhow::Result<()>)> {
    let mut numbers = Vec::new();
    let mut seen = 0;

    while let Some(row) = rows.next() {
        match row {
            Ok(Row { number, mut record, .. }) => {
                record.stream = Some(Stream { id: stream.to_owned(), sequence: number - 1 });
                numbers.push(number);
                if block_on(sender.send(client.prepare(record)?)).is_err() {
                    // The stream has ended, and `submit` returns its error.
                    break;
                }
            }
            Err(IntakeError::Row(error)) if !strict => bar.suspend(|| console::note(&error))?,
            Err(error) => return Ok((numbers, Err(error.into()))),
        }

        let now = rows.bytes_read();
        bar.inc(now - seen);
        seen = now;
    }

    Ok((numbers, Ok(())))
}

/// Submits a stream of records. Returns the position and error of each refused one.
async fn submit(
    client: &Client,
    records: mpsc::Receiver<Prepared>,
) -> anyhow::Result<Vec<(u64, muniment_client::Error)>> {
    let options = StreamOptions { skip_refused: true, ..StreamOptions::default() };
    let mut responses = std::pin::pin!(client.submit_stream(records, options));

    let mut refused = Vec::new();
    while let Some(response) = responses.next().await {
        let Answered { position, result, .. } = response?;
        if let Err(error) = result {
            refused.push((position, error));
        }
    }

    Ok(refused)
}

/// Imports synthetic traffic: its decisions, then its accesses. Returns the number of accesses.
async fn import_traffic(stage: &mut Stage, seed: u64, until: UnixMillis) -> anyhow::Result<u64> {
    let traffic = traffic(stage.ledger_id(), seed, until);
    let catalogue = traffic.catalogue().map(|submission| submission.record).collect();
    decide_all(stage, catalogue, INDEPENDENT_DECISIONS).await.context("publish the data sets")?;

    let applications = traffic.applications().map(|submission| submission.record).collect();
    let applications =
        decide_all(stage, applications, INDEPENDENT_DECISIONS).await.context("apply for data sets")?;

    let grants = traffic.grants(&applications).map(|submission| submission.record).collect();
    let grants = decide_all(stage, grants, INDEPENDENT_DECISIONS).await.context("grant data sets")?;
    stage
        .narrator
        .say(format_args!("{} data sets are granted; importing their synthetic traffic", grants.len()))?;

    let mut by_bureau: BTreeMap<BureauNumber, Vec<Record>> = BTreeMap::new();
    let decisions = traffic.case_decisions().map(|submission| submission.record).collect();
    let decisions = decide_all(stage, decisions, 1).await.context("issue licences and quotas")?;
    for submission in traffic.accesses(&grants).chain(traffic.cases(&decisions).map(|case| case.submission)) {
        by_bureau.entry(submission.bureau).or_default().push(submission.record);
    }

    let records = by_bureau.values().map(Vec::len).sum::<usize>();
    let bar = progress_bar(u64::try_from(records).unwrap_or(u64::MAX), "{pos} of {len} records");

    let mut tasks = JoinSet::new();
    for (bureau, records) in by_bureau {
        let client = stage.client(stage.member(bureau)?)?;
        let bar = bar.clone();
        tasks.spawn(async move {
            let (mut sender, prepared) = mpsc::channel(READ_AHEAD);
            let count = u64::try_from(records.len()).unwrap_or(u64::MAX);
            let preparing = client.clone();
            let feeding = tokio::spawn(async move {
                for record in records {
                    if sender.send(preparing.prepare(record)?).await.is_err() {
                        break;
                    }
                    bar.inc(1);
                }
                anyhow::Ok(())
            });

            for (position, error) in submit(&client, prepared).await? {
                console::note(format_args!("synthetic traffic: record {position}: {error}"))?;
            }
            feeding.await.context("the traffic generator stopped early")??;
            Ok(count)
        });
    }

    let imported = join(tasks).await;
    bar.finish_and_clear();
    imported
}

/// Submits decisions, each as its own bureau and up to `in_flight` at once. Returns their leaves, in order.
async fn decide_all(
    stage: &Stage,
    decisions: Vec<Record>,
    in_flight: usize,
) -> anyhow::Result<Vec<LeafIndex>> {
    let clients = (0..stage.processes.len()).map(|member| stage.client(member));
    let clients = clients.collect::<anyhow::Result<Vec<_>>>()?;

    let decide = async |decision: Record| {
        let client = &clients[stage.member(BureauNumber(decision.submitter))?];
        let submitted = client.submit(&client.prepare(decision)?, Level::Committed).await?;

        let place = submitted.place.context("the response has no leaf index")?;
        if place.verdict.0 != 0 {
            bail!("the decision at leaf {} is flagged {}", place.leaf, place.verdict);
        }
        Ok(place.leaf)
    };

    futures::stream::iter(decisions).map(decide).buffered(in_flight).try_collect().await
}

/// Waits for all bureaus; the first error ends the import.
async fn join(mut tasks: JoinSet<anyhow::Result<u64>>) -> anyhow::Result<u64> {
    let mut all = 0;
    while let Some(task) = tasks.join_next().await {
        all += task.context("a bureau's import ended early")??;
    }
    Ok(all)
}

/// A bar on stderr, drawn only on a terminal.
fn progress_bar(length: u64, counts: &str) -> ProgressBar {
    let template = format!("importing {{wide_bar}} {counts}, {{eta}} left");
    let bar = ProgressBar::new(length);
    match ProgressStyle::with_template(&template) {
        Ok(style) => bar.with_style(style),
        Err(_) => bar,
    }
}
