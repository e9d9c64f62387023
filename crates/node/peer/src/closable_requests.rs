//! A stream of requests that the caller can close while the connection owns it.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt as _};
use parking_lot::Mutex;

/// Yields requests until it is closed. The connection owns the request stream and may poll it at any time.
/// The caller must not be asked for another request after seeing an error, so the stream is dropped first.
///
/// Cheap to clone. All clones share one stream.
#[derive(Clone)]
pub(crate) struct ClosableRequests {
    shared: Arc<Mutex<Inner>>,
}

struct Inner {
    /// `None` once closed or exhausted.
    requests: Option<BoxStream<'static, Bytes>>,
    sent: u64,
}

impl ClosableRequests {
    /// Wraps the requests after the first, which is already sent.
    pub(crate) fn new(rest: BoxStream<'static, Bytes>) -> Self {
        Self { shared: Arc::new(Mutex::new(Inner { requests: Some(rest), sent: 1 })) }
    }

    /// Drops the requests. None is polled after this returns.
    pub(crate) fn close(&self) {
        // Drop outside the lock, because a stream's destructor may do anything.
        let requests = self.shared.lock().requests.take();
        drop(requests);
    }

    pub(crate) fn sent(&self) -> u64 {
        self.shared.lock().sent
    }

    /// Whether no further request will be sent.
    pub(crate) fn is_closed(&self) -> bool {
        self.shared.lock().requests.is_none()
    }
}

impl Stream for ClosableRequests {
    type Item = Bytes;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Bytes>> {
        let mut inner = self.shared.lock();
        let Some(requests) = &mut inner.requests else { return Poll::Ready(None) };
        let next = requests.poll_next_unpin(context);
        match &next {
            Poll::Ready(Some(_)) => inner.sent += 1,
            Poll::Ready(None) => inner.requests = None,
            Poll::Pending => {}
        }
        next
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn sent_requests_are_counted_and_the_rest_are_dropped_on_close() {
        let alive = Arc::new(());
        let held = Arc::clone(&alive);
        let requests = futures::stream::repeat_with(move || Bytes::from(vec![0; Arc::strong_count(&held)]));
        let closable = ClosableRequests::new(requests.boxed());
        let mut connection = closable.clone();
        assert!(connection.next().now_or_never().flatten().is_some());
        assert_eq!((closable.sent(), closable.is_closed()), (2, false));
        closable.close();
        assert_eq!(Arc::strong_count(&alive), 1, "the requests are gone when it returns");
        assert_eq!(connection.next().now_or_never(), Some(None));
        assert_eq!((closable.sent(), closable.is_closed()), (2, true));
    }
}
