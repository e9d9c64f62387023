//! The single queue before the Raft log's files. It orders votes, entries, intents, truncation and purging.
//!
//! A worker takes all waiting writes as one group and makes it durable with one flush. Only then are the
//! callers notified. The first failure stops the node and is never retried.

use std::sync::Arc;

use muniment_core::{LogIndex, RaftTerm};
use muniment_storage::raft_log::{Frame, Intent, LogWriter};
use muniment_storage::{DataDir, StorageError};
use tokio::sync::mpsc;

use crate::gauges::Gauges;
use crate::lifecycle::Lifecycle;
use crate::log::codec;
use crate::log::log_tail::LogTail;
use crate::log::type_config::{RaftLogId, RaftVote};
use crate::log::vote_file::VoteFile;

/// The most bytes in one group, so that a burst does not become one endless write.
const GROUP_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Called once the frame is durable, or with the reason why it never will be.
pub(crate) type Done = Box<dyn FnOnce(Result<(), StorageError>) + Send>;

pub(crate) struct QueuedEntry {
    pub(crate) index: LogIndex,
    pub(crate) raft_term: RaftTerm,
    pub(crate) bytes: Vec<u8>,
}

/// One write to the log. The order of the queue is the order on disk.
pub(crate) enum Write {
    Entries(Vec<QueuedEntry>),
    Vote(RaftVote),
    Intent(Intent),
    TruncateAfter(Option<LogIndex>),
    Purge(RaftLogId),
    /// Continues in a new file, so that a purge of the entries so far leaves none of their bytes.
    CleanSegment,
}

struct Job {
    write: Write,
    done: Done,
}

/// Hands writes to the worker. Cheap to clone.
#[derive(Clone)]
pub(crate) struct LogQueue {
    jobs: mpsc::UnboundedSender<Job>,
    lifecycle: Lifecycle,
}

/// Writes the queued jobs until every [`LogQueue`] is dropped.
pub(crate) struct LogWorker {
    jobs: mpsc::UnboundedReceiver<Job>,
    writer: LogWriter,
    data_dir: Arc<DataDir>,
    /// The newest vote that is durable. The tail learns of it a moment later.
    vote: Option<RaftVote>,
    has_vote_file: bool,
    tail: LogTail,
    lifecycle: Lifecycle,
    gauges: Gauges,
}

pub(crate) fn log_queue(
    writer: LogWriter,
    data_dir: Arc<DataDir>,
    tail: LogTail,
    lifecycle: Lifecycle,
    gauges: Gauges,
) -> (LogQueue, LogWorker) {
    let (sender, receiver) = mpsc::unbounded_channel();
    let queue = LogQueue { jobs: sender, lifecycle: lifecycle.clone() };
    let vote = tail.vote();
    let has_vote_file = tail.loss().is_some();
    (queue, LogWorker { jobs: receiver, writer, data_dir, vote, has_vote_file, tail, lifecycle, gauges })
}

impl LogQueue {
    /// Queues a write. `done` is called when it is durable.
    pub(crate) fn push(&self, write: Write, done: Done) {
        if let Err(mpsc::error::SendError(job)) = self.jobs.send(Job { write, done }) {
            (job.done)(Err(self.stopped()));
        }
    }

    /// Queues a write and waits until it is durable. After the log's first failure, every write returns it.
    pub(crate) async fn write(&self, write: Write) -> Result<(), StorageError> {
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let done = move |result| {
            // The caller may have stopped waiting.
            drop(sender.send(result));
        };
        self.push(write, Box::new(done));
        receiver.await.unwrap_or_else(|_| Err(self.stopped()))
    }

    fn stopped(&self) -> StorageError {
        let reason = self.lifecycle.reason().unwrap_or_else(|| "the node is stopping".to_owned());
        StorageError::Refused { what: format!("the log writer has stopped: {reason}") }
    }
}

impl LogWorker {
    /// Writes groups until the queue is gone or the log fails.
    pub(crate) async fn run(mut self) {
        while let Some(first) = self.lifecycle.next(&mut self.jobs).await {
            let mut group = vec![first];
            let mut bytes = group[0].write.bytes();
            while bytes < GROUP_BYTES_MAX
                && let Ok(job) = self.jobs.try_recv()
            {
                bytes += job.write.bytes();
                group.push(job);
            }

            self.gauges.toggle_flush();
            let result = self.write_group(&group);
            self.gauges.toggle_flush();

            if let Err(error) = &result {
                // A failed flush leaves the disk's content unknown. The node stops, and a restart reads it.
                self.lifecycle.fail(format!("Raft log: {error}"));
            }

            for job in group {
                (job.done)(result.clone());
            }
        }

        if self.lifecycle.failure().is_none()
            // The newest commit mark is written with the next group, so write an empty one.
            && let Err(error) = self.write_group(&[]).and_then(|()| self.writer.close())
        {
            tracing::warn!(%error, "cannot close the Raft log; acknowledged entries are still durable");
        }
    }

    /// Writes a group with one flush. On return every frame of it survives a crash.
    fn write_group(&mut self, group: &[Job]) -> Result<(), StorageError> {
        if let Some(reason) = self.lifecycle.failure() {
            return Err(StorageError::Refused { what: format!("the node has failed: {reason}") });
        }

        let encoded: Vec<Vec<u8>> = group.iter().filter_map(|job| job.write.encoded()).collect();
        let committed = self.tail.take_new_committed().map(|log_id| codec::encode_log_id(&log_id));
        let mut next = encoded.iter();
        let mut next = || next.next().expect("one encoding for each vote and purge");

        let mut frames = Vec::with_capacity(group.len() + 1);
        let mut last_entry = None;
        for job in group {
            match &job.write {
                Write::Entries(entries) => frames.extend(entries.iter().map(|entry| {
                    last_entry = Some(entry.index.0);
                    Frame::Entry { index: entry.index, raft_term: entry.raft_term, bytes: &entry.bytes }
                })),
                Write::Vote(_) => frames.push(Frame::Vote(next())),
                Write::Intent(intent) => frames.push(Frame::Intent(*intent)),
                Write::TruncateAfter(last_kept) => {
                    last_entry = None;
                    frames.push(Frame::TruncateAfter { last_kept: *last_kept });
                }
                Write::Purge(upto) => {
                    frames.push(Frame::Purge { upto: LogIndex(upto.index), log_id: next() });
                }
                // Earlier writes of this group then go to the new file too.
                Write::CleanSegment => self.writer.begin_clean_segment()?,
            }
        }
        frames.extend(committed.as_deref().map(Frame::Committed));

        if frames.is_empty() {
            return Ok(());
        }

        self.record_loss(group)?;
        self.writer.write_group(&frames)?;
        self.writer.sync()?;

        if let Some(index) = last_entry {
            self.tail.mark_written(index);
        }
        self.update_vote_file(group)
    }

    /// If the group has the vote that begins a loss, writes it to `VOTE` before the log. Otherwise, after a
    /// crash, the log would look like one that never had more.
    fn record_loss(&mut self, group: &[Job]) -> Result<(), StorageError> {
        let loss = self.tail.loss();
        let begins = |vote: &RaftVote| loss.is_some_and(|loss| loss.begins_with(vote));
        let Some(vote) = group.iter().rev().find_map(|job| job.write.vote()).filter(begins) else {
            return Ok(());
        };
        self.store_vote_file(Some(VoteFile { vote, loss }))
    }

    /// Updates `VOTE` before the group's callers are notified. The first group after a loss ends removes it.
    fn update_vote_file(&mut self, group: &[Job]) -> Result<(), StorageError> {
        let vote = group.iter().rev().find_map(|job| job.write.vote());
        let term = group.iter().filter_map(|job| job.write.last_term()).max();
        let has_ended_loss = term.is_some_and(|term| self.tail.end_loss(term));
        self.vote = vote.or(self.vote);
        let file = VoteFile::during(self.tail.loss(), self.vote);
        let has_changed = if file.is_some() { vote.is_some() || has_ended_loss } else { self.has_vote_file };
        if has_changed { self.store_vote_file(file) } else { Ok(()) }
    }

    fn store_vote_file(&mut self, file: Option<VoteFile>) -> Result<(), StorageError> {
        self.has_vote_file = file.is_some();
        VoteFile::store(file, &self.data_dir)
    }
}

impl Write {
    fn bytes(&self) -> usize {
        match self {
            Self::Entries(entries) => entries.iter().map(|entry| entry.bytes.len()).sum(),
            Self::Vote(_)
            | Self::Intent(_)
            | Self::TruncateAfter(_)
            | Self::Purge(_)
            | Self::CleanSegment => 64,
        }
    }

    /// The bytes of a vote or a purge, as the log keeps them.
    fn encoded(&self) -> Option<Vec<u8>> {
        match self {
            Self::Vote(vote) => Some(codec::encode_vote(vote)),
            Self::Purge(upto) => Some(codec::encode_log_id(upto)),
            Self::Entries(_) | Self::Intent(_) | Self::TruncateAfter(_) | Self::CleanSegment => None,
        }
    }

    /// The Raft term of the last entry that this write adds or purges.
    fn last_term(&self) -> Option<u64> {
        match self {
            Self::Entries(entries) => entries.last().map(|entry| entry.raft_term.0),
            Self::Purge(upto) => Some(upto.leader_id.term),
            Self::Vote(_) | Self::Intent(_) | Self::TruncateAfter(_) | Self::CleanSegment => None,
        }
    }

    const fn vote(&self) -> Option<RaftVote> {
        if let Self::Vote(vote) = self { Some(*vote) } else { None }
    }
}
