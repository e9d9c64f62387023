//! Derived points, and the way back of a member that the log no longer reaches.

pub(crate) mod derive;
pub(crate) mod fetch;
pub(crate) mod meter;
pub(crate) mod offer;
pub(crate) mod point_server;
pub(crate) mod retention;
