//! The state and the evidence files together. Applying an entry changes the state, then the files, then the
//! readers' view.

use std::collections::VecDeque;

use muniment_core::batch::BatchHeader;
use muniment_core::{LogIndex, RaftTerm, TreeSize};
use muniment_ledger::{Applied, EntryPosition, Halt, Ledger, VerifiedBatch};
use muniment_store::ledger::{AppendBatch, AppendLeaf, BackgroundSync, View, Writer};
use muniment_store::{Aborts, StorageError};
use thiserror::Error;

use crate::apply::published::LedgerView;
use crate::log::type_config::{RaftLogId, RaftStoredMembership};
use crate::messages::{Divergence, RootPrefix};
use crate::notary::root_at;

/// The number of recent root prefixes kept, one per entry, for comparison with those that leaders send.
const PREFIXES_MAX: usize = 4096;

/// Why an entry was not applied. No later entry may be applied either.
#[derive(Debug, Error)]
pub(crate) enum ApplyError {
    /// The entry needs another build.
    #[error(transparent)]
    Halt(#[from] Halt),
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

/// The result of applying a batch.
pub(crate) struct Step {
    pub(crate) applied: Applied,
    /// A flush for the sync worker to run.
    pub(crate) background_sync: Option<BackgroundSync>,
    /// Set if the leader's root prefix differs from this node's at the same size.
    pub(crate) diverged: Option<Divergence>,
}

/// The state machine of one node; one worker owns it.
pub(crate) struct Machine {
    pub(crate) ledger: Ledger,
    pub(crate) writer: Writer,
    pub(crate) files: View,
    /// The last entry applied.
    pub(crate) position: Option<RaftLogId>,
    pub(crate) membership: RaftStoredMembership,
    /// The tree size at the newest seal mark.
    pub(crate) sealed_size: TreeSize,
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
        Self { ledger, writer, files, position, membership, sealed_size, prefixes: VecDeque::new() }
    }

    pub(crate) const fn size(&self) -> TreeSize {
        self.writer.size()
    }

    #[expect(
        clippy::panic_in_result_fn,
        reason = "a tree that grew otherwise than the state is a broken invariant"
    )]
    /// Applies the batch of the entry at `log_id`. The state machine decides first, and its leaves are then
    /// appended to the files.
    pub(crate) fn apply(&mut self, log_id: RaftLogId, batch: &VerifiedBatch) -> Result<Step, ApplyError> {
        let at =
            EntryPosition { log_index: LogIndex(log_id.index), raft_term: RaftTerm(log_id.leader_id.term) };
        let diverged = match batch.header().map(|header| self.compare(at.raft_term, header)) {
            // Damaged files cannot be compared. The damage is recorded, and nothing is signed until it is
            // repaired.
            Some(Err(StorageError::Corrupt { .. })) | None => None,
            Some(compared) => compared?,
        };
        let applied = self.ledger.apply(at, batch)?;
        let appended = self.append(&applied)?;
        assert_eq!(appended.size, applied.size, "world state and tree grow by the same leaves");
        self.position = Some(log_id);
        if applied.seal {
            self.sealed_size = applied.size;
        }
        self.remember_prefix();
        Ok(Step { applied, background_sync: appended.background_sync, diverged })
    }

    /// Lets readers see what was applied.
    pub(crate) fn publish(&mut self) -> LedgerView {
        self.writer.publish();
        self.view()
    }

    pub(crate) fn view(&self) -> LedgerView {
        LedgerView {
            log_index: self.position.map(|log_id| LogIndex(log_id.index)),
            raft_term: RaftTerm(self.position.map_or(0, |log_id| log_id.leader_id.term)),
            size: self.size(),
            root: self.writer.root(),
            sealed_size: self.sealed_size,
            state: self.ledger.view(),
            files: self.files.clone(),
        }
    }

    fn append(&mut self, applied: &Applied) -> Result<muniment_store::ledger::Appended, StorageError> {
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

/// The first eight bytes of a root, as entry headers carry them.
pub(crate) fn prefix(root: &muniment_core::Hash) -> RootPrefix {
    let mut prefix = [0; 8];
    prefix.copy_from_slice(&root.0[..8]);
    prefix
}
