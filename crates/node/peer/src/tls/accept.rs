//! Accepts and authenticates connections, and closes them when they expire.
//!
//! A connection over a cap is closed. That happens at once if there are too many unfinished handshakes.
//! Otherwise it happens after the handshake, when the bureau is known, and before any HTTP is read. The
//! client sees the connection end before HTTP/2's first frame, so it knows that none of its calls was read.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use futures::Stream;
use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls_pki_types::UnixTime;
use thiserror::Error;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use super::connection::{Connection, ConnectionInfo};
use super::connections::{Closed, ClosedCounts, Connections, Full, Group, Handshake, WeakConnections};
use super::ledger_trust::LedgerTrust;
use super::role::Role;
use super::trust::{Purpose, Refusal, Trust};
use crate::supervisor::Supervisor;
use crate::tcp;

/// The most connections that have finished their handshake and wait for the server.
const WAITING_MAX: usize = 64;
/// How long the loop waits when the machine is out of file descriptors. Accepting again at once would spin.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// How long a refused client has to read the reason.
const LINGER_TIMEOUT: Duration = Duration::from_secs(1);
/// The most connections that linger at once. Others are closed immediately.
const LINGERING_MAX: usize = 256;
/// The most reads of up to 1 KiB from a lingering connection.
const LINGER_READS_MAX: usize = 64;
const LOG_INTERVAL: Duration = Duration::from_secs(1);
/// The interval between checks for expired connections.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

/// The limits of an accept loop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcceptOptions {
    /// How long a handshake may take, and how long the client may be silent after it. 10 s by default.
    pub handshake_timeout: Duration,
    /// The most unfinished handshakes. At least 1; 256 by default. At the cap, a new connection evicts a
    /// handshake of another host that has the most, or one over a second old, or else is closed.
    pub handshakes_max: usize,
    /// The most open connections. At least 1; 4,096 by default. Others are closed after their handshake.
    pub connections_max: usize,
    /// The most open connections of one bureau. At least 1; 1,024 by default.
    pub connections_per_bureau_max: usize,
    /// The most open connections without a certificate, if the port allows them. 256 by default.
    pub anonymous_connections_max: usize,
    /// The age at which a connection is cut, if any. It should exceed the age at which HTTP asks to close.
    pub age_max: Option<Duration>,
}

impl Default for AcceptOptions {
    fn default() -> Self {
        Self {
            handshake_timeout: Duration::from_secs(10),
            handshakes_max: 256,
            connections_max: 4096,
            connections_per_bureau_max: 1024,
            anonymous_connections_max: 256,
            age_max: None,
        }
    }
}

/// Accepted connections, for tonic's `serve_with_incoming`. Dropping it ends the loop and closes the port.
#[derive(Debug)]
pub struct Incoming {
    connections: mpsc::Receiver<Connection>,
    port: Option<Port>,
    counts: ClosedCounts,
}

/// The listener of an [`Incoming`]. It can close the port while open connections are still served.
#[derive(Debug)]
pub struct Port(JoinHandle<()>);

#[derive(Debug, Error)]
enum HandshakeError {
    #[error("{}", muniment_io::tls::handshake_fault(.0))]
    Io(#[from] io::Error),
    #[error("no handshake within {} ms", .0.as_millis())]
    TimedOut(Duration),
    /// A load balancer's TCP check does this.
    #[error("it closed the connection without sending anything")]
    Probe,
    #[error("{0}")]
    NoTls(&'static str),
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error(transparent)]
    Full(#[from] Full),
}

struct Failed {
    error: HandshakeError,
    /// The socket, kept so that the client can read the reason.
    stream: Option<TcpStream>,
}

impl<E: Into<HandshakeError>> From<E> for Failed {
    fn from(error: E) -> Self {
        Self { error: error.into(), stream: None }
    }
}

struct AcceptLoop {
    acceptor: TlsAcceptor,
    trust: Arc<Trust>,
    ledger: Option<Arc<LedgerTrust>>,
    open: Connections,
    connections: mpsc::Sender<Connection>,
    lingering: Semaphore,
    /// When a refusal was last logged.
    logged: Mutex<Option<Instant>>,
}

/// Accepts connections until the stream is dropped. A failed handshake does not affect other connections.
///
/// Needs a tokio runtime. Handshakes run as tasks on the caller's runtime.
#[must_use]
pub fn accept(
    listener: TcpListener,
    config: Arc<ServerConfig>,
    trust: Arc<Trust>,
    ledger: Option<Arc<LedgerTrust>>,
    options: AcceptOptions,
    supervisor: &dyn Supervisor,
) -> Incoming {
    let (sender, connections) = mpsc::channel(WAITING_MAX);
    let open = Connections::new(options);
    let counts = open.counts().clone();

    let weak_ledger = ledger.as_ref().map_or_else(Weak::new, Arc::downgrade);
    let sweeping = sweep(open.downgrade(), Arc::downgrade(&trust), weak_ledger);
    supervisor.spawn("ending old connections", Box::pin(sweeping));

    let lingering = Semaphore::new(LINGERING_MAX);
    let accepting = AcceptLoop {
        acceptor: TlsAcceptor::from(config),
        trust,
        ledger,
        open,
        connections: sender,
        lingering,
        logged: Mutex::default(),
    };

    let port = Port(supervisor.spawn("accepting connections", Box::pin(Arc::new(accepting).run(listener))));
    Incoming { connections, port: Some(port), counts }
}

/// Cuts expired connections for as long as the port or any connection exists. Certificates are checked
/// against the wall clock, so that a suspended machine or a clock change does not delay the cut.
async fn sweep(open: WeakConnections, trust: Weak<Trust>, ledger: Weak<LedgerTrust>) {
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        let (Some(open), Some(trust)) = (open.upgrade(), trust.upgrade()) else { return };
        trust.cut_expired(UnixTime::now());
        if let Some(ledger) = ledger.upgrade() {
            ledger.cut_refused(UnixTime::now());
        }
        open.sweep();
    }
}

impl Incoming {
    /// Takes the listener. Later calls return `None`.
    pub const fn port(&mut self) -> Option<Port> {
        self.port.take()
    }

    /// The counters of the connections that the port closes.
    #[must_use]
    pub fn closed(&self) -> ClosedCounts {
        self.counts.clone()
    }
}

impl Port {
    /// Closes the port; it is free when this returns. The stream ends after the pending handshakes.
    pub async fn close(self) {
        self.0.abort();
        // The result only says that the task was aborted.
        drop(self.0.await);
    }
}

impl Stream for Incoming {
    type Item = io::Result<Connection>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.connections.poll_recv(context).map(|connection| connection.map(Ok))
    }
}

impl AcceptLoop {
    async fn run(self: Arc<Self>, listener: TcpListener) {
        loop {
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                () = self.connections.closed() => return,
            };

            match accepted {
                Ok((stream, remote_address)) => {
                    let Some(handshake) = self.open.begin_handshake(remote_address.ip()) else {
                        tracing::debug!(%remote_address, "closed a connection: too many handshakes");
                        continue;
                    };

                    let id = handshake.id();
                    let connecting = Arc::clone(&self).connect(stream, remote_address, handshake);
                    self.open.set_handshake_task(id, tokio::spawn(connecting).abort_handle());
                }
                Err(error) => {
                    tracing::error!(%error, "cannot accept a connection");
                    tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                }
            }
        }
    }

    async fn connect(self: Arc<Self>, stream: TcpStream, remote_address: SocketAddr, handshake: Handshake) {
        let limit = self.open.options().handshake_timeout;
        let result = timeout(limit, self.shake_hands(stream, remote_address, handshake)).await;

        let Failed { error, stream } = match result {
            // Sending fails only if the port is closing, and the connection is then dropped with it.
            Ok(Ok(connection)) => return drop(self.connections.send(connection).await),
            Ok(Err(failed)) => failed,
            Err(_) => HandshakeError::TimedOut(limit).into(),
        };

        let Some(reason) = error.reason() else { return };
        self.open.counts().count(reason);
        // Anyone can cause refusals in bulk, so a metric counts them and the log has one per second.
        if matches!(error, HandshakeError::Full(_)) || !self.should_log() {
            tracing::debug!(%remote_address, %error, "refused a connection");
        } else {
            tracing::warn!(%remote_address, %error, "refused a connection");
        }

        if let (Some(stream), Ok(_permit)) = (stream, self.lingering.try_acquire()) {
            linger(stream).await;
        }
    }

    fn should_log(&self) -> bool {
        let mut logged = self.logged.lock();
        let is_due = logged.is_none_or(|logged| logged.elapsed() >= LOG_INTERVAL);
        if is_due {
            *logged = Some(Instant::now());
        }
        is_due
    }

    /// Releases the slot `handshake`, so that a refused client that reads slowly does not block other handshakes.
    async fn shake_hands(
        &self,
        stream: TcpStream,
        remote_address: SocketAddr,
        handshake: Handshake,
    ) -> Result<Connection, Failed> {
        let mut start = [0; 4];
        match stream.peek(&mut start).await {
            Ok(0) | Err(_) => return Err(HandshakeError::Probe.into()),
            Ok(_) => {}
        }

        if let Some(what) = not_tls(start) {
            return Err(Failed { error: HandshakeError::NoTls(what), stream: Some(stream) });
        }

        tcp::send_promptly(&stream)?;
        let mut stream = match self.acceptor.accept(stream).into_fallible().await {
            Ok(stream) => stream,
            Err((error, stream)) => return Err(Failed { error: error.into(), stream: Some(stream) }),
        };

        // A client that is told of a cap must find the slot free.
        drop(handshake);

        let (_, session) = stream.get_ref();
        let (identity, guard) = match session.peer_certificates() {
            Some(chain) => {
                let outsider = self.ledger.as_ref().and_then(|ledger| ledger.enter(chain));
                let (identity, guard) =
                    outsider.unwrap_or_else(|| self.trust.enter(chain, Purpose::Client))?;
                let identity = Arc::new(identity);
                if let Some(ledger) = self.ledger.as_ref().filter(|_| !identity.is_outside) {
                    ledger.watch(&identity, guard.cutter());
                }
                (Some(identity), guard)
            }
            None => (None, self.trust.enter_anonymous()),
        };

        let group = identity.as_ref().map_or(Group::Anonymous, |bearer| match bearer.role {
            Role::Admin => Group::Administrators(bearer.bureau),
            _ => Group::Bureau(bearer.bureau),
        });

        match self.open.enter(group, guard.cutter()) {
            Ok(slot) => {
                let info = ConnectionInfo { remote_address, identity, cutter: guard.cutter() };
                Ok(Connection::new(stream, guard, info, slot))
            }
            Err(full) => {
                // Close TLS cleanly. An error means that the client has already gone.
                drop(stream.shutdown().await);
                Err(Failed { error: full.into(), stream: Some(stream.into_inner().0) })
            }
        }
    }
}

/// Returns advice if a connection's first bytes show a misconfigured load balancer.
const fn not_tls(start: [u8; 4]) -> Option<&'static str> {
    match &start {
        b"PROX" | b"\r\n\r\n" => Some("it sent a PROXY protocol header; turn that off in the load balancer"),
        b"GET " | b"HEAD" | b"POST" | b"OPTI" | b"PRI " => Some(
            "it sent HTTP without TLS; a load balancer must pass TCP through, and check this port by TCP or \
             /readyz on the internal port",
        ),
        _ => None,
    }
}

/// Lets the client read why the connection ends. Closing a socket with unread bytes sends a reset, which can
/// discard the last bytes sent (RFC 9293 3.10.7.4).
async fn linger(mut stream: TcpStream) {
    let read = async {
        stream.shutdown().await?;
        let mut bytes = [0; 1024];
        for _ in 0..LINGER_READS_MAX {
            if stream.read(&mut bytes).await? == 0 {
                break;
            }
        }
        io::Result::Ok(())
    };
    // The connection is closed whatever the result.
    drop(timeout(LINGER_TIMEOUT, read).await);
}

impl HandshakeError {
    /// The reason to count the failure under. A probe is not counted.
    const fn reason(&self) -> Option<Closed> {
        match self {
            Self::Probe => None,
            Self::Io(_) | Self::Refused(_) | Self::NoTls(_) => Some(Closed::Handshake),
            Self::TimedOut(_) => Some(Closed::HandshakeTimeout),
            Self::Full(full) => Some(full.reason()),
        }
    }
}
