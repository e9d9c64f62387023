//! Keeps the vote of a member that may have lost an acknowledgement from deciding an election.
//!
//! A leader that has not responded to the rollback check may still count that acknowledgement. It can then commit
//! the entry with members whose responses lacked it, so those responses prove too little. The member's vote counts
//! only once it is *seconded*: each majority with that member has another one, which has cast the same vote and has
//! no newer log than the candidate. That one acknowledges nothing more to the earlier leader.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use muniment_core::NodeId;
use openraft::AsyncRuntime;

use crate::environment::Environment;
use crate::health::rollback_check;
use crate::options::Timings;
use crate::peers::durable_state::RollbackCheck;
use crate::peers::membership::Membership;
use crate::peers::transport::Transport;
use crate::peers::vote_gate::{Ballot, VoteGate};

/// How often a member is asked for its vote in each heartbeat interval.
const POLLS_PER_HEARTBEAT: u32 = 4;

pub(crate) struct Seconding {
    pub(crate) check: Arc<RollbackCheck>,
    pub(crate) membership: Arc<Membership>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) timings: Timings,
}

impl Seconding {
    pub(crate) fn into_gate<R: Environment>(self) -> VoteGate {
        let seconding = Arc::new(self);

        Arc::new(move |ballot| {
            let seconding = Arc::clone(&seconding);
            Box::pin(async move { seconding.may_count::<R>(ballot).await })
        })
    }

    async fn may_count<R: Environment>(&self, ballot: Ballot) -> bool {
        let members = self.membership.now();
        let covers_all_logs = self.check.lock().are_all_covered_by(ballot.last, &members);
        if covers_all_logs || self.check.is_log_trusted() {
            return true;
        }

        let others = members.other_voters().into_iter();
        let mut pending: FuturesUnordered<_> =
            others.map(|peer| self.seconded_by::<R>(peer, ballot)).collect();
        let mut seconders = BTreeSet::new();

        let is_seconded = async {
            while let Some(peer) = pending.next().await {
                seconders.insert(peer);
                if members.meets_own_majorities(|node| seconders.contains(&node)) {
                    return true;
                }
            }
            false
        };
        R::Runtime::timeout(self.timings.election_max, is_seconded).await.unwrap_or(false)
    }

    /// Returns `peer` as soon as it has cast the same vote.
    async fn seconded_by<R: Environment>(&self, peer: NodeId, ballot: Ballot) -> NodeId {
        loop {
            if let Some(response) = rollback_check::ask::<R>(&*self.transport, &self.timings, peer).await {
                let is_same_vote = response.vote.is_some_and(|vote| vote.leader_id == ballot.vote.leader_id);

                // A member can adopt another's vote without having compared the logs.
                if is_same_vote && response.last <= ballot.last {
                    return peer;
                }
            }

            R::Runtime::sleep(self.timings.heartbeat / POLLS_PER_HEARTBEAT).await;
        }
    }
}
