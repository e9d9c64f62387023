//! Proposed membership changes that still lack approvals.

use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_core::invitation::{Invitation, MembershipDocument};
use muniment_core::v1::record::Body;
use muniment_proto::admin::v1::ListMembersResponse;
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::v1::Proposal;
use serde_json::{Value, json};

pub(super) struct Pending {
    /// The node that would join or leave.
    pub(super) node_id: u64,
    /// The invitation; `None` for a removal or a cancellation.
    pub(super) invitation: Option<Invitation>,
    leaf: u64,
    approvals: usize,
    needed: u32,
}

impl Pending {
    /// The changes that had not taken effect when `listed` was made, and still can. Needs no quorum.
    pub(super) async fn read(client: &Client, listed: &ListMembersResponse) -> anyhow::Result<Vec<Self>> {
        let freshness = Freshness::StaleOk { max_lag: None };
        let known = client.proposals(freshness).await?;
        let size = listed.header.as_ref().map_or(0, |header| header.tree_size);
        let is_open = |proposal: &Proposal| proposal.adopted_leaf_index.is_none_or(|leaf| leaf >= size);
        if !known.proposals.iter().any(is_open) {
            return Ok(Vec::new());
        }
        let (mut pending, mut taken) = (Vec::new(), Vec::new());
        for proposal in &known.proposals {
            let Some(leaf) = proposal.approvals.first().map(|first| first.leaf_index) else { continue };
            let record = client.get(RecordName::Leaf(LeafIndex(leaf)), freshness).await?.record;
            let Some((node_id, invitation)) = record.and_then(|it| change(&it.body?)) else { continue };
            if is_open(proposal) {
                let (approvals, needed) = (proposal.approvals.len(), known.needed);
                pending.push(Self { node_id, invitation, leaf, approvals, needed });
            } else {
                taken.push(node_id);
            }
        }
        let is_listed = |id: u64| {
            listed.nodes.iter().filter_map(|node| node.member.as_ref()).any(|member| member.node_id == id)
        };
        pending.retain(|it| match &it.invitation {
            Some(invitation) => {
                let is_free = !is_listed(it.node_id) && !taken.contains(&it.node_id);
                is_free && invitation.replaces().is_none_or(|old| is_listed(old.0))
            }
            None => is_listed(it.node_id),
        });
        Ok(pending)
    }

    /// What the change waits for.
    pub(super) fn waits_for(&self) -> String {
        let Self { leaf, approvals, needed, .. } = self;
        format!("its {} has {approvals} of {needed} approvals: see proposal {leaf}", self.name())
    }

    pub(super) fn to_json(&self) -> Value {
        json!({"leaf": self.leaf, "change": self.name(), "approvals": self.approvals, "needed": self.needed})
    }

    const fn name(&self) -> &'static str {
        if self.invitation.is_some() { "invitation" } else { "removal" }
    }
}

/// The node that a body invites or removes, and the invitation if it is one.
fn change(body: &Body) -> Option<(u64, Option<Invitation>)> {
    match (body, MembershipDocument::of(body)) {
        (Body::MemberRemoved(removed), _) => Some((removed.node_id, None)),
        (_, Some(MembershipDocument::Invitation(text))) => {
            let invitation = Invitation::decode(text).ok()?;
            Some((invitation.node().node_id.0, Some(invitation)))
        }
        _ => None,
    }
}
