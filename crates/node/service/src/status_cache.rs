//! Polls the node's status and follows its newest cosigned checkpoint, once for all users.

use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_core::TreeSize;
use muniment_core::checkpoint::Checkpoint;
use muniment_raft::{LedgerView, NodeState, ReadError, Status};
use muniment_replica::Following;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::node::Node;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The pause after publishing a checkpoint, so that a burst does not wake every watcher for each one.
const CHECKPOINT_PAUSE: Duration = Duration::from_millis(5);

/// How long a replica may lag before it reports that it is cut off.
pub(crate) const LAG_MAX: Duration = Duration::from_secs(10);

/// The node's status, at most a tenth of a second old. Cheap to clone.
#[derive(Clone)]
pub(crate) struct StatusCache {
    newest: Arc<Mutex<StatusSample>>,
}

#[derive(Clone)]
pub(crate) struct StatusSample {
    pub(crate) status: Arc<Status>,
    /// When the node stopped knowing a leader; `None` while it knows one.
    pub(crate) leaderless_since: Option<Instant>,
    /// Set on a replica.
    pub(crate) following: Option<Following>,
}

impl StatusSample {
    /// Why this node has learnt of no new records for 10 s, if it has not.
    pub(crate) fn cut_off(&self) -> Option<String> {
        match &self.following {
            None => self.status.quorum_lost.as_ref().map(ToString::to_string),
            Some(Following { lag, fault, .. }) => {
                let fault = fault.as_ref().filter(|_| *lag > LAG_MAX)?;
                Some(format!("this replica has not been current for {} s: {fault}", lag.as_secs()))
            }
        }
    }
}

impl StatusCache {
    pub(crate) fn of(node: &Node) -> Self {
        let status = Arc::new(node.status());
        let leaderless_since = status.leader.is_none().then(Instant::now);
        Self {
            newest: Arc::new(Mutex::new(StatusSample {
                status,
                leaderless_since,
                following: node.following(),
            })),
        }
    }

    pub(crate) fn latest(&self) -> StatusSample {
        self.newest.lock().clone()
    }

    /// Polls until `stop` is set, and calls `on_sample` with every sample.
    pub(crate) async fn run(
        self,
        node: Node,
        mut stop: watch::Receiver<bool>,
        on_sample: impl Fn(&StatusSample),
    ) {
        loop {
            let status = Arc::new(node.status());
            let before = self.latest().leaderless_since;
            let leaderless_since = match status.leader {
                Some(_) => None,
                None => before.or_else(|| Some(Instant::now())),
            };

            let sample = StatusSample { status, leaderless_since, following: node.following() };
            on_sample(&sample);
            *self.newest.lock() = sample;

            if stopped_within(&mut stop, POLL_INTERVAL).await {
                return;
            }
        }
    }
}

/// Waits up to `time`, and returns whether a stop was requested.
pub(crate) async fn stopped_within(stop: &mut watch::Receiver<bool>, time: Duration) -> bool {
    // A dropped sender means that the server is gone.
    matches!(tokio::time::timeout(time, stop.wait_for(|stop| *stop)).await, Ok(Ok(_) | Err(_)))
}

/// A cosigned checkpoint, and a view that covers it.
#[derive(Clone)]
pub(crate) struct CosignedView {
    pub(crate) checkpoint: Arc<Checkpoint>,
    pub(crate) view: Arc<LedgerView>,
}

/// Publishes each newer cosigned checkpoint with a covering view, until the node stops or `stop` is set.
pub(crate) async fn follow_checkpoints(
    node: Node,
    sender: watch::Sender<Option<CosignedView>>,
    mut stop: watch::Receiver<bool>,
) {
    let mut next = TreeSize(1);
    loop {
        let cosigned = tokio::select! {
            cosigned = node.wait_cosigned(next) => cosigned,
            _ = stop.wait_for(|stop| *stop) => return,
        };

        match cosigned.and_then(|checkpoint| Ok(CosignedView { view: node.view()?, checkpoint })) {
            Ok(newest) if newest.view.size >= newest.checkpoint.body.size => {
                next = TreeSize(newest.checkpoint.body.size.0 + 1);
                sender.send_replace(Some(newest));
                if stopped_within(&mut stop, CHECKPOINT_PAUSE).await {
                    return;
                }
            }
            // The node has not yet replayed all the entries that the checkpoint covers.
            Ok(_) => {
                if stopped_within(&mut stop, POLL_INTERVAL).await {
                    return;
                }
            }
            Err(error) if !should_retry(&node, &error, &mut stop).await => return,
            Err(_) => {}
        }
    }
}

/// Whether to retry after a read error. Pauses first if a retry would fail again immediately.
async fn should_retry(node: &Node, error: &ReadError, stop: &mut watch::Receiver<bool>) -> bool {
    let has_stopped = matches!(node.status().state, NodeState::Failed(_) | NodeState::Stopped);
    let fails_at_once = matches!(error, ReadError::NotReadable(_) | ReadError::Damaged(_));
    !(has_stopped || fails_at_once && stopped_within(stop, POLL_INTERVAL).await)
}
