//! The latest responses of the other members, and which of them count as reachable.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;

use crate::environment::{Environment, UptimeClock};
use crate::peers::capacity::PeerCapacities;
use crate::peers::durable_state::DurableStates;
use crate::peers::health_reports::HealthReports;
use crate::peers::membership::Membership;
use crate::peers::peer_clocks::{Clocks, Silence};

/// After this long without a successful write, the majority counts as lost. After this long without a call,
/// this member's port counts as blocked.
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(10);
/// A member that is silent for this long is reported as missing.
pub(crate) const MISSING_AFTER: Duration = Duration::from_secs(5);
/// A member that is silent for this long counts as away.
const ABSENT_AFTER: Duration = Duration::from_secs(10);

/// The condition that no write through this member reaches a majority.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumLost {
    /// How long it has lasted.
    pub lasting: Duration,
    /// The members that do not respond to this one, ascending by node ID. Empty if it is the leader that
    /// reaches no majority.
    pub missing: Vec<Silence>,
    /// The leader, as far as this member knows.
    pub leader: Option<NodeId>,
}

impl fmt::Display for QuorumLost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lasting = self.lasting.as_secs();
        let missing: Vec<NodeId> = self.missing.iter().map(|silence| silence.node).collect();
        match (self.leader, &missing[..]) {
            (None, []) => write!(f, "no majority for {lasting} s, there is no leader")?,
            (Some(leader), []) => {
                write!(f, "no majority for {lasting} s, node {leader} leads but cannot commit")?;
            }
            // The others may still have a majority.
            (Some(leader), [only]) if leader == *only => {
                write!(f, "the leader, node {leader}, has not responded to this member for {lasting} s")?;
            }
            (_, missing) => {
                let missing: Vec<String> = missing.iter().map(ToString::to_string).collect();
                write!(f, "no majority for {lasting} s, nodes {} do not respond", missing.join(", "))?;
            }
        }

        f.write_str(": writes through this member fail, and reads of the latest state may fail")?;
        let mut faults = self.missing.iter().filter(|silence| !silence.fault.is_empty());
        faults.try_for_each(|silence| write!(f, "; node {}: {}", silence.node, silence.fault))
    }
}

/// The latest reports of the other members.
pub(crate) struct PeerHealth<R: Environment> {
    membership: Arc<Membership>,
    clock: UptimeClock<R>,
    pub(crate) capacities: PeerCapacities,
    pub(crate) clocks: Clocks,
    pub(crate) reports: HealthReports,
    pub(crate) durable_states: DurableStates,
}

impl<R: Environment> PeerHealth<R> {
    pub(crate) fn new(
        membership: Arc<Membership>,
        clock: UptimeClock<R>,
        capacities: PeerCapacities,
        durable_states: DurableStates,
    ) -> Self {
        Self {
            membership,
            clock,
            capacities,
            durable_states,
            clocks: Clocks::default(),
            reports: HealthReports::default(),
        }
    }

    /// When the clocks of a majority were last sampled.
    pub(crate) fn clocks_heard_ms(&self) -> u64 {
        let now = self.clock.now_ms();
        let heard = |peer: &NodeId| now.saturating_sub(as_ms(self.clocks.silence(*peer, now).lasting));
        majority_ms(self.membership.peers().iter().map(heard).collect(), now)
    }

    /// How long ago each other member last responded on both connections, ascending by node ID.
    pub(crate) fn silences(&self) -> Vec<Silence> {
        let now = self.clock.now_ms();
        let of = |peer: &NodeId| self.clocks.silence(*peer, now).and(self.reports.silence(*peer, now));
        self.membership.peers().iter().map(of).collect()
    }

    /// The other members that appear to be up: they respond on the replication connection, or have called
    /// this one. Calls count because a request to an absent member may still be pending when it returns.
    pub(crate) fn present(&self) -> Vec<NodeId> {
        let now = self.clock.now_ms();
        let is_there = |peer: &NodeId| {
            self.reports.silence(*peer, now).lasting < MISSING_AFTER
                || now.saturating_sub(self.reports.called_at_ms(*peer)) < as_ms(MISSING_AFTER)
        };
        self.membership.peers().iter().copied().filter(is_there).collect()
    }

    /// The other members that respond on both connections.
    pub(crate) fn responding(&self) -> Vec<NodeId> {
        let silences = self.silences().into_iter();
        silences.filter(|silence| silence.lasting < MISSING_AFTER).map(|silence| silence.node).collect()
    }

    /// How long a responding member has not called this one, if that is long. The time starts no earlier than
    /// its responses, because a member that was cut off responds before it calls.
    pub(crate) fn uncalled_by(&self, peer: NodeId) -> Option<Duration> {
        let since = self.reports.called_at_ms(peer).max(self.reports.responds_since_ms(peer));
        let lasting = self.clock.now_ms().saturating_sub(since);
        Some(Duration::from_millis(lasting)).filter(|lasting| *lasting > SILENCE_MAX)
    }

    /// Whether no peer calls this member although several respond to it. With only two members it is unknown
    /// whose port is blocked.
    pub(crate) fn is_unreachable(&self) -> bool {
        self.responding().len() > 1
            && self.membership.peers().iter().all(|peer| self.uncalled_by(*peer).is_some())
    }

    /// Whether another member has not responded for longer than a restart takes.
    pub(crate) fn has_absent_member(&self) -> bool {
        let now = self.clock.now_ms();
        self.membership.peers().iter().any(|peer| self.reports.silence(*peer, now).lasting >= ABSENT_AFTER)
    }
}

/// The latest time by which a majority, including this node, had responded. `heard_ms` has the last response
/// time of each other member.
pub(crate) fn majority_ms(mut heard_ms: Vec<u64>, now_ms: u64) -> u64 {
    heard_ms.sort_unstable_by(|a, b| b.cmp(a));
    // Together with this member, that many are a majority.
    let needed = heard_ms.len().div_ceil(2);
    needed.checked_sub(1).map_or(now_ms, |last| heard_ms[last])
}

pub(crate) fn as_ms(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_message_names_the_missing_members_or_else_the_leader() {
        let silence = |node, fault: &str| Silence {
            node: NodeId(node),
            lasting: MISSING_AFTER,
            fault: fault.to_owned(),
        };
        let message = |missing, leader: Option<u64>| {
            QuorumLost { lasting: Duration::from_secs(12), missing, leader: leader.map(NodeId) }.to_string()
        };
        let both = message(vec![silence(1, "refused"), silence(3, "")], Some(2));
        assert!(
            both.contains("for 12 s, nodes 1, 3 do not respond") && both.ends_with("; node 1: refused"),
            "{both}"
        );
        assert!(message(vec![], Some(2)).contains("node 2 leads but cannot commit"));
        assert!(message(vec![silence(2, "")], Some(2)).starts_with("the leader, node 2, has not responded"));
        assert!(message(vec![], None).contains("there is no leader"));
    }
}
