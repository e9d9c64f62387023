//! What a node says about itself.

use muniment_core::{LogIndex, NodeId, RaftTerm, TreeSize};
use muniment_store::fsck::Finding;

use crate::alarm::{Alarm, AlarmCode};
use crate::health::quorum::QuorumLost;
use crate::lifecycle::NodeState;
use crate::peers::peer_clocks::Silence;
use crate::shared::points::CatchUpProgress;
use crate::submission::off_by;

/// A node's part in Raft.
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

/// A node at one moment. Positions of different fields are read one after another, not at once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The node.
    pub node_id: NodeId,
    /// Whether it runs.
    pub state: NodeState,
    /// Whether members have told what it promised them before this start. It neither votes, acknowledges nor signs before.
    pub confirmed: bool,
    /// Its part in Raft.
    pub role: Role,
    /// Who leads, as far as it knows.
    pub leader: Option<NodeId>,
    /// Raft's term.
    pub raft_term: RaftTerm,
    /// Last entry of its log.
    pub last_log_index: Option<LogIndex>,
    /// Last entry that it knows to be committed.
    pub committed_index: Option<LogIndex>,
    /// Leaves that the leader had some time ago and this node still lacks, where it lacks many.
    pub lacks: Option<u64>,
    /// Last entry that it has applied, all of it.
    pub applied_index: Option<LogIndex>,
    /// Leaves of its tree.
    pub size: TreeSize,
    /// The newest size that the log marks for signing, as far as applied here.
    pub sealed_size: TreeSize,
    /// The newest size that it signed itself.
    pub signed_size: TreeSize,
    /// The newest size that q bureaus cosigned, as far as it knows.
    pub cosigned_size: TreeSize,
    /// Leaves that a crash now would rebuild from its own log.
    pub sync_point_size: TreeSize,
    /// The last entry that its log no longer holds.
    pub purged_index: Option<LogIndex>,
    /// The size that the newest derived leaf is of; 0 = none.
    pub derived_size: TreeSize,
    /// The size at which this node's files may be taken over by others; `None` before its first derived point.
    pub offered_size: Option<TreeSize>,
    /// How far it is with fetching files that its log no longer reaches.
    pub catching_up: Option<CatchUpProgress>,
    /// Why the last attempt to fetch them failed, if nothing has arrived since.
    pub catch_up_fault: Option<String>,
    /// How far it is with repairing damaged files.
    pub repairing: Option<CatchUpProgress>,
    /// What of its evidence files is damaged and not yet repaired: not read, not handed to peers.
    pub damaged: Vec<Finding>,
    /// Whether it signs what it computes. It does not before its newest files are checked, while anything is damaged, or
    /// after its tree was found to differ from others'.
    pub signs: bool,
    /// How far its clock is ahead of the median of a quorum's, in milliseconds; `None` while too few answer.
    pub clock_ahead_ms: Option<i64>,
    /// Whether that is too far for a leader: it then neither campaigns nor leads.
    pub clock_unsynced: bool,
    /// That the last record's time is far ahead of this node's clock, if it is so, and what follows.
    pub ledger_ahead: Option<String>,
    /// That nothing that is written through this member reaches a majority, if it is so.
    pub quorum_lost: Option<QuorumLost>,
    /// That the ledger has not begun, as far as this member knows, and what it waits for.
    pub unbegun: Option<String>,
    /// Whom it waits for before it takes part, if it is set to wait for all.
    pub awaited: Option<String>,
    /// That nobody reaches this member though it reaches others, and what to do.
    pub unreached: Option<String>,
    /// How long ago each of the other members answered this one, ascending by node id.
    pub silences: Vec<Silence>,
    /// Members that run, sign, have the right time and room on their disks, and have applied all but the newest entries, ascending: this one, and those
    /// that told it so within the last 10 s.
    pub carriers: Vec<NodeId>,
    /// The members without which the ledger goes on, ascending: those that are left reach each other and are a majority.
    pub dispensable: Vec<NodeId>,
    /// The members that did not answer this one when it last asked what they say of themselves, ascending.
    pub silent: Vec<NodeId>,
    /// That its disk is at its reserve, and what to do.
    pub full: Option<String>,
    /// Whether it has so little room that it takes no entries: its copy stands still.
    pub stands_still: bool,
    /// Bytes that the data directory's file system has left for this process.
    pub disk_available_bytes: u64,
    /// What an operator must look at, oldest first; the newest 64.
    pub alarms: Vec<Alarm>,
    /// Alarms since the node started.
    pub alarms_raised: u64,
}

impl Status {
    /// The status of a node that has nothing, and knows nothing of others.
    pub(crate) fn empty(node_id: NodeId, state: NodeState, role: Role) -> Self {
        Self {
            node_id,
            state,
            role,
            confirmed: false,
            signs: false,
            clock_unsynced: false,
            stands_still: false,
            raft_term: RaftTerm(0),
            size: TreeSize(0),
            sealed_size: TreeSize(0),
            signed_size: TreeSize(0),
            cosigned_size: TreeSize(0),
            sync_point_size: TreeSize(0),
            derived_size: TreeSize(0),
            leader: None,
            last_log_index: None,
            committed_index: None,
            lacks: None,
            applied_index: None,
            purged_index: None,
            offered_size: None,
            catching_up: None,
            catch_up_fault: None,
            repairing: None,
            clock_ahead_ms: None,
            ledger_ahead: None,
            quorum_lost: None,
            unbegun: None,
            awaited: None,
            unreached: None,
            full: None,
            damaged: Vec::new(),
            silences: Vec::new(),
            carriers: Vec::new(),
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

    /// What an operator should know of a node that runs, as what keeps it from taking its whole part: the first of several.
    #[must_use]
    pub fn hindrance(&self) -> Option<String> {
        let off = self.clock_ahead_ms.filter(|_| self.clock_unsynced);
        let clock = off.map(|ahead| {
            format!("its clock is {}; it will not lead until its time source is fixed", off_by(ahead))
        });
        let rest = clock.or_else(|| self.catch_up_fault.clone()).or_else(|| self.ledger_ahead.clone());
        let start = self.unbegun.clone().or_else(|| self.awaited.clone());
        start.or_else(|| self.full.clone()).or_else(|| self.unreached.clone()).or(rest)
    }
}
