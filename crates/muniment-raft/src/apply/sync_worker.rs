//! Makes sync points off the apply worker, and lets the Raft log go behind them.

use std::sync::Arc;

use muniment_core::LeafIndex;
use muniment_core::derived::Derived;
use muniment_core::reader::Reader;
use muniment_store::StorageError;
use muniment_store::ledger::{SyncPointJob, View};
use tokio::sync::mpsc;

use crate::lifecycle::Lifecycle;
use crate::log::codec::CodecError;
use crate::log::log_queue::{LogQueue, Write};
use crate::log::snapshot::CurrentSnapshot;
use crate::messages::SyncTask;

/// Does sync tasks in order, on a worker of its own.
pub(crate) struct SyncWorker {
    pub(crate) tasks: mpsc::UnboundedReceiver<SyncTask>,
    pub(crate) log: LogQueue,
    pub(crate) current: CurrentSnapshot,
    pub(crate) lifecycle: Lifecycle,
    /// Told after each derived point that others may take over.
    pub(crate) made: Arc<tokio::sync::Notify>,
}

impl SyncWorker {
    /// Works until the node is over.
    pub(crate) async fn run(mut self) {
        while let Some(task) = self.lifecycle.next(&mut self.tasks).await {
            let result = match task {
                SyncTask::Background(job) => job.run(),
                SyncTask::Confirm { files, leaf } => self.confirm(&files, leaf),
                SyncTask::Barrier(done) => {
                    // A caller that went away has nobody to tell.
                    done.send(()).ok();
                    Ok(())
                }
                SyncTask::Point { job, done } => {
                    let result = self.make(*job).await;
                    if let Some(done) = done {
                        // A caller that went away has nobody to tell.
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

    async fn make(&self, job: SyncPointJob) -> Result<(), StorageError> {
        // An entry may be committed and applied here before this node's own log has flushed it. A sync point behind the
        // log's end could not be rebuilt from that log, so the log is made durable first.
        self.log.write(Write::Entries(Vec::new())).await?;
        let point = job.run()?;
        self.current.note_sync_point(&point).map_err(unreadable)
    }

    fn confirm(&self, files: &View, leaf: LeafIndex) -> Result<(), StorageError> {
        let (_, record) = match files.record(leaf) {
            // Noted as damage: the next derived leaf is another chance.
            Err(StorageError::Corrupt { .. }) => return Ok(()),
            record => record?,
        };
        let derived = Derived::read(&mut Reader::new(&record));
        let derived = derived.map_err(|error| StorageError::Refused { what: error.to_string() })?;
        if let Some(point) = files.confirm_derived_point(derived.log_index, leaf)? {
            self.current.set(&point).map_err(unreadable)?;
            self.made.notify_one();
        }
        Ok(())
    }
}

/// What this node wrote for Raft with a sync point can't be read back.
fn unreadable(error: CodecError) -> StorageError {
    StorageError::Refused { what: error.to_string() }
}
