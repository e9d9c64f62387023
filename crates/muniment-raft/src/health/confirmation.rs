//! Before a node takes part in Raft again it asks the others what it ever promised them: a disk that was rolled back or
//! wiped forgets acknowledgements, votes and signatures, and who forgets them can undo what a majority was told (`docs/internals/recovery.md`, "Rollback detection").
//! What follows where something is forgotten is told in `health/forgotten.rs`.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use muniment_core::{NodeId, TreeSize};
use muniment_store::SideFile;
use openraft::AsyncRuntime;
use thiserror::Error;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::log::type_config::RaftVote;
use crate::messages::SealTask;
use crate::peers::peer_messages::Kind;
use crate::peers::promises::{Recollection, Standing};
use crate::peers::transport::Lane;
use crate::shared::abstention::Abstention;
use crate::shared::core::Core;

/// Between two questions to members that have not answered yet, once this node takes part.
const ASK_LATER: Duration = Duration::from_secs(2);
/// Between two looks at whether the others' promises are to be kept on disk.
const KEEP: Duration = Duration::from_secs(10);
/// Members with empty disks can't tell a new ledger from one that all of them have lost.
const HOW_TO_BEGIN: &str = "for a new ledger, one founder runs `munimentd init --first`; if the ledger has had records, mount the \
     members' original volumes, never older copies";

/// Why a ledger was not begun.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("cannot bootstrap the ledger: {0}")]
pub struct InitializeError(pub(crate) String);

/// Asks until every member has answered once. The node takes part when all have, or when so many have that with it they are
/// a majority and the others had their time; a late answer counts all the same. With an empty disk it waits for all: whoever remembers
/// what it promised may be among those that are away, and those that answer may have lost their disks, too.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let begun = core.clock.elapsed();
    // Twice the time after which followers take a silent leader for gone.
    let patience = core.timings.election_max * 2;
    if core.tail.loss().is_some_and(|loss| loss.lacks_votes()) {
        core.forget(
            "this node's disk may lack votes and entries that it acknowledged before it restarted".to_owned(),
        );
    }
    while !core.lifecycle.is_over() {
        core.ask().await;
        if core.lifecycle.is_rolled_back() {
            core.remember().await;
            R::Runtime::sleep(ASK_LATER).await;
            continue;
        }
        let members = core.membership.now();
        let (all, is_majority) = {
            let heard = core.confirmation.lock();
            (heard.are_all(&members), members.is_majority(|node| heard.from.contains_key(&node)))
        };
        let enough = is_majority && !core.has_empty_disk() && !core.limits.waits_for_all;
        if all || enough && core.clock.elapsed().saturating_sub(begun) >= patience {
            core.lifecycle.confirm();
        }
        let last = core.tail.last();
        // After a power cut of all, nobody may remember what a disk has lost in its last moments: then the longest log has the records that were acknowledged.
        let yields =
            core.clock.elapsed().saturating_sub(begun) < 2 * patience && last < core.confirmation.lock().last;
        let campaigns = !core.lifecycle.is_unconfirmed() && core.may_lead(last) && !yields;
        if campaigns {
            core.abstain(Abstention::Unconfirmed, false);
            let is_whole = all && !core.tail.lacks_entries();
            core.confirmation.is_whole.fetch_or(is_whole, Ordering::Relaxed);
            // Until it runs the loss says why this node may have signed more than there is yet.
            if is_whole && core.lifecycle.is_running() {
                core.tail.forget_loss();
                return;
            }
        }
        let pause = R::Runtime::sleep(if campaigns { ASK_LATER } else { core.timings.heartbeat });
        let (seen, pause) = (std::pin::pin!(core.confirmation.seen.notified()), std::pin::pin!(pause));
        futures::future::select(seen, pause).await;
    }
}

/// Keeps what others promised on disk, for the day on which both they and this node are started again.
pub(crate) async fn keep<R: Environment>(core: Arc<Core<R>>) {
    while !core.lifecycle.is_over() {
        R::Runtime::sleep(KEEP).await;
        core.keep_promises().await;
    }
}

impl<R: Environment> Core<R> {
    /// What `from` promised to this node. It is told so in every state: after a power cut all ask each other.
    pub(crate) fn recollect(&self, from: NodeId, version: u8) -> Bytes {
        let mut promise = self.promises.of(from);
        let vote = self.tail.vote();
        // A vote for somebody: that one had asked for it.
        if let Some(vote) = vote.filter(|vote| vote.leader_id.voted_for == from.0) {
            promise.vote_term = promise.vote_term.max(vote.leader_id.term);
        }
        if !self.confirmation.lock().from.contains_key(&from) {
            // Stored until the next wait: who asks can be asked.
            self.confirmation.seen.notify_one();
        }
        let told = Recollection {
            promise,
            last: self.tail.last(),
            committed: self.tail.committed(),
            vote,
            epoch: self.membership.now().roster.epoch(),
            is_whole: self.confirmation.is_whole.load(Ordering::Relaxed) && self.votes(),
        };
        told.encode(version)
    }

    fn has_empty_disk(&self) -> bool {
        self.tail.vote().is_none() && self.tail.last().is_none()
    }

    /// Asks every member that has not answered yet, all at once; where this node lacks what it promised, or begins the ledger, also those that were not sure of themselves. One that
    /// knows more than this node's disk ends its part in Raft.
    async fn ask(&self) {
        let heard = self.confirmation.lock().from.clone();
        // The version of the response that this build reads.
        let question = Bytes::from([Kind::Promised.message(), vec![2]].concat());
        let begins = self.confirmation.begins.load(Ordering::Relaxed);
        let needs_whole = begins || self.lifecycle.is_rolled_back() || self.tail.lacks_entries();
        let has_answered = |peer| heard.get(peer).is_some_and(|is_whole| *is_whole || !needs_whole);
        let voters = self.membership.now().other_voters();
        let missing = voters.iter().filter(|peer| !has_answered(*peer));
        let mut answers: FuturesUnordered<_> = missing
            .map(|peer| {
                let call = self.transport.call(*peer, Lane::Urgent, question.clone());
                async move {
                    let answer = R::Runtime::timeout(self.timings.peer_call, call).await;
                    Some((*peer, Recollection::decode(&answer.ok()?.ok()?).ok()?))
                }
            })
            .collect();
        while let Some(answer) = answers.next().await {
            if let Some((peer, told)) = answer {
                self.hear(peer, &told);
            }
        }
    }

    /// Holds what a member remembers against what this node has now, which is no less than it had when it was started: a
    /// promise made since then is kept, too.
    fn hear(&self, peer: NodeId, told: &Recollection) {
        let (me, members) = (self.membership.own(), self.membership.now());
        // There may be voters that this node does not know of. It asks again when it has that roster.
        if told.epoch > members.roster.epoch() {
            return self.membership.note_behind();
        }
        // This node may have to begin a term after it.
        if !self.believes_term(peer, told.newest_term()) || self.is_of_other_history(peer, told) {
            return;
        }
        let mut standing = self.standing();
        if let Some((body, time_s)) = told.promise.signed_by(&me.cosigning_key)
            && body.size > standing.signed
        {
            if self.tail.loss().is_some() {
                // It was in the log that was lost.
                standing.signed = body.size;
            }
            // Taken over in any case. A worker that is gone belongs to a node that is over.
            drop(self.seals.send(SealTask::SignedBefore(body, time_s)));
        }
        let missing = standing.misses(&told.promise, &me.cosigning_key).filter(|_| !members.is_invited());
        self.confirmation.note(peer, told);
        if let Some(missing) = missing {
            self.forget(format!(
                "node {peer} reports that this node's disk has lost durable state: {missing}"
            ));
        }
    }

    /// Whether a member followed another leader in this node's Raft term: a majority elected two, because one of it had forgotten its first vote, and two histories go
    /// on from there. Its answer does not count. Where most members are of the other history this node keeps its own one, and takes no part.
    fn is_of_other_history(&self, peer: NodeId, told: &Recollection) -> bool {
        let is_rival = |(own, other): &(RaftVote, RaftVote)| {
            own.committed && other.committed && own.leader_id.term == other.leader_id.term && own != other
        };
        let Some((own, other)) = self.tail.vote().zip(told.vote).filter(is_rival) else { return false };
        let what = format!(
            "in Raft term {} node {peer} followed node {}, but this node followed node {}: a member lost its \
             vote in a disk rollback, and acknowledged records are missing from the ledger",
            own.leader_id.term, other.leader_id.voted_for, own.leader_id.voted_for
        );
        let others = {
            let mut heard = self.confirmation.lock();
            if !heard.rivals.insert(peer) {
                return true;
            }
            heard.rivals.len()
        };
        if 2 * others > self.membership.peers().len() + 1 {
            self.lifecycle.halt(AlarmCode::ConflictingLeaders, what);
        } else {
            self.lifecycle.alarm(AlarmCode::ConflictingLeaders, what);
        }
        true
    }

    /// Before a ledger begins: waits until every founder has said that it holds no log. A majority does not do: its disks may be new
    /// ones, and the ledger that they lost would begin again, with other records under the same name. Each must have reached all others, too:
    /// afterwards a wrong address in the founding file is there for ever.
    pub(crate) async fn insist_on_beginning(&self) -> Result<(), InitializeError> {
        self.confirmation.begins.store(true, Ordering::Relaxed);
        // Earlier answers may be days old.
        self.confirmation.lock().from.clear();
        loop {
            self.ask().await;
            if let Some(reason) = self.lifecycle.reason().filter(|_| self.lifecycle.is_rolled_back()) {
                return Err(InitializeError(reason));
            }
            let (have_met, last) = {
                let heard = self.confirmation.lock();
                (heard.are_whole(&self.membership.now()), heard.last)
            };
            if let Some(last) = last {
                let what = "it is already bootstrapped: a member's log ends at log index";
                return Err(InitializeError(format!("{what} {}", last.index)));
            }
            if have_met {
                return Ok(());
            }
            if self.lifecycle.is_over() {
                return Err(InitializeError("this node has stopped".to_owned()));
            }
            R::Runtime::sleep(self.timings.heartbeat).await;
        }
    }

    /// That the ledger has not begun, as far as anybody has told, and what it waits for.
    pub(crate) fn unbegun(&self) -> Option<String> {
        let heard = self.confirmation.lock();
        if self.tail.last().is_some() || heard.last.is_some() || self.published.view().log_index.is_some() {
            return None;
        }
        let peers = self.membership.peers();
        let silent = peers.iter().filter(|peer| !heard.from.contains_key(peer));
        // Why one does not: it may well be there, with another founding file.
        let fault = |peer: &NodeId| self.peers.clocks.silence(*peer, self.clock.now_ms()).fault;
        let named = |peer: &NodeId| match fault(peer) {
            fault if fault.is_empty() => peer.to_string(),
            fault => format!("{peer} ({fault})"),
        };
        let silent: Vec<String> = silent.map(named).collect();
        let begins = self.confirmation.begins.load(Ordering::Relaxed);
        let asking = heard.from.iter().filter(|(_, is_whole)| !**is_whole);
        let asking: Vec<String> = asking.map(|(peer, _)| peer.to_string()).collect();
        match (begins, &silent[..]) {
            (true, []) if asking.is_empty() => Some("the ledger is being bootstrapped".to_owned()),
            (true, []) => Some(format!(
                "the ledger is not bootstrapped: waiting for nodes {} to reach all other members; \
                 `/readyz?verbose` on those nodes lists the unreachable ones",
                asking.join(", ")
            )),
            (true, silent) => Some(format!(
                "the ledger is not bootstrapped: this member will bootstrap it once all members respond; \
                 waiting for nodes {}",
                silent.join(", ")
            )),
            // Nobody has told whether it has.
            (false, silent) if silent.len() == self.membership.peers().len() => None,
            (false, []) => Some(format!("the ledger is not bootstrapped: {HOW_TO_BEGIN}")),
            (false, silent) => Some(format!(
                "the ledger is not bootstrapped: all members must be running, and nodes {} have not \
                 responded; {HOW_TO_BEGIN}",
                silent.join(", ")
            )),
        }
    }

    /// Whom a starting node still waits for, if it is set to wait for all.
    pub(crate) fn awaited_at_start(&self) -> Option<String> {
        if !self.limits.waits_for_all || !self.lifecycle.is_unconfirmed() {
            return None;
        }
        let (voters, heard) = (self.membership.now().other_voters(), self.confirmation.lock());
        let silent = voters.iter().filter(|peer| !heard.from.contains_key(peer));
        let silent: Vec<String> = silent.map(ToString::to_string).collect();
        (!silent.is_empty()).then(|| {
            format!("`rollback_check` is `all`, and nodes {} have not responded yet", silent.join(", "))
        })
    }

    /// Writes what others promised, if that is new.
    pub(crate) async fn keep_promises(&self) {
        let Some(bytes) = self.promises.take_new() else { return };
        if let Some(Err(error)) = self.files.run(move |data| data.keep(SideFile::Promises, &bytes)).await {
            self.lifecycle
                .fail(format!("cannot persist the peers' votes, acknowledgements and signatures: {error}"));
        }
    }

    fn standing(&self) -> Standing {
        // The log before the vote: what a later leader cuts off it cuts after its vote is here.
        let last = self.tail.last().max(self.current.snapshot().and_then(|point| point.meta.last_log_id));
        let vote_term = self.tail.vote().map_or(0, |vote| vote.leader_id.term);
        let signed = self.tail.last_intent().map_or(TreeSize(0), |intent| intent.size);
        Standing { vote_term, last, signed }
    }
}
