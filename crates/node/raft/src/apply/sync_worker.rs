//! Writes recovery points in the background, after which the Raft log before them may be purged.

use std::sync::Arc;

use muniment_core::{LeafIndex, LogIndex};
use muniment_storage::StorageError;
use muniment_storage::ledger::{RecoveryPointJob, View};
use tokio::sync::mpsc;

use crate::lifecycle::Lifecycle;
use crate::log::codec::CodecError;
use crate::log::log_queue::{LogQueue, Write};
use crate::log::snapshot::CurrentSnapshot;
use crate::messages::SyncTask;

/// Runs sync tasks in order, on a worker of its own.
pub(crate) struct SyncWorker {
    pub(crate) tasks: mpsc::UnboundedReceiver<SyncTask>,
    pub(crate) log: LogQueue,
    pub(crate) current: CurrentSnapshot,
    pub(crate) lifecycle: Lifecycle,
    /// Notified whenever a new certified snapshot can be offered.
    pub(crate) snapshot_made: Arc<tokio::sync::Notify>,
}

impl SyncWorker {
    pub(crate) async fn run(mut self) {
        while let Some(task) = self.lifecycle.next(&mut self.tasks).await {
            let result = match task {
                SyncTask::Background(job) => job.run(),
                SyncTask::Confirm { files, at, leaf } => self.confirm(&files, at, leaf),
                SyncTask::Spill(spill) => {
                    // The apply worker learns of a fault from the store.
                    spill.run();
                    Ok(())
                }
                SyncTask::Barrier(done) => {
                    // The caller may have stopped waiting.
                    done.send(()).ok();
                    Ok(())
                }
                SyncTask::RecoveryPoint { job, done } => {
                    let result = self.make(*job).await;
                    if let Some(done) = done {
                        // The caller may have stopped waiting.
                        drop(done.send(result.clone()));
                    }
                    result
                }
            };

            if let Err(error) = result {
                self.lifecycle.fail(format!("cannot write a recovery point: {error}"));
            }
        }
    }

    async fn make(&self, job: RecoveryPointJob) -> Result<(), StorageError> {
        // An entry may be committed and applied here before this node's own log has flushed it. A recovery
        // point beyond the log's end could not be rebuilt from that log, so flush the log first.
        self.log.write(Write::Entries(Vec::new())).await?;
        let point = job.run()?;
        self.current.note_recovery_point(&point).map_err(unreadable)
    }

    fn confirm(&self, files: &View, at: LogIndex, leaf: LeafIndex) -> Result<(), StorageError> {
        if let Some(snapshot) = files.certify_snapshot(at, leaf)? {
            self.current.set(&snapshot).map_err(unreadable)?;
            self.snapshot_made.notify_one();
        }
        Ok(())
    }
}

/// The error for Raft state in a recovery point that cannot be decoded.
fn unreadable(error: CodecError) -> StorageError {
    StorageError::Refused { what: error.to_string() }
}
