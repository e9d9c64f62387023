//! Membership changes (`docs/internals/membership.md`).

pub(crate) mod driver;
pub(crate) mod learners;
pub(crate) mod obstacles;
mod room;
pub(crate) mod roster_exchange;
