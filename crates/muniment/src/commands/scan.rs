//! Visits all records that match a question, for the commands that compute something from them.

use futures::TryStreamExt as _;
use muniment_client::{Client, LedgerRecord, ListOptions, QueryError, QueryOptions};
use muniment_core::limits::{CLAIMED_TIME_MS, FUTURE_MS};
use muniment_core::v1::{Period, Question};
use muniment_core::{LeafIndex, Reason};
use muniment_proto::v1::RecordFilter;
use serde::Serialize;

use super::{query, stale};

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Basis {
    pub(crate) records: usize,
    pub(crate) withheld: usize,
    /// Whether a quorum has signed that no record is missing.
    complete: bool,
    /// A description of what the result covers.
    extent: String,
    /// The leaf at which a complete answer ends.
    #[serde(skip)]
    pub(crate) end: Option<LeafIndex>,
}

impl std::fmt::Display for Basis {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}, {}", query::records(self.records, self.withheld), self.extent)
    }
}

/// Visits the matches in leaf order; those that the caller may not read are withheld. The query may have
/// kinds and periods, and `occurred` must be whole UTC days. The result's counts are left to the caller.
///
/// An unproven scan only lists records: it works with every release and without a quorum, but uses no index.
pub(crate) async fn scan(
    client: &Client,
    question: Question,
    unproven: bool,
    mut visit: impl FnMut(&LedgerRecord) -> anyhow::Result<()>,
) -> anyhow::Result<Basis> {
    // A lower bound on acceptance time, for reads that cannot select by claimed time. An event is accepted
    // after it began, unless a clock is wrong.
    let earliest = |period: Period| period.from_ms.saturating_sub(CLAIMED_TIME_MS + FUTURE_MS);
    let from_ms = question.occurred.map(earliest).max(question.accepted.map(|it| it.from_ms)).unwrap_or(0);
    let mut visit = |found: &LedgerRecord| {
        if question.matches(&found.stub, found.record.as_ref()) { visit(found) } else { Ok(()) }
    };
    if unproven {
        let kinds = question.kinds.iter().map(|kind| kind.cast_signed()).collect();
        let filter = Some(RecordFilter { kinds, accepted_from_ms: from_ms, ..RecordFilter::default() });
        let options = ListOptions { filter, page_size: Some(1_000), ..stale::list_options() };
        let mut records = std::pin::pin!(client.list(options));
        while let Some(record) = records.try_next().await? {
            visit(&record)?;
        }
        return Ok(Basis { extent: "NOT PROVEN COMPLETE".to_owned(), ..Basis::default() });
    }
    let ask = |question| {
        let options = QueryOptions { question, freshness: stale::freshness(), ..QueryOptions::default() };
        Box::pin(client.query_days(options))
    };
    let mut answer = match ask(question.clone()).await {
        // Members before 0.3.0 let only auditors and supervisors ask by claimed time.
        Err(QueryError::Call(error)) if error.reason() == Some(Reason::NotPermitted) => {
            let accepted = Some(Period { from_ms, to_ms: 0 });
            ask(Question { occurred: None, accepted, ..question.clone() }).await
        }
        result => result,
    }
    .map_err(query::failure)?;
    while let Some(page) = answer.next_page().await.map_err(query::failure)? {
        page.records.iter().try_for_each(&mut visit)?;
    }
    let (extent, size) =
        (query::extent(answer.verified()), answer.verified().checkpoint().checkpoint.body.size);
    Ok(Basis { complete: true, extent, end: Some(size.next_leaf()), ..Basis::default() })
}
