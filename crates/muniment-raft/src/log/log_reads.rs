//! Reads of the Raft log for openraft, which does them where it also sends heartbeats and counts votes.
//!
//! The newest entries are in memory. A member that was away for long needs older ones, from a disk that may take its time: those are
//! read by a worker, and openraft goes on meanwhile.

use std::io;
use std::ops::Range;

use tokio::sync::{mpsc, oneshot};

use crate::lifecycle::Lifecycle;
use crate::log::log_tail::LogTail;
use crate::log::type_config::RaftEntry;

/// A question for the worker: as [`LogTail::read`].
struct Job {
    range: Range<u64>,
    bytes_max: usize,
    answer: oneshot::Sender<io::Result<Vec<RaftEntry>>>,
}

/// Reads entries without waiting for the disk on the caller's thread. Cheap to clone.
#[derive(Clone)]
pub struct LogReads {
    pub(crate) tail: LogTail,
    jobs: mpsc::UnboundedSender<Job>,
}

/// Reads what is not in memory; `run` until every [`LogReads`] is gone.
pub(crate) struct LogReadWorker {
    tail: LogTail,
    jobs: mpsc::UnboundedReceiver<Job>,
    lifecycle: Lifecycle,
}

pub(crate) fn log_reads(tail: LogTail, lifecycle: Lifecycle) -> (LogReads, LogReadWorker) {
    let (sender, receiver) = mpsc::unbounded_channel();
    (LogReads { tail: tail.clone(), jobs: sender }, LogReadWorker { tail, jobs: receiver, lifecycle })
}

impl LogReads {
    /// As [`LogTail::read`].
    pub(crate) async fn read(&self, range: Range<u64>, bytes_max: usize) -> io::Result<Vec<RaftEntry>> {
        if self.tail.is_in_memory(range.start) {
            return self.tail.read(range, bytes_max);
        }
        let (answer, answered) = oneshot::channel();
        // Without the worker nobody answers, which is seen below.
        drop(self.jobs.send(Job { range, bytes_max, answer }));
        answered
            .await
            .unwrap_or_else(|_| Err(io::Error::other("cannot read the Raft log: the node is stopping")))
    }
}

impl LogReadWorker {
    pub(crate) async fn run(mut self) {
        while let Some(Job { range, bytes_max, answer }) = self.lifecycle.next(&mut self.jobs).await {
            // Who asked may have gone.
            drop(answer.send(self.tail.read(range, bytes_max)));
        }
    }
}
