//! Whether this node may lead, sign and vote, and what it does about damage.

pub(crate) mod awaited;
pub(crate) mod clocks;
pub(crate) mod disk_watch;
pub(crate) mod divergence;
pub(crate) mod quorum;
pub(crate) mod rejoin;
pub(crate) mod repair;
pub(crate) mod rollback_check;
pub(crate) mod scrub;
pub(crate) mod seconding;
pub(crate) mod status;
