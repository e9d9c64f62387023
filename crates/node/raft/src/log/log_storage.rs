//! openraft's log storage over the queue and the tail.

use std::fmt::Debug;
use std::io;
use std::marker::PhantomData;
use std::ops::{Bound, Range, RangeBounds};

use futures::{Stream, StreamExt as _};
use muniment_core::{LogIndex, NodeId, RaftTerm};
use openraft::base::BoxStream;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use openraft::{AsyncRuntime, Instant as _, OptionalSend};

use crate::gauges::Gauges;
use crate::log::codec;
use crate::log::log_queue::{LogQueue, QueuedEntry, Write};
use crate::log::log_reads::LogReads;
use crate::log::type_config::{RaftEntry, RaftLogId, RaftVote, TypeConfig};

/// Bytes that one read hands to replication or apply; openraft's defaults would return the whole range.
const READ_BYTES_MAX: usize = 1024 * 1024;

/// The log of one node: appends go to the queue, reads come from memory and from the files.
pub struct LogStorage<Rt> {
    me: NodeId,
    queue: LogQueue,
    reads: LogReads,
    gauges: Gauges,
    runtime: PhantomData<fn() -> Rt>,
}

impl<Rt> LogStorage<Rt> {
    pub(crate) const fn new(me: NodeId, queue: LogQueue, reads: LogReads, gauges: Gauges) -> Self {
        Self { me, queue, reads, gauges, runtime: PhantomData }
    }
}

impl<Rt: AsyncRuntime> RaftLogReader<TypeConfig<Rt>> for LogReads {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<RaftEntry>, io::Error> {
        self.read(half_open(&range), usize::MAX).await
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<RaftEntry>, io::Error> {
        self.read(start..end, READ_BYTES_MAX).await
    }

    /// Omits the middle of a long range: see [`crate::log::omissions`].
    async fn entries_stream<RB>(
        &mut self,
        range: RB,
    ) -> impl Stream<Item = Result<RaftEntry, io::Error>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let range = half_open(&range);
        let reads = self.clone();
        let log_end = self.tail.last().map_or(0, |last| last.index + 1);
        let given = self.omissions.shorten(range.start..range.end.min(log_end));
        futures::stream::iter(given).flat_map(move |part| entries_in_steps(reads.clone(), part))
    }

    async fn read_vote(&mut self) -> Result<Option<RaftVote>, io::Error> {
        Ok(self.tail.vote())
    }
}

impl<Rt: AsyncRuntime> RaftLogReader<TypeConfig<Rt>> for LogStorage<Rt> {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<RaftEntry>, io::Error> {
        self.reads.read(half_open(&range), usize::MAX).await
    }

    async fn read_vote(&mut self) -> Result<Option<RaftVote>, io::Error> {
        Ok(self.reads.tail.vote())
    }
}

impl<Rt: AsyncRuntime> RaftLogStorage<TypeConfig<Rt>> for LogStorage<Rt> {
    type LogReader = LogReads;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig<Rt>>, io::Error> {
        Ok(LogState { last_purged_log_id: self.reads.tail.purged(), last_log_id: self.reads.tail.last() })
    }

    async fn get_log_reader(&mut self) -> LogReads {
        self.reads.clone()
    }

    /// On return the vote survives a crash. A node that loses its vote can elect two leaders (Raft 5.2).
    async fn save_vote(&mut self, vote: &RaftVote) -> Result<(), io::Error> {
        let began = Rt::Instant::now();
        self.queue.write(Write::Vote(*vote)).await.map_err(io::Error::other)?;
        self.gauges.set_vote_took(began.elapsed());
        self.reads.tail.set_vote(*vote);
        Ok(())
    }

    /// Saves the commit mark with the next group. Restarted members request it in their rollback check
    /// (`docs/internals/consensus.md`, "Rollback detection").
    async fn save_committed(&mut self, committed: Option<RaftLogId>) -> Result<(), io::Error> {
        self.reads.tail.note_committed(committed);
        Ok(())
    }

    /// Returns `None` whatever was saved, because openraft would apply up to that entry before it starts. It
    /// would refuse to start if a crash kept the mark but not the entries, and would wait for files that are
    /// repaired only once it runs. The leader resends the commit index at once.
    async fn read_committed(&mut self) -> Result<Option<RaftLogId>, io::Error> {
        Ok(None)
    }

    /// The entries are readable on return. The callback acknowledges them once they would survive a crash.
    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig<Rt>>) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = RaftEntry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<RaftEntry> = entries.into_iter().collect();
        // A node that follows has stored a vote for its leader, so these are this node's own proposals.
        if self.reads.tail.vote().is_some_and(|vote| vote.leader_id.voted_for == self.me.0) {
            entries.iter().for_each(|entry| self.reads.omissions.note_proposed(entry.log_id.index));
        }

        let queued = entries.iter().map(|entry| QueuedEntry {
            index: LogIndex(entry.log_id.index),
            raft_term: RaftTerm(entry.log_id.leader_id.term),
            bytes: codec::encode_entry(entry),
        });
        let write = Write::Entries(queued.collect());

        self.reads.tail.append(entries.into_iter());
        self.queue
            .push(write, Box::new(move |result| callback.io_completed(result.map_err(io::Error::other))));
        Ok(())
    }

    async fn truncate_after(&mut self, last_log_id: Option<RaftLogId>) -> Result<(), io::Error> {
        let kept = last_log_id.map(|log_id| LogIndex(log_id.index));
        self.queue.write(Write::TruncateAfter(kept)).await.map_err(io::Error::other)?;
        // Truncate the tail only now, or entries queued earlier could mark their replacements as written.
        self.reads.tail.truncate_after(last_log_id);
        Ok(())
    }

    async fn purge(&mut self, log_id: RaftLogId) -> Result<(), io::Error> {
        self.reads.tail.purge(log_id);
        self.queue.write(Write::Purge(log_id)).await.map_err(io::Error::other)
    }
}

/// Reads `range` in steps of at most 1 MiB.
pub(crate) fn entries_in_steps(
    reads: LogReads,
    range: Range<u64>,
) -> BoxStream<'static, Result<RaftEntry, io::Error>> {
    let step = move |(reads, range, buffered): (LogReads, Range<u64>, std::vec::IntoIter<RaftEntry>)| async move {
        let mut buffered = buffered;
        if let Some(entry) = buffered.next() {
            return Some((Ok(entry), (reads, range, buffered)));
        }
        if range.is_empty() {
            return None;
        }

        match reads.read(range.clone(), READ_BYTES_MAX).await {
            Ok(entries) => {
                let mut buffered = entries.into_iter();
                let Some(entry) = buffered.next() else {
                    // The log ends here. If it should have this entry, it has a hole.
                    let missing = reads.tail.last().is_some_and(|last| last.index >= range.start);
                    let error = io::Error::other(format!("the log has no entry {}", range.start));
                    return missing.then_some((Err(error), (reads, range.end..range.end, buffered)));
                };

                let next =
                    buffered.as_slice().last().map_or(entry.log_id.index, |last| last.log_id.index) + 1;
                Some((Ok(entry), (reads, next..range.end, buffered)))
            }
            Err(error) => Some((Err(error), (reads, range.end..range.end, Vec::new().into_iter()))),
        }
    };

    Box::pin(futures::stream::unfold((reads, range, Vec::new().into_iter()), step))
}

fn half_open(range: &impl RangeBounds<u64>) -> Range<u64> {
    let start = match range.start_bound() {
        Bound::Included(start) => *start,
        Bound::Excluded(before) => before + 1,
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(last) => last + 1,
        Bound::Excluded(end) => *end,
        Bound::Unbounded => u64::MAX,
    };
    start..end
}
