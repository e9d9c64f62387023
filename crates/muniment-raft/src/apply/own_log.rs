//! Opening this node's own Raft log, also one that is damaged or lost.
//!
//! Before its newest segment damage costs entries only, and those were committed: the log counts as purged up to behind them. What the newest segment
//! had may include votes, and entries that this node acknowledged and others count on: then the log begins anew behind this node's own derived point, the leader sends its entries
//! again, and `log/kept_vote.rs` says what this node may do until they are here.

use std::sync::Arc;

use muniment_core::LogIndex;
use muniment_store::fsck::Finding;
use muniment_store::raft_log::{self, Frame, LogReader, LogWriter, Options};
use muniment_store::{DataDir, SideFile, StorageError, insist_on_log_end};

use crate::alarm::AlarmCode;
use crate::apply::start_error::StartError;
use crate::log::codec::{decode_log_id, encode_log_id, encode_vote};
use crate::log::kept_vote::{KeptVote, Lacks};
use crate::log::log_tail::LogTail;
use crate::log::snapshot::decode_raft_state;
use crate::log::type_config::{RaftLogId, RaftLogLeader};

/// An opened Raft log.
pub(crate) struct OwnLog {
    pub(crate) writer: LogWriter,
    pub(crate) files: LogReader,
    pub(crate) tail: LogTail,
}

/// Opens the log. With peers it may be damaged, or missing.
pub(crate) fn open_own_log(
    data_dir: &mut DataDir,
    segment_bytes: u64,
    has_peers: bool,
) -> Result<OwnLog, StartError> {
    let options = Options { segment_bytes, ..Options::default() };
    let kept = data_dir.kept(SideFile::Vote)?.map(|bytes| KeptVote::decode(&bytes)).transpose()?;
    // Looked at first: opening makes an empty log, and would blame a file that was never there.
    let is_absent = match data_dir.disk().list(&data_dir.raft_dir()) {
        Ok(entries) => entries.is_empty(),
        Err(error) => error.kind() == std::io::ErrorKind::NotFound,
    };
    let log = match open_whole(data_dir, options, kept, has_peers) {
        Err(StartError::Storage(damage)) if has_peers => {
            let found = Finding::of_failure(data_dir.path(), &damage).ok_or(damage)?;
            let found = if is_absent {
                // The store keeps plain text, so the code travels in it to `Lifecycle::tell_mended`.
                format!("{}: {} is missing or empty", AlarmCode::RaftLogLost, data_dir.raft_dir().display())
            } else {
                format!("{found}. The whole Raft log was moved aside")
            };
            // Unless an earlier loss is still recorded, only the others know how this node voted.
            let kept = kept.map_or_else(|| KeptVote::after_term(0, Lacks::Votes), KeptVote::after_loss);
            begin_anew(data_dir, options, kept, &found)?;
            open_whole(data_dir, options, Some(kept), has_peers)?
        }
        log => log?,
    };
    // `VOTE` may be older than the log after a crash between the two, or an earlier release wrote it without a loss.
    let newest = KeptVote::during(log.tail.loss(), log.tail.vote());
    if newest != kept {
        KeptVote::store(newest, data_dir)?;
    }
    Ok(log)
}

/// Opens a log that has all that it needs: the newest vote, and all entries of which the evidence files have the outcome. After a loss it need not have these:
/// the leader is sending them again.
fn open_whole(
    data_dir: &mut DataDir,
    options: Options,
    kept: Option<KeptVote>,
    has_peers: bool,
) -> Result<OwnLog, StartError> {
    let (writer, files, found) = open_files(data_dir, options, has_peers)?;
    let tail = LogTail::open(files.clone(), kept.and_then(|kept| kept.loss));
    let tail = tail.map_err(|error| StartError::Replay(error.to_string()))?;
    if kept.is_some_and(|kept| kept.is_newer_than(tail.vote())) {
        let what = "the log is truncated: it lacks this node's latest vote".to_owned();
        return Err(StorageError::Corrupt { path: found.tail, offset: found.tail_offset, what }.into());
    }
    if !tail.lacks_entries() {
        insist_on_log_end(&*data_dir.disk(), &data_dir.ledger_dir(), &found)?;
    }
    Ok(OwnLog { writer, files, tail })
}

/// Opens the log's files. Committed entries that are lost to damage before the newest segment count as purged: no vote and no intent is lost with
/// them, and the state that they led to is here, or another member has it.
fn open_files(
    data_dir: &mut DataDir,
    options: Options,
    has_peers: bool,
) -> Result<(LogWriter, LogReader, raft_log::Recovered), StartError> {
    let (disk, dir) = (data_dir.disk(), data_dir.raft_dir());
    let open = || raft_log::open(Arc::clone(&disk), &dir, options);
    let damage = match open() {
        Err(error) if has_peers => error,
        opened => return Ok(opened?),
    };
    let Some(found) = Finding::of_failure(data_dir.path(), &damage) else { return Err(damage.into()) };
    let Some((mut writer, reader, before)) = raft_log::open_behind_damage(Arc::clone(&disk), &dir, options)?
    else {
        return Err(damage.into());
    };
    let first = reader.first_index().unwrap_or_default();
    let entry = reader.read(first..LogIndex(first.0 + 1), 1)?.pop();
    let committed = reader.committed().map(|hint| decode_log_id(&hint)).transpose()?;
    let upto = match (entry, committed) {
        (Some(entry), Some(hint)) if hint.index >= first.0 => {
            RaftLogId::new(RaftLogLeader::new(entry.raft_term.0), first.0)
        }
        // Written when the segment was begun, and nothing newer is known.
        (_, Some(hint)) if hint.index + 1 == first.0 => hint,
        _ => return Err(damage.into()),
    };
    data_dir.put_aside(&before, format!("{found}. The Raft log now starts after entry {}", upto.index))?;
    let log_id = encode_log_id(&upto);
    writer.write_group(&[Frame::Purge { upto: LogIndex(upto.index), log_id: &log_id }])?;
    writer.close()?;
    drop(reader);
    Ok(open()?)
}

/// Begins a new log behind this node's own derived point, to which the others' logs reach back, or with the first entry.
fn begin_anew(
    data_dir: &mut DataDir,
    options: Options,
    kept: KeptVote,
    found: &str,
) -> Result<(), StartError> {
    // First of all: without it a log that is whole and short would pass for one that never had more.
    data_dir.keep(SideFile::Vote, &kept.encode())?;
    let raft_dir = data_dir.raft_dir();
    data_dir
        .put_aside(std::slice::from_ref(&raft_dir), format!("{found}; the leader will resend its entries"))?;
    begin_log(data_dir, options, Some(kept))
}

/// Starts the log of a directory that was seeded from a backup. A node that may have voted before records that it
/// has lost its votes, and so waits for all other members.
pub(crate) fn begin_restored_log(
    data_dir: &DataDir,
    segment_bytes: u64,
    may_have_voted: bool,
) -> Result<(), StartError> {
    let kept = may_have_voted.then(|| KeptVote::after_term(0, Lacks::Votes));
    KeptVote::store(kept, data_dir)?;
    begin_log(data_dir, Options { segment_bytes, ..Options::default() }, kept)
}

/// Writes a log that has a vote, and starts after this node's snapshot.
fn begin_log(data_dir: &DataDir, options: Options, kept: Option<KeptVote>) -> Result<(), StartError> {
    let derived = data_dir.derived_point()?;
    let behind = derived.map(|point| decode_raft_state(&point.membership)).transpose()?;
    let purged = behind.and_then(|(log_id, _)| log_id);
    let (vote, log_id) = (kept.map(|kept| encode_vote(&kept.vote)), purged.as_ref().map(encode_log_id));
    let mut frames: Vec<Frame<'_>> = vote.iter().map(|vote| Frame::Vote(vote)).collect();
    if let (Some(purged), Some(log_id)) = (purged, &log_id) {
        frames.push(Frame::Purge { upto: LogIndex(purged.index), log_id });
    }
    let (mut writer, _, _) = raft_log::open(data_dir.disk(), &data_dir.raft_dir(), options)?;
    writer.write_group(&frames)?;
    Ok(writer.close()?)
}
