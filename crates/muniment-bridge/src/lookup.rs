//! Asks the ledger which events it has.

use std::collections::{BTreeSet, HashMap};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::{Client, QueryError, QueryOptions};
use muniment_core::leaf::Content;
use muniment_core::v1::{Period, Question};
use muniment_core::{Kind, TreeSize};
use muniment_import::{Identity, ImportKey, Reading};
use muniment_proto::header::Freshness;

/// The most values that a question may have for one field.
const IDS_PER_QUERY: usize = 64;
/// A member works on this many queries at once.
const CONCURRENT_QUERIES: usize = 4;

/// Returns the bureau's events that share an exchange ID and a time with one of `wanted`, each with the
/// reading that wrote it. The answer covers at least the first `size` leaves.
pub(crate) async fn lookup(
    client: &Client,
    key: &ImportKey,
    mut wanted: Vec<&Identity>,
    size: TreeSize,
) -> Result<HashMap<Identity, Reading>, QueryError> {
    // Rows that are close in time share a query, so that each query searches a short period.
    wanted.sort_unstable_by_key(|identity| identity.time.start);
    let questions: Vec<Question> =
        wanted.chunks(IDS_PER_QUERY).map(|chunk| question(client, chunk)).collect();
    let answers = stream::iter(questions).map(|question| Box::pin(ask(client, key, question, size)));
    let found: Vec<_> = answers.buffer_unordered(CONCURRENT_QUERIES).try_collect().await?;
    Ok(found.into_iter().flatten().collect())
}

fn question(client: &Client, wanted: &[&Identity]) -> Question {
    let exchanges: BTreeSet<&String> = wanted.iter().map(|it| &it.exchange).collect();
    let from_ms = wanted.iter().map(|it| it.time.start).min().unwrap_or_default();
    let to_ms = wanted.iter().map(|it| it.time.end).max().unwrap_or_default();
    Question {
        // A certificate with the role `reporter` may search only these kinds.
        kinds: [Kind::AccessExecuted, Kind::DataDelivered].map(|kind| kind.number().into()).into(),
        exchanges: exchanges.into_iter().cloned().collect(),
        submitters: client.bureau().into_iter().map(|bureau| bureau.0).collect(),
        occurred: Some(Period { from_ms, to_ms }),
        ..Question::default()
    }
}

/// Runs the query without proofs, so that only the bureau's own member sees the IDs. It tries a stale read
/// first, which saves a round trip to the leader and usually covers `size` already.
async fn ask(
    client: &Client,
    key: &ImportKey,
    question: Question,
    size: TreeSize,
) -> Result<Vec<(Identity, Reading)>, QueryError> {
    let options =
        |freshness| QueryOptions { question: question.clone(), freshness, unproven: true, page_size: None };
    let mut answer = match client.query(options(Freshness::StaleOk { max_lag: None })).await {
        Ok(answer) if answer.verified().checkpoint().checkpoint.body.size >= size => answer,
        _ => client.query(options(Freshness::Linearizable)).await?,
    };
    let mut found = Vec::new();
    while let Some(page) = answer.next_page().await? {
        for record in page.records {
            if let (Some(record), Content::Open { blind, .. }) = (record.record, record.content) {
                found.push(key.identify(record, &blind));
            }
        }
    }
    Ok(found)
}
