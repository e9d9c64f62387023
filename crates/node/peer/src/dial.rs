//! Dialling one node, with back-off.

use std::io;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use hyper_util::rt::TokioIo;
use muniment_io::tls::handshake_fault;
use parking_lot::Mutex;
use rustls::ClientConfig;
use rustls_pki_types::ServerName;
use thiserror::Error;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::preface::{AfterPreface, PREFACE};
use crate::tcp;
use crate::tls::{Guarded, Purpose, Refusal, Trust};

/// The first pause after a failed dial; each further one doubles it.
const PAUSE_MIN: Duration = Duration::from_millis(50);
/// The longest pause. A restarted node is reached within this time.
const PAUSE_MAX: Duration = Duration::from_secs(1);

pub(crate) type Dialled = TokioIo<AfterPreface<Guarded<TlsStream<TcpStream>>>>;

#[derive(Clone, Debug, Error)]
pub(crate) enum DialError {
    #[error("{0}")]
    Io(String),
    /// The node refuses this process's certificate.
    #[error("{0}")]
    Alerted(String),
    #[error("it closed the connection after the handshake")]
    Closed,
    #[error("not connected within {} ms", .0.as_millis())]
    TimedOut(Duration),
    /// This process refuses the node's certificate.
    #[error("{0}")]
    Refused(String),
    #[error("the dial panicked; report this bug with the log")]
    Panicked,
    #[error("waiting to redial after a failure: {0}")]
    Pausing(Box<Self>),
}

/// Dials one address. There is one for each lane of a peer.
#[derive(Debug)]
pub(crate) struct Dialler {
    address: String,
    server_name: ServerName<'static>,
    config: Arc<ClientConfig>,
    trust: Arc<Trust>,
    limit: Duration,
    /// The bytes to send before waiting for the server's first frame.
    greeting: &'static [u8],
    /// Whether its connection carries only one request for revocation lists.
    is_for_lists: bool,
    failures: Mutex<Failures>,
}

/// The failures since the last successful dial.
#[derive(Debug, Default)]
struct Failures {
    count: u32,
    /// The last error, and the earliest time of the next dial.
    last: Option<(DialError, Instant)>,
}

impl DialError {
    /// Whether no node was found at the address.
    pub(crate) fn is_unanswered(&self) -> bool {
        match self {
            Self::Pausing(last) => last.is_unanswered(),
            other => matches!(other, Self::Io(_) | Self::TimedOut(_)),
        }
    }
}

impl From<io::Error> for DialError {
    fn from(error: io::Error) -> Self {
        let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
        match cause {
            Some(rustls::Error::AlertReceived(_)) => Self::Alerted(handshake_fault(&error)),
            Some(rustls::Error::InvalidCertificate(_)) => Self::Refused(handshake_fault(&error)),
            _ => Self::Io(handshake_fault(&error)),
        }
    }
}

impl From<Refusal> for DialError {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal.to_string())
    }
}

impl Dialler {
    pub(crate) fn new(
        address: String,
        server_name: ServerName<'static>,
        config: Arc<ClientConfig>,
        trust: Arc<Trust>,
        limit: Duration,
    ) -> Self {
        Self {
            address,
            server_name,
            config,
            trust,
            limit,
            greeting: &[],
            is_for_lists: false,
            failures: Mutex::default(),
        }
    }

    pub(crate) fn for_client_port(self) -> Self {
        Self { greeting: PREFACE, ..self }
    }

    /// Makes it dial for one request for revocation lists, with a `config` that ignores their expiry. That
    /// connection is neither logged nor registered with [`Trust`], which would refuse it.
    pub(crate) fn for_lists(self, config: Arc<ClientConfig>) -> Self {
        Self { config, is_for_lists: true, ..self }
    }

    /// Dials, or fails at once during the back-off after a failure, because the caller does its own waiting.
    pub(crate) async fn dial(&self) -> Result<Dialled, DialError> {
        if let Some((error, until)) = &self.failures().last
            && Instant::now() < *until
        {
            return Err(DialError::Pausing(Box::new(error.clone())));
        }
        let dialled = attempt(self.limit, self.connect()).await;
        if !self.is_for_lists {
            self.record_outcome(dialled.as_ref().err());
        }
        dialled
    }

    /// Opens and closes an extra connection, to test whether the node accepts the current certificate.
    pub(crate) async fn probe(&self) -> Result<(), DialError> {
        attempt(self.limit, self.connect()).await.map(drop)
    }

    async fn connect(&self) -> Result<Dialled, DialError> {
        let stream = muniment_io::dial::connect(&self.address).await?;
        tcp::send_promptly(&stream)?;
        tcp::detect_dead_peer(&stream)?;

        let connector = TlsConnector::from(Arc::clone(&self.config));
        let mut stream = connector.connect(self.server_name.clone(), stream).await?;
        if !self.greeting.is_empty() {
            // If the server has closed the connection, the read below reports why.
            stream.write_all(self.greeting).await.ok();
            stream.flush().await.ok();
        }

        // In TLS 1.3, the client's handshake ends before the server has checked its certificate. The server's
        // unprompted first frame (RFC 9113 3.4) shows that it accepts it. Waiting for that turns an alert
        // into a failed dial, with a reason and a back-off, instead of a connection that breaks later.
        if stream.fill_buf().await?.is_empty() {
            return Err(DialError::Closed);
        }

        let (_, session) = stream.get_ref();
        let chain = session.peer_certificates().unwrap_or_default();
        let guard = if self.is_for_lists { None } else { Some(self.trust.enter(chain, Purpose::Server)?.1) };
        Ok(TokioIo::new(AfterPreface { stream: Guarded::new(stream, guard), sent: self.greeting.len() }))
    }

    /// Updates the back-off. Of consecutive failures, only the first is logged.
    fn record_outcome(&self, error: Option<&DialError>) {
        let mut failures = self.failures();
        let before = failures.count;
        let address = &self.address;

        let Some(error) = error else {
            *failures = Failures::default();
            drop(failures);
            tracing::info!(address, failed = before, "connected to a peer");
            return;
        };

        failures.count = before.saturating_add(1);
        let pause = PAUSE_MIN.saturating_mul(1 << before.min(8)).min(PAUSE_MAX);
        failures.last = Some((error.clone(), Instant::now() + pause));
        drop(failures);

        if before == 0 {
            tracing::warn!(address, %error, "cannot connect to a peer; retrying");
        }
    }

    // Held only to read and update the state, never while dialling.
    fn failures(&self) -> parking_lot::MutexGuard<'_, Failures> {
        self.failures.lock()
    }
}

/// Runs one dial. A panic fails only that dial, because nothing would restart tonic's task for the peer.
async fn attempt<T>(
    limit: Duration,
    connect: impl Future<Output = Result<T, DialError>>,
) -> Result<T, DialError> {
    let dialled = timeout(limit, AssertUnwindSafe(connect).catch_unwind()).await;
    dialled.map_err(|_| DialError::TimedOut(limit))?.unwrap_or(Err(DialError::Panicked))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_dial_that_panics_is_a_dial_that_failed() {
        let dialled = attempt::<()>(PAUSE_MAX, async { panic!("no such certificate") }).await;
        assert!(matches!(dialled, Err(DialError::Panicked)), "{dialled:?}");
    }
}
