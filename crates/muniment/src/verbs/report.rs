//! `muniment report`: figures that the client computes from all records of some kinds.

mod effectiveness;
mod exchanges;
pub(super) mod reconcile;

use std::ops::Range;

use clap::Subcommand;
use futures::TryStreamExt as _;
use muniment_client::{Client, LedgerRecord, ListOptions, QueryOptions};
use muniment_core::v1::{Period, Question};
use muniment_core::{Kind, UnixMillis};
use muniment_proto::v1::RecordFilter;
use serde::Serialize;

use super::{period, query, stale};
use crate::exit::Exit;

/// Records are read from this long before a period: the other side's clock may differ.
const MARGIN_MS: u64 = 24 * 60 * 60 * 1_000;

/// Reports.
#[derive(Debug, Subcommand)]
pub(crate) enum ReportVerb {
    /// Pair the provider's and the consumer's report of each exchange, and list those that do not agree.
    ///
    /// An exchange is matched, mismatched, one-sided, pending (one-sided, but less than 24 hours old) or
    /// ambiguous (a side was reported several times). The two sides' times are not compared.
    Reconcile(reconcile::Arguments),
    /// Compare two periods: coverage, flags, reporting delay, and certificates used from many terminals.
    Effectiveness(effectiveness::Arguments),
}

pub(super) async fn run(client: &Client, verb: ReportVerb) -> anyhow::Result<Exit> {
    match verb {
        ReportVerb::Reconcile(arguments) => reconcile::run(client, &arguments).await,
        ReportVerb::Effectiveness(arguments) => effectiveness::run(client, &arguments).await,
    }
}

/// A period in local time.
fn period_in_words(period: &Range<UnixMillis>) -> String {
    match (period.start.0, period.end.0) {
        (0, u64::MAX) => "at any time".to_owned(),
        (from_ms, u64::MAX) => query::period_in_words(Period { from_ms, to_ms: 0 }, period::in_words),
        (from_ms, to_ms) => query::period_in_words(Period { from_ms, to_ms }, period::in_words),
    }
}

/// What a report is based on.
#[derive(Debug, Default, Serialize)]
struct Basis {
    records: usize,
    withheld: usize,
    /// Whether a quorum has signed that no record is missing.
    complete: bool,
    /// For people.
    extent: String,
}

impl std::fmt::Display for Basis {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}, {}", query::records(self.records, self.withheld), self.extent)
    }
}

/// Visits the records of some kinds, or of all, at one tree size. Any bureau may ask for them, and gets those of
/// others withheld. An unproven report only lists them, which works with every release and without a quorum.
async fn read(
    client: &Client,
    (kinds, since): (&[Kind], UnixMillis),
    unproven: bool,
    mut visit: impl FnMut(&LedgerRecord),
) -> anyhow::Result<Basis> {
    let (from_ms, mut basis) = (since.0.saturating_sub(MARGIN_MS), Basis::default());
    let mut take = |record: &LedgerRecord| {
        basis.records += 1;
        basis.withheld += usize::from(record.is_withheld());
        visit(record);
    };
    if unproven {
        let kinds = kinds.iter().map(|kind| kind.number().into()).collect();
        let filter = Some(RecordFilter { kinds, accepted_from_ms: from_ms, ..RecordFilter::default() });
        let options = ListOptions { filter, page_size: Some(1_000), ..stale::list_options() };
        let mut records = std::pin::pin!(client.list(options));
        while let Some(record) = records.try_next().await? {
            take(&record);
        }
        return Ok(Basis { extent: "NOT PROVEN COMPLETE".to_owned(), ..basis });
    }
    let kinds = kinds.iter().map(|kind| kind.number().into()).collect();
    let question = Question { kinds, accepted: Some(Period { from_ms, to_ms: 0 }), ..Question::default() };
    let options = QueryOptions { question, freshness: stale::freshness(), ..QueryOptions::default() };
    let mut answer = Box::pin(client.query(options)).await.map_err(query::failure)?;
    while let Some(page) = answer.next_page().await.map_err(query::failure)? {
        page.records.iter().for_each(&mut take);
    }
    Ok(Basis { complete: true, extent: query::extent(answer.verified()), ..basis })
}
