//! An HTTP/1.1 server with bounded connections.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderValue, StatusCode, header};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::secrets::TlsIdentity;

/// The time limit for a TLS handshake, for a request's headers or an idle connection, and for a request.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// The most open connections of one listener. Further ones wait in the kernel's backlog.
const CONNECTIONS_MAX: usize = 1_024;
/// The read buffer of a connection, which also limits a request's headers.
const BUFFER_BYTES: usize = 64 * 1024;
const ACCEPT_RETRY_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) type Request = http::Request<Incoming>;
pub(crate) type Response = http::Response<Full<Bytes>>;

/// Answers the requests of a listener.
pub(crate) trait Handler: Send + Sync + 'static {
    fn handle(self: Arc<Self>, request: Request) -> impl Future<Output = Response> + Send;
}

/// Passes each request to the handler of the source in its path, such as `api` in `/v1/rows/api`.
pub(crate) struct BySource<H>(pub(crate) BTreeMap<String, Arc<H>>);

impl<H: Handler> Handler for BySource<H> {
    async fn handle(self: Arc<Self>, request: Request) -> Response {
        let own = request.uri().path().split('/').nth(3).and_then(|name| self.0.get(name));
        // An unknown source goes to the first handler, which refuses it.
        match own.or_else(|| self.0.values().next()) {
            Some(handler) => Arc::clone(handler).handle(request).await,
            None => text(StatusCode::SERVICE_UNAVAILABLE, "the bridge has no source"),
        }
    }
}

pub(crate) fn respond(status: StatusCode, content_type: &'static str, body: impl Into<Bytes>) -> Response {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

pub(crate) fn text(status: StatusCode, line: &str) -> Response {
    respond(status, "text/plain; charset=utf-8", format!("{line}\n"))
}

/// Serves until it is dropped, which also ends its connections.
pub(crate) async fn serve(listener: TcpListener, tls: Option<TlsIdentity>, handler: Arc<impl Handler>) {
    let slots = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let mut connections = JoinSet::new();
    let mut server = http1::Builder::new();
    server.timer(TokioTimer::new()).header_read_timeout(REQUEST_TIMEOUT).max_buf_size(BUFFER_BYTES);

    while let Ok(slot) = Arc::clone(&slots).acquire_owned().await {
        let stream =
            match listener.accept().await.and_then(|(stream, _)| stream.set_nodelay(true).map(|()| stream)) {
                Ok(stream) => stream,
                Err(error) => {
                    tracing::warn!("cannot accept a connection: {error}");
                    sleep(ACCEPT_RETRY_INTERVAL).await;
                    continue;
                }
            };

        let handler = Arc::clone(&handler);
        let server = server.clone();
        let acceptor = tls.as_ref().map(TlsIdentity::acceptor);
        let service = service_fn(move |request| {
            let response = Arc::clone(&handler).handle(request);
            async { Ok::<_, Infallible>(response.await) }
        });

        while connections.try_join_next().is_some() {}
        connections.spawn(async move {
            // A failed connection concerns only its client, which sees the failure itself.
            match acceptor {
                None => drop(server.serve_connection(TokioIo::new(stream), service).await),
                Some(acceptor) => {
                    if let Ok(Ok(stream)) = timeout(REQUEST_TIMEOUT, acceptor.accept(stream)).await {
                        drop(server.serve_connection(TokioIo::new(stream), service).await);
                    }
                }
            }
            drop(slot);
        });
    }
}
