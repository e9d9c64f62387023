//! `GetAuthorisation`: an authorisation as the rules see it.

use muniment_core::{LeafIndex, Reason, UnixMillis, v1 as records};
use muniment_proto::bounds::RESPONSE_BYTES_MAX;
use muniment_proto::field_error::FieldError;
use muniment_proto::v1;
use muniment_state_machine::Reading;
use muniment_state_machine::state::entities::{Authorisation, AuthorisationVersion, Suspension};
use muniment_state_machine::state::period::Period;
use prost::Message as _;

use crate::read::read_state;
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::rights::Reader;
use crate::scope;
use crate::service::Service;

/// The state of the authorisation that was granted at a leaf.
pub(crate) async fn get_authorisation(
    service: &Service,
    call: &Call,
    request: v1::GetAuthorisationRequest,
) -> ApiResult<v1::GetAuthorisationResponse> {
    let view = service.view(request.stale_ok.into(), call.deadline).await?;
    let header = Some(service.header_at(view.size));
    let caller = call.caller.reader();
    let response = read_state(view, move |state| page(state, &caller, &request)).await?;
    Ok(v1::GetAuthorisationResponse { header, ..response })
}

fn page(
    state: &Reading<'_>,
    caller: &Reader,
    request: &v1::GetAuthorisationRequest,
) -> ApiResult<v1::GetAuthorisationResponse> {
    let leaf = LeafIndex(request.leaf_index);
    let authorisation = state.get::<Authorisation>(&leaf);
    let authorisation = authorisation
        .ok_or_else(|| Refused::not_found(format!("leaf {leaf} is not an authorisation grant")))?;
    if !caller.may_read_grant(authorisation, state) {
        return Err(not_a_party(caller));
    }

    // Versions are only ever appended, so a position stays valid between calls.
    let all = &authorisation.versions;
    let first = request.first_version as usize;
    let count = if request.page_size == 0 { all.len() } else { request.page_size as usize };
    let next_version = if first + count < all.len() { request.first_version + request.page_size } else { 0 };

    let used = state.rows_used(leaf);
    let state = v1::AuthorisationState {
        leaf_index: leaf.0,
        submitter: authorisation.submitter.0,
        grantor: authorisation.grantor.clone(),
        grantee: authorisation.grantee.clone(),
        versions: within_limit(all.iter().skip(first).take(count).map(|known| version(known)))?,
        suspensions: authorisation.suspensions.iter().map(suspension).collect(),
        revoked_from_ms: authorisation.revoked_from.map(|from| from.0),
        provider_rows: used.by_provider,
        consumer_rows: used.by_consumer,
    };
    Ok(v1::GetAuthorisationResponse { header: None, authorisation: Some(state), next_version })
}

/// Collects versions, or fails once they exceed a response. A shorter page would look like all to a caller that
/// did not ask for pages.
fn within_limit(
    versions: impl Iterator<Item = v1::AuthorisationVersion>,
) -> Result<Vec<v1::AuthorisationVersion>, FieldError> {
    let mut page = Vec::new();
    let mut bytes = 0;

    for version in versions {
        bytes += version.encoded_len();
        if bytes > RESPONSE_BYTES_MAX {
            let detail = "selects more than 4 MiB of versions; read them in pages of 32";
            return Err(FieldError::invalid("page_size", detail));
        }
        page.push(version);
    }
    Ok(page)
}

/// The error for a caller that may not read an authorisation.
pub(crate) fn not_a_party(caller: &Reader) -> Refused {
    if let Some(department) = &caller.department {
        return scope::refusal(department, "the authorisation has no party in scope");
    }

    let message = "the caller's bureau is not a party to the authorisation, an auditor or a supervisor";
    Refused::new(Reason::NotPermitted, message)
}

fn version(version: &AuthorisationVersion) -> v1::AuthorisationVersion {
    v1::AuthorisationVersion {
        leaf_index: version.leaf.0,
        effective_ms: version.effective.0,
        valid: Some(period(&version.valid)),
        processor: version.processor.clone(),
        data_sets: version.data_sets.clone(),
        items: version.items.clone(),
        purposes: version.purposes.clone(),
        quota_rows: version.quota_rows,
        onward_allowed: version.onward_allowed,
    }
}

fn suspension(suspension: &Suspension) -> v1::Suspension {
    v1::Suspension { leaf_index: suspension.leaf.0, period: Some(period(&suspension.period)) }
}

fn period(period: &Period) -> records::Period {
    let open = period.until == UnixMillis(u64::MAX);
    records::Period { from_ms: period.from.0, to_ms: if open { 0 } else { period.until.0 } }
}
