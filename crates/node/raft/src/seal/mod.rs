//! Checkpoints that the members sign, and the receipts under them.

pub(crate) mod admission_proof;
pub(crate) mod board;
pub(crate) mod receipt;
pub(crate) mod seal_worker;
