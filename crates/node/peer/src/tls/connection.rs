//! An authenticated connection, which is cut when its certificate stops being valid.

use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;
use tonic::transport::server::Connected;

use super::connections::ConnectionSlot;
use super::guard::{Cutter, Guard};
use super::identity::Identity;

/// The size of HTTP/2's preface (RFC 9113 3.4). No HTTP/1.1 request with a host is shorter. HTTP's own
/// timeouts apply only after this many bytes.
const OPENING_BYTES: usize = 24;

/// A byte stream that fails once its [`Guard`] is cut. Without a guard it depends on no certificate.
#[derive(Debug)]
pub struct Guarded<S> {
    stream: S,
    guard: Option<Guard>,
}

/// An accepted connection. tonic puts its [`ConnectionInfo`] into the extensions of each request.
#[derive(Debug)]
pub struct Connection {
    stream: Guarded<TlsStream<TcpStream>>,
    info: ConnectionInfo,
    slot: ConnectionSlot,
    /// The number of bytes read, counted up to [`OPENING_BYTES`].
    read: usize,
}

/// The client of a connection.
#[derive(Clone, Debug)]
pub struct ConnectionInfo {
    /// The socket's remote address. It is the proxy's if there is one.
    pub remote_address: SocketAddr,
    /// The identity in the client's certificate. `None` only if the port's policy admits anonymous clients.
    pub identity: Option<Arc<Identity>>,
    /// Lets the server close the connection.
    pub cutter: Cutter,
}

impl<S> Guarded<S> {
    /// Ties a stream to a guard.
    #[must_use]
    pub const fn new(stream: S, guard: Option<Guard>) -> Self {
        Self { stream, guard }
    }

    /// A handle that can cut the stream, if it has a guard.
    #[must_use]
    pub fn cutter(&self) -> Option<Cutter> {
        self.guard.as_ref().map(Guard::cutter)
    }

    fn check_open(&self, is_cut: impl FnOnce(&Guard) -> bool) -> io::Result<()> {
        if self.guard.as_ref().is_some_and(is_cut) {
            return Err(io::Error::new(
                io::ErrorKind::ConnectionAborted,
                "the certificate is no longer valid",
            ));
        }
        Ok(())
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Guarded<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.check_open(|guard| guard.is_cut_for_reader(context))?;
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Guarded<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.check_open(|guard| guard.is_cut_for_writer(context))?;
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.check_open(|guard| guard.is_cut_for_writer(context))?;
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.check_open(|guard| guard.is_cut_for_writer(context))?;
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.check_open(|guard| guard.is_cut_for_writer(context))?;
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl Connection {
    pub(super) fn new(
        stream: TlsStream<TcpStream>,
        guard: Guard,
        info: ConnectionInfo,
        slot: ConnectionSlot,
    ) -> Self {
        Self { stream: Guarded::new(stream, Some(guard)), info, slot, read: 0 }
    }

    /// The client's address and identity.
    #[must_use]
    pub const fn info(&self) -> &ConnectionInfo {
        &self.info
    }

    /// A handle that can cut the connection.
    #[must_use]
    pub fn cutter(&self) -> Option<Cutter> {
        self.stream.cutter()
    }
}

impl Connected for Connection {
    type ConnectInfo = ConnectionInfo;

    fn connect_info(&self) -> ConnectionInfo {
        self.info.clone()
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let polled = Pin::new(&mut self.stream).poll_read(context, buffer);
        if self.read < OPENING_BYTES {
            self.read += buffer.filled().len() - before;
            if self.read >= OPENING_BYTES {
                self.slot.spoke();
            }
        }
        polled
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    /// Otherwise HTTP/1.1 would copy each response into a buffer of its own, where the server cannot count it.
    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
