//! `CheckAccess`: evaluates the rules for an access before it happens.

use muniment_core::record::{self, SCHEMA_VERSION};
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, v1 as records};
use muniment_ledger::may_read_authorisation;
use muniment_ledger::state::entities::Authorisation;
use muniment_proto::field_error::FieldError;
use muniment_proto::v1;
use muniment_proto::v1::check_access_request::Access;

use crate::read::authorisation::not_a_party;
use crate::read::read_state;
use crate::refused::ApiResult;
use crate::request_validator::Call;
use crate::service::Service;

/// The placeholder for an exchange ID that the caller does not know yet.
const UNKNOWN_EXCHANGE: &str = "-";
/// The placeholder for an actor that the caller does not name.
const UNKNOWN_ACTOR: &str = "system:unnamed";

/// The flags that an access would get if the caller's bureau recorded it now.
pub(crate) async fn check_access(
    service: &Service,
    call: &Call,
    request: v1::CheckAccessRequest,
) -> ApiResult<v1::CheckAccessResponse> {
    let view = service.view(request.stale_ok.into(), call.deadline).await?;
    // The ledger's time stands still while nothing is recorded.
    let now = view.state.head().accepted_at.max(Service::now());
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
    let occurred_at = request.occurred_at.unwrap_or(records::Time::at(now));
    let judged_at_ms = occurred_at.from_ms;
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
    let cited = match &body {
        Body::AccessExecuted(body) => body.authorisation,
        Body::DataDelivered(body) => body.authorisation,
        Body::LicenceUsed(body) => body.authorisation,
        _ => None,
    };
    let (header, rules, caller) =
        (Some(service.header_at(view.size)), view.state.head().rules, call.caller.bureau);
    let verdict = read_state(view, move |state| {
        // Otherwise anyone could learn the authorisation's terms from the flags of repeated checks.
        let known = cited.and_then(|leaf| state.get::<Authorisation>(&LeafIndex(leaf.index)));
        if known.is_some_and(|known| !may_read_authorisation(known, caller, state)) {
            return Err(not_a_party());
        }
        Ok(muniment_ledger::check_access(state, &record, &body, caller, now)?)
    });
    Ok(v1::CheckAccessResponse {
        header,
        verdict: Some(verdict.await?.into()),
        rules: u32::from(rules.0),
        judged_at_ms,
    })
}
