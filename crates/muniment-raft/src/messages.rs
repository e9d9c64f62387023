//! What the workers and tasks of one node tell each other. Who receives a message stands in `queues.rs`.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use muniment_core::checkpoint::CheckpointBody;
use muniment_core::derived::{Derived, DerivedSignature, DerivedStatement};
use muniment_core::{BureauNumber, LeafIndex, LogIndex, NodeId, RaftTerm, TreeSize};
use muniment_ledger::{VerifiedBatch, VerifyContext};
use muniment_store::StorageError;
use muniment_store::ledger::{BackgroundSync, Checkpoints, SyncPointJob, View};
use openraft::AsyncRuntime;
use openraft::storage::ApplyResponder;
use tokio::sync::oneshot;

use crate::log::snapshot::SnapshotData;
use crate::log::type_config::{RaftLogId, RaftMembership, TypeConfig};
use crate::peers::peer_messages::SignedBody;
use crate::submission::{PartResult, SignedPart, Submission};

/// Submissions that wait to be signed, all in one admission: alone, or a group whose order must hold.
pub(crate) struct Waiting {
    pub(crate) submissions: Vec<Submission>,
    pub(crate) done: oneshot::Sender<PartResult>,
}

/// A part to propose.
pub(crate) struct Proposal {
    /// The node that it came from: parts of different nodes take turns.
    pub(crate) from: NodeId,
    pub(crate) part: SignedPart,
    /// Among whose submissions in flight it counts, once it was let pass.
    pub(crate) charged: Option<Payer>,
    pub(crate) done: oneshot::Sender<PartResult>,
}

/// Among whose submissions a part counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Payer {
    pub(crate) bureau: BureauNumber,
    /// Whether another bureau's node brought it. That has an account of its own: anybody who has seen an admission can bring it again,
    /// for as long as its signature counts, and would use up what the signer's own node may bring.
    pub(crate) is_carried: bool,
}

/// What the apply worker is told.
pub(crate) enum ApplyCommand<Rt: AsyncRuntime> {
    /// The next committed entry.
    Entry(CommittedEntry<Rt>),
    /// The next committed entries, which are to be read from the log.
    Backlog(Backlog),
    /// No leader can be reached: apply what the node's own log knows to be committed.
    KnownCommitted,
    /// Time has passed: a sync point may be due.
    Tick,
    /// Make a sync point now, with a world dump.
    SyncPoint(oneshot::Sender<Result<(), StorageError>>),
    /// This derived leaf is cosigned: make a sync point, and then offer the point that the leaf speaks of.
    Offer(LeafIndex),
    /// Put another node's sync point in the place of this node's files.
    Install(SnapshotData, oneshot::Sender<Result<(), String>>),
}

/// An entry that openraft handed over.
pub(crate) struct CommittedEntry<Rt: AsyncRuntime> {
    pub(crate) log_id: RaftLogId,
    pub(crate) content: Content,
    /// The proposer, on the leader.
    pub(crate) responder: Option<ApplyResponder<TypeConfig<Rt>>>,
}

/// What a committed entry carries.
pub(crate) enum Content {
    Blank,
    Membership(RaftMembership),
    /// A batch on its way through the verify stage.
    Batch {
        bytes: usize,
        verifying: Verifying,
    },
}

/// A batch on its way through the stage.
pub(crate) enum Verifying {
    /// A worker has it.
    ByWorker(oneshot::Receiver<VerifiedBatch>),
    /// Whoever waits for it verifies it.
    ByWaiter(VerifyContext, Bytes),
}

/// Committed entries that the apply worker is to read from the log. It grows until that begins.
#[derive(Clone)]
pub(crate) struct Backlog(Arc<Mutex<Option<Left>>>);

/// What is left in the log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Left {
    /// The last entry.
    pub(crate) upto: RaftLogId,
    /// Bytes of the batches, which count as handed over.
    pub(crate) bytes: usize,
}

impl Backlog {
    pub(crate) fn begin(left: Left) -> Self {
        Self(Arc::new(Mutex::new(Some(left))))
    }

    /// Adds an entry; `false` if the backlog was taken before.
    pub(crate) fn extend(&self, upto: RaftLogId, bytes: usize) -> bool {
        let mut left = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(left) = &mut *left {
            *left = Left { upto, bytes: left.bytes + bytes };
        }
        left.is_some()
    }

    pub(crate) fn take(&self) -> Option<Left> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}

/// What the sync worker does.
pub(crate) enum SyncTask {
    /// Flushes what was written, so that dirty pages don't pile up.
    Background(BackgroundSync),
    /// A derived leaf is in the ledger: the point that it speaks of is kept for others, and the log may go behind it.
    Confirm { files: View, leaf: LeafIndex },
    /// Tells when everything before it is done.
    Barrier(oneshot::Sender<()>),
    /// Makes a sync point.
    Point {
        job: Box<SyncPointJob>,
        /// Told when it is durable.
        done: Option<oneshot::Sender<Result<(), StorageError>>>,
    },
}

/// First bytes of a root.
pub(crate) type RootPrefix = [u8; 8];

/// A leader and this node disagree about the tree at one size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Divergence {
    /// The leader is that of this term.
    pub(crate) raft_term: RaftTerm,
    pub(crate) size: TreeSize,
    pub(crate) ours: RootPrefix,
    pub(crate) leaders: RootPrefix,
}

/// A size that members sign, as the apply worker met it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SealMark {
    pub(crate) size: TreeSize,
    /// When, in the node's life.
    pub(crate) at: Duration,
}

/// What the seal worker is told.
pub(crate) enum SealTask {
    /// The log marks a size.
    Mark(SealMark),
    /// A peer sent lines; the answer is what this node holds.
    Lines(SignedBody, Option<oneshot::Sender<SignedBody>>),
    /// What is not cosigned yet is sent again.
    Tick,
    /// This node signed this body at this time, in seconds since 1970, before it lost its log: others had kept it.
    SignedBefore(CheckpointBody, u64),
    /// The evidence files are others now; told when nothing goes to the old ones any more.
    Reopened(Checkpoints, oneshot::Sender<()>),
}

/// What the derive task is told.
pub(crate) enum DeriveTask {
    /// This node derived and signed.
    Own(Derived, DerivedSignature),
    /// A peer's statement; the answer is this node's own of that size.
    Heard(DerivedStatement, Option<oneshot::Sender<Option<DerivedStatement>>>),
}

/// A node to take over from, and the point.
pub(crate) struct Order {
    pub(crate) from: NodeId,
    pub(crate) log_id: RaftLogId,
}

/// What keeps a node from using its evidence files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    /// Bytes of theirs: other members have them.
    Bytes,
    /// A world state that the Raft log leads on from: another member's derived point takes its place.
    State,
    /// The Raft log up to this entry, which it lost: the leader sends it again.
    Log(LogIndex),
}

/// The apply worker's files are to be repaired; it writes nothing until `done`.
pub(crate) struct RepairOrder {
    pub(crate) missing: Missing,
    /// Is told whether all files were checked, not only those that were known to be damaged.
    pub(crate) done: oneshot::Sender<bool>,
}
