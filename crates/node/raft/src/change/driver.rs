//! The leader's task that carries out approved membership changes.
//!
//! Each step is chosen from the applied state, the roster and Raft's configuration alone, so a new leader
//! continues wherever the previous one stopped.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::invitation::{Invitation, MembershipDocument};
use muniment_core::record::{self, NewRecord, SCHEMA_VERSION};
use muniment_core::roster::Standing;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Time};
use muniment_core::{Blind, Kind, NodeId, RequestId};
use muniment_state_machine::Outcome;
use muniment_state_machine::state::changes::Changes;
use muniment_state_machine::state::entities::Bureau;
use openraft::async_runtime::WatchReceiver as _;
use openraft::impls::EmptyNode;
use openraft::{AsyncRuntime, ChangeMembers, Precondition};
use tokio::sync::oneshot;

use crate::apply::published::LedgerView;
use crate::change::obstacles;
use crate::environment::Environment;
use crate::log::type_config::RaftStoredMembership;
use crate::messages::Waiting;
use crate::peers::membership::Members;
use crate::shared::core::Core;
use crate::submission::{Submission, Wait};

const RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Debug)]
enum Step {
    /// This node cannot record the next step, or is about to leave.
    TransferLeadership(NodeId),
    Configure(ChangeMembers<u64, EmptyNode>),
    Record(Box<Body>),
}

pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    while !core.lifecycle.has_stopped() {
        R::Runtime::sleep(core.timings.heartbeat).await;

        let view = core.published.view();
        let leads = core.router.leader() == Some(core.me) && core.lifecycle.is_running();
        let Some(changes) = view.state.get::<Changes>(&()).filter(|_| leads) else { continue };

        // Clone at once: a borrowed watch blocks openraft's core.
        let config = Arc::clone(&core.raft.server_metrics().borrow_watched().membership_config);
        if !is_applied(&config, &view) {
            continue;
        }

        let members = core.membership.now();
        let step = successor(&core, &members, &config).map(Step::TransferLeadership);
        let step = step.or_else(|| configure(&core, &members, &config).map(Step::Configure));
        let Some(step) =
            step.or_else(|| record(&core, &members, &config, changes).map(Box::new).map(Step::Record))
        else {
            continue;
        };

        let done = R::Runtime::timeout(core.timings.submit, execute(&core, &config, step)).await;
        if let Err(error) = done.unwrap_or_else(|_| Err("it timed out".to_owned())) {
            tracing::warn!(%error, "a step of a membership change failed; retrying");
            R::Runtime::sleep(RETRY_DELAY).await;
        }
    }
}

/// The invitations of nodes that no member list has yet.
fn open_invitations(members: &Members) -> impl Iterator<Item = &Invitation> {
    let roster = &members.roster;
    let invited = roster.nodes().filter(|node| roster.standing(node.node_id) == Some(Standing::Invited));
    invited.filter_map(|node| roster.invitation(node.node_id))
}

/// Whether a view includes a configuration. That is then committed, and the state is at least as new.
pub(super) fn is_applied(config: &RaftStoredMembership, view: &LedgerView) -> bool {
    view.log_index.map(|index| index.0) >= config.log_id().map(|log_id| log_id.index)
}

/// A voter to lead instead, if this node is leaving, or its bureau is suspended and cannot record steps.
fn successor<R: Environment>(
    core: &Core<R>,
    members: &Members,
    config: &RaftStoredMembership,
) -> Option<NodeId> {
    let view = core.published.view();
    let can_record = |node: NodeId| {
        let member = members.in_force().by_node_id(node);
        member
            .and_then(|member| view.state.get::<Bureau>(&member.number))
            .is_some_and(|bureau| !bureau.suspended)
    };

    if can_record(core.me) || !members.is_changing() && open_invitations(members).next().is_none() {
        return None;
    }
    config.voter_ids().map(NodeId).find(|node| can_record(*node) && obstacles::is_healthy(core, *node))
}

/// The next change to Raft's configuration: invited nodes that respond are learners, and the members of the
/// latest proven epoch are the voters.
fn configure<R: Environment>(
    core: &Core<R>,
    members: &Members,
    config: &RaftStoredMembership,
) -> Option<ChangeMembers<u64, EmptyNode>> {
    let target: BTreeSet<u64> = members.list().node_ids().map(|node| node.0).collect();
    let invited: BTreeSet<u64> =
        open_invitations(members).map(|invitation| invitation.node().node_id.0).collect();
    let nodes: BTreeSet<u64> = config.nodes().map(|(node, _)| *node).collect();
    let responds = |node: &u64| obstacles::size_of(core, NodeId(*node)).is_some();

    if members.unproven.is_none() && *config.membership().get_joint_config() != [target.clone()] {
        if !target.is_subset(&nodes) {
            return Some(ChangeMembers::AddNodes(target.iter().map(|node| (*node, EmptyNode {})).collect()));
        }

        // Without a majority of the new voters, the joint configuration would stop all commits.
        let has_majority = target.iter().filter(|node| responds(node)).count() >= members.list().majority();
        let is_stored = core.membership.stored_epoch() == members.list().epoch;
        return (has_majority && is_stored).then_some(ChangeMembers::ReplaceAllVoters(target));
    }

    if let Some(node) = invited.difference(&nodes).find(|node| responds(node)) {
        return Some(ChangeMembers::AddNodes([(*node, EmptyNode {})].into()));
    }

    let is_wanted =
        |node: &u64| invited.contains(node) || members.in_force().by_node_id(NodeId(*node)).is_some();
    let cancelled: BTreeSet<u64> =
        config.membership().non_write_voter_ids().filter(|node| !is_wanted(node)).collect();
    (!cancelled.is_empty()).then_some(ChangeMembers::RemoveNodes(cancelled))
}

/// The next record: the completion of the change under way, or the admission of a node that is ready.
fn record<R: Environment>(
    core: &Core<R>,
    members: &Members,
    config: &RaftStoredMembership,
    changes: &Changes,
) -> Option<Body> {
    if !changes.is_under_way() {
        let ready = open_invitations(members)
            .find(|invitation| obstacles::admission_obstacle(core, members, invitation).is_none())?;
        return Some(Body::MemberAdmitted(ready.admission()));
    }

    let voters: BTreeSet<u64> = members.list().node_ids().map(|node| node.0).collect();
    if members.unproven.is_some() || *config.membership().get_joint_config() != [voters] {
        return None;
    }

    let note = members.roster.handovers_to(members.list().epoch).last()?.checkpoint.to_note();
    Some(MembershipDocument::Completion(note.as_bytes()).to_body())
}

async fn execute<R: Environment>(
    core: &Core<R>,
    config: &RaftStoredMembership,
    step: Step,
) -> Result<(), String> {
    match step {
        Step::TransferLeadership(to) => {
            core.raft.trigger().transfer_leader(to.0).await.map_err(|error| error.to_string())?;
            R::Runtime::sleep(core.timings.election_max).await;
            Ok(())
        }
        Step::Configure(change) => {
            tracing::info!(%change, "changing the Raft configuration");
            let unchanged = Precondition::LastMembershipLogId { last_membership_log_id: *config.log_id() };
            let changed = core.raft.change_membership_if(change, false, [unchanged]).await;
            changed.map(drop).map_err(|error| error.to_string())
        }
        Step::Record(body) => {
            tracing::info!(kind = Kind::of(&body).row().name, "recording a step of a membership change");
            submit(core, *body).await
        }
    }
}

/// Submits a record in the name of this node's bureau.
async fn submit<R: Environment>(core: &Core<R>, body: Body) -> Result<(), String> {
    let now = core.time.signing_time().await.map_err(|refusal| refusal.to_string())?;
    let record = Record {
        schema_version: SCHEMA_VERSION,
        ledger_id: core.membership.ledger_id().0.to_vec(),
        submitter: core.membership.own().number.0,
        occurred_at: Some(Time::at(now)),
        body: Some(body),
        ..Record::default()
    };
    let bytes = record::encode(&record).map_err(|error| error.to_string())?;

    // The record is public, so neither its blind nor its request ID needs to be unpredictable.
    let digest = core.membership.suite().hash(&[&bytes]).0;
    let blind = Blind(std::array::from_fn(|at| digest[at]));
    let request_id = RequestId::new(now, std::array::from_fn(|at| digest[16 + at]));
    let records = vec![NewRecord { blind, bytes: bytes.into() }];

    let (done, result) = oneshot::channel();
    let submissions = vec![Submission { request_id, records, wait: Wait::Cosigned }];
    // If the admitter has stopped, `done` is dropped.
    drop(core.workers.submissions.send(Waiting { submissions, done }));

    let outcome = result.await.map_err(|_| "the node has stopped")?.map_err(|error| error.to_string())?;
    match outcome.outcomes.first() {
        Some(Outcome::Rejected(rejection)) => Err(rejection.to_string()),
        _ => Ok(()),
    }
}
