//! Detects whether a member accepted a connection, before a call is sent over it.
//!
//! In TLS 1.3 the client's handshake ends before the member has seen its certificate, and only then does a
//! member close a connection that exceeds its limits. A member that accepts a connection sends HTTP/2's first
//! frame unprompted (RFC 9113 3.4). If anything else happens first, the connection has carried no call.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::oneshot;

use crate::tls::DialError;

/// A byte stream that reports once whether the first read returned data or failed.
pub(crate) struct FirstFrame<S> {
    stream: S,
    report: Option<oneshot::Sender<Result<(), DialError>>>,
}

impl<S> FirstFrame<S> {
    /// Returns the stream and the receiver of its report. Nothing is reported if the stream is dropped first.
    pub(crate) fn new(stream: S) -> (Self, oneshot::Receiver<Result<(), DialError>>) {
        let (report, receiver) = oneshot::channel();
        (Self { stream, report: Some(report) }, receiver)
    }

    fn report(&mut self, result: Result<(), DialError>) {
        if let Some(report) = self.report.take() {
            // The receiver may have been dropped.
            drop(report.send(result));
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for FirstFrame<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let polled = Pin::new(&mut self.stream).poll_read(context, buffer);

        match &polled {
            Poll::Pending => {}
            Poll::Ready(Ok(())) if buffer.filled().len() > before => self.report(Ok(())),
            Poll::Ready(Ok(())) => self.report(Err(DialError::Closed)),
            Poll::Ready(Err(error)) => self.report(Err(DialError::of(error))),
        }
        polled
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> FirstFrame<S> {
    /// After a failed write, reports the member's closing alert, if any, or else the write's error.
    fn report_write_error(&mut self, context: &mut Context<'_>, error: &io::Error) {
        if self.report.is_none() {
            return;
        }
        let mut bytes = [0; 1];
        let mut buffer = ReadBuf::new(&mut bytes);
        let read = Pin::new(&mut self.stream).poll_read(context, &mut buffer);
        let result =
            if let Poll::Ready(Err(error)) = read { DialError::of(&error) } else { DialError::of(error) };
        self.report(Err(result));
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for FirstFrame<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.stream).poll_write(context, bytes);
        if let Poll::Ready(Err(error)) = &polled {
            self.report_write_error(context, error);
        }
        polled
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.stream).poll_flush(context);
        if let Poll::Ready(Err(error)) = &polled {
            self.report_write_error(context, error);
        }
        polled
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
