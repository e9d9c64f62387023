//! From a listener to connections whose other end is known, and to their end.
//!
//! A connection over a cap is closed: at once where unfinished handshakes are too many, else after its handshake (only then
//! its bureau is known) and before a byte of HTTP was read from it. Its client sees the connection end before HTTP/2's first
//! frame, so it knows that no call of it was read.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use futures::Stream;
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
use super::connections::{Closed, ClosedCounts, Connections, Full, Handshake, Watcher};
use super::trust::{Purpose, Refusal, Trust};
use super::verifier::handshake_fault;
use crate::supervisor::Supervisor;
use crate::tcp;

/// Connections that are shaken but not yet taken by the server.
const WAITING_MAX: usize = 64;
/// How long the loop rests when the machine has no descriptors left; accepting again at once would spin.
const REST: Duration = Duration::from_millis(100);

/// How long a connection that was refused may take to read why.
const LINGER: Duration = Duration::from_secs(1);
/// Connections that take that time at once; others are closed without it.
const LINGERING_MAX: usize = 256;
/// Reads of up to 1 KiB from such a connection.
const LINGER_READS_MAX: usize = 64;
/// Between two refusals in the log, at least.
const LOG_PAUSE: Duration = Duration::from_secs(1);
/// Between two looks at whose time is over.
const SWEEP: Duration = Duration::from_secs(1);

/// Bounds of an accept loop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcceptOptions {
    /// How long a handshake may take, and how long its caller may say nothing after it: 10 s.
    pub handshake_timeout: Duration,
    /// Unfinished handshakes, at least 1: 256. At the cap one of the host with most of them gives way to who comes from another, or
    /// one that takes over a second; if there is none, who comes next is closed.
    pub handshakes_max: usize,
    /// Open connections, at least 1: 4,096. Who comes later is closed after its handshake.
    pub connections_max: usize,
    /// Open connections of one bureau, at least 1: 1,024.
    pub connections_per_bureau_max: usize,
    /// Open connections without a certificate, where the port lets them in: 256.
    pub anonymous_connections_max: usize,
    /// How old a connection may become before it is cut: none = any age. Above the age at which HTTP asks it to end.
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

/// The stream of accepted connections, for tonic's `serve_with_incoming`. Dropping it ends the loop and closes the port.
#[derive(Debug)]
pub struct Incoming {
    connections: mpsc::Receiver<Connection>,
    port: Option<Port>,
    counts: ClosedCounts,
}

/// The listening end of an [`Incoming`]: closes the port while connections that stand are still served.
#[derive(Debug)]
pub struct Port(JoinHandle<()>);

/// Why a connection did not come about.
#[derive(Debug, Error)]
enum HandshakeError {
    #[error("{}", handshake_fault(.0))]
    Io(#[from] io::Error),
    #[error("no handshake within {} ms", .0.as_millis())]
    TimedOut(Duration),
    /// As a load balancer's TCP check does.
    #[error("it closed the connection without sending anything")]
    Probe,
    #[error("{0}")]
    NoTls(&'static str),
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error(transparent)]
    Full(#[from] Full),
}

/// What is left of a connection that did not come about.
struct Failed {
    error: HandshakeError,
    /// To let the other side read why.
    stream: Option<TcpStream>,
}

impl<E: Into<HandshakeError>> From<E> for Failed {
    fn from(error: E) -> Self {
        Self { error: error.into(), stream: None }
    }
}

struct Loop {
    acceptor: TlsAcceptor,
    trust: Arc<Trust>,
    open: Connections,
    connections: mpsc::Sender<Connection>,
    lingering: Semaphore,
    /// When a refusal was last logged.
    logged: Mutex<Option<Instant>>,
}

/// Accepts until the stream is dropped. A handshake that fails costs nobody else anything.
///
/// Needs a tokio runtime: handshakes run as tasks of the one that calls.
#[must_use]
pub fn accept(
    listener: TcpListener,
    config: Arc<ServerConfig>,
    trust: Arc<Trust>,
    options: AcceptOptions,
    supervisor: &dyn Supervisor,
) -> Incoming {
    let (sender, connections) = mpsc::channel(WAITING_MAX);
    let open = Connections::new(options);
    let counts = open.counts().clone();
    supervisor.spawn("ending old connections", Box::pin(sweep(open.watcher(), Arc::downgrade(&trust))));
    let lingering = Semaphore::new(LINGERING_MAX);
    let accepting = Loop {
        acceptor: TlsAcceptor::from(config),
        trust,
        open,
        connections: sender,
        lingering,
        logged: Mutex::default(),
    };
    let port = Port(supervisor.spawn("accepting connections", Box::pin(Arc::new(accepting).run(listener))));
    Incoming { connections, port: Some(port), counts }
}

/// Ends connections whose time is over, as long as there may be any. By the wall clock where certificates are concerned, so
/// that a machine that slept, or whose clock was set, is not late.
async fn sweep(open: Watcher, trust: Weak<Trust>) {
    loop {
        tokio::time::sleep(SWEEP).await;
        let (Some(open), Some(trust)) = (open.upgrade(), trust.upgrade()) else { return };
        trust.cut_expired(UnixTime::now());
        open.sweep();
    }
}

impl Incoming {
    /// The listening end, once.
    pub const fn port(&mut self) -> Option<Port> {
        self.port.take()
    }

    /// What the port closes by itself, as it is counted.
    #[must_use]
    pub fn closed(&self) -> ClosedCounts {
        self.counts.clone()
    }
}

impl Port {
    /// Closes the port; it is free when this returns. The stream ends after the handshakes that are under way.
    pub async fn close(self) {
        self.0.abort();
        // What it answers is that it was aborted.
        drop(self.0.await);
    }
}

impl Stream for Incoming {
    type Item = io::Result<Connection>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.connections.poll_recv(context).map(|connection| connection.map(Ok))
    }
}

impl Loop {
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
                    self.open.under_way(id, tokio::spawn(connecting).abort_handle());
                }
                Err(error) => {
                    tracing::error!(%error, "cannot accept a connection");
                    tokio::time::sleep(REST).await;
                }
            }
        }
    }

    async fn connect(self: Arc<Self>, stream: TcpStream, remote_address: SocketAddr, handshake: Handshake) {
        let limit = self.open.options().handshake_timeout;
        let shaken = timeout(limit, self.shake_hands(stream, remote_address)).await;
        // Who is over a cap, and slow to read it, keeps nobody else from a handshake.
        drop(handshake);
        let Failed { error, stream } = match shaken {
            // Nobody takes it only when the port is being closed, and it with the port.
            Ok(Ok(connection)) => return drop(self.connections.send(connection).await),
            Ok(Err(failed)) => failed,
            Err(_) => HandshakeError::TimedOut(limit).into(),
        };
        let Some(reason) = error.reason() else { return };
        self.open.counts().count(reason);
        // They come in crowds, from anybody: a metric counts them, and the log has one a second.
        if matches!(error, HandshakeError::Full(_)) || !self.is_to_log() {
            tracing::debug!(%remote_address, %error, "refused a connection");
        } else {
            tracing::warn!(%remote_address, %error, "refused a connection");
        }
        if let (Some(stream), Ok(_place)) = (stream, self.lingering.try_acquire()) {
            linger(stream).await;
        }
    }

    fn is_to_log(&self) -> bool {
        let mut logged = self.logged.lock().unwrap_or_else(PoisonError::into_inner);
        let is_due = logged.is_none_or(|logged| logged.elapsed() >= LOG_PAUSE);
        if is_due {
            *logged = Some(Instant::now());
        }
        is_due
    }

    async fn shake_hands(&self, stream: TcpStream, remote_address: SocketAddr) -> Result<Connection, Failed> {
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
        let (_, session) = stream.get_ref();
        let (identity, guard) = match session.peer_certificates() {
            Some(chain) => {
                let (identity, guard) = self.trust.enter(chain, Purpose::Client)?;
                (Some(Arc::new(identity)), guard)
            }
            None => (None, self.trust.enter_anonymous()),
        };
        let bureau = identity.as_ref().map(|identity| identity.bureau);
        match self.open.enter(bureau, guard.cutter()) {
            Ok(place) => {
                let info = ConnectionInfo { remote_address, identity };
                Ok(Connection::new(stream, guard, info, place))
            }
            Err(full) => {
                // An end that says that it is one; a client that has gone needs none.
                drop(stream.shutdown().await);
                Err(Failed { error: full.into(), stream: Some(stream.into_inner().0) })
            }
        }
    }
}

/// What a misconfigured load balancer does, if a connection starts with these bytes.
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

/// Lets the other side read why the connection ends: closing a socket with unread bytes in it would take back the last bytes
/// that were sent (RFC 9293 3.10.7.4: a reset).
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
    // Whatever it ends with, the connection ends.
    drop(timeout(LINGER, read).await);
}

impl HandshakeError {
    /// How it is counted; a probe is no fault.
    const fn reason(&self) -> Option<Closed> {
        match self {
            Self::Probe => None,
            Self::Io(_) | Self::Refused(_) | Self::NoTls(_) => Some(Closed::Handshake),
            Self::TimedOut(_) => Some(Closed::HandshakeTimeout),
            Self::Full(full) => Some(full.reason()),
        }
    }
}
