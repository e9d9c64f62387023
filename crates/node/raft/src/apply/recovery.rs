//! Opens a node's directory: loads the state dump, then replays the node's own log up to the recovery point
//! with the same code that first applied it. openraft supplies the later entries.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use muniment_core::founding::Founding;
use muniment_core::invitation::NodeEntry;
use muniment_core::members::MemberList;
use muniment_core::roster::Roster;
use muniment_core::{LogIndex, RaftTerm, TreeSize};
use muniment_object_store::{STATE_DIR, StateDir, StateOptions};
use muniment_state_machine::judge::Rules;
use muniment_state_machine::{Ledger, VerifyContext, verify_batch};
use muniment_storage::disk::Disk;
use muniment_storage::fsck::Finding;
use muniment_storage::ledger::{CheckpointAges, Checkpoints, DumpedState, OpenLedger, RecoveryPoint, View};
use muniment_storage::raft_log::{LogReader, LogWriter};
use muniment_storage::{DataDir, Identity, SideFile, StorageError, check_log_start};

use crate::apply::machine::Machine;
use crate::apply::own_log::{OwnLog, open_own_log};
use crate::apply::published::LedgerView;
use crate::apply::recent_leaves::RecentLeaves;
use crate::apply::start_error::StartError;
use crate::environment::Environment;
use crate::lifecycle::RAFT_DIR;
use crate::log::codec::CodecError;
use crate::log::log_tail::LogTail;
use crate::log::snapshot::decode_raft_state;
use crate::log::type_config::{RaftLogId, RaftLogLeader, RaftMembership, RaftPayload, RaftStoredMembership};
use crate::messages::Missing;
use crate::options::Options;

const REPLAY_BYTES: usize = 8 * 1024 * 1024;

/// An opened directory, replayed to its recovery point.
pub(crate) struct Recovered {
    pub(crate) data_dir: Arc<DataDir>,
    pub(crate) state_dir: StateDir,
    /// The configured roster, merged with the stored one.
    pub(crate) roster: Roster,
    pub(crate) own: NodeEntry,
    pub(crate) log_writer: LogWriter,
    pub(crate) log_files: LogReader,
    pub(crate) tail: LogTail,
    pub(crate) opened: Opened,
    pub(crate) checkpoints: Checkpoints,
    pub(crate) log_id: Option<RaftLogId>,
    pub(crate) membership: RaftStoredMembership,
}

/// The evidence files, as far as they can be used.
pub(crate) enum Opened {
    /// Replayed to their recovery point.
    Intact(Box<Machine>),
    /// Damaged. Nothing is read from them until they are repaired.
    Damaged(Box<Closed>),
}

/// Evidence files that wait for their repair.
pub(crate) struct Closed {
    /// The empty ledger, as a placeholder until there is a state.
    ledger: Ledger,
    /// A view of an empty ledger.
    files: View,
    /// The damage that prevented opening them.
    pub(crate) found: Finding,
    pub(crate) missing: Missing,
}

impl Opened {
    pub(crate) fn files(&self) -> &View {
        match self {
            Self::Intact(machine) => &machine.files,
            Self::Damaged(closed) => &closed.files,
        }
    }

    pub(crate) fn context(&self) -> VerifyContext {
        match self {
            Self::Intact(machine) => machine.ledger.context(),
            Self::Damaged(closed) => closed.ledger.context(),
        }
    }

    pub(crate) fn view(&self) -> LedgerView {
        match self {
            Self::Intact(machine) => machine.view(),
            Self::Damaged(closed) => LedgerView {
                log_index: None,
                raft_term: RaftTerm(0),
                size: closed.files.size(),
                root: closed.files.root(),
                sealed_size: TreeSize(0),
                state: closed.ledger.view(),
                files: closed.files.clone(),
                recent: RecentLeaves::default(),
            },
        }
    }
}

/// Opens the directory and replays the log. Evidence files that are damaged, lost, or ahead of a lost log are
/// left for the repair task. The node accepts entries meanwhile.
pub(crate) fn recover<R: Environment>(options: &Options<R>) -> Result<Recovered, StartError> {
    let (identity, own) = identity(options)?;
    let mut data_dir = DataDir::open(Arc::clone(&options.disk), &options.data_dir, &identity)?;

    let mut roster = stored_roster(options.roster.clone(), &*options.disk, &options.data_dir)?;
    roster.drop_open_invitations(Some(options.node_id));
    let has_peers =
        roster.voting_lists().iter().flat_map(MemberList::node_ids).any(|id| id != options.node_id);

    let log = open_own_log(&mut data_dir, options.limits.log_options(), has_peers)?;
    let OwnLog { writer: log_writer, files: log_files, tail } = log;

    let state =
        StateOptions { engine: options.environment.engine(), spill_bytes: options.limits.spill_bytes };
    let state_dir = StateDir::new(data_dir.disk(), data_dir.path(), state);

    let open = |data_dir: &DataDir| {
        if let Some(upto) = awaited_entry(data_dir, &tail)? {
            return Err(StartError::LogLost(upto));
        }
        let ages = options.timings.checkpoints;
        open_machine((data_dir, &state_dir), roster.founding(), options.rules.as_ref(), &tail, ages, None)
    };

    let machine = match open(&data_dir) {
        // The log may continue from an older state or the beginning. Otherwise another member has a state.
        Err(StartError::NoState(_)) if has_peers || tail.purged().is_none() => {
            data_dir.rewind_to_snapshot(tail.purged().map(|log_id| LogIndex(log_id.index)))?;
            open(&data_dir)
        }
        opened => opened,
    };

    let (opened, checkpoints, log_id, membership) = match machine {
        Ok((machine, checkpoints)) => {
            let log_id = machine.position;
            let membership = machine.membership.clone();
            (Opened::Intact(Box::new(machine)), checkpoints, log_id, membership)
        }
        Err(error) => open_closed(&data_dir, (&roster, has_peers), tail.purged(), error)?,
    };

    let data_dir = Arc::new(data_dir);
    Ok(Recovered {
        data_dir,
        state_dir,
        roster,
        own,
        log_writer,
        log_files,
        tail,
        opened,
        checkpoints,
        log_id,
        membership,
    })
}

/// Extends a configured roster with the later epochs that a data directory has stored.
///
/// # Errors
/// If the disk fails, or the stored roster belongs to another ledger.
pub fn stored_roster(mut roster: Roster, disk: &dyn Disk, data_dir: &Path) -> Result<Roster, StartError> {
    if let Some(text) = SideFile::Members.load(disk, data_dir)? {
        let merged = Roster::decode(&text).and_then(|stored| roster.merge(&stored));
        merged.map_err(|error| StartError::Founding(format!("it does not match MEMBERS: {error}")))?;
    }
    Ok(roster)
}

type ClosedParts = (Opened, Checkpoints, Option<RaftLogId>, RaftStoredMembership);

/// The recovery point's entry, if the log was lost and does not reach it yet. Files installed from other
/// members need no log, because they end at a snapshot.
fn awaited_entry(data_dir: &DataDir, tail: &LogTail) -> Result<Option<LogIndex>, StorageError> {
    let index = |point: Option<RecoveryPoint>| Some(point?.position?.log_index);
    let synced = index(data_dir.recovery_point()?);
    let snapshot = index(data_dir.certified_snapshot()?);
    let last = tail.last().map(|log_id| LogIndex(log_id.index));
    Ok(synced.filter(|_| tail.lacks_entries() && last.max(snapshot) < synced))
}

/// Prepares to start a node with damaged evidence files. Returns `error` if no peer can repair its cause.
fn open_closed(
    data_dir: &DataDir,
    (roster, has_peers): (&Roster, bool),
    purged: Option<RaftLogId>,
    error: StartError,
) -> Result<ClosedParts, StartError> {
    let (found, missing) = match &error {
        StartError::NoState(lost) if has_peers => {
            (Finding::from_error(&data_dir.ledger_dir(), lost), Missing::State)
        }
        StartError::LogLost(upto) => {
            let file = RAFT_DIR.to_owned();
            let what = error.to_string();
            (Some(Finding { file, offset: 0, length: 0, what }), Missing::Log(*upto))
        }
        _ => (repairable_damage(data_dir, &error), Missing::Bytes),
    };

    let Some(found) = found else { return Err(error) };
    let closed =
        muniment_storage::ledger::open_closed(data_dir.disk(), &data_dir.ledger_dir(), data_dir.identity())?;

    // Raft continues from the start of its log, and committed entries wait for the state. A newer snapshot
    // also counts as applied. Otherwise openraft would install it first, and wait for that.
    let state = match missing {
        Missing::Log(_) => data_dir.certified_snapshot()?.map(|point| decode_raft_state(&point.membership)),
        _ => Some(decode_raft_state(&closed.point.membership)),
    };
    // The configuration must be no later than that entry, because the leader sends the later ones again.
    let (log_id, membership) = match state.transpose()?.unwrap_or_default() {
        (log_id, _) if log_id < purged => (purged, possible_voters(roster)?),
        state => state,
    };

    let opened = Closed { ledger: Ledger::found(roster.founding()), files: closed.view, found, missing };
    Ok((Opened::Damaged(Box::new(opened)), closed.checkpoints, log_id, membership))
}

/// Replaces a Raft configuration that was lost with the recovery points, until the log or a snapshot has one.
/// During a membership change it is the joint configuration, whose quorums intersect those of both lists.
fn possible_voters(roster: &Roster) -> Result<RaftStoredMembership, CodecError> {
    let voters = |list: &MemberList| list.node_ids().map(|node| node.0).collect();
    let sets: Vec<BTreeSet<u64>> = roster.voting_lists().iter().map(voters).collect();
    let nodes: BTreeSet<u64> = sets.iter().flatten().copied().collect();
    let membership = RaftMembership::new(sets, nodes).map_err(|_| CodecError::Membership)?;
    let first = RaftLogId::new(RaftLogLeader::new(0), 0);
    Ok(RaftStoredMembership::new(Some(first), membership))
}

/// The damage that prevented opening the evidence files, if a peer may be able to repair it.
pub(crate) fn repairable_damage(data_dir: &DataDir, error: &StartError) -> Option<Finding> {
    // If replay leads to another root, the error names `CURRENT`. A damaged tree hash can cause that, and a
    // check will find it.
    let StartError::Storage(storage @ StorageError::Corrupt { .. }) = error else { return None };
    Finding::from_error(&data_dir.ledger_dir(), storage)
        .filter(|found| found.is_in_common_file() || found.file == "CURRENT")
}

/// Opens the evidence files and replays the state up to their recovery point. If `restored` is the state at
/// the entry of their state dump, the dump is not decoded again.
///
/// Returns [`StartError::NoState`] if no remaining state dump reaches the start of the log.
pub(crate) fn open_machine(
    dirs: (&DataDir, &StateDir),
    founding: &Founding,
    rules: Option<&Arc<dyn Rules>>,
    tail: &LogTail,
    ages: CheckpointAges,
    restored: Option<Ledger>,
) -> Result<(Machine, Checkpoints), StartError> {
    match open_once(dirs, founding, rules, tail, ages, restored) {
        Err(StartError::Store(fault)) => {
            tracing::warn!(%fault, "the object store failed during replay; building a new one");
            open_once(dirs, founding, rules, tail, ages, None)
        }
        opened => opened,
    }
}

fn open_once(
    (data_dir, state_dir): (&DataDir, &StateDir),
    founding: &Founding,
    rules: Option<&Arc<dyn Rules>>,
    tail: &LogTail,
    ages: CheckpointAges,
    restored: Option<Ledger>,
) -> Result<(Machine, Checkpoints), StartError> {
    let disk = data_dir.disk();
    let ledger_dir = data_dir.ledger_dir();
    let purged = tail.purged().map(|log_id| LogIndex(log_id.index));
    check_log_start(&*disk, &ledger_dir, purged).map_err(|error| match error {
        lost @ StorageError::Corrupt { .. } => StartError::NoState(lost),
        error => error.into(),
    })?;

    let (mut partial, restored) = resume((data_dir, state_dir), founding, restored)?;
    // Without the log after it, the files are opened at their full dump, which is no newer. That fails below.
    partial
        .iter_mut()
        .for_each(|found| drop(found.take_if(|dump| purged > Some(dump.reference.position.log_index))));
    let is_resumed = matches!(partial, Ok(Some(_)));

    let opened = muniment_storage::ledger::open_from(disk, &ledger_dir, data_dir.identity(), partial)?;
    let OpenLedger { writer, view, checkpoints, state } = opened;
    checkpoints.set_ages(ages);

    let dumped_at = state.as_ref().map(|dumped| dumped.reference.position.log_index);
    if let Some(purged) = purged.filter(|purged| dumped_at < Some(*purged)) {
        let what = format!(
            "no state dump reaches the Raft log, which starts after entry {purged}. {}",
            view.repairs().join(". ")
        );
        let path = ledger_dir.join("CURRENT");
        return Err(StartError::NoState(StorageError::Corrupt { path, offset: 0, what }));
    }

    if !is_resumed {
        state_dir.clear();
    }
    if let Some(bytes) = state.as_ref().map(|dumped| dumped.reference.bytes).filter(|_| restored.is_none()) {
        tracing::info!(bytes, "restoring the state from its full dump");
    }

    let ledger =
        match restored.filter(|ledger| is_resumed || Some(ledger.state().head().log_index) == dumped_at) {
            Some(ledger) => ledger,
            None => state_dir.restore(founding, state.map(|dumped| dumped.reader()))?,
        };
    let ledger = match rules {
        Some(rules) => ledger.judged_by(Arc::clone(rules)),
        None => ledger,
    };

    let (log_id, membership) = decode_raft_state(&view.recovery_point().membership)?;
    let repairs = view.repairs().join(". ");
    let mut machine = Machine::new(ledger, writer, view, None, membership);

    if let Some(log_id) = log_id {
        let replayed = replay(&mut machine, tail, dumped_at, log_id);
        if matches!(replayed, Err(StartError::Store(_))) {
            muniment_object_store::discard(&machine.ledger.view());
        }
        replayed.map_err(|error| match error {
            StartError::Replay(what) if !repairs.is_empty() => {
                StartError::Replay(format!("{what}. {repairs}"))
            }
            error => error,
        })?;
        machine.position = Some(log_id);
    }

    Ok((machine, checkpoints))
}

/// The state to open the files with, unless it must be read from their full dump: `restored`, or else that of
/// the object store, with its partial dump.
///
/// # Errors
/// If the disk fails.
pub fn resume(
    (data_dir, state_dir): (&DataDir, &StateDir),
    founding: &Founding,
    restored: Option<Ledger>,
) -> Result<(Partial, Option<Ledger>), StorageError> {
    let Some(point) = data_dir.recovery_point()?.filter(|_| restored.is_none()) else {
        return Ok((Ok(None), restored));
    };

    Ok(match state_dir.resume(founding, &point) {
        Ok(Some(resumed)) => (Ok(Some(resumed.dump)), Some(resumed.ledger)),
        Ok(None) => (Ok(None), None),
        Err(reason) => {
            let text = format!("{STATE_DIR}: {reason}; the object store is rebuilt");
            // The alarm is raised only afterwards.
            tracing::warn!("{text}, which may take many minutes");
            (Err(text), None)
        }
    })
}

/// A partial dump, or why the one that exists cannot be used.
type Partial = Result<Option<DumpedState>, String>;

fn identity<R>(options: &Options<R>) -> Result<(Identity, NodeEntry), StartError> {
    let founding = options.roster.founding();
    founding.validate().map_err(|error| StartError::Founding(error.to_string()))?;

    let unknown = || StartError::Founding(format!("it does not list node {}", options.node_id));
    let own = options.roster.node(options.node_id).ok_or_else(unknown)?;

    let identity = Identity {
        ledger_id: founding.ledger_id(),
        origin: founding.origin.clone(),
        suite: founding.suite,
        bureau: own.number,
        node_id: options.node_id,
        incarnation: options.incarnation,
    };
    Ok((identity, own.clone()))
}

/// Applies the entries after the dump, up to the recovery point. The files are compared, not written.
fn replay(
    machine: &mut Machine,
    tail: &LogTail,
    dumped_at: Option<LogIndex>,
    recovery_point: RaftLogId,
) -> Result<(), StartError> {
    let context = machine.ledger.context();
    let mut next = dumped_at.map_or(0, |index| index.0 + 1);
    while next <= recovery_point.index {
        let entries = tail.read(next..recovery_point.index + 1, REPLAY_BYTES);
        let entries = entries.map_err(|error| StartError::Replay(error.to_string()))?;
        let first = entries.first().map(|entry| entry.log_id.index);

        if first != Some(next) {
            return Err(StartError::Replay(format!(
                "the recovery point is at log index {}, but the log has no entry {next}",
                recovery_point.index
            )));
        }

        for entry in entries {
            if let RaftPayload::Normal(data) = &entry.payload {
                machine.apply(entry.log_id, &verify_batch(&context, data.0.clone()))?;
            }
            next = entry.log_id.index + 1;
        }
    }

    if machine.writer.is_replaying() {
        let (reached, needed) = (machine.size(), machine.files.recovery_point().size);
        return Err(StartError::Replay(format!(
            "it ends at tree size {reached}, but the recovery point is at {needed}"
        )));
    }

    machine.writer.publish();
    Ok(())
}
