//! What a node's vote must pass before it counts. `health/seconding.rs` makes the gate.

use std::sync::Arc;

use futures::future::BoxFuture;

use crate::log::type_config::{RaftLogId, RaftVote};

/// A vote for a candidate whose log ends at `last`.
#[derive(Clone, Copy)]
pub(crate) struct Ballot {
    pub(crate) vote: RaftVote,
    pub(crate) last: Option<RaftLogId>,
}

/// Waits until this node's vote may count, and returns whether it may. The vote must be durable already, because
/// the others may be waiting for it in the same way.
pub(crate) type VoteGate = Arc<dyn Fn(Ballot) -> BoxFuture<'static, bool> + Send + Sync>;
