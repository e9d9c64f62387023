//! Nodes that join and leave a simulated cluster.

use std::sync::Arc;

use muniment_core::NodeId;
use muniment_core::invitation::Invitation;
use muniment_core::roster::{Roster, Standing};

use super::{SimCluster, Slot};
use crate::swarm::history::Event;

/// Whether a node is expected to run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tenure {
    Stays,
    /// Its removal or replacement was proposed, so it may exit for that reason.
    MayLeave,
    /// It is never started again.
    Left,
}

impl SimCluster {
    /// The latest roster that any node has had, without open invitations.
    #[must_use]
    pub fn roster(&self) -> Roster {
        let seen: Vec<_> = self.nodes().into_iter().filter_map(|node| self.handle(node)).collect();
        let mut latest = self.roster.lock();
        for roster in seen.iter().map(super::SimHandle::roster) {
            latest.merge(&roster).expect("all nodes have the same member lists");
        }
        latest.clone()
    }

    /// Gives an invited node a machine and its invitation file, and starts it.
    pub async fn add(self: &Arc<Self>, invitation: &Invitation) {
        let (node, mut roster) = (invitation.node().node_id, self.roster());
        roster.invite(invitation.clone()).expect("an invitation to this ledger");
        self.slots.lock().insert(node, Slot::off(node, roster));
        self.start(node).await;
    }

    /// Allows a node to exit because it was removed.
    pub fn let_leave(&self, node: NodeId) {
        self.slots.lock().get_mut(&node).expect("a known node").tenure = Tenure::MayLeave;
    }

    /// Switches a node off permanently.
    pub fn destroy(&self, node: NodeId) {
        self.slots.lock().get_mut(&node).expect("a known node").tenure = Tenure::Left;
        self.cut_power(node);
        self.note(Event::Left { node });
    }

    /// Whether some node has lost its disk or its log, and has not recovered yet.
    #[must_use]
    pub fn is_recovering(&self) -> bool {
        self.slots.lock().values().any(|slot| slot.lost_state && slot.tenure != Tenure::Left)
    }

    /// The roster that a node starts with. Once all other nodes in its file have left, its operator gives it
    /// the current roster (`docs/operate/setup.md`, "After a change").
    pub(super) fn configured_roster(&self, node: NodeId) -> Roster {
        let mut own = self.slots.lock()[&node].roster.clone();
        let is_known = |other: &NodeId| *other != node && own.standing(*other) == Some(Standing::Member);
        if !self.nodes().iter().any(is_known) {
            own.merge(&self.roster()).expect("the same ledger");
        }
        own
    }
}
