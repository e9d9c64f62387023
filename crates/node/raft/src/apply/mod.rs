//! Applies committed entries to the state and the evidence files, makes recovery points, and reopens both.

pub(crate) mod apply_worker;
pub(crate) mod machine;
pub(crate) mod own_log;
pub(crate) mod published;
mod rebuild;
pub(crate) mod recent_leaves;
pub(crate) mod recovery;
pub(crate) mod recovery_point_schedule;
pub(crate) mod reopening;
pub(crate) mod start_error;
pub(crate) mod state_machine;
pub(crate) mod sync_worker;
pub(crate) mod verify_stage;
