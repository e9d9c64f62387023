//! Reads of the Raft log, which openraft issues on the thread that also sends heartbeats and counts votes.
//!
//! The newest entries are in memory. A member that was away for long needs older ones, and the disk may be
//! slow. A worker reads those, so that openraft continues meanwhile.

use std::io;
use std::ops::Range;

use tokio::sync::{mpsc, oneshot};

use crate::lifecycle::Lifecycle;
use crate::log::log_tail::LogTail;
use crate::log::omissions::Omissions;
use crate::log::type_config::RaftEntry;

/// A request to the worker, with the arguments of [`LogTail::read`].
struct Job {
    range: Range<u64>,
    bytes_max: usize,
    done: oneshot::Sender<io::Result<Vec<RaftEntry>>>,
}

/// Reads entries without waiting for the disk on the caller's thread. Cheap to clone.
#[derive(Clone)]
pub struct LogReads {
    pub(crate) tail: LogTail,
    pub(crate) omissions: Omissions,
    jobs: mpsc::UnboundedSender<Job>,
}

/// Reads the entries that are not in memory, until every [`LogReads`] is dropped.
pub(crate) struct LogReadWorker {
    tail: LogTail,
    jobs: mpsc::UnboundedReceiver<Job>,
    lifecycle: Lifecycle,
}

pub(crate) fn log_reads(tail: LogTail, lifecycle: Lifecycle) -> (LogReads, LogReadWorker) {
    let (sender, receiver) = mpsc::unbounded_channel();
    (
        LogReads { tail: tail.clone(), omissions: Omissions::default(), jobs: sender },
        LogReadWorker { tail, jobs: receiver, lifecycle },
    )
}

impl LogReads {
    /// As [`LogTail::read`].
    pub(crate) async fn read(&self, range: Range<u64>, bytes_max: usize) -> io::Result<Vec<RaftEntry>> {
        if self.tail.is_in_memory(range.start) {
            return self.tail.read(range, bytes_max);
        }
        let (done, result) = oneshot::channel();
        // If the worker has stopped, `done` is dropped, which is handled below.
        drop(self.jobs.send(Job { range, bytes_max, done }));
        result
            .await
            .unwrap_or_else(|_| Err(io::Error::other("cannot read the Raft log: the node is stopping")))
    }
}

impl LogReadWorker {
    pub(crate) async fn run(mut self) {
        while let Some(Job { range, bytes_max, done }) = self.lifecycle.next(&mut self.jobs).await {
            // The caller may have stopped waiting.
            drop(done.send(self.tail.read(range, bytes_max)));
        }
    }
}
