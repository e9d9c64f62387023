//! Proposed membership changes that still lack approvals.

use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_core::invitation::{Invitation, MembershipDocument};
use muniment_core::v1::record::Body;
use muniment_proto::admin::v1::ListMembersResponse;
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::v1::Proposal;
use serde::Serialize;

use crate::Result;

/// A proposed invitation, removal or cancellation.
#[derive(Serialize)]
pub struct Pending {
    /// The node that would join or leave.
    #[serde(skip)]
    pub node_id: u64,
    /// The invitation; `None` for a removal or a cancellation.
    #[serde(skip)]
    pub invitation: Option<Invitation>,
    change: &'static str,
    leaf: u64,
    approvals: usize,
    needed: u32,
}

impl Pending {
    /// The changes that had not taken effect when `listed` was made, and still can. Needs no quorum.
    pub async fn read(client: &Client, listed: &ListMembersResponse) -> Result<Vec<Self>> {
        let freshness = Freshness::StaleOk { max_lag: None };
        let known = client.proposals(freshness).await?;
        let size = listed.header.as_ref().map_or(0, |header| header.tree_size);
        let is_open = |proposal: &Proposal| proposal.adopted_leaf_index.is_none_or(|leaf| leaf >= size);
        if !known.proposals.iter().any(is_open) {
            return Ok(Vec::new());
        }

        let mut pending = Vec::new();
        let mut taken = Vec::new();
        for proposal in &known.proposals {
            let Some(leaf) = proposal.approvals.first().map(|first| first.leaf_index) else { continue };
            let record = client.get(RecordName::Leaf(LeafIndex(leaf)), freshness).await?.record;
            let Some((node_id, invitation)) = record.and_then(|record| change(&record.body?)) else {
                continue;
            };

            if is_open(proposal) {
                let change = if invitation.is_some() { "invitation" } else { "removal" };
                let approvals = proposal.approvals.len();
                pending.push(Self { node_id, invitation, change, leaf, approvals, needed: known.needed });
            } else {
                taken.push(node_id);
            }
        }

        let is_listed = |id: u64| {
            listed.nodes.iter().filter_map(|node| node.member.as_ref()).any(|member| member.node_id == id)
        };
        pending.retain(|Self { node_id, invitation, .. }| match invitation {
            Some(invitation) => {
                let is_free = !is_listed(*node_id) && !taken.contains(node_id);
                is_free && invitation.replaces().is_none_or(|old| is_listed(old.0))
            }
            None => is_listed(*node_id),
        });
        Ok(pending)
    }

    /// What the change waits for.
    #[must_use]
    pub fn waits_for(&self) -> String {
        let Self { change, leaf, approvals, needed, .. } = self;
        format!("its {change} has {approvals} of {needed} approvals: see proposal {leaf}")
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
