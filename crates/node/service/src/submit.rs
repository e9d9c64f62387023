//! `SubmitBatch`, and the results of every write.

use std::sync::Arc;

use bytes::Bytes;
use muniment_core::digest::record_digest;
use muniment_core::record::NewRecord;
use muniment_core::{LeafIndex, Reason, RequestId, Stub, TreeSize};
use muniment_proto::submission::{Level, Submission};
use muniment_proto::submitted::{Place, SubmittedRecord};
use muniment_proto::v1;
use muniment_raft::SubmissionOutcome;
use muniment_state_machine::Outcome;
use tracing::instrument;

use crate::admit::{self, Candidates};
use crate::caller::Caller;
use crate::deadline::Deadline;
use crate::read::secondary_index::IndexKey;
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;

/// Appends several records under one request id.
#[instrument(name = "record.submit", skip_all, fields(bureau = call.caller.bureau.0, records))]
pub(crate) async fn submit_batch(
    service: &Arc<Service>,
    call: &Call,
    request: v1::SubmitBatchRequest,
) -> ApiResult<v1::SubmitBatchResponse> {
    let submission = Submission::try_from(request)?;
    tracing::Span::current().record("records", submission.records.len());

    let id = submission.request_id;
    let wait_for = submission.wait_for;
    let outcome = write(service, &call.caller, submission, call.deadline).await?;

    let ids = std::iter::repeat_n(id, outcome.outcomes.len());
    let results = results(service, ids, &outcome, wait_for, call.deadline).await;
    Ok(v1::SubmitBatchResponse { header: Some(service.header()), results })
}

/// Validates and writes a submission. Fails as a whole if its request ID is refused.
async fn write(
    service: &Arc<Service>,
    caller: &Caller,
    submission: Submission,
    deadline: Deadline,
) -> ApiResult<SubmissionOutcome> {
    let Submission { request_id, records, wait_for, admission } = submission;
    let bytes = records.iter().map(|record| record.bytes.len()).sum();
    // Check the rate limit before decoding, so that a flood cannot use up the CPU time of other bureaus.
    let in_flight = service.rates.admit(caller.bureau, records.len(), bytes);
    let in_flight = in_flight.inspect_err(|_| service.metrics.rate_limited(caller.bureau))?;

    if admit::decode_all(service, caller, &records, |position| format!("records[{position}]"))? {
        admit::check_clock(service, request_id)?;
    }

    let late = admit::may_expire(service, request_id).then(|| records.clone());
    let candidates =
        Candidates { submissions: vec![(request_id, records)], admission, wait_for, is_unary: true };
    let admitted = admit::admit(service, caller, candidates)?;
    let outcome = admit::deliver(service, caller, admitted, in_flight, deadline).await?;

    match (check_request_id(&outcome, request_id), late) {
        (Err(refused), Some(records)) if refused.reason() == Reason::Expired => {
            Err(refused.with_sentence(&describe_earlier_attempt(service, &records, &outcome, deadline).await))
        }
        (refused, _) => refused.map(|()| outcome),
    }
}

/// Describes which records of an expired submission are already in the ledger.
pub(crate) async fn describe_earlier_attempt(
    service: &Service,
    records: &[NewRecord],
    refused: &SubmissionOutcome,
    deadline: Deadline,
) -> String {
    let find_leaves = async {
        let view = service.node.wait_applied(refused.log_index).await.ok()?;
        let mut leaves = Vec::new();
        for NewRecord { blind, bytes } in records {
            let digest = IndexKey::Digest(record_digest(service.suite(), blind, bytes));
            leaves.extend(service.index.find(digest, &view, deadline).await.ok()?);
        }
        Some(leaves)
    };

    let leaves = tokio::time::timeout_at(deadline.soft, find_leaves).await.ok().flatten();
    match (leaves.as_deref(), records.len()) {
        (None, _) => {
            "This member cannot tell now what is in the ledger; look up each record by its digest".to_owned()
        }
        (Some([]), _) => "None of it is in the ledger".to_owned(),
        (Some([leaf]), 1) => format!("The record is in the ledger, as leaf {leaf}"),
        (Some(leaves), all) => {
            format!("{} of its {all} records are in the ledger; look up each by its digest", leaves.len())
        }
    }
}

/// Fails the whole call, rather than each record, if the request ID was rejected.
fn check_request_id(outcome: &SubmissionOutcome, id: RequestId) -> ApiResult<()> {
    let Some(Outcome::Rejected(first)) = outcome.outcomes.first() else { return Ok(()) };
    let is_about_id = first.field == "request_id" && first.reason != Reason::DecisionRefused;
    let same = |outcome: &Outcome| matches!(outcome, Outcome::Rejected(other) if other == first);
    if is_about_id && outcome.outcomes.iter().all(same) {
        return Err(Refused::rejected(first, id.time(), outcome.accepted_at));
    }
    Ok(())
}

/// The results of several records, at the level that they reach by `deadline`.
pub(crate) async fn results(
    service: &Arc<Service>,
    ids: impl IntoIterator<Item = RequestId>,
    outcome: &SubmissionOutcome,
    wait_for: Level,
    deadline: Deadline,
) -> Vec<v1::SubmitResult> {
    let results = acknowledgements(service, ids, outcome, wait_for, deadline).await;
    results.into_iter().map(encode_result).collect()
}

pub(crate) fn encode_result(result: ApiResult<SubmittedRecord>) -> v1::SubmitResult {
    result.map_err(Refused::into_report).into()
}

/// As [`results`], before they are encoded.
pub(crate) async fn acknowledgements(
    service: &Arc<Service>,
    ids: impl IntoIterator<Item = RequestId>,
    outcome: &SubmissionOutcome,
    wait_for: Level,
    deadline: Deadline,
) -> Vec<ApiResult<SubmittedRecord>> {
    let mut results = Vec::with_capacity(outcome.outcomes.len());
    for (id, one) in ids.into_iter().zip(&outcome.outcomes) {
        results.push(submitted(service, one, id, outcome, deadline).await);
    }

    let needed = outcome.outcomes.iter().map(|one| needed(one, outcome.size)).max();
    if wait_for == Level::Cosigned
        && let Some(needed) = needed.filter(|size| size.0 > 0)
        && service.wait_cosigned(needed, deadline).await
    {
        let written = results.iter_mut().filter_map(|result| result.as_mut().ok());
        written.filter(|record| record.place.is_some()).for_each(|record| record.level = Level::Cosigned);
    }

    results
}

/// The size that a checkpoint must have to cover an outcome's leaf; 0 if it has none.
const fn needed(outcome: &Outcome, size: TreeSize) -> TreeSize {
    match outcome {
        // The entry is sealed at its end, or later.
        Outcome::Appended { .. } => size,
        Outcome::Duplicate { leaf: Some(leaf) } => TreeSize::after(*leaf),
        Outcome::Duplicate { leaf: None } | Outcome::Rejected(_) => TreeSize(0),
    }
}

/// The acknowledgement of one record. Fails if the record is not in the ledger, or with REQUEST_ID_REUSED if
/// it was appended with that flag.
async fn submitted(
    service: &Arc<Service>,
    outcome: &Outcome,
    id: RequestId,
    submission: &SubmissionOutcome,
    deadline: Deadline,
) -> ApiResult<SubmittedRecord> {
    let at = |place, duplicate| SubmittedRecord {
        place,
        level: Level::Committed,
        duplicate,
        receipt: Bytes::new(),
    };

    match outcome {
        Outcome::Appended { leaf, reused_request_id: true, .. } => Err(admit::reused(*leaf)),
        Outcome::Appended { leaf, verdict, reused_request_id: false } => {
            let place = Place { leaf: *leaf, accepted_at: submission.accepted_at, verdict: *verdict };
            Ok(at(Some(place), false))
        }
        Outcome::Duplicate { leaf: None } => Ok(at(None, true)),
        Outcome::Duplicate { leaf: Some(leaf) } => {
            let stub = first_stub(service, *leaf, submission, deadline).await.ok_or_else(|| {
                let message =
                    format!("it is in the ledger as leaf {leaf}, which this node cannot read now; retry");
                Refused::new(Reason::OutcomeUnknown, message)
            })?;
            let place = Place { leaf: *leaf, accepted_at: stub.accepted_at, verdict: stub.verdict };
            Ok(at(Some(place), true))
        }
        Outcome::Rejected(rejection) => Err(Refused::rejected(rejection, id.time(), submission.accepted_at)),
    }
}

/// The stub of the leaf that a duplicate repeats. `None` if this node cannot read it in time.
async fn first_stub(
    service: &Arc<Service>,
    leaf: LeafIndex,
    submission: &SubmissionOutcome,
    deadline: Deadline,
) -> Option<Stub> {
    let applied =
        tokio::time::timeout_at(deadline.soft, service.node.wait_applied(submission.log_index)).await;
    let view = applied.ok()?.ok()?;
    match view.files.stub(leaf) {
        Ok(bytes) => Stub::decode(&bytes).ok(),
        Err(error) => {
            tracing::error!(leaf = leaf.0, %error, "cannot read the stub of a duplicate");
            None
        }
    }
}
