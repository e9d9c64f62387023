//! Submissions to the ledger, and all their possible outcomes.

use std::time::Duration;

use bytes::Bytes;
use muniment_core::record::NewRecord;
use muniment_core::{LogIndex, NodeId, Reason, RequestId, TreeSize, UnixMillis};
use muniment_state_machine::{Outcome, Rejection};
use thiserror::Error;

use crate::bureau_rates::OverRate;

/// Records under one request ID. They become consecutive leaves in one Raft entry, or none does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Submission {
    /// UUIDv7 of the submission; the same for a retry.
    pub request_id: RequestId,
    /// The records, in order, at least one.
    pub records: Vec<NewRecord>,
    /// The stage that the submitter waits for.
    pub wait: Wait,
}

impl Submission {
    /// Whether all its records may use the disk reserve.
    pub(crate) fn is_urgent(&self) -> bool {
        self.records.iter().all(|record| crate::urgent::is_urgent(&record.bytes))
    }
}

/// An admission that was signed elsewhere, with its records, as `batch::encode_admission_part` writes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedPart {
    /// The encoded part. It is indivisible, and is resent unchanged to a new leader.
    pub bytes: Bytes,
    /// Records in it.
    pub records: u32,
    /// The stage that its submitters wait for.
    pub wait: Wait,
}

/// The stage that a submitter waits for. It decides when the leader marks the next seal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wait {
    /// Durable on a majority. This gives an acknowledgement, but no evidence yet.
    Committed,
    /// Under a checkpoint that q bureaus cosigned; see [`crate::Handle::wait_cosigned`].
    Cosigned,
    /// The same, for a submitter that has no use for the commit alone. Its entry may wait for the next seal.
    /// Only leaders that support rules version 4 accept it from another node.
    CosignedOnly,
}

impl Wait {
    /// What submitters that share an admission wait for.
    pub(crate) fn of_all(waits: impl Iterator<Item = Self>) -> Self {
        waits.reduce(|all, next| if all == next { all } else { Self::Cosigned }).unwrap_or(Self::Committed)
    }
}

/// The outcome of a submission's records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubmissionOutcome {
    /// One outcome for each record, in order.
    pub outcomes: Vec<Outcome>,
    /// The ledger's time of the entry.
    pub accepted_at: UnixMillis,
    /// The entry that contains the records.
    pub log_index: LogIndex,
    /// Tree size after that entry: wait for a checkpoint of at least this size to get receipts.
    pub size: TreeSize,
}

/// Why a submission has no outcome.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum SubmitError {
    /// A definite failure: nothing was written, and nothing will be.
    #[error("nothing was written: {0}")]
    NotWritten(#[from] Refusal),
    /// The records may or may not be in the ledger.
    #[error("outcome unknown: {0}; retry with the same request id and bytes")]
    OutcomeUnknown(String),
}

pub(crate) type PartResult = Result<SubmissionOutcome, SubmitError>;

/// Why nothing was written.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Refusal {
    /// The admission was refused whole by every member.
    #[error("the admission was refused: {} ({})", .0.detail, .0.reason.name())]
    Rejected(Rejection),
    /// The submission exceeds a size limit.
    #[error("{what}: {found} exceeds the limit of {limit}; split the submission")]
    TooLarge {
        /// The quantity that is too large.
        what: &'static str,
        /// Its value.
        found: usize,
        /// The limit.
        limit: usize,
    },
    /// A submission without a record.
    #[error("the submission has no records")]
    Empty,
    /// The node can't keep up.
    #[error("overloaded: {what}; retry after {} ms", .retry_after.as_millis())]
    Overloaded {
        /// The stage that is behind.
        what: &'static str,
        /// The delay after which a retry may succeed.
        retry_after: Duration,
    },
    /// The bureau has exceeded a rate limit at the leader.
    #[error("bureau {} is {} at the leader; retry after {} ms", .0.bureau, .0, .0.retry_after.as_millis())]
    RateLimited(OverRate),
    /// The leader's disk, or one that a majority needs, is at its reserve.
    #[error("storage full: the disk reserve is reached on nodes {}; free space or grow the disks", nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "))]
    StorageFull {
        /// The nodes whose disks are full.
        nodes: Vec<NodeId>,
    },
    /// The leader's clock is wrong, and it is transferring leadership.
    #[error(
        "clock unsynced: this node's clock is {}; use another member", off_by(*.ahead_ms)
    )]
    ClockUnsynced {
        /// How far ahead, in milliseconds; negative if behind.
        ahead_ms: i64,
    },
    /// No leader accepted it in time.
    #[error("no leader accepted it within {} ms; a majority of voters must be reachable", .waited.as_millis())]
    NoQuorum {
        /// How long this node tried.
        waited: Duration,
    },
    /// Another node leads. This is only sent between nodes, and the router retries.
    #[error("this node is not the leader")]
    NotLeader {
        /// The leader, as far as the refusing node knows.
        leader: Option<NodeId>,
    },
    /// The node's disk has lost durable state.
    #[error("this node does not accept writes: {0}; use another member")]
    RolledBack(String),
    /// The node does not run.
    #[error("this node does not accept writes: {0}")]
    NotRunning(String),
}

impl SubmitError {
    /// The reason code that clients receive.
    #[must_use]
    pub const fn reason(&self) -> Reason {
        match self {
            Self::OutcomeUnknown(_) => Reason::OutcomeUnknown,
            Self::NotWritten(refusal) => refusal.reason(),
        }
    }
}

/// Describes a clock that is `ahead_ms` ahead of the members' median.
#[must_use]
pub fn off_by(ahead_ms: i64) -> String {
    let side = if ahead_ms < 0 { "behind" } else { "ahead of" };
    format!("{} ms {side} the members' median", ahead_ms.unsigned_abs())
}

impl Refusal {
    /// The reason code that clients receive.
    #[must_use]
    pub const fn reason(&self) -> Reason {
        match self {
            Self::Rejected(rejection) => rejection.reason,
            Self::TooLarge { .. } => Reason::RecordTooLarge,
            Self::Empty => Reason::InvalidRecord,
            Self::Overloaded { .. } => Reason::Overloaded,
            Self::RateLimited(_) => Reason::RateLimited,
            Self::StorageFull { .. } => Reason::StorageFull,
            Self::ClockUnsynced { .. } => Reason::ClockUnsynced,
            Self::NoQuorum { .. } => Reason::NoQuorum,
            Self::NotLeader { .. } => Reason::NotLeader,
            Self::RolledBack(_) => Reason::DiskRolledBack,
            Self::NotRunning(_) => Reason::Halted,
        }
    }
}
