//! The bureaus of a simulated ledger: founding file and keys in one place.

use std::collections::BTreeMap;

use muniment_core::founding::Founding;
use muniment_core::invitation::{Invitation, JoinRequest};
use muniment_core::{BureauNumber, NodeId, Suite};
use muniment_raft::NodeKeys;
use parking_lot::Mutex;

use crate::ledger;

/// Founding bureaus 1 to n with node IDs 1 to n, and the nodes that were invited later. Keys follow from the
/// suite and the numbers.
#[derive(Debug)]
pub struct Bureaus {
    /// The founding file.
    pub founding: Founding,
    nodes: Mutex<BTreeMap<NodeId, (BureauNumber, NodeKeys)>>,
    /// The node that each bureau's clients use.
    members: Mutex<BTreeMap<BureauNumber, NodeId>>,
}

impl Bureaus {
    /// `count` bureaus, 1 to 16.
    #[must_use]
    pub fn new(suite: Suite, count: u32) -> Self {
        let founding = ledger::founding(suite, count);
        let founders = founding.founders.iter();
        let nodes = founders.clone().map(|it| (it.node_id, (it.number, ledger::keys(suite, it.number.0))));
        let members = founders.map(|founder| (founder.number, founder.node_id));
        Self { nodes: Mutex::new(nodes.collect()), members: Mutex::new(members.collect()), founding }
    }

    /// The founders' nodes, ascending.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.founding.founders.len() as u64).map(NodeId)
    }

    /// The bureau of a node.
    #[must_use]
    pub fn bureau_of(&self, node: NodeId) -> BureauNumber {
        self.nodes.lock()[&node].0
    }

    /// The latest member node of a bureau.
    #[must_use]
    pub fn node_of(&self, bureau: BureauNumber) -> NodeId {
        self.members.lock()[&bureau]
    }

    /// The keys of a node.
    #[must_use]
    pub fn keys(&self, node: NodeId) -> NodeKeys {
        self.nodes.lock()[&node].1.clone()
    }

    /// The invitation for the next node ID. With `keeps_keys`, the node has the replaced node's keys.
    #[must_use]
    pub fn draft(&self, bureau: BureauNumber, replaces: Option<NodeId>, keeps_keys: bool) -> Invitation {
        let (suite, count) = (self.founding.suite, self.nodes.lock().len());
        let serial = u32::try_from(count + 1).expect("a small number");
        let keys = match replaces.filter(|_| keeps_keys) {
            Some(replaced) => self.keys(replaced),
            None => ledger::node_keys(suite, bureau.0, serial),
        };
        let entry = ledger::node_entry(bureau.0, &keys);
        let request = JoinRequest::sign(ledger::ORIGIN, suite, entry, &keys.admission).expect("a valid node");
        let node = NodeId(serial.into());
        self.nodes.lock().insert(node, (bureau, keys));
        Invitation::new(request, bureau, node, replaces)
    }

    /// Directs a bureau's clients to a node that has become its member.
    pub fn note_member(&self, node: NodeId) {
        let bureau = self.bureau_of(node);
        self.members.lock().insert(bureau, node);
    }
}
