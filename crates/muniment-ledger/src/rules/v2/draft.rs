//! Chooses the numbers of a new invitation. This is no rule: the rules accept any numbers that are unused.

use muniment_core::invitation::{Invitation, JoinRequest, MembershipDocument};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, NodeId};

use crate::state::StateView;
use crate::state::entities::{Bureau, Node};
use crate::state::object::BureauCode;

/// The invitation for a join request. It replaces its bureau's member, if there is one.
///
/// `pending` has the bodies of the proposals that wait for a majority. The invitation avoids the node IDs and
/// bureau numbers that they give to others, so that several bureaus can be proposed together. It takes those
/// that they give to the same request, so that proposing it again approves it.
#[must_use]
pub fn draft_invitation(state: &StateView, request: JoinRequest, pending: &[Body]) -> Invitation {
    let known = request.node().identifiers().find_map(|name| state.get::<BureauCode>(&name));
    let known = known.map(|BureauCode(number)| *number);

    let is_unused_node = |node_id: NodeId| state.get::<Node>(&node_id).is_none();
    let is_unused_number = |number: BureauNumber| state.get::<Bureau>(&number).is_none();
    let proposed: Vec<Invitation> = pending.iter().filter_map(invitation_in).collect();

    let can_be_adopted = |earlier: &&Invitation| {
        let node = earlier.node();
        let has_free_number = known.map_or_else(|| is_unused_number(node.number), |own| own == node.number);
        has_free_number && is_unused_node(node.node_id)
    };
    let same = proposed.iter().filter(can_be_adopted).find(|earlier| *earlier.request() == request);

    let (bureau, node_id) = if let Some(same) = same {
        (same.node().number, same.node().node_id)
    } else {
        let is_promised = |number: BureauNumber| {
            let is_invited = proposed.iter().any(|other| other.node().number == number);
            is_invited || pending.iter().any(|body| registers(body, number))
        };
        let mut bureau = known.unwrap_or(BureauNumber(1));
        while known.is_none() && (!is_unused_number(bureau) || is_promised(bureau)) {
            bureau.0 += 1;
        }

        let mut node_id = NodeId(1);
        while !is_unused_node(node_id) || proposed.iter().any(|other| other.node().node_id == node_id) {
            node_id.0 += 1;
        }
        (bureau, node_id)
    };

    let replaces = state.members().by_number(bureau).map(|member| member.node_id);
    Invitation::new(request, bureau, node_id, replaces)
}

fn invitation_in(body: &Body) -> Option<Invitation> {
    let MembershipDocument::Invitation(text) = MembershipDocument::of(body)? else { return None };
    Invitation::decode(text).ok()
}

fn registers(body: &Body, number: BureauNumber) -> bool {
    matches!(body, Body::BureauRegistered(registered) if registered.number == number.0)
}
