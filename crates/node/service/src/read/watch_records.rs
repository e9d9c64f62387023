//! `WatchRecords`: streams cosigned leaves in order, including future ones. Each message is read from the
//! files only after the previous one is sent, so a watch holds at most one, however slow its reader.
//!
//! A watch encodes its messages itself. tonic would keep a buffer of the largest one's size until the stream ends.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use http::HeaderMap;
use http_body::Frame;
use http_body_util::StreamBody;
use muniment_core::{LeafIndex, Reason};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordFilter;
use muniment_proto::{metadata, v1};
use prost::Message as _;
use tokio::time::{Instant, sleep_until, timeout};
use tonic::Status;
use tracing::instrument;

use crate::caller::Caller;
use crate::outbox::{Outbox, SendOutcome, outbox};
use crate::rate_limit::StreamSlot;
use crate::read::list_records::{Scan, ScanLimits};
use crate::read::proofs::page_proof;
use crate::read_budget::{ChargedStream, Lease, PREFIX_BYTES};
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;
use crate::status_cache::CosignedView;

/// Bytes of records in one message, at most, unless its first record alone has more.
const MESSAGE_BYTES_MAX: usize = 256 * 1024;
const MESSAGE_RECORDS_MAX: usize = 2_048;
/// How long a new watch waits for the node's newest checkpoint.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(200);

struct Watch {
    service: Arc<Service>,
    caller: Caller,
    scan: Scan,
    next: LeafIndex,
    lease: Arc<Lease>,
    _slot: StreamSlot,
}

#[instrument(name = "record.watch", skip_all, fields(bureau = call.caller.bureau.0, from = request.from_leaf))]
pub(crate) async fn watch_records(
    service: &Arc<Service>,
    call: &Call,
    request: v1::WatchRecordsRequest,
) -> ApiResult<ChargedStream> {
    let filter = RecordFilter::try_from(request.filter)?;
    let bureau = call.caller.bureau;
    let slot = service.watches.acquire(bureau).inspect_err(|_| service.metrics.rate_limited(bureau))?;

    let next = LeafIndex(request.from_leaf);
    // Leaves in the local view exist. A leaf beyond it is evidence of a rollback only after a linearizable
    // read confirms that it is missing.
    let view = service.node.view()?;
    if next.0 > view.size.0 {
        let view = service.view(Freshness::Linearizable, call.deadline).await?;
        if next.0 > view.size.0 {
            return Err(service.beyond_tree("leaf", next.0, view.size));
        }
    }
    catch_up_with_checkpoints(service).await;

    let scan = Scan::new(service, call, filter, request.decode, request.with_expired);
    let (outbox, stream) = outbox(1);
    let lease = Lease::current()?;
    let caller = call.caller.clone();
    let watch =
        Watch { service: Arc::clone(service), caller, scan, next, lease: Arc::clone(&lease), _slot: slot };

    tokio::spawn(lease.scope(watch.run(outbox)));
    Ok(ChargedStream::new(body(stream)))
}

/// The encoded messages, and then the status that ends the watch.
fn body(messages: BoxStream<'static, Result<Bytes, Status>>) -> Body {
    let frame = |message: Result<Bytes, Status>| match message {
        Ok(message) => Ok(Frame::data(message)),
        Err(status) => {
            let mut trailers = HeaderMap::new();
            status.add_header(&mut trailers).map(|()| Frame::trailers(trailers))
        }
    };
    Body::new(StreamBody::new(messages.map(frame)))
}

/// A message with gRPC's prefix: that it is not compressed, and its length.
fn encode(message: &v1::WatchRecordsResponse) -> ApiResult<Vec<u8>> {
    let length = message.encoded_len();
    let prefixed = u32::try_from(length).map_err(|_| Refused::internal("the message is unbounded"))?;

    let mut bytes = Vec::with_capacity(PREFIX_BYTES + length);
    bytes.push(0);
    bytes.extend(prefixed.to_be_bytes());
    message.encode(&mut bytes).map_err(|error| Refused::internal(error.to_string()))?;
    Ok(bytes)
}

/// Waits until the newest checkpoint is published to watches, which happens just after the node has it. A new
/// watch must not report a smaller size than a write has just returned.
async fn catch_up_with_checkpoints(service: &Service) {
    let size = service.node.cosigned().map_or(0, |checkpoint| checkpoint.body.size.0);
    let mut sealed = service.cosigned_view.clone();
    let reached =
        sealed.wait_for(|sealed| sealed.as_ref().map_or(0, |newest| newest.checkpoint.body.size.0) >= size);
    // A node that is still applying its log starts with what it has.
    timeout(CATCH_UP_TIMEOUT, reached).await.ok();
}

impl Watch {
    async fn run(mut self, outbox: Outbox<Bytes>) {
        self.service.metrics.watches.inc();
        let refused = tokio::select! {
            refused = self.deliver(&outbox) => refused,
            () = outbox.closed() => None,
        };
        self.service.metrics.watches.dec();
        outbox.finish(refused);
    }

    /// Sends records until the watch ends. Returns the reason, or `None` if the reader disconnected.
    async fn deliver(&mut self, outbox: &Outbox<Bytes>) -> Option<Refused> {
        let mut sealed = self.service.cosigned_view.clone();
        let mut stopping = self.service.stopping.clone();
        let mut progress_at = Instant::now();
        loop {
            let is_due = progress_at <= Instant::now();
            if is_due {
                progress_at = Instant::now() + self.service.limits.watch_progress;
            }

            let (newest, cut_off) = (sealed.borrow_and_update().clone(), self.cut_off());
            // A cut-off node sends no progress message, which would wrongly claim that nothing is new.
            let progress = is_due && cut_off.is_none();
            let delivered = match newest {
                Some(newest) => self.deliver_up_to(newest, progress, outbox).await,
                None if progress => self.send_empty_progress(outbox).await,
                None => Ok(true),
            };

            match delivered {
                Ok(true) if cut_off.is_none() => {}
                Ok(true) => return cut_off,
                Ok(false) => return None,
                Err(refused) => return Some(refused),
            }

            tokio::select! {
                changed = sealed.changed() => {
                    if changed.is_err() {
                        return Some(Service::stopping_error());
                    }
                }
                () = sleep_until(progress_at) => {}
                _ = stopping.wait_for(|stopping| *stopping) => return Some(Service::stopping_error()),
            }
        }
    }

    /// The error that ends the watch and sends clients elsewhere, if this node cannot learn of new records.
    fn cut_off(&self) -> Option<Refused> {
        let lost = self.service.status_cache.latest().cut_off()?;
        let message = format!("{lost}; resume the watch at another member");
        Some(Refused::new(Reason::MemberNotCaughtUp, message).with(metadata::NEXT_LEAF, self.next))
    }

    async fn send_empty_progress(&self, outbox: &Outbox<Bytes>) -> ApiResult<bool> {
        let header = Some(self.service.header_at(self.service.node.view()?.size));
        self.send(v1::WatchRecordsResponse { header, next_leaf: self.next.0, ..Default::default() }, outbox)
            .await
    }

    /// Sends the leaves up to a checkpoint, or a progress message if there are none and `progress` is set.
    /// Returns false if the reader disconnected.
    async fn deliver_up_to(
        &mut self,
        mut sealed: CosignedView,
        progress: bool,
        outbox: &Outbox<Bytes>,
    ) -> ApiResult<bool> {
        let until = sealed.checkpoint.body.size.next_leaf();
        let mut sent_nothing = true;
        while self.next < until {
            if self.service.is_stopping() {
                return Err(Service::stopping_error());
            }

            if timeout(self.service.limits.slow_reader, self.lease.take_turn()).await.is_err() {
                return Err(self.too_slow("other watches of this bureau were"));
            }

            // A slow reader must not hold an old view: that keeps its objects in memory, and its tables on
            // disk.
            if let Some(newest) = &*self.service.cosigned_view.borrow() {
                sealed.view = Arc::clone(&newest.view);
            }

            let limits = ScanLimits { records: MESSAGE_RECORDS_MAX, bytes: MESSAGE_BYTES_MAX };
            let scan = self.scan.clone().in_background(Arc::clone(&sealed.view), self.next..until, limits);
            let scanned = scan.await?;
            self.next = scanned.next;

            // Leaves that the filter skips need no message until the end of the range.
            if scanned.records.is_empty() && self.next < until {
                self.lease.end_turn();
                continue;
            }

            if !self.send_records(&sealed, scanned.records, outbox).await? {
                return Ok(false);
            }
            sent_nothing = false;
        }

        if sent_nothing && progress {
            return self.send_records(&sealed, Vec::new(), outbox).await;
        }
        Ok(true)
    }

    /// Sends records with their proof. Returns false if the reader disconnected.
    async fn send_records(
        &self,
        sealed: &CosignedView,
        records: Vec<v1::StoredRecord>,
        outbox: &Outbox<Bytes>,
    ) -> ApiResult<bool> {
        self.service.access.confirm(&self.caller)?;
        let message = v1::WatchRecordsResponse {
            header: Some(self.service.header_at(sealed.view.size)),
            proof: page_proof(&self.service, &records, &sealed.checkpoint).await?,
            records,
            next_leaf: self.next.0,
            sealed_size: sealed.checkpoint.body.size.0,
        };
        self.send(message, outbox).await
    }

    async fn send(&self, message: v1::WatchRecordsResponse, outbox: &Outbox<Bytes>) -> ApiResult<bool> {
        let encoded = encode(&message)?;
        drop(message);

        // A message without records is small, and any other was read in a turn.
        let charged = self.lease.try_charge(encoded);
        let (encoded, sent) =
            charged.ok_or_else(|| Refused::internal("the message was read without a turn"))?;

        let limit = self.service.limits.slow_reader;
        match outbox.send(encoded, limit).await {
            SendOutcome::Closed => Ok(false),
            SendOutcome::Queued if timeout(limit, sent).await.is_ok() => Ok(true),
            SendOutcome::Queued | SendOutcome::TooSlow => Err(self.too_slow("the watch was")),
        }
    }

    fn too_slow(&self, subject: &str) -> Refused {
        self.service.metrics.slow_readers.inc();

        let message =
            format!("{subject} not read in time; resume at the next_leaf of the last message received");
        Refused::new(Reason::SlowReader, message).with(metadata::NEXT_LEAF, self.next)
    }
}
