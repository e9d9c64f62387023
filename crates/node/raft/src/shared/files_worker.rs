//! Runs the long file operations that belong to neither the log nor apply: reading ranges for peers, writing
//! fetched files, checking and repairing evidence files, and storing the peers' durable state. One worker
//! runs the jobs in order, so that no task of the runtime waits for a disk.

use std::sync::Arc;

use muniment_storage::DataDir;
use tokio::sync::{mpsc, oneshot};

use crate::lifecycle::Lifecycle;
use crate::shared::stoppable_disk::StoppableDisk;

type Job = Box<dyn FnOnce(&DataDir) + Send>;

/// Hands jobs to the worker. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Files {
    jobs: mpsc::UnboundedSender<Job>,
    lifecycle: Lifecycle,
}

pub(crate) struct FilesWorker {
    jobs: mpsc::UnboundedReceiver<Job>,
    data_dir: DataDir,
    lifecycle: Lifecycle,
}

pub(crate) fn files(data_dir: &DataDir, lifecycle: Lifecycle) -> (Files, FilesWorker) {
    let (jobs, receiver) = mpsc::unbounded_channel();
    let disk = StoppableDisk { disk: data_dir.disk(), lifecycle: lifecycle.clone() };
    let data_dir = data_dir.with_disk(Arc::new(disk));
    (Files { jobs, lifecycle: lifecycle.clone() }, FilesWorker { jobs: receiver, data_dir, lifecycle })
}

impl Files {
    /// Runs a job and returns its result; `None` if the node stops first.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce(&DataDir) -> T + Send + 'static,
    ) -> Option<T> {
        let (done, result) = oneshot::channel();
        let job: Job = Box::new(move |data_dir| {
            // The caller may have stopped waiting.
            drop(done.send(job(data_dir)));
        });
        self.jobs.send(job).ok()?;
        let result = result.await.ok()?;
        // Once the node has stopped, all reads fail, so the job's result says nothing about the files.
        (!self.lifecycle.has_stopped()).then_some(result)
    }
}

impl FilesWorker {
    pub(crate) async fn run(mut self) {
        while let Some(job) = self.lifecycle.next(&mut self.jobs).await {
            job(&self.data_dir);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use muniment_core::{BureauNumber, LedgerId, NodeId, Suite};
    use muniment_storage::{FileDisk, Identity};

    use super::*;

    /// A check of all evidence files takes hours on a large ledger.
    #[tokio::test(flavor = "multi_thread")]
    async fn a_job_that_reads_endlessly_ends_when_the_node_stops() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let identity = Identity {
            ledger_id: LedgerId([9; 32]),
            origin: "anhui.example/ledger/test".to_owned(),
            suite: Suite::Blake3,
            bureau: BureauNumber(2),
            node_id: NodeId(2),
            incarnation: 77,
        };
        let data_dir = DataDir::open(Arc::new(FileDisk), dir.path(), &identity).expect("it is new");
        let lifecycle = Lifecycle::default();
        let (files, worker) = files(&data_dir, lifecycle.clone());
        let worker = std::thread::spawn(|| futures::executor::block_on(worker.run()));
        let (reading, begun) = oneshot::channel();
        let job = files.run(move |data_dir| {
            let file = data_dir.disk().open(&data_dir.path().join("identity")).expect("it is there");
            file.read_at(&mut [0], 0).expect("it can be read");
            reading.send(()).expect("it is waited for");
            while file.read_at(&mut [0], 0).is_ok() {
                std::thread::sleep(Duration::from_millis(1));
            }
        });
        let stop = async {
            begun.await.expect("it reads");
            lifecycle.stop();
        };
        let (result, ()) = futures::future::join(job, stop).await;
        assert_eq!(result, None, "what a job found of a node that is over says nothing");
        worker.join().expect("it ends");
    }
}
