//! The server of port 7444, which authenticates peers' messages and passes them to the node.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt as _};
use muniment_core::roster::Standing;
use muniment_core::{LedgerId, NodeId};
use muniment_proto::peer::v1 as pb;
use muniment_proto::peer::v1::peer_service_server::{PeerService as Rpc, PeerServiceServer};
use muniment_raft::{Lane, PeerService};
use parking_lot::Mutex;
use thiserror::Error;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tonic::transport::Server;
use tonic::{Request, Response, Status, Streaming};

use crate::lanes::{LaneLimits, Lanes};
use crate::peers::{Advertised, Peers};
use crate::refused::Refused;
use crate::supervisor::Supervisor;
use crate::tls::{
    AcceptOptions, ClosedCounts, ConnectionInfo, Credentials, Cutter, Identity, Port, Role, ServerPolicy,
    Trust, accept, server_config,
};
use crate::{FRAME_BYTES_MAX, MESSAGE_BYTES_MAX};

/// The most bytes in flight on one stream.
const STREAM_WINDOW: u32 = 8 * 1024 * 1024;
/// The most bytes in flight on one connection.
const CONNECTION_WINDOW: u32 = 16 * 1024 * 1024;
/// The most concurrent calls and streams on one connection.
const CONNECTION_STREAMS_MAX: u32 = 1024;
const HEADER_BYTES_MAX: u32 = 16 * 1024;
/// The most unaccepted streams that a peer may reset. More end the connection (CVE-2023-44487, rapid reset).
const RESETS_PENDING_MAX: usize = 64;
/// The most streams that a peer may make this side reset over a connection's life. More end it
/// (CVE-2025-8671). tonic has no limit by default.
const STREAM_ERRORS_MAX: usize = 64;
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(2);
/// How long a ping may go unanswered. It is long because the reply queues behind the peer's entries, and it
/// is the dialling peer that must detect a failure quickly.
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(60);
/// The time limit of a call, whatever deadline its caller sets.
const CALL_MAX: Duration = Duration::from_secs(60);
/// How long a stream may be open without its first message, which can be 1 MiB if this member is catching up.
const FIRST_MESSAGE_TIMEOUT: Duration = CALL_MAX;

/// The options of the server.
pub struct PeerServerOptions {
    /// This node's ledger.
    pub ledger_id: LedgerId,
    /// This node.
    pub me: NodeId,
    /// All nodes.
    pub peers: Arc<Peers>,
    /// The trusted CAs and revocation lists.
    pub trust: Arc<Trust>,
    /// This node's certificate and key.
    pub credentials: Arc<Credentials>,
    /// Where to listen; port 0 takes a free one.
    pub listen: SocketAddr,
    /// The receiver of messages: `muniment_raft::Handle::service`.
    pub service: Arc<dyn PeerService>,
    /// The node, which supervises the server's tasks.
    pub supervisor: Arc<dyn Supervisor>,
    /// The runtime to run on: [`crate::PeerRuntime::handle`].
    pub runtime: Handle,
    /// Bounds of its accept loop.
    pub accept: AcceptOptions,
    /// Bounds of its queues.
    pub lanes: LaneLimits,
}

/// Why the server could not start.
#[derive(Debug, Error)]
pub enum PeerServerError {
    /// The port cannot be bound.
    #[error("cannot listen on {address}: {error}")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// The operating system's error.
        error: io::Error,
    },
    /// rustls rejects the configuration.
    #[error("TLS configuration: {0}")]
    Tls(#[from] rustls::Error),
    /// The runtime has ended.
    #[error("the peer runtime has stopped")]
    NoRuntime,
}

/// The running server. Dropping it stops it without a deadline; [`PeerServer::shutdown`] has one.
pub struct PeerServer {
    address: SocketAddr,
    stop: watch::Sender<bool>,
    cutters: Arc<Mutex<Vec<Cutter>>>,
    port: Option<Port>,
    closed: ClosedCounts,
    task: JoinHandle<()>,
}

impl PeerServer {
    /// Listens, and serves from then on.
    ///
    /// # Errors
    /// [`PeerServerError`].
    pub async fn start(options: PeerServerOptions) -> Result<Self, PeerServerError> {
        let runtime = options.runtime.clone();
        // Sockets belong to the runtime on which they are made.
        let started = runtime.spawn(Self::listen(options)).await;
        started.map_err(|_| PeerServerError::NoRuntime)?
    }

    async fn listen(options: PeerServerOptions) -> Result<Self, PeerServerError> {
        let PeerServerOptions { ledger_id, me, peers, trust, credentials, listen, service, .. } = options;
        let config = server_config(&trust, &credentials, ServerPolicy::peers())?;

        let fault = |error| PeerServerError::Listen { address: listen, error };
        let listener = TcpListener::bind(listen).await.map_err(fault)?;
        let address = listener.local_addr().map_err(fault)?;

        let (stop, stopped) = watch::channel(false);
        let cutters = Arc::new(Mutex::new(Vec::new()));

        let mut incoming =
            accept(listener, config, Arc::clone(&trust), None, options.accept, &*options.supervisor);
        let port = incoming.port();
        let closed = incoming.closed();

        let listed = Arc::clone(&cutters);
        let incoming = incoming.inspect(move |connection| {
            if let Ok(connection) = connection {
                let mut listed = listed.lock();
                listed.retain(Cutter::is_open);
                listed.extend(connection.cutter());
            }
        });

        let lanes = Lanes::new(&options.lanes);
        let handler = Handler { ledger_id, me, peers, trust, service, lanes, stopped: stopped.clone() };
        let server = Server::builder()
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .max_concurrent_streams(CONNECTION_STREAMS_MAX)
            .http2_max_header_list_size(HEADER_BYTES_MAX)
            .http2_max_pending_accept_reset_streams(Some(RESETS_PENDING_MAX))
            .http2_max_local_error_reset_streams(Some(STREAM_ERRORS_MAX))
            .http2_keepalive_interval(Some(KEEP_ALIVE_INTERVAL))
            .http2_keepalive_timeout(Some(KEEP_ALIVE_TIMEOUT))
            .timeout(CALL_MAX)
            .add_service(
                PeerServiceServer::new(handler)
                    .max_decoding_message_size(FRAME_BYTES_MAX)
                    .max_encoding_message_size(FRAME_BYTES_MAX),
            );

        let serving = async move {
            let served = server.serve_with_incoming_shutdown(incoming, end(stopped)).await;
            if let Err(error) = served {
                tracing::error!(%error, "the peer server stopped");
            }
        };
        let task = options.supervisor.spawn("the peer port", Box::pin(serving));
        Ok(Self { address, stop, cutters, port, closed, task })
    }

    /// The address that the server listens on.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// The numbers of connections that the server closed, by reason.
    #[must_use]
    pub const fn closed(&self) -> &ClosedCounts {
        &self.closed
    }

    /// Stops accepting, ends streams, lets calls finish until `deadline`, and then cuts the remaining
    /// connections. The port is free when this returns.
    pub async fn shutdown(self, deadline: Duration) {
        self.stop.send_replace(true);
        let Self { mut task, cutters, port, .. } = self;
        if let Some(port) = port {
            port.close().await;
        }

        if timeout(deadline, &mut task).await.is_err() {
            let open = std::mem::take(&mut *cutters.lock());
            let cut = open.iter().filter(|connection| connection.cut()).count();
            tracing::warn!(connections = cut, "cancelling peer calls that did not finish in time");
            task.abort();
            // The result only says that the task was aborted.
            drop(task.await);
        }
    }
}

async fn end(mut stopped: watch::Receiver<bool>) {
    // An error means that the server's owner was dropped, which also stops it.
    stopped.wait_for(|stopped| *stopped).await.map(drop).unwrap_or_default();
}

/// Authenticates each call and passes it to the node.
struct Handler {
    ledger_id: LedgerId,
    me: NodeId,
    peers: Arc<Peers>,
    trust: Arc<Trust>,
    service: Arc<dyn PeerService>,
    lanes: Lanes,
    stopped: watch::Receiver<bool>,
}

impl Handler {
    /// Returns the sending node, after checking that the message is for this ledger and this node, and that
    /// its sender matches the certificate.
    fn sender(&self, bearer: Option<&Identity>, route: Option<&pb::Route>) -> Result<NodeId, Refused> {
        let bearer = bearer.ok_or(Refused::Unauthenticated)?;
        let id = bearer.spiffe_id();
        if bearer.role != Role::Node {
            return Err(Refused::NotNode { id });
        }

        let route = route.ok_or(Refused::NoRoute)?;
        if route.ledger_id[..] != self.ledger_id.0 {
            return Err(Refused::OtherLedger(self.ledger_id));
        }

        let (from, to) = (NodeId(route.from_node_id), NodeId(route.to_node_id));
        if to != self.me {
            return Err(Refused::OtherAddressee { me: self.me, to });
        }

        let peer = self.peers.get(from).filter(|peer| peer.bureau == bearer.bureau && peer.id == id);
        // A replaced CA can still issue a certificate in the name of its bureau's new node.
        if peer.is_none_or(|peer| bearer.is_former && peer.standing != Standing::Removed) {
            return Err(Refused::OtherSender { id, from });
        }

        let (peer, client) = (route.from_peer_address.clone(), route.from_client_address.clone());
        self.peers.advertise(from, Advertised { peer, client });
        self.peers.set_heartbeat_ms(from, route.from_heartbeat_ms);
        Ok(from)
    }

    fn refuse<T>(&self, request: &Request<T>, refused: Refused) -> Status {
        let remote = request.extensions().get::<ConnectionInfo>().map(|info| info.remote_address);
        // A caller that gives up before its first message is not an error. That is common on a slow link.
        if matches!(refused, Refused::EmptyStream) {
            tracing::debug!(?remote, %refused, "a peer's call ended");
        } else {
            tracing::warn!(?remote, %refused, "refused a peer's call");
        }
        refused.into()
    }
}

fn bearer<T>(request: &Request<T>) -> Option<Arc<Identity>> {
    request.extensions().get::<ConnectionInfo>()?.identity.clone()
}

const fn within_limit(payload: &Bytes) -> Result<(), Refused> {
    if payload.len() > MESSAGE_BYTES_MAX { Err(Refused::TooLarge(payload.len())) } else { Ok(()) }
}

#[tonic::async_trait]
impl Rpc for Handler {
    async fn call(&self, request: Request<pb::CallRequest>) -> Result<Response<pb::CallResponse>, Status> {
        let message = request.get_ref();
        let admitted = self.sender(bearer(&request).as_deref(), message.route.as_ref()).and_then(|from| {
            within_limit(&message.payload)?;
            let lane = match message.lane() {
                pb::Lane::Urgent => Lane::Urgent,
                pb::Lane::Bulk => Lane::Bulk,
                pb::Lane::Unspecified => return Err(Refused::NoLane),
            };
            Ok((from, self.lanes.enter(lane, message.payload.len())?))
        });
        let (from, _permit) = admitted.map_err(|refused| self.refuse(&request, refused))?;

        let response = self.service.respond(from, request.into_inner().payload).await;
        let answered = response.is_some();
        Ok(Response::new(pb::CallResponse { answered, payload: response.unwrap_or_default() }))
    }

    type AppendStream = BoxStream<'static, Result<pb::AppendResponse, Status>>;

    async fn append(
        &self,
        mut request: Request<Streaming<pb::AppendRequest>>,
    ) -> Result<Response<Self::AppendStream>, Status> {
        let bearer = bearer(&request);
        let first = timeout(FIRST_MESSAGE_TIMEOUT, request.get_mut().message()).await.unwrap_or(Ok(None))?;

        let admitted = first.ok_or(Refused::EmptyStream).and_then(|first| {
            let from = self.sender(bearer.as_deref(), first.route.as_ref())?;
            within_limit(&first.payload)?;
            if *self.stopped.borrow() {
                return Err(Refused::Stopping);
            }
            Ok((from, first.payload, self.lanes.open_stream()?))
        });
        let (from, first, permit) = admitted.map_err(|refused| self.refuse(&request, refused))?;

        let fault = Fault::default();
        let rest = later_requests(request.into_inner(), fault.clone());
        let requests = futures::stream::iter([first]).chain(rest).take_until(end(self.stopped.clone()));

        let responses = self.service.respond_stream(from, requests.boxed());
        let responses = responses.map(|payload| Ok(pb::AppendResponse { payload }));
        let end = futures::stream::once(async move {
            drop(permit);
            fault.take().map(Err)
        });
        Ok(Response::new(responses.chain(end.filter_map(std::future::ready)).boxed()))
    }

    async fn get_newer_lists(
        &self,
        request: Request<pb::GetNewerListsRequest>,
    ) -> Result<Response<pb::GetNewerListsResponse>, Status> {
        let message = request.get_ref();
        let from = self.sender(bearer(&request).as_deref(), message.route.as_ref());
        let from = from.map_err(|refused| self.refuse(&request, refused))?;

        let is_removed = self.peers.get(from).is_none_or(|peer| peer.standing == Standing::Removed);
        let lists = if is_removed { Vec::new() } else { self.trust.newer_lists(&message.versions) };
        Ok(Response::new(pb::GetNewerListsResponse { lists }))
    }
}

/// Why a stream's requests ended early. It is sent after the last response.
#[derive(Clone, Default)]
struct Fault(Arc<Mutex<Option<Status>>>);

impl Fault {
    fn set(&self, status: Status) {
        *self.0.lock() = Some(status);
    }

    fn take(&self) -> Option<Status> {
        self.0.lock().take()
    }
}

/// Yields the requests after the first, up to the first invalid one.
fn later_requests(
    messages: Streaming<pb::AppendRequest>,
    fault: Fault,
) -> impl Stream<Item = Bytes> + Send + 'static {
    futures::stream::unfold((messages, fault), |(mut messages, fault)| async {
        let message = match messages.message().await {
            Ok(message) => message?,
            Err(status) => {
                fault.set(status);
                return None;
            }
        };

        let checked =
            if message.route.is_some() { Err(Refused::SecondRoute) } else { within_limit(&message.payload) };
        match checked {
            Ok(()) => Some((message.payload, (messages, fault))),
            Err(refused) => {
                fault.set(refused.into());
                None
            }
        }
    })
}
