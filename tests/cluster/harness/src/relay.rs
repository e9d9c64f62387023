//! A TCP relay with which a test can cut, silence, delay or throttle a link.

use std::net::SocketAddr;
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

/// A slow link sends this many bytes, then pauses: 63 kB/s, half the speed of the bureaus' slowest links.
const SLOW: (usize, Duration) = (1 << 13, Duration::from_millis(130));
/// The bytes that a connection sends through a bottleneck before the next one has its turn.
const TURN_BYTES: usize = 1 << 12;
/// A bottleneck makes up for this much idle time. Otherwise every late timer would lower its rate.
const TIMER_SLACK: Duration = Duration::from_millis(20);

/// Forwards connections from a loopback port until its runtime ends.
pub struct Relay {
    /// The address to call instead of the target's.
    pub address: SocketAddr,
    /// Its connections, oldest first.
    pub connections: Arc<Mutex<Vec<Connection>>>,
    /// Set to refuse new connections.
    pub shut: Arc<AtomicBool>,
    /// How it treats their traffic.
    pub shaping: Arc<Shaping>,
}

/// How a link delays and throttles its traffic.
#[derive(Default)]
pub struct Shaping {
    /// Whether it is throttled to `SLOW`.
    pub slow: AtomicBool,
    /// The delay added in each direction.
    pub latency_ms: AtomicU64,
    /// A bandwidth limit that it shares with other links.
    pub bottleneck: OnceLock<Arc<Bottleneck>>,
}

/// One connection through a relay.
pub struct Connection {
    traffic: Arc<Traffic>,
    /// Aborting it closes both ends.
    pub task: AbortHandle,
}

#[derive(Default)]
struct Traffic {
    bytes: AtomicU64,
    is_silenced: AtomicBool,
}

/// A fixed bandwidth. All connections of the links that use it share that rate, in both directions.
pub struct Bottleneck {
    bytes_per_second: u32,
    /// When everything queued so far will have been sent.
    free_at: Mutex<Instant>,
}

impl Bottleneck {
    /// A limit that no link uses yet.
    pub fn new(bytes_per_second: u32) -> Arc<Self> {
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

impl Relay {
    /// Listens on a free port. Until `target` listens, connections are closed.
    pub async fn open(target: String) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("it is bound");
        let connections = Arc::new(Mutex::new(Vec::new()));
        let shut = Arc::new(AtomicBool::new(false));
        let shaping = Arc::new(Shaping::default());
        let (carried, is_shut, link_shaping) =
            (Arc::clone(&connections), Arc::clone(&shut), Arc::clone(&shaping));
        drop(tokio::spawn(async move {
            while let Ok((near, _)) = listener.accept().await {
                let far = TcpStream::connect(&target).await;
                let Some(far) = far.ok().filter(|_| !is_shut.load(Ordering::Relaxed)) else { continue };
                let traffic = Arc::new(Traffic::default());
                let (counted, shaping) = (Arc::clone(&traffic), Arc::clone(&link_shaping));
                let carrying = tokio::spawn(async move {
                    near.set_nodelay(true).and(far.set_nodelay(true)).expect("a socket");
                    let ((from_near, to_near), (from_far, to_far)) = (near.into_split(), far.into_split());
                    tokio::select! {
                        () = pump(from_near, to_far, &counted, &shaping) => {}
                        () = pump(from_far, to_near, &counted, &shaping) => {}
                    }
                });
                let connection = Connection { traffic, task: carrying.abort_handle() };
                carried.lock().push(connection);
            }
        }));
        Self { address, connections, shut, shaping }
    }

    /// Closes the open connections and refuses new ones.
    pub fn shut(&self) {
        self.shut.store(true, Ordering::Relaxed);
        let connections = self.connections.lock();
        connections.iter().for_each(|connection| connection.task.abort());
    }

    /// Stops carrying the open connections without closing them, as when a router disappears.
    pub fn silence(&self) {
        let connections = self.connections.lock();
        connections
            .iter()
            .for_each(|connection| connection.traffic.is_silenced.store(true, Ordering::SeqCst));
    }

    /// The bytes carried by each open connection, oldest first.
    pub fn bytes(&self) -> Vec<u64> {
        let mut connections = self.connections.lock();
        connections.retain(|connection| !connection.task.is_finished());
        connections.iter().map(|connection| connection.traffic.bytes.load(Ordering::Relaxed)).collect()
    }
}

async fn pump(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    traffic: &Traffic,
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
            if traffic.is_silenced.load(Ordering::SeqCst) {
                return pending().await;
            }
            if is_slow {
                tokio::time::sleep(SLOW.1).await;
            }
            if let Some(bottleneck) = bottleneck {
                sleep_until(bottleneck.reserve(read)).await;
            }
            traffic.bytes.fetch_add(read as u64, Ordering::Relaxed);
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
