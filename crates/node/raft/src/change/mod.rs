//! Membership changes (`docs/internals/consensus.md`).

pub(crate) mod driver;
pub(crate) mod learners;
pub(crate) mod obstacles;
mod room;
pub(crate) mod roster_exchange;
