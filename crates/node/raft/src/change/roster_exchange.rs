//! Keeps this node's roster current and durable, and stops a node that has been removed.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use muniment_core::NodeId;
use muniment_core::reader::Reader;
use muniment_core::roster::{Roster, Standing};
use muniment_state_machine::state::entities::Node;
use muniment_storage::SideFile;
use openraft::AsyncRuntime;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::log::codec::CodecError;
use crate::peers::peer_messages::Kind;
use crate::peers::transport::Lane;
use crate::shared::core::Core;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// How far a roster reaches: its latest epoch, and the latest whose change is complete.
type Reach = (u64, u64);

fn reach(roster: &Roster) -> Reach {
    (roster.epoch(), roster.completed())
}

/// Requests the other nodes' rosters whenever this node's may be out of date. A node that follows a leader
/// learns of changes from the log, and sends no requests.
pub(crate) async fn fetch<R: Environment>(core: Arc<Core<R>>) {
    while !core.lifecycle.has_stopped() {
        let may_be_behind = core.membership.take_behind()
            || !core.lifecycle.is_running()
            || core.membership.now().is_changing()
            || core.router.leader().is_none()
            || core.quorum_lost().is_some();
        if may_be_behind {
            // Use a task for each request, so that a node that is down delays nothing.
            for peer in core.membership.others() {
                core.spawn("roster request", request_roster(Arc::clone(&core), peer));
            }
        }

        R::Runtime::sleep(POLL_INTERVAL).await;
    }
}

async fn request_roster<R: Environment>(core: Arc<Core<R>>, peer: NodeId) {
    let (epoch, completed) = reach(&core.membership.now().roster);
    let request = [&Kind::Roster.message()[..], &epoch.to_be_bytes(), &completed.to_be_bytes()].concat();
    let call = core.transport.call(peer, Lane::Bulk, request.into());
    let response = R::Runtime::timeout(core.timings.peer_call * 5, call).await;
    let Some(text) = response.ok().and_then(Result::ok).filter(|text| !text.is_empty()) else { return };

    // All peers send the same news, and a roster of 32 members has a thousand signatures. Verifying each copy would
    // hold up heartbeats. A peer that knows still more says so when it is asked again.
    let has_learned_meanwhile = reach(&core.membership.now().roster) > (epoch, completed);
    if has_learned_meanwhile {
        return core.membership.note_behind();
    }

    if let Err(error) = Roster::decode(&text).and_then(|roster| core.membership.merge(&roster)) {
        let text = format!("refused the roster of node {peer} ({error}); investigate that member");
        core.lifecycle.alarm(AlarmCode::PeerMessageRefused, text);
    }
}

/// Returns this node's roster if it is newer than the requesting node's, and otherwise no bytes.
pub(crate) fn respond<R: Environment>(core: &Core<R>, reader: &mut Reader<'_>) -> Result<Bytes, CodecError> {
    let theirs = (reader.u64()?, reader.u64()?);
    reader.end()?;
    let is_newer = reach(&core.membership.now().roster) > theirs;
    Ok(if is_newer { core.membership.proven().encode().into() } else { Bytes::new() })
}

/// Writes each new roster to `MEMBERS`, and stops the node once it is removed or its invitation is cancelled.
pub(crate) async fn persist<R: Environment>(core: Arc<Core<R>>) {
    // Start from zero, so that a roster from the configuration, or one whose file was lost, is written too.
    let mut stored: Reach = (0, 0);
    while !core.lifecycle.has_stopped() {
        if core.lifecycle.is_running() {
            core.membership.set_current();
        }

        if reach(&core.membership.now().roster) > stored {
            let roster = core.membership.proven();
            let text = roster.encode();
            match core.workers.files.run(move |data| data.store(SideFile::Members, &text)).await {
                Some(Ok(())) => stored = reach(&roster),
                Some(Err(error)) => {
                    return core.lifecycle.fail(format!("cannot persist the roster: {error}"));
                }
                None => return,
            }

            core.membership.note_stored(roster.epoch());
            let nodes: Vec<String> = roster.members().node_ids().map(|node| node.to_string()).collect();
            let is_complete = roster.completed() == roster.epoch();
            tracing::info!(epoch = roster.epoch(), nodes = nodes.join(" "), is_complete, "members changed");
        }

        let roster = &core.membership.now().roster;
        let is_removed = match roster.standing(core.me) {
            Some(Standing::Removed) => true,
            Some(Standing::Invited) => {
                core.published.view().state.get::<Node>(&core.me).is_some_and(|node| node.removed)
            }
            _ => false,
        };

        if is_removed && reach(roster) == stored {
            return core.lifecycle.fail(removal_notice(roster, core.me));
        }

        R::Runtime::sleep(core.timings.heartbeat).await;
    }
}

/// The exit message of a node that was removed or replaced, or whose invitation was cancelled.
#[must_use]
pub fn removal_notice(roster: &Roster, node: NodeId) -> String {
    let last = roster.lists().iter().rposition(|list| list.by_node_id(node).is_some());
    let next = last.and_then(|last| roster.lists().get(last + 1));
    let successor = next.zip(roster.node(node)).and_then(|(next, node)| next.by_number(node.number));

    let what = match (next, successor) {
        (None, _) => "had its invitation cancelled; ask for a new one".to_owned(),
        (Some(next), Some(successor)) => {
            format!(
                "was replaced by node {} at tree size {}; run that node instead",
                successor.node_id, next.from
            )
        }
        (Some(next), None) => format!(
            "was removed from the ledger at tree size {}; to return, its bureau needs new keys and an invitation",
            next.from
        ),
    };

    format!("{}: node {node} {what}", AlarmCode::MemberRemoved)
}
