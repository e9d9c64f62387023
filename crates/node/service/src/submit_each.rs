//! `SubmitEach`, and `Submit` as its case of one item.

use std::sync::Arc;
use std::time::Instant;

use muniment_core::Reason;
use muniment_proto::submission::{Level, SeparateSubmissions, StreamItem};
use muniment_proto::submitted::SubmittedRecord;
use muniment_proto::v1;
use muniment_raft::ReceiptError;
use muniment_storage::StorageError;
use tracing::instrument;

use crate::admit::{self, Candidates};
use crate::caller::Caller;
use crate::read::proofs;
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;
use crate::submit::{acknowledgements, describe_earlier_attempt, encode_result};

/// Receipts are added to a response until they have this many bytes.
const RECEIPTS_BYTES_MAX: usize = 3 * 1024 * 1024;

type Results = Vec<ApiResult<SubmittedRecord>>;

#[instrument(name = "record.submit", skip_all, fields(bureau = call.caller.bureau.0, leaf))]
pub(crate) async fn submit(
    service: &Arc<Service>,
    call: &Call,
    request: v1::SubmitRequest,
) -> ApiResult<v1::SubmitResponse> {
    let (mut results, consistency) = write_with_receipts(service, call, request.into()).await?;
    let submitted = results.pop().ok_or_else(no_outcome)??;

    Ok(v1::SubmitResponse { header: Some(service.header()), submitted: Some(submitted.into()), consistency })
}

#[instrument(name = "record.submit", skip_all, fields(bureau = call.caller.bureau.0, records = request.items.len(), leaf))]
pub(crate) async fn submit_each(
    service: &Arc<Service>,
    call: &Call,
    request: v1::SubmitEachRequest,
) -> ApiResult<v1::SubmitEachResponse> {
    let (results, consistency) = write_with_receipts(service, call, request).await?;
    let results = results.into_iter().map(encode_result).collect();

    Ok(v1::SubmitEachResponse { header: Some(service.header()), results, consistency })
}

async fn write_with_receipts(
    service: &Arc<Service>,
    call: &Call,
    request: v1::SubmitEachRequest,
) -> ApiResult<(Results, Vec<v1::ConsistencyPath>)> {
    let pinned_size = request.pinned_size;
    let trusted_epoch = request.trusted_epoch;

    let mut results = write(service, call, SeparateSubmissions::try_from(request)?).await?;
    let first = results.iter().flatten().find_map(|submitted| submitted.place);
    tracing::Span::current().record("leaf", first.map(|place| place.leaf.0));

    let consistency = add_receipts(service, &mut results, pinned_size, trusted_epoch).await?;
    Ok((results, consistency))
}

/// Writes the valid items, and returns a result for every item.
async fn write(service: &Arc<Service>, call: &Call, each: SeparateSubmissions) -> ApiResult<Results> {
    let SeparateSubmissions { items, wait_for, admission } = each;
    let caller = &call.caller;

    // Check the rate limit before decoding, so that a flood cannot use up the CPU time of other bureaus.
    let bytes = items.iter().flatten().map(|item| item.record.bytes.len()).sum();
    let in_flight = service.rates.admit(caller.bureau, items.len(), bytes);
    let in_flight = in_flight.inspect_err(|_| service.metrics.rate_limited(caller.bureau))?;

    let items = Vec::from_iter(items.into_iter().map(|item| validated(service, caller, item?)));
    let valid = Vec::from_iter(items.iter().flatten());

    // A signature covers all items, so none can be left out.
    if admission.is_some()
        && let Some(Err(refused)) = items.iter().find(|item| item.is_err())
    {
        return Err(refused.clone());
    }

    let mut written = Vec::new();
    if !valid.is_empty() {
        let submissions = valid.iter().map(|item| (item.request_id, vec![item.record.clone()])).collect();
        let admitted =
            admit::admit(service, caller, Candidates { submissions, admission, wait_for, is_unary: true })?;
        let outcome = admit::deliver(service, caller, admitted, in_flight, call.deadline).await?;

        let ids = Vec::from_iter(valid.iter().map(|item| item.request_id));
        written = acknowledgements(service, ids, &outcome, wait_for, call.deadline).await;

        for (result, item) in written.iter_mut().zip(valid) {
            if let Err(refused) = result
                && refused.reason() == Reason::Expired
                && admit::may_expire(service, item.request_id)
            {
                let record = std::slice::from_ref(&item.record);
                let earlier = describe_earlier_attempt(service, record, &outcome, call.deadline).await;
                *refused = refused.clone().with_sentence(&earlier);
            }
        }
    }

    let mut written = written.into_iter();
    Ok(items.into_iter().map(|item| item.and_then(|_| written.next().ok_or_else(no_outcome)?)).collect())
}

fn validated(service: &Service, caller: &Caller, item: StreamItem) -> ApiResult<StreamItem> {
    let lacks_stream = admit::decode_all(service, caller, [&item.record], |_| "record".to_owned())?;
    if lacks_stream {
        admit::check_clock(service, item.request_id)?;
    }

    admit::check_condition(service, item.request_id)?;
    Ok(item)
}

/// Gives the cosigned results their receipts under one checkpoint, and returns the proofs that lead to it.
async fn add_receipts(
    service: &Service,
    results: &mut Results,
    pinned_size: u64,
    trusted_epoch: u64,
) -> ApiResult<Vec<v1::ConsistencyPath>> {
    let Some(checkpoint) = service.node.cosigned() else { return Ok(Vec::new()) };
    let node = service.node.member()?;
    let mut bytes = 0;

    for submitted in results.iter_mut().flatten().filter(|submitted| submitted.level == Level::Cosigned) {
        let Some(place) = submitted.place.filter(|_| bytes < RECEIPTS_BYTES_MAX) else { continue };

        let started = Instant::now();
        let made = node.receipt_under(place.leaf, &checkpoint).await;
        service.metrics.observe_receipt(started.elapsed());

        match made {
            Ok(mut proven) => {
                proven.shorten(trusted_epoch);
                bytes += proven.text.len();
                submitted.receipt = proven.text.into();
            }
            // The duplicate of a deleted report is cosigned like any other leaf.
            Err(ReceiptError::Storage(StorageError::Pruned { .. })) => {}
            // An error would hide that the record is written. The acknowledgement reports the level reached.
            Err(error) => {
                tracing::error!(leaf = place.leaf.0, %error, "cannot build the receipt of a record that was just written");
                submitted.level = Level::Committed;
            }
        }
    }

    Ok(if bytes == 0 { Vec::new() } else { proofs::consistency(service, pinned_size, &checkpoint) })
}

fn no_outcome() -> Refused {
    Refused::internal("the node returned no outcome")
}
