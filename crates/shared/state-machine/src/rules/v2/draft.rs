//! Chooses the numbers of a new invitation. This is no rule: the rules accept any numbers that are unused.

use muniment_core::invitation::{Invitation, JoinRequest, MembershipDocument};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, NodeId};

use crate::state::StateView;
use crate::state::entities::{Bureau, Node};
use crate::state::object::BureauCode;

/// The invitation for a join request. It replaces its bureau's member, if there is one.
///
/// `pending` has the bodies of the proposals that wait for a majority. The invitation gets the lowest node ID and
/// bureau number that are unused, and that these give to nobody else. So several bureaus can be proposed together,
/// and proposing the same request again approves it. It never copies a proposal's numbers, which any bureau can
/// choose.
#[must_use]
pub fn draft_invitation(state: &StateView, request: JoinRequest, pending: &[Body]) -> Invitation {
    let others: Vec<Invitation> =
        pending.iter().filter_map(invitation_in).filter(|other| *other.request() != request).collect();

    let is_number_taken = |number: BureauNumber| {
        let is_proposed = others.iter().any(|other| other.node().number == number)
            || pending.iter().any(|body| registers(body, number));
        is_proposed || state.get::<Bureau>(&number).is_some()
    };
    let known = request.node().identifiers().find_map(|name| state.get::<BureauCode>(&name));
    let mut bureau = known.map_or(BureauNumber(1), |BureauCode(number)| *number);
    while known.is_none() && is_number_taken(bureau) {
        bureau.0 += 1;
    }

    let is_node_taken = |node_id: NodeId| {
        others.iter().any(|other| other.node().node_id == node_id) || state.get::<Node>(&node_id).is_some()
    };
    let mut node_id = NodeId(1);
    while is_node_taken(node_id) {
        node_id.0 += 1;
    }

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
