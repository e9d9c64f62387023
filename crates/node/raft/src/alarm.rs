//! Alarms: events that an operator should look at. The code of an alarm is stable; its text is not.

use std::fmt;

/// The text of a `STORAGE_LOW` alarm.
pub(crate) const NO_ROOM_FOR_DUMP: &str =
    "no space for a state dump, so the Raft log cannot be compacted; free space or grow the disk";

/// Declares [`AlarmCode`]. Each row gives variant, code, meaning and action; `docs/reference/alarms.md` is
/// generated from them.
macro_rules! alarm_codes {
    ($($variant:ident $code:literal $meaning:literal $action:literal,)*) => {
        /// The kind of an alarm. Programs, tests and runbooks match on this, never on the text.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum AlarmCode {
            $(#[doc = $meaning] $variant,)*
        }

        impl AlarmCode {
            /// The code as status and logs show it.
            #[must_use]
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $code,)*
                }
            }

            /// Every code with its meaning and action.
            #[cfg(test)]
            const REFERENCE: &[(Self, &str, &str)] = &[$((Self::$variant, $meaning, $action),)*];
        }
    };
}

alarm_codes! {
    QuorumLost "QUORUM_LOST"
        "For 10 s no write through this member could reach a majority."
        "@MunimentMajorityLost",
    NotReached "NOT_REACHED"
        "This member reaches others, but they, or the leader, cannot connect to it."
        "@MunimentNotReached",

    StorageLow "STORAGE_LOW"
        "The disk has no space for a state dump, so the Raft log cannot be compacted."
        "@MunimentDiskFilling",
    StorageFull "STORAGE_FULL"
        "This member's disk has reached its reserve. A leader also raises it if too many other members' disks \
         have reached theirs."
        "@MunimentDiskFilling",
    SlowFlush "SLOW_FLUSH"
        "A flush of the Raft log took over 1 s. The member avoids leadership. At 10 s it exits."
        "Check the disk: it is overloaded or failing.",
    SlowVote "SLOW_VOTE"
        "Persisting a vote takes too long for the election timeout, and no leader is elected."
        "@MunimentElections",

    ClockUnsynced "CLOCK_UNSYNCED"
        "This member's clock is too far from the members' median. It does not lead."
        "@MunimentClockWrong",
    LedgerAhead "LEDGER_AHEAD"
        "Most clocks were ahead when the last record was accepted. New records get that record's timestamp \
         until real time reaches it."
        "Nothing to repair. Keep the log line: it explains the times on receipts. Check the time servers.",
    FutureTimestamp "FUTURE_TIMESTAMP"
        "An uncommitted entry with a future timestamp blocks commits. The leader lets another member be \
         elected, if enough are reachable."
        "Bring back any missing members; it then ends within seconds. Check the time servers.",
    LeaderClockAhead "LEADER_CLOCK_AHEAD"
        "The leader's entries are timestamped over 10 s ahead of this member's clock, and are refused until \
         they are committed."
        "Compare both clocks with a reference. If both are right, ask the leader's bureau.",
    LeaderClockBehind "LEADER_CLOCK_BEHIND"
        "The leader's entries are timestamped over 10 s behind this member's clock. They are accepted."
        "Compare both clocks with a reference, and check whether the link is overloaded. If neither explains \
         it, the leader may backdate records: ask its bureau.",

    EvidenceDamaged "EVIDENCE_DAMAGED"
        "An evidence file is damaged. The member does not sign until it has repaired the file from a peer."
        "@MunimentEvidenceDamaged",
    FullCheckStarted "FULL_CHECK_STARTED"
        "Replacing the files known to be damaged was not enough, so the member checks all evidence files."
        "Wait.",
    RepairRetrying "REPAIR_RETRYING"
        "A repair attempt failed, usually for lack of a reachable peer or of disk space. The member retries."
        "If it repeats: @MunimentEvidenceDamaged",
    NoValidCopy "NO_VALID_COPY"
        "No peer has a copy of a damaged file that matches this member's Merkle root. The member retries."
        "@MunimentEvidenceDamaged",
    EvidenceRepaired "EVIDENCE_REPAIRED"
        "Damaged evidence files were replaced with verified copies. The old files are in `damaged/`."
        "Check the disk.",
    CheckFailed "CHECK_FAILED"
        "The background check could not list or read evidence files."
        "Check the disk and the permissions of the data directory.",
    LocalFileDamaged "LOCAL_FILE_DAMAGED"
        "The background check found damage in a file that is not replicated."
        "Restart the member while the others are healthy. Check the disk.",
    LocalFileRecovered "LOCAL_FILE_RECOVERED"
        "A file that is not replicated was damaged at start. The member used its second copy, an older file \
         or the Raft log instead."
        "Nothing to repair. Check the disk; `damaged/` keeps what was damaged.",
    StateStoreFailed "STATE_STORE_FAILED"
        "The object store in `state/` cannot be read or written, or gave a wrong state digest. The member \
         rebuilds it from a state dump and its Raft log. Meanwhile it votes, but neither signs nor serves reads."
        "Wait for `STATE_STORE_REBUILT`, and check the disk.",
    StateStoreRebuilt "STATE_STORE_REBUILT"
        "The member has rebuilt its object store."
        "None.",
    IndexFailed "INDEX_FAILED"
        "The secondary index in `lookup/` cannot be read or written, or was stuck. The node rebuilds it from the \
         ledger. Meanwhile queries are slow, and lookups by digest need another member."
        "@MunimentIndexBehind",
    SnapshotDamaged "SNAPSHOT_DAMAGED"
        "The state dump of this member's certified snapshot is damaged. The member requests a new snapshot."
        "Check the disk. A new snapshot needs as many signatures as a checkpoint.",

    SnapshotFetchFailed "SNAPSHOT_FETCH_FAILED"
        "Fetching a certified snapshot to catch up failed. The member retries."
        "If it repeats, `muniment cluster status` gives the reason: free disk space, or start the \
         other members.",
    ReplicaFeedInvalid "REPLICA_FEED_INVALID"
        "A read replica refused a snapshot, checkpoint or entry from its member. It keeps what it has, and retries."
        "If it repeats, check the member's alarms, and that both have the same founding file.",
    StateRestored "STATE_RESTORED"
        "The member had lost evidence files, state dumps or its Raft log, and installed a certified snapshot."
        "Check the disk.",
    RaftLogLost "RAFT_LOG_LOST"
        "The Raft log is missing or unusable. Once all other members have responded, the member fetches it \
         from the leader. It does not sign until then."
        "Keep all other members running, and wait for `RAFT_LOG_RESTORED`. Find out what removed or damaged `raft/`.",
    RaftLogRestored "RAFT_LOG_RESTORED"
        "The member has fetched what it lost with its Raft log."
        "None.",
    AwaitingMembers "AWAITING_MEMBERS"
        "Since its start, this member has waited over 10 s for the members that can show that its disk was not \
         rolled back. The alarm names them, and is removed when the wait ends."
        "@MunimentNotRunning",
    DiskRolledBack "DISK_ROLLED_BACK"
        "The disk lacks votes, acknowledged entries or signatures of this member. It neither votes nor signs. \
         The alarm is removed when it rejoins."
        "@MunimentNotRunning",
    Rejoining "REJOINING"
        "After a disk rollback all other members have responded, and this member fetches what it lacks."
        "Find out why the disk lost data.",

    RootMismatch "ROOT_MISMATCH"
        "The leader's Merkle root differs from this member's. The member does not sign until a majority \
         confirms one of the two."
        "@MunimentDoesNotSign",
    TreeDiverged "TREE_DIVERGED"
        "This member's Merkle tree differs from the majority's, or from one that it signed. It halts."
        "@MunimentNotRunning",
    CheckpointConflict "CHECKPOINT_CONFLICT"
        "Other bureaus signed a different tree of the same size. If they are a signing quorum, this member \
         halts."
        "Save the status and the output of `muniment checkpoint compare`. Notify all bureaus.",
    StateDigestConflict "STATE_DIGEST_CONFLICT"
        "Other bureaus signed a different state digest for the same tree size."
        "As for `CHECKPOINT_CONFLICT`.",
    ConflictingLeaders "CONFLICTING_LEADERS"
        "One Raft term had two leaders, because a member lost its vote. Acknowledged records may be lost. If \
         most members followed the other leader, this member halts."
        "Keep all data directories. Notify all bureaus.",
    CommittedEntryLost "COMMITTED_ENTRY_LOST"
        "The leader lacks a committed entry, because a majority of disks was rolled back. This member keeps \
         its log and halts."
        "Keep all data directories: this one has the lost records. Notify all bureaus.",

    PeerMessageRefused "PEER_MESSAGE_REFUSED"
        "A peer tried to set voters that no handover proves, or sent an invalid roster or an implausibly high \
         Raft term."
        "That member may be compromised. Contact its bureau.",
    MemberRemoved "MEMBER_REMOVED"
        "A majority removed or replaced this node, or cancelled its invitation. It exits."
        "Stop restarting it. To return, its bureau needs a new invitation.",
    InvalidEntry "INVALID_ENTRY"
        "A committed entry is not a batch of this ledger. It had no effect."
        "The leader that wrote it is faulty or compromised. Contact its bureau.",
    RulesMismatch "RULES_MISMATCH"
        "The leader's batch names a rules version that is not in force. The member applied the version in \
         force."
        "None just after the version was raised. Otherwise contact the leader's bureau.",
    AdmissionDropped "ADMISSION_DROPPED"
        "A committed admission is invalid. None of its records was appended."
        "If it repeats, contact the bureau that submits it.",
    StateDigestRefused "STATE_DIGEST_REFUSED"
        "A committed state digest lacks valid signatures, is ahead of the ledger, or is superseded. It was \
         not appended."
        "If it repeats, report it with the log.",

    FloorPending "FLOOR_PENDING"
        "A majority has adopted a floor. When its notice ends, nodes delete the reports before it. The alarm is \
         removed then, or when the floor is cancelled."
        "@MunimentFloorPending",
    HoldSelectsNothing "HOLD_SELECTS_NOTHING"
        "During a floor's notice, a legal hold that binds this member selects no report, so it keeps none. The \
         alarm is removed when the hold is lifted or selects one, or when the notice ends."
        "@MunimentHoldSelectsNothing",

    ProofInvalid "PROOF_INVALID"
        "A receipt that this member built fails verification. It was not returned."
        "Stop the member and run `munimentd fsck`. Report it with the log.",
    InternalError "INTERNAL_ERROR"
        "A rule or a check panicked, or the member could not note a panic in its data directory."
        "Report it with the log.",
    ApplyHalted "APPLY_HALTED"
        "This build cannot apply the next entry: it needs newer rules, or has crashed on it repeatedly. The \
         member halts."
        "Install a build that can apply the entry.",
    NodeFailed "NODE_FAILED"
        "A storage error or a panic. The process exits."
        "@MunimentMemberDown",
}

impl AlarmCode {
    /// The text of a displayed alarm (`CODE: text`), if it has this code.
    #[must_use]
    pub fn text_of(self, alarm: &str) -> Option<&str> {
        alarm.strip_prefix(self.as_str())?.strip_prefix(": ")
    }

    /// The code for an alarm of the state machine.
    pub(crate) const fn of_ledger(alarm: &muniment_state_machine::Alarm) -> Self {
        use muniment_state_machine::Alarm as Ledger;
        match alarm {
            Ledger::NoBatch { .. } | Ledger::OtherLedger { .. } => Self::InvalidEntry,
            Ledger::RulesDiffer { .. } => Self::RulesMismatch,
            Ledger::AdmissionDropped { .. } => Self::AdmissionDropped,
            Ledger::VerifyFault { .. } | Ledger::RuleFault { .. } => Self::InternalError,
            Ledger::SnapshotRefused { .. } => Self::StateDigestRefused,
        }
    }
}

impl fmt::Display for AlarmCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// One raised alarm. Displayed as `CODE: text`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alarm {
    /// What kind of event it is.
    pub code: AlarmCode,
    /// The details, for humans.
    pub text: String,
}

impl fmt::Display for Alarm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code, self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEAD: &str = "\
# Alarms

<!-- Generated from crates/node/raft/src/alarm.rs. To update, run its tests with MUNIMENT_UPDATE_DOCS=1. -->

An alarm is an event that an operator should look at. It has the form `CODE: text`. Match on the code: the
text may change in any release.

`muniment cluster status -o json` lists each member's alarms under `alarms`, oldest first. An alarm about
a majority, a connection, a clock, a full disk or a slow vote is removed when its cause ends. Of the others, a member
keeps up to 64 until it restarts. When the list is full, a new alarm replaces the oldest
with the same code, or else with the commonest code. The log has every alarm with its time, in the field `alarm`.
The metric `muniment_alarms` counts them.

| Code | Meaning | Action |
|---|---|---|
";

    /// Turns `@Name` into a link to that runbook.
    fn linked(action: &str) -> String {
        let Some((before, rest)) = action.split_once('@') else { return action.to_owned() };
        let (name, after) = rest.split_at(rest.find('.').unwrap_or(rest.len()));
        format!("{before}[{name}](../operate/runbooks/{name}.md){after}")
    }

    #[test]
    fn the_reference_page_is_current() {
        let rows = AlarmCode::REFERENCE.iter();
        let rows =
            rows.map(|(code, meaning, action)| format!("| `{code}` | {meaning} | {} |\n", linked(action)));
        let page = HEAD.to_owned() + &rows.collect::<String>();
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/alarms.md");
        if std::env::var_os("MUNIMENT_UPDATE_DOCS").is_some_and(|value| value == "1") {
            std::fs::write(path, &page).expect("the page is writable");
        }
        let is_current = std::fs::read_to_string(path).is_ok_and(|found| found == page);
        assert!(is_current, "{path} is out of date: run this test with MUNIMENT_UPDATE_DOCS=1");
    }

    #[test]
    fn a_displayed_alarm_matches_its_own_code_only() {
        for (code, ..) in AlarmCode::REFERENCE {
            let shown = Alarm { code: *code, text: "a: b".to_owned() }.to_string();
            let matches = AlarmCode::REFERENCE.iter().filter_map(|(other, ..)| other.text_of(&shown));
            assert_eq!(matches.collect::<Vec<_>>(), ["a: b"], "{code}");
        }
    }
}
