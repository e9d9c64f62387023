//! Proxies between members, whose ways a test can shut, delay or narrow.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::pending;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep_until};

use crate::ledger::Ledger;

/// On a slow line: this many bytes, and a pause. 63 kB/s, half of what the slowest lines between bureaus have.
const SLOW: (usize, Duration) = (1 << 13, Duration::from_millis(130));
/// Bytes that a connection puts on a wire before the next one has its turn.
const TURN_BYTES: usize = 1 << 12;
/// A wire makes up for so much idle time: else every timer that is late would lower its rate.
const OVERSLEPT: Duration = Duration::from_millis(20);

/// The way from one member to another.
pub(crate) struct Way {
    pub(crate) from: usize,
    pub(crate) to: usize,
    address: String,
    pub(crate) connections: Arc<Mutex<Vec<Connection>>>,
    /// No new connection is let in.
    pub(crate) shut: Arc<AtomicBool>,
    pub(crate) line: Arc<Line>,
}

/// What a way makes of bytes.
#[derive(Default)]
pub(crate) struct Line {
    /// It carries few at a time.
    pub(crate) slow: AtomicBool,
    /// Each takes so long.
    pub(crate) latency_ms: AtomicU64,
    /// They wait for their turn on it.
    pub(crate) wire: OnceLock<Arc<Wire>>,
}

/// A connection that the proxy carries.
pub(crate) struct Connection {
    bytes: Arc<AtomicU64>,
    pub(crate) task: AbortHandle,
}

/// A line of a fixed rate. All connections of the ways that lead over it share that rate, in both directions.
pub(crate) struct Wire {
    bytes_per_second: u32,
    /// When it has carried all that it was given.
    free_at: Mutex<Instant>,
}

impl Wire {
    pub(crate) fn new(bytes_per_second: u32) -> Arc<Self> {
        Arc::new(Self { bytes_per_second, free_at: Mutex::new(Instant::now()) })
    }

    /// When so many bytes will have crossed it, behind all that it was given before.
    fn carry(&self, bytes: usize) -> Instant {
        let takes = Duration::from_secs(bytes as u64) / self.bytes_per_second;
        let mut free_at = self.free_at.lock().unwrap_or_else(PoisonError::into_inner);
        *free_at = (*free_at).max(Instant::now() - OVERSLEPT) + takes;
        *free_at
    }
}

impl Way {
    /// The ways from each of a ledger's members to each other one.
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
        let line = Arc::new(Line::default());
        let (carried, is_shut, its_line) = (Arc::clone(&connections), Arc::clone(&shut), Arc::clone(&line));
        drop(tokio::spawn(async move {
            while let Ok((near, _)) = listener.accept().await {
                let far = TcpStream::connect(&target).await;
                let Some(far) = far.ok().filter(|_| !is_shut.load(Ordering::Relaxed)) else { continue };
                let bytes = Arc::new(AtomicU64::new(0));
                let (counted, line) = (Arc::clone(&bytes), Arc::clone(&its_line));
                let carrying = tokio::spawn(async move {
                    near.set_nodelay(true).and(far.set_nodelay(true)).expect("a socket");
                    let ((from_near, to_near), (from_far, to_far)) = (near.into_split(), far.into_split());
                    tokio::select! {
                        () = pump(from_near, to_far, &counted, &line) => {}
                        () = pump(from_far, to_near, &counted, &line) => {}
                    }
                });
                let connection = Connection { bytes, task: carrying.abort_handle() };
                carried.lock().unwrap_or_else(PoisonError::into_inner).push(connection);
            }
        }));
        Self { from, to, address, connections, shut, line }
    }

    /// Ends what stands, and lets no new connection in.
    pub(crate) fn shut(&self) {
        self.shut.store(true, Ordering::Relaxed);
        let connections = self.connections.lock().unwrap_or_else(PoisonError::into_inner);
        connections.iter().for_each(|connection| connection.task.abort());
    }

    /// Bytes of each connection that stands, oldest first.
    pub(crate) fn bytes(&self) -> Vec<u64> {
        let mut connections = self.connections.lock().unwrap_or_else(PoisonError::into_inner);
        connections.retain(|connection| !connection.task.is_finished());
        connections.iter().map(|connection| connection.bytes.load(Ordering::Relaxed)).collect()
    }
}

/// The setting by which a member reaches the others in these ways alone.
pub(crate) fn addresses(ways: &[Way], member: usize) -> String {
    let ways = ways.iter().filter(|way| way.from == member);
    let addresses: Vec<String> = ways.map(|way| format!("{}={}", way.to + 1, way.address)).collect();
    format!("peer.addresses={}", addresses.join(","))
}

async fn pump(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    bytes: &AtomicU64,
    line: &Line,
) {
    let (sent, mut on_the_way) = mpsc::unbounded_channel::<(Instant, Vec<u8>)>();
    let take = async {
        let sent = sent;
        let mut buffer = vec![0; 1 << 16];
        loop {
            let is_slow = line.slow.load(Ordering::Relaxed);
            let wire = line.wire.get();
            let length = if is_slow { SLOW.0 } else { wire.map_or(buffer.len(), |_| TURN_BYTES) };
            let Ok(read @ 1..) = from.read(&mut buffer[..length]).await else { return };
            if is_slow {
                tokio::time::sleep(SLOW.1).await;
            }
            if let Some(wire) = wire {
                sleep_until(wire.carry(read)).await;
            }
            bytes.fetch_add(read as u64, Ordering::Relaxed);
            let latency = Duration::from_millis(line.latency_ms.load(Ordering::Relaxed));
            if sent.send((Instant::now() + latency, buffer[..read].to_vec())).is_err() {
                return;
            }
        }
    };
    let deliver = async {
        while let Some((due, bytes)) = on_the_way.recv().await {
            sleep_until(due).await;
            if to.write_all(&bytes).await.is_err() {
                return;
            }
        }
    };
    // What was taken is delivered, also after the last.
    tokio::select! {
        () = take.then(|()| pending()) => {}
        () = deliver => {}
    }
}
