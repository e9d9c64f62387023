//! Writes a snapshot's full dump and signs its digest. It has a thread of its own, because one pass over a
//! large state takes minutes.

use muniment_core::founding::Founding;
use muniment_core::index::root_of_no_runs;
use muniment_core::keys::SigningKey;
use muniment_core::reader::Reader;
use muniment_core::state_digest::StateDigest;
use muniment_core::{Hash, LeafIndex, LogIndex};
use muniment_state_machine::{LedgerState, StateView, StoreFault};
use muniment_storage::StorageError;
use muniment_storage::ledger::{SnapshotJob, SnapshotWriter, View};
use tokio::sync::mpsc;

use crate::alarm::{AlarmCode, NO_ROOM_FOR_DUMP};
use crate::apply::published::Published;
use crate::environment::{Environment, UptimeClock};
use crate::gauges::Gauges;
use crate::lifecycle::Lifecycle;
use crate::messages::{DeriveTask, SnapshotMark, SnapshotTask, SyncTask};

/// After a dump, a requested snapshot waits this many times as long as it took. Otherwise one member could
/// keep all others dumping.
const REST_FACTOR: u64 = 10;

pub(crate) struct SnapshotWorker<R: Environment> {
    pub(crate) tasks: mpsc::UnboundedReceiver<SnapshotTask>,
    pub(crate) digests: mpsc::UnboundedSender<DeriveTask>,
    pub(crate) syncs: mpsc::UnboundedSender<SyncTask>,
    pub(crate) founding: Founding,
    pub(crate) key: SigningKey,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) published: Published,
    pub(crate) gauges: Gauges,
    pub(crate) clock: UptimeClock<R>,
    /// The bytes of disk that a dump leaves free.
    pub(crate) reserve_bytes: u64,
    /// The newest digest that was computed since the start, with its entry.
    pub(crate) last: Option<(LogIndex, Hash)>,
}

/// The node has stopped, or the object store has failed and the apply worker rebuilds it.
struct Interrupted;

impl From<StoreFault> for Interrupted {
    fn from(_: StoreFault) -> Self {
        Self
    }
}

impl<R: Environment> SnapshotWorker<R> {
    pub(crate) async fn run(mut self) {
        while let Some(task) = self.lifecycle.next(&mut self.tasks).await {
            match task {
                SnapshotTask::Mark(slot) => {
                    let Some(SnapshotMark { state, job, synced }) = slot.lock().take() else { continue };
                    self.gauges.set_next_snapshot_ms(u64::MAX);
                    // The dump must not be ahead of the files or the log on disk. A failure stops the node.
                    if matches!(synced.await, Ok(Ok(()))) {
                        self.sign(&state, job);
                    }
                }
                SnapshotTask::Check { files, leaf } => {
                    self.check(files, leaf).unwrap_or_else(|error| self.fail(&error));
                }
            }
        }
    }

    fn sign(&mut self, state: &StateView, job: Option<SnapshotJob>) {
        let began_ms = self.clock.now_ms();
        let dumped = self.dump(state, job);
        let ended_ms = self.clock.now_ms();
        self.gauges.set_next_snapshot_ms(ended_ms + REST_FACTOR * (ended_ms - began_ms));
        let Ok(digest) = dumped else { return };
        self.last = Some((state.head().log_index, digest));
        if self.lifecycle.may_sign() {
            let state_digest = state.state_digest(digest, root_of_no_runs(state.suite()));
            let signature = state_digest.sign(&self.founding.origin, &self.key);
            // Fails only if the node has stopped.
            drop(self.digests.send(DeriveTask::Own(state_digest, signature)));
        }
    }

    /// Returns the digest even if the dump cannot be kept, because the other members may need the signature.
    fn dump(&self, state: &StateView, job: Option<SnapshotJob>) -> Result<Hash, Interrupted> {
        let mut writer = job.and_then(|job| self.tolerated(job.begin(self.reserve_bytes)));
        let digest = state.dump(&self.founding.ledger_id(), &mut |bytes| {
            if writer.as_mut().is_some_and(|writer| self.tolerated(writer.write(bytes)).is_none()) {
                writer = None;
            }
            if self.lifecycle.has_stopped() { Err(Interrupted) } else { Ok(()) }
        })?;
        writer.map(SnapshotWriter::keep_pending).and_then(|kept| self.tolerated(kept));
        Ok(digest)
    }

    /// Reports the error of a dump, which is then given up.
    fn tolerated<T>(&self, result: Result<T, StorageError>) -> Option<T> {
        match &result {
            // A refusal means that the files are being replaced.
            Ok(_) | Err(StorageError::Refused { .. }) => {}
            Err(StorageError::Full { .. }) => {
                self.lifecycle.alarm(AlarmCode::StorageLow, NO_ROOM_FOR_DUMP.to_owned())
            }
            Err(error) => self.fail(error),
        }
        result.ok()
    }

    fn fail(&self, error: &StorageError) {
        self.lifecycle.fail(format!("cannot write a snapshot: {error}"));
    }

    /// Has the pending snapshot certified, if it is the one that a derived leaf describes.
    fn check(&self, files: View, leaf: LeafIndex) -> Result<(), StorageError> {
        let (_, record) = match files.record(leaf) {
            // The view has recorded the damage. The next derived leaf gives another chance.
            Err(StorageError::Corrupt { .. }) => return Ok(()),
            record => record?,
        };

        let certified = StateDigest::read(&mut Reader::new(&record));
        let certified = certified.map_err(|error| StorageError::Refused { what: error.to_string() })?;
        let at = certified.log_index;

        match self.digest_at(&files, at) {
            Ok(None) => return Ok(()),
            Ok(Some(own)) if own == certified.state_digest => {
                // Fails only if the node has stopped.
                drop(self.syncs.send(SyncTask::Confirm { files, at, leaf }));
                return Ok(());
            }
            Ok(Some(_)) => {
                let what =
                    format!("this member's state at tree size {} is not the certified one", certified.size);
                self.lifecycle.alarm(AlarmCode::StateDigestConflict, what.clone());
                self.published.view().state.store().map(|store| store.fail(what));
            }
            Err(_) if self.lifecycle.has_stopped() => return Ok(()),
            Err(what) => {
                self.lifecycle.alarm(AlarmCode::SnapshotDamaged, format!("{what}; it is not offered"))
            }
        }

        files.discard_snapshot(at)
    }

    /// This node's digest at an entry. After a restart, only the pending snapshot's dump has it.
    fn digest_at(&self, files: &View, at: LogIndex) -> Result<Option<Hash>, String> {
        if let Some((_, digest)) = self.last.filter(|(last, _)| *last == at) {
            return Ok(Some(digest));
        }
        let dump = files.pending_dump(at).map_err(|error| error.to_string())?;
        let reader = dump.map(|dump| self.lifecycle.until_stopped(dump.reader()));
        let digest = reader.map(|mut reader| LedgerState::digest_of_dump(&self.founding, &mut reader));
        digest.transpose().map_err(|error| error.to_string())
    }
}
