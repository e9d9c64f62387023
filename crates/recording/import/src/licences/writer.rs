//! Submits the records that the ledger lacks, in batches, and accounts for every row.
//!
//! A batch is one Raft entry, and a licence's records are always in the same batch. So an interrupted import
//! never leaves a licence without its revocation, or with only some of its terms or holders.

use std::fmt::Display;
use std::ops::ControlFlow;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use muniment_client::{Class, Client, Error, Submitted};
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{Kind, Reason, UnixMillis, record};
use muniment_proto::submission::Level;
use muniment_reader::ReadPoint;
use parking_lot::Mutex;
use tokio::sync::mpsc::{Receiver, Sender};

use super::compare::{Basis, fits_batch};
use super::conflict::Conflict;
use super::export::Export;
use super::fact::PRECAUTION_LIFTED;
use super::plan::{Outcome, Plan, unrecorded_summary};
use super::row::Origin;
use crate::problems::Problems;
use crate::{ImportError, Report};

/// A batch ends after this many rows, even if few of them need a record.
const BATCH_ROWS: usize = 4_096;
/// No two batches share a licence, so their order does not matter.
const BATCHES_IN_FLIGHT: usize = 3;
/// How often a batch is submitted if the ledger is busy or corrects this machine's clock.
const ATTEMPTS: u32 = 60;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The field that the ledger blames if a number exists already.
const TAKEN_FIELD: &str = "licence_issued.licence";
const TAKEN: &str = "the ledger has this issuer's number from another bureau, or from an import that ran at the \
     same time; import the row again, and if that persists, have the issuer put on your bureau's party \
     list";
const CHANGED: &str = "a command or an import that ran at the same time has changed this licence; look at it with \
     `muniment licence show`, and import the row again if it still holds";

#[derive(Default)]
struct Batch {
    plans: Vec<Plan>,
    rows: usize,
    records: usize,
    bytes: usize,
}

/// Compares each licence with the ledger, and sends the plans to the [`Writer`] until that stops.
pub(super) fn plan_batches(
    export: Export,
    basis: &Basis,
    writer: &Sender<Vec<Plan>>,
) -> Result<(), ImportError> {
    let mut batch = Batch::default();

    export.each(|group| {
        let rows = group.rows.len();
        let plan = basis.plan(group)?;
        let bytes = plan.bytes();

        let has_room =
            batch.rows < BATCH_ROWS && fits_batch(batch.records + plan.records.len(), batch.bytes + bytes);
        if !has_room && writer.blocking_send(std::mem::take(&mut batch).plans).is_err() {
            return Ok(ControlFlow::Break(()));
        }

        batch.rows += rows;
        batch.records += plan.records.len();
        batch.bytes += bytes;
        batch.plans.push(plan);
        Ok(ControlFlow::Continue(()))
    })?;

    // A writer that has stopped reports the reason itself.
    drop(writer.blocking_send(batch.plans));
    Ok(())
}

pub(super) struct Writer<'a> {
    pub(super) client: &'a Client,
    /// The ledger before its licences were read.
    pub(super) read_point: ReadPoint,
    pub(super) problems: &'a Mutex<Problems>,
    pub(super) strict: bool,
    pub(super) report: Report,
    pub(super) last_accepted: UnixMillis,
}

impl Writer<'_> {
    /// `progress` gets the running count of rows. Also returns when the ledger accepted the last record.
    pub(super) async fn write(
        mut self,
        mut batches: Receiver<Vec<Plan>>,
        progress: impl Fn(u64),
    ) -> Result<(Report, UnixMillis), ImportError> {
        let Self { client, read_point, strict, .. } = self;
        let submit = move |mut plans: Vec<Plan>| async move {
            // A strict import writes only the licences before its first conflict.
            if let Some(first) = plans.iter().position(|plan| strict && plan.has_conflict()) {
                plans.truncate(first + 1);
                plans[first].records.clear();
            }

            let results = Box::pin(send_in_order(client, read_point, &mut plans)).await;
            (plans, results)
        };

        let planned = stream::poll_fn(|context| batches.poll_recv(context));
        let mut submitted = planned.map(submit).buffered(if strict { 1 } else { BATCHES_IN_FLIGHT });

        let mut rows = 0;
        let mut unrecorded = 0;
        while let Some((plans, results)) = submitted.next().await {
            let mut results = results.map_err(ImportError::stopped)?.into_iter();
            for plan in &plans {
                self.account(plan, &mut results)?;
                rows += plan.rows.len() as u64;

                plan.warnings().try_for_each(|warning| self.problems.lock().report(warning))?;
                unrecorded += plan.unrecorded.len();
            }
            progress(rows);
        }

        if let Some(summary) = unrecorded_summary(unrecorded) {
            self.problems.lock().report(summary)?;
        }
        Ok((self.report, self.last_accepted))
    }

    /// Takes the results of a plan's records, and counts or rejects its rows.
    fn account(
        &mut self,
        plan: &Plan,
        results: impl Iterator<Item = Result<Submitted, Error>>,
    ) -> Result<(), ImportError> {
        let mut refusal = None;
        let mut written = Vec::new();

        for (record, result) in plan.records.iter().zip(results) {
            match result {
                Ok(submitted) => {
                    self.count(&submitted);
                    written.extend(record::kind(record));
                }
                // The outcome is unknown, or every further row would fail the same way.
                Err(error) if matches!(error.class(), Class::Unavailable | Class::NotPermitted) => {
                    return Err(ImportError::stopped(error));
                }
                Err(error) => refusal = refusal.or(Some(error)),
            }
        }
        written.dedup();

        for (row, outcome) in &plan.rows {
            match (outcome, &refusal) {
                (Outcome::Superseded, _) => self.report.superseded += 1,
                (Outcome::Present, None) => self.report.counts.known += 1,
                (Outcome::Appended, None) => self.report.appended += 1,
                (Outcome::Conflict(Conflict::Unwritable(fault)), None) => {
                    self.report.unreadable += 1;
                    self.reject(row, fault, &written)?;
                }
                (Outcome::Conflict(conflict), None) => {
                    self.report.conflicts += 1;
                    self.reject(row, conflict, &written)?;
                }
                (_, Some(error)) if error.reason() == Some(Reason::ConditionFailed) => {
                    self.report.conflicts += 1;
                    self.reject(row, format_args!("conflict: {CHANGED}"), &written)?;
                }
                (_, Some(error)) if error.to_string().contains(TAKEN_FIELD) => {
                    self.report.conflicts += 1;
                    self.reject(row, format_args!("conflict: {TAKEN}"), &written)?;
                }
                (_, Some(error)) => {
                    self.report.refused += 1;
                    self.reject(row, format_args!("{error}; {}", error.advice()), &written)?;
                }
            }
        }
        Ok(())
    }

    fn count(&mut self, submitted: &Submitted) {
        let report = &mut self.report;
        report.licence_records += 1;
        if let Some(place) = submitted.place {
            self.last_accepted = self.last_accepted.max(place.accepted_at);
            report.flagged += u64::from(place.verdict.0 != 0);
            report.first_leaf = Some(report.first_leaf.unwrap_or(u64::MAX).min(place.leaf.0));
            report.last_leaf = report.last_leaf.max(Some(place.leaf.0));
        }
    }

    /// Reports and saves a row that is not wholly in the ledger. That ends a strict import.
    fn reject(&self, row: &Origin, why: impl Display, written: &[Kind]) -> Result<(), ImportError> {
        let written = written.iter().map(|kind| format!(". Its `{}` record was written", kind.row().name));
        let what = format!("{row}: {why}{}", written.collect::<Vec<_>>().concat());
        if self.strict {
            return Err(ImportError::Unusable(what));
        }
        let mut problems = self.problems.lock();
        problems.report(what)?;
        Ok(problems.save_reject(&row.source, b"", row.text.as_ref())?)
    }
}

/// Submits the plans' records, and returns a result for each one that is left in them.
///
/// A precaution is lifted afterwards, and only if the ledger has accepted the licence's other records. Otherwise a
/// refused revocation would leave the licence valid.
async fn send_in_order(
    client: &Client,
    read_point: ReadPoint,
    plans: &mut [Plan],
) -> Result<Vec<Result<Submitted, Error>>, Error> {
    let take_lifts =
        |plan: &mut Plan| Vec::from_iter(plan.records.extract_if(.., |record| lifts_precaution(record)));
    let mut lifts: Vec<Vec<Record>> = plans.iter_mut().map(take_lifts).collect();

    let records = Vec::from_iter(plans.iter().flat_map(|plan| &plan.records));
    let mut sent = send(client, Some(read_point), records).await?.into_iter();
    let mut by_plan = Vec::new();
    for (plan, lifts) in plans.iter().zip(&mut lifts) {
        let results = Vec::from_iter(sent.by_ref().take(plan.records.len()));
        if results.iter().any(Result::is_err) {
            lifts.clear();
        }
        by_plan.push(results);
    }

    // These end only the import's own suspensions, so they need no condition.
    let mut lifted = send(client, None, Vec::from_iter(lifts.iter().flatten())).await?.into_iter();
    for ((plan, lifts), results) in plans.iter_mut().zip(lifts).zip(&mut by_plan) {
        results.extend(lifted.by_ref().take(lifts.len()));
        plan.records.extend(lifts);
    }
    Ok(by_plan.into_iter().flatten().collect())
}

fn lifts_precaution(record: &Record) -> bool {
    matches!(&record.body, Some(Body::LicenceSuspended(suspension)) if suspension.reason == PRECAUTION_LIFTED)
}

/// Submits records as one batch, and returns a result for each.
async fn send(
    client: &Client,
    read_point: Option<ReadPoint>,
    records: Vec<&Record>,
) -> Result<Vec<Result<Submitted, Error>>, Error> {
    use Reason::{ClientClock, Expired, Overloaded, RateLimited};

    if records.is_empty() {
        return Ok(Vec::new());
    }

    let mut attempt = 1;
    loop {
        let mut batch = client.prepare_batch(records.iter().copied().cloned())?;
        if let Some(read_point) = read_point {
            batch.request_id = read_point.condition(batch.request_id);
        }

        let sent = client.submit_batch(&batch, Level::Committed).await;
        let reason = sent.as_ref().err().and_then(Error::reason);
        if attempt == ATTEMPTS || !matches!(reason, Some(ClientClock | Expired | Overloaded | RateLimited)) {
            return sent;
        }
        attempt += 1;
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}
