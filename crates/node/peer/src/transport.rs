//! The transport to a node's peers: `muniment_raft::Transport` over gRPC.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt as _, StreamExt as _};
use muniment_core::roster::{Roster, Standing};
use muniment_core::{LedgerId, NodeId};
use muniment_proto::peer::v1 as pb;
use muniment_proto::peer::v1::peer_service_client::PeerServiceClient;
use muniment_raft::{Lane, Transport, Unreachable};
use parking_lot::Mutex;
use rustls_pki_types::ServerName;
use thiserror::Error;
use tokio::runtime::Handle;
use tokio::time::timeout;
use tonic::Streaming;
use tonic::transport::{Channel, Endpoint};
use webpki::ExpirationPolicy;

use crate::closable_requests::ClosableRequests;
use crate::dial::Dialler;
use crate::peer_probe::PeerProbe;
use crate::peers::{Advertised, Peer, Peers};
use crate::tls::{Credentials, SpiffeId, Trust, client_config, client_config_by};
use crate::{FRAME_BYTES_MAX, MESSAGE_BYTES_MAX};

/// The most bytes in flight on one bulk stream. It allows 80 MB/s on a link with a round trip of 100 ms.
const BULK_STREAM_WINDOW: u32 = 8 * 1024 * 1024;
/// The most bytes in flight on a bulk connection.
const BULK_CONNECTION_WINDOW: u32 = 16 * 1024 * 1024;
/// The most bytes in flight on an urgent connection.
const URGENT_WINDOW: u32 = 1024 * 1024;

type Client = PeerServiceClient<Channel>;

/// The options of a transport.
#[derive(Clone, Debug)]
pub struct TransportOptions {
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
    /// The runtime that connections run on: [`crate::PeerRuntime::handle`].
    pub runtime: Handle,
    /// The timeouts and intervals.
    pub timings: TransportTimings,
}

/// The timeouts and intervals of a transport, with their defaults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransportTimings {
    /// The timeout of connecting, including the TLS handshake: 2 s.
    pub dial: Duration,
    /// Deadline of an urgent call: 2 s. Raft's own are shorter.
    pub urgent_call: Duration,
    /// Deadline of a bulk call: 15 s, longer than a submission is retried.
    pub bulk_call: Duration,
    /// The timeout for opening a stream, and for the response to each of its requests: 60 s, in which a 20
    /// kB/s link transfers 1 MiB of entries.
    pub stream_response: Duration,
    /// The interval between HTTP/2 pings on each connection, busy or idle: 2 s.
    pub keep_alive: Duration,
    /// How long a ping may go unanswered before an urgent connection is closed: 2 s.
    pub keep_alive_timeout: Duration,
    /// The same for a bulk connection, where a ping queues behind the data in flight: 10 s.
    pub bulk_keep_alive_timeout: Duration,
}

impl Default for TransportTimings {
    fn default() -> Self {
        let seconds = Duration::from_secs;
        Self {
            dial: seconds(2),
            urgent_call: seconds(2),
            bulk_call: seconds(15),
            stream_response: seconds(60),
            keep_alive: seconds(2),
            keep_alive_timeout: seconds(2),
            bulk_keep_alive_timeout: seconds(10),
        }
    }
}

/// Why a transport cannot be created.
#[derive(Debug, Error)]
pub enum TransportError {
    /// An address is invalid.
    #[error("node {node}: {address:?} is not host:port")]
    Address {
        /// The node with that address.
        node: NodeId,
        /// The address.
        address: String,
    },
    /// rustls rejects the configuration.
    #[error("TLS configuration: {0}")]
    Tls(#[from] rustls::Error),
}

/// Keeps two connections to each peer, so that urgent calls, such as those for clocks and signatures, never
/// wait behind entries. Each is dialled when it is first needed, and again when it is lost.
#[derive(Debug)]
pub struct GrpcTransport {
    options: TransportOptions,
    links: Mutex<BTreeMap<NodeId, Link>>,
}

#[derive(Debug)]
struct Link {
    /// The address that the connections dial.
    address: String,
    urgent: Client,
    bulk: Client,
}

impl GrpcTransport {
    /// Checks the peers' addresses. No connection is opened yet.
    ///
    /// # Errors
    /// [`TransportError`] names the node whose address is invalid.
    pub fn new(options: TransportOptions) -> Result<Arc<Self>, TransportError> {
        PeerProbe::of(&options)?;
        Ok(Arc::new(Self { options, links: Mutex::default() }))
    }

    /// Returns a probe that tests new connections to the same peers.
    #[must_use]
    pub fn peer_probe(&self) -> PeerProbe {
        PeerProbe::new(self.options.clone())
    }

    /// The other member that follows `last` in the order of node IDs, cyclically. It starts after this node,
    /// so that the members do not all ask the same one.
    pub(crate) fn member_after(&self, last: Option<NodeId>) -> Option<NodeId> {
        let me = self.options.me;
        let last = last.unwrap_or(me);

        let all = self.options.peers.all().into_iter();
        let others = all.filter(|(id, peer)| *id != me && peer.standing == Standing::Member);
        others.map(|(id, _)| id).min_by_key(|id| (*id <= last, *id))
    }

    /// Asks a peer for the revocation lists that are newer than `versions`, even if its own has expired here.
    pub(crate) async fn newer_lists(
        &self,
        to: NodeId,
        versions: Vec<pb::ListVersion>,
    ) -> Result<Vec<pb::SignedList>, String> {
        let TransportOptions { peers, trust, credentials, timings, .. } = &self.options;
        let request = pb::GetNewerListsRequest { route: Some(self.route_to(to)), versions };
        let ask = |mut client: Client, request| async move {
            // The response can be as large as a stream's messages.
            let limit = timings.stream_response;
            let response =
                timeout(limit, client.get_newer_lists(request)).await.map_err(|_| timed_out(limit))?;
            Ok(response.map_err(|status| description(&status))?.into_inner().lists)
        };

        let usual = self.client(to, Lane::Bulk).map_err(|unreachable| unreachable.reason)?;
        let lists = ask(usual, request.clone()).await;
        let refused = peers.get(to).filter(|peer| lists.is_err() && trust.has_expired_list(peer.bureau));
        let Some(peer) = refused else { return lists };

        let dialler = list_dialler((to, &peer.id, &peer.address), trust, credentials, timings);
        let channel = channel(dialler.map_err(|error| error.to_string())?, timings, Lane::Bulk);
        ask(PeerServiceClient::new(channel), request).await
    }

    fn client(&self, to: NodeId, lane: Lane) -> Result<Client, Unreachable> {
        let unreachable = |reason: String| Unreachable { to, reason };
        let peer = self.options.peers.get(to).filter(|_| to != self.options.me);
        let peer = peer.ok_or_else(|| unreachable("it is not a node of this ledger".to_owned()))?;

        let mut links = self.links.lock();
        if links.get(&to).is_none_or(|link| link.address != peer.address) {
            // tonic spawns each connection's worker on the current runtime.
            let _on_the_peers_runtime = self.options.runtime.enter();
            let connect =
                |lane| connection(&self.options, to, &peer, lane).map_err(|e| unreachable(e.to_string()));
            let (urgent, bulk) = (connect(Lane::Urgent)?, connect(Lane::Bulk)?);
            links.insert(to, Link { address: peer.address, urgent, bulk });
        }

        Ok(match lane {
            Lane::Urgent => links[&to].urgent.clone(),
            Lane::Bulk => links[&to].bulk.clone(),
        })
    }

    fn route_to(&self, to: NodeId) -> pb::Route {
        let TransportOptions { ledger_id, me, peers, .. } = &self.options;
        let Advertised { peer, client } = peers.advertised_by(*me);
        pb::Route {
            ledger_id: Bytes::copy_from_slice(&ledger_id.0),
            from_node_id: me.0,
            to_node_id: to.0,
            from_peer_address: peer,
            from_client_address: client,
            from_heartbeat_ms: peers.heartbeat_ms(*me),
        }
    }
}

pub(crate) fn dialler(
    options: &TransportOptions,
    id: NodeId,
    peer: &Peer,
) -> Result<(Endpoint, Dialler), TransportError> {
    let TransportOptions { trust, credentials, timings, .. } = options;
    dialler_of((id, &peer.id, &peer.address), trust, credentials, timings)
}

/// Creates the endpoint and the dialler for a node. The name is the one in its certificate.
pub(crate) fn dialler_of(
    (node, name, address): (NodeId, &SpiffeId, &str),
    trust: &Arc<Trust>,
    credentials: &Arc<Credentials>,
    timings: &TransportTimings,
) -> Result<(Endpoint, Dialler), TransportError> {
    let fault = || TransportError::Address { node, address: address.to_owned() };
    let endpoint = Endpoint::from_shared(format!("https://{address}")).map_err(|_| fault())?;
    let host = endpoint.uri().host().ok_or_else(fault)?;
    let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();

    // The name is only sent as SNI. The server is authenticated by its certificate's SPIFFE ID.
    let server_name = ServerName::try_from(host).map_err(|_| fault())?;
    let config = client_config(trust, credentials, name.clone())?;
    Ok((endpoint, Dialler::new(address.to_owned(), server_name, config, Arc::clone(trust), timings.dial)))
}

/// Like [`dialler_of`], for one request for revocation lists. It accepts a node whose list has expired here,
/// or a node whose lists have all expired could never renew them. That gives a thief of the node's key
/// nothing, because the request has no secret and the lists are signed.
pub(crate) fn list_dialler(
    (node, name, address): (NodeId, &SpiffeId, &str),
    trust: &Arc<Trust>,
    credentials: &Arc<Credentials>,
    timings: &TransportTimings,
) -> Result<(Endpoint, Dialler), TransportError> {
    let (endpoint, dialler) = dialler_of((node, name, address), trust, credentials, timings)?;
    let config = client_config_by(ExpirationPolicy::Ignore, trust, credentials, name.clone())?;
    Ok((endpoint, dialler.for_lists(config)))
}

fn connection(
    options: &TransportOptions,
    id: NodeId,
    peer: &Peer,
    lane: Lane,
) -> Result<Client, TransportError> {
    let client = PeerServiceClient::new(channel(dialler(options, id, peer)?, &options.timings, lane));
    Ok(client.max_decoding_message_size(FRAME_BYTES_MAX).max_encoding_message_size(FRAME_BYTES_MAX))
}

/// A connection that is dialled when it is needed. Its worker runs on the current tokio runtime.
pub(crate) fn channel(
    (endpoint, dialler): (Endpoint, Dialler),
    timings: &TransportTimings,
    lane: Lane,
) -> Channel {
    let dials = Arc::new(dialler);
    let (stream_window, connection_window, keep_alive_timeout) = match lane {
        Lane::Urgent => (URGENT_WINDOW, URGENT_WINDOW, timings.keep_alive_timeout),
        Lane::Bulk => (BULK_STREAM_WINDOW, BULK_CONNECTION_WINDOW, timings.bulk_keep_alive_timeout),
    };

    endpoint
        .initial_stream_window_size(stream_window)
        .initial_connection_window_size(connection_window)
        .http2_keep_alive_interval(timings.keep_alive)
        .keep_alive_timeout(keep_alive_timeout)
        .keep_alive_while_idle(true)
        .connect_with_connector_lazy(tower::service_fn(move |_| {
            let dialler = Arc::clone(&dials);
            async move { dialler.dial().await }
        }))
}

impl Transport for GrpcTransport {
    fn call(&self, to: NodeId, lane: Lane, request: Bytes) -> BoxFuture<'static, Result<Bytes, Unreachable>> {
        let client = self.client(to, lane);
        let (limit, on_wire) = match lane {
            Lane::Urgent => (self.options.timings.urgent_call, pb::Lane::Urgent),
            Lane::Bulk => (self.options.timings.bulk_call, pb::Lane::Bulk),
        };
        let route = Some(self.route_to(to));

        async move {
            let unreachable = |reason| Unreachable { to, reason };
            let mut client = client?;
            if request.len() > MESSAGE_BYTES_MAX {
                return Err(unreachable(format!(
                    "a message of {} bytes is too large to send",
                    request.len()
                )));
            }

            let message = pb::CallRequest { route, lane: on_wire.into(), payload: request };
            let mut message = tonic::Request::new(message);
            message.set_timeout(limit);

            let response = timeout(limit, client.call(message)).await;
            let response = response.map_err(|_| unreachable(timed_out(limit)))?;
            let response = response.map_err(|status| unreachable(description(&status)))?.into_inner();

            if response.answered {
                Ok(response.payload)
            } else {
                Err(unreachable("it does not respond".to_owned()))
            }
        }
        .boxed()
    }

    fn stream(
        &self,
        to: NodeId,
        requests: BoxStream<'static, Bytes>,
    ) -> BoxStream<'static, Result<Bytes, Unreachable>> {
        let client = self.client(to, Lane::Bulk);
        let route = self.route_to(to);
        let limit = self.options.timings.stream_response;

        let opened = async move {
            let mut requests = requests;
            // Wait for the first request before dialling, because the caller may have none.
            let Some(first) = requests.next().await else { return futures::stream::empty().boxed() };

            let pending = ClosableRequests::new(requests);
            let responses = open(client, (to, route), first, pending.clone(), limit).await;
            match responses {
                Ok(messages) => Responses { to, messages, pending, limit, received: 0 }.stream(),
                Err(error) => {
                    pending.close();
                    futures::stream::iter([Err(error)]).boxed()
                }
            }
        };

        opened.flatten_stream().boxed()
    }

    fn set_roster(&self, roster: &Roster) {
        self.options.trust.set_roster(roster);
        self.options.peers.set_roster(roster);
        self.links
            .lock()
            .retain(|node, _| roster.standing(*node).is_some_and(|standing| standing != Standing::Removed));
    }
}

/// Sends the first request of a stream, and returns once the peer has accepted it.
async fn open(
    client: Result<Client, Unreachable>,
    (to, route): (NodeId, pb::Route),
    first: Bytes,
    pending: ClosableRequests,
    limit: Duration,
) -> Result<Streaming<pb::AppendResponse>, Unreachable> {
    let mut client = client?;
    let first = pb::AppendRequest { route: Some(route), payload: first };
    let rest = pending.map(|payload| pb::AppendRequest { route: None, payload });
    let opened = timeout(limit, client.append(futures::stream::iter([first]).chain(rest))).await;
    let opened = opened.map_err(|_| Unreachable { to, reason: timed_out(limit) })?;
    Ok(opened.map_err(|status| Unreachable { to, reason: description(&status) })?.into_inner())
}

/// The responses of one stream. Dropping them stops further requests.
struct Responses {
    to: NodeId,
    messages: Streaming<pb::AppendResponse>,
    pending: ClosableRequests,
    limit: Duration,
    received: u64,
}

impl Drop for Responses {
    fn drop(&mut self) {
        self.pending.close();
    }
}

impl Responses {
    fn stream(self) -> BoxStream<'static, Result<Bytes, Unreachable>> {
        let responses = futures::stream::unfold(Some(self), |responses| async {
            let mut responses = responses?;
            match responses.next().await {
                Ok(Some(response)) => Some((Ok(response), Some(responses))),
                Ok(None) => None,
                // Dropping the responses closes the requests before the caller sees the error.
                Err(error) => {
                    drop(responses);
                    Some((Err(error), None))
                }
            }
        });

        responses.boxed()
    }

    /// The next response, or `None` once every request has its response and no further one will be sent.
    async fn next(&mut self) -> Result<Option<Bytes>, Unreachable> {
        let unreachable = |reason| Unreachable { to: self.to, reason };
        loop {
            let sent = self.pending.sent();
            match timeout(self.limit, self.messages.message()).await {
                Ok(Ok(Some(response))) => {
                    self.received += 1;
                    return Ok(Some(response.payload));
                }
                Ok(Ok(None)) if self.pending.is_closed() && self.received >= self.pending.sent() => {
                    return Ok(None);
                }
                Ok(Ok(None)) => return Err(unreachable("it closed the stream".to_owned())),
                Ok(Err(status)) => return Err(unreachable(description(&status))),
                // An idle stream does not time out. One with a request older than the limit does.
                Err(_) if self.received < sent => return Err(unreachable(timed_out(self.limit))),
                Err(_) => {}
            }
        }
    }
}

pub(crate) fn timed_out(limit: Duration) -> String {
    format!("no response within {} ms", limit.as_millis())
}

/// Describes a status with its causes, because a failed dial appears only in those.
pub(crate) fn description(status: &tonic::Status) -> String {
    with_causes(status.message().to_owned(), status)
}

/// A message, followed by those of an error's causes that it does not contain yet.
pub(crate) fn with_causes(mut description: String, error: &dyn std::error::Error) -> String {
    let mut source = error.source();
    while let Some(error) = source {
        let cause = error.to_string();
        if !description.contains(&cause) {
            description = format!("{description}: {cause}");
        }
        source = error.source();
    }
    description
}
