//! The rollback check at startup. Before a node takes part in Raft again, it asks the others what they have
//! seen of its durable state. A disk that was rolled back or wiped loses acknowledgements, votes and
//! signatures, and such a node could undo what a majority relied on (`docs/internals/consensus.md`, "Rollback
//! detection"). `health/rejoin.rs` handles a detected loss.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use muniment_core::{NodeId, TreeSize};
use muniment_storage::SideFile;
use openraft::AsyncRuntime;
use thiserror::Error;

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::health::{awaited, rejoin};
use crate::log::type_config::RaftVote;
use crate::log::vote_file::NOBODY;
use crate::messages::SealTask;
use crate::options::Timings;
use crate::peers::durable_state::{OwnDurableState, RollbackResponse};
use crate::peers::peer_messages::Kind;
use crate::peers::transport::{Lane, Transport};
use crate::shared::core::Core;
use crate::shared::voting::Abstention;
use crate::write::flow_control;

/// The interval between requests to members yet to respond, once this node takes part or is rolled back.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The interval at which changes to the peers' durable state are written to `PROMISES`.
const STORE_INTERVAL: Duration = Duration::from_secs(10);
/// Members with empty disks cannot distinguish a new ledger from one that all of them have lost.
const HOW_TO_BOOTSTRAP: &str = "for a new ledger, the first founder runs `munimentd bootstrap`, or `munimentd init --first` \
     beside its ticket; if the ledger has had records, mount the members' original volumes, never older copies";

/// Why a ledger was not bootstrapped.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("cannot bootstrap the ledger: {0}")]
pub struct InitializeError(pub(crate) String);

/// Why an operator cannot confirm a member's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("this member's disk is empty or has lost durable state, so it must wait for all other members")]
pub struct DiskNotIntact;

/// Polls until every member has responded once, and this node's log is known to lack nothing. A late response
/// still counts.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let check = &core.voting.rollback_check;
    let begun = core.time.uptime.elapsed();
    let mut has_alarm = false;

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

        let waited = core.time.uptime.elapsed().saturating_sub(begun);
        if core.lifecycle.is_unconfirmed()
            && has_enough_responses(&core, waited)
            && adopt_reported_term(&core).await
        {
            core.lifecycle.confirm();
        }
        let is_confirmed = !core.lifecycle.is_unconfirmed();

        let members = core.membership.now();
        let last = core.last_log_id();
        if is_confirmed && check.covers_own_commits(last, &members) && has_heard_last_leader(&core) {
            check.trust_log();
        }

        // A member that rejoins waits for this, and may itself have the newest log. So do not wait for that log.
        let have_all_responded = check.lock().are_complete(&members);
        let lacks_nothing = check.reaches_committed(last) && !core.tail.lacks_entries();
        let is_intact = is_confirmed && have_all_responded && lacks_nothing;
        check.is_intact.fetch_or(is_intact, Ordering::Relaxed);

        has_alarm = awaited::update_alarm(&core, has_alarm);

        let campaigns = is_confirmed && core.voting.may_lead(last);
        if campaigns {
            core.voting.abstain(Abstention::Unconfirmed, false);
        }
        // Keep the loss until the node runs: it explains why it may have signed more than its tree has.
        if campaigns && is_intact && check.is_log_trusted() && core.lifecycle.is_running() {
            core.tail.clear_loss();
            return;
        }

        let pause =
            std::pin::pin!(R::Runtime::sleep(if campaigns { POLL_INTERVAL } else { core.timings.heartbeat }));
        let seen = std::pin::pin!(check.peer_seen.notified());
        futures::future::select(seen, pause).await;
    }
}

/// Whether the node may take part: all members have responded or, after a timeout, one from each majority that
/// it may have been part of. With an empty disk it waits for all: those that remember its durable state may be
/// away, and those that respond may have lost their disks too.
fn has_enough_responses<R: Environment>(core: &Core<R>, waited: Duration) -> bool {
    let check = &core.voting.rollback_check;
    let members = core.membership.now();
    let responses = check.lock();
    if responses.are_complete(&members) {
        return true;
    }

    // Twice the time after which followers consider a silent leader gone.
    let has_timed_out = waited >= core.timings.election_max * 2;
    let is_majority = members.is_majority(|node| responses.from.contains_key(&node));
    let rules_out_a_fork = check.is_log_trusted() || responses.meet_own_majorities(&members);
    has_timed_out && is_majority && rules_out_a_fork && !core.tail.is_empty()
}

/// Whether no leader can commit an entry by an acknowledgement that this node has lost. A leader's log has each entry that it
/// counts, and the entries of a later leader include all that earlier ones can commit.
fn has_heard_last_leader<R: Environment>(core: &Core<R>) -> bool {
    let responses = core.voting.rollback_check.lock();
    if responses.are_all_covered_by(core.last_log_id(), &core.membership.now()) {
        return true;
    }

    let Some(vote) = core.tail.vote().filter(|vote| vote.committed) else { return false };
    let leader = NodeId(vote.leader_id.voted_for);
    let last = core.last_log_id();

    let has_its_log = responses.from.contains_key(&leader) && !responses.has_newer_log(leader, last);
    let has_entry_of_its_term = last.is_some_and(|last| last.leader_id.term == vote.leader_id.term);
    (has_its_log || leader == core.me) && has_entry_of_its_term
}

/// Moves this node to the newest Raft term that a member has reported. It may have voted in that term, and lost
/// the vote before any peer had stored that it saw it. Returns whether the node is in that term or a later one.
async fn adopt_reported_term<R: Environment>(core: &Core<R>) -> bool {
    let reported_term = core.voting.rollback_check.lock().vote_term;
    let own_term = core.tail.vote().map_or(0, |vote| vote.leader_id.term);

    own_term >= reported_term || rejoin::adopt_vote(core, RaftVote::new(reported_term, NOBODY)).await
}

/// Takes an operator's word that the disk has lost nothing, until the node stops. It then needs only a majority.
pub(crate) fn confirm_disk<R: Environment>(core: &Core<R>) -> Result<(), DiskNotIntact> {
    if core.lifecycle.is_rolled_back() || core.tail.lacks_entries() || core.tail.is_empty() {
        return Err(DiskNotIntact);
    }

    tracing::warn!("an operator has confirmed that this member's disk is intact");
    core.voting.rollback_check.trust_log();
    Ok(())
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
pub(crate) fn rollback_response<R: Environment>(core: &Core<R>, from: NodeId) -> Bytes {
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
        last: core.last_log_id(),
        committed: core.tail.committed(),
        vote,
        epoch: core.membership.now().roster.epoch(),
        is_intact: core.voting.rollback_check.is_intact.load(Ordering::Relaxed) && core.voting.votes(),
    };
    response.encode()
}

/// Polls all members that have not responded yet, concurrently. If this node has lost state or is
/// bootstrapping, it also polls those that did not report their own state intact. Until its log is trusted, it
/// also polls those that reported a newer one. A response that shows a loss removes this node from Raft.
async fn poll_rollback_check<R: Environment>(core: &Core<R>) {
    let bootstraps = core.voting.rollback_check.bootstraps.load(Ordering::Relaxed);
    let needs_intact = bootstraps || core.lifecycle.is_rolled_back() || core.tail.lacks_entries();

    let last = core.last_log_id();
    let needs_newer_logs = !core.voting.rollback_check.is_log_trusted();
    let mut missing = core.membership.now().other_voters();
    missing.retain(|peer| {
        let responses = core.voting.rollback_check.lock();
        let has_responded = responses.from.get(peer).is_some_and(|is_intact| *is_intact || !needs_intact);
        !has_responded || needs_newer_logs && responses.has_newer_log(*peer, last)
    });

    let ask_peer = async |peer: NodeId| Some((peer, ask::<R>(&*core.transport, &core.timings, peer).await?));
    let mut replies: FuturesUnordered<_> = missing.into_iter().map(ask_peer).collect();
    while let Some(reply) = replies.next().await {
        if let Some((peer, response)) = reply {
            check_response(core, peer, &response);
        }
    }
}

/// Sends the request of the rollback check to one member.
pub(crate) async fn ask<R: Environment>(
    transport: &dyn Transport,
    timings: &Timings,
    peer: NodeId,
) -> Option<RollbackResponse> {
    let call = transport.call(peer, Lane::Urgent, Kind::RollbackCheck.message().into());
    let reply = R::Runtime::timeout(timings.peer_call, call).await.ok()?.ok()?;
    RollbackResponse::decode(&reply).ok()
}

/// Compares a member's response with this node's current durable state. That is no less than at startup,
/// and includes all that the node has made durable since.
fn check_response<R: Environment>(core: &Core<R>, peer: NodeId, response: &RollbackResponse) {
    let me = core.membership.own();
    let members = core.membership.now();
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
    let last = core.last_log_id();
    let vote_term = core.tail.vote().map_or(0, |vote| vote.leader_id.term);
    let signed = core.tail.last_intent().map_or(TreeSize(0), |intent| intent.size);
    OwnDurableState { vote_term, last, signed }
}
