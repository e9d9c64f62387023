//! The state and the evidence files. Applying an entry changes the state, then the files, then the read view.

use std::collections::VecDeque;

use muniment_core::batch::BatchHeader;
use muniment_core::{LeafIndex, LogIndex, RaftTerm, Stub, TreeSize};
use muniment_state_machine::judge::Original;
use muniment_state_machine::{Applied, EntryPosition, Halt, Ledger, StoreFault, VerifiedBatch, verify_batch};
use muniment_storage::ledger::{AppendBatch, AppendLeaf, BackgroundSync, RecoveryPointMeta, View, Writer};
use muniment_storage::{Aborts, StorageError};
use thiserror::Error;

use crate::apply::published::LedgerView;
use crate::apply::recent_leaves::RecentLeaves;
use crate::log::codec::CodecError;
use crate::log::snapshot::{decode_raft_state, encode_raft_state};
use crate::log::type_config::{RaftEntry, RaftLogId, RaftPayload, RaftStoredMembership};
use crate::messages::{Divergence, RootPrefix};
use crate::notary::root_at;

/// The number of recent root prefixes kept, one per entry, for comparison with those that leaders send.
const PREFIXES_MAX: usize = 4096;

/// Why an entry was not applied. No later entry may be applied either.
#[derive(Debug, Error)]
pub enum ApplyError {
    /// The entry needs another build.
    #[error(transparent)]
    Halt(Halt),
    /// The object store failed. The files are unchanged, but the state must be rebuilt.
    #[error("the object store failed: {0}")]
    Store(#[from] StoreFault),
    /// Applying this entry has crashed the node before. The node stays up for reads and diagnosis instead.
    #[error(
        "applying log index {} crashed this node {} times; it serves reads but does not vote; install a \
         build that can apply the entry",
        .0.log_index, .0.count
    )]
    Aborted(Aborts),
    /// Applying panicked outside the rules. The node has already been marked as failed.
    #[error("applying panicked")]
    Panicked,
    /// Reading or writing the evidence files failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl From<Halt> for ApplyError {
    fn from(halt: Halt) -> Self {
        match halt {
            Halt::Store(fault) => Self::Store(fault),
            halt @ Halt::UnknownRules { .. } => Self::Halt(halt),
        }
    }
}

/// The result of applying a batch.
pub struct Step {
    /// The new leaves and the outcomes.
    pub applied: Applied,
    /// A flush for the sync worker to run.
    pub background_sync: Option<BackgroundSync>,
    /// Set if the leader's root prefix differs from this node's at the same size.
    pub(crate) diverged: Option<Divergence>,
}

/// The state and the evidence files of one node or copy. One thread owns it.
pub struct Machine {
    /// The state.
    pub ledger: Ledger,
    /// Appends to the evidence files.
    pub writer: Writer,
    /// Reads the evidence files.
    pub files: View,
    /// The last entry applied.
    pub(crate) position: Option<RaftLogId>,
    pub(crate) membership: RaftStoredMembership,
    /// The tree size at the newest seal mark.
    pub(crate) sealed_size: TreeSize,
    /// It belongs to these files: a machine for installed or repaired files starts without recent leaves.
    pub(crate) recent: RecentLeaves,
    prefixes: VecDeque<(TreeSize, RootPrefix)>,
}

impl Machine {
    pub(crate) fn new(
        ledger: Ledger,
        writer: Writer,
        files: View,
        position: Option<RaftLogId>,
        membership: RaftStoredMembership,
    ) -> Self {
        let sealed_size = TreeSize(0);
        let recent = RecentLeaves::default();
        Self { ledger, writer, files, position, membership, sealed_size, recent, prefixes: VecDeque::new() }
    }

    /// A machine at the recovery point of `files`, whose state is `ledger`.
    ///
    /// # Errors
    /// If the Raft state of the recovery point cannot be decoded.
    pub fn at_recovery_point(ledger: Ledger, writer: Writer, files: View) -> Result<Self, CodecError> {
        let (position, membership) = decode_raft_state(&files.recovery_point().membership)?;
        Ok(Self::new(ledger, writer, files, position, membership))
    }

    /// A machine after the entry `last`, or before the first. It knows no Raft voters.
    pub fn after(ledger: Ledger, writer: Writer, files: View, last: Option<RaftLogId>) -> Self {
        Self::new(ledger, writer, files, last, RaftStoredMembership::default())
    }

    /// The index of the entry that is applied next.
    pub fn next_index(&self) -> LogIndex {
        LogIndex(self.position.map_or(0, |position| position.index + 1))
    }

    /// The position and the Raft state for a recovery point; `None` before the first entry.
    pub fn recovery_point_meta(&self) -> Option<RecoveryPointMeta> {
        let log_id = self.position?;
        let (log_index, raft_term) = (LogIndex(log_id.index), RaftTerm(log_id.leader_id.term));
        let position = muniment_storage::ledger::EntryPosition { log_index, raft_term };
        Some(RecoveryPointMeta { position, membership: encode_raft_state(&log_id, &self.membership) })
    }

    /// Verifies and applies the next entry. Readers do not see it yet.
    ///
    /// # Errors
    /// [`ApplyError`].
    pub fn apply_entry(&mut self, RaftEntry { log_id, payload }: RaftEntry) -> Result<(), ApplyError> {
        match payload {
            RaftPayload::Normal(data) => {
                self.apply(log_id, &verify_batch(&self.ledger.context(), data.0))?;
            }
            RaftPayload::Membership(membership) => {
                self.membership = RaftStoredMembership::new(Some(log_id), membership);
            }
            RaftPayload::Blank => {}
        }
        self.position = Some(log_id);
        Ok(())
    }

    /// The tree size after the last entry applied.
    pub const fn size(&self) -> TreeSize {
        self.writer.size()
    }

    /// Applies the batch at `log_id`. The state machine decides, then its leaves are appended to the files.
    ///
    /// # Errors
    /// [`ApplyError`].
    #[expect(clippy::panic_in_result_fn, reason = "the tree and the state must grow alike")]
    pub fn apply(&mut self, log_id: RaftLogId, batch: &VerifiedBatch) -> Result<Step, ApplyError> {
        let at =
            EntryPosition { log_index: LogIndex(log_id.index), raft_term: RaftTerm(log_id.leader_id.term) };
        let diverged = match batch.header().map(|header| self.compare(at.raft_term, header)) {
            // Damaged files cannot be compared. The damage is recorded, and blocks signing until repaired.
            Some(Err(StorageError::Corrupt { .. })) | None => None,
            Some(compared) => compared?,
        };

        let applied = self.ledger.apply(at, batch, |leaf| read_original(&self.writer, leaf))?;
        let appended = self.append(&applied)?;
        assert_eq!(appended.size, applied.size, "state and tree grow by the same leaves");

        self.position = Some(log_id);
        if applied.seal {
            self.sealed_size = applied.size;
        }
        self.remember_prefix();

        Ok(Step { applied, background_sync: appended.background_sync, diverged })
    }

    /// Lets readers see what was applied.
    pub fn publish(&mut self) -> LedgerView {
        self.writer.publish();
        self.view()
    }

    /// The ledger after the last entry applied.
    pub fn view(&self) -> LedgerView {
        LedgerView {
            log_index: self.position.map(|log_id| LogIndex(log_id.index)),
            raft_term: RaftTerm(self.position.map_or(0, |log_id| log_id.leader_id.term)),
            size: self.size(),
            root: self.writer.root(),
            sealed_size: self.sealed_size,
            state: self.ledger.view(),
            files: self.files.clone(),
            recent: self.recent.clone(),
        }
    }

    fn append(&mut self, applied: &Applied) -> Result<muniment_storage::ledger::Appended, StorageError> {
        let leaves: Vec<AppendLeaf<'_>> = applied
            .leaves
            .iter()
            .map(|leaf| AppendLeaf {
                stub: leaf.stub.encode(),
                class: leaf.stub.class,
                blind: leaf.blind,
                record: &leaf.record,
                record_digest: leaf.record_digest,
                admission: Some(leaf.admission),
                position: leaf.position,
            })
            .collect();

        let admissions: Vec<&[u8]> = applied.admissions.iter().map(Vec::as_slice).collect();
        self.writer.append(&AppendBatch { admissions: &admissions, leaves: &leaves })
    }

    /// Compares the leader's root prefix with this node's at the same size, before anything is signed.
    fn compare(&self, raft_term: RaftTerm, header: &BatchHeader) -> Result<Option<Divergence>, StorageError> {
        let size = header.applied_size;
        // During replay the files are not ready for this, and a size beyond ours says nothing about our tree.
        if self.writer.is_replaying() || size > self.size() {
            return Ok(None);
        }
        let ours = self.prefix_at(size)?;
        let differs = ours != header.root_prefix;
        Ok(differs.then_some(Divergence { raft_term, size, ours, leaders: header.root_prefix }))
    }

    fn prefix_at(&self, size: TreeSize) -> Result<RootPrefix, StorageError> {
        if size == self.size() {
            return Ok(prefix(&self.writer.root()));
        }
        if let Ok(at) = self.prefixes.binary_search_by_key(&size, |(size, _)| *size) {
            return Ok(self.prefixes[at].1);
        }
        Ok(prefix(&root_at(self.ledger.state().suite(), size, &self.files)?))
    }

    fn remember_prefix(&mut self) {
        let size = self.size();
        if self.prefixes.back().is_some_and(|(last, _)| *last == size) {
            return;
        }
        if self.prefixes.len() == PREFIXES_MAX {
            self.prefixes.pop_front();
        }
        self.prefixes.push_back((size, prefix(&self.writer.root())));
    }
}

/// Reads the record that a correction is about.
pub(crate) fn read_original(writer: &Writer, leaf: LeafIndex) -> Result<Option<Original>, ApplyError> {
    match writer.checked_leaf(leaf) {
        Err(StorageError::Pruned { .. }) => {
            let stub = Stub::decode(&writer.stub(leaf)?);
            let stub =
                stub.map_err(|error| StorageError::Refused { what: format!("leaf {leaf}: {error}") })?;
            Ok(Some(Original::deleted(stub)))
        }
        checked => Ok(Original::of(checked?)),
    }
}

/// The first eight bytes of a root, as entry headers carry them.
pub(crate) fn prefix(root: &muniment_core::Hash) -> RootPrefix {
    let mut prefix = [0; 8];
    prefix.copy_from_slice(&root.0[..8]);
    prefix
}
