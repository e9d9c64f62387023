//! The messages between nodes, and what each node records about the others.

pub(crate) mod capacity;
pub(crate) mod commit_notices;
pub(crate) mod durable_state;
pub(crate) mod health_reports;
pub(crate) mod leader_contact;
pub(crate) mod membership;
pub(crate) mod network;
pub(crate) mod peer_clocks;
pub(crate) mod peer_messages;
pub(crate) mod raft_messages;
pub(crate) mod snapshot_leases;
pub(crate) mod transport;
pub(crate) mod vote_gate;
