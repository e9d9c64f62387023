//! A bounded queue for a stream's responses, followed by its final status.

use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::BoxStream;
use tokio::sync::{mpsc, oneshot};
use tonic::Status;

use crate::refused::Refused;

/// The sending side. The reader gets every queued message, then the final status.
pub(crate) struct Outbox<T> {
    messages: mpsc::Sender<T>,
    end: oneshot::Sender<Status>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SendOutcome {
    /// There was room for it.
    Queued,
    Closed,
    /// The reader did not make room in time.
    TooSlow,
}

/// An outbox for `capacity` messages, and the stream that its reader gets.
pub(crate) fn outbox<T: Send + 'static>(
    capacity: usize,
) -> (Outbox<T>, BoxStream<'static, Result<T, Status>>) {
    let (messages, received) = mpsc::channel(capacity);
    let (end, ended) = oneshot::channel();
    let received = futures::stream::unfold(received, |mut received| async move {
        received.recv().await.map(|message| (Ok(message), received))
    });
    // If no status is sent, the stream ends successfully.
    let ended = futures::stream::once(ended).filter_map(|end| async { end.ok().map(Err) });
    (Outbox { messages, end }, received.chain(ended).boxed())
}

impl<T> Outbox<T> {
    /// Queues a message, waiting at most `timeout` for room.
    pub(crate) async fn send(&self, message: T, timeout: Duration) -> SendOutcome {
        match self.messages.send_timeout(message, timeout).await {
            Ok(()) => SendOutcome::Queued,
            Err(mpsc::error::SendTimeoutError::Closed(_)) => SendOutcome::Closed,
            Err(mpsc::error::SendTimeoutError::Timeout(_)) => SendOutcome::TooSlow,
        }
    }

    /// Completes when the reader has disconnected.
    pub(crate) async fn closed(&self) {
        self.messages.closed().await;
    }

    /// Ends the stream, with an error if one is given.
    pub(crate) fn finish(self, refused: Option<Refused>) {
        if let Some(refused) = refused {
            // This fails only if the reader has disconnected.
            drop(self.end.send(refused.into()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slow_reader_gets_the_queued_messages_and_then_the_error() {
        let (outbox, stream) = outbox(1);
        assert_eq!(outbox.send(1, Duration::from_millis(1)).await, SendOutcome::Queued);
        assert_eq!(outbox.send(2, Duration::from_millis(1)).await, SendOutcome::TooSlow);
        outbox.finish(Some(Refused::new(muniment_core::Reason::SlowReader, "too slow")));
        let read: Vec<_> = stream.map(|message| message.map_err(|status| status.code())).collect().await;
        assert_eq!(read, [Ok(1), Err(tonic::Code::Aborted)]);
    }

    #[tokio::test]
    async fn a_stream_ends_cleanly_without_an_error_and_a_dropped_reader_is_noticed() {
        let (first, stream) = outbox(2);
        assert_eq!(first.send(1, Duration::ZERO).await, SendOutcome::Queued);
        first.finish(None);
        assert_eq!(stream.map(|message| message.is_ok()).collect::<Vec<_>>().await, [true]);
        let (second, stream) = outbox(1);
        drop(stream);
        second.closed().await;
        assert_eq!(second.send(1, Duration::from_secs(1)).await, SendOutcome::Closed);
    }
}
