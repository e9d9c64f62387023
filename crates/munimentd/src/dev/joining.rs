//! The seventeenth member of a development ledger. It cannot be a founder, so a majority invites it.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use muniment_core::invitation::{Invitation, JoinRequest, MembershipDocument};
use muniment_core::roster::Roster;
use muniment_core::{BureauNumber, NodeId};
use muniment_raft::{Handle, SystemEnvironment};
use muniment_state_machine::state::entities::Node;

use super::bureau::Bureau;
use super::submit::approve;
use crate::founding::JOIN_REQUEST;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const JOIN_TIMEOUT: Duration = Duration::from_mins(5);

pub(super) fn invitation_file(bureau: &Bureau) -> PathBuf {
    bureau.dir.join("invitation")
}

/// Adds the bureau's invitation to the founders' roster, and writes that as its invitation file.
pub(super) fn write_invitation(bureau: &Bureau, roster: &mut Roster) -> anyhow::Result<()> {
    let request = bureau.dir.join("keys").join(JOIN_REQUEST);
    let request = fs::read(&request).with_context(|| format!("cannot read {}", request.display()))?;

    let number = u32::try_from(roster.nodes().count() + 1)?;
    let node_id = NodeId(number.into());
    roster.invite(Invitation::new(JoinRequest::decode(&request)?, BureauNumber(number), node_id, None))?;

    let file = invitation_file(bureau);
    fs::write(&file, roster.encode()).with_context(|| format!("cannot write {}", file.display()))
}

/// Has the founders approve the invitation of a running node, and waits until that is a member.
pub(super) async fn join(
    founders: &[&Handle<SystemEnvironment>],
    joining: &Handle<SystemEnvironment>,
) -> anyhow::Result<()> {
    let node_id = joining.node_id();
    let invitation = joining.roster().invitation(node_id).context("it has no invitation")?.to_string();

    let mut refusal = None;
    for founder in founders {
        let view = founder.read_index().await?;
        if view.state.get::<Node>(&node_id).is_some() {
            break;
        }

        // A start that was interrupted may have left this approval, and the rules refuse a second.
        let body = MembershipDocument::Invitation(invitation.as_bytes()).to_body();
        refusal = approve(founder, body).await.err().or(refusal);
    }

    let has_joined = async {
        while joining.roster().completed() == 0 {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    let joined = tokio::time::timeout(JOIN_TIMEOUT, has_joined).await;
    joined.map_err(|_| refusal.unwrap_or_else(|| anyhow!("the leader has not admitted it")))
}
