//! Copies of the ledger outside Raft: read replicas, backups, and archives after a lost majority
//! (`docs/internals/copies.md`). None of them signs or votes, and each checks what it is given.

pub(crate) mod archive;
pub(crate) mod backup;
mod certified;
pub(crate) mod error;
pub(crate) mod feed;
pub(crate) mod feed_server;
mod follower;
mod local_copy;
pub(crate) mod progress;
pub(crate) mod replica;
pub(crate) mod restore;
pub(crate) mod salvage;
mod transfer;
