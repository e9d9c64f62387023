//! Server options and limits.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use muniment_peer::PeerProbe;
use muniment_peer::tls::{AcceptOptions, ClosedCounts, Credentials, Trust};
use muniment_raft::RateLimits;

use crate::node::Node;

/// Everything needed to start a node's server.
pub struct ServerOptions {
    /// The node. It may still be recovering: until it runs, reads fail with HALTED.
    pub node: Node,
    /// The directory of the secondary index, `<data>/lookup`. It is rebuilt whenever it may be damaged. With
    /// `None`, reads by digest and by submission fail with UNAVAILABLE.
    pub lookup_dir: Option<PathBuf>,
    /// Whether the node keeps and serves the reports that the ledger's floor allows it to delete.
    pub keep_expired: bool,
    /// The server's limits.
    pub limits: ServiceLimits,
    /// The public port's TLS settings: who may connect, and this node's own certificate.
    pub tls: ServerTls,
    /// The peer port, whose metrics are reported with the public port's. A replica has none.
    pub peer: Option<ObservedPort>,
    /// Opens test connections to the other members with the settings that this node uses now.
    pub introductions: PeerProbe,
    /// Checks the files that a restart would read.
    pub start_check: StartCheck,
    /// How many lines the log has dropped.
    pub log_lines_dropped: LinesDropped,
    /// The commit of this build, for the status; empty if unknown.
    pub commit: &'static str,
    /// Where services and operators connect (port 7443 by convention; 0 = any free one).
    pub public_address: SocketAddr,
    /// Where probes and metrics are answered, without TLS: reachable from inside the machine or cluster only
    /// (port 7445 by convention; 0 = any free one).
    pub internal_address: SocketAddr,
}

/// Returns the peer connection settings that a restart would use, or why they cannot be loaded. May block.
pub type StartCheck = Arc<dyn Fn() -> Result<PeerProbe, String> + Send + Sync>;

/// Returns the number of dropped log lines, which never decreases.
pub type LinesDropped = Arc<dyn Fn() -> u64 + Send + Sync>;

/// The parts of a port that metrics report on.
#[derive(Clone, Debug)]
pub struct ObservedPort {
    /// Counts of the connections that the node itself closed.
    pub closed: ClosedCounts,
    /// The certificate that the port presents.
    pub credentials: Arc<Credentials>,
}

/// TLS of the public port.
pub struct ServerTls {
    /// The bureaus' CAs by trust domain; the caller reloads its revocation lists.
    pub trust: Arc<Trust>,
    /// This node's certificate and key; the caller reloads them.
    pub credentials: Arc<Credentials>,
    /// Whether connections without a certificate are accepted. They can reach only health and reflection.
    pub anonymous: bool,
    /// Limits on accepting connections. [`AcceptOptions::age_max`] is derived from
    /// [`ServiceLimits::connection_age`].
    pub accept: AcceptOptions,
}

/// The limits of one server. Those on records and batches are fixed by the rules version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceLimits {
    /// Each bureau's write rates through this node. The leader checks again, with `muniment_raft::Limits`.
    pub rates: RateLimits,
    /// Concurrent watches per bureau, at least 1. Further ones get RATE_LIMITED.
    pub watches_per_bureau_max: usize,
    /// Concurrent submit streams per bureau, at least 1. Further ones get RATE_LIMITED.
    pub submit_streams_per_bureau_max: usize,
    /// Bytes of unacknowledged records across all submit streams. At the limit, the node stops reading them.
    pub submit_streams_bytes_max: usize,
    /// Reads per second per bureau, at least 1. Further ones get RATE_LIMITED.
    pub reads_per_second: u64,
    /// The default and the maximum timeout of a call. Streams are exempt.
    pub call: Duration,
    /// Concurrent streams per connection: enough for all watches and submit streams of a bureau, plus other
    /// calls. Clients queue further calls.
    pub streams_per_connection: u32,
    /// The age at which a connection is asked to close, so that clients spread over the members again. After
    /// the GOAWAY, running calls finish and new ones use another connection. Each gets up to a fifth more.
    pub connection_age: Duration,
    /// The minimum time for which calls may continue after the GOAWAY. Calls still running then are cut off.
    pub connection_grace: Duration,
    /// The interval between pings. No response within [`Self::keepalive_timeout`] closes the connection.
    pub keepalive: Duration,
    /// How long a keepalive ping waits for its response.
    pub keepalive_timeout: Duration,
    /// How long the results of a stream may wait for their reader, and any response whose room is needed.
    pub slow_reader: Duration,
    /// Longest time between two messages of a watch.
    pub watch_progress: Duration,
    /// How far this node may lag, in entries, and be ready.
    pub ready_lag_entries: u64,
    /// How long no leader may be known while the node is ready.
    pub ready_grace: Duration,
    /// How long a replica stays ready without an update from its member; `None` for no limit.
    pub ready_without_member: Option<Duration>,
    /// How long shutdown waits for running calls.
    pub drain: Duration,
    /// Leaves per block of the secondary index, 1 to 65,536. A block is written to disk as a whole, and at
    /// most this many leaves are indexed again at the next start.
    pub index_block_leaves: u64,
    /// An operation on the secondary index's database that takes longer than this fails the node.
    pub index_stuck: Duration,
}

impl Default for ServiceLimits {
    fn default() -> Self {
        Self {
            rates: RateLimits::default(),
            watches_per_bureau_max: 2_048,
            submit_streams_per_bureau_max: 256,
            submit_streams_bytes_max: 256 * 1024 * 1024,
            reads_per_second: 20_000,
            call: Duration::from_secs(30),
            streams_per_connection: 2_560,
            connection_age: Duration::from_secs(30 * 60),
            connection_grace: Duration::from_secs(60),
            keepalive: Duration::from_secs(20),
            keepalive_timeout: Duration::from_secs(10),
            slow_reader: Duration::from_secs(30),
            watch_progress: Duration::from_secs(10),
            ready_lag_entries: 1_000,
            ready_grace: Duration::from_secs(10),
            ready_without_member: Some(Duration::from_mins(10)),
            drain: Duration::from_secs(10),
            index_block_leaves: 65_536,
            index_stuck: Duration::from_secs(60),
        }
    }
}
