//! Checks whether a membership change is safe now, using this node's peer health reports.

use muniment_core::invitation::{Invitation, MembershipDocument};
use muniment_core::members::{Member, MemberList};
use muniment_core::roster::Standing;
use muniment_core::v1::record::Body;
use muniment_core::{NodeId, TreeSize};

use crate::change::room;
use crate::environment::Environment;
use crate::health::quorum;
use crate::peers::membership::Members;
use crate::shared::core::Core;

/// One node of the ledger, as another one sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeReport {
    /// The node.
    pub node_id: NodeId,
    /// Its state in the roster.
    pub state: Standing,
    /// Its tree size; `None` if it did not respond to the last request.
    pub size: Option<TreeSize>,
    /// Whether it runs, has caught up and can sign.
    pub is_healthy: bool,
    /// Why it has not joined or left yet; `None` for a member.
    pub waits_for: Option<String>,
}

/// All nodes that take part, this one included, ascending by node ID.
pub(crate) fn node_reports<R: Environment>(core: &Core<R>) -> Vec<NodeReport> {
    let members = core.membership.now();
    let report = |node_id: NodeId| {
        let state = members.roster.standing(node_id).filter(|standing| *standing != Standing::Removed)?;

        let is_in_force = members.in_force().by_node_id(node_id).is_some();
        let was_member = members.roster.voting_lists()[0].by_node_id(node_id).is_some();
        let waits_for = match members.roster.invitation(node_id) {
            _ if is_in_force != was_member => Some(change_waits_for(core, &members)),
            Some(invitation) if state == Standing::Invited => {
                let obstacle = admission_obstacle(core, &members, invitation);
                Some(obstacle.unwrap_or_else(|| "the leader is about to admit it".to_owned()))
            }
            _ => None,
        };

        let size = size_of(core, node_id);
        let is_healthy = is_healthy(core, node_id);
        Some(NodeReport { node_id, state, size, is_healthy, waits_for })
    };

    members.roster.nodes().filter_map(|node| report(node.node_id)).collect()
}

/// Why this node refuses to submit a membership record. The rules cannot see which nodes are up, and an
/// epoch cannot be undone once it has begun.
pub(crate) fn objection<R: Environment>(core: &Core<R>, body: &Body) -> Option<String> {
    let document = MembershipDocument::of(body);
    // Every submitted record passes here.
    let is_checked =
        matches!(body, Body::MemberAdmitted(_) | Body::MemberRemoved(_) | Body::RuleSetAdopted(_));
    if document.is_none() && !is_checked {
        return None;
    }

    let members = core.membership.now();
    let rules = core.published.view().state.head().rules;
    let list = members.in_force();
    match (body, document) {
        (Body::MemberAdmitted(_), _) | (_, Some(MembershipDocument::Completion(_))) => {
            Some("is recorded by the leader alone, when the nodes are ready".to_owned())
        }
        (Body::MemberRemoved(removed), _) if list.members.len() > 1 => {
            let leaving = list.by_node_id(NodeId(removed.node_id))?.node_id;
            missing_quorum(core, list, &list.changed(Some(leaving), None, list.from), None)
        }
        (_, Some(MembershipDocument::Invitation(text))) => {
            let invitation = Invitation::decode(text).ok()?;
            room::taken_by_invitations(&members, rules, &invitation)
                .or_else(|| missing_quorum_with(core, list, &invitation))
        }
        (Body::RuleSetAdopted(adopted), _) => room::surplus_before_adoption(&members, rules, adopted.rules),
        _ => None,
    }
}

pub(crate) fn admission_obstacle<R: Environment>(
    core: &Core<R>,
    members: &Members,
    invitation: &Invitation,
) -> Option<String> {
    let node = invitation.node();
    let list = members.in_force();
    if let Some(full) = room::full_list(list, core.published.view().state.head().rules, invitation) {
        return Some(full);
    }

    let Some(size) = size_of(core, node.node_id) else {
        return Some(why_silent(core, node.node_id));
    };

    if !is_healthy(core, node.node_id) {
        let all = core.published.view().size;
        return Some(cut_off_from_leader(core, list, node.node_id).unwrap_or_else(|| {
            format!("it is not ready, and has {size} of {all} records; see its `/readyz?verbose`")
        }));
    }

    if members.is_changing() {
        return Some("another change must complete first".to_owned());
    }

    // Two nodes that sign with one key would sooner or later produce a conflict file for that key.
    let twin = list.members.iter().find(|member| member.cosigning_key == node.cosigning_key);
    if let Some(twin) = twin.filter(|twin| size_of(core, twin.node_id).is_some()) {
        return Some(format!("node {} has the same keys, and must be stopped first", twin.node_id));
    }

    missing_quorum_with(core, list, invitation)
}

/// Why an invited node did not respond to the last request.
fn why_silent<R: Environment>(core: &Core<R>, node: NodeId) -> String {
    let fault = core.peers.reports.silence(node, core.time.uptime.now_ms()).fault;
    let own = &core.membership.own().code;
    // The transport gives only text. Each failed handshake names a certificate or an alert.
    if ["certificate", "alert"].iter().any(|word| fault.contains(word)) {
        format!("it runs, but the TLS handshake with the member of {own} fails: {fault}")
    } else {
        "it has not started, or its peer port cannot be reached".to_owned()
    }
}

/// A message if an invited node responds to this one but is cut off from the leader, which must admit it.
fn cut_off_from_leader<R: Environment>(core: &Core<R>, list: &MemberList, node: NodeId) -> Option<String> {
    let leader = list.by_node_id(core.router.leader()?)?;
    let reports = core.peers.reports.reports(core.time.uptime.now_ms());
    let reached = &reports.get(&node)?.healthy_voters;
    let is_cut_off =
        leader.node_id != core.me && reached.contains(&core.me) && !reached.contains(&leader.node_id);
    is_cut_off.then(|| {
        format!("it has no connection with the leader; `member list` at {} has the cause", leader.code)
    })
}

/// Whether a node runs, has caught up and can sign.
pub(crate) fn is_healthy<R: Environment>(core: &Core<R>, node: NodeId) -> bool {
    if node == core.me {
        quorum::is_self_healthy(core)
    } else {
        core.peers.reports.is_healthy(node, core.time.uptime.now_ms())
    }
}

/// A node's tree size, if it responded to the last request.
pub(crate) fn size_of<R: Environment>(core: &Core<R>, node: NodeId) -> Option<TreeSize> {
    if node == core.me {
        return Some(core.published.view().size);
    }
    core.peers.reports.reports(core.time.uptime.now_ms()).get(&node).map(|report| TreeSize(report.size))
}

fn change_waits_for<R: Environment>(core: &Core<R>, members: &Members) -> String {
    match &members.unproven {
        Some(next) => missing_quorum(core, members.list(), next, None)
            .unwrap_or_else(|| "the old and the new members are signing the handover".to_owned()),
        None => "the leader is changing the Raft voters".to_owned(),
    }
}

fn missing_quorum_with<R: Environment>(
    core: &Core<R>,
    list: &MemberList,
    invitation: &Invitation,
) -> Option<String> {
    let joining = invitation.node().member();
    let next = list.changed(invitation.replaces(), Some(joining.clone()), list.from);
    missing_quorum(core, list, &next, Some(&joining))
}

/// Which list lacks the signatures for a handover, if `joining` is healthy too. A signing quorum is never
/// smaller than a Raft majority, so this covers both.
fn missing_quorum<R: Environment>(
    core: &Core<R>,
    old: &MemberList,
    new: &MemberList,
    joining: Option<&Member>,
) -> Option<String> {
    let signs = |member: &&Member| {
        joining.is_some_and(|joining| joining.cosigning_key == member.cosigning_key)
            || is_healthy(core, member.node_id)
    };

    [("before", old), ("after", new)].into_iter().find_map(|(when, list)| {
        let (up, down): (Vec<&Member>, Vec<&Member>) = list.members.iter().partition(signs);
        let down: Vec<&str> = down.iter().map(|member| member.code.as_str()).collect();
        let lost = if up.len() < list.majority() { "Raft majority" } else { "signing quorum" };

        (up.len() < list.q as usize).then(|| {
            format!(
                "the {} members {when} the change have no {lost}: {} must sign, and {} are healthy; first \
                 bring back or replace {}",
                list.members.len(),
                list.q,
                up.len(),
                down.join(", ")
            )
        })
    })
}
