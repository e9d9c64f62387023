//! The transport between nodes. It carries opaque requests and responses, which only this crate interprets.

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use muniment_core::NodeId;
use muniment_core::roster::Roster;
use thiserror::Error;

/// Why a request got no response. Whether the peer saw it is unknown.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("node {to} is unreachable: {reason}")]
pub struct Unreachable {
    /// The peer.
    pub to: NodeId,
    /// What happened.
    pub reason: String,
}

/// The connection that a request uses. Small urgent messages are kept apart from bulk data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Clocks, cosignatures and other small requests.
    Urgent,
    /// Raft's own messages, forwarded admissions, files.
    Bulk,
}

/// A node's side of the network. The peer layer authenticates both ends and carries ledger id and node ids.
pub trait Transport: Send + Sync + 'static {
    /// Sends one request and waits for its response.
    fn call(&self, to: NodeId, lane: Lane, request: Bytes) -> BoxFuture<'static, Result<Bytes, Unreachable>>;

    /// Opens a pipelined stream, whose responses arrive in the order of the requests. After yielding an
    /// error, the implementation must end the stream and must not poll `requests` again.
    fn stream(
        &self,
        to: NodeId,
        requests: BoxStream<'static, Bytes>,
    ) -> BoxStream<'static, Result<Bytes, Unreachable>>;

    /// Sets the known nodes, at the start and whenever they change.
    fn set_roster(&self, _: &Roster) {}
}

/// A node's responses to its peers. The transport's server side calls it with an authenticated `from`.
pub trait PeerService: Send + Sync + 'static {
    /// Responds to one request. `None` means no response, which the caller sees as unreachable.
    fn respond(&self, from: NodeId, request: Bytes) -> BoxFuture<'static, Option<Bytes>>;

    /// Responds to a stream of requests in order, until one gets no response.
    fn respond_stream(&self, from: NodeId, requests: BoxStream<'static, Bytes>) -> BoxStream<'static, Bytes>;
}
