//! The state shared by a server's methods, and the header of every response.

use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_core::founding::Founding;
use muniment_core::{BureauNumber, LedgerId, NodeId, Reason, Suite, TreeSize, UnixMillis};
use muniment_proto::header::{Freshness, Header, Leader};
use muniment_proto::{metadata, v1};
use muniment_raft::{Environment as _, Evaluator, FeedServer, LedgerView, ReadError, SystemEnvironment};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout_at;

use crate::deadline::Deadline;
use crate::deletion::{Matters, Progress};
use crate::ledger_access::LedgerAccess;
use crate::metrics::Metrics;
use crate::node::Node;
use crate::options::ServiceLimits;
use crate::rate_limit::{IngressRates, StreamSlots};
use crate::read::receipt_proofs::ReceiptProofs;
use crate::read::retention::OldestReport;
use crate::read::secondary_index::SecondaryIndex;
use crate::refused::{ApiResult, Refused};
use crate::restart_check::RestartCheck;
use crate::status_cache::{CosignedView, StatusCache};
use crate::write_log::WriteLog;

pub(crate) struct Service {
    pub(crate) node: Node,
    /// A member's feed for its replicas and backups.
    pub(crate) feed: Option<FeedServer>,
    pub(crate) founding: Founding,
    pub(crate) ledger_id: LedgerId,
    /// The node's own bureau. The node signs admissions for this bureau's clients.
    pub(crate) bureau: BureauNumber,
    pub(crate) limits: ServiceLimits,
    pub(crate) access: Arc<LedgerAccess>,
    pub(crate) write_log: WriteLog,
    pub(crate) rates: IngressRates,
    pub(crate) watches: StreamSlots,
    pub(crate) submit_streams: StreamSlots,
    /// The remaining budget of unacknowledged bytes, shared by all submit streams.
    pub(crate) submit_streams_bytes: Arc<Semaphore>,
    pub(crate) index: SecondaryIndex,
    /// Evaluates other members' questions for as long as the server runs.
    _evaluator: Arc<dyn Evaluator>,
    pub(crate) counts: crate::read::holdings::Counts,
    pub(crate) dossiers: crate::read::dossiers::Dossiers,
    pub(crate) receipt_proofs: ReceiptProofs,
    pub(crate) keep_expired: bool,
    /// Locked only to copy or set it.
    pub(crate) deletion: Mutex<Progress>,
    pub(crate) matters: Matters,
    pub(crate) oldest_report: OldestReport,
    pub(crate) metrics: Metrics,
    pub(crate) status_cache: StatusCache,
    pub(crate) restart: RestartCheck,
    pub(crate) commit: &'static str,
    /// The newest cosigned checkpoint; none before the node has recovered.
    pub(crate) cosigned_view: watch::Receiver<Option<CosignedView>>,
    /// Set when the server is stopping. Streams then end too.
    pub(crate) stopping: watch::Receiver<bool>,
    /// When this node's copy was last known to be current: the start of its latest linearizable read. Locked
    /// only to read or set it.
    current_at: Mutex<Option<Instant>>,
}

/// The parts of a [`Service`] that the server creates.
pub(crate) struct ServiceParts {
    pub(crate) access: Arc<LedgerAccess>,
    pub(crate) index: SecondaryIndex,
    pub(crate) keep_expired: bool,
    pub(crate) metrics: Metrics,
    pub(crate) status_cache: StatusCache,
    pub(crate) restart: RestartCheck,
    pub(crate) commit: &'static str,
    pub(crate) cosigned_view: watch::Receiver<Option<CosignedView>>,
    pub(crate) stopping: watch::Receiver<bool>,
}

impl Service {
    pub(crate) fn new(
        node: Node,
        founding: Founding,
        limits: ServiceLimits,
        parts: ServiceParts,
    ) -> Arc<Self> {
        let ServiceParts {
            access,
            index,
            metrics,
            status_cache,
            restart,
            commit,
            cosigned_view,
            stopping,
            ..
        } = parts;
        let evaluator: Arc<dyn Evaluator> = Arc::new(index.clone());
        if let Ok(member) = node.member() {
            member.set_evaluator(Arc::downgrade(&evaluator));
        }

        Arc::new(Self {
            _evaluator: evaluator,
            counts: Default::default(),
            dossiers: Default::default(),
            receipt_proofs: ReceiptProofs::default(),
            keep_expired: parts.keep_expired,
            deletion: Mutex::default(),
            matters: Matters::default(),
            oldest_report: OldestReport::default(),
            ledger_id: founding.ledger_id(),
            bureau: access.bureau,
            access,
            write_log: WriteLog::default(),
            rates: IngressRates::new(limits.rates),
            watches: StreamSlots::new("watches", limits.watches_per_bureau_max),
            submit_streams: StreamSlots::new("submit streams", limits.submit_streams_per_bureau_max),
            submit_streams_bytes: Arc::new(Semaphore::new(limits.submit_streams_bytes_max)),
            current_at: Mutex::new(None),
            feed: node.member().ok().cloned().map(FeedServer::new),
            node,
            founding,
            limits,
            index,
            metrics,
            status_cache,
            restart,
            commit,
            cosigned_view,
            stopping,
        })
    }

    pub(crate) const fn suite(&self) -> Suite {
        self.founding.suite
    }

    pub(crate) fn now() -> UnixMillis {
        SystemEnvironment.now()
    }

    /// The header of a response that reflects a tree of `size` leaves.
    pub(crate) fn header_at(&self, size: TreeSize) -> v1::ResponseHeader {
        let mut status = self.status_cache.latest().status;
        if status.leader.is_none() {
            // The cached status may predate the election, and a leader hint saves the caller a search.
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

    /// The header of a response that reflects no particular tree: the node's current size, or 0 in recovery.
    pub(crate) fn header(&self) -> v1::ResponseHeader {
        self.header_at(self.node.view().map_or(TreeSize(0), |view| view.size))
    }

    /// The leader hint for a node: its ID and client address.
    pub(crate) fn leader(&self, node_id: NodeId) -> Leader {
        let listed = || Some(self.node.roster().node(node_id)?.contact.client_address.clone());
        let client_address = self.restart.introductions.peer(node_id).map(|peer| peer.client_address);
        Leader { node_id, client_address: client_address.or_else(listed).unwrap_or_default() }
    }

    /// Returns a view as fresh as the caller requires.
    ///
    /// A stale read with a maximum lag uses the local copy if that was known to be current recently enough.
    /// Otherwise it becomes a linearizable read.
    pub(crate) async fn view(&self, freshness: Freshness, deadline: Deadline) -> ApiResult<Arc<LedgerView>> {
        match freshness {
            Freshness::Linearizable => self.linearizable(deadline).await,
            Freshness::StaleOk { max_lag: None } => Ok(self.node.view()?),
            Freshness::StaleOk { max_lag: Some(max_lag) } => {
                let known = *self.current_at.lock();
                if known.is_some_and(|known| known.elapsed() <= max_lag) {
                    return Ok(self.node.view()?);
                }

                let result = self.linearizable(deadline).await;
                result.map_err(|refused| match refused.reason() {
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

    async fn linearizable(&self, deadline: Deadline) -> ApiResult<Arc<LedgerView>> {
        let started = Instant::now();
        let view = self.node.read_index_within(deadline.left()).await?;
        let mut current_at = self.current_at.lock();
        *current_at = (*current_at).max(Some(started));
        Ok(view)
    }

    /// Waits for a checkpoint of `size` leaves that q bureaus cosigned; false if there is none by `deadline`.
    pub(crate) async fn wait_cosigned(&self, size: TreeSize, deadline: Deadline) -> bool {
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

    /// Logs and returns the error for a size that is beyond the tree even after a linearizable read. If that
    /// size was cosigned, this is evidence of a rollback.
    pub(crate) fn beyond_tree(&self, what: &str, asked: u64, size: TreeSize) -> Refused {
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

    pub(crate) fn is_stopping(&self) -> bool {
        *self.stopping.borrow()
    }

    /// The error that ends a stream when the server stops.
    pub(crate) fn stopping_error() -> Refused {
        Refused::new(Reason::Halted, "this node is stopping; continue with another member")
    }
}
