//! What nodes say to each other, and what each of them remembers of the others.

pub(crate) mod carriers;
pub(crate) mod commit_notices;
pub(crate) mod contact;
pub(crate) mod lags;
pub(crate) mod membership;
pub(crate) mod memory_network;
pub(crate) mod network;
pub(crate) mod peer_clocks;
pub(crate) mod peer_messages;
pub(crate) mod point_leases;
pub(crate) mod promises;
pub(crate) mod raft_messages;
pub(crate) mod transport;
