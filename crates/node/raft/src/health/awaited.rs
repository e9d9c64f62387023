//! Tells operators which members a starting node waits for, and how to end the wait.

use muniment_core::NodeId;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::shared::core::Core;

const REASON_AND_REMEDY: &str = "only they can show that this member's disk was not rolled back, which could fork the \
    ledger. Start them. If they stay down, and this disk was certainly not restored or copied since the member last \
    ran, run `munimentd confirm-disk`";

/// A message with the members that a starting node waits for, unless it waits for no particular one.
pub(crate) fn message<R: Environment>(core: &Core<R>) -> Option<String> {
    let check = &core.voting.rollback_check;
    let has_other_reason =
        core.lifecycle.is_rolled_back() || core.tail.lacks_entries() || core.tail.is_empty();
    if check.is_log_trusted() || has_other_reason {
        return None;
    }

    let members = core.membership.now();
    let last = core.last_log_id();
    // A node that follows a leader soon has the newer entries.
    let is_stuck = core.quorum_lost().is_some();
    let responses = check.lock();
    let mut silent = members.other_voters();
    let mut ahead = silent.clone();
    silent.retain(|peer| !responses.from.contains_key(peer));
    ahead.retain(|peer| responses.has_newer_log(*peer, last));

    let has_enough_responses = responses.meet_own_majorities(&members);
    if has_enough_responses && is_stuck && !ahead.is_empty() {
        return Some(format!("waiting for the newer log of {}: {REASON_AND_REMEDY}", nodes(&ahead)));
    }

    // Without a leader, this node's vote may lack a seconder.
    let needs_responses = !has_enough_responses || is_stuck && !responses.are_complete(&members);
    needs_responses.then(|| format!("waiting for a response from {}: {REASON_AND_REMEDY}", nodes(&silent)))
}

/// Raises the alarm once the wait has kept writes from a majority for long, and withdraws it when the wait is
/// over. Returns whether it is raised.
pub(crate) fn update_alarm<R: Environment>(core: &Core<R>, is_raised: bool) -> bool {
    let Some(text) = message(core) else {
        if is_raised {
            core.lifecycle.withdraw_alarms(AlarmCode::AwaitingMembers);
        }
        return false;
    };

    let is_due = !is_raised && core.quorum_lost().is_some();
    if is_due {
        core.lifecycle.alarm(AlarmCode::AwaitingMembers, text);
    }
    is_raised || is_due
}

fn nodes(nodes: &[NodeId]) -> String {
    let names: Vec<String> = nodes.iter().map(|node| format!("node {node}")).collect();
    names.join(", ")
}
