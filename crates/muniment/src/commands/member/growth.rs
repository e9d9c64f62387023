//! An administrator's consent to the first member list that earlier releases cannot read.

use std::collections::BTreeSet;

use clap::Args;
use muniment_client::Client;
use muniment_core::invitation::{Invitation, MembershipDocument};
use muniment_core::members::SHORT_LIST_MAX;
use muniment_core::roster::Roster;
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, RulesVersion};
use muniment_io::UsageError;
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;

/// The option of the commands that vote for an invitation.
#[derive(Debug, Args)]
pub(crate) struct Growth {
    /// Agree that the ledger may grow beyond 16 members. Every client and verifier then needs release 0.5.0 or
    /// later, permanently.
    #[arg(long = "over-16")]
    is_agreed: bool,
}

impl Growth {
    /// Refuses a vote for an invitation that could, with the open and the proposed ones, make the ledger's first
    /// long member list.
    pub(in crate::commands) async fn check(&self, client: &Client, body: &Body) -> anyhow::Result<()> {
        let Some(invitation) = addition_in(body).filter(|_| !self.is_agreed) else { return Ok(()) };
        let roster = client.roster().await?;
        if roster.has_long_list() {
            return Ok(());
        }

        let Some(mut codes) = proposed_codes(client, &roster).await? else { return Ok(()) };
        codes.extend(roster.members().members.iter().map(|member| member.code.clone()));
        codes.extend(roster.open_additions().map(|open| open.node().code.clone()));
        codes.insert(invitation.node().code.clone());

        if codes.len() <= SHORT_LIST_MAX || !allows_long_lists(client).await? {
            return Ok(());
        }
        Err(UsageError(format!(
            "nothing was submitted: with the invited and the proposed bureaus, the ledger would have {} members: see \
             `muniment member list`. Clients and verifiers before release 0.5.0 stop at more than {SHORT_LIST_MAX}, \
             and shrinking again does not undo that. Upgrade every one of them first, in all bureaus, and then add \
             --over-16",
            codes.len()
        ))
        .into())
    }
}

/// The invitation in a body, unless it is a replacement.
fn addition_in(body: &Body) -> Option<Invitation> {
    let MembershipDocument::Invitation(text) = MembershipDocument::of(body)? else { return None };
    Invitation::decode(text).ok().filter(|invitation| invitation.replaces().is_none())
}

/// The bureaus whose invitations wait for a majority. `None` if there are too few proposals to matter.
async fn proposed_codes(client: &Client, roster: &Roster) -> anyhow::Result<Option<BTreeSet<String>>> {
    let mut pending = client.proposals(Freshness::Linearizable).await?.proposals;
    pending.retain(|proposal| proposal.adopted_leaf_index.is_none());

    let others_max = roster.members().members.len() + roster.open_additions().count() + pending.len();
    if others_max < SHORT_LIST_MAX {
        return Ok(None);
    }

    let mut codes = BTreeSet::new();
    for first in pending.iter().filter_map(|proposal| proposal.approvals.first()) {
        let found =
            client.get(RecordName::Leaf(LeafIndex(first.leaf_index)), Freshness::Linearizable).await?;
        let invitation = found.record.and_then(|record| addition_in(&record.body?));
        let usable = invitation.filter(|invitation| roster.node(invitation.node().node_id).is_none());
        codes.extend(usable.map(|invitation| invitation.node().code.clone()));
    }
    Ok(Some(codes))
}

/// Whether the rules in force allow a long list. If not, they refuse it themselves.
async fn allows_long_lists(client: &Client) -> anyhow::Result<bool> {
    let rules = client.parties(Freshness::Linearizable).await?.rules;
    Ok(rules >= u32::from(RulesVersion::LONG_LISTS.0))
}
