//! A running node: transport, Raft and ledger, peer port, public port.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use muniment_core::NodeId;
use muniment_peer::tls::{AcceptOptions, Credentials, FileWatch, Trust};
use muniment_peer::{
    GrpcTransport, LaneLimits, ListFetcher, ListSource, PeerProbe, PeerRuntime, PeerServer,
    PeerServerOptions, TransportOptions, TransportTimings,
};
use muniment_raft::{Handle, Node, NodeState, Options, OwnState, SystemEnvironment};
use muniment_service::{ObservedPort, RunningServer, Server, ServerOptions, ServerTls, StartCheck};
use muniment_storage::FileDisk;
use tokio::runtime::Handle as Runtime;
use tokio::task::JoinHandle;

use super::{Served, reload};
use crate::config::Config;
use crate::files::Files;
use crate::{addresses, confirm_disk, init, used_keys};

/// How long peers' calls may finish after the public port is closed.
const PEER_DRAIN: Duration = Duration::from_secs(3);
/// How long shutdown waits for the final recovery point.
const RECOVERY_POINT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long shutdown waits for the transfer of leadership.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
/// The interval between checks for the bootstrap marker.
const BOOTSTRAP_POLL_INTERVAL: Duration = Duration::from_millis(250);

/// A node and its ports.
pub(crate) struct RunningMember {
    handle: Handle<SystemEnvironment>,
    public: RunningServer,
    peer: PeerServer,
    runtime: PeerRuntime,
    trust: Arc<Trust>,
    credentials: [Arc<Credentials>; 2],
    /// The task that waits for the ledger to be bootstrapped.
    bootstrapping: JoinHandle<()>,
    /// The task that waits for `munimentd confirm-disk`.
    confirming: JoinHandle<()>,
    /// Reloads certificates and revocation lists when their files change.
    _watch: FileWatch,
}

/// The number of threads in the peer runtime. Disk I/O and apply have their own. On a small machine, two
/// would mostly wake each other.
fn peer_threads() -> usize {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    if cores <= 2 { 1 } else { 2 }
}

fn transport_options(config: &Config, files: &Files, runtime: Runtime) -> TransportOptions {
    TransportOptions {
        ledger_id: files.roster.founding().ledger_id(),
        me: config.node,
        peers: Arc::new(addresses::peers(config, &files.roster)),
        trust: Arc::clone(&files.trust),
        credentials: Arc::clone(&files.peer),
        runtime,
        timings: TransportTimings::default(),
    }
}

/// The peer connection settings that a start with these files would use.
pub(crate) fn introductions(config: &Config, files: &Files, runtime: &Runtime) -> anyhow::Result<PeerProbe> {
    Ok(PeerProbe::of(&transport_options(config, files, runtime.clone()))?)
}

impl RunningMember {
    /// Starts the Raft node, then the peer port, then the public ports. A failure leaves nothing running.
    pub(crate) async fn start(config: &Config, start_check: StartCheck) -> anyhow::Result<Self> {
        let files = Files::read(config)?;
        files.remarks(config).iter().for_each(|remark| tracing::warn!("{remark}"));
        let incarnation = init::incarnation(&config.data)?;

        let runtime = PeerRuntime::start(peer_threads()).context("cannot start the peer threads")?;
        let transport = transport_options(config, &files, runtime.handle());
        let (ledger_id, peers) = (transport.ledger_id, Arc::clone(&transport.peers));
        let transport = GrpcTransport::new(transport)?;

        let Files { roster, keys, trust, client, peer } = files;
        let options = Options {
            environment: SystemEnvironment,
            disk: Arc::new(FileDisk),
            data_dir: config.data.clone(),
            roster,
            node_id: config.node,
            incarnation,
            keys,
            transport: transport.clone(),
            notary: Arc::new(OwnState),
            build: env!("MUNIMENT_BUILD_VERSION"),
            rules: None,
            timings: config.timings.clone(),
            limits: config.limits.clone(),
        };
        // Run Raft on the peer runtime, so that a flood of clients cannot cause an election.
        let starting = runtime.handle().spawn(Node::start_on_system(options));
        let handle = starting.await.context("cannot start the node")??;

        init::record_ports(config);
        // A request from before this start may have come with a restored disk.
        confirm_disk::discard_request(&config.data)?;
        let saving = addresses::save_changes(config.data.clone(), Arc::clone(&peers));
        runtime.handle().spawn(handle.guard("addresses", saving));

        let server = PeerServer::start(PeerServerOptions {
            ledger_id,
            me: config.node,
            peers,
            trust: Arc::clone(&trust),
            credentials: Arc::clone(&peer),
            listen: config.peer.listen,
            service: handle.service(),
            supervisor: Arc::new(handle.clone()),
            runtime: runtime.handle(),
            accept: AcceptOptions::default(),
            lanes: LaneLimits::default(),
        })
        .await?;

        let public = Server::start(ServerOptions {
            node: handle.clone().into(),
            lookup_dir: Some(config.data.join("lookup")),
            keep_expired: config.keep_expired,
            limits: config.service.clone(),
            tls: ServerTls {
                trust: Arc::clone(&trust),
                credentials: Arc::clone(&client),
                anonymous: config.accept.anonymous_connections_max > 0,
                accept: config.accept.clone(),
            },
            peer: Some(ObservedPort { closed: server.closed().clone(), credentials: Arc::clone(&peer) }),
            introductions: transport.peer_probe(),
            start_check,
            log_lines_dropped: Arc::new(super::logging::lines_dropped),
            commit: env!("MUNIMENT_BUILD_COMMIT"),
            public_address: config.client.listen,
            internal_address: config.internal,
        })
        .await?;

        let bootstrapping = bootstrap(config.data.clone(), config.keys.clone(), handle.clone());
        let bootstrapping = tokio::spawn(handle.guard("ledger bootstrap", bootstrapping));
        let confirming = confirm_disk::accept_requests(config.data.clone(), handle.clone());
        let confirming = tokio::spawn(handle.guard("disk confirmation", confirming));

        let introducing = transport.peer_probe().run(Arc::clone(&peer));
        runtime.handle().spawn(handle.guard("certificate probe", introducing));
        let fetcher = ListFetcher::new(ListSource::Peers(transport), Arc::clone(&trust), config.data.clone());
        runtime.handle().spawn(handle.guard("fetching revocation lists", fetcher.run()));

        let credentials = [client, peer];
        let watch = FileWatch::start(&trust, &credentials, &handle);
        Ok(Self {
            handle,
            public,
            peer: server,
            runtime,
            trust,
            credentials,
            bootstrapping,
            confirming,
            _watch: watch,
        })
    }

    /// Waits until a leader has confirmed the node's log. Fails if the node stops, or no majority is
    /// reachable in time.
    pub(crate) async fn wait_running(&self) -> anyhow::Result<()> {
        Ok(self.handle.wait_running().await?)
    }

    pub(crate) const fn handle(&self) -> &Handle<SystemEnvironment> {
        &self.handle
    }

    pub(crate) fn node(&self) -> NodeId {
        self.handle.node_id()
    }

    pub(crate) fn public_address(&self) -> SocketAddr {
        self.public.public_address
    }

    pub(crate) fn internal_address(&self) -> SocketAddr {
        self.public.internal_address
    }

    pub(crate) fn peer_address(&self) -> SocketAddr {
        self.peer.address()
    }
}

impl Served for RunningMember {
    fn state(&self) -> NodeState {
        self.handle.status().state
    }

    async fn reload(&self) {
        reload(&self.credentials, &self.trust).await;
    }

    fn start_draining(&self) {
        self.handle.leave();
        self.public.drain();
    }

    /// Transfers leadership, then stops the parts in reverse order. The member stays in the ledger.
    async fn stop(self) {
        self.bootstrapping.abort();
        self.confirming.abort();

        transfer_leadership(&self.handle).await;
        self.public.stop().await;
        self.peer.shutdown(PEER_DRAIN).await;

        write_recovery_point(&self.handle).await;
        self.handle.shutdown().await;

        let runtime = self.runtime;
        // It blocks, which an async task must not.
        if let Err(error) = tokio::task::spawn_blocking(move || runtime.shutdown(PEER_DRAIN)).await {
            tracing::error!(%error, "cannot stop the peer threads");
        }

        tracing::info!("stopped");
    }
}

/// Bootstraps the ledger after `init --first`, once all founders are reachable. Returns when any member has.
async fn bootstrap(data: PathBuf, keys: PathBuf, handle: Handle<SystemEnvironment>) {
    let mut has_tried = false;
    while handle.status().last_log_index.is_none() {
        if !has_tried && init::is_first(&data) {
            has_tried = true;
            tracing::info!("the ledger will be bootstrapped once all members are reachable");
            match handle.initialize().await {
                Ok(()) => tracing::info!("bootstrapping the ledger"),
                // The node continues as an ordinary member, as far as it is allowed to.
                Err(error) => tracing::warn!(%error, "this node does not bootstrap the ledger"),
            }
        }
        tokio::time::sleep(BOOTSTRAP_POLL_INTERVAL).await;
    }

    if let Err(error) = used_keys::mark(&keys) {
        tracing::debug!(%error, "cannot mark the keys as used");
    }
    if init::is_first(&data)
        && let Err(error) = init::unmark_first(&data)
    {
        tracing::error!(%error, "cannot record that the ledger is bootstrapped");
    }
}

/// Writes a recovery point that covers everything applied. fsck then checks that far, and the next start has
/// nothing to replay. A failure loses nothing, since the log has it all.
async fn write_recovery_point(handle: &Handle<SystemEnvironment>) {
    match tokio::time::timeout(RECOVERY_POINT_TIMEOUT, handle.trigger_recovery_point()).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => {
            tracing::warn!(%error, "no recovery point at shutdown; the next start replays the log")
        }
        Err(_) => tracing::warn!(
            "no recovery point within {RECOVERY_POINT_TIMEOUT:?}; the next start replays the log"
        ),
    }
}

/// Transfers leadership before this node stops, so that writes pause for one message and not for an election.
async fn transfer_leadership(handle: &Handle<SystemEnvironment>) {
    let me = handle.node_id();
    let leads = || handle.status().leader == Some(me);
    let Some(other) = leads().then(|| handle.peers().first().copied()).flatten() else { return };
    if handle.transfer_leader(other).await.is_err() {
        return;
    }

    let transferred = async {
        while leads() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    if tokio::time::timeout(TRANSFER_TIMEOUT, transferred).await.is_err() {
        tracing::warn!("no other member took over leadership; an election follows");
    }
}
