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
//!
//! # Design
//!
//! - A connection over a limit is closed without a `GOAWAY`, which clients would report as a rate limit.
//! - When a certificate in a connection's chain expires, the whole chain is verified again. The connection is not
//!   simply closed, because the chain may be valid without that certificate.
//! - A certificate's role is part of its URI, not an extension. Released nodes refuse a role that they do not
//!   know, but would ignore an extension, and with it the restriction.
//! - An outside certificate must have the segment `outside` in its URI (`docs/audit.md`). This keeps
//!   certificates that were bound for other purposes from gaining access.
//! - The peer port ignores the keys that the ledger revokes, so that consensus does not depend on the state.
//! - Each CA's revocation list is accepted or refused on its own. Otherwise one bad list could block another that
//!   revokes a stolen certificate.
//! - The lists do not travel through the ledger, because an expired list can be the reason why it has stopped.
//! - A fetched list can only renew an installed one. Otherwise any member could pass on an old list of a bureau
//!   that no longer issues lists, and the other nodes would refuse all its certificates once that list expired.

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
