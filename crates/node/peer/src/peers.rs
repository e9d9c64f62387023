//! The nodes of a ledger, with their addresses and certificate names.

use std::collections::BTreeMap;

use muniment_core::contact::is_address;
use muniment_core::invitation::NodeEntry;
use muniment_core::roster::{Roster, Standing};
use muniment_core::{BureauNumber, NodeId};
use parking_lot::RwLock;

use crate::tls::SpiffeId;

/// One node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// Its bureau.
    pub bureau: BureauNumber,
    /// The name in its certificate: `spiffe://<trust domain>/node/<code>`.
    pub id: SpiffeId,
    /// The address of its peer port, as `host:port`. It is resolved at each dial.
    pub address: String,
    /// The address of its client port.
    pub client_address: String,
    /// Its status in the roster.
    pub standing: Standing,
}

/// The addresses that a node advertises instead of those in the roster. An empty one is unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Advertised {
    /// The address of its peer port.
    pub peer: String,
    /// The address of its client port.
    pub client: String,
}

/// All nodes by node ID, this one among them. The transport keeps it current.
///
/// A node's peer address is the first of: the one that this process was configured with, the one that the
/// node advertises, the one in the roster.
#[derive(Debug, Default)]
pub struct Peers {
    configured: BTreeMap<NodeId, String>,
    table: RwLock<Table>,
}

#[derive(Debug, Default)]
struct Table {
    listed: BTreeMap<NodeId, Peer>,
    advertised: BTreeMap<NodeId, Advertised>,
    heartbeats_ms: BTreeMap<NodeId, u32>,
}

impl Peers {
    /// The nodes of a roster, with the peer addresses that this process is configured with.
    #[must_use]
    pub fn new(roster: &Roster, configured: &BTreeMap<NodeId, String>) -> Self {
        let peers = Self { configured: configured.clone(), table: RwLock::default() };
        peers.set_roster(roster);
        peers
    }

    /// A node, if it is, was or is invited to be a member.
    #[must_use]
    pub fn get(&self, id: NodeId) -> Option<Peer> {
        let table = self.table.read();
        let mut peer = table.listed.get(&id)?.clone();

        let advertised = table.advertised.get(&id);
        let peer_address = advertised.map(|given| &given.peer).filter(|address| !address.is_empty());
        if let Some(address) = self.configured.get(&id).or(peer_address) {
            peer.address.clone_from(address);
        }
        if let Some(address) = advertised.map(|given| &given.client).filter(|address| !address.is_empty()) {
            peer.client_address.clone_from(address);
        }

        Some(peer)
    }

    /// All nodes, ascending by ID.
    #[must_use]
    pub fn all(&self) -> Vec<(NodeId, Peer)> {
        let ids: Vec<NodeId> = self.table.read().listed.keys().copied().collect();
        ids.into_iter().filter_map(|id| Some((id, self.get(id)?))).collect()
    }

    /// Stores the addresses that a node advertises. They are ignored if one is not `host:port`.
    pub fn advertise(&self, id: NodeId, addresses: Advertised) {
        let is_valid = [&addresses.peer, &addresses.client]
            .iter()
            .all(|address| address.is_empty() || is_address(address));
        if is_valid && self.advertised_by(id) != addresses {
            let Advertised { peer, client } = &addresses;
            tracing::info!(node = id.0, peer, client, "a node advertises other addresses");
            self.table.write().advertised.insert(id, addresses);
        }
    }

    /// The addresses that a node advertises.
    #[must_use]
    pub fn advertised_by(&self, id: NodeId) -> Advertised {
        self.table.read().advertised.get(&id).cloned().unwrap_or_default()
    }

    /// Stores the interval of a node's heartbeats, which follows from its setting `network`.
    pub fn set_heartbeat_ms(&self, id: NodeId, heartbeat_ms: u32) {
        if self.heartbeat_ms(id) != heartbeat_ms {
            self.table.write().heartbeats_ms.insert(id, heartbeat_ms);
        }
    }

    /// 0 if the node has not reported it.
    pub(crate) fn heartbeat_ms(&self, id: NodeId) -> u32 {
        self.table.read().heartbeats_ms.get(&id).copied().unwrap_or_default()
    }

    pub(crate) fn set_roster(&self, roster: &Roster) {
        let peer = |node: &NodeEntry| {
            let peer = Peer {
                bureau: node.number,
                id: SpiffeId::node(&node.contact.trust_domain, &node.code),
                address: node.contact.peer_address.clone(),
                client_address: node.contact.client_address.clone(),
                standing: roster.standing(node.node_id)?,
            };
            Some((node.node_id, peer))
        };
        self.table.write().listed = roster.nodes().filter_map(peer).collect();
    }
}
