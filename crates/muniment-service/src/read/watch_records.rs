//! `WatchRecords`: sealed leaves in order, and those to come. Each message is read from the files when the one before has
//! been taken, so that a watch never holds more than two of them, however slow its reader.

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

use crate::gate::Call;
use crate::outbox::{Outbox, Said, outbox};
use crate::pulse::Sealed;
use crate::rate_limit::Place;
use crate::read::list_records::{Scan, ScanLimits};
use crate::read::proofs::page_proof;
use crate::refused::{Answer, Refused};
use crate::service::Service;

/// Bytes of records in one message, at most, unless its first record alone has more.
const MESSAGE_BYTES_MAX: usize = 256 * 1024;
/// Records of one message, at most.
const MESSAGE_RECORDS_MAX: usize = 2_048;
/// How long a new watch waits for the node's newest checkpoint.
const CATCH_UP: Duration = Duration::from_millis(200);

/// One watch.
struct Watch {
    service: Arc<Service>,
    scan: Scan,
    next: LeafIndex,
    _place: Place,
}

/// Begins a watch.
#[instrument(name = "record.watch", skip_all, fields(bureau = call.caller.bureau.0, from = request.from_leaf))]
pub(crate) async fn watch_records(
    service: &Arc<Service>,
    call: &Call,
    request: v1::WatchRecordsRequest,
) -> Answer<BoxStream<'static, Result<v1::WatchRecordsResponse, Status>>> {
    let filter = RecordFilter::try_from(request.filter)?;
    let bureau = call.caller.bureau;
    let place = service.watches.enter(bureau).inspect_err(|_| service.metrics.rate_limited(bureau))?;
    let next = LeafIndex(request.from_leaf);
    // What lies below this node's own size is there; only beyond it a leader must be asked before it counts as evidence.
    let view = service.node.view()?;
    if next.0 > view.size.0 {
        let view = service.view(Freshness::Linearizable, call.deadline).await?;
        if next.0 > view.size.0 {
            return Err(service.beyond("leaf", next.0, view.size));
        }
    }
    catch_up_with_seals(service).await;
    let scan = Scan { lookups: service.lookups.clone(), caller: bureau, filter, decode: request.decode };
    let (outbox, stream) = outbox(1);
    let watch = Watch { service: Arc::clone(service), scan, next, _place: place };
    tokio::spawn(watch.run(outbox));
    Ok(stream)
}

/// Watches learn of a checkpoint a moment after the node. A new one must not report less than a write has just returned.
async fn catch_up_with_seals(service: &Service) {
    let size = service.node.cosigned().map_or(0, |checkpoint| checkpoint.body.size.0);
    let mut sealed = service.sealed.clone();
    let reached = sealed.wait_for(|sealed| sealed.as_ref().map_or(0, |it| it.checkpoint.body.size.0) >= size);
    // A node that is still applying its log begins with what it has.
    tokio::time::timeout(CATCH_UP, reached).await.ok();
}

impl Watch {
    async fn run(mut self, outbox: Outbox<v1::WatchRecordsResponse>) {
        self.service.metrics.watches.inc();
        let refused = self.deliver(&outbox).await;
        self.service.metrics.watches.dec();
        outbox.finish(refused);
    }

    /// Delivers until the watch ends; why it ends, unless its reader has gone.
    async fn deliver(&mut self, outbox: &Outbox<v1::WatchRecordsResponse>) -> Option<Refused> {
        let (mut sealed, mut stopping) = (self.service.sealed.clone(), self.service.stopping.clone());
        let mut progress_at = Instant::now();
        loop {
            let is_due = progress_at <= Instant::now();
            if is_due {
                progress_at = Instant::now() + self.service.limits.watch_progress;
            }
            let (newest, cut_off) = (sealed.borrow_and_update().clone(), self.cut_off());
            // Progress would claim that nothing has happened.
            let progress = is_due && cut_off.is_none();
            let delivered = match newest {
                Some(newest) => self.deliver_up_to(&newest, progress, outbox).await,
                None if progress => self.say_nothing_is_sealed(outbox).await,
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
                        return Some(Service::stopped());
                    }
                }
                () = sleep_until(progress_at) => {}
                () = outbox.gone() => return None,
                _ = stopping.wait_for(|stopping| *stopping) => return Some(Service::stopped()),
            }
        }
    }

    /// Why this node would not learn of new records. The reason sends clients to another member.
    fn cut_off(&self) -> Option<Refused> {
        let lost = self.service.pulse.beat().cut_off()?;
        let message = format!("{lost}; resume the watch at another member");
        Some(Refused::new(Reason::MemberNotCaughtUp, message).with(metadata::NEXT_LEAF, self.next))
    }

    async fn say_nothing_is_sealed(&self, outbox: &Outbox<v1::WatchRecordsResponse>) -> Answer<bool> {
        let header = Some(self.service.header_at(self.service.node.view()?.size));
        self.send(v1::WatchRecordsResponse { header, next_leaf: self.next.0, ..Default::default() }, outbox)
            .await
    }

    /// Delivers what is sealed; false when the reader has gone. A progress message if nothing else was said and `progress`
    /// asks for one.
    async fn deliver_up_to(
        &mut self,
        sealed: &Sealed,
        progress: bool,
        outbox: &Outbox<v1::WatchRecordsResponse>,
    ) -> Answer<bool> {
        let until = sealed.checkpoint.body.size.next_leaf();
        let mut is_silent = true;
        while self.next < until {
            if self.service.is_stopping() {
                return Err(Service::stopped());
            }
            let limits = ScanLimits { records: MESSAGE_RECORDS_MAX, bytes: MESSAGE_BYTES_MAX };
            let scan = self.scan.clone().in_background(Arc::clone(&sealed.view), self.next..until, limits);
            let scanned = scan.await?;
            self.next = scanned.next;
            // What a filter passes over is said once, at the end.
            if scanned.records.is_empty() && self.next < until {
                continue;
            }
            if !self.say(sealed, scanned.records, outbox).await? {
                return Ok(false);
            }
            is_silent = false;
        }
        if is_silent && progress {
            return self.say(sealed, Vec::new(), outbox).await;
        }
        Ok(true)
    }

    /// Hands a message to the reader; false when it has gone.
    async fn say(
        &self,
        sealed: &Sealed,
        records: Vec<v1::StoredRecord>,
        outbox: &Outbox<v1::WatchRecordsResponse>,
    ) -> Answer<bool> {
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
    ) -> Answer<bool> {
        match outbox.say(message, self.service.limits.slow_reader).await {
            Said::Taken => Ok(true),
            Said::Gone => Ok(false),
            Said::TooSlow => {
                self.service.metrics.slow_readers.inc();
                let message =
                    "the watch was not read in time; resume at the next_leaf of the last message received";
                Err(Refused::new(Reason::SlowReader, message).with(metadata::NEXT_LEAF, self.next))
            }
        }
    }
}
