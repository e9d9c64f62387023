//! Submits a register's plans, and accounts for every row.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use futures::{Stream, StreamExt as _};
use muniment_client::{Class, Client, Error, Refusal, Submitted};
use muniment_core::v1::Record;
use muniment_core::{Kind, Reason, UnixMillis, record};
use muniment_proto::metadata;
use muniment_proto::submission::Level;
use muniment_reader::ReadPoint;
use parking_lot::Mutex;
use prost::Message as _;

use super::{Conflict, Origin, Outcome, Plan, fits_batch};
use crate::department::is_out_of_scope;
use crate::problems::Problems;
use crate::{ImportError, Report};

/// No two batches share a subject, so their order does not matter.
const BATCHES_IN_FLIGHT: usize = 3;
/// How often a batch is submitted if the ledger is busy or corrects this machine's clock.
const ATTEMPTS: u32 = 60;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// A node cuts off a refusal's list of records, but not before this many ranges.
const RANGES_MAX: usize = 100;

type Results = Vec<Result<Submitted, Error>>;

pub(crate) struct Writer<'a> {
    pub(crate) client: &'a Client,
    /// The ledger before the reads on which the plans rest.
    pub(crate) read_point: ReadPoint,
    pub(crate) problems: &'a Mutex<Problems>,
    pub(crate) strict: bool,
    pub(crate) report: Report,
    pub(crate) last_accepted: UnixMillis,
}

impl Writer<'_> {
    /// `progress` gets the running count of rows. Also returns when the ledger accepted the last record.
    pub(crate) async fn write<C: Conflict>(
        mut self,
        batches: impl Stream<Item = Vec<Plan<C>>> + Unpin,
        progress: impl Fn(u64),
    ) -> Result<(Report, UnixMillis), ImportError> {
        let Self { client, read_point, strict, .. } = self;
        let submit = move |mut plans: Vec<Plan<C>>| async move {
            // A strict import writes only the plans before its first conflict.
            if let Some(first) = plans.iter().position(|plan| strict && plan.has_conflict()) {
                plans.truncate(first + 1);
                plans[first].records.clear();
                plans[first].afterwards.clear();
            }

            let results = Box::pin(send_in_order(client, read_point, &mut plans)).await;
            (plans, results)
        };

        let mut submitted = batches.map(submit).buffered(if strict { 1 } else { BATCHES_IN_FLIGHT });

        let mut rows = 0;
        while let Some((plans, results)) = submitted.next().await {
            let mut results = results.map_err(ImportError::stopped)?.into_iter();
            for plan in &plans {
                self.account(plan, &mut results)?;
                rows += plan.rows.len() as u64;
                plan.warnings.iter().try_for_each(|warning| self.problems.lock().report(warning))?;
            }
            progress(rows);
        }
        Ok((self.report, self.last_accepted))
    }

    /// Takes the results of a plan's records, and counts or rejects its rows.
    fn account<C: Conflict>(
        &mut self,
        plan: &Plan<C>,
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
                Err(error) if ends_import(&error) => return Err(ImportError::stopped(error)),
                Err(error) => refusal = refusal.or(Some(error)),
            }
        }
        written.dedup();

        for (row, outcome) in &plan.rows {
            match (outcome, &refusal) {
                (Outcome::Superseded, _) => self.report.superseded += 1,
                (Outcome::Present, None) => self.report.counts.known += 1,
                (Outcome::Appended, None) => self.report.appended += 1,
                (Outcome::Conflict(conflict), None) => self.reject_for(row, conflict, &written)?,
                (_, Some(error)) => match C::of_refusal(error) {
                    Some(conflict) => self.reject_for(row, &conflict, &written)?,
                    None => {
                        self.report.refused += 1;
                        self.reject(row, format_args!("{error}; {}", error.advice()), &written)?;
                    }
                },
            }
        }
        Ok(())
    }

    fn reject_for(
        &mut self,
        row: &Origin,
        conflict: &impl Conflict,
        written: &[Kind],
    ) -> Result<(), ImportError> {
        if conflict.is_bad_row() {
            self.report.unreadable += 1;
        } else {
            self.report.conflicts += 1;
        }
        self.reject(row, conflict, written)
    }

    fn count(&mut self, submitted: &Submitted) {
        let report = &mut self.report;
        report.records += 1;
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

/// Whether the outcome is unknown, or every further row would fail the same way.
fn ends_import(error: &Error) -> bool {
    matches!(error.class(), Class::Unavailable | Class::NotPermitted) && !is_out_of_scope(error)
}

/// Submits the plans' records, and returns a result for each one that is then in [`Plan::records`].
async fn send_in_order<C>(
    client: &Client,
    read_point: ReadPoint,
    plans: &mut [Plan<C>],
) -> Result<Results, Error> {
    let records = Vec::from_iter(plans.iter().flat_map(|plan| &plan.records));
    let mut sent = send_conditionally(client, read_point, &records).await?.into_iter();

    let mut by_plan = Vec::new();
    for plan in &mut *plans {
        let results = Vec::from_iter(sent.by_ref().take(plan.records.len()));
        if results.iter().any(Result::is_err) {
            plan.afterwards.clear();
        }
        by_plan.push(results);
    }

    let afterwards = Vec::from_iter(plans.iter().flat_map(|plan| &plan.afterwards));
    let mut sent = send(client, None, &afterwards).await?.into_iter();
    for (plan, results) in plans.iter_mut().zip(&mut by_plan) {
        results.extend(sent.by_ref().take(plan.afterwards.len()));
        plan.records.append(&mut plan.afterwards);
    }
    Ok(by_plan.into_iter().flatten().collect())
}

/// Records exceed a batch only if all have one subject. Each further batch then rests on the one before it.
async fn send_conditionally(
    client: &Client,
    mut read_point: ReadPoint,
    mut records: &[&Record],
) -> Result<Results, Error> {
    let mut results = Results::new();

    while !records.is_empty() {
        let mut bytes = 0;
        let fits = |(before, record): &(usize, &&Record)| {
            bytes += record.encoded_len();
            fits_batch(before + 1, bytes)
        };
        let (batch, rest) = records.split_at(records.iter().enumerate().take_while(fits).count().max(1));

        results.extend(send(client, Some(read_point), batch).await?);
        if let Some(place) = results.iter().rev().find_map(|result| result.as_ref().ok()?.place) {
            read_point = read_point.after(place.leaf);
        }
        records = rest;
    }
    Ok(results)
}

/// Submits records as one batch, and returns a result for each. A node refuses a whole batch for any record outside
/// a department's scope, so the others are sent again without those.
async fn send(client: &Client, read_point: Option<ReadPoint>, records: &[&Record]) -> Result<Results, Error> {
    let mut results = BTreeMap::new();

    loop {
        let left = Vec::from_iter((0..records.len()).filter(|position| !results.contains_key(position)));
        let batch = Vec::from_iter(left.iter().map(|position| records[*position]));

        let error = match send_batch(client, read_point, &batch).await {
            Ok(sent) => {
                results.extend(left.into_iter().zip(sent));
                return Ok(results.into_values().collect());
            }
            Err(error) => error,
        };

        let refusal = match error {
            Error::Refused(ref refusal) if is_out_of_scope(&error) => refusal,
            _ => return Err(error),
        };
        let refused = Vec::from_iter(refused_indexes(refusal).map_while(|index| left.get(index)));
        if refused.is_empty() {
            return Err(error);
        }
        results.extend(refused.into_iter().map(|position| (*position, Err(Error::Refused(refusal.clone())))));
    }
}

/// The first records of a batch that a refusal lists, as in `0,4-7`.
fn refused_indexes(refusal: &Refusal) -> impl Iterator<Item = usize> {
    let range = |text: &str| {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        Some(first.parse::<usize>().ok()?..=last.parse().ok()?)
    };

    let listed = refusal.report.metadata.get(metadata::MALFORMED).map_or("", String::as_str);
    listed.split(',').take(RANGES_MAX).filter_map(range).flatten()
}

async fn send_batch(
    client: &Client,
    read_point: Option<ReadPoint>,
    records: &[&Record],
) -> Result<Results, Error> {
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
