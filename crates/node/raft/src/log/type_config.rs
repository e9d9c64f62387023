//! openraft's type parameters, generic over the runtime so that production and simulation run one node.

use std::cmp::Ordering;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use bytes::Bytes;
use openraft::impls::{BoxedErrorSource, EmptyNode, Entry, EntryPayload, InlineBatch, OneshotResponder};
use openraft::vote::leader_id_std::{CommittedLeaderId, LeaderId};
use openraft::{AsyncRuntime, ChangeMembers, LogId, Membership, RaftTypeConfig, StoredMembership};

use crate::log::outcome::EntryOutcome;

/// The type configuration over the runtime `Rt`.
pub struct TypeConfig<Rt>(PhantomData<fn() -> Rt>);

/// The candidate that a node votes for in a Raft term. There is one leader per Raft term (Raft 5.2).
pub(crate) type RaftLeader = LeaderId<u64, u64>;
/// An elected leader. The Raft term alone identifies it, since that has one leader.
pub(crate) type RaftLogLeader = CommittedLeaderId<u64>;
pub(crate) type RaftVote = openraft::Vote<RaftLeader>;
/// Position of an entry: Raft term and index.
pub type RaftLogId = LogId<RaftLogLeader>;
pub(crate) type RaftMembership = Membership<u64, EmptyNode>;
pub(crate) type RaftStoredMembership = StoredMembership<RaftLogLeader, RaftMembership>;
pub(crate) type RaftPayload = EntryPayload<EntryData, RaftMembership>;
/// An entry of the log.
pub type RaftEntry = Entry<RaftLogLeader, RaftPayload>;

/// The ID of the entry at `index` that the leader of `raft_term` proposed.
pub fn log_id(raft_term: u64, index: u64) -> RaftLogId {
    RaftLogId::new(RaftLogLeader::new(raft_term), index)
}

/// Bytes of one batch, as proposed: shared, never copied between queue, log cache and network.
#[derive(Clone, PartialEq, Eq)]
pub struct EntryData(pub(crate) Bytes);

/// The response of `apply` to the proposer; empty for blank and membership entries.
#[derive(Clone, Debug, Default)]
pub struct EntryResponse(pub(crate) Option<Arc<EntryOutcome>>);

impl fmt::Debug for EntryData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "EntryData({} bytes)", self.0.len())
    }
}

impl fmt::Display for EntryData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl<Rt: AsyncRuntime> RaftTypeConfig for TypeConfig<Rt> {
    type D = EntryData;
    type R = EntryResponse;
    type NodeId = u64;
    type Node = EmptyNode;
    type Term = u64;
    type LeaderId = RaftLeader;
    type Vote = RaftVote;
    type Membership = RaftMembership;
    type MembershipEdit = ChangeMembers<u64, EmptyNode>;
    type Payload = RaftPayload;
    type Entry = RaftEntry;
    type AsyncRuntime = Rt;
    type Responder<T>
        = OneshotResponder<Self, T>
    where
        T: openraft::OptionalSend + 'static;
    type Batch<T>
        = InlineBatch<T>
    where
        T: openraft::OptionalSend + 'static;
    type ErrorSource = BoxedErrorSource;
}

// Derived impls would require the same traits of `Rt`, which is only a marker here.
impl<Rt> Clone for TypeConfig<Rt> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<Rt> Copy for TypeConfig<Rt> {}

impl<Rt> Default for TypeConfig<Rt> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<Rt> fmt::Debug for TypeConfig<Rt> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TypeConfig")
    }
}

impl<Rt> PartialEq for TypeConfig<Rt> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<Rt> Eq for TypeConfig<Rt> {}

impl<Rt> PartialOrd for TypeConfig<Rt> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<Rt> Ord for TypeConfig<Rt> {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}
