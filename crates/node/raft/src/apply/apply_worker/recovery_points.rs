//! What the apply worker starts between entries: recovery points, spills and snapshots.

use std::sync::Arc;

use muniment_core::LeafIndex;
use muniment_storage::StorageError;
use muniment_storage::ledger::RecoveryPointJob;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::ApplyWorker;
use crate::alarm::{AlarmCode, NO_ROOM_FOR_DUMP};
use crate::apply::machine::ApplyError;
use crate::environment::Environment;
use crate::messages::{SnapshotMark, SnapshotTask, SyncTask};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dump {
    /// Refers to the existing dump.
    Reuse,
    /// Writes a full dump, or a partial one if the state has an object store.
    Write,
}

impl<R: Environment> ApplyWorker<R> {
    /// Replaces a failed object store, and starts the spill or the recovery point that is due.
    pub(super) async fn tend_state(&mut self) -> Result<(), ApplyError> {
        // The previous spill ends before the next begins. This is what slows apply to the disk's pace.
        if self.machine.ledger.is_spill_due()
            && self.machine.ledger.is_spilling()
            && !self.await_syncs().await
        {
            return Ok(());
        }

        match self.machine.ledger.poll_store() {
            // The published view would keep the spilled objects in memory.
            Ok(true) => self.published.publish(self.machine.publish()),
            Ok(false) => {}
            Err(fault) => self.rebuild(&fault).await?,
        }

        if let Some(meta) =
            self.machine.ledger.is_spill_due().then(|| self.machine.recovery_point_meta()).flatten()
        {
            let spill = self.machine.ledger.begin_spill(meta.position.log_index)?;
            self.sync(Dump::Write, None)?;
            // Fails only if the node has stopped.
            drop(spill.map(|spill| self.outputs.syncs.send(SyncTask::Spill(spill))));
            return Ok(());
        }

        let now = self.clock.elapsed();
        let last_bytes = self.machine.files.restart_dump_bytes();
        let limits = &self.limits;
        let timings = &self.timings;
        if self.schedule.is_dump_due(limits.world_dump_bytes, timings.state_dump, last_bytes, now)
            || muniment_object_store::is_dump_due(&self.machine.ledger) && self.has_room(last_bytes)
        {
            return self.sync(Dump::Write, None);
        }

        let is_due =
            self.schedule.since_sync.is_due(limits.recovery_point_bytes, timings.recovery_point, now);
        if is_due { self.sync(Dump::Reuse, None) } else { Ok(()) }
    }

    /// Starts a snapshot. The snapshot worker writes its dump, and signs its state digest.
    pub(super) fn mark_snapshot(&mut self) -> Result<(), ApplyError> {
        let state = self.machine.ledger.view();
        let files = &self.machine.files;

        let full_bytes = files.recovery_point().dump.map_or(0, |dump| dump.bytes);
        let has_room = self.has_room(full_bytes.max(files.restart_dump_bytes()));
        // A start uses no partial dump that is older than the full one.
        let dump = if has_room && state.store().is_some() { Dump::Write } else { Dump::Reuse };
        let Some(mut point) = self.prepare(dump)? else { return Ok(()) };

        let job = has_room.then(|| point.snapshot());
        let (done, synced) = oneshot::channel();
        self.snapshot_bytes = self.machine.writer.record_bytes();

        // Each waiting mark holds a view in memory, and only the newest snapshot is of use.
        self.last_mark.lock().take();
        self.last_mark = Arc::new(Mutex::new(Some(SnapshotMark { state, job, synced })));

        // These fail only if the node has stopped.
        drop(self.outputs.syncs.send(SyncTask::RecoveryPoint { job: Box::new(point), done: Some(done) }));
        drop(self.outputs.snapshots.send(SnapshotTask::Mark(Arc::clone(&self.last_mark))));
        Ok(())
    }

    /// Offers the snapshot of a derived leaf, once the leaf and a checkpoint covering it are within a
    /// recovery point. After a crash nothing beyond that point is applied until a majority has responded, and
    /// that majority may need the member that waits for the offer.
    pub(super) fn offer(&mut self, leaf: LeafIndex) -> Result<(), ApplyError> {
        self.sync(Dump::Reuse, None)?;
        // Fails only if the node has stopped.
        drop(self.outputs.snapshots.send(SnapshotTask::Check { files: self.machine.files.clone(), leaf }));
        Ok(())
    }

    /// Has the sync worker write a recovery point of the current state.
    pub(super) fn sync(
        &mut self,
        dump: Dump,
        done: Option<oneshot::Sender<Result<(), StorageError>>>,
    ) -> Result<(), ApplyError> {
        // Neither the sync worker nor the caller waits once the node has stopped.
        match self.prepare(dump)? {
            Some(job) => drop(self.outputs.syncs.send(SyncTask::RecoveryPoint { job: Box::new(job), done })),
            None => drop(done.map(|done| done.send(Ok(())))),
        }
        Ok(())
    }

    /// `None` before the first entry.
    fn prepare(&mut self, dump: Dump) -> Result<Option<RecoveryPointJob>, StorageError> {
        let Some(meta) = self.machine.recovery_point_meta() else { return Ok(None) };
        self.schedule.synced();
        if dump == Dump::Write {
            self.schedule.dumped();
            if self.has_room(self.machine.files.restart_dump_bytes()) {
                return muniment_object_store::with_dump(&self.machine.writer, meta, &self.machine.ledger)
                    .map(Some);
            }
        }
        self.machine.writer.prepare_recovery_point(meta, None).map(Some)
    }

    /// Whether a state dump of this size would leave half of the disk reserve for the log and the evidence
    /// files. Skipping a dump is safe, because the log is kept from the last full one on.
    pub(super) fn has_room(&self, dump_bytes: u64) -> bool {
        let data_dir = &self.reopening.data_dir;
        let needed_bytes = dump_bytes.saturating_add(self.limits.keep_free_bytes());
        // If the free space is unknown, try the write.
        let available_bytes = data_dir.disk().available_bytes(data_dir.path()).unwrap_or(u64::MAX);
        // Below the reserve, `STORAGE_FULL` is raised instead.
        if (self.limits.disk_reserve_bytes..needed_bytes).contains(&available_bytes) {
            self.lifecycle.alarm(AlarmCode::StorageLow, NO_ROOM_FOR_DUMP.to_owned());
        }
        available_bytes >= needed_bytes
    }
}
