//! `GetMembers`, `ListMembers` and `DraftInvitation`.

use std::time::Duration;

use muniment_core::handover::Handover;
use muniment_core::invitation::{Invitation, JoinRequest, NodeEntry};
use muniment_core::roster::Standing;
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{Reason, RulesVersion};
use muniment_proto::admin::v1 as admin;
use muniment_proto::field_error::FieldError;
use muniment_proto::header::Freshness;
use muniment_proto::v1;
use muniment_raft::{LedgerView, NodeReport};
use muniment_state_machine::state::entities::Node;
use muniment_state_machine::state::object::Proposals;
use prost::Message as _;

use crate::read::blocking;
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;

/// The pause between two checks for an epoch that this node cannot prove yet.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The roster and its handovers.
pub(crate) async fn get_members(
    service: &Service,
    call: &Call,
    request: v1::GetMembersRequest,
) -> ApiResult<v1::GetMembersResponse> {
    if request.min_epoch == 0 {
        service.view(request.stale_ok.into(), call.deadline).await?;
    }

    while service.node.roster().epoch() < request.min_epoch {
        if call.deadline.left() < POLL_INTERVAL {
            let message = format!("this node has no handover to epoch {}", request.min_epoch);
            return Err(Refused::new(Reason::NoQuorum, message));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }

    let roster = service.node.roster();
    Ok(v1::GetMembersResponse {
        header: Some(service.header()),
        handovers: roster.handovers_to(roster.epoch()).iter().map(Handover::to_message).collect(),
        roster: roster.encode().into(),
    })
}

/// Lists the nodes as this one sees them. It needs no quorum, because operators call it during failures.
pub(crate) fn list_members(service: &Service) -> ApiResult<admin::ListMembersResponse> {
    let view = service.node.view()?;
    let reports = service.node.member()?.node_reports();
    let roster = service.node.roster();

    let listed = |report: NodeReport| {
        let NodeReport { node_id, state: standing, size, is_healthy, waits_for } = report;
        let replaces = roster.invitation(node_id).and_then(Invitation::replaces);
        let standing = match standing {
            Standing::Invited => admin::Standing::Invited,
            Standing::Member => admin::Standing::Member,
            Standing::Leaving | Standing::Removed => admin::Standing::Leaving,
        };

        Some(admin::ListedNode {
            member: Some(member(service, roster.node(node_id)?)),
            standing: standing.into(),
            healthy: is_healthy,
            tree_size: size.map(|size| size.0),
            rules_recorded: view.state.get::<Node>(&node_id).map_or(0, |node| node.rules_max.0.into()),
            replaces_node_id: replaces.filter(|_| waits_for.is_some()).map_or(0, |node| node.0),
            waits_for: waits_for.unwrap_or_default(),
        })
    };

    Ok(admin::ListMembersResponse {
        header: Some(service.header_at(view.size)),
        epoch: roster.epoch(),
        q: roster.members().q,
        nodes: reports.into_iter().filter_map(listed).collect(),
        rules: view.state.head().rules.0.into(),
        rules_known: RulesVersion::NEWEST.0.into(),
    })
}

/// The invitation for a join request.
pub(crate) async fn draft_invitation(
    service: &Service,
    call: &Call,
    request: admin::DraftInvitationRequest,
) -> ApiResult<admin::DraftInvitationResponse> {
    let join = JoinRequest::decode(&request.join_request)
        .and_then(|join| join.check_ledger(&service.founding.origin, service.suite()).map(|()| join))
        .map_err(|error| FieldError::invalid("join_request", format!("is not valid here: {error}")))?;
    let view = service.view(Freshness::Linearizable, call.deadline).await?;
    if view.state.head().rules < RulesVersion::MEMBERSHIP {
        let message = "members can join from rules version 2: run `muniment cluster upgrade` first";
        return Err(Refused::new(Reason::DecisionRefused, message));
    }

    let header = Some(service.header_at(view.size));
    let draft = move || {
        Ok(muniment_state_machine::rules::draft_invitation(&view.state, join, &pending_bodies(&view)?))
    };
    Ok(admin::DraftInvitationResponse { header, invitation: blocking(draft).await?.to_string().into() })
}

/// The bodies of the proposals that wait for a majority. The state has only their digests.
fn pending_bodies(view: &LedgerView) -> ApiResult<Vec<Body>> {
    let now = view.state.head().accepted_at.max(Service::now());
    let known = view.state.get::<Proposals>(&()).cloned().unwrap_or_else(Proposals::none).recent(now);
    let pending = known.0.iter().filter(|proposal| proposal.adopted.is_none());

    let mut bodies = Vec::new();
    for first in pending.filter_map(|proposal| proposal.approvals.first()) {
        let (_, bytes) = view.files.record(first.leaf)?;
        bodies.extend(Record::decode(&bytes[..]).ok().and_then(|record| record.body));
    }
    Ok(bodies)
}

pub(crate) fn member(service: &Service, node: &NodeEntry) -> admin::Member {
    let (peer_address, client_address) = match service.restart.introductions.peer(node.node_id) {
        Some(peer) => (peer.address, peer.client_address),
        None => (node.contact.peer_address.clone(), node.contact.client_address.clone()),
    };

    admin::Member {
        number: node.number.0,
        code: node.code.clone(),
        region: node.region.clone(),
        node_id: node.node_id.0,
        client_address,
        peer_address,
        trust_domain: node.contact.trust_domain.clone(),
    }
}
