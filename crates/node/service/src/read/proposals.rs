//! `ListProposals`: the member bureaus' proposals about the ledger itself.

use muniment_proto::v1;
use muniment_state_machine::state::entities::{Approval, Proposal};
use muniment_state_machine::state::object::Proposals;

use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;

/// The proposals in the state, without the expired approvals that apply would also ignore.
pub(crate) async fn list_proposals(
    service: &Service,
    call: &Call,
    request: v1::ListProposalsRequest,
) -> ApiResult<v1::ListProposalsResponse> {
    let view = service.view(request.stale_ok.into(), call.deadline).await?;
    let now = view.state.head().accepted_at.max(Service::now());
    let known = view.state.get::<Proposals>(&()).cloned().unwrap_or_else(Proposals::none);
    let needed = u32::try_from(view.state.members().majority())
        .map_err(|_| Refused::internal("more members than numbers"))?;

    Ok(v1::ListProposalsResponse {
        header: Some(service.header_at(view.size)),
        needed,
        proposals: known.recent(now).0.iter().map(proposal).collect(),
    })
}

fn proposal(proposal: &Proposal) -> v1::Proposal {
    v1::Proposal {
        approvals: proposal.approvals.iter().map(approval).collect(),
        adopted_leaf_index: proposal.adopted.map(|leaf| leaf.0),
    }
}

const fn approval(approval: &Approval) -> v1::Approval {
    v1::Approval {
        bureau: approval.bureau.0,
        leaf_index: approval.leaf.0,
        accepted_at_ms: approval.accepted_at.0,
    }
}
