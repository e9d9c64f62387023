//! A running node: transport, Raft and ledger, peer port, public port.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use muniment_core::NodeId;
use muniment_peer::tls::{AcceptOptions, Credentials, FileWatch, Trust};
use muniment_peer::{
    GrpcTransport, Introductions, LaneLimits, PeerRuntime, PeerServer, PeerServerOptions, TransportOptions,
    TransportTimings,
};
use muniment_raft::{Handle, Node, NodeState, Options, OwnState, SystemEnvironment};
use muniment_service::{ObservedPort, RunningServer, Server, ServerOptions, ServerTls, StartCheck};
use muniment_store::FileDisk;
use tokio::runtime::Handle as Runtime;
use tokio::task::JoinHandle;

use super::{Served, reload};
use crate::config::Config;
use crate::files::Files;
use crate::{addresses, init};

/// How long peers' calls may finish after the public port is closed.
const PEER_DRAIN: Duration = Duration::from_secs(3);
/// How long the last sync point is waited for.
const SYNC: Duration = Duration::from_secs(5);
/// How long a hand-over of leadership is waited for.
const HAND_OVER: Duration = Duration::from_secs(2);
/// Between two looks at whether this node was told to begin the ledger.
const LOOK_AGAIN: Duration = Duration::from_millis(250);

/// A node and its ports.
pub(crate) struct Running {
    handle: Handle<SystemEnvironment>,
    public: RunningServer,
    peer: PeerServer,
    runtime: PeerRuntime,
    trust: Arc<Trust>,
    credentials: [Arc<Credentials>; 2],
    /// Waits for the ledger to begin.
    beginning: JoinHandle<()>,
    /// Takes up files that change.
    _watch: FileWatch,
}

/// Threads of the peers' runtime: disk and apply have threads of their own. On a small machine two would mostly wake each
/// other.
fn peer_threads() -> usize {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    if cores <= 2 { 1 } else { 2 }
}

/// The way to the other members.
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

/// The way to the other members that a start would take.
///
/// # Errors
/// Names the member whose address is none.
pub(crate) fn introductions(
    config: &Config,
    files: &Files,
    runtime: &Runtime,
) -> anyhow::Result<Introductions> {
    Ok(Introductions::of(&transport_options(config, files, runtime.clone()))?)
}

impl Running {
    /// Starts everything, from the inside out.
    ///
    /// # Errors
    /// The first part that does not start; nothing is left running.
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
        // On the peers' runtime: a flood of clients causes no election.
        let handle =
            runtime.handle().spawn(Node::start_here(options)).await.context("cannot start the node")??;
        init::note_ports(config);
        let keeping = addresses::keep(config.data.clone(), Arc::clone(&peers));
        runtime.handle().spawn(handle.guard("addresses", keeping));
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
            limits: config.service.clone(),
            tls: ServerTls {
                trust: Arc::clone(&trust),
                credentials: Arc::clone(&client),
                anonymous: config.accept.anonymous_connections_max > 0,
                accept: config.accept.clone(),
            },
            peer: Some(ObservedPort { closed: server.closed().clone(), credentials: Arc::clone(&peer) }),
            introductions: transport.introductions(),
            start_check,
            log_lines_dropped: Arc::new(super::logging::lines_dropped),
            commit: env!("MUNIMENT_BUILD_COMMIT"),
            public_address: config.client.listen,
            internal_address: config.internal,
        })
        .await?;
        let beginning =
            tokio::spawn(handle.guard("ledger bootstrap", begin(config.data.clone(), handle.clone())));
        let introducing = transport.introductions().run(Arc::clone(&peer));
        runtime.handle().spawn(handle.guard("certificate probe", introducing));
        let credentials = [client, peer];
        let watch = FileWatch::start(&trust, &credentials, &handle);
        Ok(Self { handle, public, peer: server, runtime, trust, credentials, beginning, _watch: watch })
    }

    /// Waits until a leader has confirmed what the node's log holds.
    ///
    /// # Errors
    /// If the node ends, or no majority is there in time.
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

impl Served for Running {
    fn state(&self) -> NodeState {
        self.handle.status().state
    }

    async fn reload(&self) {
        reload(&self.credentials, &self.trust).await;
    }

    fn turn_away(&self) {
        self.handle.leave();
        self.public.drain();
    }

    /// Hands leadership over, then ends the parts from the outside in. Leaving the ledger is never a side effect.
    async fn stop(self) {
        self.beginning.abort();
        hand_over(&self.handle).await;
        self.public.stop().await;
        self.peer.shutdown(PEER_DRAIN).await;
        sync(&self.handle).await;
        self.handle.shutdown().await;
        let runtime = self.runtime;
        // It blocks, which an async task must not.
        if let Err(error) = tokio::task::spawn_blocking(move || runtime.shutdown(PEER_DRAIN)).await {
            tracing::error!(%error, "cannot stop the peer threads");
        }
        tracing::info!("stopped");
    }
}

/// Begins the ledger when an operator has said so by `init --first`, and all founders are there. Ends when it has begun, by whomever.
async fn begin(data: PathBuf, handle: Handle<SystemEnvironment>) {
    let mut has_tried = false;
    while handle.status().last_log_index.is_none() {
        if !has_tried && init::is_first(&data) {
            has_tried = true;
            tracing::info!("the ledger will be bootstrapped once all members are reachable");
            match handle.initialize().await {
                Ok(()) => tracing::info!("bootstrapping the ledger"),
                // It takes part like the others, as far as it may.
                Err(error) => tracing::warn!(%error, "this node does not bootstrap the ledger"),
            }
        }
        tokio::time::sleep(LOOK_AGAIN).await;
    }
    if init::is_first(&data)
        && let Err(error) = init::begun(&data)
    {
        tracing::error!(%error, "cannot record that the ledger is bootstrapped");
    }
}

/// All that was applied lies behind a sync point when the node has stopped in order: fsck checks as far as that, and the next
/// start has nothing to write again. Without it nothing is lost, since the log has it all.
async fn sync(handle: &Handle<SystemEnvironment>) {
    match tokio::time::timeout(SYNC, handle.trigger_sync_point()).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => {
            tracing::warn!(%error, "no recovery point at shutdown; the next start replays the log")
        }
        Err(_) => tracing::warn!("no recovery point within {SYNC:?}; the next start replays the log"),
    }
}

/// Another member leads before this one goes: writes pause for a message, not for an election.
async fn hand_over(handle: &Handle<SystemEnvironment>) {
    let me = handle.node_id();
    let leads = || handle.status().leader == Some(me);
    let Some(other) = leads().then(|| handle.peers().first().copied()).flatten() else { return };
    if handle.transfer_leader(other).await.is_err() {
        return;
    }
    let handed = async {
        while leads() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    if tokio::time::timeout(HAND_OVER, handed).await.is_err() {
        tracing::warn!("no other member took over leadership; an election follows");
    }
}
