//! `muniment.admin.v1.ClusterService`: the status of this node and of the other members.

use std::sync::Arc;

use muniment_peer::ProbeResult;
use muniment_proto::admin::v1;
use muniment_proto::admin::v1::cluster_service_server::ClusterService;
use muniment_raft::{NodeState, Role, Status as NodeStatus};
use tonic::Request;

use crate::ledger_service::{GrpcResult, call_of, result};
use crate::members;
use crate::refused::ApiResult;
use crate::service::Service;

pub(crate) struct ClusterApi(pub(crate) Arc<Service>);

#[tonic::async_trait]
impl ClusterService for ClusterApi {
    async fn get_status(&self, request: Request<v1::GetStatusRequest>) -> GrpcResult<v1::GetStatusResponse> {
        call_of(&request)?;
        let node = self.0.node.member()?;

        let (status, introduced) = if request.get_ref().ask_members {
            // Use a separate task: the check's file reads outlive a disconnected caller, so its lock must.
            let service = Arc::clone(&self.0);
            let check = tokio::spawn(async move { service.restart.check().await });
            let (status, check) = tokio::join!(node.status_now(), check);
            let failed = |error: tokio::task::JoinError| ProbeResult {
                problems: vec![error.to_string()],
                ..ProbeResult::default()
            };
            (status, check.unwrap_or_else(failed))
        } else {
            (node.status(), ProbeResult::default())
        };

        result(get_status(&self.0, status, introduced))
    }

    async fn list_members(
        &self,
        request: Request<v1::ListMembersRequest>,
    ) -> GrpcResult<v1::ListMembersResponse> {
        call_of(&request)?;
        result(members::list_members(&self.0))
    }

    async fn draft_invitation(
        &self,
        request: Request<v1::DraftInvitationRequest>,
    ) -> GrpcResult<v1::DraftInvitationResponse> {
        let call = call_of(&request)?;
        result(members::draft_invitation(&self.0, &call, request.into_inner()).await)
    }
}

fn get_status(
    service: &Service,
    status: NodeStatus,
    introduced: ProbeResult,
) -> ApiResult<v1::GetStatusResponse> {
    let view = service.node.view().ok();
    let roster = service.node.roster();
    let members = roster.members();
    let list = v1::MemberList {
        epoch: members.epoch,
        from_size: members.from.0,
        q: members.q,
        f: members.f,
        members: members
            .node_ids()
            .filter_map(|id| Some(members::member(service, roster.node(id)?)))
            .collect(),
    };

    Ok(v1::GetStatusResponse {
        header: Some(service.header_at(status.size)),
        node: Some(node_status(status)),
        members: Some(list),
        origin: service.founding.origin.clone(),
        suite: service.founding.suite.to_string(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        commit: service.commit.to_owned(),
        rules: view.map_or(0, |view| u32::from(view.state.head().rules.0)),
        restart_hindrances: introduced.problems,
        unconnected_node_ids: introduced.failed.iter().map(|node| node.0).collect(),
    })
}

fn node_status(status: NodeStatus) -> v1::NodeStatus {
    let waits_for = status.hindrance().unwrap_or_default();
    let quorum_lost = status.quorum_lost.map(|lost| v1::QuorumLost {
        seconds: lost.lasting.as_secs(),
        missing_node_ids: lost.missing.iter().map(|silence| silence.node.0).collect(),
    });

    let (state, state_reason) = match status.state {
        NodeState::Recovering => (v1::NodeState::Recovering, waits_for),
        NodeState::Running => (v1::NodeState::Running, waits_for),
        NodeState::Halted(reason) => (v1::NodeState::Halted, reason),
        state @ NodeState::RolledBack(_) => (v1::NodeState::Halted, state.to_string()),
        NodeState::Failed(reason) => (v1::NodeState::Failed, reason),
        NodeState::Stopped => (v1::NodeState::Stopped, String::new()),
    };
    let role = match status.role {
        Role::Leader => v1::RaftRole::Leader,
        Role::Follower => v1::RaftRole::Follower,
        Role::Candidate => v1::RaftRole::Candidate,
        Role::Learner => v1::RaftRole::Learner,
        Role::Shutdown => v1::RaftRole::Shutdown,
    };

    v1::NodeStatus {
        quorum_lost,
        carrier_node_ids: status.healthy_voters.iter().map(|node| node.0).collect(),
        dispensable_node_ids: status.dispensable.iter().map(|node| node.0).collect(),
        silent_node_ids: status.silent.iter().map(|node| node.0).collect(),
        node_id: status.node_id.0,
        state: state.into(),
        state_reason,
        role: role.into(),
        leader_id: status.leader.map_or(0, |leader| leader.0),
        raft_term: status.raft_term.0,
        last_log_index: status.last_log_index.map(|index| index.0),
        committed_log_index: status.committed_index.map(|index| index.0),
        applied_log_index: status.applied_index.map(|index| index.0),
        tree_size: status.size.0,
        sealed_size: status.sealed_size.0,
        signed_size: status.signed_size.0,
        cosigned_size: status.cosigned_size.0,
        sync_point_size: status.recovery_point_size.0,
        alarms: status.alarms.iter().map(ToString::to_string).collect(),
        catch_up: status.catching_up.or(status.repairing).map(|progress| v1::CatchUp {
            tree_size: progress.size.0,
            fetched_bytes: progress.fetched_bytes,
            bytes: progress.bytes,
            checked_leaves: progress.checked_leaves,
            leaves: progress.leaves,
            seconds_left: progress.left.map(|left| left.as_secs()),
        }),
    }
}
