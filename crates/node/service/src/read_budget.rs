//! Bounds the memory of all reads, from the arrival of a request until the transport has sent its response.
//!
//! Counting calls is not enough: a page has a mebibyte, and stays in memory for as long as its caller does not
//! read it. So every read is charged in bytes, to its bureau's share of two [pools](Pool):
//!
//! - *Calls* has each open call with its request. A call that does not fit is refused.
//! - *Responses* has the responses that are being built, or are not sent yet. A call waits for room there.
//!
//! A response's size is unknown until it is built. A method that reads the disk therefore first waits for a
//! *turn*, which is room for its largest response, and the finished response then takes the turn's place. Any
//! other method runs at once. If its response does not fit, that is dropped, and the method runs again in a turn.
//!
//! A write is charged to *Calls* only while its request arrives, which its caller can drag out.

mod lane;
mod lease;
mod pool;

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use bytes::Bytes;
use futures::TryStreamExt as _;
use http::request::Parts;
use http_body_util::BodyExt as _;
use muniment_core::Reason;
use muniment_peer::tls::ConnectionInfo;
use parking_lot::Mutex;
use tonic::Status;

pub(crate) use self::lane::Lane;
pub(crate) use self::lease::Lease;
use self::pool::{Charge, Holder, Pool};
use crate::metrics::Metrics;
use crate::refused::{ApiResult, Refused};
use crate::request_validator::{Call, MESSAGE_BYTES_MAX, too_large};

const CALLS_BYTES: usize = 320 * 1024 * 1024;
const RESPONSES_BYTES: usize = 256 * 1024 * 1024;

/// The flag and the length that precede each gRPC message.
pub(crate) const PREFIX_BYTES: usize = 5;
/// What a header takes besides its text.
const HEADER_BYTES: usize = 128;

/// The memory that one node has for reads.
pub(crate) struct ReadBudget {
    calls: Pool,
    responses: Pool,
    /// How long a response may stay unread while its room is needed.
    slow_reader: Duration,
    metrics: Metrics,
}

/// A read that has been charged, and has yet to run.
pub(crate) struct Admitted {
    lease: Arc<Lease>,
    head: Parts,
    input: Input,
}

enum Input {
    /// The whole request.
    Message(Bytes),
    /// A request to one of gRPC's own services, which is read as it arrives.
    Stream(Body),
}

/// A response's extension, with the body of a stream whose method encodes and charges each message itself.
#[derive(Clone)]
pub(crate) struct ChargedStream(Arc<Mutex<Body>>);

impl ChargedStream {
    pub(crate) fn new(body: Body) -> Self {
        Self(Arc::new(Mutex::new(body)))
    }
}

impl ReadBudget {
    pub(crate) fn new(slow_reader: Duration, metrics: Metrics) -> Arc<Self> {
        let calls = Pool::new(CALLS_BYTES);
        let responses = Pool::new(RESPONSES_BYTES);
        Arc::new(Self { calls, responses, slow_reader, metrics })
    }

    /// Charges a call and receives its request, or fails with OVERLOADED.
    pub(crate) async fn admit(self: &Arc<Self>, lane: Lane, request: Request) -> ApiResult<Admitted> {
        let (head, body) = request.into_parts();
        let call = head.extensions.get::<Call>();
        let holder = Holder { bureau: call.map(|call| call.caller.bureau), lane };
        let deadline = call.map(|call| call.deadline).filter(|_| lane != Lane::Watches);
        let connection = head.extensions.get::<ConnectionInfo>().map(|info| info.cutter.clone());

        for pool in [&self.calls, &self.responses] {
            self.metrics.slow_readers.inc_by(pool.cut_slow_readers(holder, self.slow_reader));
        }

        let mut charge = self.charge_call(holder, &head)?;
        let input = match lane {
            Lane::Health | Lane::Reflection => Input::Stream(body),
            _ => Input::Message(self.receive(body, &mut charge).await?),
        };

        let lease = Lease::new(Arc::clone(self), charge, deadline, connection);
        Ok(Admitted { lease, head, input })
    }

    /// Receives the whole request of a write, or fails with OVERLOADED.
    pub(crate) async fn receive_write(&self, request: Request) -> ApiResult<Request> {
        let (head, body) = request.into_parts();
        let bureau = head.extensions.get::<Call>().map(|call| call.caller.bureau);
        let mut charge = self.charge_call(Holder { bureau, lane: Lane::Writes }, &head)?;

        let message = self.receive(body, &mut charge).await?;
        Ok(Request::from_parts(head, message.into()))
    }

    fn charge_call(&self, holder: Holder, head: &Parts) -> ApiResult<Charge> {
        let headers =
            head.headers.iter().map(|(name, value)| HEADER_BYTES + name.as_str().len() + value.len());
        let call_bytes = holder.lane.call_bytes() + headers.sum::<usize>();

        self.calls.try_charge(holder, call_bytes).ok_or_else(|| self.overloaded(holder))
    }

    /// Reads a request at once, so that no waiting call leaves uncounted bytes in the transport.
    async fn receive(&self, body: Body, charge: &mut Charge) -> ApiResult<Bytes> {
        let broken = |error| Refused::new(Reason::InvalidRequest, format!("the request broke off: {error}"));
        let mut chunks = body.into_data_stream();
        let mut request = Vec::new();

        while let Some(chunk) = chunks.try_next().await.map_err(broken)? {
            if request.len() + chunk.len() > PREFIX_BYTES + MESSAGE_BYTES_MAX {
                return Err(too_large().into());
            }
            if !charge.try_grow(charge.holder().lane.request_factor() * chunk.len()) {
                return Err(self.overloaded(charge.holder()));
            }
            request.extend_from_slice(&chunk);
        }
        Ok(request.into())
    }

    /// Counts a refusal for lack of room, and returns its error.
    fn overloaded(&self, holder: Holder) -> Refused {
        holder.bureau.into_iter().for_each(|bureau| self.metrics.rate_limited(bureau));

        let message = "this node has no room for more calls of this bureau; make fewer at once, and read each \
                       response";
        Refused::new(Reason::Overloaded, message)
    }
}

impl Admitted {
    /// Runs the method. The response's bytes keep their charge.
    pub(crate) async fn run(self, next: Next) -> ApiResult<Response> {
        let Self { lease, head, input } = self;
        let message = match input {
            Input::Message(message) => message,
            Input::Stream(body) => {
                let response = next.run(Request::from_parts(head, body)).await;
                return Ok(response.map(|body| lease.cover(body)));
            }
        };

        loop {
            let request = Request::from_parts(head.clone(), message.clone().into());
            let response = lease.scope(next.clone().run(request)).await;
            if let Some(response) = charged(&lease, response).await? {
                return Ok(response);
            }

            // In a turn every response fits, so no method runs a third time.
            lease.take_turn().await?;
        }
    }
}

/// The response with its charge, or `None` if there is no room for it.
async fn charged(lease: &Lease, response: Response) -> ApiResult<Option<Response>> {
    let is_error = response.headers().contains_key(Status::GRPC_STATUS);
    if is_error {
        return Ok(Some(response));
    }

    let (mut head, body) = response.into_parts();
    if let Some(ChargedStream(stream)) = head.extensions.remove() {
        return Ok(Some(Response::from_parts(head, std::mem::take(&mut *stream.lock()))));
    }

    // Only a response that a replica forwards can break off.
    let broken = |error| Refused::new(Reason::MemberNotCaughtUp, format!("the response broke off: {error}"));
    let whole = body.collect().await.map_err(broken)?;
    let trailers = whole.trailers().cloned();

    // The copy has no spare capacity, which would not be charged.
    let Some((message, _)) = lease.try_charge(whole.to_bytes().to_vec()) else { return Ok(None) };
    let body = Body::from_stream(futures::stream::iter([Ok::<_, Status>(message)]));
    let body = body.with_trailers(std::future::ready(trailers.map(Ok)));
    Ok(Some(Response::from_parts(head, Body::new(body))))
}
