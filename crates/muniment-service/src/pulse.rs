//! What the node last said about itself, and its newest cosigned checkpoint: asked for once, for all who need it.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use muniment_core::TreeSize;
use muniment_core::checkpoint::Checkpoint;
use muniment_raft::{Following, LedgerView, NodeState, ReadError, Status};
use tokio::sync::watch;

use crate::node::Node;

/// Between two looks at the node's status.
const PERIOD: Duration = Duration::from_millis(100);
/// Between two looks at its checkpoints: a burst of them must not wake everybody for each.
const PAUSE: Duration = Duration::from_millis(5);

/// How long a replica may lag before it says so.
pub(crate) const LAG_MAX: Duration = Duration::from_secs(10);

/// The node's status, at most a tenth of a second old. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Pulse {
    newest: Arc<Mutex<Beat>>,
}

/// One look at the node.
#[derive(Clone)]
pub(crate) struct Beat {
    pub(crate) status: Arc<Status>,
    /// Since when no leader is known; none while one is.
    pub(crate) leaderless_since: Option<Instant>,
    /// Set on a replica.
    pub(crate) following: Option<Following>,
}

impl Beat {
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

impl Pulse {
    /// A first look.
    pub(crate) fn of(node: &Node) -> Self {
        let status = Arc::new(node.status());
        let leaderless_since = status.leader.is_none().then(Instant::now);
        Self { newest: Arc::new(Mutex::new(Beat { status, leaderless_since, following: node.following() })) }
    }

    /// The newest look.
    pub(crate) fn beat(&self) -> Beat {
        self.newest.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Looks until `stop` says so; `each` is called with every look.
    pub(crate) async fn run(self, node: Node, mut stop: watch::Receiver<bool>, each: impl Fn(&Beat)) {
        loop {
            let status = Arc::new(node.status());
            let before = self.beat().leaderless_since;
            let leaderless_since = match status.leader {
                Some(_) => None,
                None => before.or_else(|| Some(Instant::now())),
            };
            let beat = Beat { status, leaderless_since, following: node.following() };
            each(&beat);
            *self.newest.lock().unwrap_or_else(PoisonError::into_inner) = beat;
            if stopped_within(&mut stop, PERIOD).await {
                return;
            }
        }
    }
}

/// Whether a stop was asked for before the time was over.
pub(crate) async fn stopped_within(stop: &mut watch::Receiver<bool>, time: Duration) -> bool {
    // A sender that is gone is a server that is gone.
    matches!(tokio::time::timeout(time, stop.wait_for(|stop| *stop)).await, Ok(Ok(_) | Err(_)))
}

/// A cosigned checkpoint, and a view that covers it.
#[derive(Clone)]
pub(crate) struct Sealed {
    pub(crate) checkpoint: Arc<Checkpoint>,
    pub(crate) view: Arc<LedgerView>,
}

/// Hands on each checkpoint of the node that is newer, with a view that covers it. Ends with the node, or when `stop` says so.
pub(crate) async fn follow_seals(
    node: Node,
    sealed: watch::Sender<Option<Sealed>>,
    mut stop: watch::Receiver<bool>,
) {
    let mut next = TreeSize(1);
    loop {
        let cosigned = tokio::select! {
            cosigned = node.wait_cosigned(next) => cosigned,
            _ = stop.wait_for(|stop| *stop) => return,
        };
        match cosigned.and_then(|checkpoint| Ok(Sealed { view: node.view()?, checkpoint })) {
            Ok(newest) if newest.view.size >= newest.checkpoint.body.size => {
                next = TreeSize(newest.checkpoint.body.size.0 + 1);
                sealed.send_replace(Some(newest));
                if stopped_within(&mut stop, PAUSE).await {
                    return;
                }
            }
            // Its own entries are not all applied again yet.
            Ok(_) => {
                if stopped_within(&mut stop, PERIOD).await {
                    return;
                }
            }
            Err(error) if !goes_on(&node, &error, &mut stop).await => return,
            Err(_) => {}
        }
    }
}

/// Whether a node that did not answer may do so later; waits a moment where it would answer the same at once.
async fn goes_on(node: &Node, error: &ReadError, stop: &mut watch::Receiver<bool>) -> bool {
    let is_over = matches!(node.status().state, NodeState::Failed(_) | NodeState::Stopped);
    let answers_at_once = matches!(error, ReadError::NotReadable(_) | ReadError::Damaged(_));
    !(is_over || answers_at_once && stopped_within(stop, PERIOD).await)
}
