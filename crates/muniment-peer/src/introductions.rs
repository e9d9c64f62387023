//! Showing a member's certificate to its peers before a restart has to.
//!
//! Peers judge a certificate by revocation lists of their own, and open connections stand on the certificate that was shown when they were
//! opened. So a new one that a peer refuses changes nothing at first: the member does not come back from its next restart. The same goes for
//! addresses and revocation lists that only a start reads: who wants to know dials as a start would.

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

/// Between two looks at whether there is another certificate.
const LOOK: Duration = Duration::from_secs(2);

/// Why members refuse a newcomer. A TLS alert cannot tell these causes apart.
const NOT_INVITED: &str = "a member does not accept this node yet. That is normal until a majority has approved its \
     invitation (`muniment proposal list`); after that, `muniment member list` there has the cause. Keep it running";

/// The way to show a certificate to each peer, beside the connections that are open.
#[derive(Clone, Debug, Default)]
pub struct Introductions(Option<TransportOptions>);

/// What became of new connections to all peers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Introduced {
    /// Peers to which none comes about, ascending.
    pub failed: Vec<NodeId>,
    /// Why this member would not be back among them after a restart; empty if it would.
    pub hindrances: Vec<String>,
}

impl Introductions {
    pub(crate) const fn new(options: TransportOptions) -> Self {
        Self(Some(options))
    }

    /// The way that a transport with these options would take. Nothing is dialled yet.
    ///
    /// # Errors
    /// [`TransportError`] names the node whose address is none.
    pub fn of(options: &TransportOptions) -> Result<Self, TransportError> {
        let introductions = Self(Some(options.clone()));
        introductions.diallers().map(|_| introductions)
    }

    /// A node with the addresses in use.
    #[must_use]
    pub fn peer(&self, node: NodeId) -> Option<Peer> {
        self.0.as_ref()?.peers.get(node)
    }

    /// Whether this node is invited and no member yet. Members know its CA only after the last approval.
    fn is_newcomer(&self) -> bool {
        let own = self.0.as_ref().and_then(|options| options.peers.get(options.me));
        own.is_some_and(|own| own.standing == Standing::Invited)
    }

    /// One for each other member.
    fn diallers(&self) -> Result<Vec<(NodeId, Dialler)>, TransportError> {
        let Some(options) = &self.0 else { return Ok(Vec::new()) };
        let mut others = options.peers.all();
        others.retain(|(id, peer)| *id != options.me && peer.standing == Standing::Member);
        others.iter().map(|(id, peer)| Ok((*id, dialler(options, *id, peer)?.1))).collect()
    }

    /// Dials all peers anew, side by side. A certificate that either side refuses is a hindrance; peers that don't answer are one only if those
    /// that do are no majority with this member. Takes 2 s where one does not answer.
    pub async fn introduce(&self) -> Introduced {
        let diallers = match self.diallers() {
            Ok(diallers) => diallers,
            Err(error) => return Introduced { hindrances: vec![error.to_string()], ..Introduced::default() },
        };
        let dial = async |(node, dialler): &(NodeId, Dialler)| {
            dialler.introduce().await.err().map(|error| (*node, error))
        };
        let failed: Vec<_> = join_all(diallers.iter().map(dial)).await.into_iter().flatten().collect();
        let has_majority = 2 * (diallers.len() + 1 - failed.len()) > diallers.len() + 1;
        let hindrance = |(node, error): &(NodeId, DialError)| match error {
            DialError::Alerted(_) if self.is_newcomer() => Some(format!("node {node}: {NOT_INVITED}")),
            DialError::Alerted(reason) => Some(format!(
                "node {node} refuses this member's certificate ({reason}); its log has the cause"
            )),
            DialError::Refused(reason) => {
                Some(format!("this member would refuse the certificate of node {node}: {reason}"))
            }
            error => (!has_majority).then(|| format!("cannot open a new connection to node {node}: {error}")),
        };
        let hindrances = failed.iter().filter_map(hindrance).collect();
        let mut failed: Vec<NodeId> = failed.into_iter().map(|(node, _)| node).collect();
        failed.sort_unstable();
        Introduced { failed, hindrances }
    }

    /// Shows each certificate to all peers until they have taken it, and notes whether one refuses it. Never ends.
    pub async fn run(self, credentials: Arc<Credentials>) {
        let (mut shown, mut is_waiting) = (Vec::new(), false);
        // What each peer said last, if it said anything.
        let mut answers: BTreeMap<NodeId, Result<(), String>> = BTreeMap::new();
        loop {
            sleep(LOOK).await;
            let chain = credentials.chain();
            if chain != shown {
                (shown, answers) = (chain, BTreeMap::new());
            }
            let diallers = self.diallers().unwrap_or_default();
            answers.retain(|answered, _| diallers.iter().any(|(node, _)| node == answered));
            let open = diallers.iter().filter(|(node, _)| !matches!(answers.get(node), Some(Ok(()))));
            let asked = join_all(open.map(|(node, dialler)| async { (*node, dialler.introduce().await) }));
            answers.extend(asked.await.into_iter().filter_map(|(node, answer)| match answer {
                Ok(()) => Some((node, Ok(()))),
                Err(DialError::Alerted(reason)) => Some((node, Err(reason))),
                Err(_) => None,
            }));
            let refusal = answers.iter().find_map(|(node, answer)| Some((node, answer.as_ref().err()?)));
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
            credentials.note_refusal_by_peer(refusal.is_some());
        }
    }
}
