//! The messages between the workers and tasks of one node. `queues.rs` lists the receiver of each.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use muniment_core::checkpoint::CheckpointBody;
use muniment_core::state_digest::{SnapshotSignature, SnapshotStatement, StateDigest};
use muniment_core::{BureauNumber, LeafIndex, LogIndex, NodeId, RaftTerm, TreeSize};
use muniment_state_machine::state::Spill;
use muniment_state_machine::{StateView, VerifiedBatch, VerifyContext};
use muniment_storage::StorageError;
use muniment_storage::ledger::{BackgroundSync, Checkpoints, RecoveryPointJob, SnapshotJob, View};
use openraft::AsyncRuntime;
use openraft::storage::ApplyResponder;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::log::snapshot::SnapshotData;
use crate::log::type_config::{RaftLogId, RaftMembership, TypeConfig};
use crate::peers::peer_messages::SignedBody;
use crate::submission::{PartResult, SignedPart, Submission};

/// Submissions that wait to be signed in one admission: a single one, or a group that must keep its order.
pub(crate) struct Waiting {
    pub(crate) submissions: Vec<Submission>,
    pub(crate) done: oneshot::Sender<PartResult>,
}

pub(crate) struct Proposal {
    /// The node that it came from. Parts of different nodes take turns.
    pub(crate) from: NodeId,
    pub(crate) part: SignedPart,
    /// The payer against whose in-flight limit it counts, once the rate limiter has admitted it.
    pub(crate) charged: Option<Payer>,
    pub(crate) done: oneshot::Sender<PartResult>,
}

/// The bureau whose rate limits a part counts against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Payer {
    pub(crate) bureau: BureauNumber,
    /// Whether another bureau's node sent it. Such parts have separate buckets: any node that has seen an
    /// admission can resend it while its signature is valid, and would use up the signer's node's rate.
    pub(crate) is_relayed: bool,
}

pub(crate) enum ApplyCommand<Rt: AsyncRuntime> {
    Entry(CommittedEntry<Rt>),
    /// The next committed entries, which are to be read from the log.
    Backlog(Backlog),
    /// No leader can be reached. Apply what the node's own log marks as committed.
    KnownCommitted,
    /// Time has passed, so a recovery point may be due.
    Tick,
    /// Make a recovery point now, with a state dump.
    RecoveryPoint(oneshot::Sender<Result<(), StorageError>>),
    /// This derived leaf is cosigned. Make a recovery point, then offer the snapshot that it certifies.
    Offer(LeafIndex),
    Install(SnapshotData, oneshot::Sender<Result<(), String>>),
}

/// An entry that openraft has delivered for applying.
pub(crate) struct CommittedEntry<Rt: AsyncRuntime> {
    pub(crate) log_id: RaftLogId,
    pub(crate) content: Content,
    /// The proposer, on the leader.
    pub(crate) responder: Option<ApplyResponder<TypeConfig<Rt>>>,
}

pub(crate) enum Content {
    Blank,
    Membership(RaftMembership),
    /// A batch on its way through the verify stage.
    Batch {
        bytes: usize,
        verifying: Verifying,
    },
}

pub(crate) enum Verifying {
    ByWorker(oneshot::Receiver<VerifiedBatch>),
    /// The apply worker verifies it itself.
    Inline(VerifyContext, Bytes),
}

/// Committed entries that the apply worker is to read from the log. It grows until the worker takes it.
#[derive(Clone)]
pub(crate) struct Backlog(Arc<Mutex<Option<BacklogExtent>>>);

#[derive(Clone, Copy, Debug)]
pub(crate) struct BacklogExtent {
    pub(crate) upto: RaftLogId,
    /// Bytes of the batches, which already count as unapplied.
    pub(crate) bytes: usize,
}

impl Backlog {
    pub(crate) fn begin(extent: BacklogExtent) -> Self {
        Self(Arc::new(Mutex::new(Some(extent))))
    }

    /// Adds an entry; `false` if the backlog was taken before.
    pub(crate) fn extend(&self, upto: RaftLogId, bytes: usize) -> bool {
        let mut extent = self.0.lock();
        if let Some(extent) = &mut *extent {
            *extent = BacklogExtent { upto, bytes: extent.bytes + bytes };
        }
        extent.is_some()
    }

    pub(crate) fn take(&self) -> Option<BacklogExtent> {
        self.0.lock().take()
    }
}

pub(crate) enum SyncTask {
    /// Flushes what was written, so that dirty pages don't pile up.
    Background(BackgroundSync),
    /// A derived leaf is in the ledger. Its snapshot is kept for others, and the log up to it may be purged.
    Confirm { files: View, at: LogIndex, leaf: LeafIndex },
    /// Writes changed objects to the object store. The recovery point with their partial dump comes first.
    Spill(Arc<Spill>),
    /// Signals when all earlier tasks are done.
    Barrier(oneshot::Sender<()>),
    RecoveryPoint {
        job: Box<RecoveryPointJob>,
        /// Notified when it is durable.
        done: Option<oneshot::Sender<Result<(), StorageError>>>,
    },
}

pub(crate) enum SnapshotTask {
    /// The log has a snapshot mark. A later one empties the slot if the worker has not taken it yet.
    Mark(MarkSlot),
    /// A derived leaf is cosigned. If its digest is that of the pending snapshot, that is certified.
    Check { files: View, leaf: LeafIndex },
}

pub(crate) type MarkSlot = Arc<Mutex<Option<SnapshotMark>>>;

/// A state whose digest is to be signed.
pub(crate) struct SnapshotMark {
    pub(crate) state: StateView,
    /// Writes its dump. `None` if the disk has no room for one.
    pub(crate) job: Option<SnapshotJob>,
    /// Notified when its recovery point is durable.
    pub(crate) synced: oneshot::Receiver<Result<(), StorageError>>,
}

pub(crate) type RootPrefix = [u8; 8];

/// A leader and this node disagree about the tree at one size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Divergence {
    /// The Raft term of that leader.
    pub(crate) raft_term: RaftTerm,
    pub(crate) size: TreeSize,
    pub(crate) ours: RootPrefix,
    pub(crate) leaders: RootPrefix,
}

/// A tree size at which the apply worker found a seal mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SealMark {
    pub(crate) size: TreeSize,
    /// The node's uptime then.
    pub(crate) at: Duration,
}

pub(crate) enum SealTask {
    /// The log has a seal mark at this size.
    Mark(SealMark),
    /// A peer sent signatures, or none. The response may have those that this node holds.
    Request(NodeId, SignedBody, oneshot::Sender<SignedBody>),
    /// A peer responded with signatures.
    Response(SignedBody),
    /// Resend the signatures that have not led to a checkpoint yet.
    Tick,
    /// A peer reported that this node signed this body before losing its log. The time is in Unix seconds.
    SignedBefore(CheckpointBody, u64),
    /// The evidence files were reopened. The sender is notified once nothing more is written to the old ones.
    Reopened(Checkpoints, oneshot::Sender<()>),
}

pub(crate) enum DeriveTask {
    /// This node computed and signed a state digest.
    Own(StateDigest, SnapshotSignature),
    /// A peer's statement. The response is this node's own statement for that snapshot.
    Received(SnapshotStatement, Option<oneshot::Sender<Option<SnapshotStatement>>>),
}

/// A request to fetch the snapshot at `log_id` from a node.
pub(crate) struct FetchRequest {
    pub(crate) from: NodeId,
    pub(crate) log_id: RaftLogId,
}

/// The data that a node lacks before it can use its evidence files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    /// Bytes of the files, which other members have.
    Bytes,
    /// A state from which the Raft log continues. Another member's snapshot replaces it.
    State,
    /// The lost Raft log up to this entry, which the leader resends.
    Log(LogIndex),
}

/// A request of the apply worker. The node neither leads nor campaigns until the work is done.
pub(crate) enum RepairRequest {
    /// Repair the worker's files. It writes nothing until `done`.
    Files {
        missing: Missing,
        /// Receives whether all files were checked, not only those known to be damaged.
        done: oneshot::Sender<bool>,
    },
    /// The worker rebuilds its object store by itself, and drops the sender when it has finished.
    Store(oneshot::Receiver<()>),
}
