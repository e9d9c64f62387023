//! A node's status.

use muniment_core::{LogIndex, NodeId, RaftTerm, TreeSize};
use muniment_storage::fsck::Finding;

use crate::alarm::{Alarm, AlarmCode};
use crate::lifecycle::NodeState;
use crate::peers::peer_clocks::Silence;
use crate::shared::peer_health::QuorumLost;
use crate::shared::snapshots::CatchUpProgress;
use crate::submission::off_by;

/// A node's role in Raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Orders entries.
    Leader,
    /// Votes and follows.
    Follower,
    /// Asks for votes.
    Candidate,
    /// Follows without a vote.
    Learner,
    /// Has stopped.
    Shutdown,
}

/// A node's status at one moment. The fields are read one after another, not atomically.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The node.
    pub node_id: NodeId,
    /// Its lifecycle state.
    pub state: NodeState,
    /// Whether it passed the startup rollback check. Until then it neither votes, acknowledges nor signs.
    pub confirmed: bool,
    /// Its role in Raft.
    pub role: Role,
    /// The leader, as far as it knows.
    pub leader: Option<NodeId>,
    /// The current Raft term.
    pub raft_term: RaftTerm,
    /// Last entry of its log.
    pub last_log_index: Option<LogIndex>,
    /// Last entry that it knows to be committed.
    pub committed_index: Option<LogIndex>,
    /// How many leaves it lacks of those that the leader had some time ago, if it lacks many.
    pub missing_leaves: Option<u64>,
    /// Last entry that it has completely applied.
    pub applied_index: Option<LogIndex>,
    /// The size of its tree.
    pub size: TreeSize,
    /// The newest size that the log marks for signing, as far as applied here.
    pub sealed_size: TreeSize,
    /// The newest size that it signed itself.
    pub signed_size: TreeSize,
    /// The newest size that q bureaus cosigned, as far as it knows.
    pub cosigned_size: TreeSize,
    /// The tree size at its recovery point.
    pub recovery_point_size: TreeSize,
    /// The last entry that was purged from its log.
    pub purged_index: Option<LogIndex>,
    /// The tree size that the newest derived leaf certifies; 0 if there is none.
    pub derived_size: TreeSize,
    /// The size of the certified snapshot that it offers to others; `None` before its first one.
    pub offered_size: Option<TreeSize>,
    /// The progress of fetching a snapshot.
    pub catching_up: Option<CatchUpProgress>,
    /// Why the last attempt to fetch a snapshot failed, if nothing has arrived since.
    pub catch_up_fault: Option<String>,
    /// The progress of repairing damaged files.
    pub repairing: Option<CatchUpProgress>,
    /// Unrepaired damage in its evidence files. These bytes are neither read nor served to peers.
    pub damaged: Vec<Finding>,
    /// Whether it signs what it computes. It does not before its newest files are checked, while anything is
    /// damaged, or after its tree was found to differ from others'.
    pub signs: bool,
    /// How far its clock is ahead of the median of a quorum's, in milliseconds; `None` while too few respond.
    pub clock_ahead_ms: Option<i64>,
    /// Whether its clock is too far off for a leader. It then neither campaigns nor leads.
    pub clock_unsynced: bool,
    /// A message if the last record's time is far ahead of this node's clock.
    pub ledger_ahead: Option<String>,
    /// Set if no write through this member reaches a majority.
    pub quorum_lost: Option<QuorumLost>,
    /// A message if the ledger is not bootstrapped, as far as this member knows. It says what is awaited.
    pub not_bootstrapped: Option<String>,
    /// A message with the members that it waits for at startup, and with the remedy.
    pub awaited: Option<String>,
    /// A message with a remedy, if it reaches other members but they cannot reach it.
    pub unreached: Option<String>,
    /// How long ago each other member last responded to this one, ascending by node ID.
    pub silences: Vec<Silence>,
    /// The healthy voters, ascending: those that run, sign, have the right time and free disk space, and have
    /// applied all but the newest entries. Other members count if they reported so within the last 10 s.
    pub healthy_voters: Vec<NodeId>,
    /// The members that can be stopped, ascending. Without any one, the rest are a connected majority.
    pub dispensable: Vec<NodeId>,
    /// The members that did not respond to its last request for a health report, ascending.
    pub silent: Vec<NodeId>,
    /// A message with a remedy, if its disk is at the reserve, or it leads and too many other disks are.
    pub full: Option<String>,
    /// Whether it has so little disk space that it accepts no entries.
    pub is_stalled: bool,
    /// Bytes that the data directory's file system has left for this process.
    pub disk_available_bytes: u64,
    /// The newest 64 alarms, oldest first.
    pub alarms: Vec<Alarm>,
    /// Alarms since the node started.
    pub alarms_raised: u64,
}

impl Status {
    /// The status of a node that has nothing, and knows nothing of others.
    pub fn empty(node_id: NodeId, state: NodeState, role: Role) -> Self {
        Self {
            node_id,
            state,
            role,
            confirmed: false,
            signs: false,
            clock_unsynced: false,
            is_stalled: false,
            raft_term: RaftTerm(0),
            size: TreeSize(0),
            sealed_size: TreeSize(0),
            signed_size: TreeSize(0),
            cosigned_size: TreeSize(0),
            recovery_point_size: TreeSize(0),
            derived_size: TreeSize(0),
            leader: None,
            last_log_index: None,
            committed_index: None,
            missing_leaves: None,
            applied_index: None,
            purged_index: None,
            offered_size: None,
            catching_up: None,
            catch_up_fault: None,
            repairing: None,
            clock_ahead_ms: None,
            ledger_ahead: None,
            quorum_lost: None,
            not_bootstrapped: None,
            awaited: None,
            unreached: None,
            full: None,
            damaged: Vec::new(),
            silences: Vec::new(),
            healthy_voters: Vec::new(),
            dispensable: Vec::new(),
            silent: Vec::new(),
            alarms: Vec::new(),
            disk_available_bytes: 0,
            alarms_raised: 0,
        }
    }

    /// The texts of the listed alarms that have this code, oldest first.
    pub fn alarm_texts(&self, code: AlarmCode) -> impl Iterator<Item = &str> {
        self.alarms.iter().filter(move |alarm| alarm.code == code).map(|alarm| alarm.text.as_str())
    }

    /// Whether an alarm with this code is listed.
    #[must_use]
    pub fn has_alarm(&self, code: AlarmCode) -> bool {
        self.alarm_texts(code).next().is_some()
    }

    /// The first condition that keeps a running node from taking its full part, as a message for operators.
    #[must_use]
    pub fn hindrance(&self) -> Option<String> {
        let off = self.clock_ahead_ms.filter(|_| self.clock_unsynced);
        let clock = off.map(|ahead| {
            format!("its clock is {}; it will not lead until its time source is fixed", off_by(ahead))
        });
        let rest = clock.or_else(|| self.catch_up_fault.clone()).or_else(|| self.ledger_ahead.clone());
        let start = self.not_bootstrapped.clone().or_else(|| self.awaited.clone());
        start.or_else(|| self.full.clone()).or_else(|| self.unreached.clone()).or(rest)
    }
}
