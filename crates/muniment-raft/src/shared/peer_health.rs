//! What this node has heard from the other members, and who counts as reachable.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;

use crate::environment::{Environment, LifeClock};
use crate::peers::carriers::Carriers;
use crate::peers::lags::Lags;
use crate::peers::membership::Membership;
use crate::peers::peer_clocks::{Clocks, Silence};

/// For how long no write may get through before a majority counts as lost, and nobody call before this member's port counts
/// as shut.
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(10);
/// How long a member may be silent before it is named as missing then.
pub(crate) const MISSING: Duration = Duration::from_secs(5);
/// A member that is silent for so long is away.
const ABSENT: Duration = Duration::from_secs(10);

/// The latest reports of the other members.
pub(crate) struct PeerHealth<R: Environment> {
    membership: Arc<Membership>,
    clock: LifeClock<R>,
    pub(crate) lags: Lags,
    pub(crate) clocks: Clocks,
    pub(crate) carriers: Carriers,
}

impl<R: Environment> PeerHealth<R> {
    pub(crate) fn new(membership: Arc<Membership>, clock: LifeClock<R>, lags: Lags) -> Self {
        Self { membership, clock, lags, clocks: Clocks::default(), carriers: Carriers::default() }
    }

    /// When a majority's clocks were last heard.
    pub(crate) fn clocks_heard_ms(&self) -> u64 {
        let now = self.clock.now_ms();
        let heard = |peer: &NodeId| now.saturating_sub(as_ms(self.clocks.silence(*peer, now).lasting));
        majority_ms(self.membership.peers().iter().map(heard).collect(), now)
    }

    /// How long ago each of the other members answered over both connections to it, ascending by node id.
    pub(crate) fn silences(&self) -> Vec<Silence> {
        let now = self.clock.now_ms();
        let of = |peer: &NodeId| self.clocks.silence(*peer, now).and(self.carriers.silence(*peer, now));
        self.membership.peers().iter().map(of).collect()
    }

    /// The other members that are there, as far as can be said: they answer over the connections that entries take, or have called this
    /// one. A question to a member that was away may still wait when it is back.
    pub(crate) fn present(&self) -> Vec<NodeId> {
        let now = self.clock.now_ms();
        let is_there = |peer: &NodeId| {
            self.carriers.silence(*peer, now).lasting < MISSING
                || now.saturating_sub(self.carriers.called_at_ms(*peer)) < as_ms(MISSING)
        };
        self.membership.peers().iter().copied().filter(is_there).collect()
    }

    /// The other members that answer over both connections.
    pub(crate) fn answering(&self) -> Vec<NodeId> {
        let silences = self.silences().into_iter();
        silences.filter(|silence| silence.lasting < MISSING).map(|silence| silence.node).collect()
    }

    /// For how long a member has not called this one though it could, if that is long. One that was cut off and is back answers before it
    /// calls.
    pub(crate) fn uncalled_by(&self, peer: NodeId) -> Option<Duration> {
        let since = self.carriers.called_at_ms(peer).max(self.carriers.answers_since_ms(peer));
        let lasting = self.clock.now_ms().saturating_sub(since);
        Some(Duration::from_millis(lasting)).filter(|lasting| *lasting > SILENCE_MAX)
    }

    /// Whether nobody calls this member though several others answer it. Of two it can't be told whose port is shut.
    pub(crate) fn is_shut(&self) -> bool {
        self.answering().len() > 1
            && self.membership.peers().iter().all(|peer| self.uncalled_by(*peer).is_some())
    }

    /// Whether another member has not answered for longer than a restart takes.
    pub(crate) fn misses_member(&self) -> bool {
        let now = self.clock.now_ms();
        self.membership.peers().iter().any(|peer| self.carriers.silence(*peer, now).lasting >= ABSENT)
    }
}

/// The newest time at which a majority had been heard, the node itself included: `heard_ms` of each other member.
pub(crate) fn majority_ms(mut heard_ms: Vec<u64>, now_ms: u64) -> u64 {
    heard_ms.sort_unstable_by(|a, b| b.cmp(a));
    // With this member itself they are one more than half of all.
    let needed = heard_ms.len().div_ceil(2);
    needed.checked_sub(1).map_or(now_ms, |last| heard_ms[last])
}

pub(crate) fn as_ms(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
