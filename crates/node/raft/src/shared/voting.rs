//! Whether a node votes, campaigns and follows a leader, and what it remembers in order to decide that.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use muniment_core::RaftTerm;
use openraft::raft::{VoteRequest, VoteResponse};
use parking_lot::Mutex;

use crate::apply::state_machine::RaftOf;
use crate::environment::Environment;
use crate::lifecycle::{Lifecycle, NodeState};
use crate::log::log_tail::LogTail;
use crate::log::type_config::{RaftLogId, TypeConfig};
use crate::peers::durable_state::RollbackCheck;
use crate::peers::leader_contact::LeaderContact;
use crate::peers::membership::Membership;
use crate::peers::vote_gate::{Ballot, VoteGate};

/// Why a node does not campaign. While any reason applies, it also transfers leadership if it has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Abstention {
    /// It has not passed the rollback check, or it lacks entries that it may have helped to commit.
    Unconfirmed,
    /// It applies nothing until its evidence files are repaired.
    Damaged,
    /// It has halted, and accepts no writes.
    Halted,
    /// Its clock is far from the others'.
    Clock,
    /// No other member reaches it, so writes through them would not arrive.
    Unreached,
    /// Its log has an entry that others refuse for its timestamp.
    FutureTimestamp,
    /// Its disk is slow.
    SlowDisk,
}

pub(crate) struct Voting<R: Environment> {
    raft: RaftOf<R>,
    membership: Arc<Membership>,
    lifecycle: Lifecycle,
    tail: LogTail,
    pub(crate) rollback_check: Arc<RollbackCheck>,
    gate: VoteGate,
    pub(crate) contact: Mutex<LeaderContact>,
    /// The Raft term of a leader whose entries this node refuses, because a majority has a different tree. A
    /// later term's leader may have been repaired, so it is trusted until its entries show a different tree.
    refused_term: Mutex<Option<RaftTerm>>,
    abstentions: Mutex<BTreeSet<Abstention>>,
    /// How often leadership was offered to a peer.
    offers: AtomicUsize,
}

impl<R: Environment> Voting<R> {
    /// A node with peers abstains until it has passed the rollback check.
    pub(crate) fn new(
        raft: RaftOf<R>,
        membership: Arc<Membership>,
        lifecycle: Lifecycle,
        tail: LogTail,
        rollback_check: Arc<RollbackCheck>,
        gate: VoteGate,
    ) -> Self {
        let has_peers = !membership.now().other_voters().is_empty();

        Self {
            raft,
            membership,
            lifecycle,
            tail,
            rollback_check,
            gate,
            contact: Mutex::default(),
            refused_term: Mutex::new(None),
            abstentions: Mutex::new(has_peers.then_some(Abstention::Unconfirmed).into_iter().collect()),
            offers: AtomicUsize::new(0),
        }
    }

    /// Whether the node takes part in Raft. One that has halted, or has not passed the rollback check, only
    /// keeps its data and serves reads.
    pub(crate) fn votes(&self) -> bool {
        matches!(self.lifecycle.state(), NodeState::Running | NodeState::Recovering)
            && !self.lifecycle.is_unconfirmed()
    }

    /// Whether this node may vote for another member whose log ends at `last`. After a lost log, the
    /// candidate must certainly have all that this node acknowledged. With two members, each has all that was
    /// ever committed.
    pub(crate) fn may_vote_for(&self, last: Option<RaftLogId>) -> bool {
        self.may_lead(last)
            || self.membership.now().other_voters().len() == 1 && self.rollback_check.reaches_committed(last)
    }

    /// Answers a candidate. `None` if Raft has stopped, or if the vote is granted but may not count.
    pub(crate) async fn vote(
        &self,
        request: VoteRequest<TypeConfig<R::Runtime>>,
    ) -> Option<VoteResponse<TypeConfig<R::Runtime>>> {
        let ballot = Ballot { vote: request.vote, last: request.last_log_id };
        let response = self.raft.vote(request).await.ok()?;

        let is_withheld = response.vote_granted && !(self.gate)(ballot).await;
        (!is_withheld).then_some(response)
    }

    /// Whether this node can be certain that a log ending at `last` has all that was ever committed.
    pub(crate) fn may_lead(&self, last: Option<RaftLogId>) -> bool {
        let check = &self.rollback_check;
        let members = self.membership.now();

        let covers_unnoticed_loss = check.is_log_trusted() || check.covers_own_commits(last, &members);
        let covers_known_loss = !self.tail.lacks_entries() || check.reaches_all(last, &members);
        check.reaches_committed(last) && covers_unnoticed_loss && covers_known_loss
    }

    /// Whether entries from the leader of this Raft term are refused.
    pub(crate) fn refuses_term(&self, raft_term: u64) -> bool {
        *self.refused_term.lock() == Some(RaftTerm(raft_term))
    }

    pub(crate) fn refuse_term(&self, raft_term: RaftTerm) {
        *self.refused_term.lock() = Some(raft_term);
    }

    /// Records whether a reason not to campaign applies. The node campaigns while none does.
    pub(crate) fn abstain(&self, why: Abstention, applies: bool) {
        let mut reasons = self.abstentions.lock();
        let changed = if applies { reasons.insert(why) } else { reasons.remove(&why) };
        if changed {
            // Tell Raft under the lock, so that the last call is always right.
            self.raft.runtime_config().elect(reasons.is_empty());
        }
    }

    /// The index, below `peers`, of the peer that is offered leadership next.
    pub(crate) fn next_offer(&self, peers: usize) -> usize {
        self.offers.fetch_add(1, Ordering::Relaxed) % peers
    }
}
