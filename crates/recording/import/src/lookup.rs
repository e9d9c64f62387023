//! Asks the ledger for a bureau's reports by their exchange IDs, for the bridge and for small imports.

use std::collections::{BTreeSet, HashSet};
use std::ops::Range;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::{Client, LedgerRecord, QueryError, QueryOptions};
use muniment_core::v1::{Period, Question, Record};
use muniment_core::{Kind, TreeSize, UnixMillis};
use muniment_log_parser::event;
use muniment_proto::header::Freshness;

/// The most values that a question may have for one field.
const IDS_PER_QUERY: usize = 64;
/// A member works on this many queries at once.
const CONCURRENT_QUERIES: usize = 4;

/// What a report is looked up by. All records of one event agree in it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Exchange {
    /// The exchange ID.
    pub id: String,
    /// The claimed time, in milliseconds since 1970.
    pub time: Range<u64>,
}

impl Exchange {
    /// The exchange of an access or a delivery.
    pub(crate) fn of(record: &mut Record) -> Option<Self> {
        let id = event::exchange(record)?.clone();
        let time = record.occurred_at.unwrap_or_default();

        Some(Self { id, time: time.from_ms..time.end().0 })
    }
}

/// Returns each of the bureau's reports of the `wanted` exchanges once. The answer covers at least the first
/// `size` leaves, from the ledger's `floor` on.
pub async fn find_reports(
    client: &Client,
    wanted: impl IntoIterator<Item = Exchange>,
    size: TreeSize,
    floor: UnixMillis,
) -> Result<Vec<LedgerRecord>, QueryError> {
    let distinct: HashSet<Exchange> = wanted.into_iter().collect();
    let mut wanted: Vec<Exchange> = distinct.into_iter().collect();

    // Rows that are close in time share a query, so that each query searches a short period.
    wanted.sort_unstable_by_key(|exchange| exchange.time.start);
    let groups: Vec<Vec<Exchange>> = wanted.chunks(IDS_PER_QUERY).map(<[_]>::to_vec).collect();

    let answers = stream::iter(groups).map(|group| Box::pin(ask(client, group, size, floor)));
    answers.buffer_unordered(CONCURRENT_QUERIES).try_concat().await
}

fn question(client: &Client, wanted: &[Exchange]) -> Question {
    let ids: BTreeSet<&String> = wanted.iter().map(|exchange| &exchange.id).collect();
    let from_ms = wanted.iter().map(|exchange| exchange.time.start).min().unwrap_or_default();
    let to_ms = wanted.iter().map(|exchange| exchange.time.end).max().unwrap_or_default();

    Question {
        // A certificate with the role `reporter` may search only these kinds.
        kinds: [Kind::AccessExecuted, Kind::DataDelivered].map(|kind| kind.number().into()).into(),
        exchanges: ids.into_iter().cloned().collect(),
        submitters: client.bureau().into_iter().map(|bureau| bureau.0).collect(),
        occurred: Some(Period { from_ms, to_ms }),
        ..Question::default()
    }
}

/// Runs the query without proofs, so that only the bureau's own member sees the IDs. It tries a stale read
/// first, which saves a round trip to the leader and usually covers `size` already.
async fn ask(
    client: &Client,
    wanted: Vec<Exchange>,
    size: TreeSize,
    floor: UnixMillis,
) -> Result<Vec<LedgerRecord>, QueryError> {
    let accepted = (floor.0 != 0).then_some(Period { from_ms: floor.0, to_ms: 0 });
    let question = Question { accepted, ..question(client, &wanted) };
    let options =
        |freshness| QueryOptions { question: question.clone(), freshness, unproven: true, page_size: None };
    let mut answer = match client.query(options(Freshness::StaleOk { max_lag: None })).await {
        Ok(answer) if answer.verified().checkpoint().checkpoint.body.size >= size => answer,
        _ => client.query(options(Freshness::Linearizable)).await?,
    };

    let mut reports = Vec::new();
    while let Some(page) = answer.next_page().await? {
        for mut found in page.records {
            // The question also matches an ID that was used again at another time of its period.
            let exchange = found.record.as_mut().and_then(Exchange::of);
            if exchange.is_some_and(|exchange| wanted.contains(&exchange)) {
                reports.push(found);
            }
        }
    }

    Ok(reports)
}
