//! The API through which the rest of the process uses a node.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::Either;
use muniment_core::admission::AdmissionStatement;
use muniment_core::answer::Statement;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::keys::KeyError;
use muniment_core::roster::Roster;
use muniment_core::trust::TrustFile;
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, LogIndex, NodeId, RaftTerm, TreeSize, UnixMillis, v1};
use muniment_state_machine::Scope;
use muniment_storage::StorageError;
use muniment_storage::fsck::Finding;
use muniment_storage::ledger::Deletion;
use openraft::async_runtime::WatchReceiver as _;
use openraft::{AsyncRuntime, Instant as _, ServerState};
use tokio::sync::oneshot;

use crate::answers::{self, Unsigned};
use crate::apply::published::{LedgerView, ReadError};
use crate::catch_up::{deletion, snapshot_server};
use crate::change::obstacles::{self, NodeReport};
use crate::environment::Environment;
use crate::health::awaited;
use crate::health::quorum;
use crate::health::rollback_check::{self, DiskNotIntact, InitializeError};
use crate::health::status::{Role, Status};
use crate::lifecycle::NodeState;
use crate::messages::{ApplyCommand, Waiting};
use crate::peers::health_reports::{POLL_ROUNDS, PeerReports};
use crate::peers::transport::PeerService;
use crate::seal::admission_proof::ReceiptError;
use crate::seal::receipt::{ProvenReceipt, prove};
use crate::service::Service;
use crate::shared::core::Core;
use crate::shared::evaluator::Evaluator;
use crate::submission::{PartResult, Refusal, SignedPart, Submission, SubmissionOutcome, SubmitError};
use crate::write::admitter;
use crate::write::flow_control::{self, Offer};
use crate::write::ledger_time;

/// A running node. Cheap to clone; the node runs until [`Handle::shutdown`].
pub struct Handle<R: Environment> {
    pub(crate) core: Arc<Core<R>>,
}

impl<R: Environment> Clone for Handle<R> {
    fn clone(&self) -> Self {
        Self { core: Arc::clone(&self.core) }
    }
}

impl<R: Environment> Handle<R> {
    pub(crate) const fn new(core: Arc<Core<R>>) -> Self {
        Self { core }
    }

    /// This node.
    #[must_use]
    pub fn node_id(&self) -> NodeId {
        self.core.me
    }

    /// The other members.
    #[must_use]
    pub fn peers(&self) -> Vec<NodeId> {
        self.core.membership.peers()
    }

    /// The service that handles peers' messages.
    #[must_use]
    pub fn service(&self) -> Arc<dyn PeerService> {
        Arc::new(Service { core: Arc::clone(&self.core) })
    }

    /// Bootstraps the ledger with its founders as voters. An operator triggers this once, on one node. Waits
    /// until every founder has been reached.
    ///
    /// # Errors
    /// [`InitializeError`] if this node or a reachable member knows of an earlier bootstrap, or this node has
    /// stopped.
    pub async fn initialize(&self) -> Result<(), InitializeError> {
        rollback_check::ensure_can_bootstrap(&self.core).await?;
        let roster = self.roster();
        let members = roster.founding().founders.iter();
        let nodes: std::collections::BTreeMap<u64, _> =
            members.map(|member| (member.node_id.0, openraft::impls::EmptyNode {})).collect();
        self.core.raft.initialize(nodes).await.map_err(|error| InitializeError(error.to_string()))
    }

    /// Takes an operator's word that this node's disk has lost nothing. The node then takes part as soon as a
    /// majority has responded. This holds until it stops.
    ///
    /// # Errors
    /// [`DiskNotIntact`] if the disk is empty, or known to have lost durable state.
    pub fn confirm_disk(&self) -> Result<(), DiskNotIntact> {
        rollback_check::confirm_disk(&self.core)
    }

    /// Submits records of this node's own bureau, and signs their admission. Returns when they are durable on
    /// a majority and applied here or on the leader.
    ///
    /// # Errors
    /// [`SubmitError`] distinguishes a definite failure from an unknown outcome.
    pub async fn submit_local(&self, submission: Submission) -> Result<SubmissionOutcome, SubmitError> {
        self.submit_local_group(vec![submission]).await
    }

    /// As [`Handle::submit_local`], for submissions that must keep their order. They go into one admission,
    /// which is an indivisible part of one entry. Returns the outcomes of all their records, in order.
    ///
    /// # Errors
    /// [`SubmitError`] distinguishes a definite failure from an unknown outcome, for all the submissions.
    pub async fn submit_local_group(
        &self,
        submissions: Vec<Submission>,
    ) -> Result<SubmissionOutcome, SubmitError> {
        admitter::check(&submissions)?;
        admitter::check_member(&self.core)?;
        let _waiting = flow_control::admit(&self.core, Offer::Own(&submissions))?;
        let (done, result) = oneshot::channel();
        let stopped = |_| Refusal::NotRunning(self.core.lifecycle.state().to_string());
        self.core.workers.submissions.send(Waiting { submissions, done }).map_err(stopped)?;
        Self::outcome(result).await
    }

    /// Verifies an admission's signature. This node then skips it when it applies the admission.
    ///
    /// # Errors
    /// [`KeyError`].
    pub fn verify_admission(&self, statement: &AdmissionStatement) -> Result<(), KeyError> {
        self.core.membership.now().verifier.admission(statement)
    }

    /// Submits an admission that was signed elsewhere, unchanged.
    ///
    /// # Errors
    /// [`SubmitError`] distinguishes a definite failure from an unknown outcome.
    pub async fn submit(&self, part: SignedPart) -> Result<SubmissionOutcome, SubmitError> {
        let limit = muniment_core::limits::BATCH_BYTES_MAX - muniment_core::batch::BATCH_HEADER_LENGTH;
        if part.bytes.len() > limit {
            let what = "bytes of one admission with its records";
            return Err(Refusal::TooLarge { what, found: part.bytes.len(), limit }.into());
        }
        let _waiting = flow_control::admit(&self.core, Offer::Part(&part))?;
        self.core.router.deliver(part).await
    }

    async fn outcome(result: oneshot::Receiver<PartResult>) -> Result<SubmissionOutcome, SubmitError> {
        let gone = |_| SubmitError::OutcomeUnknown("the node stopped before it responded".to_owned());
        result.await.map_err(gone)?
    }

    /// Waits for a checkpoint of at least `size` leaves that q bureaus cosigned.
    ///
    /// # Errors
    /// [`ReadError::TimedOut`] after the submission timeout. The leaves are still durable.
    pub async fn wait_cosigned(&self, size: TreeSize) -> Result<Arc<Checkpoint>, ReadError> {
        let waited = self.core.timings.submit;
        let wait = self.core.cosigned.wait(size);
        R::Runtime::timeout(waited, wait).await.map_err(|_| ReadError::TimedOut {
            what: format!("a cosigned checkpoint of {size} leaves"),
            waited,
        })
    }

    /// The newest checkpoint that q bureaus cosigned, as far as this node knows.
    #[must_use]
    pub fn cosigned(&self) -> Option<Arc<Checkpoint>> {
        self.core.cosigned.latest()
    }

    /// The receipt of a leaf under the newest cosigned checkpoint, waiting for one that covers it.
    ///
    /// # Errors
    /// [`ReceiptError`]. An invalid proof is never returned.
    pub async fn receipt(&self, leaf: LeafIndex) -> Result<ProvenReceipt, ReceiptError> {
        let checkpoint = self.wait_cosigned(muniment_core::TreeSize::after(leaf)).await?;
        self.receipt_under(leaf, &checkpoint).await
    }

    /// The receipt of a leaf under a cosigned checkpoint that covers it.
    ///
    /// # Errors
    /// As [`Self::receipt`].
    pub async fn receipt_under(
        &self,
        leaf: LeafIndex,
        checkpoint: &Checkpoint,
    ) -> Result<ProvenReceipt, ReceiptError> {
        let view = self.wait_size(checkpoint.body.size).await?;

        let members = self.core.membership.now();
        prove((&members.roster, &members.verifier), &view, leaf, checkpoint, &self.core.lifecycle)
    }

    /// Waits for a tree of `size` leaves. A node that has just started can have a checkpoint beyond its tree.
    async fn wait_size(&self, size: TreeSize) -> Result<Arc<LedgerView>, ReadError> {
        let published = &self.core.published;
        let wait = published.wait_for(|| Some(published.view()).filter(|view| view.size >= size));

        let waited = self.core.timings.submit;
        let timed_out = |_| ReadError::TimedOut { what: format!("its own copy of {size} leaves"), waited };
        R::Runtime::timeout(waited, wait).await.map_err(timed_out)
    }

    /// Sets the evaluator for other members' questions. Without one, this node signs none of their answers.
    pub fn set_evaluator(&self, evaluator: Weak<dyn Evaluator>) {
        self.core.answering.set_evaluator(evaluator);
    }

    /// Has a quorum sign a page that this node has evaluated. Each other member evaluates the question too.
    ///
    /// # Errors
    /// [`Unsigned`].
    pub async fn sign_answer(
        &self,
        question: &v1::Question,
        scope: Scope,
        statement: &Statement,
        timeout: Duration,
    ) -> Result<Vec<v1::AnswerSignature>, Unsigned> {
        answers::collect(&self.core, question, scope, statement, timeout).await
    }

    /// The members over time, with the nodes that are invited now.
    #[must_use]
    pub fn roster(&self) -> Arc<Roster> {
        Arc::clone(&self.core.membership.now().roster)
    }

    /// Reports on the members, the invited nodes and a leaving node, ascending by node ID.
    #[must_use]
    pub fn node_reports(&self) -> Vec<NodeReport> {
        obstacles::node_reports(&self.core)
    }

    /// Why a membership record must not be submitted now, such as losing a quorum. `None` for other records.
    #[must_use]
    pub fn objection(&self, body: &Body) -> Option<String> {
        obstacles::objection(&self.core, body)
    }

    /// The trust file for verifying this ledger's receipts, with all proven epochs.
    #[must_use]
    pub fn trust_file(&self) -> TrustFile {
        self.roster().trust_file()
    }

    /// A linearizable view. The leader confirms with a majority that it still leads, then this node waits
    /// until it has applied what was committed by then (ReadIndex, Raft 6.4). Leases are never used.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn read_index(&self) -> Result<Arc<LedgerView>, ReadError> {
        self.read_index_within(self.core.timings.submit).await
    }

    /// As [`Self::read_index`], but waits no longer than `timeout`.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn read_index_within(&self, timeout: Duration) -> Result<Arc<LedgerView>, ReadError> {
        self.ensure_readable()?;
        if let state @ (NodeState::Halted(_) | NodeState::RolledBack(_)) = self.core.lifecycle.state() {
            // Such a node takes no part in Raft, and follows no leader.
            return Err(ReadError::NotReadable(state.to_string()));
        }

        let waited = timeout.min(self.core.timings.submit);
        let mut confirmed = None;
        let read = async {
            loop {
                match self.core.router.read_log_index().await {
                    Some(Some(index)) => {
                        confirmed = Some(index);
                        return self.wait_applied_or_stalled(index).await;
                    }
                    Some(None) => return Ok(self.core.published.view()),
                    None => R::Runtime::sleep(self.core.timings.heartbeat / 4).await,
                }
            }
        };

        let result = R::Runtime::timeout(waited, read).await;
        result.map_err(|_| match confirmed {
            None => ReadError::NoQuorum(waited),
            Some(index) => {
                ReadError::TimedOut { what: format!("committed log index {index} to be applied"), waited }
            }
        })?
    }

    /// A view whose time is later than `lag_ms` before the leader's present time. If there is none yet, the
    /// leader commits an entry.
    ///
    /// # Errors
    /// [`ReadError::TimedOut`] after the submission timeout.
    pub async fn advance_time(&self, lag_ms: u64) -> Result<Arc<LedgerView>, ReadError> {
        let waited = self.core.timings.submit;
        let advanced = R::Runtime::timeout(waited, ledger_time::advance(&self.core, lag_ms)).await;
        advanced.map_err(|_| ReadError::time_stands_still(waited))
    }

    /// Waits until an entry is applied here. Fails at once while a repair blocks applying. If the disk is too
    /// full for entries, it waits only briefly, since a new leader's first entry is still accepted.
    async fn wait_applied_or_stalled(&self, index: LogIndex) -> Result<Arc<LedgerView>, ReadError> {
        let core = &self.core;
        let poll = || {
            let view = core.published.view();
            if view.log_index >= Some(index) {
                return Some(Ok(view));
            }
            core.lifecycle.first_damage().map(|what| Err(ReadError::Damaged(what)))
        };

        let applied = core.published.wait_for(poll);
        match core.space.full().filter(|_| core.space.is_stalled()) {
            None => applied.await,
            Some(why) => {
                let soon = R::Runtime::timeout(core.timings.peer_call, applied).await;
                soon.unwrap_or(Err(ReadError::Stalled(why)))
            }
        }
    }

    /// The newest view of this node, which may lag behind the leader.
    ///
    /// # Errors
    /// [`ReadError::NotReadable`] while the node recovers, so that a reader never sees an older view than
    /// before a restart.
    pub fn view(&self) -> Result<Arc<LedgerView>, ReadError> {
        self.ensure_readable()?;
        Ok(self.core.published.view())
    }

    /// As [`Self::view`], but a node that cannot finish recovering for lack of a majority shows what it has.
    /// That includes all that it knows to be cosigned, and may lack later records that it showed before it
    /// restarted.
    ///
    /// # Errors
    /// As [`Self::view`].
    pub fn view_or_last_known(&self) -> Result<Arc<LedgerView>, ReadError> {
        self.view().or_else(|error| {
            let core = &self.core;
            let view = self.core.published.view();
            let is_stranded = core.lifecycle.is_recovering() && core.quorum_lost().is_some();
            let is_complete = core.lifecycle.first_damage().is_none()
                && (1..=view.size.0).contains(&core.cosigned.size().0);
            if is_stranded && is_complete { Ok(view) } else { Err(error) }
        })
    }

    /// Waits until the node has applied the entry at `index`.
    ///
    /// # Errors
    /// [`ReadError::TimedOut`] after the submission timeout.
    pub async fn wait_applied(&self, index: LogIndex) -> Result<Arc<LedgerView>, ReadError> {
        let waited = self.core.timings.submit;
        let wait = self.core.published.wait_applied(index);
        let what = format!("log index {index} to be applied");
        R::Runtime::timeout(waited, wait).await.map_err(|_| ReadError::TimedOut { what, waited })
    }

    /// Waits until the node is running.
    ///
    /// # Errors
    /// [`ReadError`] if it stops or halts, or is not running within the submission timeout.
    pub async fn wait_running(&self) -> Result<(), ReadError> {
        let waited = self.core.timings.submit;
        let wait = async {
            while !self.core.lifecycle.is_running() {
                self.ensure_active()?;
                R::Runtime::sleep(self.core.timings.heartbeat / 4).await;
            }
            Ok(())
        };
        let late = |_| ReadError::TimedOut { what: "recovery".to_owned(), waited };
        R::Runtime::timeout(waited, wait).await.map_err(late)?
    }

    /// Makes this node report itself unhealthy to its peers, as it is about to stop. Nothing else changes.
    pub fn leave(&self) {
        self.core.lifecycle.leave();
    }

    /// Wraps a task that the node depends on. A panic in it fails the node, and the reason names the task.
    pub fn guard<F>(&self, name: &'static str, task: F) -> impl Future<Output = ()> + Send + use<R, F>
    where
        F: Future<Output = ()> + Send,
    {
        self.core.lifecycle.clone().guard(name, task)
    }

    /// Where the node's servers raise their alarms and failures.
    #[must_use]
    pub fn lifecycle(&self) -> &crate::lifecycle::Lifecycle {
        &self.core.lifecycle
    }

    /// The node's status.
    #[must_use]
    pub fn status(&self) -> Status {
        self.status_from(&self.core.peers.reports.reports(self.core.time.uptime.now_ms()))
    }

    /// The status after the members have polled each other, so that their reports are current and not some
    /// seconds old. Takes up to 3 s if one does not respond.
    pub async fn status_now(&self) -> Status {
        self.status_from(&quorum::peer_reports(&self.core, POLL_ROUNDS).await)
    }

    fn status_from(&self, others: &PeerReports) -> Status {
        let core = &self.core;
        // Clone at once: a borrowed watch blocks openraft's core.
        let metrics = core.raft.metrics().borrow_watched().clone();
        let view = core.published.view();

        // The metrics can lag behind a stored vote. A deposed leader must not seem to lead the new Raft term.
        let vote = core.tail.vote().filter(|_| metrics.state != ServerState::Leader);
        let voted_term = vote.map_or(0, |vote| vote.leader_id.term);

        // Measuring the disk can raise an alarm, so the alarms are read afterwards.
        let disk_available_bytes = core.space.available_bytes();
        let full = core.space.full().or_else(|| flow_control::peer_disks_full(core));
        let is_stalled = core.space.is_stalled();
        let (alarms, alarms_raised) = core.lifecycle.alarms();

        // A leader cut off from a majority learns of no successor, and may have been replaced long ago.
        let lease = 2 * core.timings.election_max;
        let peers = core.membership.peers();
        let lacks_quorum = metrics.state == ServerState::Leader
            && !peers.is_empty()
            && metrics.last_quorum_acked.is_none_or(|acked| acked.elapsed() > lease);

        Status {
            node_id: core.me,
            state: core.lifecycle.state(),
            confirmed: !core.lifecycle.is_unconfirmed(),
            role: match metrics.state {
                ServerState::Leader if lacks_quorum => Role::Candidate,
                ServerState::Leader => Role::Leader,
                ServerState::Follower => Role::Follower,
                ServerState::Candidate => Role::Candidate,
                ServerState::Learner => Role::Learner,
                ServerState::Shutdown => Role::Shutdown,
            },
            // A member that no peer can reach does not learn of a new leader either.
            leader: metrics
                .current_leader
                .map(NodeId)
                .filter(|_| !lacks_quorum && !core.peers.is_unreachable()),
            // Just after a start, openraft's metrics do not have the Raft term of the stored vote yet.
            raft_term: RaftTerm(metrics.current_term.max(voted_term)),
            last_log_index: metrics.last_log_index.map(LogIndex),
            committed_index: metrics.local_committed.map(|log_id| LogIndex(log_id.index)),
            missing_leaves: quorum::missing_leaves(core),
            applied_index: view.log_index,
            size: view.size,
            // A restarted node has not applied a seal mark yet, but knows what was cosigned.
            sealed_size: view.sealed_size.max(core.cosigned.size()),
            signed_size: core.cosigned.signed_size(),
            cosigned_size: core.cosigned.size(),
            recovery_point_size: view.files.recovery_point().size,
            purged_index: core.tail.purged().map(|log_id| LogIndex(log_id.index)),
            derived_size: view.state.head().derived_size,
            offered_size: view.files.certified_snapshot().map(|snapshot| snapshot.size),
            catching_up: core.snapshots.catch_up.progress().filter(|progress| progress.size > view.size),
            catch_up_fault: core.snapshots.catch_up.fault(metrics.local_committed),
            repairing: core.snapshots.repair(),
            damaged: {
                let mut damaged = core.lifecycle.damage();
                let known = |finding: &Finding| damaged.contains(finding);
                let noted: Vec<Finding> =
                    view.files.damage().into_iter().filter(|finding| !known(finding)).collect();
                damaged.extend(noted);
                damaged
            },
            signs: core.lifecycle.may_sign() && !view.files.is_damaged(),
            clock_ahead_ms: core.time.ahead_ms(),
            clock_unsynced: core.time.unsynced_ms().is_some(),
            ledger_ahead: core.time.ledger_ahead(),
            quorum_lost: core.quorum_lost(),
            not_bootstrapped: rollback_check::not_bootstrapped(core),
            awaited: awaited::message(core),
            unreached: quorum::unreached(core),
            silences: core.peers.silences(),
            healthy_voters: quorum::healthy_voters(core, others),
            dispensable: quorum::known_dispensable(core, others),
            silent: peers.iter().copied().filter(|peer| !others.contains_key(peer)).collect(),
            full,
            is_stalled,
            disk_available_bytes,
            alarms,
            alarms_raised,
        }
    }

    /// Makes a recovery point with a state dump now.
    ///
    /// # Errors
    /// [`ReadError::NotReadable`] if the node has failed, or fails while writing it.
    pub async fn trigger_recovery_point(&self) -> Result<(), ReadError> {
        let (done, made) = oneshot::channel();
        let stopped = || ReadError::NotReadable(self.core.lifecycle.state().to_string());
        self.core.workers.apply.send(ApplyCommand::RecoveryPoint(done)).map_err(|_| stopped())?;
        let made = std::pin::pin!(made);
        let ended = std::pin::pin!(self.core.lifecycle.stopped());
        match futures::future::select(made, ended).await {
            Either::Left((Ok(Ok(())), _)) => Ok(()),
            Either::Left((Ok(Err(error)), _)) => Err(ReadError::NotReadable(error.to_string())),
            Either::Left((Err(_), _)) | Either::Right(_) => Err(stopped()),
        }
    }

    /// Requests a certified snapshot, and returns when the leader has the request. At its mark in the log all
    /// members compute the state digest, and a statement that q of them sign becomes a leaf of kind 200.
    ///
    /// # Errors
    /// [`ReadError::NoQuorum`] if no leader responded.
    pub async fn request_snapshot(&self) -> Result<(), ReadError> {
        let core = &self.core;
        if snapshot_server::request_snapshot(core).await {
            Ok(())
        } else {
            Err(ReadError::NoQuorum(core.timings.peer_call))
        }
    }

    /// Deletes the closed segments whose reports all lie below a leaf, and their entries in the Raft log. It
    /// deletes only what the floor in force covers, which must have taken effect at `floor_effective` or later.
    ///
    /// Each call takes the steps that are safe now, and nothing continues without one. So after
    /// [`Deletion::Waiting`], call again in about a second, with a `below` that respects any new hold. Call it
    /// during a repair too: it tells the repair which segments are not worth fetching.
    ///
    /// # Errors
    /// If a file cannot be read or written, or a repair or an installation has just begun.
    pub async fn delete_reports(
        &self,
        below: LeafIndex,
        floor_effective: UnixMillis,
    ) -> Result<Deletion, StorageError> {
        deletion::advance(&self.core, below, floor_effective).await
    }

    /// Asks this node to transfer leadership to another. It is only a hint to Raft.
    ///
    /// # Errors
    /// [`ReadError::NotReadable`] if Raft has stopped.
    pub async fn transfer_leader(&self, to: NodeId) -> Result<(), ReadError> {
        let transfer = self.core.raft.trigger().transfer_leader(to.0).await;
        transfer.map_err(|error| ReadError::NotReadable(error.to_string()))
    }

    /// Stops the node and waits until it no longer touches the disk. Its directory may then be opened again.
    pub async fn shutdown(&self) {
        if !self.core.lifecycle.has_stopped() {
            rollback_check::store_durable_states(&self.core).await;
        }
        self.core.lifecycle.stop();
        if let Err(error) = self.core.raft.shutdown().await {
            tracing::warn!(%error, "Raft did not shut down cleanly");
        }
        let mut workers = self.core.workers.ended.lock().await;
        // Ends when the last worker has dropped its sender.
        while workers.recv().await.is_some() {}
    }

    fn ensure_readable(&self) -> Result<(), ReadError> {
        match self.core.lifecycle.state() {
            NodeState::Running | NodeState::Halted(_) | NodeState::RolledBack(_) => Ok(()),
            state => match self.core.lifecycle.first_damage() {
                Some(what) => Err(ReadError::Damaged(what)),
                None => Err(ReadError::NotReadable(state.to_string())),
            },
        }
    }

    fn ensure_active(&self) -> Result<(), ReadError> {
        match self.core.lifecycle.state() {
            state @ (NodeState::Failed(_)
            | NodeState::Stopped
            | NodeState::Halted(_)
            | NodeState::RolledBack(_)) => Err(ReadError::NotReadable(state.to_string())),
            NodeState::Running | NodeState::Recovering => Ok(()),
        }
    }
}
