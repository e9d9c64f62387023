//! The result of applying a batch: leaves for the store, outcomes for submitters and alarms for operators.

use std::fmt;
use std::ops::Deref;

use bytes::Bytes;
use muniment_core::batch::BatchError;
use muniment_core::record::RecordError;
use muniment_core::{
    Blind, Hash, LeafIndex, LedgerId, LogIndex, RaftTerm, Reason, RequestId, RulesVersion, Stub, TreeSize,
    UnixMillis, Verdict,
};
use thiserror::Error;

use crate::packed_terms::PackedTerms;

/// A batch's position in the Raft log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EntryPosition {
    /// Its log index.
    pub log_index: LogIndex,
    /// Its Raft term.
    pub raft_term: RaftTerm,
}

/// Bytes of a record, shared with the batch that they came in. `Debug` does not show them.
#[derive(Clone, PartialEq, Eq)]
pub struct RecordBytes(pub(crate) Bytes);

impl Deref for RecordBytes {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for RecordBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RecordBytes({})", self.len())
    }
}

/// A record that became a leaf, with all that the store and the index need.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leaf {
    /// Its stub.
    pub stub: Stub,
    /// Its blind.
    pub blind: Blind,
    /// Its bytes.
    pub record: RecordBytes,
    /// H("muniment/v1/record" 00 blind record).
    pub record_digest: Hash,
    /// Keys of its index terms, flags included, strictly ascending.
    pub term_keys: Vec<Hash>,
    /// Its record's index terms. Empty if the ledger wrote it.
    pub terms: PackedTerms,
    /// The end of its claimed time; 0 if it has none.
    pub occurred_until_ms: u64,
    /// The request ID of its submission, if it is that submission's first leaf.
    pub first_of: Option<RequestId>,
    /// The index of its admission in [`Applied::admissions`].
    pub admission: u32,
    /// Its position in that admission, from 0.
    pub position: u32,
    /// Position of its part in the batch, from 0.
    pub part: u32,
}

/// Why a record was not appended: a definite failure, nothing was written.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{reason}: {}: {detail}", if field.is_empty() { "record" } else { field })]
pub struct Rejection {
    /// The reason code in the API.
    pub reason: Reason,
    /// The field's path; empty if the problem concerns the whole record, its admission or its request ID.
    pub field: String,
    /// What is wrong, and what to do. Never personal data.
    pub detail: String,
}

impl Rejection {
    /// Creates a rejection.
    #[must_use]
    pub fn new(reason: Reason, field: impl Into<String>, detail: impl Into<String>) -> Self {
        Self { reason, field: field.into(), detail: detail.into() }
    }
}

impl From<RecordError> for Rejection {
    fn from(error: RecordError) -> Self {
        Self { reason: error.reason, field: error.field, detail: error.detail }
    }
}

/// The outcome for one record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It is a new leaf.
    Appended {
        /// The leaf.
        leaf: LeafIndex,
        /// The flags that the rules raised.
        verdict: Verdict,
        /// I01: the request ID was reused with other content. The client gets ALREADY_EXISTS with this leaf.
        reused_request_id: bool,
    },
    /// It is already in the ledger, so nothing was appended. Its verdict is in its stub.
    Duplicate {
        /// The existing leaf. `None` if the sequence number is older than the stream remembers; the record
        /// then counts as a duplicate without a comparison (`compared = false`).
        leaf: Option<LeafIndex>,
    },
    /// It was refused; nothing was appended.
    Rejected(Rejection),
}

/// The outcome for one admission.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdmissionOutcome {
    /// One outcome per record, in order.
    pub outcomes: Vec<Outcome>,
    /// Why the whole admission was dropped, which is also each record's rejection; `None` if it is valid.
    pub dropped: Option<Rejection>,
}

/// Why a snapshot statement was not appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SnapshotRefusal {
    /// Too few current members signed it.
    #[error("state digest at tree size {size}: {held} of {needed} required member signatures are valid")]
    Signatures {
        /// The statement's size.
        size: TreeSize,
        /// The number of members with a valid signature.
        held: u32,
        /// Members needed.
        needed: u32,
    },
    /// Its size or log index is ahead of the ledger.
    #[error("state digest at tree size {size}, log index {log_index}: it is ahead of the ledger")]
    Beyond {
        /// The statement's size.
        size: TreeSize,
        /// The statement's log index.
        log_index: LogIndex,
    },
    /// A statement of that size or a later one is a leaf already.
    #[error("state digest at tree size {size}: superseded by the one at size {newest}")]
    Superseded {
        /// The statement's size.
        size: TreeSize,
        /// Size of the newest statement.
        newest: TreeSize,
    },
    /// Checking it panicked.
    #[error("state digest: verification panicked")]
    Fault,
}

/// The outcome for one part of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PartOutcome {
    /// An admission.
    Admission(AdmissionOutcome),
    /// A snapshot statement: its leaf, or why it was refused.
    Derived(Result<LeafIndex, SnapshotRefusal>),
}

/// Something that an operator should know; the same on every node.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Alarm {
    /// The entry is not a batch, and had no effect.
    #[error("log index {log_index}: the entry is not a batch and has no effect: {error}")]
    NoBatch {
        /// Its log index.
        log_index: LogIndex,
        /// What is wrong with it.
        error: BatchError,
    },
    /// The entry belongs to another ledger, and had no effect.
    #[error("log index {log_index}: the entry belongs to ledger {found} and has no effect")]
    OtherLedger {
        /// Its log index.
        log_index: LogIndex,
        /// The ledger ID in the batch.
        found: LedgerId,
    },
    /// The batch states a rules version other than the one in force, which was used instead. An honest leader
    /// causes this only for entries that were in flight when the version was raised.
    #[error(
        "log index {log_index}: the leader of Raft term {raft_term} used rules version {named}, but version \
         {in_force} is in force and was applied; unless the version was just raised, investigate that member"
    )]
    RulesDiffer {
        /// Its log index.
        log_index: LogIndex,
        /// The Raft term of the leader that wrote it.
        raft_term: RaftTerm,
        /// The version in the batch.
        named: RulesVersion,
        /// The version that judged it.
        in_force: RulesVersion,
    },
    /// An invalid admission was dropped whole.
    #[error("log index {log_index}, part {part}: admission dropped: {rejection}")]
    AdmissionDropped {
        /// Its log index.
        log_index: LogIndex,
        /// Position of the part.
        part: u32,
        /// Why.
        rejection: Rejection,
    },
    /// Checking a part or a record panicked; it was refused.
    #[error("log index {log_index}, part {part}: verification panicked; the part is refused")]
    VerifyFault {
        /// Its log index.
        log_index: LogIndex,
        /// Position of the part.
        part: u32,
    },
    /// A rule panicked: the record was appended with X01 and without effects.
    #[error("leaf {leaf}: a rule panicked (X01): {message}")]
    RuleFault {
        /// The leaf.
        leaf: LeafIndex,
        /// The panic's message.
        message: String,
    },
    /// A snapshot statement was refused.
    #[error("log index {log_index}: {refusal}")]
    SnapshotRefused {
        /// Its log index.
        log_index: LogIndex,
        /// Why.
        refusal: SnapshotRefusal,
    },
}

/// Why an entry has no result.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Halt {
    /// The object store failed. The state may have a part of the entry, and must be rebuilt.
    #[error("the object store failed: {0}")]
    Store(#[from] crate::StoreFault),
    /// The entry needs rules that this build does not have. Nothing of it was applied.
    #[error(
        "log index {log_index} needs rules version {needed}; this build knows {known}: \
         halted before applying it, install a newer build"
    )]
    UnknownRules {
        /// The entry.
        log_index: LogIndex,
        /// The version needed.
        needed: RulesVersion,
        /// The version that this build knows.
        known: RulesVersion,
    },
}

/// The result of applying one batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// The entry's time: max(previous, proposed_at).
    pub accepted_at: UnixMillis,
    /// The new leaves, in order. The first one's index is the previous tree size.
    pub leaves: Vec<Leaf>,
    /// The parts that produced leaves, to be stored permanently: encoded
    /// [`muniment_core::admission::KeptAdmission`].
    pub admissions: Vec<Vec<u8>>,
    /// One outcome per part, in order; empty if the entry had no effect.
    pub parts: Vec<PartOutcome>,
    /// Whether the members should sign a checkpoint of the resulting tree.
    pub seal: bool,
    /// Whether the members should compute the state digest of the resulting state.
    pub derive: bool,
    /// Leaves after this batch.
    pub size: TreeSize,
    /// Whether a new epoch of members starts at this size.
    pub members_changed: bool,
    /// What operators should know.
    pub alarms: Vec<Alarm>,
}
