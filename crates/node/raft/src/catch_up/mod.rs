//! Certified snapshots, and catching up a member that is too far behind for the Raft log.

pub(crate) mod deletion;
pub(crate) mod derive;
pub(crate) mod fetch;
pub(crate) mod meter;
pub(crate) mod offer;
pub(crate) mod retention;
pub(crate) mod snapshot_server;
pub(crate) mod snapshot_worker;
