//! Groups this bureau's waiting submissions and signs one admission for each group.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, Fuse};
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use muniment_core::admission::{self, Admission};
use muniment_core::batch::{BATCH_HEADER_LENGTH, SubmittedRecord, encode_admission_part};
use muniment_core::digest::record_digests;
use muniment_core::keys::SigningKey;
use muniment_core::limits::{BATCH_BYTES_MAX, BATCH_RECORDS_MAX, RECORD_BYTES_MAX};
use muniment_core::{Reason, UnixMillis};
use openraft::AsyncRuntime as _;
use tokio::sync::mpsc;

use crate::environment::Environment;
use crate::messages::Waiting;
use crate::shared::core::Core;
use crate::submission::{PartResult, Refusal, SignedPart, Submission, SubmissionOutcome, SubmitError, Wait};
use crate::write::admission_queue::{AdmissionQueue, PART_OVERHEAD, Streams, weight};
use crate::write::window::{self, Window};

/// While admissions are in flight, the next follows at least this long after the last. Callers that got their
/// outcomes together then share an admission again.
const PACE: Duration = Duration::from_millis(1);

/// Signs and sends admissions. Each node has one such task.
pub(crate) struct Admitter<R: Environment> {
    pub(crate) submissions: mpsc::UnboundedReceiver<Waiting>,
    pub(crate) core: Arc<Core<R>>,
    pub(crate) key: SigningKey,
}

/// Refuses submissions that are empty, or do not fit into one entry together.
pub(crate) fn check(submissions: &[Submission]) -> Result<(), Refusal> {
    let too_large = |what, found, limit| Err(Refusal::TooLarge { what, found, limit });
    if submissions.is_empty() || submissions.iter().any(|submission| submission.records.is_empty()) {
        return Err(Refusal::Empty);
    }

    let mut records = submissions.iter().flat_map(|submission| &submission.records);
    let count = records.clone().count();
    if count > BATCH_RECORDS_MAX {
        return too_large("records in one submission", count, BATCH_RECORDS_MAX);
    }
    if let Some(large) = records.find(|record| record.bytes.len() > RECORD_BYTES_MAX) {
        return too_large("bytes of one record", large.bytes.len(), RECORD_BYTES_MAX);
    }

    let limit = BATCH_BYTES_MAX - BATCH_HEADER_LENGTH - PART_OVERHEAD;
    let weight = submissions.iter().map(weight).sum();
    if weight > limit {
        return too_large("bytes of one submission", weight, limit);
    }
    Ok(())
}

/// Refuses to sign for the bureau before this node is admitted, and after its removal.
pub(crate) fn check_member<R: Environment>(core: &Core<R>) -> Result<(), Refusal> {
    let is_member = core.membership.now().in_force().by_node_id(core.me).is_some();
    if is_member { Ok(()) } else { Err(not_a_member()) }
}

fn not_a_member() -> Refusal {
    Refusal::NotRunning("it is not a member yet, or not any more: see `muniment member list`".to_owned())
}

impl<R: Environment> Admitter<R> {
    pub(crate) async fn run(mut self) {
        let mut queue = AdmissionQueue::default();
        let mut flights = FuturesUnordered::new();
        let mut next_at = Duration::ZERO;
        // How many admissions in flight the leader may hold for its next seal. They block no other kind.
        let mut patient = 0;

        loop {
            let window = Window::of(window::to_leader(&self.core) + window::to_majority(&self.core));
            let now = self.core.time.uptime.elapsed();
            let mut pause = None;
            loop {
                let may_go = |is_full: bool, wait: Wait| {
                    let ahead = flights.len() - if wait == Wait::CosignedOnly { 0 } else { patient };
                    let has_room = window.has_room(ahead, is_full);
                    let is_early = !flights.is_empty() && !is_full && now < next_at;
                    pause = (has_room && is_early).then(|| next_at.saturating_sub(now));
                    has_room && !is_early
                };
                let Some((group, streams)) = queue.take(may_go) else { break };
                let is_patient = wait_of(&group) == Wait::CosignedOnly;
                patient += usize::from(is_patient);
                flights.push(self.send(group, streams).map(move |streams| (streams, is_patient)));
                next_at = now + PACE;
            }

            let mut stopped = std::pin::pin!(self.core.lifecycle.stopped().fuse());
            let mut pause =
                std::pin::pin!(pause.map_or_else(Fuse::terminated, |delay| R::Runtime::sleep(delay).fuse()));
            futures::select_biased! {
                () = stopped => return,
                (streams, is_patient) = flights.select_next_some() => {
                    patient -= usize::from(is_patient);
                    queue.finish(&streams);
                }
                waiting = self.submissions.recv().fuse() => match waiting {
                    Some(waiting) => queue.push(waiting),
                    None => return,
                },
                () = pause => {}
            }

            while let Ok(waiting) = self.submissions.try_recv() {
                queue.push(waiting);
            }
        }
    }

    /// Signs and delivers one admission, and then returns its streams.
    fn send(&self, group: Vec<Waiting>, streams: Streams) -> BoxFuture<'static, Streams> {
        let core = Arc::clone(&self.core);
        let key = self.key.clone();
        Box::pin(async move {
            let result = match core.time.signing_time().await {
                Ok(now) => core.router.deliver(sign(&core, &key, now, &group)).await,
                Err(refusal) => Err(refusal.into()),
            };

            let result = match result {
                // This node signed the admission, so an expired signature means that its clock is wrong.
                Err(SubmitError::NotWritten(Refusal::Rejected(rejection)))
                    if rejection.reason == Reason::Expired =>
                {
                    Err(Refusal::ClockUnsynced { ahead_ms: core.time.ahead_ms().unwrap_or_default() }.into())
                }
                // This node's key was retired while the admission was in flight.
                Err(SubmitError::NotWritten(Refusal::Rejected(rejection)))
                    if rejection.reason == Reason::BadSignature =>
                {
                    Err(not_a_member().into())
                }
                result => result,
            };

            send_outcomes(group, &result);
            streams
        })
    }
}

fn sign<R: Environment>(core: &Core<R>, key: &SigningKey, now: UnixMillis, group: &[Waiting]) -> SignedPart {
    let in_order = || group.iter().flat_map(|waiting| &waiting.submissions);
    let records: Vec<SubmittedRecord<'_>> = in_order()
        .flat_map(|submission| &submission.records)
        .map(|record| SubmittedRecord { blind: record.blind, bytes: &record.bytes })
        .collect();
    let submissions = in_order()
        .map(|submission| admission::Submission {
            request_id: submission.request_id,
            count: u32::try_from(submission.records.len()).expect("check bounds a submission"),
        })
        .collect();

    let suite = core.membership.suite();
    let origin = core.membership.origin();
    let digests = record_digests(suite, records.iter().map(|record| (&record.blind, record.bytes)));
    let admission = Admission::sign(suite, origin, key, now, submissions, digests);

    SignedPart {
        bytes: encode_admission_part(&admission, &records).into(),
        records: u32::try_from(records.len()).expect("the queue bounds a part"),
        wait: wait_of(group),
    }
}

fn wait_of(group: &[Waiting]) -> Wait {
    Wait::of_all(group.iter().map(Waiting::wait))
}

/// Gives each submission, or group, its own records' outcomes.
fn send_outcomes(group: Vec<Waiting>, result: &PartResult) {
    let mut first = 0;
    for waiting in group {
        let end = first + waiting.records();
        let outcome = result.clone().map(|whole| SubmissionOutcome {
            outcomes: whole.outcomes.get(first..end).unwrap_or_default().to_vec(),
            ..whole
        });
        first = end;
        // A submitter that has stopped waiting retries with the same request ID.
        drop(waiting.done.send(outcome));
    }
}
