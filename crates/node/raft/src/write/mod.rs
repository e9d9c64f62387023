//! The write path, from a submission to an entry in the log.

mod admission_queue;
pub(crate) mod admitter;
pub(crate) mod charge;
pub(crate) mod flow_control;
pub(crate) mod ledger_time;
pub(crate) mod proposer;
pub(crate) mod received;
pub(crate) mod voters;
mod window;
