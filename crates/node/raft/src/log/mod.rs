//! The Raft log: its entries, its files, and openraft's snapshots.

pub(crate) mod codec;
pub(crate) mod log_queue;
pub(crate) mod log_reads;
pub(crate) mod log_storage;
pub(crate) mod log_tail;
pub(crate) mod omissions;
pub(crate) mod outcome;
pub(crate) mod snapshot;
pub(crate) mod type_config;
pub(crate) mod vote_file;
