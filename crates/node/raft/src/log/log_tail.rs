//! The log's newest entries in memory. openraft may read them before they are written, and later as a cache.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use muniment_core::LogIndex;
use muniment_storage::raft_log::{Intent, LogReader};
use parking_lot::Mutex;

use crate::log::codec::{self, CodecError};
use crate::log::type_config::{RaftEntry, RaftLogId, RaftPayload, RaftVote};
use crate::log::vote_file::Loss;

/// Bytes of written entries that stay in memory for replication and apply.
const CACHE_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The memory that an entry takes besides its batch.
const ENTRY_OVERHEAD: usize = 128;

/// The entries, vote and marks as openraft knows them. The files may lag behind.
#[derive(Clone)]
pub(crate) struct LogTail {
    state: Arc<Mutex<State>>,
    files: LogReader,
}

struct State {
    /// Consecutive entries up to the end of the log. All entries that are not yet written are here.
    entries: VecDeque<RaftEntry>,
    bytes: usize,
    /// The last entry that the files hold.
    written: Option<u64>,
    last: Option<RaftLogId>,
    purged: Option<RaftLogId>,
    vote: Option<RaftVote>,
    committed: Option<RaftLogId>,
    /// `committed` has changed since it was last written.
    committed_is_new: bool,
    /// Set if the log, or its end, was lost.
    loss: Option<Loss>,
}

impl LogTail {
    /// Starts from the content of the files, and from a recorded loss if there is one.
    pub(crate) fn open(files: LogReader, loss: Option<Loss>) -> io::Result<Self> {
        let decode_log_id = |bytes: Vec<u8>| codec::decode_log_id(&bytes).map_err(damaged);
        let purged = files.purged().map(|purged| decode_log_id(purged.log_id)).transpose()?;
        let committed = files.committed().map(decode_log_id).transpose()?;
        let vote = files.vote().map(|bytes| codec::decode_vote(&bytes).map_err(damaged)).transpose()?;

        let last_index = files.last_index().map(|index| index.0);
        let last = match last_index {
            Some(index) => read_files(&files, index..index + 1, 1)?.pop().map(|entry| entry.log_id),
            None => purged,
        };

        let state = State {
            entries: VecDeque::new(),
            bytes: 0,
            written: last_index,
            last,
            purged,
            vote,
            committed,
            committed_is_new: false,
            loss,
        };
        Ok(Self { state: Arc::new(Mutex::new(state)), files })
    }

    pub(crate) fn append(&self, entries: impl Iterator<Item = RaftEntry>) {
        let mut state = self.state.lock();
        for entry in entries {
            state.last = Some(entry.log_id);
            state.bytes += weight(&entry);
            state.entries.push_back(entry);
        }
    }

    pub(crate) fn truncate_after(&self, kept: Option<RaftLogId>) {
        let mut state = self.state.lock();
        if state.last.map(|last| last.index) <= kept.map(|kept| kept.index) {
            return;
        }
        let end = kept.map_or(0, |log_id| log_id.index + 1);
        while state.entries.back().is_some_and(|entry| entry.log_id.index >= end) {
            let gone = state.entries.pop_back().expect("the loop saw it");
            state.bytes -= weight(&gone);
        }
        state.written = state.written.filter(|_| end > 0).map(|written| written.min(end - 1));
        state.last = kept.or(state.purged);
    }

    pub(crate) fn purge(&self, upto: RaftLogId) {
        let mut state = self.state.lock();
        while state.entries.front().is_some_and(|entry| entry.log_id.index <= upto.index) {
            let gone = state.entries.pop_front().expect("the loop saw it");
            state.bytes -= weight(&gone);
        }
        state.purged = state.purged.max(Some(upto));
        state.last = state.last.max(Some(upto));
    }

    /// Records that the files have everything up to `index`, and evicts entries that exceed the cache.
    pub(crate) fn mark_written(&self, index: u64) {
        let mut state = self.state.lock();
        state.written = state.written.max(Some(index));
        let written = state.written;
        while state.bytes > CACHE_BYTES_MAX
            && state.entries.front().is_some_and(|entry| Some(entry.log_id.index) <= written)
        {
            let gone = state.entries.pop_front().expect("the loop saw it");
            state.bytes -= weight(&gone);
        }
    }

    pub(crate) fn set_vote(&self, vote: RaftVote) {
        self.state.lock().vote = Some(vote);
    }

    pub(crate) fn vote(&self) -> Option<RaftVote> {
        self.state.lock().vote
    }

    pub(crate) fn note_committed(&self, committed: Option<RaftLogId>) {
        let mut state = self.state.lock();
        state.committed_is_new |= state.committed != committed;
        state.committed = committed;
    }

    /// The commit mark, once after each change. It is written with the next group.
    pub(crate) fn take_new_committed(&self) -> Option<RaftLogId> {
        let mut state = self.state.lock();
        if std::mem::take(&mut state.committed_is_new) { state.committed } else { None }
    }

    pub(crate) fn committed(&self) -> Option<RaftLogId> {
        self.state.lock().committed
    }

    pub(crate) fn last_intent(&self) -> Option<Intent> {
        self.files.last_intent()
    }

    pub(crate) fn purged(&self) -> Option<RaftLogId> {
        self.state.lock().purged
    }

    pub(crate) fn last(&self) -> Option<RaftLogId> {
        self.state.lock().last
    }

    /// Whether the node has neither a vote nor an entry, as on a new disk.
    pub(crate) fn is_empty(&self) -> bool {
        self.vote().is_none() && self.last().is_none()
    }

    /// Records that entries which this node had acknowledged are missing.
    pub(crate) fn begin_loss(&self, loss: Loss) {
        self.state.lock().loss = Some(loss);
    }

    /// Clears a repaired loss, once all members have reported what this node signed before. The next write
    /// removes `VOTE`.
    pub(crate) fn clear_loss(&self) {
        self.state.lock().loss = None;
    }

    pub(crate) fn loss(&self) -> Option<Loss> {
        self.state.lock().loss
    }

    /// Whether this node may have signed a larger size than its log says. An intent in a log without entries
    /// was adopted from a peer, which may not remember the latest.
    pub(crate) fn may_lack_intents(&self) -> bool {
        self.last_intent().is_none() || self.last().is_none() || self.loss().is_some()
    }

    /// Whether the log may lack entries that this node acknowledged before the last loss.
    pub(crate) fn lacks_entries(&self) -> bool {
        let state = self.state.lock();
        state.loss.is_some_and(|loss| loss.lasts(state.last.map(|last| last.leader_id.term)))
    }

    /// Records that the files have an entry of this Raft term. Returns whether that ends a loss of entries.
    pub(crate) fn end_loss(&self, term: u64) -> bool {
        let mut state = self.state.lock();
        let ended = state.loss.filter(|loss| !loss.lasts(Some(term)) && *loss != loss.restored());
        state.loss = ended.map(Loss::restored).or(state.loss);
        ended.is_some()
    }

    /// As [`LogReader::first_index_kept`].
    pub(crate) fn first_index_kept(&self, bytes: u64, segment_bytes: u64) -> Option<LogIndex> {
        self.files.first_index_kept(bytes, segment_bytes)
    }

    /// Whether entries from this one on can be read without the disk.
    pub(crate) fn is_in_memory(&self, index: u64) -> bool {
        let state = self.state.lock();
        let first = state.entries.front().map(|entry| entry.log_id.index);
        first.is_some_and(|first| first <= index) || state.last.is_none_or(|last| last.index < index)
    }

    /// The first entries of `range` that fit in `bytes_max`; at least one if the log holds the first.
    pub(crate) fn read(&self, range: Range<u64>, bytes_max: usize) -> io::Result<Vec<RaftEntry>> {
        let mut found: Vec<RaftEntry> = Vec::new();
        let mut bytes = 0;

        let mut take = |entry: RaftEntry, found: &mut Vec<RaftEntry>| {
            bytes += weight(&entry);
            let fits = found.is_empty() || bytes <= bytes_max;
            if fits {
                found.push(entry);
            }
            fits
        };

        let on_disk = {
            let state = self.state.lock();
            let end = range.end.min(state.last.map_or(0, |last| last.index + 1));
            let first_cached = state.entries.front().map_or(end, |entry| entry.log_id.index);
            range.start..end.min(first_cached)
        };

        if !on_disk.is_empty() {
            let limit = u64::try_from(bytes_max).unwrap_or(u64::MAX);
            for entry in read_files(&self.files, on_disk.clone(), limit)? {
                if !take(entry, &mut found) {
                    return Ok(found);
                }
            }
            if found.last().is_some_and(|last| last.log_id.index + 1 < on_disk.end) {
                return Ok(found);
            }
        }

        let state = self.state.lock();
        let first_cached = state.entries.front().map_or(u64::MAX, |entry| entry.log_id.index);
        // The log may begin after the start of the range: earlier entries never existed, or were purged.
        let next = found.last().map_or(range.start.max(on_disk.end), |last| last.log_id.index + 1);
        let skip = usize::try_from(next.saturating_sub(first_cached)).unwrap_or(usize::MAX);

        if next < first_cached {
            // Either the entries were written and evicted since the first lock, or there are no more.
            let more = state.last.is_some_and(|last| next <= last.index) && next < range.end;
            drop(state);
            if more {
                found.extend(self.read(next..range.end, bytes_max.saturating_sub(bytes))?);
            }
            return Ok(found);
        }

        for entry in state.entries.iter().skip(skip).take_while(|entry| entry.log_id.index < range.end) {
            if !take(entry.clone(), &mut found) {
                break;
            }
        }

        Ok(found)
    }
}

/// The memory that an entry takes, in bytes.
fn weight(entry: &RaftEntry) -> usize {
    let data = if let RaftPayload::Normal(data) = &entry.payload { data.0.len() } else { 0 };
    data + ENTRY_OVERHEAD
}

fn read_files(files: &LogReader, range: Range<u64>, bytes_max: u64) -> io::Result<Vec<RaftEntry>> {
    let stored =
        files.read(LogIndex(range.start)..LogIndex(range.end), bytes_max).map_err(io::Error::other)?;

    stored
        .into_iter()
        .map(|stored| {
            let entry = codec::decode_entry(&Bytes::from(stored.bytes)).map_err(damaged)?;
            if entry.log_id.index != stored.index.0 || entry.log_id.leader_id.term != stored.raft_term.0 {
                return Err(io::Error::other(format!(
                    "the entry at log index {} has index {}",
                    stored.index, entry.log_id
                )));
            }
            Ok(entry)
        })
        .collect()
}

fn damaged(error: CodecError) -> io::Error {
    io::Error::other(format!("Raft log: {error}; keep the data directory unchanged for diagnosis"))
}
