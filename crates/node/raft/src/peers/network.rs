//! openraft's network over a [`Transport`], with encoded messages, pipelined appends and its own timeouts.

use std::convert::Infallible;
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use futures::{Stream, StreamExt as _};
use muniment_core::NodeId;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable as RaftUnreachable};
use openraft::impls::EmptyNode;
use openraft::network::{
    Backoff, NetBackoff, NetSnapshot, NetStreamAppend, NetTransferLeader, NetVote, RPCOption,
};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{AnyError, AsyncRuntime, OptionalSend, RaftNetworkFactory};
use tokio::sync::oneshot;

use crate::environment::Environment;
use crate::log::codec::{self, CodecError};
use crate::log::snapshot::{RaftSnapshot, SnapshotData};
use crate::log::type_config::{RaftVote, TypeConfig};
use crate::peers::capacity::{Capacity, PeerCapacities};
use crate::peers::commit_notices;
use crate::peers::durable_state::DurableStates;
use crate::peers::peer_messages::Kind;
use crate::peers::raft_messages as messages;
use crate::peers::snapshot_leases::SnapshotLeases;
use crate::peers::transport::{Lane, Transport};
use crate::peers::vote_gate::{Ballot, VoteGate};

/// The interval between installation requests to a member that is fetching a snapshot.
const INSTALL_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Makes clients for openraft. Making one never connects.
pub(crate) struct NetworkFactory<R> {
    transport: Arc<dyn Transport>,
    leases: SnapshotLeases,
    capacities: PeerCapacities,
    durable_states: DurableStates,
    gate: VoteGate,
    environment: PhantomData<fn() -> R>,
}

/// openraft's client for one peer. Heartbeats and votes use the same connection as entries, because a node
/// that cannot deliver entries must neither remain leader nor be elected.
pub(crate) struct PeerClient<R> {
    to: NodeId,
    transport: Arc<dyn Transport>,
    leases: SnapshotLeases,
    capacities: PeerCapacities,
    durable_states: DurableStates,
    gate: VoteGate,
    /// Whether openraft uses this client to have a snapshot installed.
    installs: bool,
    /// Whether openraft uses this client for heartbeats.
    sends_heartbeats: bool,
    environment: PhantomData<fn() -> R>,
}

type Config<R> = TypeConfig<<R as Environment>::Runtime>;
type RpcError<R> = RPCError<Config<R>>;
/// Responses to appends. Each is the matched log ID, the reason for a mismatch, or a transport error.
type Responses<'s, T, A, E> = BoxStream<'s, Result<Result<T, A>, E>>;

impl<R: Environment> NetworkFactory<R> {
    pub(crate) fn new(
        transport: Arc<dyn Transport>,
        leases: SnapshotLeases,
        capacities: PeerCapacities,
        durable_states: DurableStates,
        gate: VoteGate,
    ) -> Self {
        Self { transport, leases, capacities, durable_states, gate, environment: PhantomData }
    }

    fn client(&self, target: u64) -> PeerClient<R> {
        let transport = Arc::clone(&self.transport);
        let leases = self.leases.clone();
        let capacities = self.capacities.clone();
        let to = NodeId(target);
        let durable_states = self.durable_states.clone();

        PeerClient {
            to,
            transport,
            leases,
            capacities,
            durable_states,
            gate: Arc::clone(&self.gate),
            installs: false,
            sends_heartbeats: false,
            environment: PhantomData,
        }
    }
}

impl<R: Environment> RaftNetworkFactory<Config<R>> for NetworkFactory<R> {
    type Network = PeerClient<R>;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> PeerClient<R> {
        self.client(target)
    }

    async fn new_heartbeat_client(&mut self, target: u64, _: &EmptyNode) -> PeerClient<R> {
        PeerClient { sends_heartbeats: true, ..self.client(target) }
    }
}

impl<R: Environment> PeerClient<R> {
    /// Sends one request and waits for its response within openraft's timeout. Every failure is
    /// `Unreachable`, which backs off. A network error would be retried at once.
    async fn call<T>(
        &self,
        request: Vec<u8>,
        option: &RPCOption,
        decode: impl FnOnce(&[u8]) -> Result<T, CodecError> + Send,
    ) -> Result<T, RaftUnreachable<Config<R>>> {
        let call = self.transport.call(self.to, Lane::Bulk, request.into());
        let response = match R::Runtime::timeout(option.hard_ttl(), call).await {
            Ok(response) => response.map_err(|error| RaftUnreachable::new(&error))?,
            Err(_) => {
                let late = AnyError::error(format!("node {} did not respond in time", self.to));
                return Err(RaftUnreachable::new(&late));
            }
        };

        decode(&response).map_err(|error| RaftUnreachable::new(&error))
    }
}

#[derive(Default)]
struct Exchange {
    pending: AtomicUsize,
    /// Whether openraft has sent its last request.
    ended: AtomicBool,
}

impl Exchange {
    /// The requests, counted as the transport takes them.
    fn counted<T: Send + 'static>(
        self: &Arc<Self>,
        requests: impl Stream<Item = T> + Send + 'static,
    ) -> impl Stream<Item = T> + Send + 'static {
        let taken = Arc::clone(self);
        let ended = Arc::clone(self);
        let end = futures::stream::poll_fn(move |_| {
            ended.ended.store(true, Ordering::SeqCst);
            Poll::Ready(None)
        });
        requests
            .inspect(move |_| {
                taken.pending.fetch_add(1, Ordering::SeqCst);
            })
            .chain(end)
    }

    fn note_response(&self) {
        self.pending.fetch_sub(1, Ordering::SeqCst);
    }

    /// Whether openraft has sent its last request and received every response.
    fn is_finished(&self) -> bool {
        self.ended.load(Ordering::SeqCst) && self.pending.load(Ordering::SeqCst) == 0
    }
}

/// Yields responses up to the first that ends the stream. If every request has its response, the stream ends
/// without an error.
///
/// Otherwise a stream that openraft itself ended would be reported as closed by the peer, and openraft would
/// back off as from an unreachable one. `keep_open` is dropped before a conflict is yielded, and when the
/// responses are dropped, so that the transport then takes no further request.
fn until_it_ends<'s, T: Send + 's, A: Send + 's, E: Send + 's>(
    responses: Responses<'s, T, A, E>,
    keep_open: oneshot::Sender<Infallible>,
    exchange: Arc<Exchange>,
) -> Responses<'s, T, A, E> {
    let step = move |open: Option<(Responses<'s, T, A, E>, oneshot::Sender<Infallible>)>| {
        let exchange = Arc::clone(&exchange);
        async move {
            let (mut responses, keep_open) = open?;
            let response = responses.next().await?;

            match &response {
                Ok(Ok(_)) => {
                    exchange.note_response();
                    return Some((response, Some((responses, keep_open))));
                }
                Err(_) if exchange.is_finished() => return None,
                Ok(Err(_)) | Err(_) => drop(keep_open),
            }
            Some((response, None))
        }
    };

    futures::stream::unfold(Some((responses, keep_open)), step).boxed()
}

/// The most elections that a member may have missed.
pub(crate) const TERMS_MISSED_MAX: u64 = 1 << 32;

/// Whether a member in Raft term `own` accepts `term` from another member as plausible.
pub(crate) const fn is_credible_term(own: u64, term: u64) -> bool {
    term.saturating_sub(own) <= TERMS_MISSED_MAX
}

/// Refuses a response with an implausible Raft term.
fn check_term(own: u64, vote: &RaftVote) -> Result<(), CodecError> {
    if is_credible_term(own, vote.leader_id.term) {
        return Ok(());
    }
    Err(CodecError::Unknown { what: "implausibly high Raft term, first byte", found: u8::MAX })
}

/// Returns a decoder for responses to a candidate in Raft term `own`.
fn vote_decoder<Rt: AsyncRuntime>(
    own: u64,
) -> impl Fn(&[u8]) -> Result<VoteResponse<TypeConfig<Rt>>, CodecError> {
    move |bytes| {
        let response: VoteResponse<TypeConfig<Rt>> = messages::decode_vote_response(bytes)?;
        check_term(own, &response.vote).map(|()| response)
    }
}

impl<R: Environment> NetStreamAppend<Config<R>> for PeerClient<R> {
    /// Sends requests without waiting for their responses, which arrive in order.
    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Result<AppendResult<Config<R>>, RpcError<R>>>, RpcError<R>>>
    where
        S: Stream<Item = AppendEntriesRequest<Config<R>>> + OptionalSend + Unpin + 'static,
    {
        let transport = Arc::clone(&self.transport);
        let capacities = self.capacities.clone();
        let to = self.to;
        let durable_states = self.durable_states.clone();

        // openraft sends no heartbeat while one is unanswered. Without a limit, one lost response would stop them all.
        let limit = self.sends_heartbeats.then(|| R::Runtime::sleep(option.hard_ttl()));
        Box::pin(async move {
            let mut input = input;

            // Only the first request has the leader's Raft term, and openraft may end a stream without any.
            let Some(first) = input.next().await else {
                return Ok(futures::stream::empty().boxed() as BoxStream<'s, _>);
            };
            // All requests of a stream come from one leader in one Raft term.
            let leader_term = first.vote.leader_id.term;

            let (keep_open, closed) = oneshot::channel::<Infallible>();
            let exchange = Arc::new(Exchange::default());

            let requests = exchange.counted(commit_notices::merged(first, input)).map(|request| {
                let mut bytes = Kind::Append.message();
                messages::put_append(&mut bytes, &request);
                Bytes::from(bytes)
            });
            let requests = requests.take_until(closed).boxed();

            let decode = move |bytes: Bytes| -> Result<AppendResult<Config<R>>, CodecError> {
                let (response, report) = Capacity::split(&bytes)?;
                capacities.note(to, report);
                let result = messages::decode_stream_result(response)?;
                if let Err(AppendError::HigherVote(vote)) = &result {
                    check_term(leader_term, vote)?;
                }
                if let Ok(Some(log_id)) = &result {
                    durable_states.note_acknowledged(to, leader_term, *log_id);
                }
                Ok(result)
            };

            let responses = transport.stream(to, requests).map(move |response| match response {
                Ok(bytes) => {
                    decode(bytes).map_err(|error| RPCError::Unreachable(RaftUnreachable::new(&error)))
                }
                Err(error) => Err(RPCError::Unreachable(RaftUnreachable::new(&error))),
            });

            let responses = until_it_ends(responses.boxed(), keep_open, exchange);
            Ok(match limit {
                Some(limit) => responses.take_until(limit).boxed(),
                None => responses,
            })
        })
    }
}

impl<R: Environment> NetVote<Config<R>> for PeerClient<R> {
    async fn vote(
        &mut self,
        request: VoteRequest<Config<R>>,
        option: RPCOption,
    ) -> Result<VoteResponse<Config<R>>, RpcError<R>> {
        let mut bytes = Kind::Vote.message();
        messages::put_vote_request(&mut bytes, &request);
        let response = self.call(bytes, &option, vote_decoder(request.vote.leader_id.term)).await?;
        if !response.vote_granted {
            return Ok(response);
        }
        self.durable_states.note_vote(self.to, response.vote.leader_id.term);

        // openraft has counted this node's own vote already, so the others must wait until that may count.
        if !(self.gate)(Ballot { vote: request.vote, last: request.last_log_id }).await {
            return Err(RaftUnreachable::new(&AnyError::error("this node's own vote is not seconded")).into());
        }
        Ok(response)
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Config<R>>,
        option: RPCOption,
    ) -> Result<VoteResponse<Config<R>>, RpcError<R>> {
        let mut bytes = Kind::PreVote.message();
        messages::put_vote_request(&mut bytes, &request);
        Ok(self.call(bytes, &option, vote_decoder(request.vote.leader_id.term)).await?)
    }
}

impl<R: Environment> NetSnapshot<Config<R>> for PeerClient<R> {
    type SnapshotData = SnapshotData;

    /// Asks a member to install a snapshot. openraft sends no files: the member fetches and checks them
    /// outside Raft, and responds only once it has installed the snapshot. Until then openraft backs off.
    async fn full_snapshot(
        &mut self,
        vote: RaftVote,
        snapshot: RaftSnapshot,
        _: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<Config<R>>, StreamingError<Config<R>>> {
        self.installs = true;
        let mut bytes = Kind::Snapshot.message();
        messages::put_snapshot_request(&mut bytes, &vote, snapshot.meta.last_log_id.as_ref());

        let own = vote.leader_id.term;
        let decode = |bytes: &[u8]| {
            let vote = codec::decode_vote(bytes)?;
            check_term(own, &vote).map(|()| vote)
        };

        let vote = self.call(bytes, &option, decode).await;
        let vote = vote.map_err(StreamingError::Unreachable)?;
        self.leases.release(self.to);
        Ok(SnapshotResponse::new(vote))
    }
}

impl<R: Environment> NetBackoff<Config<R>> for PeerClient<R> {
    /// A returning member fetches nothing until it is asked to install, so that small request is repeated
    /// often. Entries keep openraft's back-off of up to a second, since each try reads the log.
    fn backoff(&self) -> Option<Backoff> {
        self.installs.then(|| Backoff::new(std::iter::repeat(INSTALL_POLL_INTERVAL)))
    }
}

impl<R: Environment> NetTransferLeader<Config<R>> for PeerClient<R> {
    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Config<R>>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Config<R>>, RpcError<R>> {
        let mut bytes = Kind::TransferLeader.message();
        messages::put_transfer(&mut bytes, &request);
        self.call(bytes, &option, |_| Ok(())).await?;
        Ok(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use futures::future::BoxFuture as Boxed;
    use openraft_rt_tokio::TokioRuntime;
    use tokio::sync::mpsc;

    use super::*;
    use crate::environment::SystemEnvironment;
    use crate::log::type_config::{RaftLogId, RaftLogLeader};
    use crate::peers::transport::Unreachable;

    /// A transport that takes requests on a task of its own, as every network does, and returns fixed
    /// responses. Like a peer, it closes the stream when the requests end.
    struct Pumping {
        responses: Vec<Bytes>,
        taken: mpsc::UnboundedSender<()>,
    }

    impl Transport for Pumping {
        fn call(&self, to: NodeId, _: Lane, _: Bytes) -> Boxed<'static, Result<Bytes, Unreachable>> {
            Box::pin(std::future::ready(Err(Unreachable { to, reason: "a test".to_owned() })))
        }

        fn stream(
            &self,
            to: NodeId,
            mut requests: futures::stream::BoxStream<'static, Bytes>,
        ) -> futures::stream::BoxStream<'static, Result<Bytes, Unreachable>> {
            let taken = self.taken.clone();
            let (over, end) = oneshot::channel();
            drop(tokio::spawn(async move {
                while requests.next().await.is_some() {
                    taken.send(()).expect("the test listens");
                }
                drop(over.send(Err(Unreachable { to, reason: "it closed the stream".to_owned() })));
            }));
            let responses: Vec<_> = self.responses.iter().cloned().map(Ok).collect();
            let end = futures::stream::once(end).map(|end| end.expect("the requests end"));
            futures::stream::iter(responses).chain(end).boxed()
        }
    }

    /// A client whose peer returns `responses`, and a channel that signals each request its transport takes.
    async fn client(responses: Vec<Bytes>) -> (PeerClient<SystemEnvironment>, mpsc::UnboundedReceiver<()>) {
        let (taken, seen) = mpsc::unbounded_channel();
        (factory(Pumping { responses, taken }).new_client(2, &EmptyNode {}).await, seen)
    }

    fn factory(transport: Pumping) -> NetworkFactory<SystemEnvironment> {
        NetworkFactory::new(
            Arc::new(transport),
            SnapshotLeases::default(),
            PeerCapacities::default(),
            DurableStates::default(),
            Arc::new(|_| Box::pin(std::future::ready(true))),
        )
    }

    fn log_id() -> RaftLogId {
        RaftLogId { leader_id: RaftLogLeader::new(1), index: 3 }
    }

    fn response(result: &AppendResult<TypeConfig<TokioRuntime>>) -> Bytes {
        Capacity { unapplied_bytes: 0, spare_bytes: 0 }.append_to(&messages::encode_stream_result(result))
    }

    type Request = AppendEntriesRequest<TypeConfig<TokioRuntime>>;

    fn heartbeat() -> Request {
        Request {
            vote: RaftVote::new_committed(2, 1),
            prev_log_id: None,
            entries: Vec::new(),
            leader_commit: None,
        }
    }

    /// After a leader change, the new leader's first stream may end in a conflict. If its transport then took
    /// the next stream's request, the response would be lost and the cluster would stop writing.
    #[tokio::test]
    async fn a_stream_that_has_ended_takes_no_further_request() {
        let conflict = response(&Err(AppendError::Conflict { log_id: log_id(), hint: None }));
        let (mut client, mut seen) = client(vec![response(&Ok(Some(log_id()))), conflict]).await;
        let (requests, input) = mpsc::unbounded_channel::<Request>();
        let input =
            futures::stream::unfold(input, |mut input| async move { Some((input.recv().await?, input)) });
        requests.send(heartbeat()).expect("the stream takes it");
        let option = RPCOption::new(Duration::from_secs(1));
        let mut responses = client.stream_append(input.boxed(), option).await.expect("it opens");
        assert!(matches!(responses.next().await, Some(Ok(Ok(Some(_))))));
        seen.recv().await.expect("the first request is taken");
        assert!(matches!(responses.next().await, Some(Ok(Err(AppendError::Conflict { .. })))));
        // This request belongs to the next stream.
        drop(requests.send(heartbeat()));
        assert!(responses.next().await.is_none(), "nothing follows a conflict");
        drop(responses);
        drop(client);
        let ended = tokio::time::timeout(Duration::from_secs(10), seen.recv()).await;
        assert_eq!(ended.ok(), Some(None), "the pump has ended without another request");
    }

    /// Writes would also stall if a stream that openraft had finished were reported as closed by the peer.
    #[tokio::test]
    async fn a_stream_that_openraft_ended_is_an_error_only_if_a_response_is_missing() {
        let matched = || response(&Ok(Some(log_id())));
        for (responded, is_error) in [(2, false), (1, true), (0, true)] {
            let (mut client, _seen) = client(vec![matched(); responded]).await;
            let input = futures::stream::iter([heartbeat(), heartbeat()]).boxed();
            let option = RPCOption::new(Duration::from_secs(1));
            let responses = client.stream_append(input, option).await.expect("it opens");
            let responses: Vec<_> = responses.collect().await;
            let errors = responses.iter().filter(|response| response.is_err()).count();
            assert_eq!(responses.len() - errors, responded);
            assert_eq!(errors, usize::from(is_error), "{responded} of 2 requests are answered");
        }
    }

    #[tokio::test]
    async fn an_unanswered_heartbeat_does_not_hold_up_the_next() {
        let (taken, _seen) = mpsc::unbounded_channel();
        let mut client =
            factory(Pumping { responses: Vec::new(), taken }).new_heartbeat_client(2, &EmptyNode {}).await;
        // The peer neither responds nor closes the stream, because the requests do not end.
        let input = futures::stream::iter([heartbeat()]).chain(futures::stream::pending()).boxed();
        let option = RPCOption::new(Duration::from_millis(20));
        let mut responses = client.stream_append(input, option).await.expect("it opens");
        let ended = tokio::time::timeout(Duration::from_secs(10), responses.next()).await;
        assert!(matches!(ended, Ok(None)));
    }
}
