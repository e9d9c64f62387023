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
use muniment_core::Reason;
use muniment_core::limits::BATCH_BYTES_MAX;
use muniment_core::v1::Record;
use muniment_proto::submission::Level;
use parking_lot::Mutex;
use prost::Message as _;
use tokio::sync::mpsc::Receiver;

use super::known::{Known, Lacking, USING};
use super::reader::LicenceRow;
use crate::key::Name;
use crate::problems::Problems;
use crate::run::STOPPED;
use crate::{Report, Unusable};

/// The size at which a batch takes no further row. The rest is room for that row and the framing.
const FULL_BYTES: usize = BATCH_BYTES_MAX / 4 * 3;
/// How often a batch is submitted if the ledger is busy or corrects this machine's clock.
const ATTEMPTS: u32 = 60;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The field that the ledger blames if a number exists already.
const TAKEN_FIELD: &str = "licence_issued.licence";
const TAKEN: &str = "the ledger has this issuer's number from another bureau, or from an import that ran at the \
     same time; import the row again, and if that persists, look it up with `muniment licence show`";

/// A row whose remaining records are to be submitted, with its licence's name.
type Pending = (Name, LicenceRow);

pub(super) struct Writer<'a> {
    pub(super) client: &'a Client,
    pub(super) known: Known<'a>,
    pub(super) problems: &'a Mutex<Problems>,
    pub(super) strict: bool,
    pub(super) report: Report,
}

impl LicenceRow {
    fn records(&self) -> impl Iterator<Item = &Record> {
        self.issue.iter().chain(&self.end)
    }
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
        let (mut later, mut names, mut bytes) = (Vec::new(), HashSet::new(), 0);
        for mut row in rows {
            let name = row.records().next().map(|record| self.known.name(record)).unwrap_or_default();
            if bytes >= FULL_BYTES || names.contains(&name) {
                later.push(row);
                continue;
            }
            let compared = self.known.compare(&name, row.issue.as_ref(), row.end.as_ref()).context(USING)?;
            match (compared, &row.untagged) {
                (Err(conflict), _) => {
                    self.report.conflicts += 1;
                    self.reject(
                        &row,
                        format_args!("conflict, so nothing of this row was written: {conflict}"),
                    )?;
                }
                (Ok(Lacking { issue: false, end: false }), _) => self.report.counts.known += 1,
                (Ok(Lacking { issue: true, .. }), Some(error)) => {
                    let mut problems = self.problems.lock();
                    problems.bad_row(error, self.strict)?;
                    problems.save_reject(&row.source, b"", row.text.as_ref())?;
                }
                (Ok(Lacking { issue, end }), _) => {
                    (row.issue, row.end) = (row.issue.filter(|_| issue), row.end.filter(|_| end));
                    bytes += row.records().map(Record::encoded_len).sum::<usize>();
                    names.insert(name);
                    batch.push((name, row));
                }
            }
        }
        Ok(later)
    }

    async fn submit(&mut self, batch: &[Pending]) -> anyhow::Result<()> {
        if batch.is_empty() {
            return Ok(());
        }
        let mut results = Box::pin(send(self.client, batch)).await.context(STOPPED)?.into_iter();
        for (name, row) in batch {
            let (mut refusal, mut written) = (None, None);
            for (record, result) in row.records().zip(&mut results) {
                match result {
                    Ok(submitted) => {
                        self.known.add(name, record, self.known.rules).context(USING)?;
                        self.count(&submitted);
                        written = muniment_core::record::kind(record);
                    }
                    // The outcome is unknown, or every further row would fail the same way.
                    Err(error) if matches!(error.class(), Class::Unavailable | Class::NotPermitted) => {
                        return Err(error).context(STOPPED);
                    }
                    Err(error) => refusal = refusal.or(Some(error)),
                }
            }
            let Some(error) = refusal else {
                self.report.appended += 1;
                continue;
            };
            // The owner of an issuer's name can end a licence that another bureau recorded in that name.
            let written = written.map(|kind| format!(". Its `{}` record was written", kind.row().name));
            let written = written.unwrap_or_default();
            if error.to_string().contains(TAKEN_FIELD) {
                self.report.conflicts += 1;
                self.reject(row, format_args!("conflict: {TAKEN}{written}"))?;
            } else {
                self.report.refused += 1;
                self.reject(row, format_args!("{error}; {}{written}", error.advice()))?;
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

    /// Reports and saves a row that is not in the ledger. That ends a strict import.
    fn reject(&self, row: &LicenceRow, why: impl Display) -> anyhow::Result<()> {
        let what = format!("{}: {}: {why}", row.source.file.display(), row.at);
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
        let batch = client.prepare_batch(rows.iter().flat_map(|(_, row)| row.records()).cloned())?;
        let sent = client.submit_batch(&batch, Level::Committed).await;
        let reason = sent.as_ref().err().and_then(Error::reason);
        if attempt == ATTEMPTS || !matches!(reason, Some(ClientClock | Expired | Overloaded | RateLimited)) {
            return sent;
        }
        attempt += 1;
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}
