//! `CheckAccess`: evaluates the rules for an access before it happens.
//!
//! A revocation applies from when the leader accepted it, which is before any check can see it. So a verdict
//! for the present may already be wrong. But the ledger's time never decreases, so every instant before it is
//! *settled*: whatever a view lacks is accepted later. On request, an access is judged at such an instant.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::limits::CLAIMED_TIME_MS;
use muniment_core::record::{self, SCHEMA_VERSION};
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, UnixMillis, Verdict, v1 as records};
use muniment_proto::field_error::FieldError;
use muniment_proto::v1;
use muniment_proto::v1::check_access_request::Access;
use muniment_raft::{LedgerView, ReadError};
use muniment_state_machine::rules::LicenceStatus;
use muniment_state_machine::state::entities::Authorisation;
use tokio::time::timeout;

use crate::admit::check_licence;
use crate::deadline::Deadline;
use crate::read::authorisation::not_a_party;
use crate::read::{blocking, read_state};
use crate::read_budget::Lease;
use crate::refused::ApiResult;
use crate::request_validator::Call;
use crate::rights::Reader;
use crate::scope;
use crate::service::Service;

/// The placeholder for an exchange ID that the caller does not know yet.
const UNKNOWN_EXCHANGE: &str = "-";
/// The placeholder for an actor that the caller does not name.
const UNKNOWN_ACTOR: &str = "system:unnamed";
/// How old a settled instant may be. Within this time, checks share one advance of the ledger's time.
const SETTLED_LAG_MS: u64 = 1_000;
/// How long a stale check waits for the ledger's time. It must also work without a majority.
const STALE_SETTLE_TIMEOUT: Duration = Duration::from_millis(100);
/// Beyond this age of the last settled instant, the span from it would say little, so a stale check waits longer.
const LONG_SPAN_MS: u64 = 10_000;
const LONG_SPAN_TIMEOUT: Duration = Duration::from_millis(500);

/// An access before it happens.
#[derive(Clone)]
pub(super) struct Plan {
    pub(super) record: records::Record,
    pub(super) body: Body,
    pub(super) caller: Reader,
}

impl Plan {
    /// The same access or delivery with another citation.
    pub(super) fn citing(&self, citation: Option<records::Leaf>) -> Self {
        let mut body = self.body.clone();
        match &mut body {
            Body::AccessExecuted(access) => access.authorisation = citation,
            Body::DataDelivered(delivery) => delivery.authorisation = citation,
            _ => {}
        }

        Self {
            record: records::Record { body: Some(body.clone()), ..self.record.clone() },
            body,
            caller: self.caller.clone(),
        }
    }
}

/// What the rules find for one view and one claimed time.
struct Judged {
    view: Arc<LedgerView>,
    at: UnixMillis,
    verdict: Verdict,
    licence_status: Option<LicenceStatus>,
    /// Whether the rows count against a quota.
    is_under_quota: bool,
    /// Whether the cited grant's newest terms were recorded after that time.
    predates_terms: bool,
}

enum Settling {
    /// At an instant that stands for the present.
    Recent(Judged),
    /// The ledger's time did not advance, but the access is also allowed at this earlier instant.
    Earlier(UnixMillis),
    /// It was not needed.
    None,
}

/// The flags that an access would get if the caller's bureau recorded it now.
pub(crate) async fn check_access(
    service: &Service,
    call: &Call,
    request: v1::CheckAccessRequest,
) -> ApiResult<v1::CheckAccessResponse> {
    let is_stale = request.stale_ok.is_some();
    let wants_settled = request.settle && request.occurred_at.is_none();
    let wants_corrected = request.as_corrected;

    let view = service.view(request.stale_ok.into(), call.deadline).await?;
    let occurred_at = request.occurred_at.unwrap_or_else(|| records::Time::at(now(&view)));
    let plan = checked_plan(service, call, request, &view, occurred_at)?;

    let present = judge(&plan, view, occurred_at).await?;
    let settling = if wants_settled && present.verdict == Verdict::NONE {
        settle(service, &plan, &present, is_stale, call.deadline).await?
    } else {
        Settling::None
    };

    let judged = if let Settling::Recent(settled) = &settling { settled } else { &present };
    let verdict = if wants_corrected { as_corrected(service, plan, judged).await? } else { judged.verdict };

    Ok(v1::CheckAccessResponse {
        header: Some(service.header_at(judged.view.size)),
        verdict: Some(verdict.into()),
        rules: u32::from(judged.view.state.head().rules.0),
        judged_at_ms: judged.at.0,
        settled: matches!(settling, Settling::Recent(_)),
        last_settled_ms: if let Settling::Earlier(at) = settling { Some(at.0) } else { None },
        licence_status: encode_status(judged.licence_status).into(),
    })
}

/// The verdict without the flags that the corrections of a licence's issuer clear.
async fn as_corrected(service: &Service, plan: Plan, judged: &Judged) -> ApiResult<Verdict> {
    if judged.verdict == Verdict::NONE {
        return Ok(Verdict::NONE);
    }

    let index = service.index.clone();
    let view = Arc::clone(&judged.view);
    let cleared = blocking(move || index.corrected_licences().cleared(&index, &view, &plan.record)).await?;
    Ok(Verdict(judged.verdict.0 & !cleared.0))
}

const fn encode_status(status: Option<LicenceStatus>) -> v1::LicenceStatus {
    match status {
        None => v1::LicenceStatus::Unspecified,
        Some(LicenceStatus::Valid) => v1::LicenceStatus::Valid,
        Some(LicenceStatus::Unknown) => v1::LicenceStatus::Unknown,
        Some(LicenceStatus::NotYetValid) => v1::LicenceStatus::NotYetValid,
        Some(LicenceStatus::Expired) => v1::LicenceStatus::Expired,
        Some(LicenceStatus::Suspended) => v1::LicenceStatus::Suspended,
        Some(LicenceStatus::Revoked) => v1::LicenceStatus::Revoked,
    }
}

/// Judges an allowed access again, at a settled instant.
async fn settle(
    service: &Service,
    plan: &Plan,
    present: &Judged,
    is_stale: bool,
    deadline: Deadline,
) -> ApiResult<Settling> {
    let ledger_time = present.view.state.head().accepted_at;
    let settled = judge(plan, Arc::clone(&present.view), just_before(ledger_time)).await?;

    // An access that seems to precede its grant is harmless, and not worth waiting for clocks to catch up.
    let is_ledger_ahead = ledger_time > Service::now();
    let is_in_order = !settled.predates_terms || is_ledger_ahead;
    let is_judged_alike = settled.verdict == present.verdict
        && settled.licence_status == present.licence_status
        && settled.is_under_quota == present.is_under_quota;
    let lag_ms = if is_judged_alike && is_in_order { SETTLED_LAG_MS } else { 0 };
    let age_ms = present.at.0.saturating_sub(settled.at.0);
    if age_ms <= lag_ms {
        return Ok(Settling::Recent(settled));
    }

    let may_span = is_stale && is_judged_alike && age_ms < CLAIMED_TIME_MS;
    let patience = if age_ms > LONG_SPAN_MS { LONG_SPAN_TIMEOUT } else { STALE_SETTLE_TIMEOUT };
    let waited = if may_span { deadline.left().min(patience) } else { deadline.left() };

    Lease::current()?.end_turn();
    let advanced = timeout(waited, Box::pin(service.node.advance_time(lag_ms))).await;

    match advanced {
        Ok(Ok((view, time))) => judge(plan, view, just_before(time)).await.map(Settling::Recent),
        _ if may_span => Ok(Settling::Earlier(settled.at)),
        Ok(Err(error)) => Err(error.into()),
        Err(_) => Err(ReadError::time_stands_still(waited).into()),
    }
}

/// The ledger's time stands still while nothing is recorded.
pub(super) fn now(view: &LedgerView) -> UnixMillis {
    view.state.head().accepted_at.max(Service::now())
}

/// The last settled instant. The next entry may still be accepted at the ledger's time itself.
fn just_before(ledger_time: UnixMillis) -> records::Time {
    records::Time::at(UnixMillis(ledger_time.0.saturating_sub(1)))
}

pub(super) fn checked_plan(
    service: &Service,
    call: &Call,
    request: v1::CheckAccessRequest,
    view: &LedgerView,
    occurred_at: records::Time,
) -> ApiResult<Plan> {
    let mut body = match request.access.ok_or_else(|| FieldError::missing("access"))? {
        Access::AccessExecuted(body) => Body::AccessExecuted(body),
        Access::DataDelivered(body) => Body::DataDelivered(body),
        Access::LicenceUsed(body) => Body::LicenceUsed(body),
    };
    match &mut body {
        Body::AccessExecuted(records::AccessExecuted { exchange, .. })
        | Body::DataDelivered(records::DataDelivered { exchange, .. })
            if exchange.is_empty() =>
        {
            UNKNOWN_EXCHANGE.clone_into(exchange);
        }
        _ => {}
    }

    let unnamed = || records::Actor { system: UNKNOWN_ACTOR.to_owned(), ..records::Actor::default() };
    let record = records::Record {
        schema_version: SCHEMA_VERSION,
        ledger_id: service.ledger_id.0.to_vec(),
        submitter: call.caller.bureau.0,
        actor: Some(request.actor.unwrap_or_else(unnamed)),
        occurred_at: Some(occurred_at),
        body: Some(body.clone()),
        visibility: request.visibility,
        supervisor: request.supervisor,
        stream: request.stream,
        ..records::Record::default()
    };

    record::check(&record, None).map_err(FieldError::from)?;
    record::check_rules(&record, view.state.head().rules).map_err(FieldError::from)?;

    let caller = call.caller.reader();
    if let Some(department) = &caller.department
        && !department.is_named_in(&record, view.state.names())
    {
        return Err(scope::refusal(department, "a check must name a party in scope"));
    }

    check_licence(service, &record).map_err(FieldError::from)?;
    Ok(Plan { record, body, caller })
}

async fn judge(plan: &Plan, view: Arc<LedgerView>, occurred_at: records::Time) -> ApiResult<Judged> {
    let Plan { mut record, body, caller } = plan.clone();
    record.occurred_at = Some(occurred_at);

    let at = UnixMillis(occurred_at.from_ms);
    let cited = match &body {
        Body::AccessExecuted(body) => body.authorisation,
        Body::DataDelivered(body) => body.authorisation,
        Body::LicenceUsed(body) => body.authorisation,
        _ => None,
    };

    read_state(Arc::clone(&view), move |state| {
        // Otherwise anyone could learn the authorisation's terms from the flags of repeated checks.
        let known = cited.and_then(|leaf| state.get::<Authorisation>(&LeafIndex(leaf.index)));
        if known.is_some_and(|known| !caller.may_read_grant(known, state)) {
            return Err(not_a_party(&caller));
        }

        let checked = muniment_state_machine::check_access(state, &record, &body, caller.bureau, now(&view))?;
        let newest_terms = known.and_then(|known| known.versions.last());
        Ok(Judged {
            verdict: checked.objections(),
            licence_status: checked.licence_status,
            is_under_quota: known.is_some_and(|known| known.is_under_quota(at)),
            predates_terms: newest_terms.is_some_and(|terms| at < terms.accepted_at),
            view,
            at,
        })
    })
    .await
}
