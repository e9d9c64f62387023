//! The rollback check at startup. Before a node takes part in Raft again, it asks the others what they have
//! seen of its durable state. A disk that was rolled back or wiped loses acknowledgements, votes and
//! signatures, and such a node could undo what a majority relied on (`docs/internals/recovery.md`, "Rollback
//! detection"). `health/rejoin.rs` handles a detected loss.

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
use crate::health::rejoin;
use crate::log::type_config::RaftVote;
use crate::messages::SealTask;
use crate::peers::durable_state::{OwnDurableState, RollbackResponse};
use crate::peers::peer_messages::Kind;
use crate::peers::transport::Lane;
use crate::shared::core::Core;
use crate::shared::voting::Abstention;
use crate::write::flow_control;

/// The interval between requests to members yet to respond, once this node takes part or is rolled back.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The interval at which changes to the peers' durable state are written to `PROMISES`.
const STORE_INTERVAL: Duration = Duration::from_secs(10);
/// Members with empty disks cannot distinguish a new ledger from one that all of them have lost.
const HOW_TO_BOOTSTRAP: &str = "for a new ledger, one founder runs `munimentd init --first`, or `munimentd bootstrap` if its keys have a \
     ticket; if the ledger has had records, mount the members' original volumes, never older copies";

/// Why a ledger was not bootstrapped.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("cannot bootstrap the ledger: {0}")]
pub struct InitializeError(pub(crate) String);

/// Polls until every member has responded once. The node takes part when all have, or after a timeout if it
/// forms a majority with those that have. A late response still counts. With an empty disk it waits for all:
/// those that remember its durable state may be away, and those that respond may have lost their disks too.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let begun = core.time.uptime.elapsed();
    // Twice the time after which followers consider a silent leader gone.
    let timeout = core.timings.election_max * 2;
    if core.tail.loss().is_some_and(|loss| loss.lacks_votes()) {
        rejoin::note_lost_state(
            &core,
            "this node's disk may lack votes and entries that it acknowledged before it restarted".to_owned(),
        );
    }
    while !core.lifecycle.has_stopped() {
        poll_rollback_check(&core).await;
        if core.lifecycle.is_rolled_back() {
            rejoin::try_rejoin(&core).await;
            if core.lifecycle.is_rolled_back() {
                R::Runtime::sleep(POLL_INTERVAL).await;
            }
            continue;
        }
        let members = core.membership.now();
        let (all, is_majority) = {
            let responses = core.voting.rollback_check.lock();
            (responses.are_complete(&members), members.is_majority(|node| responses.from.contains_key(&node)))
        };
        let enough = is_majority && !has_empty_disk(&core) && !core.limits.waits_for_all;
        if all || enough && core.time.uptime.elapsed().saturating_sub(begun) >= timeout {
            core.lifecycle.confirm();
        }
        let last = core.tail.last();
        // Let a longer log campaign first. After a power failure of all members, none may remember the last
        // writes that a disk lost, and then the longest log has the acknowledged records. That member first
        // waits out the lease of its last leader.
        let yields = core.time.uptime.elapsed().saturating_sub(begun)
            < 2 * timeout + core.timings.election_max
            && last < core.voting.rollback_check.lock().last;
        let campaigns = !core.lifecycle.is_unconfirmed() && core.voting.may_lead(last) && !yields;
        if campaigns {
            core.voting.abstain(Abstention::Unconfirmed, false);
            let is_intact = all && !core.tail.lacks_entries();
            core.voting.rollback_check.is_intact.fetch_or(is_intact, Ordering::Relaxed);
            // Keep the loss until the node runs: it explains why it may have signed more than its tree has.
            if is_intact && core.lifecycle.is_running() {
                core.tail.clear_loss();
                return;
            }
        }
        let pause = R::Runtime::sleep(if campaigns { POLL_INTERVAL } else { core.timings.heartbeat });
        let (seen, pause) =
            (std::pin::pin!(core.voting.rollback_check.peer_seen.notified()), std::pin::pin!(pause));
        futures::future::select(seen, pause).await;
    }
}

/// Periodically stores what this node has seen of its peers' durable state, in case it and they all restart.
pub(crate) async fn store_periodically<R: Environment>(core: Arc<Core<R>>) {
    while !core.lifecycle.has_stopped() {
        R::Runtime::sleep(STORE_INTERVAL).await;
        store_durable_states(&core).await;
    }
}

/// Reports what this node has seen of the durable state of `from`. It responds in every state, because
/// after a power failure all members ask each other.
pub(crate) fn rollback_response<R: Environment>(core: &Core<R>, from: NodeId, version: u8) -> Bytes {
    let mut durable = core.peers.durable_states.of(from);
    let vote = core.tail.vote();
    // If this node voted for that member, the member had requested votes in that Raft term.
    if let Some(vote) = vote.filter(|vote| vote.leader_id.voted_for == from.0) {
        durable.vote_term = durable.vote_term.max(vote.leader_id.term);
    }
    if !core.voting.rollback_check.lock().from.contains_key(&from) {
        // A peer that sends requests is up, so poll it now. The notification is kept for the next wait.
        core.voting.rollback_check.peer_seen.notify_one();
    }
    let response = RollbackResponse {
        durable,
        last: core.tail.last(),
        committed: core.tail.committed(),
        vote,
        epoch: core.membership.now().roster.epoch(),
        is_intact: core.voting.rollback_check.is_intact.load(Ordering::Relaxed) && core.voting.votes(),
    };
    response.encode(version)
}

fn has_empty_disk<R: Environment>(core: &Core<R>) -> bool {
    core.tail.vote().is_none() && core.tail.last().is_none()
}

/// Polls all members that have not responded yet, concurrently. If this node has lost state or is
/// bootstrapping, it also polls those that did not report their own state intact. A response that shows a
/// loss removes this node from Raft.
async fn poll_rollback_check<R: Environment>(core: &Core<R>) {
    let responses = core.voting.rollback_check.lock().from.clone();
    // The version of the response that this build reads.
    let request = Bytes::from([Kind::RollbackCheck.message(), vec![2]].concat());
    let bootstraps = core.voting.rollback_check.bootstraps.load(Ordering::Relaxed);
    let needs_intact = bootstraps || core.lifecycle.is_rolled_back() || core.tail.lacks_entries();
    let has_responded = |peer| responses.get(peer).is_some_and(|is_intact| *is_intact || !needs_intact);
    let voters = core.membership.now().other_voters();
    let missing = voters.iter().filter(|peer| !has_responded(*peer));
    let mut replies: FuturesUnordered<_> = missing
        .map(|peer| {
            let call = core.transport.call(*peer, Lane::Urgent, request.clone());
            async move {
                let reply = R::Runtime::timeout(core.timings.peer_call, call).await;
                Some((*peer, RollbackResponse::decode(&reply.ok()?.ok()?).ok()?))
            }
        })
        .collect();
    while let Some(reply) = replies.next().await {
        if let Some((peer, response)) = reply {
            check_response(core, peer, &response);
        }
    }
}

/// Compares a member's response with this node's current durable state. That is no less than at startup,
/// and includes all that the node has made durable since.
fn check_response<R: Environment>(core: &Core<R>, peer: NodeId, response: &RollbackResponse) {
    let (me, members) = (core.membership.own(), core.membership.now());
    // There may be voters that this node does not know of. It polls again when it has that roster.
    if response.epoch > members.roster.epoch() {
        return core.membership.note_behind();
    }
    // Refuse an implausible Raft term, because this node may have to start the one after it.
    if !flow_control::is_plausible_term(core, peer, response.newest_term())
        || is_of_other_history(core, peer, response)
    {
        return;
    }
    let mut own = own_durable_state(core);
    if let Some((body, time_s)) = response.durable.signed_by(&me.cosigning_key)
        && body.size > own.signed
    {
        if core.tail.loss().is_some() {
            // That signature was in the lost log, so it shows no further loss.
            own.signed = body.size;
        }
        // Adopt the signature in any case. Sending fails only if the node has stopped.
        drop(core.workers.seals.send(SealTask::SignedBefore(body, time_s)));
    }
    let missing = own.find_loss(&response.durable, &me.cosigning_key).filter(|_| !members.is_invited());
    core.voting.rollback_check.note(peer, response);
    if let Some(missing) = missing {
        rejoin::note_lost_state(
            core,
            format!("node {peer} reports that this node's disk has lost durable state: {missing}"),
        );
    }
}

/// Whether a member followed another leader in this node's Raft term. A voter then lost its first vote,
/// two leaders were elected, and two histories continue from there. That member's response does not
/// count. If most members are in the other history, this node keeps its own and halts.
fn is_of_other_history<R: Environment>(core: &Core<R>, peer: NodeId, response: &RollbackResponse) -> bool {
    let is_rival = |(own, other): &(RaftVote, RaftVote)| {
        own.committed && other.committed && own.leader_id.term == other.leader_id.term && own != other
    };
    let Some((own, other)) = core.tail.vote().zip(response.vote).filter(is_rival) else { return false };
    let what = format!(
        "in Raft term {} node {peer} followed node {}, but this node followed node {}: a member lost its \
         vote in a disk rollback, and acknowledged records are missing from the ledger",
        own.leader_id.term, other.leader_id.voted_for, own.leader_id.voted_for
    );
    let others = {
        let mut responses = core.voting.rollback_check.lock();
        if !responses.rivals.insert(peer) {
            return true;
        }
        responses.rivals.len()
    };
    if 2 * others > core.membership.peers().len() + 1 {
        core.lifecycle.halt(AlarmCode::ConflictingLeaders, what);
    } else {
        core.lifecycle.alarm(AlarmCode::ConflictingLeaders, what);
    }
    true
}

/// Before a bootstrap, waits until every founder has reported that it has no log. A majority is not
/// enough: its disks may be new, and the ledger that they lost would start again with other records under
/// the same name. Each founder must also have reached all the others, because afterwards a wrong address
/// in the founding file is permanent.
pub(crate) async fn ensure_can_bootstrap<R: Environment>(core: &Core<R>) -> Result<(), InitializeError> {
    core.voting.rollback_check.bootstraps.store(true, Ordering::Relaxed);
    // Earlier responses may be days old.
    core.voting.rollback_check.lock().from.clear();
    loop {
        poll_rollback_check(core).await;
        if let Some(reason) = core.lifecycle.reason().filter(|_| core.lifecycle.is_rolled_back()) {
            return Err(InitializeError(reason));
        }
        let (all_connected, last) = {
            let responses = core.voting.rollback_check.lock();
            (responses.are_intact(&core.membership.now()), responses.last)
        };
        if let Some(last) = last {
            let what = "it is already bootstrapped: a member's log ends at log index";
            return Err(InitializeError(format!("{what} {}", last.index)));
        }
        if all_connected {
            return Ok(());
        }
        if core.lifecycle.has_stopped() {
            return Err(InitializeError("this node has stopped".to_owned()));
        }
        R::Runtime::sleep(core.timings.heartbeat).await;
    }
}

/// If the responses so far show that the ledger is not bootstrapped, a message on what it waits for.
pub(crate) fn not_bootstrapped<R: Environment>(core: &Core<R>) -> Option<String> {
    let responses = core.voting.rollback_check.lock();
    if core.tail.last().is_some() || responses.last.is_some() || core.published.view().log_index.is_some() {
        return None;
    }
    let peers = core.membership.peers();
    let silent = peers.iter().filter(|peer| !responses.from.contains_key(peer));
    // Include why a peer does not respond. It may be up, but with another founding file.
    let fault = |peer: &NodeId| core.peers.clocks.silence(*peer, core.time.uptime.now_ms()).fault;
    let describe = |peer: &NodeId| match fault(peer) {
        fault if fault.is_empty() => peer.to_string(),
        fault => format!("{peer} ({fault})"),
    };
    let silent: Vec<String> = silent.map(describe).collect();
    let bootstraps = core.voting.rollback_check.bootstraps.load(Ordering::Relaxed);
    let unconfirmed = responses.from.iter().filter(|(_, is_intact)| !**is_intact);
    let unconfirmed: Vec<String> = unconfirmed.map(|(peer, _)| peer.to_string()).collect();
    match (bootstraps, &silent[..]) {
        (true, []) if unconfirmed.is_empty() => Some("the ledger is being bootstrapped".to_owned()),
        (true, []) => Some(format!(
            "the ledger is not bootstrapped: waiting for nodes {} to reach all other members; \
             `/readyz?verbose` on those nodes lists the unreachable ones",
            unconfirmed.join(", ")
        )),
        (true, silent) => Some(format!(
            "the ledger is not bootstrapped: this member will bootstrap it once all members respond; \
             waiting for nodes {}",
            silent.join(", ")
        )),
        // No peer has responded, so it is unknown whether the ledger is bootstrapped.
        (false, silent) if silent.len() == core.membership.peers().len() => None,
        (false, []) => Some(format!("the ledger is not bootstrapped: {HOW_TO_BOOTSTRAP}")),
        (false, silent) => Some(format!(
            "the ledger is not bootstrapped: all members must be running, and nodes {} have not \
             responded; {HOW_TO_BOOTSTRAP}",
            silent.join(", ")
        )),
    }
}

/// A message with the members that a starting node still waits for, if it is set to wait for all.
pub(crate) fn awaited_at_start<R: Environment>(core: &Core<R>) -> Option<String> {
    if !core.limits.waits_for_all || !core.lifecycle.is_unconfirmed() {
        return None;
    }
    let (voters, responses) = (core.membership.now().other_voters(), core.voting.rollback_check.lock());
    let silent = voters.iter().filter(|peer| !responses.from.contains_key(peer));
    let silent: Vec<String> = silent.map(ToString::to_string).collect();
    (!silent.is_empty())
        .then(|| format!("`rollback_check` is `all`, and nodes {} have not responded yet", silent.join(", ")))
}

/// Writes the peers' durable state to `PROMISES`, if it has changed.
pub(crate) async fn store_durable_states<R: Environment>(core: &Core<R>) {
    let Some(bytes) = core.peers.durable_states.take_if_changed() else { return };
    if let Some(Err(error)) =
        core.workers.files.run(move |data| data.store(SideFile::DurableStates, &bytes)).await
    {
        core.lifecycle
            .fail(format!("cannot persist the peers' votes, acknowledgements and signatures: {error}"));
    }
}

fn own_durable_state<R: Environment>(core: &Core<R>) -> OwnDurableState {
    // Read the log before the vote: a later leader truncates the log only after its vote is stored here.
    let last = core.tail.last().max(core.current.snapshot().and_then(|snapshot| snapshot.meta.last_log_id));
    let vote_term = core.tail.vote().map_or(0, |vote| vote.leader_id.term);
    let signed = core.tail.last_intent().map_or(TreeSize(0), |intent| intent.size);
    OwnDurableState { vote_term, last, signed }
}
