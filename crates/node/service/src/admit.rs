//! Validates submitted records: their submitter, their encoding and who signs their admission.

use std::sync::Arc;

use muniment_core::admission::Admission;
use muniment_core::batch::{Part, SubmittedRecord, encode_admission_part};
use muniment_core::digest::record_digests;
use muniment_core::limits::REQUEST_ID_WINDOW_MS;
use muniment_core::record::{NewRecord, RecordError};
use muniment_core::{BureauNumber, Kind, Reason, RequestId, RulesVersion, UnixMillis, record, v1 as records};
use muniment_proto::bounds::small_import_position;
use muniment_proto::error_report::ErrorReport;
use muniment_proto::field_error::{FieldError, RequestError};
use muniment_proto::metadata;
use muniment_proto::submission::Level;
use muniment_raft::{Refusal, SignedPart, Submission, SubmissionOutcome, SubmitError, Wait};
use muniment_state_machine::Rejection;
use muniment_state_machine::state::entities::Licence;
use tokio::time::timeout_at;

use crate::caller::Caller;
use crate::deadline::Deadline;
use crate::ledger_metrics::COMMITTED;
use crate::rate_limit::InFlight;
use crate::refused::{ApiResult, Refused};
use crate::service::Service;
use crate::{not_served, rights, scope};

/// Validated records, ready to be passed to the node.
pub(crate) enum Admitted {
    /// The node signs one admission for all of them.
    Own(Vec<Submission>),
    /// The submitter has signed the admission.
    Signed(SignedPart),
}

/// Records of one or several submissions, in order, before admission.
pub(crate) struct Candidates {
    /// Request ids, each with its records.
    pub(crate) submissions: Vec<(RequestId, Vec<NewRecord>)>,
    /// The submitter's signature over all of them.
    pub(crate) admission: Option<Admission>,
    pub(crate) wait_for: Level,
    /// Whether the caller gets nothing, and sends nothing more, before it has that level.
    pub(crate) is_unary: bool,
}

impl Candidates {
    fn records(&self) -> impl Iterator<Item = &NewRecord> {
        self.submissions.iter().flat_map(|(_, records)| records)
    }
}

/// Decodes and validates a submitted record. Fails with NOT_PERMITTED for another bureau's record, or for one
/// that is not for the caller's role.
pub(crate) fn decode_into(
    record: &mut records::Record,
    service: &Service,
    caller: &Caller,
    bytes: &[u8],
) -> Result<(), FieldError> {
    let decoded = record::decode_into(record, bytes, Some(&service.ledger_id));
    // Apply refuses it too, but only after the record has entered the log.
    let within_rules = |()| {
        let in_force = || service.node.view().map_or(RulesVersion::FIRST, |view| view.state.head().rules);
        record::check_rules(record, RulesVersion::FIRST)
            .and_then(|()| record::check_rules(record, RulesVersion::NEWEST))
            .or_else(|_| record::check_rules(record, in_force()))
    };
    decoded.and_then(within_rules).map_err(|error| FieldError::from(error).within("record"))?;

    if record.submitter != caller.bureau.0 {
        let detail = format!("is not bureau {}, to which the caller's certificate belongs", caller.bureau);
        return Err(FieldError::new(Reason::NotPermitted, "record.submitter", detail));
    }

    let kind = record::kind(record);
    kind.into_iter().try_for_each(|kind| check_role(service, caller, kind, record))?;
    scope::check_write(service, caller, record)?;
    check_licence(service, record).map_err(|error| FieldError::from(error).within("record"))?;
    check_import_position(service, record)?;

    if let Some(objection) = record.body.as_ref().and_then(|body| service.node.member().ok()?.objection(body))
    {
        let name = kind.map_or("body", |kind| kind.row().name);
        return Err(FieldError::new(Reason::UnsafeMembershipChange, format!("record.{name}"), objection));
    }
    Ok(())
}

/// From rules version 5, refuses a disability card's number for a licence that the ledger lacks. It reads the
/// state only for such a number.
pub(crate) fn check_licence(service: &Service, record: &records::Record) -> Result<(), RecordError> {
    record::check_licence(record, |issuer, number| {
        service.node.view().is_ok_and(|view| {
            let is_known = view
                .state
                .read(|state| state.get::<Licence>(&state.key_of_licence(issuer, number)).is_some());
            view.state.head().rules < RulesVersion::LICENCE_TERMS || is_known.unwrap_or(false)
        })
    })
}

/// Refuses the positions that later imports will take, so that a leaked certificate cannot use them up.
fn check_import_position(service: &Service, record: &records::Record) -> Result<(), FieldError> {
    let is_reserved = |stream: &records::Stream| {
        let size = || service.node.view().map_or(0, |view| view.size.0);
        let is_of_small_import =
            stream.sequence >= small_import_position(0) && record::is_import_stream(&stream.id);
        is_of_small_import && stream.sequence >= small_import_position(size() + 1)
    };
    if !record.stream.as_ref().is_some_and(is_reserved) {
        return Ok(());
    }

    // An honest import can have read the tree's size from a member that is ahead.
    let detail = "is reserved for an import into a larger tree than this member has; use another member";
    Err(FieldError::new(Reason::MemberNotCaughtUp, "record.stream.sequence", detail))
}

/// Refuses a record that is not for the caller's role.
fn check_role(
    service: &Service,
    caller: &Caller,
    kind: Kind,
    record: &records::Record,
) -> Result<(), FieldError> {
    if caller.revokes_itself(record) {
        return Ok(());
    }

    let role = caller.role;
    let field = || format!("record.{}", kind.row().name);
    if rights::is_for_administrators(kind)
        && let Some((reason, detail)) = caller.lacks_admin()
    {
        let detail = format!("governs the ledger or a bureau's signing keys, which {detail}");
        return Err(FieldError::new(reason, field(), detail));
    }

    let may_submit = rights::may_submit(role, kind) || not_served::is_by_reporter(service, caller, record)?;
    let field = if !may_submit {
        field()
    } else if record.stream.as_ref().is_some_and(|stream| !rights::may_use_stream(role, &stream.id)) {
        "record.stream".to_owned()
    } else {
        return Ok(());
    };

    Err(FieldError::new(
        Reason::NotPermitted,
        field,
        format!("is not for a {role}'s certificate: use a client's"),
    ))
}

/// Checks every record of a request, and returns whether any has no stream. The error lists every malformed
/// record by the name that `path` gives its position.
pub(crate) fn decode_all<'a>(
    service: &Service,
    caller: &Caller,
    records: impl IntoIterator<Item = &'a NewRecord>,
    path: impl Fn(usize) -> String,
) -> Result<bool, RequestError> {
    let mut decoded = records::Record::default();
    let mut lacks_stream = false;
    let mut errors = Vec::new();
    for (position, record) in records.into_iter().enumerate() {
        match decode_into(&mut decoded, service, caller, &record.bytes) {
            Ok(()) => lacks_stream |= decoded.stream.is_none(),
            Err(error) => errors.push(error.within(path(position))),
        }
    }
    RequestError::of(errors).map_or(Ok(lacks_stream), Err)
}

/// The later of this node's clock and the ledger's time, so that a slow local clock causes no refusals.
fn ledger_time(service: &Service) -> UnixMillis {
    service.node.view().map_or(Service::now(), |view| view.state.head().accepted_at.max(Service::now()))
}

/// Refuses a request ID from the future early, as apply would later. Records of a stream are exempt.
pub(crate) fn check_clock(service: &Service, id: RequestId) -> ApiResult<()> {
    let ledger_time = ledger_time(service);
    if id.time().0 > ledger_time.0.saturating_add(REQUEST_ID_WINDOW_MS) {
        let detail = "is more than 2 minutes ahead of the ledger's time; fix the client's clock";
        let rejection = Rejection::new(Reason::Expired, "request_id", detail);
        return Err(Refused::rejected(&rejection, id.time(), ledger_time));
    }
    Ok(())
}

/// Refuses a condition that the rules in force would not judge.
pub(crate) fn check_condition(service: &Service, id: RequestId) -> ApiResult<()> {
    if id.is_uuid_v7() || id.is_valid_under(service.node.view()?.state.head().rules) {
        return Ok(());
    }

    let detail =
        "states a condition, which needs rules version 6: every bureau runs `muniment cluster upgrade` first";
    Err(FieldError::invalid("request_id", detail).into())
}

/// Whether a request ID is so old that it may have expired by the time it is applied.
pub(crate) fn may_expire(service: &Service, id: RequestId) -> bool {
    id.time().0.saturating_add(REQUEST_ID_WINDOW_MS / 2) < ledger_time(service).0
}

/// Decides who signs the admission of decoded records: this node for its own bureau's clients, otherwise the
/// client. Fails with ATTRIBUTION_REQUIRED or BAD_SIGNATURE.
pub(crate) fn admit(service: &Service, caller: &Caller, candidates: Candidates) -> ApiResult<Admitted> {
    candidates.submissions.iter().try_for_each(|(id, _)| check_condition(service, *id))?;

    let wait = match candidates.wait_for {
        Level::Committed => Wait::Committed,
        Level::Cosigned if candidates.is_unary => Wait::CosignedOnly,
        Level::Cosigned => Wait::Cosigned,
    };

    if let Some(admission) = &candidates.admission {
        check_signature(service, caller.bureau, admission, &candidates)?;
        let submitted: Vec<SubmittedRecord<'_>> = candidates
            .records()
            .map(|record| SubmittedRecord { blind: record.blind, bytes: &record.bytes })
            .collect();
        let records = u32::try_from(submitted.len()).map_err(|_| Refused::internal("records unbounded"))?;
        let bytes = encode_admission_part(admission, &submitted).into();
        return Ok(Admitted::Signed(SignedPart { bytes, records, wait }));
    }

    if caller.bureau != service.bureau {
        let (own_bureau, caller_bureau) = (service.bureau, caller.bureau);
        let message = format!(
            "this node belongs to bureau {own_bureau} and does not sign for clients of bureau {caller_bureau}; sign an \
             admission with a bound key, or call your own bureau's node"
        );
        return Err(Refused::new(Reason::AttributionRequired, message));
    }

    let submission =
        |(request_id, records): (RequestId, Vec<NewRecord>)| Submission { request_id, records, wait };
    Ok(Admitted::Own(candidates.submissions.into_iter().map(submission).collect()))
}

/// Checks the admission's signature early. Apply checks its key again, against the state at its entry.
fn check_signature(
    service: &Service,
    bureau: BureauNumber,
    admission: &Admission,
    candidates: &Candidates,
) -> ApiResult<()> {
    let bad = |what: String| Refused::from(FieldError::new(Reason::BadSignature, "admission", what));
    let suite = service.suite();
    let signed = service.node.member()?.verify_admission(&admission.statement(suite));
    signed.map_err(|error| bad(error.to_string()))?;

    let digests =
        record_digests(suite, candidates.records().map(|record| (&record.blind, &record.bytes[..])));
    if Admission::root_over(suite, digests) != admission.root {
        return Err(bad(
            "was signed over different records, or a different order, than the request has".to_owned()
        ));
    }

    let view = service.node.view()?;
    let now = view.state.head().accepted_at;
    // A key that this node does not know yet may be bound in an entry that it has not applied: apply decides.
    match view.state.signer(&admission.public_key, now)? {
        Some(signer) if signer != bureau => {
            Err(bad(format!("its key is bound to bureau {signer}, not to the caller's bureau {bureau}")))
        }
        Some(_) | None => Ok(()),
    }
}

/// Submits admitted records to the node. Fails with OUTCOME_UNKNOWN if there is no outcome by `deadline`.
///
/// The submission has its own task, so it outlives a disconnected caller and is in flight until it finishes.
pub(crate) async fn deliver(
    service: &Arc<Service>,
    caller: &Caller,
    admitted: Admitted,
    in_flight: InFlight,
    deadline: Deadline,
) -> ApiResult<SubmissionOutcome> {
    let node = service.node.member()?.clone();
    // Until it has recovered, the node may lack a revocation that it knew before.
    node.view()?;
    service.access.confirm(caller)?;

    let signed_at = match &admitted {
        Admitted::Own(_) => None,
        Admitted::Signed(part) => Part::signed_at(&part.bytes),
    };

    // Another bureau must not be able to hide that this one records nothing.
    let role = (caller.bureau == service.bureau).then_some(caller.role);
    let caller = caller.clone();
    let log = service.write_log.clone();

    let task = tokio::spawn(async move {
        let outcome = match admitted {
            Admitted::Own(submissions) => node.submit_local_group(submissions).await,
            Admitted::Signed(part) => node.submit(part).await,
        };
        drop(in_flight);
        if let Ok(outcome) = &outcome {
            log.add(caller, &outcome.outcomes);
        }
        outcome
    });

    let outcome = match timeout_at(deadline.soft, task).await {
        Ok(Ok(outcome)) => outcome,
        Ok(Err(_)) => Err(SubmitError::OutcomeUnknown("this node stopped before it responded".to_owned())),
        Err(_) => {
            Err(SubmitError::OutcomeUnknown("no outcome within 90 % of the call's deadline".to_owned()))
        }
    };

    if let Err(SubmitError::NotWritten(Refusal::RateLimited(over))) = &outcome {
        service.metrics.rate_limited(over.bureau);
    }

    let outcome = match (outcome, signed_at) {
        (Err(SubmitError::NotWritten(Refusal::Rejected(rejection))), Some(signed_at)) => {
            let rejection = Rejection { field: "admission".to_owned(), ..rejection };
            Err(Refused::rejected(&rejection, signed_at, ledger_time(service)))
        }
        (outcome, _) => outcome.map_err(Refused::from),
    };

    if let Some(role) = role {
        let result = outcome.as_ref().map_or_else(|refused| refused.reason().name(), |_| COMMITTED);
        service.metrics.ledger.submitted(role, result);
    }
    outcome
}

/// The error for a reused request ID. The record was still appended, with flag I01.
pub(crate) fn reused(leaf: muniment_core::LeafIndex) -> Refused {
    let message = format!(
        "the request ID was already used with different content; this record was appended as leaf {leaf}, \
         flagged I01"
    );
    ErrorReport::new(Reason::RequestIdReused, message).with(metadata::LEAF_INDEX, leaf).into()
}
