//! Invitations, admissions, removals and their completion (`docs/internals/consensus.md`).

use muniment_core::checkpoint::Checkpoint;
use muniment_core::handover::Handover;
use muniment_core::invitation::{Invitation, NodeEntry};
use muniment_core::members::MemberList;
use muniment_core::{BureauNumber, NodeId, RulesVersion, TreeSize, v1};

use crate::applied::Rejection;
use crate::judge::Effects;
use crate::rules::v1::refuse;
use crate::state::LedgerState;
use crate::state::changes::Changes;
use crate::state::entities::{AdmissionKey, Bureau, Node};
use crate::state::object::BureauCode;

/// No node is invited once the stored changes reach this size: receipts and rosters must carry them in 4 MiB.
const CHANGES_BYTES_MAX: usize = 2 * 1024 * 1024;
/// The most open invitations.
const OPEN_MAX: usize = 16;
/// The field that has an invitation or a completion.
const DOCUMENT: &str = "policy_adopted.document";

/// An invitation registers the node, and its bureau if that is new. The member list does not change.
pub(super) fn invited(
    state: &LedgerState,
    founders: &[NodeEntry],
    text: &[u8],
) -> Result<Effects, Rejection> {
    let invitation = Invitation::decode(text)
        .and_then(|read| read.request().check_ledger(&state.members().origin, state.suite()).map(|()| read))
        .map_err(|error| refuse(DOCUMENT, &format!("is not a valid invitation: {error}")))?;

    let node = invitation.node();
    let mut changes = changes(state);
    let refused = |detail: &str| Err(refuse(DOCUMENT, detail));
    if state.get::<Node>(&node.node_id).is_some() {
        return refused("gives out a node ID that is taken: create the invitation again");
    }
    if changes.bytes() > CHANGES_BYTES_MAX {
        return refused("finds no room: this ledger has had too many membership changes");
    }

    let earlier: Vec<NodeEntry> = changes.invitations().map(|earlier| earlier.node().clone()).collect();
    let open: Vec<&NodeEntry> = earlier.iter().filter(|other| is_open(state, other.node_id)).collect();
    if open.iter().any(|other| other.number == node.number) {
        return refused("invites a bureau that already has an invited node: cancel that invitation first");
    }
    if open.len() == OPEN_MAX {
        return refused("finds too many open invitations: cancel one first");
    }

    let shares_identity = |other: &NodeEntry| {
        let (ours, theirs) = (&node.contact, &other.contact);
        ours.trust_domain == theirs.trust_domain || ours.ca_certificate == theirs.ca_certificate
    };
    if founders.iter().chain(&earlier).any(|other| other.number != node.number && shares_identity(other)) {
        return refused("has the trust domain or the CA of another bureau");
    }
    with_node(state, &invitation).map_err(|detail| refuse(DOCUMENT, &detail))?;

    let mut effects = registered(state, node)?;
    effects.put(&node.node_id, Node { bureau: node.number, rules_max: state.head().rules, removed: false });
    changes.invitations.push(invitation.to_string());
    effects.put(&(), changes);
    Ok(effects)
}

/// An invited node becomes a member at the end of the batch.
pub(super) fn admitted(state: &LedgerState, body: &v1::MemberAdmitted) -> Result<Effects, Rejection> {
    let field = "member_admitted";
    let changes = changes(state);
    let invitation = changes.invitations().find(|invitation| invitation.admission() == *body);
    let invitation = invitation.filter(|_| is_open(state, NodeId(body.node_id)));
    let invitation = invitation.ok_or_else(|| refuse(field, "does not match an open invitation"))?;
    let members = with_node(state, &invitation).map_err(|detail| refuse(field, &detail))?;
    begin_change(state, changes, members, field)
}

/// A member leaves at the end of the batch, or an invitation is cancelled.
pub(super) fn removed(state: &LedgerState, body: &v1::MemberRemoved) -> Result<Effects, Rejection> {
    let field = "member_removed.node_id";
    let node_id = NodeId(body.node_id);
    let bureau = BureauNumber(body.bureau);
    if state.get::<Node>(&node_id).is_none_or(|node| node.removed || node.bureau != bureau) {
        return Err(refuse(field, "is neither the member nor an invited node of this bureau"));
    }
    // A bureau has at most one open invitation. It ends too if it would have replaced the member that leaves.
    let mut changes = changes(state);
    let is_cancelled = |node: &NodeEntry| node.number == bureau && is_open(state, node.node_id);
    let cancelled = changes.invitations().find(|invitation| is_cancelled(invitation.node()));
    changes
        .invitations
        .retain(|text| cancelled.as_ref().is_none_or(|invitation| invitation.to_string() != *text));

    let mut effects = if is_open(state, node_id) {
        Effects::of(&(), changes)
    } else if state.upcoming_members().members.len() == 1 {
        return Err(refuse(field, "is the only member"));
    } else {
        let members = state.upcoming_members().changed(Some(node_id), None, earliest_start(state));
        begin_change(state, changes, members, field)?
    };
    if let Some(cancelled) = cancelled {
        effects.put(&cancelled.node().node_id, Node { bureau, rules_max: state.head().rules, removed: true });
    }
    Ok(effects)
}

/// Stores the handover of the change in progress, which lets the next change begin.
pub(super) fn completed(state: &LedgerState, note: &[u8]) -> Result<Effects, Rejection> {
    let mut changes = changes(state);
    let outgoing =
        changes.outgoing().ok_or_else(|| refuse(DOCUMENT, "completes no change: none is under way"))?;

    let invalid =
        |error: &dyn std::fmt::Display| refuse(DOCUMENT, &format!("is not a valid handover: {error}"));
    let mut checkpoint = Checkpoint::parse(note).map_err(|error| invalid(&error))?;

    // Every later receipt carries this note, so drop the signatures that prove nothing.
    let lists = [&outgoing, state.members()];
    checkpoint.lines.retain(|line| lists.iter().any(|list| list.by_cosigning_line(line).is_some()));
    let handover = Handover { members: state.members().encode(), checkpoint };
    handover.verify(&outgoing).map_err(|error| invalid(&error))?;

    changes.notes.push(handover.checkpoint.to_note());
    Ok(Effects::of(&(), changes))
}

fn changes(state: &LedgerState) -> Changes {
    state.get::<Changes>(&()).cloned().unwrap_or_default()
}

/// Whether a node is invited, and neither admitted nor cancelled.
fn is_open(state: &LedgerState, node_id: NodeId) -> bool {
    let lists = [state.members(), state.upcoming_members()];
    state.get::<Node>(&node_id).is_some_and(|node| !node.removed)
        && lists.iter().all(|list| list.by_node_id(node_id).is_none())
}

/// The tree size after the current record. Apply moves an epoch's start to the end of the batch.
const fn earliest_start(state: &LedgerState) -> TreeSize {
    TreeSize(state.head().size.0 + 1)
}

/// The member list with an invited node, or why it cannot be a member.
fn with_node(state: &LedgerState, invitation: &Invitation) -> Result<MemberList, String> {
    let node = invitation.node();
    let members = state.upcoming_members();
    let replaced = members.by_number(node.number);
    if replaced.map(|member| member.node_id) != invitation.replaces() {
        return Err("must replace its bureau's member, if and only if it has one".to_owned());
    }
    if replaced.is_some_and(|member| member.code != node.code) {
        return Err("must have the code of the member that it replaces".to_owned());
    }

    let keeps_key = replaced.is_some_and(|member| member.admission_key == node.admission_key);
    if !keeps_key && state.get::<AdmissionKey>(&node.admission_key).is_some() {
        return Err("has an admission key that was used before: create new keys".to_owned());
    }

    let members = members.changed(invitation.replaces(), Some(node.member()), earliest_start(state));
    check_room(&members, state.head().rules)?;
    members.validate().map_err(|error| format!("gives an invalid member list: {error}"))?;
    Ok(members)
}

/// Refuses a list that is longer than the rules in force allow, even if this build can read it.
fn check_room(members: &MemberList, rules: RulesVersion) -> Result<(), String> {
    let most = rules.members_max();
    if members.members.len() <= most {
        return Ok(());
    }

    let remedy = if most < RulesVersion::NEWEST.members_max() {
        "run `muniment cluster upgrade` first"
    } else {
        "let the bureau take part without a member"
    };
    Err(format!("finds no room: rules version {} allows {most} members; {remedy}", rules.0))
}

/// Registers a node's bureau unless it is known, and gives it the node's identifiers.
fn registered(state: &LedgerState, node: &NodeEntry) -> Result<Effects, Rejection> {
    let owners: Vec<BureauNumber> =
        node.identifiers().filter_map(|name| Some(state.get::<BureauCode>(&name)?.0)).collect();
    let is_known = state.get::<Bureau>(&node.number).is_some();
    if owners.iter().any(|owner| *owner != node.number) {
        return Err(refuse(DOCUMENT, "has the code or the official code of another bureau"));
    }
    if is_known && owners.is_empty() {
        return Err(refuse(DOCUMENT, "gives out a bureau number that is taken: create the invitation again"));
    }

    let mut effects = Effects::none();
    if !is_known {
        effects.put(&node.number, Bureau::of_node(node));
    }
    for name in node.identifiers() {
        effects.put(&name, BureauCode(node.number));
    }
    Ok(effects)
}

fn begin_change(
    state: &LedgerState,
    mut changes: Changes,
    members: MemberList,
    field: &str,
) -> Result<Effects, Rejection> {
    if changes.is_under_way() {
        return Err(refuse(
            field,
            "must wait until the previous change is complete: see `muniment member list`",
        ));
    }

    changes.ended.push(state.members().to_string());
    Ok(Effects { members: Some(members), ..Effects::of(&(), changes) })
}
