//! The contents of the members' disks at the end of a run, read without the nodes.

use std::collections::BTreeMap;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::founding::Founding;
use muniment_core::roster::Roster;
use muniment_core::tree::MemoryTree;
use muniment_core::{Blind, Hash, NodeId, Stub, Suite, Tree, digest};

/// One leaf as a member's files hold it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FinalLeaf {
    /// Its stub.
    pub stub: [u8; Stub::LENGTH],
    /// Its blind.
    pub blind: Blind,
    /// Its record.
    pub record: Vec<u8>,
}

/// One entry of a member's Raft log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry {
    /// Its Raft term.
    pub raft_term: u64,
    /// Its bytes as stored.
    pub bytes: Vec<u8>,
}

/// The contents of one member's disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberState {
    /// Its leaves, in order.
    pub leaves: Vec<FinalLeaf>,
    /// The evidence files that must be identical on all members, by path below `ledger/`.
    pub evidence: BTreeMap<String, Vec<u8>>,
    /// Its checkpoint notes.
    pub checkpoints: Vec<Checkpoint>,
    /// Its Raft log by index.
    pub log: BTreeMap<u64, LogEntry>,
}

/// The contents of all disks at the end of a run.
#[derive(Clone, Debug)]
pub struct FinalState {
    /// The ledger.
    pub founding: Founding,
    /// The member lists, with the handovers that prove them.
    pub roster: Roster,
    /// The members' disks.
    pub members: BTreeMap<NodeId, MemberState>,
    /// The evidence files rebuilt from the log alone, by path. `None` if the log could not be replayed.
    pub rederived: Option<BTreeMap<String, Vec<u8>>>,
}

impl FinalLeaf {
    /// The digest that binds record and blind.
    #[must_use]
    pub fn record_digest(&self, suite: Suite) -> Hash {
        digest::record_digest(suite, &self.blind, &self.record)
    }
}

impl FinalState {
    /// The longest ledger among the members.
    #[must_use]
    pub fn longest(&self) -> &[FinalLeaf] {
        let longest = self.members.values().max_by_key(|member| member.leaves.len());
        longest.map_or(&[], |member| member.leaves.as_slice())
    }

    /// Whether no member holds the log from its first entry on.
    #[must_use]
    pub fn are_logs_purged(&self) -> bool {
        self.members.values().all(|member| member.log.keys().next().is_none_or(|first| *first > 0))
    }

    /// Digest of the members' evidence files and logs.
    #[must_use]
    pub fn digest(&self) -> Hash {
        let mut parts = Vec::new();
        for (node, member) in &self.members {
            parts.push(format!("{node} {:?}", member.evidence.keys()).into_bytes());
            parts.extend(member.evidence.values().cloned());
            parts.extend(member.log.values().map(|entry| entry.bytes.clone()));
        }
        let parts: Vec<&[u8]> = parts.iter().map(Vec::as_slice).collect();
        self.founding.suite.hash(&parts)
    }

    /// The tree over the longest ledger.
    #[must_use]
    pub fn tree(&self) -> MemoryTree {
        let suite = self.founding.suite;
        let hashes = self.longest().iter().map(|leaf| suite.leaf(Tree::Ledger, &leaf.stub));
        MemoryTree::over(suite, Tree::Ledger, hashes)
    }
}
