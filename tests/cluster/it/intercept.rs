//! Lets a test change, delay or fail the calls between members. Streams of entries pass unchanged.

use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use harness::cluster::ClusterOptions;
use muniment_core::NodeId;
use muniment_raft::{Lane, Transport, Unreachable};

/// The first bytes of requests (`docs/internals/node-format.md`).
pub(crate) const VOTES: [u8; 2] = [2, 3];
pub(crate) const SNAPSHOT_OFFER: u8 = 12;
pub(crate) const FILE_RANGE: u8 = 13;

pub(crate) type Response = Result<Bytes, Unreachable>;

/// A call that has not been sent yet.
pub(crate) struct Call {
    pub(crate) to: NodeId,
    pub(crate) request: Bytes,
    lane: Lane,
    transport: Arc<dyn Transport>,
}

impl Call {
    pub(crate) async fn send(&self) -> Response {
        self.transport.call(self.to, self.lane, self.request.clone()).await
    }

    /// Sends it, and flips a bit in the middle of the response.
    pub(crate) async fn send_and_damage(&self) -> Response {
        let mut bytes = self.send().await?.to_vec();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        Ok(bytes.into())
    }

    pub(crate) fn fail(&self) -> Response {
        Err(Unreachable { to: self.to, reason: "the test fails this call".to_owned() })
    }
}

/// Passes the calls of these kinds that member `from` makes to `handle`, with a clone of `state`.
pub(crate) fn intercept<S, F>(
    options: &mut ClusterOptions,
    from: u64,
    kinds: &'static [u8],
    state: &S,
    handle: fn(S, Call) -> F,
) where
    S: Clone + Send + Sync + 'static,
    F: Future<Output = Response> + Send + 'static,
{
    let state = state.clone();
    options.transport = Arc::new(move |id, inner| {
        let state = state.clone();
        let handle = Box::new(move |call| handle(state.clone(), call).boxed());
        if id == NodeId(from) { Arc::new(Intercepted { inner, kinds, handle }) } else { inner }
    });
}

struct Intercepted {
    inner: Arc<dyn Transport>,
    kinds: &'static [u8],
    handle: Box<dyn Fn(Call) -> BoxFuture<'static, Response> + Send + Sync>,
}

impl Transport for Intercepted {
    fn call(&self, to: NodeId, lane: Lane, request: Bytes) -> BoxFuture<'static, Response> {
        if request.first().is_some_and(|kind| self.kinds.contains(kind)) {
            return (self.handle)(Call { to, request, lane, transport: Arc::clone(&self.inner) });
        }
        self.inner.call(to, lane, request)
    }

    fn stream(&self, to: NodeId, requests: BoxStream<'static, Bytes>) -> BoxStream<'static, Response> {
        self.inner.stream(to, requests)
    }
}
