//! Proxies between members, with which a test can cut, delay or throttle their links.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::pending;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep_until};

use crate::ledger::Ledger;

/// A slow link sends this many bytes, then pauses: 63 kB/s, half the speed of the bureaus' slowest links.
const SLOW: (usize, Duration) = (1 << 13, Duration::from_millis(130));
/// The bytes that a connection sends through a bottleneck before the next one has its turn.
const TURN_BYTES: usize = 1 << 12;
/// A bottleneck makes up for this much idle time. Otherwise every late timer would lower its rate.
const TIMER_SLACK: Duration = Duration::from_millis(20);

pub(crate) struct Link {
    pub(crate) from: usize,
    pub(crate) to: usize,
    address: String,
    pub(crate) connections: Arc<Mutex<Vec<Connection>>>,
    /// Set to refuse new connections.
    pub(crate) shut: Arc<AtomicBool>,
    pub(crate) shaping: Arc<Shaping>,
}

/// How a link delays and throttles its traffic.
#[derive(Default)]
pub(crate) struct Shaping {
    /// Whether it is throttled to `SLOW`.
    pub(crate) slow: AtomicBool,
    /// The delay added in each direction.
    pub(crate) latency_ms: AtomicU64,
    /// A bandwidth limit that it shares with other links.
    pub(crate) bottleneck: OnceLock<Arc<Bottleneck>>,
}

pub(crate) struct Connection {
    bytes: Arc<AtomicU64>,
    pub(crate) task: AbortHandle,
}

/// A fixed bandwidth. All connections of the links that use it share that rate, in both directions.
pub(crate) struct Bottleneck {
    bytes_per_second: u32,
    /// When everything queued so far will have been sent.
    free_at: Mutex<Instant>,
}

impl Bottleneck {
    pub(crate) fn new(bytes_per_second: u32) -> Arc<Self> {
        Arc::new(Self { bytes_per_second, free_at: Mutex::new(Instant::now()) })
    }

    /// Queues `bytes` behind all earlier ones, and returns when they will have been sent.
    fn reserve(&self, bytes: usize) -> Instant {
        let takes = Duration::from_secs(bytes as u64) / self.bytes_per_second;
        let mut free_at = self.free_at.lock();
        *free_at = (*free_at).max(Instant::now() - TIMER_SLACK) + takes;
        *free_at
    }
}

impl Link {
    /// Opens the links from each of a ledger's members to each other one.
    pub(crate) async fn open_all(ledger: &Ledger) -> Vec<Self> {
        let mut all = Vec::new();
        for (from, to) in [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)] {
            let target = ledger.founding.founders[to].contact.peer_address.clone();
            all.push(Self::open(from, to, target).await);
        }
        all
    }

    async fn open(from: usize, to: usize, target: String) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("it is bound").to_string();
        let connections = Arc::new(Mutex::new(Vec::new()));
        let shut = Arc::new(AtomicBool::new(false));
        let shaping = Arc::new(Shaping::default());
        let (carried, is_shut, link_shaping) =
            (Arc::clone(&connections), Arc::clone(&shut), Arc::clone(&shaping));
        drop(tokio::spawn(async move {
            while let Ok((near, _)) = listener.accept().await {
                let far = TcpStream::connect(&target).await;
                let Some(far) = far.ok().filter(|_| !is_shut.load(Ordering::Relaxed)) else { continue };
                let bytes = Arc::new(AtomicU64::new(0));
                let (counted, shaping) = (Arc::clone(&bytes), Arc::clone(&link_shaping));
                let carrying = tokio::spawn(async move {
                    near.set_nodelay(true).and(far.set_nodelay(true)).expect("a socket");
                    let ((from_near, to_near), (from_far, to_far)) = (near.into_split(), far.into_split());
                    tokio::select! {
                        () = pump(from_near, to_far, &counted, &shaping) => {}
                        () = pump(from_far, to_near, &counted, &shaping) => {}
                    }
                });
                let connection = Connection { bytes, task: carrying.abort_handle() };
                carried.lock().push(connection);
            }
        }));
        Self { from, to, address, connections, shut, shaping }
    }

    /// Closes the open connections and refuses new ones.
    pub(crate) fn shut(&self) {
        self.shut.store(true, Ordering::Relaxed);
        let connections = self.connections.lock();
        connections.iter().for_each(|connection| connection.task.abort());
    }

    /// The bytes carried by each open connection, oldest first.
    pub(crate) fn bytes(&self) -> Vec<u64> {
        let mut connections = self.connections.lock();
        connections.retain(|connection| !connection.task.is_finished());
        connections.iter().map(|connection| connection.bytes.load(Ordering::Relaxed)).collect()
    }
}

/// The setting that makes a member reach the others only through these links.
pub(crate) fn addresses(links: &[Link], member: usize) -> String {
    let links = links.iter().filter(|link| link.from == member);
    let addresses: Vec<String> = links.map(|link| format!("{}={}", link.to + 1, link.address)).collect();
    format!("peer.addresses={}", addresses.join(","))
}

async fn pump(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    bytes: &AtomicU64,
    shaping: &Shaping,
) {
    let (sent, mut in_transit) = mpsc::unbounded_channel::<(Instant, Vec<u8>)>();
    let take = async {
        let sent = sent;
        let mut buffer = vec![0; 1 << 16];
        loop {
            let is_slow = shaping.slow.load(Ordering::Relaxed);
            let bottleneck = shaping.bottleneck.get();
            let length = if is_slow { SLOW.0 } else { bottleneck.map_or(buffer.len(), |_| TURN_BYTES) };
            let Ok(read @ 1..) = from.read(&mut buffer[..length]).await else { return };
            if is_slow {
                tokio::time::sleep(SLOW.1).await;
            }
            if let Some(bottleneck) = bottleneck {
                sleep_until(bottleneck.reserve(read)).await;
            }
            bytes.fetch_add(read as u64, Ordering::Relaxed);
            let latency = Duration::from_millis(shaping.latency_ms.load(Ordering::Relaxed));
            if sent.send((Instant::now() + latency, buffer[..read].to_vec())).is_err() {
                return;
            }
        }
    };
    let deliver = async {
        while let Some((due, bytes)) = in_transit.recv().await {
            sleep_until(due).await;
            if to.write_all(&bytes).await.is_err() {
                return;
            }
        }
    };
    // Keep delivering the bytes in transit after the sender has closed.
    tokio::select! {
        () = take.then(|()| pending()) => {}
        () = deliver => {}
    }
}
