//! Submits the records that the ledger lacks, in batches, and accounts for every row.
//!
//! A batch is one Raft entry, and a row's records are always in the same batch. So a licence that the
//! registry has ended is never valid in between. Only one batch is in flight, and it has at most one row of
//! each licence, so a row is compared only with records that the ledger has accepted.

use std::collections::HashSet;
use std::fmt::Display;
use std::time::Duration;

use anyhow::Context as _;
use muniment_client::{Class, Client, Error, Submitted};
use muniment_core::limits::{BATCH_BYTES_MAX, BATCH_RECORDS_MAX};
use muniment_core::v1::Record;
use muniment_core::{Kind, Reason, UnixMillis, record};
use muniment_intake::Import;
use muniment_proto::submission::Level;
use parking_lot::Mutex;
use prost::Message as _;
use tokio::sync::mpsc::Receiver;

use super::compare::{Plan, compare};
use super::known::{Known, USING};
use super::reader::LicenceRow;
use crate::key::Name;
use crate::problems::Problems;
use crate::run::STOPPED;
use crate::{Report, Unusable};

/// The most bytes of records in a batch. The rest is room for the framing.
const FULL_BYTES: usize = BATCH_BYTES_MAX / 4 * 3;
/// How often a batch is submitted if the ledger is busy or corrects this machine's clock.
const ATTEMPTS: u32 = 60;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The field that the ledger blames if a number exists already.
const TAKEN_FIELD: &str = "licence_issued.licence";
const TAKEN: &str = "the ledger has this issuer's number from another bureau, or from an import that ran at the \
     same time; import the row again, and if that persists, have the issuer put on your bureau's party \
     list, which needs rules version 4 to take the number back";

/// A row that has records to submit, with its licence's name.
type Pending = (Name, LicenceRow, Plan);

pub(super) struct Writer<'a> {
    pub(super) client: &'a Client,
    pub(super) known: Known<'a>,
    pub(super) import: Import,
    pub(super) exported: Option<UnixMillis>,
    pub(super) problems: &'a Mutex<Problems>,
    pub(super) strict: bool,
    pub(super) report: Report,
}

impl Writer<'_> {
    pub(super) async fn write(mut self, mut chunks: Receiver<Vec<LicenceRow>>) -> anyhow::Result<Report> {
        while let Some(mut rows) = chunks.recv().await {
            while !rows.is_empty() {
                let mut batch = Vec::new();
                let later = self.select(rows, &mut batch);
                // The rows before an error are valid.
                self.submit(&batch).await?;
                rows = later?;
            }
        }
        Ok(self.report)
    }

    /// Fills a batch, and accounts for the rows that need no record. Returns the rows that must wait.
    fn select(&mut self, rows: Vec<LicenceRow>, batch: &mut Vec<Pending>) -> anyhow::Result<Vec<LicenceRow>> {
        let (mut later, mut names, mut count, mut bytes) = (Vec::new(), HashSet::new(), 0, 0);
        let mut rows = rows.into_iter();
        while let Some(row) = rows.next() {
            let record = row.issue.as_ref().or(row.end.as_ref());
            let name = record.map(|record| self.known.registry.name(record)).unwrap_or_default();
            if names.contains(&name) {
                later.push(row);
                continue;
            }
            let plan = compare(&self.known, (name, &row), &self.import, self.exported).context(USING)?;
            let is_new = plan.records.first().and_then(record::kind) == Some(Kind::LicenceIssued);
            if let Some(error) = row.untagged.as_ref().filter(|_| is_new) {
                let mut problems = self.problems.lock();
                problems.bad_row(error, self.strict)?;
                problems.save_reject(&row.source, b"", row.text.as_ref())?;
            } else if plan.records.is_empty() && plan.conflict.is_none() {
                self.report.counts.known += 1;
            } else if let Some(conflict) =
                plan.conflict.as_ref().filter(|_| self.strict || plan.records.is_empty())
            {
                self.report.conflicts += 1;
                self.reject(&row, format_args!("conflict: {conflict}"), &[])?;
            } else {
                count += plan.records.len();
                bytes += plan.records.iter().map(Record::encoded_len).sum::<usize>();
                if !batch.is_empty() && (count > BATCH_RECORDS_MAX || bytes > FULL_BYTES) {
                    later.extend(std::iter::once(row).chain(rows));
                    break;
                }
                names.insert(name);
                batch.push((name, row, plan));
            }
        }
        Ok(later)
    }

    async fn submit(&mut self, batch: &[Pending]) -> anyhow::Result<()> {
        if batch.is_empty() {
            return Ok(());
        }
        let mut results = Box::pin(send(self.client, batch)).await.context(STOPPED)?.into_iter();
        let now = (self.import.now)();
        for (name, row, plan) in batch {
            let (mut refusal, mut written) = (None, Vec::new());
            for (record, result) in plan.records.iter().zip(&mut results) {
                match result {
                    Ok(submitted) => {
                        self.known.add(*name, record, self.import.rules, now).context(USING)?;
                        self.count(&submitted);
                        written.extend(record::kind(record));
                    }
                    // The outcome is unknown, or every further row would fail the same way.
                    Err(error) if matches!(error.class(), Class::Unavailable | Class::NotPermitted) => {
                        return Err(error).context(STOPPED);
                    }
                    Err(error) => refusal = refusal.or(Some(error)),
                }
            }
            match (refusal, &plan.conflict) {
                (None, None) => self.report.appended += 1,
                (None, Some(conflict)) => {
                    self.report.conflicts += 1;
                    self.reject(row, format_args!("conflict: {conflict}"), &written)?;
                }
                (Some(error), _) if error.to_string().contains(TAKEN_FIELD) => {
                    self.report.conflicts += 1;
                    self.reject(row, format_args!("conflict: {TAKEN}"), &written)?;
                }
                (Some(error), _) => {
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
            report.flagged += u64::from(place.verdict.0 != 0);
            report.first_leaf = report.first_leaf.or(Some(place.leaf.0));
            report.last_leaf = Some(place.leaf.0);
        }
    }

    /// Reports and saves a row that is not wholly in the ledger. That ends a strict import.
    fn reject(&self, row: &LicenceRow, why: impl Display, written: &[Kind]) -> anyhow::Result<()> {
        let written = written.iter().map(|kind| format!(". Its `{}` record was written", kind.row().name));
        let what = format!(
            "{}: {}: {why}{}",
            row.source.file.display(),
            row.at,
            written.collect::<Vec<_>>().concat()
        );
        if self.strict {
            return Err(Unusable(what).into());
        }
        let mut problems = self.problems.lock();
        problems.report(what)?;
        problems.save_reject(&row.source, b"", row.text.as_ref())
    }
}

/// Submits the rows' records as one batch, and returns a result for each record.
async fn send(client: &Client, rows: &[Pending]) -> Result<Vec<Result<Submitted, Error>>, Error> {
    use Reason::{ClientClock, Expired, Overloaded, RateLimited};
    let mut attempt = 1;
    loop {
        let batch = client.prepare_batch(rows.iter().flat_map(|(.., plan)| &plan.records).cloned())?;
        let sent = client.submit_batch(&batch, Level::Committed).await;
        let reason = sent.as_ref().err().and_then(Error::reason);
        if attempt == ATTEMPTS || !matches!(reason, Some(ClientClock | Expired | Overloaded | RateLimited)) {
            return sent;
        }
        attempt += 1;
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}
