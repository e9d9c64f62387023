//! A running read replica: its copy of the ledger, its connection to the member, its ports.

use std::sync::Arc;

use muniment_peer::tls::{Credentials, FileWatch, Trust};
use muniment_peer::{ListFetcher, ListSource, PeerProbe};
use muniment_raft::{Feed, NodeState};
use muniment_replica::{Replica, ReplicaOptions};
use muniment_service::{Node, RunningServer, Server, ServerOptions, ServerTls};

use super::{Served, reload};
use crate::access;
use crate::config::ReplicaConfig;
use crate::link::LinkFiles;

/// A replica and its ports.
pub(crate) struct RunningReplica {
    replica: Replica,
    public: RunningServer,
    trust: Arc<Trust>,
    credentials: [Arc<Credentials>; 1],
    _watch: FileWatch,
}

impl RunningReplica {
    /// Opens the directory and the ports. If `is_offline`, it follows no member.
    pub(crate) async fn start(config: &ReplicaConfig, is_offline: bool) -> anyhow::Result<Self> {
        access::check_owner(&config.data)?;
        let files = LinkFiles::of_replica(&config.link, &config.data)?;
        crate::files::list_remarks(&files.trust).iter().for_each(|remark| tracing::warn!("{remark}"));
        let link = (!is_offline).then(|| files.connect(tokio::runtime::Handle::current())).transpose()?;
        let LinkFiles { roster, member, trust, credentials, .. } = files;

        let feed = link.clone().map(|link| link as Arc<dyn Feed>);
        let options = ReplicaOptions {
            data_dir: config.data.clone(),
            spill_bytes: config.spill_bytes,
            roster,
            member: member.node_id,
            feed,
        };
        let replica = tokio::task::spawn_blocking(|| Replica::start(options)).await??;

        let public = Server::start(ServerOptions {
            node: Node::Replica(replica.clone(), link.clone()),
            lookup_dir: Some(config.data.join("lookup")),
            // An offline replica serves an archive, which may have the last copy of its reports.
            keep_expired: config.keep_expired || is_offline,
            limits: config.service.clone(),
            tls: ServerTls {
                trust: Arc::clone(&trust),
                credentials: Arc::clone(&credentials),
                anonymous: config.accept.anonymous_connections_max > 0,
                accept: config.accept.clone(),
            },
            peer: None,
            introductions: PeerProbe::default(),
            start_check: Arc::new(|| Ok(PeerProbe::default())),
            log_lines_dropped: Arc::new(super::logging::lines_dropped),
            commit: env!("MUNIMENT_BUILD_COMMIT"),
            public_address: config.listen,
            internal_address: config.internal,
        })
        .await?;
        let (client, internal) = (public.public_address, public.internal_address);
        tracing::info!(member = member.node_id.0, offline = is_offline, %client, %internal, "serving");

        if let Some(link) = link {
            let fetcher = ListFetcher::new(ListSource::Member(link), Arc::clone(&trust), config.data.clone());
            tokio::spawn(replica.guard("fetching revocation lists", fetcher.run()));
        }

        let credentials = [credentials];
        let watch = FileWatch::start(&trust, &credentials, &replica);
        Ok(Self { replica, public, trust, credentials, _watch: watch })
    }
}

impl Served for RunningReplica {
    fn state(&self) -> NodeState {
        self.replica.status().state
    }

    async fn reload(&self) {
        reload(&self.credentials, &self.trust).await;
    }

    fn start_draining(&self) {
        self.public.drain();
    }

    async fn stop(self) {
        self.public.stop().await;
        self.replica.shutdown().await;
        tracing::info!("stopped");
    }
}
