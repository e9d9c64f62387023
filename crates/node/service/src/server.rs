//! Starts and stops a server's two ports and its tasks, in the right order.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::middleware;
use muniment_core::NodeId;
use muniment_peer::tls::{
    AcceptOptions, ConnectionInfo, Incoming, LedgerTrust, ServerPolicy, SpiffeId, accept, server_config,
};
use muniment_proto::admin::v1::cluster_service_server::ClusterServiceServer;
use muniment_proto::peer::v1::feed_service_server::FeedServiceServer;
use muniment_proto::v1::ledger_service_server::LedgerServiceServer;
use thiserror::Error;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tonic::service::Routes;
use tonic::transport::server::TcpIncoming;
use tonic_health::ServingStatus;
use tonic_health::pb::health_server::{Health, HealthServer};
use tonic_health::server::HealthReporter;

use crate::caller::Caller;
use crate::cluster_service::ClusterApi;
use crate::connection_age;
use crate::feed_service::FeedApi;
use crate::forward;
use crate::internal::{self, Internal};
use crate::ledger_access::LedgerAccess;
use crate::ledger_service::LedgerApi;
use crate::metrics::Metrics;
use crate::node::Node;
use crate::options::{ObservedPort, ServerOptions, ServiceLimits};
use crate::read::secondary_index::SecondaryIndex;
use crate::readiness::{all_pass, readiness};
use crate::request_validator::{self, MESSAGE_BYTES_MAX, RequestValidator};
use crate::restart_check::RestartCheck;
use crate::service::{Service, ServiceParts};
use crate::status_cache::{StatusCache, StatusSample, follow_checkpoints};
use crate::write_log::WriteLog;

const HEADER_LIST_BYTES_MAX: u32 = 16 * 1024;
/// The largest request for health or reflection, which has only a name.
const STANDARD_REQUEST_BYTES_MAX: usize = 4 * 1024;
/// The most calls that a client may reset before they are accepted. More close its connection
/// (CVE-2023-44487, rapid reset).
const RESETS_PENDING_MAX: usize = 64;
/// The most streams per connection that the server resets because the client violated HTTP/2. More close the
/// connection (CVE-2025-8671). By default tonic has no limit.
const STREAM_ERRORS_MAX: usize = 64;
/// The services whose health is reported. The empty name is the process as a whole.
const SERVICES: [&str; 3] = ["", "muniment.v1.LedgerService", "muniment.admin.v1.ClusterService"];

/// Why a server did not start.
#[derive(Debug, Error)]
pub enum StartError {
    /// The port is in use, or this process may not bind it.
    #[error("cannot listen on {address}: {error}")]
    Listen {
        /// The configured address.
        address: SocketAddr,
        /// The operating system's error.
        error: std::io::Error,
    },
    /// The TLS configuration is invalid.
    #[error("cannot configure TLS: {0}")]
    Tls(#[from] rustls::Error),
    /// The node is not in the founding file.
    #[error("node {0} is not in the founding file, which belongs to another ledger")]
    NotAFounder(NodeId),
    /// The descriptors for reflection cannot be read.
    #[error("cannot read the service descriptors: {0}")]
    Reflection(#[from] tonic_reflection::server::Error),
}

/// The public interface of a node.
#[derive(Debug)]
pub struct Server;

/// A server that runs until [`RunningServer::stop`]. Dropping it without stopping leaves it running.
pub struct RunningServer {
    /// Where services and operators reach it.
    pub public_address: SocketAddr,
    /// Where probes and metrics are served.
    pub internal_address: SocketAddr,
    draining: watch::Sender<bool>,
    stopping: watch::Sender<bool>,
    drain: Duration,
    public: JoinHandle<()>,
    internal: JoinHandle<()>,
    tasks: Vec<JoinHandle<()>>,
    index: SecondaryIndex,
    write_log: WriteLog,
}

impl Server {
    /// Listens on both ports and serves. Needs a tokio runtime; its tasks run there.
    ///
    /// # Errors
    /// [`StartError`]: nothing is left running.
    pub async fn start(options: ServerOptions) -> Result<RunningServer, StartError> {
        let ServerOptions { node, lookup_dir, limits, tls, peer, .. } = options;
        let ServerOptions { introductions, start_check, public_address, internal_address, .. } = options;
        let access = LedgerAccess::new(node.clone()).ok_or(StartError::NotAFounder(node.node_id()))?;
        let (policy, replicas) = client_policy(&node, tls.anonymous, &access);
        let ledger = policy.ledger.clone();
        let config = server_config(&tls.trust, &tls.credentials, policy)?;

        let (public_listener, public_address) = listen(public_address).await?;
        let (internal_listener, internal_address) = listen(internal_address).await?;

        let [(stopping, stopping_seen), (draining, draining_seen)] = [false; 2].map(watch::channel);
        let (sealed, sealed_seen) = watch::channel(None);
        let status_cache = StatusCache::of(&node);
        let metrics = Metrics::new(node.member().is_ok());
        let founding = node.roster().founding().clone();

        let index =
            SecondaryIndex::start(lookup_dir, limits.index_block_leaves, founding.ledger_id(), node.clone());
        let parts = ServiceParts {
            access,
            index: index.clone(),
            keep_expired: options.keep_expired,
            metrics,
            status_cache: status_cache.clone(),
            restart: RestartCheck::new(&tls, peer.as_ref(), introductions, start_check),
            commit: options.commit,
            cosigned_view: sealed_seen,
            stopping: stopping_seen.clone(),
        };
        let service = Service::new(node.clone(), founding, limits.clone(), parts);

        let (reporter, health) = tonic_health::server::health_reporter();
        let validator = RequestValidator::of::<ConnectionInfo>(&service, replicas);
        let routes = public_routes(&service, health.clone(), validator)?;

        let age_max = connection_age::max_age(limits.connection_age).saturating_add(limits.connection_grace);
        let accepting = AcceptOptions { age_max: Some(age_max), ..tls.accept };
        let incoming = accept(public_listener, config, tls.trust, ledger, accepting, &node);
        let closed = incoming.closed();
        let serving = serve_public(incoming, routes, limits.clone(), stopping_seen.clone());
        let public = spawn(&node, "the client port", serving);

        let internal_state = Internal {
            service: Arc::clone(&service),
            draining: draining_seen.clone(),
            public: ObservedPort { closed, credentials: Arc::clone(&tls.credentials) },
            peer,
            log_lines_dropped: options.log_lines_dropped,
        };
        let plain = Routes::from(internal::routes(internal_state)).add_service(health);
        let serving = serve_internal(internal_listener, plain, limits.clone(), stopping_seen.clone());
        let internal = spawn(&node, "the internal port", serving);

        let (ready, ready_seen) = watch::channel(false);
        let watched_index = index.clone();
        let drain = limits.drain;
        let watched_node = node.clone();
        let on_sample = move |sample: &StatusSample| {
            let is_draining = *draining_seen.borrow();
            ready.send_replace(all_pass(&readiness(sample, &limits, &tls.credentials, is_draining)));
            watched_index.check_stuck(&watched_node, limits.index_stuck);
        };

        let mut tasks = vec![
            spawn(&node, "following seals", follow_checkpoints(node.clone(), sealed, stopping_seen.clone())),
            spawn(&node, "watching the status", status_cache.run(node.clone(), stopping_seen, on_sample)),
            spawn(&node, "reporting health", report_health(reporter, ready_seen)),
            spawn(&node, "logging writes", service.write_log.clone().run()),
            spawn(&node, "deleting reports", crate::deletion::follow(Arc::clone(&service))),
        ];
        if node.member().is_ok() {
            tasks.push(spawn(&node, "following bound keys", crate::bindings::follow(Arc::clone(&service))));
        }

        Ok(RunningServer {
            public_address,
            internal_address,
            draining,
            stopping,
            drain,
            public,
            internal,
            tasks,
            index,
            write_log: service.write_log.clone(),
        })
    }
}

async fn serve_internal(
    listener: TcpListener,
    routes: Routes,
    limits: ServiceLimits,
    stopping: watch::Receiver<bool>,
) {
    let incoming = TcpIncoming::from(listener).with_nodelay(Some(true));
    let server = transport(&limits).add_routes(routes);
    log_failure("internal", server.serve_with_incoming_shutdown(incoming, stop_requested(stopping))).await;
}

impl RunningServer {
    /// Announces that this node is about to stop. It reports not ready and NOT_SERVING, but still serves.
    pub fn drain(&self) {
        self.draining.send_replace(true);
    }

    /// For tests: runs a function within each read of the secondary index's database.
    #[doc(hidden)]
    pub fn on_index_read(&self, hook: impl Fn() + Send + Sync + 'static) {
        self.index.set_read_hook(Box::new(hook));
    }

    /// For tests: the runs of leaves that searches have taken from the term index.
    #[doc(hidden)]
    #[must_use]
    pub fn index_runs_decoded(&self) -> u64 {
        self.index.runs_decoded()
    }

    /// Stops accepting calls and ends streams with HALTED, which sends clients to another member. Waits up to
    /// [`ServiceLimits::drain`] for running calls, then closes both ports. The node keeps running.
    pub async fn stop(self) {
        self.draining.send_replace(true);
        self.stopping.send_replace(true);

        for mut port in [self.public, self.internal] {
            if tokio::time::timeout(self.drain, &mut port).await.is_err() {
                tracing::warn!("cancelling calls that did not finish before shutdown");
                port.abort();
            }
        }

        for task in self.tasks {
            task.abort();
        }
        self.write_log.flush();

        let index = self.index;
        // This blocks while the index finishes writing a block.
        if let Err(error) = tokio::task::spawn_blocking(move || index.stop()).await {
            tracing::error!(%error, "cannot stop the secondary index");
        }
    }
}

/// Starts a task that runs as long as the server. A panic in it fails the node and names the task.
fn spawn(node: &Node, name: &'static str, task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    tokio::spawn(node.guard(name, task))
}

async fn serve_public(
    incoming: Incoming,
    routes: Routes,
    limits: ServiceLimits,
    stopping: watch::Receiver<bool>,
) {
    let serve = |age, connections| {
        let server = transport(&limits).max_connection_age(age).add_routes(routes.clone());
        log_failure(
            "public",
            server.serve_with_incoming_shutdown(connections, stop_requested(stopping.clone())),
        )
    };
    connection_age::distribute(incoming, limits.connection_age, serve).await;
}

/// The public port's TLS policy, and the identity that a member's replicas have there. A member also accepts
/// its backups' certificate and its own, which can only fetch the feed.
fn client_policy(node: &Node, anonymous: bool, access: &Arc<LedgerAccess>) -> (ServerPolicy, Option<Caller>) {
    let ledger = Some(LedgerTrust::new(Arc::<LedgerAccess>::clone(access)));
    let policy = ServerPolicy { ledger, ..ServerPolicy::clients(anonymous) };
    let roster = node.roster();
    let Some(own) = roster.node(node.node_id()).filter(|_| node.member().is_ok()) else {
        return (policy, None);
    };

    let domain = &own.contact.trust_domain;
    let (member, replica) = (SpiffeId::node(domain, &own.code), SpiffeId::replica(domain, &own.code));
    let caller = Caller {
        bureau: own.number,
        role: replica.role,
        name: replica.name.clone(),
        acts_for: None,
        key: None,
        forwarded: None,
    };

    (
        ServerPolicy { names: vec![member, replica, SpiffeId::backup(domain, &own.code)], ..policy },
        Some(caller),
    )
}

/// The public port's services, behind request validation.
fn public_routes(
    service: &Arc<Service>,
    health: HealthServer<impl Health>,
    validator: Arc<RequestValidator>,
) -> Result<Routes, StartError> {
    let ledger = LedgerServiceServer::new(LedgerApi(Arc::clone(service)));
    let cluster = ClusterServiceServer::new(ClusterApi(Arc::clone(service)));

    let mut routes = Routes::builder();
    routes
        .add_service(ledger.max_decoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(cluster.max_decoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(FeedServiceServer::new(FeedApi(Arc::clone(service))))
        .add_service(health.max_decoding_message_size(STANDARD_REQUEST_BYTES_MAX))
        .add_service(reflection().build_v1()?.max_decoding_message_size(STANDARD_REQUEST_BYTES_MAX))
        .add_service(reflection().build_v1alpha()?.max_decoding_message_size(STANDARD_REQUEST_BYTES_MAX));

    let mut router = routes.routes().prepare().into_axum_router();
    if let Node::Replica(_, link) = &service.node {
        router = router.layer(middleware::from_fn_with_state(link.clone(), forward::middleware));
    }
    Ok(Routes::from(router.layer(middleware::from_fn_with_state(validator, request_validator::middleware))))
}

fn transport(limits: &ServiceLimits) -> tonic::transport::Server {
    tonic::transport::Server::builder()
        .accept_http1(true)
        .max_concurrent_streams(limits.streams_per_connection)
        .http2_max_header_list_size(HEADER_LIST_BYTES_MAX)
        .http2_max_pending_accept_reset_streams(Some(RESETS_PENDING_MAX))
        .http2_max_local_error_reset_streams(Some(STREAM_ERRORS_MAX))
        .http2_keepalive_interval(Some(limits.keepalive))
        .http2_keepalive_timeout(Some(limits.keepalive_timeout))
        // The accept loop enforces the grace period. Given one, tonic sends no GOAWAY and cuts off calls.
        .max_connection_age(limits.connection_age)
        .timeout(limits.call)
}

/// Reflection over what this port serves, and over the messages that errors and health need.
fn reflection() -> tonic_reflection::server::Builder<'static> {
    tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(muniment_proto::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET)
        .with_service_name("muniment.v1.LedgerService")
        .with_service_name("muniment.admin.v1.ClusterService")
        .with_service_name("grpc.health.v1.Health")
}

async fn listen(address: SocketAddr) -> Result<(TcpListener, SocketAddr), StartError> {
    let refused = |error| StartError::Listen { address, error };
    let listener = TcpListener::bind(address).await.map_err(refused)?;
    let address = listener.local_addr().map_err(refused)?;
    Ok((listener, address))
}

async fn stop_requested(mut stopping: watch::Receiver<bool>) {
    // A dropped sender means that the server is gone.
    drop(stopping.wait_for(|stopping| *stopping).await);
}

async fn log_failure(port: &str, serving: impl Future<Output = Result<(), tonic::transport::Error>>) {
    if let Err(error) = serving.await {
        tracing::error!(port, %error, "serve");
    }
}

/// Reports readiness as health, whenever it changes.
async fn report_health(reporter: HealthReporter, mut ready: watch::Receiver<bool>) {
    loop {
        let status =
            if *ready.borrow_and_update() { ServingStatus::Serving } else { ServingStatus::NotServing };
        for service in SERVICES {
            reporter.set_service_status(service, status).await;
        }
        if ready.changed().await.is_err() {
            return;
        }
    }
}
