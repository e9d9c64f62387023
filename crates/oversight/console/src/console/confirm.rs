//! The second step of every write: submit the bytes that the person saw.

use std::sync::Arc;
use std::time::Instant;

use axum::Extension;
use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use muniment_client::{Client, Error, Submitted};
use muniment_core::{Reason, Verdict};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use serde::{Deserialize, Serialize};

use super::access::Staff;
use super::drafts::{Outcome, Write};
use super::follow_up::check_unchanged;
use super::prepare::refusal;
use super::{Console, Shared};
use crate::api::respond;
use crate::failure::{Failure, Recorded, invalid};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    id: String,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ConfirmedJson {
    /// One for each record.
    leaves: Vec<u64>,
}

pub(super) async fn confirm(
    State(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    let Request { id } = serde_json::from_slice(&body).map_err(invalid)?;
    let write = console.drafts.lock().confirm(&id, &staff, Instant::now())?;

    // In a task of its own, a write is finished and logged even if the browser goes away.
    let written = tokio::spawn(record(console, write)).await;
    let leaves = written.map_err(|error| Failure::from(error).with_recorded(Recorded::Unknown))??;
    respond(&ConfirmedJson { leaves })
}

async fn record(console: Arc<Console>, write: Arc<Write>) -> Result<Vec<u64>, Failure> {
    let mut outcome = write.outcome.lock().await;
    let was_unknown = match &*outcome {
        Outcome::Recorded(leaves) => return Ok(leaves.clone()),
        earlier => matches!(earlier, Outcome::Unknown),
    };

    if !was_unknown {
        Box::pin(check_unchanged(&console, &write))
            .await
            .map_err(|failure| failure.with_recorded(Recorded::No))?;
    }

    let result = Box::pin(submit(&console.api.client, &write, was_unknown)).await;
    let tag = console.logged(&write.subject);
    match &result {
        Ok(leaves) => {
            tracing::info!(%tag, route = write.route, ?leaves, "recorded");
            *outcome = Outcome::Recorded(leaves.clone());
        }
        Err(Failure(problem)) if problem.recorded != Some(Recorded::No) => {
            tracing::warn!(%tag, route = write.route, leaves = ?problem.leaves, "not known to be recorded in full");
            *outcome = Outcome::Unknown;
        }
        Err(_) => {}
    }
    result
}

async fn submit(client: &Client, write: &Write, was_unknown: bool) -> Result<Vec<u64>, Failure> {
    // With the cosignatures, the page can verify the receipts at once, and its next answer has the records.
    let results = match client.submit_batch(&write.batch, Level::Cosigned).await {
        Ok(results) => results,
        Err(error) if was_unknown => return look_up(client, write, error).await,
        Err(error) => {
            let recorded = if wrote_nothing(&error) { Recorded::No } else { Recorded::Unknown };
            return Err(refusal(error).with_recorded(recorded));
        }
    };

    let places = || results.iter().flatten().filter_map(|submitted: &Submitted| submitted.place);
    for place in places().filter(|place| place.verdict != Verdict::NONE) {
        tracing::warn!(leaf = place.leaf.0, flags = %place.verdict, "a record is flagged: check this machine's clock");
    }

    let leaves = Vec::from_iter(places().map(|place| place.leaf.0));
    let is_certain = results
        .iter()
        .all(|result| result.as_ref().map_or_else(wrote_nothing, |submitted| submitted.place.is_some()));
    let Some(error) = results.into_iter().find_map(Result::err) else { return Ok(leaves) };

    let recorded = match (is_certain, leaves.is_empty()) {
        (false, _) => Recorded::Unknown,
        (true, true) => Recorded::No,
        (true, false) => Recorded::Partly,
    };
    let mut failure = refusal(error).with_recorded(recorded);
    failure.0.leaves = leaves;
    Err(failure)
}

fn wrote_nothing(error: &Error) -> bool {
    matches!(error, Error::Refused(_) | Error::Unreachable { .. } | Error::CertificateRefused { .. })
        && !matches!(error.reason(), Some(Reason::OutcomeUnknown | Reason::Internal))
}

/// Finds what an earlier attempt has recorded, after a later one failed with `error`.
async fn look_up(client: &Client, write: &Write, error: Error) -> Result<Vec<u64>, Failure> {
    let mut leaves = Vec::new();
    for digest in &write.batch.digests {
        match Box::pin(client.get(RecordName::Digest(*digest), Freshness::Linearizable)).await {
            Ok(found) => leaves.push(found.leaf.0),
            // Until the request ID has expired, the earlier attempt may still arrive.
            Err(missing)
                if missing.reason() == Some(Reason::NotFound) && error.reason() == Some(Reason::Expired) => {}
            Err(_) => return Err(Failure::from(error).with_recorded(Recorded::Unknown)),
        }
    }

    if leaves.len() == write.batch.digests.len() {
        return Ok(leaves);
    }
    let mut failure =
        refusal(error).with_recorded(if leaves.is_empty() { Recorded::No } else { Recorded::Partly });
    failure.0.leaves = leaves;
    Err(failure)
}
