//! The responder of a submit stream. It sends results in order, at the requested level if reached in time.

use std::sync::Arc;

use muniment_core::Reason;
use muniment_proto::submission::Level;
use muniment_proto::v1;
use tokio::sync::{mpsc, watch};

use super::{Window, Written};
use crate::deadline::Deadline;
use crate::outbox::{Outbox, SendOutcome};
use crate::refused::Refused;
use crate::service::Service;
use crate::submit;

pub(super) struct Responder {
    pub(super) service: Arc<Service>,
    pub(super) window: Window,
    pub(super) wait_for: watch::Receiver<Level>,
    pub(super) written: mpsc::UnboundedReceiver<Written>,
}

impl Responder {
    pub(super) async fn run(mut self, outbox: Outbox<v1::SubmitStreamResponse>) {
        let refused = loop {
            let written = tokio::select! {
                written = self.written.recv() => written,
                () = outbox.closed() => break None,
            };

            match written {
                None => break None,
                Some(Written::End(refused)) => break Some(refused),
                Some(Written::Group { items, outcome }) => {
                    if let (Some(first), false) = (items.first(), items.is_empty()) {
                        let position = first.position;
                        let ids: Vec<_> = items.iter().map(|item| item.request_id).collect();
                        let deadline = Deadline::after(self.service.limits.call * 9 / 10);
                        let wait_for = *self.wait_for.borrow();
                        let results = submit::results(&self.service, ids, &outcome, wait_for, deadline);
                        let results = results.await;

                        let header = Some(self.service.header());
                        let message = v1::SubmitStreamResponse { header, position, results };
                        match outbox.send(message, self.service.limits.slow_reader).await {
                            SendOutcome::Queued => {}
                            SendOutcome::Closed => break None,
                            SendOutcome::TooSlow => break Some(self.too_slow()),
                        }
                    }

                    self.window.release(&items);
                }
            }
        };

        outbox.finish(refused);
    }

    fn too_slow(&self) -> Refused {
        self.service.metrics.slow_readers.inc();
        let message =
            "the results were not read in time; resume from the first unanswered record, with the same ids";
        Refused::new(Reason::SlowReader, message)
    }
}
