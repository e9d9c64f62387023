//! The state that all tasks of a node share.

pub(crate) mod core;
pub(crate) mod deletion_state;
pub(crate) mod disk_space;
pub(crate) mod evaluator;
pub(crate) mod files_worker;
pub(crate) mod peer_health;
pub(crate) mod router;
pub(crate) mod snapshots;
pub(crate) mod state_check;
pub(crate) mod stoppable_disk;
pub(crate) mod timekeeper;
pub(crate) mod voting;
pub(crate) mod worker_queues;
