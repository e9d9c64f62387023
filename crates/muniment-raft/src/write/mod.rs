//! The way of a record into the log.

pub(crate) mod admitter;
pub(crate) mod charge;
pub(crate) mod gate;
pub(crate) mod proposer;
pub(crate) mod voters;
