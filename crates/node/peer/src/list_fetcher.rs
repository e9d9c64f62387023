//! Polls other nodes for newer revocation lists.
//!
//! A member asks the other members in turn, not only a list's bureau. A list therefore spreads from any
//! member at which it is installed, also while its bureau's member is down.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;
use muniment_proto::peer::v1::SignedList;
use tokio::task::{JoinError, spawn_blocking};

use crate::list_store::ListStore;
use crate::member_link::MemberLink;
use crate::tls::Trust;
use crate::transport::GrpcTransport;

/// The pause between two requests. Each goes to one node, so a node's traffic hardly grows with the ledger.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// The nodes that are asked for lists.
#[derive(Debug)]
pub enum ListSource {
    /// A member asks the other members.
    Peers(Arc<GrpcTransport>),
    /// A replica asks its member.
    Member(Arc<MemberLink>),
}

/// The task that keeps a node's revocation lists current.
#[derive(Debug)]
pub struct ListFetcher {
    source: ListSource,
    trust: Arc<Trust>,
    data_dir: PathBuf,
    /// The peer that was asked last. Always `None` for a replica.
    asked: Option<NodeId>,
    /// The nodes whose last response had a list that is not authentic, which is logged only once.
    reported: BTreeSet<Option<NodeId>>,
}

impl ListFetcher {
    /// Creates a task that gives `trust` newer lists, and keeps them in the [`ListStore`] of `data_dir`.
    #[must_use]
    pub const fn new(source: ListSource, trust: Arc<Trust>, data_dir: PathBuf) -> Self {
        Self { source, trust, data_dir, asked: None, reported: BTreeSet::new() }
    }

    /// Polls until the runtime shuts down.
    pub async fn run(mut self) {
        let data_dir = self.data_dir.clone();
        let Some(mut store) = blocking(move || ListStore::open(&data_dir)).await else { return };

        loop {
            let lists = self.fetch().await;

            let trust = Arc::clone(&self.trust);
            let accept = move || {
                let refusals = trust.accept_lists(&lists);
                store.save(&trust);
                (store, refusals)
            };
            let Some((saved, refusals)) = blocking(accept).await else { return };
            store = saved;
            self.report(&refusals);

            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Asks the next node. A failure counts as no lists: other calls report an unreachable node.
    async fn fetch(&mut self) -> Vec<SignedList> {
        let versions = self.trust.list_versions();

        let fetched = match &self.source {
            ListSource::Member(link) => link.newer_lists(versions).await,
            ListSource::Peers(transport) => {
                self.asked = transport.member_after(self.asked);
                let Some(peer) = self.asked else { return Vec::new() };
                transport.newer_lists(peer, versions).await
            }
        };

        fetched.unwrap_or_else(|reason| {
            tracing::debug!(node = self.asked.map(|node| node.0), reason, "cannot ask for revocation lists");
            Vec::new()
        })
    }

    fn report(&mut self, refusals: &[String]) {
        let Some(refusal) = refusals.first() else {
            self.reported.remove(&self.asked);
            return;
        };

        if self.reported.insert(self.asked) {
            let node = self.asked.map(|node| node.0);
            tracing::warn!(node, refusal, "ignored a revocation list from another node");
        }
    }
}

/// Runs a function on a blocking thread, and passes on its panic. `None` if the runtime is shutting down.
async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    match spawn_blocking(work).await.map_err(JoinError::try_into_panic) {
        Ok(result) => Some(result),
        Err(Ok(panic)) => std::panic::resume_unwind(panic),
        Err(Err(_)) => None,
    }
}
