//! Opens this node's Raft log, even if it is damaged or lost.
//!
//! Damage before the newest segment loses only committed entries, so the log counts as purged up to the end
//! of the damage. The newest segment may hold votes, and acknowledged entries on which others rely. If it is
//! damaged, a new log starts after this node's snapshot and the leader resends the entries.
//! `log/vote_file.rs` explains what the node may do until they arrive.

use std::sync::Arc;

use muniment_core::LogIndex;
use muniment_storage::fsck::Finding;
use muniment_storage::raft_log::{self, Frame, LogReader, LogWriter, Options};
use muniment_storage::{DataDir, SideFile, StorageError, check_log_end};

use crate::alarm::AlarmCode;
use crate::apply::start_error::StartError;
use crate::log::codec::{decode_log_id, encode_log_id, encode_vote};
use crate::log::log_tail::LogTail;
use crate::log::snapshot::decode_raft_state;
use crate::log::type_config::{RaftLogId, RaftLogLeader};
use crate::log::vote_file::{Lacks, VoteFile};

pub(crate) struct OwnLog {
    pub(crate) writer: LogWriter,
    pub(crate) files: LogReader,
    pub(crate) tail: LogTail,
}

/// Opens the log. A damaged or missing log is tolerated only if the node has peers.
pub(crate) fn open_own_log(
    data_dir: &mut DataDir,
    options: Options,
    has_peers: bool,
) -> Result<OwnLog, StartError> {
    let vote_file = data_dir.load(SideFile::Vote)?.map(|bytes| VoteFile::decode(&bytes)).transpose()?;
    // Check this first: opening creates an empty log, so the error would name a file that never existed.
    let is_absent = match data_dir.disk().list(&data_dir.raft_dir()) {
        Ok(entries) => entries.is_empty(),
        Err(error) => error.kind() == std::io::ErrorKind::NotFound,
    };

    let log = match open_complete(data_dir, options, vote_file, has_peers) {
        Err(StartError::Storage(damage)) if has_peers => {
            let found = Finding::from_error(data_dir.path(), &damage).ok_or(damage)?;
            let found = if is_absent {
                // The store keeps plain text, so the alarm code is embedded in it for
                // `Lifecycle::report_repairs`.
                format!("{}: {} is missing or empty", AlarmCode::RaftLogLost, data_dir.raft_dir().display())
            } else {
                format!("{found}. The whole Raft log was moved aside")
            };

            // Unless an earlier loss is still recorded, only the other members know how this node voted.
            let vote_file =
                vote_file.map_or_else(|| VoteFile::after_term(0, Lacks::Votes), VoteFile::after_loss);
            replace_lost_log(data_dir, options, vote_file, &found)?;
            open_complete(data_dir, options, Some(vote_file), has_peers)?
        }
        log => log?,
    };

    // `VOTE` may be older than the log after a crash between the two writes. An earlier release may also have
    // written it without a loss.
    let newest = VoteFile::during(log.tail.loss(), log.tail.vote());
    if newest != vote_file {
        VoteFile::store(newest, data_dir)?;
    }

    Ok(log)
}

/// Opens the log, and checks that it has the newest vote and all entries that the evidence files reflect.
/// After a loss those entries may be missing, because the leader is resending them.
fn open_complete(
    data_dir: &mut DataDir,
    options: Options,
    vote_file: Option<VoteFile>,
    has_peers: bool,
) -> Result<OwnLog, StartError> {
    let (writer, files, found) = open_files(data_dir, options, has_peers)?;
    let tail = LogTail::open(files.clone(), vote_file.and_then(|vote_file| vote_file.loss));
    let tail = tail.map_err(|error| StartError::Replay(error.to_string()))?;

    if vote_file.is_some_and(|vote_file| vote_file.is_newer_than(tail.vote())) {
        let what = "the log is truncated: it lacks this node's latest vote".to_owned();
        return Err(StorageError::Corrupt { path: found.tail, offset: found.tail_offset, what }.into());
    }
    if !tail.lacks_entries() {
        check_log_end(&*data_dir.disk(), &data_dir.ledger_dir(), &found)?;
    }

    Ok(OwnLog { writer, files, tail })
}

/// Opens the log's files. Committed entries lost to damage before the newest segment count as purged. No vote
/// or intent is lost with them, and this node or another member has the resulting state.
fn open_files(
    data_dir: &mut DataDir,
    options: Options,
    has_peers: bool,
) -> Result<(LogWriter, LogReader, raft_log::Recovered), StartError> {
    let disk = data_dir.disk();
    let dir = data_dir.raft_dir();
    let open = || raft_log::open(Arc::clone(&disk), &dir, options);
    let damage = match open() {
        Err(error) if has_peers => error,
        opened => return Ok(opened?),
    };

    let Some(found) = Finding::from_error(data_dir.path(), &damage) else { return Err(damage.into()) };
    let Some((mut writer, reader, before)) = raft_log::open_after_damage(Arc::clone(&disk), &dir, options)?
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
        // This commit mark was written when the segment was started, and no newer one is known.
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

/// Moves the log aside and starts a new one after this node's snapshot, to which the other members' logs
/// reach back. Without a snapshot it starts at the first entry.
fn replace_lost_log(
    data_dir: &mut DataDir,
    options: Options,
    vote_file: VoteFile,
    found: &str,
) -> Result<(), StartError> {
    // Record the loss first, or after a crash the short new log would look like one that never had more.
    data_dir.store(SideFile::Vote, &vote_file.encode())?;
    let raft_dir = data_dir.raft_dir();
    data_dir
        .put_aside(std::slice::from_ref(&raft_dir), format!("{found}; the leader will resend its entries"))?;
    begin_log(data_dir, options, Some(vote_file))
}

/// Starts the log of a directory that was seeded from a backup. A node that may have voted before records
/// that it has lost its votes, and so waits for all other members.
///
/// # Errors
/// If the disk fails.
pub fn begin_restored_log(
    data_dir: &DataDir,
    segment_bytes: u64,
    may_have_voted: bool,
) -> Result<(), StartError> {
    let vote_file = may_have_voted.then(|| VoteFile::after_term(0, Lacks::Votes));
    VoteFile::store(vote_file, data_dir)?;
    begin_log(data_dir, Options { segment_bytes, ..Options::default() }, vote_file)
}

/// Writes a log that has a vote, and starts after this node's snapshot.
fn begin_log(data_dir: &DataDir, options: Options, vote_file: Option<VoteFile>) -> Result<(), StartError> {
    let snapshot = data_dir.certified_snapshot()?;
    let raft_state = snapshot.map(|point| decode_raft_state(&point.membership)).transpose()?;
    let purged = raft_state.and_then(|(log_id, _)| log_id);
    let vote = vote_file.map(|vote_file| encode_vote(&vote_file.vote));
    let log_id = purged.as_ref().map(encode_log_id);
    let mut frames: Vec<Frame<'_>> = vote.iter().map(|vote| Frame::Vote(vote)).collect();
    if let (Some(purged), Some(log_id)) = (purged, &log_id) {
        frames.push(Frame::Purge { upto: LogIndex(purged.index), log_id });
    }
    let (mut writer, _, _) = raft_log::open(data_dir.disk(), &data_dir.raft_dir(), options)?;
    writer.write_group(&frames)?;
    Ok(writer.close()?)
}
