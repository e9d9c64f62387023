//! The reader of a submit stream. It validates incoming messages and passes them on in order.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::Reason;
use muniment_proto::error_report::ErrorReport;
use muniment_proto::field_error::FieldError;
use muniment_proto::submission::{Level, StreamItem, StreamMessage, goes_alone};
use muniment_proto::v1;
use tokio::sync::{mpsc, watch};
use tonic::Streaming;

use super::{Item, Step, Window, at};
use crate::admit;
use crate::caller::Caller;
use crate::refused::Refused;
use crate::request_validator;
use crate::service::Service;

/// The shortest wait between attempts for a message over its bureau's rate. The bureau's other calls wait
/// too, and an attempt costs the node more than the wait costs the call: unspent rate can be used later.
const RATE_WAIT_MIN: Duration = Duration::from_millis(250);
const RATE_WAIT_MAX: Duration = Duration::from_secs(1);

pub(super) struct Reader {
    pub(super) service: Arc<Service>,
    pub(super) caller: Caller,
    pub(super) window: Window,
    /// The level that the call waits for. Its first message sets this.
    pub(super) wait_for: watch::Sender<Level>,
    pub(super) steps: mpsc::UnboundedSender<Step>,
    /// The position that must come next; none before the first message.
    pub(super) next: Option<u64>,
}

impl Reader {
    /// Reads until the client finishes, a message is refused, or the writer stops.
    pub(super) async fn run(mut self, mut incoming: Streaming<v1::SubmitStreamRequest>) {
        let mut stopping = self.service.stopping.clone();
        loop {
            let message = tokio::select! {
                message = incoming.message() => message,
                () = self.steps.closed() => return,
                _ = stopping.wait_for(|stopping| *stopping) => {
                    self.send(Step::End(Service::stopping_error()));
                    return;
                }
            };

            let refused = match message {
                Ok(Some(message)) => self.message(message).await.err(),
                Ok(None) => return,
                // Any other transport error means that the client has disconnected and cannot be told.
                Err(status) => Some(match request_validator::explain(&status) {
                    Some(report) => at(self.next.unwrap_or(0), report),
                    None => return,
                }),
            };

            if let Some(refused) = refused {
                self.send(Step::End(refused));
                return;
            }
        }
    }

    /// Validates a message and passes its items to the writer, up to the first malformed one. An error ends
    /// the call, and gives the position.
    async fn message(&mut self, message: v1::SubmitStreamRequest) -> Result<(), Refused> {
        let position = message.position;
        if let Some(next) = self.next
            && next != position
        {
            let detail = format!("must be {next}: positions have no gaps");
            return Err(at(position, FieldError::invalid("position", detail)));
        }

        self.check_wait_for(message.wait_for).map_err(|error| at(position, error))?;
        self.wait_for_rate(&message).await.map_err(|refused| at(position, refused))?;
        if message.admission.is_empty() {
            self.unsigned(position, message).await
        } else {
            self.signed(position, message).await
        }
    }

    /// Waits until the bureau's rate allows a message. This comes before decoding its records: otherwise a
    /// bureau that opens call after call could make the node decode far more than it may write. Fails with
    /// RATE_LIMITED if the call ends or the node stops first.
    async fn wait_for_rate(&self, message: &v1::SubmitStreamRequest) -> Result<(), Refused> {
        let service = &self.service;
        let bureau = self.caller.bureau;
        let records = message.items.iter().filter_map(|item| item.record.as_ref());
        let bytes = records.map(|record| record.record.len()).sum();

        while let Err(refused) = service.rates.charge(bureau, message.items.len(), bytes) {
            service.metrics.rate_limited(bureau);
            if service.is_stopping() || self.steps.is_closed() {
                return Err(refused);
            }
            let wait = refused.retry_after().unwrap_or_default();
            tokio::time::sleep(wait.clamp(RATE_WAIT_MIN, RATE_WAIT_MAX)).await;
        }
        Ok(())
    }

    fn check_wait_for(&mut self, level: i32) -> Result<(), FieldError> {
        let wait_for = Level::from_wire("wait_for", level)?;
        if self.next.is_none() {
            self.wait_for.send_replace(wait_for.unwrap_or_default());
        } else if wait_for.is_some_and(|wait_for| wait_for != *self.wait_for.borrow()) {
            return Err(FieldError::invalid("wait_for", "must match the first message of the call"));
        }
        Ok(())
    }

    /// Handles a message that the node signs for. Its items are accepted individually.
    async fn unsigned(&mut self, position: u64, message: v1::SubmitStreamRequest) -> Result<(), Refused> {
        if self.caller.bureau != self.service.bureau {
            let message = "this node signs for clients of its own bureau only: sign each message's admission";
            return Err(at(position, ErrorReport::new(Reason::AttributionRequired, message)));
        }

        let count = message.items.len();
        // Check the limits on the whole message first. Items are checked below.
        if count == 0 || count > muniment_core::limits::BATCH_RECORDS_MAX {
            StreamMessage::try_from(message).map_err(|error| at(position, error))?;
            return Err(at(position, FieldError::invalid("items", "are too few or too many")));
        }
        let bounds = v1::SubmitStreamRequest { items: message.items.clone(), ..Default::default() };
        let too_large = StreamMessage::try_from(bounds).err();
        let too_large = too_large.filter(|error| error.errors().any(|error| error.field == "items"));
        if let Some(error) = too_large {
            return Err(at(position, error));
        }

        let mut items = Vec::with_capacity(count);
        let mut refused = None;
        for (index, item) in (0_u64..).zip(message.items) {
            match self.item(position + index, index, item) {
                Ok(item) => items.push(item),
                Err(error) => {
                    refused = Some(error);
                    break;
                }
            }
        }

        self.next = Some(position + items.len() as u64);
        if !items.is_empty() {
            self.window.acquire(&items).await;
            self.send(Step::Items(items));
        }
        refused.map_or(Ok(()), Err)
    }

    /// Handles a message that its submitter signed. It is accepted entirely or not at all.
    async fn signed(&mut self, position: u64, message: v1::SubmitStreamRequest) -> Result<(), Refused> {
        let message = StreamMessage::try_from(message).map_err(|error| at(position, error))?;
        let Some(admission) = message.admission else {
            return Err(at(position, Refused::internal("an admission was lost")));
        };
        let mut items = Vec::with_capacity(message.items.len());
        for (index, item) in (0_u64..).zip(message.items) {
            items.push(self.checked(position + index, index, item)?);
        }
        self.next = Some(position + items.len() as u64);
        self.window.acquire(&items).await;
        self.send(Step::Signed(items, admission));
        Ok(())
    }

    fn item(&self, position: u64, index: u64, item: v1::StreamItem) -> Result<Item, Refused> {
        let item = StreamItem::try_from(item);
        let item = item.map_err(|error| at(position, error.within(format_args!("items[{index}]"))))?;
        self.checked(position, index, item)
    }

    fn checked(&self, position: u64, index: u64, item: StreamItem) -> Result<Item, Refused> {
        let StreamItem { request_id, record } = item;
        let mut decoded = muniment_core::v1::Record::default();
        admit::decode_into(&mut decoded, &self.service, &self.caller, &record.bytes)
            .map_err(|error| at(position, error.within(format_args!("items[{index}].record"))))?;
        if decoded.stream.is_none() {
            admit::check_clock(&self.service, request_id).map_err(|refused| at(position, refused))?;
        }
        Ok(Item { position, request_id, record, goes_alone: goes_alone(&decoded) })
    }

    /// Passes a step to the writer. A writer that has stopped has already reported why.
    fn send(&self, step: Step) {
        drop(self.steps.send(step));
    }
}
