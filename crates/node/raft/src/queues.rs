//! The queues between the parts of a node.

use tokio::sync::mpsc;

use crate::environment::Environment;
use crate::messages::{
    ApplyCommand, DeriveTask, Divergence, FetchRequest, Proposal, RepairRequest, SealTask, SnapshotTask,
    SyncTask, Waiting,
};
use crate::peers::peer_messages::SignedBody;

/// A queue to which any part may send, and from which one part receives.
pub(crate) struct Queue<T> {
    sender: mpsc::UnboundedSender<T>,
    /// `None` once the receiving part has taken it.
    receiver: Option<mpsc::UnboundedReceiver<T>>,
}

/// All queues of a node, each named after what goes through it.
pub(crate) struct Queues<R: Environment> {
    pub(crate) apply: Queue<ApplyCommand<R::Runtime>>,
    pub(crate) seals: Queue<SealTask>,
    pub(crate) syncs: Queue<SyncTask>,
    /// From the apply worker, when a leader's root differs.
    pub(crate) divergences: Queue<Divergence>,
    /// To every other member.
    pub(crate) gossip: Queue<SignedBody>,
    pub(crate) submissions: Queue<Waiting>,
    pub(crate) proposals: Queue<Proposal>,
    /// From the apply worker to the snapshot worker.
    pub(crate) snapshots: Queue<SnapshotTask>,
    /// State digests signed by this node and by others.
    pub(crate) derive: Queue<DeriveTask>,
    /// Snapshots to fetch from a peer.
    pub(crate) fetches: Queue<FetchRequest>,
    /// From the apply worker, which waits meanwhile.
    pub(crate) repairs: Queue<RepairRequest>,
}

impl<T> Queue<T> {
    fn new() -> Self {
        let (sender, receiver) = mpsc::unbounded_channel();
        Self { sender, receiver: Some(receiver) }
    }

    pub(crate) fn sender(&self) -> mpsc::UnboundedSender<T> {
        self.sender.clone()
    }

    /// The receiving end, for the one part that reads this queue.
    pub(crate) fn take_receiver(&mut self) -> mpsc::UnboundedReceiver<T> {
        self.receiver.take().expect("a queue is read in one place")
    }
}

impl<R: Environment> Queues<R> {
    pub(crate) fn new() -> Self {
        Self {
            apply: Queue::new(),
            seals: Queue::new(),
            syncs: Queue::new(),
            divergences: Queue::new(),
            gossip: Queue::new(),
            submissions: Queue::new(),
            proposals: Queue::new(),
            snapshots: Queue::new(),
            derive: Queue::new(),
            fetches: Queue::new(),
            repairs: Queue::new(),
        }
    }
}
