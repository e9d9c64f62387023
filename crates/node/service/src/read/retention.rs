//! `GetRetention`: the ledger's floors, and what this node has deleted.

use muniment_proto::v1;
use muniment_state_machine::state::floors::Floor;

use crate::refused::ApiResult;
use crate::request_validator::Call;
use crate::service::Service;

pub(crate) async fn get_retention(
    service: &Service,
    call: &Call,
    request: v1::GetRetentionRequest,
) -> ApiResult<v1::GetRetentionResponse> {
    let view = service.view(request.stale_ok.into(), call.deadline).await?;

    Ok(v1::GetRetentionResponse {
        header: Some(service.header_at(view.size)),
        floor: view.state.floor().map(encode),
        pending: view.state.pending_floor().map(encode),
        ..Default::default()
    })
}

const fn encode(floor: &Floor) -> v1::Floor {
    v1::Floor { before_ms: floor.before.0, effective_ms: floor.effective.0, leaf_index: floor.leaf.0 }
}
