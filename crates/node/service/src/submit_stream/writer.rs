//! The writer of a submit stream. It sends one group at a time, and retries it until its outcome is known.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::Reason;
use muniment_core::admission::Admission;
use muniment_core::limits::BATCH_RECORDS_MAX;
use muniment_proto::submission::{Level, SUBMISSION_BYTES_MAX, SUBMISSION_OVERHEAD, weight};
use muniment_raft::SubmissionOutcome;
use muniment_state_machine::Outcome;
use tokio::sync::{mpsc, watch};

use super::{Item, Step, Written, at};
use crate::admit::{self, Candidates};
use crate::caller::Caller;
use crate::deadline::Deadline;
use crate::refused::{ApiResult, Refused};
use crate::service::Service;

const RETRY_DELAY_MIN: Duration = Duration::from_millis(50);

pub(super) struct Writer {
    pub(super) service: Arc<Service>,
    pub(super) caller: Caller,
    pub(super) wait_for: watch::Receiver<Level>,
    pub(super) steps: mpsc::UnboundedReceiver<Step>,
    pub(super) written: mpsc::UnboundedSender<Written>,
}

/// Items that are submitted together.
struct Group {
    items: Vec<Item>,
    admission: Option<Admission>,
}

/// Items that were read and not yet submitted.
#[derive(Default)]
struct Waiting {
    unsigned: VecDeque<Item>,
    /// The step that follows `unsigned`.
    then: Option<Step>,
}

impl Waiting {
    fn push(&mut self, step: Step) {
        match step {
            Step::Items(items) => self.unsigned.extend(items),
            step @ (Step::Signed(..) | Step::End(_)) => self.then = Some(step),
        }
    }

    /// Removes the leading items that can be submitted together. A single item always fits.
    fn next_group(&mut self) -> Vec<Item> {
        let (mut count, mut bytes) = (0, 0);
        for item in &self.unsigned {
            bytes += SUBMISSION_OVERHEAD + weight(&item.record);
            let is_full = count == BATCH_RECORDS_MAX || bytes > SUBMISSION_BYTES_MAX;
            if count > 0 && (item.goes_alone || is_full) {
                break;
            }

            count += 1;
            if item.goes_alone {
                break;
            }
        }

        self.unsigned.drain(..count).collect()
    }
}

impl Writer {
    /// Runs until everything is written, an item is not appended, or the responder stops.
    pub(super) async fn run(mut self) {
        let mut waiting = Waiting::default();
        loop {
            let group = match self.next(&mut waiting).await {
                Some(Ok(group)) => group,
                Some(Err(refused)) => {
                    self.send(Written::End(refused));
                    return;
                }
                None => return,
            };

            if !self.write(group).await {
                return;
            }
        }
    }

    /// The next group, or the error that ends the call. `None` when everything is written.
    async fn next(&mut self, waiting: &mut Waiting) -> Option<Result<Group, Refused>> {
        loop {
            while waiting.then.is_none() {
                match self.steps.try_recv() {
                    Ok(step) => waiting.push(step),
                    Err(_) => break,
                }
            }

            let items = waiting.next_group();
            if !items.is_empty() {
                return Some(Ok(Group { items, admission: None }));
            }

            match waiting.then.take() {
                Some(Step::Signed(items, admission)) => {
                    return Some(Ok(Group { items, admission: Some(admission) }));
                }
                Some(Step::End(refused)) => return Some(Err(refused)),
                Some(Step::Items(items)) => waiting.unsigned.extend(items),
                None => tokio::select! {
                    step = self.steps.recv() => waiting.push(step?),
                    () = self.written.closed() => return None,
                },
            }
        }
    }

    /// Writes a group and passes on its outcomes, up to the first item not appended. False if the call ends.
    async fn write(&mut self, group: Group) -> bool {
        let Group { mut items, admission } = group;
        let first = items.first().map_or(0, |item| item.position);
        let mut outcome = match self.deliver(&items, admission).await {
            Ok(outcome) => outcome,
            Err(refused) => {
                self.send(Written::End(at(first, refused)));
                return false;
            }
        };

        let not_appended = outcome.outcomes.iter().position(|one| matches!(one, Outcome::Rejected(_)));
        let end = not_appended.and_then(|index| match (&outcome.outcomes[index], items.get(index)) {
            (Outcome::Rejected(rejection), Some(item)) => {
                let refused = Refused::rejected(rejection, item.request_id.time(), outcome.accepted_at);
                Some((index, at(item.position, refused)))
            }
            _ => None,
        });

        if let Some((index, _)) = &end {
            items.truncate(*index);
            outcome.outcomes.truncate(*index);
        }

        self.send(Written::Group { items, outcome });
        let Some((_, refused)) = end else { return !self.written.is_closed() };
        self.send(Written::End(refused));
        false
    }

    /// Retries until the outcome is known. This is safe: the same bytes and IDs are appended only once.
    async fn deliver(&self, items: &[Item], admission: Option<Admission>) -> ApiResult<SubmissionOutcome> {
        let service = &self.service;
        let budget = Deadline::after(service.limits.call);
        let mut is_unknown = false;
        loop {
            let admitted = admit::admit(service, &self.caller, self.candidates(items, admission.clone()))?;
            let refused = match service.rates.enter(self.caller.bureau) {
                Ok(in_flight) => {
                    match admit::deliver(service, &self.caller, admitted, in_flight, budget).await {
                        Ok(outcome) => return Ok(outcome),
                        Err(refused) => refused,
                    }
                }
                Err(refused) => {
                    service.metrics.rate_limited(self.caller.bureau);
                    refused
                }
            };

            let retries = match refused.reason() {
                // These have no time limit: the stream waits for as long as its client chooses to.
                Reason::RateLimited | Reason::Overloaded => true,
                Reason::NotLeader | Reason::NoQuorum => !budget.left().is_zero(),
                Reason::OutcomeUnknown => {
                    is_unknown = true;
                    !budget.left().is_zero()
                }
                _ => false,
            };

            if !retries || service.is_stopping() || self.written.is_closed() {
                // A definite refusal of this attempt says nothing about an earlier one.
                return Err(if is_unknown { unknown(&refused) } else { refused });
            }
            tokio::time::sleep(refused.retry_after().unwrap_or_default().max(RETRY_DELAY_MIN)).await;
        }
    }

    fn candidates(&self, items: &[Item], admission: Option<Admission>) -> Candidates {
        let submissions = items.iter().map(|item| (item.request_id, vec![item.record.clone()]));
        Candidates {
            submissions: submissions.collect(),
            admission,
            wait_for: *self.wait_for.borrow(),
            is_unary: false,
        }
    }

    /// Passes a result to the responder. It is dropped if the responder has stopped.
    fn send(&self, written: Written) {
        drop(self.written.send(written));
    }
}

fn unknown(refused: &Refused) -> Refused {
    let message =
        format!("outcome unknown after several attempts; the last one returned {}", refused.reason());
    Refused::new(Reason::OutcomeUnknown, message)
}
