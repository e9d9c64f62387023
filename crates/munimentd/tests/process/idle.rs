//! Ten thousand connections that send no request.

use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::future::join_all;
use h2::client::SendRequest;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_rustls::client::TlsStream;

use crate::honest::{HonestLoad, check_memory, raft_terms};
use crate::ledger::{Ledger, print_notice};

/// Connections to each member with a finished handshake and no request.
const IDLE: usize = 2_900;
/// Connections to each member that never start a handshake: more than its limit on pending handshakes.
const SILENT: usize = 450;
/// How many idle connections a member keeps open, as set in `SETTINGS`.
const OPEN_MAX: usize = 2_500;
/// Descriptors that this process needs beside the connections.
const SPARE: usize = 500;
/// Connections that are made at a time.
const AT_A_TIME: usize = 64;
/// The handshake timeout would close the silent connections, so make it outlast this test.
const SETTINGS: [&str; 2] = ["client.connections_per_bureau_max=2500", "client.handshake_timeout_ms=600000"];
/// How long a new connection may wait behind the silent ones. It takes a second on an idle machine.
const NEWCOMER_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for a refused connection to be closed.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// A connection that answers pings, and sends no request. A member closes any other after 30 s.
struct Idle {
    driver: JoinHandle<Result<(), h2::Error>>,
    _requests: SendRequest<Bytes>,
}

impl Idle {
    async fn begin(stream: TlsStream<TcpStream>) -> Option<Self> {
        let (requests, connection) = h2::client::handshake(stream).await.ok()?;
        Some(Self { driver: tokio::spawn(connection), _requests: requests })
    }

    /// Returns the connection if its member has not closed it.
    async fn still_open(mut self) -> Option<Self> {
        timeout(CLOSE_TIMEOUT, &mut self.driver).await.is_err().then_some(self)
    }
}

/// Raises this process's descriptor limit. Returns how many idle and silent connections to open per member.
fn connection_counts() -> (usize, usize) {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    if current < maximum {
        setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).expect("the soft limit is ours");
    }
    let limit = maximum.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX);
    let wanted = 3 * (IDLE + SILENT) + SPARE;
    if limit >= wanted {
        return (IDLE, SILENT);
    }
    let idle = (limit.saturating_sub(SPARE) / 3).saturating_sub(SILENT).max(100);
    print_notice(&format!(
        "FEWER IDLE CONNECTIONS: {} INSTEAD OF {wanted}, NOFILE IS {limit}",
        3 * (idle + SILENT)
    ));
    (idle, SILENT)
}

fn count(number: usize) -> f64 {
    f64::from(u32::try_from(number).expect("a small number"))
}

#[tokio::test(flavor = "multi_thread")]
async fn ten_thousand_idle_connections_cost_others_no_call_and_cause_no_election() {
    let (idle, silent) = connection_counts();
    let ledger = Ledger::bootstrap_alone(&SETTINGS).await;
    let mut honest = HonestLoad::start(&ledger, &[0, 1]).await;
    let terms = raft_terms(&ledger).await;

    let diallers = [0, 1, 2].map(|member| ledger.dialler(2, member));
    // From here, a refusal appears after the handshake. A connection with no handshake slot fails during it.
    let connected: Vec<_> = futures::stream::iter((0..3 * idle).map(|number| diallers[number % 3].clone()))
        .map(|dialler| async move { Idle::begin(dialler.dial().await.ok()?).await })
        .buffer_unordered(AT_A_TIME)
        .filter_map(std::future::ready)
        .collect()
        .await;
    let open: Vec<_> =
        join_all(connected.into_iter().map(Idle::still_open)).await.into_iter().flatten().collect();
    let allowed = idle.min(OPEN_MAX);
    assert_eq!(open.len(), 3 * allowed, "of {} that were tried", 3 * idle);
    for member in 0..3 {
        let metrics = ledger.try_metrics(member).await.expect("it answers");
        let closed =
            |reason: &str| metrics[&format!("muniment_connections_closed_total{{reason=\"{reason}\"}}")];
        // A refused connection holds a handshake slot until it has read the refusal, so some are refused for
        // lack of a slot instead.
        let refused = closed("bureau") + closed("handshakes");
        assert_eq!(refused, count(idle - allowed), "member {member}");
        assert_eq!((closed("silent"), closed("connections")), (0.0, 0.0), "member {member}");
    }
    let addresses = [0, 1, 2].map(|member| ledger.endpoint(member));
    let mute: Vec<_> = futures::stream::iter((0..3 * silent).map(|number| addresses[number % 3].clone()))
        .map(|address| async move { TcpStream::connect(address).await.expect("the kernel takes it") })
        .buffer_unordered(AT_A_TIME)
        .collect()
        .await;
    assert_eq!(mute.len(), 3 * silent);

    honest.wait(200).await;
    // A new connection now waits behind the silent ones, until one of them is dropped.
    let newcomer = timeout(NEWCOMER_TIMEOUT, async {
        let client = ledger.dialler(0, 0).channel().await.expect("a connection");
        let mut health = tonic::client::Grpc::new(client);
        health.ready().await.expect("it is served");
    });
    newcomer.await.expect("a newcomer gets in");
    honest.wait(50).await;
    assert_eq!(raft_terms(&ledger).await, terms, "an election");
    check_memory(&ledger);
    drop((open, mute));
}
