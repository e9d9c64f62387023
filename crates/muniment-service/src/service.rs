//! What the methods of one server share, and what every answer begins with.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use muniment_core::founding::Founding;
use muniment_core::{BureauNumber, LedgerId, NodeId, Reason, Suite, TreeSize, UnixMillis};
use muniment_proto::header::{Freshness, Header, Leader};
use muniment_proto::{metadata, v1};
use muniment_raft::{Environment as _, Evaluator, FeedServer, LedgerView, ReadError, SystemEnvironment};
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout_at;

use crate::deadline::Deadline;
use crate::metrics::Metrics;
use crate::node::Node;
use crate::options::ServiceLimits;
use crate::pulse::{Pulse, Sealed};
use crate::rate_limit::{DoorRates, Places};
use crate::read::lookup::Lookups;
use crate::read::query::QUERIES_MAX;
use crate::refused::{Answer, Refused};
use crate::restart::Restart;

/// What the methods of one server share.
pub(crate) struct Service {
    pub(crate) node: Node,
    /// A member's feed for its replicas and backups.
    pub(crate) feed: Option<FeedServer>,
    pub(crate) founding: Founding,
    pub(crate) ledger_id: LedgerId,
    /// The node's own bureau: for its clients the node signs.
    pub(crate) bureau: BureauNumber,
    pub(crate) limits: ServiceLimits,
    pub(crate) rates: DoorRates,
    pub(crate) watches: Places,
    pub(crate) submit_streams: Places,
    /// Bytes that all submit streams together may still have unanswered.
    pub(crate) submit_streams_bytes: Arc<Semaphore>,
    pub(crate) lookups: Lookups,
    /// Evaluates other members' questions for as long as the server runs.
    _evaluator: Arc<dyn Evaluator>,
    pub(crate) queries: Arc<Semaphore>,
    pub(crate) metrics: Metrics,
    pub(crate) pulse: Pulse,
    pub(crate) restart: Restart,
    pub(crate) commit: &'static str,
    /// The newest cosigned checkpoint; none before the node has recovered.
    pub(crate) sealed: watch::Receiver<Option<Sealed>>,
    /// True once the server is to end: streams end, too.
    pub(crate) stopping: watch::Receiver<bool>,
    /// When this node last knew that its copy was current: a linearizable read began then. Held for two words.
    current_at: Mutex<Option<Instant>>,
}

/// The parts of a [`Service`] that somebody else makes.
pub(crate) struct Made {
    pub(crate) lookups: Lookups,
    pub(crate) metrics: Metrics,
    pub(crate) pulse: Pulse,
    pub(crate) restart: Restart,
    pub(crate) commit: &'static str,
    pub(crate) sealed: watch::Receiver<Option<Sealed>>,
    pub(crate) stopping: watch::Receiver<bool>,
}

impl Service {
    /// `None` if the roster lacks the node.
    pub(crate) fn new(
        node: Node,
        founding: Founding,
        limits: ServiceLimits,
        made: Made,
    ) -> Option<Arc<Self>> {
        let bureau = node.roster().node(node.node_id())?.number;
        let Made { lookups, metrics, pulse, restart, commit, sealed, stopping } = made;
        let evaluator: Arc<dyn Evaluator> = Arc::new(lookups.clone());
        if let Ok(member) = node.member() {
            member.set_evaluator(Arc::downgrade(&evaluator));
        }
        Some(Arc::new(Self {
            _evaluator: evaluator,
            queries: Arc::new(Semaphore::new(QUERIES_MAX)),
            ledger_id: founding.ledger_id(),
            bureau,
            rates: DoorRates::new(limits.rates),
            watches: Places::new("watches", limits.watches_per_bureau_max),
            submit_streams: Places::new("submit streams", limits.submit_streams_per_bureau_max),
            submit_streams_bytes: Arc::new(Semaphore::new(limits.submit_streams_bytes_max)),
            current_at: Mutex::new(None),
            feed: node.member().ok().cloned().map(FeedServer::new),
            node,
            founding,
            limits,
            lookups,
            metrics,
            pulse,
            restart,
            commit,
            sealed,
            stopping,
        }))
    }

    /// The ledger's hash suite.
    pub(crate) const fn suite(&self) -> Suite {
        self.founding.suite
    }

    /// This machine's clock.
    pub(crate) fn now() -> UnixMillis {
        SystemEnvironment.now()
    }

    /// The header of an answer that reflects a tree of `size` leaves.
    pub(crate) fn header_at(&self, size: TreeSize) -> v1::ResponseHeader {
        let mut status = self.pulse.beat().status;
        if status.leader.is_none() {
            // A hint saves the caller a search, and the look may be older than the election.
            status = Arc::new(self.node.status());
        }
        let cosigned_size = self.node.cosigned().map_or(TreeSize(0), |checkpoint| checkpoint.body.size);
        Header {
            ledger_id: self.ledger_id,
            node_id: self.node.node_id(),
            raft_term: status.raft_term,
            size,
            cosigned_size,
            leader: status.leader.map(|leader| self.leader(leader)),
        }
        .into()
    }

    /// The header of an answer that reflects no tree in particular: how far the node is, 0 while it recovers.
    pub(crate) fn header(&self) -> v1::ResponseHeader {
        self.header_at(self.node.view().map_or(TreeSize(0), |view| view.size))
    }

    /// Where services reach a node.
    pub(crate) fn leader(&self, node_id: NodeId) -> Leader {
        let listed = || Some(self.node.roster().node(node_id)?.contact.client_address.clone());
        let client_address = self.restart.introductions.peer(node_id).map(|peer| peer.client_address);
        Leader { node_id, client_address: client_address.or_else(listed).unwrap_or_default() }
    }

    /// A view as fresh as the caller asks for.
    ///
    /// A stale read within a bound is answered from this node's copy if the copy was known to be current that short a time
    /// ago; else a leader is asked, and what it confirms is answered.
    pub(crate) async fn view(&self, freshness: Freshness, deadline: Deadline) -> Answer<Arc<LedgerView>> {
        match freshness {
            Freshness::Linearizable => self.linearizable(deadline).await,
            Freshness::StaleOk { max_lag: None } => Ok(self.node.view()?),
            Freshness::StaleOk { max_lag: Some(max_lag) } => {
                let known = *self.current_at.lock().unwrap_or_else(PoisonError::into_inner);
                if known.is_some_and(|known| known.elapsed() <= max_lag) {
                    return Ok(self.node.view()?);
                }
                let asked = self.linearizable(deadline).await;
                asked.map_err(|refused| match refused.reason() {
                    Reason::NoQuorum => Refused::new(
                        Reason::MemberNotCaughtUp,
                        format!(
                            "this node has not been up to date within the last {} ms",
                            max_lag.as_millis()
                        ),
                    ),
                    _ => refused,
                })
            }
        }
    }

    async fn linearizable(&self, deadline: Deadline) -> Answer<Arc<LedgerView>> {
        let began = Instant::now();
        let view = self.node.read_index_within(deadline.left()).await?;
        let mut current_at = self.current_at.lock().unwrap_or_else(PoisonError::into_inner);
        *current_at = (*current_at).max(Some(began));
        Ok(view)
    }

    /// Waits for a checkpoint of `size` leaves that q bureaus cosigned, until `deadline`; false if there is none by then.
    pub(crate) async fn is_cosigned(&self, size: TreeSize, deadline: Deadline) -> bool {
        loop {
            if self.node.cosigned().is_some_and(|checkpoint| checkpoint.body.size >= size) {
                return true;
            }
            match timeout_at(deadline.soft, self.node.wait_cosigned(size)).await {
                Ok(Ok(_)) => return true,
                Ok(Err(ReadError::TimedOut { .. })) if deadline.left() > Duration::ZERO => {}
                Ok(Err(_)) | Err(_) => return false,
            }
        }
    }

    /// A size that lies beyond the tree after a linearizable read: evidence of a rollback, if it was cosigned.
    pub(crate) fn beyond(&self, what: &str, asked: u64, size: TreeSize) -> Refused {
        self.metrics.resume_points_beyond.inc();
        tracing::error!(
            asked,
            size = size.0,
            what,
            "a caller requested a tree size beyond the end of this ledger"
        );
        let message = format!("{what} {asked} is beyond the tree of {size} leaves");
        Refused::new(Reason::ResumePointUnavailable, message).with(metadata::TREE_SIZE, size)
    }

    /// Whether the server is to end.
    pub(crate) fn is_stopping(&self) -> bool {
        *self.stopping.borrow()
    }

    /// What a stream ends with when the server does.
    pub(crate) fn stopped() -> Refused {
        Refused::new(Reason::Halted, "this node is stopping; continue with another member")
    }
}
