//! Tests whether peers accept a member's certificate, before a restart depends on it.
//!
//! Peers check a certificate against their own revocation lists, and open connections keep the certificate
//! that they were opened with. So a new certificate that a peer refuses has no effect until the member
//! restarts and cannot rejoin. The same is true of addresses and revocation lists that are read only at
//! startup. A probe therefore dials as a starting node would.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use muniment_core::NodeId;
use muniment_core::roster::Standing;
use tokio::time::sleep;

use crate::dial::{DialError, Dialler};
use crate::peers::Peer;
use crate::tls::Credentials;
use crate::transport::{TransportError, TransportOptions, dialler};

/// The interval between checks for a new certificate.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The message for an invited node that members refuse. A TLS alert does not distinguish these causes.
const NOT_INVITED: &str = "a member does not accept this node yet. That is normal until a majority has approved its \
     invitation (`muniment proposal list`); after that, `muniment member list` there has the cause. Keep it running";

/// Tests the certificate against each peer, on connections separate from the open ones.
#[derive(Clone, Debug, Default)]
pub struct PeerProbe(Option<TransportOptions>);

/// The result of opening new connections to all peers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProbeResult {
    /// The peers that could not be connected to, ascending.
    pub failed: Vec<NodeId>,
    /// The reasons why this member could not rejoin after a restart. Empty if it could.
    pub problems: Vec<String>,
}

impl PeerProbe {
    pub(crate) const fn new(options: TransportOptions) -> Self {
        Self(Some(options))
    }

    /// Creates a probe that dials as a transport with these options would. Nothing is dialled yet.
    ///
    /// # Errors
    /// [`TransportError`] names the node whose address is invalid.
    pub fn of(options: &TransportOptions) -> Result<Self, TransportError> {
        let probe = Self(Some(options.clone()));
        probe.diallers().map(|_| probe)
    }

    /// A node with the addresses in use.
    #[must_use]
    pub fn peer(&self, node: NodeId) -> Option<Peer> {
        self.0.as_ref()?.peers.get(node)
    }

    /// The members and invited nodes that have reported another heartbeat interval than this node's.
    #[must_use]
    pub fn with_other_timing(&self) -> Vec<NodeId> {
        let Some(TransportOptions { me, peers, .. }) = &self.0 else { return Vec::new() };
        let unknown_or_same = [0, peers.heartbeat_ms(*me)];

        let present = peers.all().into_iter().filter(|(_, peer)| peer.standing != Standing::Removed);
        present.map(|(id, _)| id).filter(|id| !unknown_or_same.contains(&peers.heartbeat_ms(*id))).collect()
    }

    /// Whether this node is invited but not yet a member. Members know its CA only after the last approval.
    fn is_newcomer(&self) -> bool {
        let own = self.0.as_ref().and_then(|options| options.peers.get(options.me));
        own.is_some_and(|own| own.standing == Standing::Invited)
    }

    fn diallers(&self) -> Result<Vec<(NodeId, Dialler)>, TransportError> {
        let Some(options) = &self.0 else { return Ok(Vec::new()) };
        let mut others = options.peers.all();
        others.retain(|(id, peer)| *id != options.me && peer.standing == Standing::Member);
        others.iter().map(|(id, peer)| Ok((*id, dialler(options, *id, peer)?.1))).collect()
    }

    /// Dials all peers concurrently. A certificate that either side refuses is a problem. Unreachable peers
    /// are one only if the others and this member are not a majority. Takes 2 s if a peer does not respond.
    pub async fn probe(&self) -> ProbeResult {
        let diallers = match self.diallers() {
            Ok(diallers) => diallers,
            Err(error) => return ProbeResult { problems: vec![error.to_string()], ..ProbeResult::default() },
        };

        let dial = async |(node, dialler): &(NodeId, Dialler)| {
            dialler.probe().await.err().map(|error| (*node, error))
        };
        let failed: Vec<_> = join_all(diallers.iter().map(dial)).await.into_iter().flatten().collect();
        let has_majority = 2 * (diallers.len() + 1 - failed.len()) > diallers.len() + 1;

        let problem = |(node, error): &(NodeId, DialError)| match error {
            DialError::Alerted(_) if self.is_newcomer() => Some(format!("node {node}: {NOT_INVITED}")),
            DialError::Alerted(reason) => Some(format!(
                "node {node} refuses this member's certificate ({reason}); its log has the cause"
            )),
            DialError::Refused(reason) => {
                Some(format!("this member would refuse the certificate of node {node}: {reason}"))
            }
            error => (!has_majority).then(|| format!("cannot open a new connection to node {node}: {error}")),
        };

        let problems = failed.iter().filter_map(problem).collect();
        let mut failed: Vec<NodeId> = failed.into_iter().map(|(node, _)| node).collect();
        failed.sort_unstable();
        ProbeResult { failed, problems }
    }

    /// Presents each new certificate to all peers until they accept it, and records refusals. Never returns.
    pub async fn run(self, credentials: Arc<Credentials>) {
        let mut probed_chain = Vec::new();
        let mut is_waiting = false;
        // Each peer's latest response, if it gave one.
        let mut results: BTreeMap<NodeId, Result<(), String>> = BTreeMap::new();

        loop {
            sleep(POLL_INTERVAL).await;
            let chain = credentials.chain();
            if chain != probed_chain {
                (probed_chain, results) = (chain, BTreeMap::new());
            }

            let diallers = self.diallers().unwrap_or_default();
            results.retain(|probed, _| diallers.iter().any(|(node, _)| node == probed));
            let open = diallers.iter().filter(|(node, _)| !matches!(results.get(node), Some(Ok(()))));
            let probes = join_all(open.map(|(node, dialler)| async { (*node, dialler.probe().await) }));
            results.extend(probes.await.into_iter().filter_map(|(node, result)| match result {
                Ok(()) => Some((node, Ok(()))),
                Err(DialError::Alerted(reason)) => Some((node, Err(reason))),
                Err(_) => None,
            }));

            let refusal = results.iter().find_map(|(node, result)| Some((node, result.as_ref().err()?)));
            if self.is_newcomer() {
                if let Some((node, _)) = refusal.filter(|_| !is_waiting) {
                    tracing::warn!(node = node.0, "{NOT_INVITED}");
                }
                is_waiting = refusal.is_some();
                continue;
            }

            if let Some((node, reason)) = refusal
                && !credentials.was_refused()
            {
                tracing::error!(
                    node = node.0,
                    reason,
                    "a peer refuses this member's certificate; its log has the cause. Do not restart this \
                     member until that is fixed"
                );
            }
            credentials.set_refused_by_peer(refusal.is_some());
        }
    }
}
