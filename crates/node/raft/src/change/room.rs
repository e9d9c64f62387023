//! Whether the member list has room for the nodes that are invited.
//!
//! The rules compare each invitation with the list alone. So at 15 of 16 members they accept two, and the
//! second is a *surplus*: it stays open, and cannot be admitted.

use muniment_core::RulesVersion;
use muniment_core::invitation::Invitation;
use muniment_core::members::MemberList;

use crate::peers::membership::Members;

/// Why an invited node cannot be admitted, if the list is full.
pub(super) fn full_list(list: &MemberList, rules: RulesVersion, invitation: &Invitation) -> Option<String> {
    let most = rules.members_max();
    let is_surplus = invitation.replaces().is_none() && list.members.len() >= most;

    is_surplus.then(|| {
        let code = &invitation.node().code;
        format!("the list is full, with {most} members: run `muniment member cancel {code}`")
    })
}

/// Why an invitation would be a surplus. A list that is full already is left to the rules.
pub(super) fn taken_by_invitations(
    members: &Members,
    rules: RulesVersion,
    invitation: &Invitation,
) -> Option<String> {
    let mut others = invited_codes(members);
    others.retain(|code| *code != invitation.node().code);

    let free = rules.members_max().saturating_sub(members.in_force().members.len());
    let is_surplus = invitation.replaces().is_none() && free > 0 && others.len() >= free;

    is_surplus.then(|| {
        format!(
            "finds no room: rules version {} allows {} members, and the last places are for {}; cancel an \
             invitation first",
            rules.0,
            rules.members_max(),
            others.join(", ")
        )
    })
}

/// Why a rules version with a higher limit must wait. The leader would admit a surplus invitation at once,
/// although no majority has decided to exceed the old limit.
pub(super) fn surplus_before_adoption(members: &Members, rules: RulesVersion, next: u32) -> Option<String> {
    let most = rules.members_max();
    let raises_limit = RulesVersion(u8::try_from(next).ok()?).members_max() > most;

    let invited = invited_codes(members);
    let has_surplus = members.in_force().members.len() + invited.len() > most;

    (raises_limit && has_surplus).then(|| {
        format!(
            "would take the ledger over {most} members, through the invitations of {}: first run `muniment \
             member cancel` for those that have no room",
            invited.join(", ")
        )
    })
}

/// The bureaus whose open invitations would enlarge the list in force.
fn invited_codes(members: &Members) -> Vec<&str> {
    let nodes = members.roster.open_additions().map(Invitation::node);
    let waiting = nodes.filter(|node| members.in_force().by_node_id(node.node_id).is_none());
    waiting.map(|node| node.code.as_str()).collect()
}
