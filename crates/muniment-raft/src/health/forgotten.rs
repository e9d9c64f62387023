//! What a node does whose disk has forgotten what it promised: the last seconds of its Raft log, all since a backup, or everything.
//!
//! To shut such a member out for good is safe, and costs the ledger a member for a disk that lost one write. To let it go on with what is left is not: it may vote
//! a second time in a Raft term, or elect somebody who lacks an entry that it had helped to commit.
//!
//! All others together know enough. Whoever it voted for has a vote of that term or a later one, and whoever it acknowledged an entry to had that entry. So it waits
//! until each of them has answered and lacks nothing itself, and writes down that it waits: after another start there may be nobody who tells it. Then it begins a Raft term after all that they know, as after a loss of the log that it noticed
//! (`log/kept_vote.rs`), and gets from the leader what it lacks.

use std::sync::Arc;
use std::time::Duration;

use openraft::AsyncRuntime as _;
use openraft::raft::VoteRequest;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::log::kept_vote::{KeptVote, Lacks};
use crate::shared::abstention::Abstention;
use crate::shared::core::Core;

/// Between two looks at whether the node recovers again.
const LOOK_AGAIN: Duration = Duration::from_secs(2);
/// When another data directory helps. An older copy lacks promises, too, and may lack some that this one has.
const PUT_BACK: &str = "if the data directory that this member last ran with still exists, stop the member and restore it; \
     never use an older copy or another member's directory";

/// The node runs when a leader has confirmed everything that its log held or had lost, and all of it is applied. One that forgot something recovers again.
pub(crate) async fn recovery_end<R: Environment>(core: Arc<Core<R>>) {
    let may_lack_intents = core.tail.may_lack_intents();
    loop {
        let lacked_entries = core.tail.lacks_entries();
        let Ok(metrics) = core.raft.wait_for_recovery(None).await else { return };
        if let Some(committed) = metrics.last_applied {
            core.published.wait_applied(muniment_core::LogIndex(committed.index)).await;
        }
        // A log that is being refilled is confirmed piece by piece. If no peer remembers this node's latest
        // signature, all peers have restarted since, so an entry of the current term follows all that it signed.
        let is_current = !may_lack_intents
            || metrics.last_applied.is_some_and(|applied| applied.leader_id.term == metrics.current_term);
        if core.lifecycle.is_recovering() && !lacked_entries && is_current {
            // After a loss of the log what was signed is held against the tree when that has grown to it.
            if core.tail.loss().is_none() {
                core.insist_on_signed_size();
            }
            core.lifecycle.run();
        }
        R::Runtime::sleep(if core.lifecycle.is_recovering() { core.timings.heartbeat } else { LOOK_AGAIN })
            .await;
    }
}

impl<R: Environment> Core<R> {
    /// Ends this node's part in Raft until it has what it promised: it reads and tells, and neither votes nor signs.
    pub(crate) fn forget(&self, what: String) {
        let is_new = self.confirmation.lock().forgotten.replace(what).is_none();
        if is_new {
            self.lifecycle.roll_back(self.awaits());
            self.abstain(Abstention::Unconfirmed, true);
        }
    }

    /// Takes part in Raft again if all other members are there and have what they promised themselves. Until then it is kept that this node may not.
    pub(crate) async fn remember(&self) {
        let (forgotten, are_whole, vote_term) = {
            let heard = self.confirmation.lock();
            (heard.forgotten.clone(), heard.are_whole(&self.membership.now()), heard.vote_term)
        };
        // It may have led before it was told.
        self.hand_over().await;
        // Else it is the ledger that has less than was signed.
        let Some(forgotten) = forgotten else { return };
        if !are_whole {
            self.lifecycle.tell_rolled_back(self.awaits());
            let is_kept =
                |vote| self.tail.loss().is_some_and(|loss| loss.lacks_votes() && loss.begins_with(&vote));
            if self.tail.vote().is_some_and(is_kept) {
                return;
            }
        }
        let own_term = self.tail.vote().map_or(0, |vote| vote.leader_id.term);
        // A loss that is known is no reason to stay in its term: something was promised since.
        let lacks = if are_whole { Lacks::Entries } else { Lacks::Votes };
        let KeptVote { vote, loss } = KeptVote::after_term(own_term.max(vote_term), lacks);
        loss.into_iter().for_each(|loss| self.tail.begin_loss(loss));
        // Raft takes the new term from whoever asks for a vote in it; nobody does.
        let last_log_id =
            self.tail.last().max(self.current.snapshot().and_then(|point| point.meta.last_log_id));
        let request = VoteRequest { vote, last_log_id, leadership_transfer: true };
        let is_granted = self.raft.vote(request).await.is_ok_and(|answer| answer.vote_granted);
        if !is_granted || !are_whole {
            // Not granted where a message that came before has changed vote or log, or the node is over.
            return;
        }
        self.confirmation.lock().forgotten = None;
        self.lifecycle.alarm(
            AlarmCode::Rejoining,
            format!("{forgotten}; all other members have responded, and this node is fetching what it lacks"),
        );
        self.lifecycle.come_back();
    }

    /// Why this node takes no part, and for whom it waits.
    fn awaits(&self) -> String {
        let heard = self.confirmation.lock();
        let voters = self.membership.now().other_voters();
        let silent = voters.iter().filter(|peer| !heard.from.contains_key(peer));
        let silent: Vec<String> = silent.map(|peer| format!("node {peer} has not responded")).collect();
        let lacking = heard.from.iter().filter(|(peer, is_whole)| voters.contains(peer) && !**is_whole);
        let lacking =
            lacking.map(|(peer, _)| format!("node {peer} has not yet confirmed its own durable state"));
        let awaited: Vec<String> = silent.into_iter().chain(lacking).collect();
        let awaited = if awaited.is_empty() { "all have responded".to_owned() } else { awaited.join(", ") };
        format!(
            "{}; it neither votes nor signs until all other members confirm their durable state: {awaited}. \
             Start those members and leave this one running: it rejoins automatically, even from an empty \
             disk. Only if one of them stays down: {PUT_BACK}",
            heard.forgotten.clone().unwrap_or_default(),
        )
    }

    /// After recovery the tree reaches the largest size ever signed, or entries were lost that the whole ledger had: they were on this disk before the intent.
    fn insist_on_signed_size(&self) {
        let Some(intent) = self.tail.last_intent() else { return };
        let size = self.published.view().size;
        if size < intent.size {
            self.lifecycle.roll_back(format!(
                "this node signed a tree of {} leaves, but its log and its leader have only {size}; it \
                 neither votes nor signs, and will not rejoin automatically. Keep all data directories and \
                 notify the other bureaus; {PUT_BACK}",
                intent.size
            ));
            self.abstain(Abstention::Unconfirmed, true);
        }
    }
}
