//! `WatchRecords`: streams cosigned leaves in order, including future ones. Each message is read from the
//! files only after the previous one is queued, so a watch holds at most two, however slow its reader.

use std::sync::Arc;
use std::time::Duration;

use futures::stream::BoxStream;
use muniment_core::{LeafIndex, Reason};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordFilter;
use muniment_proto::{metadata, v1};
use tokio::time::{Instant, sleep_until};
use tonic::Status;
use tracing::instrument;

use crate::caller::Caller;
use crate::outbox::{Outbox, SendOutcome, outbox};
use crate::rate_limit::StreamSlot;
use crate::read::list_records::{Scan, ScanLimits};
use crate::read::proofs::page_proof;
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
    _slot: StreamSlot,
}

#[instrument(name = "record.watch", skip_all, fields(bureau = call.caller.bureau.0, from = request.from_leaf))]
pub(crate) async fn watch_records(
    service: &Arc<Service>,
    call: &Call,
    request: v1::WatchRecordsRequest,
) -> ApiResult<BoxStream<'static, Result<v1::WatchRecordsResponse, Status>>> {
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
    let scan = Scan::new(service, call, filter, request.decode);
    let (outbox, stream) = outbox(1);
    let watch = Watch { service: Arc::clone(service), caller: call.caller.clone(), scan, next, _slot: slot };
    tokio::spawn(watch.run(outbox));
    Ok(stream)
}

/// Waits until the newest checkpoint is published to watches, which happens just after the node has it. A new
/// watch must not report a smaller size than a write has just returned.
async fn catch_up_with_checkpoints(service: &Service) {
    let size = service.node.cosigned().map_or(0, |checkpoint| checkpoint.body.size.0);
    let mut sealed = service.cosigned_view.clone();
    let reached = sealed.wait_for(|sealed| sealed.as_ref().map_or(0, |it| it.checkpoint.body.size.0) >= size);
    // A node that is still applying its log starts with what it has.
    tokio::time::timeout(CATCH_UP_TIMEOUT, reached).await.ok();
}

impl Watch {
    async fn run(mut self, outbox: Outbox<v1::WatchRecordsResponse>) {
        self.service.metrics.watches.inc();
        let refused = self.deliver(&outbox).await;
        self.service.metrics.watches.dec();
        outbox.finish(refused);
    }

    /// Sends records until the watch ends. Returns the reason, or `None` if the reader disconnected.
    async fn deliver(&mut self, outbox: &Outbox<v1::WatchRecordsResponse>) -> Option<Refused> {
        let (mut sealed, mut stopping) = (self.service.cosigned_view.clone(), self.service.stopping.clone());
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
                () = outbox.closed() => return None,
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

    async fn send_empty_progress(&self, outbox: &Outbox<v1::WatchRecordsResponse>) -> ApiResult<bool> {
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
        outbox: &Outbox<v1::WatchRecordsResponse>,
    ) -> ApiResult<bool> {
        let until = sealed.checkpoint.body.size.next_leaf();
        let mut sent_nothing = true;
        while self.next < until {
            if self.service.is_stopping() {
                return Err(Service::stopping_error());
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
        outbox: &Outbox<v1::WatchRecordsResponse>,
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

    async fn send(
        &self,
        message: v1::WatchRecordsResponse,
        outbox: &Outbox<v1::WatchRecordsResponse>,
    ) -> ApiResult<bool> {
        match outbox.send(message, self.service.limits.slow_reader).await {
            SendOutcome::Queued => Ok(true),
            SendOutcome::Closed => Ok(false),
            SendOutcome::TooSlow => {
                self.service.metrics.slow_readers.inc();
                let message =
                    "the watch was not read in time; resume at the next_leaf of the last message received";
                Err(Refused::new(Reason::SlowReader, message).with(metadata::NEXT_LEAF, self.next))
            }
        }
    }
}
