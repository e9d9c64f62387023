//! The transport between Muniment's nodes, and the mutual TLS of every port.
//!
//! Owns: the authentication of connections ([`tls`]), the Raft transport over gRPC ([`GrpcTransport`]), the
//! server of port 7444 ([`PeerServer`]), the runtime that both run on ([`PeerRuntime`]), and the fetching of
//! newer revocation lists ([`ListFetcher`]).
//!
//! Guarantees: a certificate represents a bureau only if that bureau's CA issued it; a revoked certificate
//! loses its open connections; a message arrives only if it is from the node that it names, in this ledger.
//!
//! Must never: decide anything about records, write to the store, or interpret a message's payload.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod closable_requests;
mod dial;
mod lanes;
mod list_fetcher;
mod list_store;
mod member_link;
mod peer_probe;
mod peers;
mod preface;
mod refused;
mod runtime;
mod server;
mod supervisor;
mod tcp;
pub mod tls;
mod transport;

pub use lanes::LaneLimits;
pub use list_fetcher::{ListFetcher, ListSource};
pub use list_store::ListStore;
pub use member_link::{ForwardError, MemberLink, MemberLinkOptions};
pub use peer_probe::{PeerProbe, ProbeResult};
pub use peers::{Advertised, Peer, Peers};
pub use runtime::PeerRuntime;
pub use server::{PeerServer, PeerServerError, PeerServerOptions};
pub use supervisor::Supervisor;
pub use transport::{GrpcTransport, TransportError, TransportOptions, TransportTimings};

/// The maximum size of a message between nodes.
pub const MESSAGE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The maximum size of a gRPC message: a message and its envelope, with room for future fields.
const FRAME_BYTES_MAX: usize = 2 * MESSAGE_BYTES_MAX;
