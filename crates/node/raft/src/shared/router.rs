//! Routes requests to the current leader. A part is proposed here, or forwarded unchanged and resent until it
//! times out. A read requests its read index.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::{LogIndex, NodeId};
use openraft::async_runtime::WatchReceiver as _;
use openraft::{AsyncRuntime, ReadPolicy};
use tokio::sync::{mpsc, oneshot};

use crate::apply::state_machine::RaftOf;
use crate::environment::Environment;
use crate::lifecycle::Lifecycle;
use crate::messages::Proposal;
use crate::options::Timings;
use crate::peers::peer_messages::{Kind, decode_submit_response, encode_submit};
use crate::peers::transport::{Lane, Transport};
use crate::submission::{PartResult, Refusal, SignedPart, SubmitError};

/// The pause between tries while there is no leader, or it cannot be reached.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// Finds the leader for parts. Cheap to clone.
pub(crate) struct Router<R: Environment> {
    pub(crate) me: NodeId,
    pub(crate) raft: RaftOf<R>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) proposals: mpsc::UnboundedSender<Proposal>,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) timings: Timings,
}

impl<R: Environment> Clone for Router<R> {
    fn clone(&self) -> Self {
        Self {
            me: self.me,
            raft: self.raft.clone(),
            transport: Arc::clone(&self.transport),
            proposals: self.proposals.clone(),
            lifecycle: self.lifecycle.clone(),
            timings: self.timings.clone(),
        }
    }
}

impl<R: Environment> Router<R> {
    pub(crate) fn leader(&self) -> Option<NodeId> {
        // Clone at once: a borrowed watch blocks openraft's core.
        let leader = self.raft.server_metrics().borrow_watched().current_leader;
        leader.map(NodeId)
    }

    /// Delivers a part and waits for its outcome, up to the submission timeout. The same bytes go to each
    /// leader in turn, and the request IDs ensure that they are written once.
    pub(crate) async fn deliver(&self, part: SignedPart) -> PartResult {
        let waited = self.timings.submit;
        let mut unknown = false;
        let tries = async {
            loop {
                // A try that is cut off by the timeout has an unknown outcome too.
                let before = std::mem::replace(&mut unknown, true);
                let response = self.deliver_once(&part).await;
                unknown = before;

                match response {
                    Err(SubmitError::NotWritten(Refusal::NotLeader { .. })) => {}
                    // A leader that has halted steps down, so retry.
                    Err(SubmitError::NotWritten(Refusal::NotRunning(_))) if self.lifecycle.is_running() => {}
                    // Remember this, because a definite refusal of a later try says nothing about this one.
                    Err(SubmitError::OutcomeUnknown(_)) => unknown = true,
                    Err(SubmitError::NotWritten(refusal)) if unknown => {
                        return Err(SubmitError::OutcomeUnknown(refusal.to_string()));
                    }
                    response => return response,
                }

                if let Some(reason) = self.lifecycle.failure() {
                    return Err(SubmitError::OutcomeUnknown(reason));
                }
                R::Runtime::sleep(RETRY_DELAY).await;
            }
        };

        match R::Runtime::timeout(waited, tries).await {
            Ok(response) => response,
            Err(_) if unknown => {
                let why = format!("no response within {} ms", waited.as_millis());
                Err(SubmitError::OutcomeUnknown(why))
            }
            Err(_) => Err(Refusal::NoQuorum { waited }.into()),
        }
    }

    async fn deliver_once(&self, part: &SignedPart) -> PartResult {
        match self.leader() {
            None => Err(Refusal::NotLeader { leader: None }.into()),
            Some(leader) if leader == self.me => self.propose(self.me, part.clone()).await,
            Some(leader) => {
                let call = self.transport.call(leader, Lane::Bulk, encode_submit(part));
                let response = R::Runtime::timeout(self.timings.peer_call * 5, call).await;

                let lost = |why: String| SubmitError::OutcomeUnknown(why);
                let bytes = response
                    .map_err(|_| lost(format!("node {leader} did not respond in time")))?
                    .map_err(|error| lost(error.to_string()))?;
                decode_submit_response(&bytes).map_err(|error| lost(error.to_string()))?
            }
        }
    }

    /// Hands a part to this node's proposer without waiting; `None` if the node has stopped.
    pub(crate) fn hand_to_proposer(&self, part: SignedPart) -> Option<oneshot::Receiver<PartResult>> {
        let (done, result) = oneshot::channel();
        let proposal = Proposal { from: self.me, part, charged: None, done };
        self.proposals.send(proposal).is_ok().then_some(result)
    }

    /// Proposes on this node. The result is `NOT_LEADER` if it does not lead.
    pub(crate) async fn propose(&self, from: NodeId, part: SignedPart) -> PartResult {
        let (done, result) = oneshot::channel();
        let proposal = Proposal { from, part, charged: None, done };
        let stopped = || Refusal::NotRunning(self.lifecycle.state().to_string());
        self.proposals.send(proposal).map_err(|_| stopped())?;
        let unknown = |_| SubmitError::OutcomeUnknown("the node stopped before it responded".to_owned());
        result.await.map_err(unknown)?
    }

    /// Asks the leader for the log index that a linearizable read must see. `None` if no leader confirmed it.
    pub(crate) async fn read_log_index(&self) -> Option<Option<LogIndex>> {
        match self.leader() {
            Some(leader) if leader == self.me => self.read_log_index_as_leader().await,
            Some(leader) => {
                let request = Kind::ReadIndex.message();
                let call = self.transport.call(leader, Lane::Urgent, request.into());
                let response = R::Runtime::timeout(self.timings.peer_call, call).await.ok()?.ok()?;
                let index = u64::from_be_bytes(response.as_ref().try_into().ok()?);
                Some(Some(LogIndex(index)))
            }
            None => None,
        }
    }

    /// As [`Self::read_log_index`], on the leader.
    pub(crate) async fn read_log_index_as_leader(&self) -> Option<Option<LogIndex>> {
        let linearizer = self.raft.get_read_linearizer(ReadPolicy::ReadIndex).await.ok()?;
        Some(Some(LogIndex(linearizer.read_log_id().index())))
    }
}
