//! Rejoining after a disk lost durable state: the last seconds of its Raft log, all since a backup, or all.
//!
//! Excluding such a member permanently is safe, but costs the ledger a member for one lost write. Letting it
//! continue with what is left is unsafe: it may vote twice in a Raft term, or elect a leader that lacks an
//! entry which it helped to commit.
//!
//! All other members together know enough. Any member it voted for has a vote of that Raft term or a later
//! one, and any member it acknowledged an entry to had that entry. So it waits until each has responded and
//! reports its own state intact. It records on disk that it is waiting, because after another restart no peer
//! may be up to report the loss. Then it starts a Raft term later than any they know, as after a lost log
//! (`log/vote_file.rs`), and gets what it lacks from the leader.

use std::sync::Arc;
use std::time::Duration;

use openraft::AsyncRuntime as _;
use openraft::raft::VoteRequest;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::log::type_config::RaftVote;
use crate::log::vote_file::{Lacks, VoteFile};
use crate::shared::core::Core;
use crate::shared::voting::Abstention;

/// The interval between checks for whether the node is recovering again.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// When another data directory helps. An older copy also lacks durable state, perhaps some that this one has.
const RESTORE_ADVICE: &str = "if the data directory that this member last ran with still exists, stop the member and restore it; \
     never use an older copy or another member's directory";
/// A new node ID has made no promises, so its node waits for no particular member.
const REPLACE_ADVICE: &str = "stop this member, and have another bureau run `muniment member replace` with its keys/join-request: \
     the replacement needs only a signing quorum";

/// Moves the node to `Running` once a leader has confirmed everything that its log held or had lost, and all
/// of it is applied. A node that rejoins after a rollback goes through this again.
pub(crate) async fn finish_recovery<R: Environment>(core: Arc<Core<R>>) {
    let may_lack_intents = core.tail.may_lack_intents();
    loop {
        let lacked_entries = core.tail.lacks_entries();
        let Ok(metrics) = core.raft.wait_for_recovery(None).await else { return };
        if let Some(committed) = metrics.last_applied {
            core.published.wait_applied(muniment_core::LogIndex(committed.index)).await;
        }

        // A log being refilled is confirmed piece by piece. If no peer remembers this node's last signature,
        // all have restarted since, so an entry of the current Raft term follows all that it signed.
        let is_current = !may_lack_intents
            || metrics.last_applied.is_some_and(|applied| applied.leader_id.term == metrics.current_term);
        if core.lifecycle.is_recovering() && !lacked_entries && is_current {
            // After a lost log, the signed root is instead compared once the tree has grown to its size.
            if core.tail.loss().is_none() {
                check_signed_size(&core);
            }
            core.lifecycle.run();
        }

        R::Runtime::sleep(if core.lifecycle.is_recovering() {
            core.timings.heartbeat
        } else {
            POLL_INTERVAL
        })
        .await;
    }
}

/// Removes this node from Raft until it has its durable state again. It serves reads and responds to
/// peers, but neither votes nor signs.
pub(crate) fn note_lost_state<R: Environment>(core: &Core<R>, what: String) {
    let is_new = core.voting.rollback_check.lock().lost_state.replace(what).is_none();
    if is_new {
        core.lifecycle.roll_back(rollback_reason(core));
        core.voting.abstain(Abstention::Unconfirmed, true);
    }
}

/// Rejoins Raft once all other members report intact durable state. Until then, records the wait on disk.
pub(crate) async fn try_rejoin<R: Environment>(core: &Core<R>) {
    let (lost_state, are_intact, vote_term) = {
        let responses = core.voting.rollback_check.lock();
        (responses.lost_state.clone(), responses.are_intact(&core.membership.now()), responses.vote_term)
    };

    // The node may have become leader before it learned of the loss.
    core.transfer_leadership().await;
    // If no peer reported a loss, the whole ledger has less than this node signed, so it cannot rejoin.
    let Some(lost_state) = lost_state else { return };

    if !are_intact {
        core.lifecycle.update_rollback_reason(rollback_reason(core));
        let is_recorded =
            |vote| core.tail.loss().is_some_and(|loss| loss.lacks_votes() && loss.begins_with(&vote));
        if core.tail.vote().is_some_and(is_recorded) {
            return;
        }
    }

    let own_term = core.tail.vote().map_or(0, |vote| vote.leader_id.term);
    // Start a new Raft term even if a loss is already recorded: durable state has been added since.
    let lacks = if are_intact { Lacks::Entries } else { Lacks::Votes };
    let VoteFile { vote, loss } = VoteFile::after_term(own_term.max(vote_term), lacks);
    loss.into_iter().for_each(|loss| core.tail.begin_loss(loss));

    let is_granted = adopt_vote(core, vote).await;
    if !is_granted || !are_intact {
        // The vote is refused if an earlier message changed the vote or the log, or the node has stopped.
        return;
    }

    core.voting.rollback_check.lock().lost_state = None;
    core.lifecycle.alarm(
        AlarmCode::Rejoining,
        format!("{lost_state}; all other members have responded, and this node is fetching what it lacks"),
    );
    core.lifecycle.rejoin();
}

/// Stores a vote for nobody, so that this node elects no leader in that Raft term, and follows none of an
/// earlier one. Returns whether the vote is durable.
pub(crate) async fn adopt_vote<R: Environment>(core: &Core<R>, vote: RaftVote) -> bool {
    // openraft adopts the Raft term of a vote request, so send it one for a nonexistent candidate. As a
    // transfer, it overrides the lease of the leader that this node follows.
    let last_log_id = core.last_log_id();
    let request = VoteRequest { vote, last_log_id, leadership_transfer_from: core.tail.vote() };

    core.raft.vote(request).await.is_ok_and(|response| response.vote_granted)
}

/// A message that says why this node takes no part in Raft, and which members it waits for.
fn rollback_reason<R: Environment>(core: &Core<R>) -> String {
    let responses = core.voting.rollback_check.lock();
    let voters = core.membership.now().other_voters();
    let silent = voters.iter().filter(|peer| !responses.from.contains_key(peer));
    let silent: Vec<String> = silent.map(|peer| format!("node {peer} has not responded")).collect();

    let lacking = responses.from.iter().filter(|(peer, is_intact)| voters.contains(peer) && !**is_intact);
    let lacking = lacking.map(|(peer, _)| format!("node {peer} has not yet confirmed its own durable state"));

    let awaited: Vec<String> = silent.into_iter().chain(lacking).collect();
    let awaited = if awaited.is_empty() { "all have responded".to_owned() } else { awaited.join(", ") };
    format!(
        "{}; it neither votes nor signs until all other members confirm their durable state: {awaited}. \
         Start those members and leave this one running: it rejoins automatically, even from an empty \
         disk. Only if one of them stays down: {RESTORE_ADVICE}. Otherwise {REPLACE_ADVICE}",
        responses.lost_state.clone().unwrap_or_default(),
    )
}

/// Checks that the tree after recovery reaches the largest size ever signed. If not, the whole ledger has
/// lost entries, since they were on this disk before the intent.
fn check_signed_size<R: Environment>(core: &Core<R>) {
    let Some(intent) = core.tail.last_intent() else { return };
    let size = core.published.view().size;
    if size < intent.size {
        core.lifecycle.roll_back(format!(
            "this node signed a tree of {} leaves, but its log and its leader have only {size}; it \
             neither votes nor signs, and will not rejoin automatically. Keep all data directories and \
             notify the other bureaus; {RESTORE_ADVICE}",
            intent.size
        ));
        core.voting.abstain(Abstention::Unconfirmed, true);
    }
}
