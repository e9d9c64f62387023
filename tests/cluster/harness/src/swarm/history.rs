//! The events of a run, in order, with their virtual times.

use std::time::Duration;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::{
    Blind, BureauNumber, Hash, LeafIndex, NodeId, RequestId, Suite, TreeSize, UnixMillis, Verdict, digest,
};

use crate::swarm::administrators::Change;

/// Position of a submission in [`History::submissions`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SubmissionId(pub usize);

/// A linearizable read, numbered in the order in which reads began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReadId(pub usize);

/// The records under one request ID, as their client made them. A retry sends exactly the same.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Submitted {
    /// The submitting bureau.
    pub bureau: BureauNumber,
    /// The request id.
    pub request_id: RequestId,
    /// Blind and bytes of each record.
    pub records: Vec<(Blind, Vec<u8>)>,
    /// Whether the ledger may append it. False if it is forged or malformed.
    pub honest: bool,
}

/// The outcome of one record, as reported to its submitter.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "most fields are described by their names")]
pub enum RecordOutcome {
    /// A new leaf.
    Appended { leaf: LeafIndex, verdict: Verdict },
    /// The record was already in the ledger.
    Duplicate {
        /// The leaf, if the ledger still knows it.
        leaf: Option<LeafIndex>,
    },
    /// Refused.
    Rejected(String),
}

/// An event of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "most fields are described by their names")]
pub enum Event {
    /// A client sent a submission to a node.
    Sent { submission: SubmissionId, via: NodeId },
    /// A node acknowledged a submission.
    Acknowledged {
        submission: SubmissionId,
        via: NodeId,
        /// One outcome for each record.
        reported: Vec<RecordOutcome>,
        /// The entry's time.
        accepted_at: UnixMillis,
        /// Tree size after the entry.
        size: TreeSize,
    },
    /// A node did not acknowledge a submission, which may still have been written.
    NotAcknowledged { submission: SubmissionId, via: NodeId, error: String },
    /// A node returned a checkpoint that covers a submission.
    Cosigned { submission: SubmissionId, via: NodeId, checkpoint: Checkpoint },
    /// A client began a linearizable read.
    ReadBegan { read: ReadId, via: NodeId },
    /// A linearizable read returned.
    ReadReturned {
        read: ReadId,
        /// The tree size that it returned.
        size: TreeSize,
        /// The root at that size.
        root: Hash,
    },
    /// A node returned a receipt.
    Receipt { via: NodeId, leaf: LeafIndex, text: Vec<u8> },
    /// A node failed to return a receipt that it should have had.
    NoReceipt { via: NodeId, leaf: LeafIndex, error: String },
    /// A node sent its signature of a checkpoint, perhaps with more signatures. Recorded once for each body.
    Signed {
        by: NodeId,
        /// The body and its signatures.
        checkpoint: Checkpoint,
    },
    /// A node requested a vote. Recorded once for each Raft term and boot.
    Campaigned { by: NodeId, raft_term: u64 },
    /// A node's Raft role, Raft term or commit index changed.
    Role {
        node: NodeId,
        /// Its Raft term.
        raft_term: u64,
        /// Whether it leads in that term.
        leads: bool,
        /// Its commit index.
        committed: Option<u64>,
    },
    /// A node was started.
    Started { node: NodeId },
    /// A stopped node's disk was replaced by an earlier snapshot.
    RolledBack { node: NodeId },
    /// A node raised an alarm.
    Alarm { node: NodeId, text: String },
    /// A node began to fetch a snapshot, because no log reaches back to its position.
    CatchesUp { node: NodeId },
    /// A node could not be started, or stopped by itself without a fault.
    Stopped { node: NodeId, reason: String },
    /// A fault was injected. `Landed` records whether it took effect.
    Fault(String),
    /// A membership change is complete.
    Changed(Change),
    /// A node exited because it was removed, or was destroyed.
    Left { node: NodeId },
    /// All faults ended.
    Healed,
    /// All members had applied the same entries.
    Converged,
    /// A write sent after healing was acknowledged.
    WriteAfterHealing,
    /// A write sent after healing was cosigned.
    CosignedAfterHealing,
}

/// Everything that happened in a run.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// The clients' submissions, without retries.
    pub submissions: Vec<Submitted>,
    /// The events, with the virtual time since the run's start.
    pub events: Vec<(Duration, Event)>,
    /// Reads begun so far.
    pub reads: usize,
}

impl Submitted {
    /// Digests of the records, in order.
    pub fn record_digests(&self, suite: Suite) -> impl Iterator<Item = Hash> {
        self.records.iter().map(move |(blind, bytes)| digest::record_digest(suite, blind, bytes))
    }
}

impl History {
    /// Adds a client's submission.
    pub fn submission(&mut self, submitted: Submitted) -> SubmissionId {
        self.submissions.push(submitted);
        SubmissionId(self.submissions.len() - 1)
    }

    /// Records that a read begins.
    pub fn read(&mut self, at: Duration, via: NodeId) -> ReadId {
        let read = ReadId(self.reads);
        self.reads += 1;
        self.note(at, Event::ReadBegan { read, via });
        read
    }

    /// Records an event.
    pub fn note(&mut self, at: Duration, event: Event) {
        self.events.push((at, event));
    }

    /// The number of faults injected so far, whether or not they took effect.
    #[must_use]
    pub fn fault_count(&self) -> usize {
        self.events.iter().filter(|(_, event)| matches!(event, Event::Fault(_))).count()
    }

    /// How often a node began to fetch a snapshot.
    #[must_use]
    pub fn catch_up_count(&self) -> usize {
        self.events.iter().filter(|(_, event)| matches!(event, Event::CatchesUp { .. })).count()
    }

    /// The completed membership changes, in order.
    pub fn changes(&self) -> impl Iterator<Item = Change> {
        self.events
            .iter()
            .filter_map(|(_, event)| if let Event::Changed(it) = event { Some(*it) } else { None })
    }

    /// Acknowledgements so far, retries included.
    #[must_use]
    pub fn acknowledged_count(&self) -> usize {
        self.events.iter().filter(|(_, event)| matches!(event, Event::Acknowledged { .. })).count()
    }

    /// Linearizable reads completed so far.
    #[must_use]
    pub fn read_count(&self) -> usize {
        self.events.iter().filter(|(_, event)| matches!(event, Event::ReadReturned { .. })).count()
    }

    /// Receipts returned so far.
    #[must_use]
    pub fn receipt_count(&self) -> usize {
        self.events.iter().filter(|(_, event)| matches!(event, Event::Receipt { .. })).count()
    }

    /// Whether a submission was acknowledged after the first `events` events.
    #[must_use]
    pub fn is_acknowledged_after(&self, events: usize) -> bool {
        let later = self.events.get(events..).unwrap_or_default();
        later.iter().any(|(_, event)| matches!(event, Event::Acknowledged { .. }))
    }

    /// Digest of the whole trace: equal for equal runs.
    #[must_use]
    pub fn digest(&self) -> Hash {
        let text = format!("{:?}\n{:?}", self.submissions, self.events);
        Suite::Blake3.hash(&[text.as_bytes()])
    }
}
