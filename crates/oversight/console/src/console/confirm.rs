//! The second step of every write: submit the bytes that the person saw.
//!
//! Any confirmation may repeat an earlier one. So a failure says `recorded` only about all attempts together. Without
//! it, this attempt wrote nothing, and nothing is known about others.

use std::sync::Arc;

use axum::Extension;
use axum::response::Response;
use bytes::Bytes;
use muniment_client::{Batch, Class, Client, Error};
use muniment_core::{Hash, Reason, Verdict};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use serde::{Deserialize, Serialize};

use super::access::Staff;
use super::other_change::explain;
use super::write::Write;
use super::{Console, Shared, second_person};
use crate::api::respond;
use crate::failure::{Code, Failure, Recorded, invalid};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    id: String,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ConfirmedJson {
    /// One for each record, unless it waits.
    leaves: Vec<u64>,
    /// Whether nothing is recorded until a second person confirms it.
    waits: bool,
    /// The second person's subject, if the record is from another review than this one, and so has later times.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    second_person: Option<String>,
}

/// What a confirmation has achieved.
pub(super) enum Confirmed {
    Recorded(Vec<u64>),
    Waits,
    /// The write has waited, and a second person's confirmation other than this one has recorded it.
    RecordedAfterOtherReview {
        leaf: u64,
        second_person: String,
    },
}

pub(super) async fn confirm(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    let Request { id } = serde_json::from_slice(&body).map_err(invalid)?;
    let keys = console.keys().map_err(|error| Failure::refused(Code::NoKey, error.to_string()))?;
    let write = Write::from_id(&id, &keys, &staff.subject)?;
    staff.need(write.role)?;

    // In a task of its own, a write is finished and logged even if the browser goes away.
    let written = tokio::spawn(record_and_log(console, staff, write)).await;
    respond(&match written.map_err(|error| Failure::from(error).with_recorded(Recorded::Unknown))?? {
        Confirmed::Recorded(leaves) => ConfirmedJson { leaves, waits: false, second_person: None },
        Confirmed::Waits => ConfirmedJson { leaves: Vec::new(), waits: true, second_person: None },
        Confirmed::RecordedAfterOtherReview { leaf, second_person } => {
            ConfirmedJson { leaves: vec![leaf], waits: false, second_person: Some(second_person) }
        }
    })
}

async fn record_and_log(console: Arc<Console>, staff: Staff, write: Write) -> Result<Confirmed, Failure> {
    let result = Box::pin(record_or_hold(&console, &staff, &write)).await;

    let tag = console.logged(&staff.subject);
    let route = &write.route;
    match &result {
        Ok(Confirmed::Recorded(leaves)) => tracing::info!(%tag, route, ?leaves, "recorded"),
        Ok(Confirmed::Waits) => tracing::info!(%tag, route, "waits for a second person"),
        Ok(Confirmed::RecordedAfterOtherReview { leaf, .. }) => {
            tracing::info!(%tag, route, leaf, "in the ledger already")
        }
        Err(Failure(problem)) if matches!(problem.recorded, Some(Recorded::Unknown | Recorded::Partly)) => {
            tracing::warn!(%tag, route, leaves = ?problem.leaves, "not known to be recorded in full");
        }
        Err(_) => {}
    }
    result
}

async fn record_or_hold(console: &Console, staff: &Staff, write: &Write) -> Result<Confirmed, Failure> {
    if let Some(id) = &write.releases {
        return Box::pin(second_person::release(console, staff, write, id)).await;
    }
    match Box::pin(second_person::hold(console, staff, write)).await? {
        Some(confirmed) => Ok(confirmed),
        None => Box::pin(record(console, write)).await.map(Confirmed::Recorded),
    }
}

/// The leaves of a write, if an earlier confirmation has recorded it in full.
pub(super) async fn recorded(console: &Console, write: &Write) -> Result<Option<Vec<u64>>, Failure> {
    let client = &console.api.client;
    let digests = write.batch(client.trust().suite).digests;

    let mut leaves = vec![None; digests.len()];
    Box::pin(look_up(client, &digests, &mut leaves)).await?;
    Ok(leaves.into_iter().collect())
}

pub(super) async fn record(console: &Console, write: &Write) -> Result<Vec<u64>, Failure> {
    let client = &console.api.client;
    let batch = write.batch(client.trust().suite);
    let records = write.records()?;

    // It finds no change if an earlier attempt was recorded.
    match Box::pin(write.read_point.compare(client, &records)).await {
        Ok(()) => {}
        Err(error @ muniment_reader::Error::Changed(_)) => {
            return Err(Failure::from(error).with_recorded(Recorded::No));
        }
        Err(error) => return Err(error.into()),
    }

    Box::pin(super::still_shared::ensure(console, &records, &batch.digests)).await?;

    let Attempt { mut leaves, errors } = Box::pin(Attempt::submit(client, &batch)).await;
    let is_certain = errors.iter().all(wrote_nothing);
    let is_final = is_certain && errors.iter().all(|error| error.class() != Class::Unavailable);
    let Some(error) = errors.into_iter().next() else { return Ok(leaves.into_iter().flatten().collect()) };

    // After two minutes the ledger refuses the request ID, even if it has the records.
    if is_final {
        Box::pin(look_up(client, &batch.digests, &mut leaves)).await?;
    }
    let leaves = Vec::from_iter(leaves.into_iter().flatten());
    if leaves.len() == batch.digests.len() {
        return Ok(leaves);
    }

    let mut failure = Box::pin(explain(console, write.read_point, &records, error)).await;
    failure.0.recorded = if !is_certain {
        Some(Recorded::Unknown)
    } else if !leaves.is_empty() {
        Some(Recorded::Partly)
    } else {
        is_final.then_some(Recorded::No)
    };
    failure.0.leaves = leaves;
    Err(failure)
}

/// The ledger's response to one submission.
struct Attempt {
    /// One for each record.
    leaves: Vec<Option<u64>>,
    errors: Vec<Error>,
}

impl Attempt {
    async fn submit(client: &Client, batch: &Batch) -> Self {
        let mut attempt = Self { leaves: vec![None; batch.records.len()], errors: Vec::new() };

        // With the cosignatures, the page can verify the receipts at once, and its next answer has the records.
        let results =
            client.submit_batch(batch, Level::Cosigned).await.unwrap_or_else(|error| vec![Err(error)]);

        for (leaf, result) in attempt.leaves.iter_mut().zip(results) {
            let place = result.map_err(|error| attempt.errors.push(error)).ok();
            let Some(place) = place.and_then(|submitted| submitted.place) else { continue };

            if place.verdict != Verdict::NONE {
                tracing::warn!(leaf = place.leaf.0, flags = %place.verdict, "a record is flagged: check this machine's clock");
            }
            *leaf = Some(place.leaf.0);
        }
        attempt
    }
}

fn wrote_nothing(error: &Error) -> bool {
    matches!(error, Error::Refused(_) | Error::Unreachable { .. } | Error::CertificateRefused { .. })
        && !matches!(error.reason(), Some(Reason::OutcomeUnknown | Reason::Internal))
}

/// Fills in the leaves that an earlier attempt has recorded.
async fn look_up(client: &Client, digests: &[Hash], leaves: &mut [Option<u64>]) -> Result<(), Failure> {
    let is_partly_recorded = leaves.iter().any(Option::is_some);
    if is_partly_recorded {
        // The ledger has recognised the request ID, so its results cover all attempts.
        return Ok(());
    }

    for (digest, leaf) in digests.iter().zip(leaves) {
        match Box::pin(client.get(RecordName::Digest(*digest), Freshness::Linearizable)).await {
            Ok(found) => *leaf = Some(found.leaf.0),
            Err(error) if error.reason() == Some(Reason::NotFound) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}
