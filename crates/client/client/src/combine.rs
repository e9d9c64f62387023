//! Sends the single writes of concurrent callers together (`docs/clients/README.md`, "Combined calls").
//!
//! This lies below the retries: a group has one attempt of each caller, and gives it what `Submit` would have.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use muniment_proto::error_code::{Retry, retry_of};
use muniment_proto::error_report::ErrorReport;
use muniment_proto::submission::{EACH_ITEMS_MAX, Level, SUBMISSION_BYTES_MAX, SUBMISSION_OVERHEAD, weight};
use muniment_proto::v1;
use muniment_proto::v1::submit_result::Result as ItemResult;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use crate::call::{GRACE, Route};
use crate::client::{Client, ledger};
use crate::member::Member;
use crate::prepared::Prepared;

/// The longest that an attempt waits for the calls in flight.
const WAIT_MAX: Duration = Duration::from_millis(2);
/// An attempt with less time left goes alone, so that it does not shorten the others' deadline.
const SHARED_TIME_MIN: Duration = Duration::from_secs(5);

/// One attempt's part of a response.
pub(crate) struct Written {
    pub(crate) header: Option<v1::ResponseHeader>,
    pub(crate) submitted: Option<v1::SubmittedRecord>,
}

/// The attempts for one member, at each level.
#[derive(Default)]
pub(crate) struct Queues {
    committed: Mutex<Queue>,
    cosigned: Mutex<Queue>,
}

#[derive(Default)]
struct Queue {
    in_flight: usize,
    last_sent: Option<Instant>,
    /// How many groups have been sent.
    sent: u64,
    waiting: Vec<Attempt>,
    waiting_bytes: usize,
}

struct Attempt {
    prepared: Prepared,
    channel: Channel,
    end: Instant,
    done: oneshot::Sender<Result<Written, Status>>,
}

/// Sends one client's attempts to one member, at one level.
#[derive(Clone)]
struct Lane {
    client: Client,
    member: Arc<Member>,
    level: Level,
}

/// Counts a group as in flight, until it has returned or its runtime has ended.
struct InFlight(Lane);

impl Client {
    /// Makes one attempt to write a record, together with the concurrent ones.
    pub(crate) async fn attempt_write(
        &self,
        channel: Channel,
        request: Request<&Prepared>,
        level: Level,
    ) -> Result<Response<Written>, Status> {
        let route = request.extensions().get::<Route>().cloned();
        let Route { member, end } = route.ok_or_else(|| Status::internal("an attempt has no route"))?;
        let lane = Lane { client: self.clone(), member, level };

        let (done, mut result) = oneshot::channel();
        let attempt = Attempt { prepared: request.into_inner().clone(), channel, end, done };

        if end < Instant::now() + SHARED_TIME_MIN {
            lane.send(vec![attempt]).await;
        } else if let Some((group, due)) = lane.add(attempt) {
            match timeout_at(due, &mut result).await {
                Ok(result) => return response(result),
                Err(_) => lane.send_group(group),
            }
        }
        response(result.await)
    }
}

fn response(
    result: Result<Result<Written, Status>, oneshot::error::RecvError>,
) -> Result<Response<Written>, Status> {
    result.unwrap_or_else(|_| Err(Status::cancelled("the call's task has ended"))).map(Response::new)
}

impl Lane {
    fn queue(&self) -> &Mutex<Queue> {
        match self.level {
            Level::Committed => &self.member.queues.committed,
            Level::Cosigned => &self.member.queues.cosigned,
        }
    }

    /// Returns the number of the attempt's group and when that is due, unless it was sent at once.
    fn add(&self, attempt: Attempt) -> Option<(u64, Instant)> {
        let mut queue = self.queue().lock();
        let mut groups = Vec::new();

        let bytes = SUBMISSION_OVERHEAD + weight(&attempt.prepared.record);
        if queue.waiting_bytes + bytes > SUBMISSION_BYTES_MAX {
            groups.extend(queue.take());
        }
        queue.waiting.push(attempt);
        queue.waiting_bytes += bytes;

        let may_wait = queue.in_flight > 0 && queue.waiting.len() < EACH_ITEMS_MAX;
        let due = queue.last_sent.map(|sent| sent + WAIT_MAX).filter(|due| may_wait && *due > Instant::now());
        let group = queue.sent;
        if due.is_none() {
            groups.extend(queue.take());
        }

        drop(queue);
        groups.into_iter().for_each(|attempts| self.start(attempts));
        due.map(|due| (group, due))
    }

    /// Sends a group, unless it has been sent.
    fn send_group(&self, group: u64) {
        let mut queue = self.queue().lock();
        let attempts = if queue.sent == group { queue.take() } else { None };

        drop(queue);
        attempts.into_iter().for_each(|attempts| self.start(attempts));
    }

    /// Sends in a task of its own, which no caller can cancel.
    fn start(&self, attempts: Vec<Attempt>) {
        let in_flight = InFlight(self.clone());

        tokio::spawn(async move {
            let lane = &in_flight.0;
            lane.send(attempts).await;

            let next = lane.queue().lock().sent;
            lane.send_group(next);
        });
    }

    async fn send(&self, attempts: Vec<Attempt>) {
        let answered = self.call(&attempts).await;

        // One record can fail a signed group, and must not fail the other callers.
        if attempts.len() > 1 && answered.as_ref().is_err_and(is_final) {
            let alone = async |attempt: Attempt| {
                let answered = self.call(std::slice::from_ref(&attempt)).await;
                hand_out(vec![attempt], answered);
            };
            join_all(attempts.into_iter().map(alone)).await;
        } else {
            hand_out(attempts, answered);
        }
    }

    async fn call(&self, attempts: &[Attempt]) -> Result<v1::SubmitEachResponse, Status> {
        let Some(first_to_end) = attempts.iter().min_by_key(|attempt| attempt.end) else {
            return Ok(v1::SubmitEachResponse::default());
        };
        let Attempt { channel, end, .. } = first_to_end;

        let mut request = Request::new(self.request(attempts));
        request.set_timeout(end.saturating_duration_since(Instant::now()).max(Duration::from_millis(1)));

        let answered = timeout_at(*end + GRACE, ledger(channel.clone()).submit_each(request)).await;
        let response = answered.map_err(|_| Status::deadline_exceeded("no response in time"))??.into_inner();

        self.client.comparisons().offered.keep(&response.consistency);
        Ok(response)
    }

    fn request(&self, attempts: &[Attempt]) -> v1::SubmitEachRequest {
        let Self { client, member, level } = self;
        let records = attempts.iter().map(|attempt| &attempt.prepared);

        let item = |prepared: &Prepared| v1::StreamItem {
            request_id: Bytes::copy_from_slice(&prepared.request_id.0),
            record: Some(prepared.record.clone().into()),
        };
        let signed =
            records.clone().map(|prepared| (prepared.request_id, std::slice::from_ref(&prepared.digest)));

        v1::SubmitEachRequest {
            items: records.map(item).collect(),
            wait_for: v1::Level::from(*level).into(),
            admission: client.admission(member.bureau(), signed),
            pinned_size: if *level == Level::Cosigned { client.pins().size_hint().0 } else { 0 },
            trusted_epoch: client.trusted_epoch(),
        }
    }
}

impl Queue {
    /// The waiting attempts whose callers are still there. They count as in flight.
    fn take(&mut self) -> Option<Vec<Attempt>> {
        let mut attempts = std::mem::take(&mut self.waiting);
        self.waiting_bytes = 0;

        attempts.retain(|attempt| !attempt.done.is_closed());
        if attempts.is_empty() {
            return None;
        }

        self.in_flight += 1;
        self.sent += 1;
        self.last_sent = Some(Instant::now());
        Some(attempts)
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.queue().lock().in_flight -= 1;
    }
}

/// Whether a member refused a call for a reason that no retry changes.
fn is_final(status: &Status) -> bool {
    ErrorReport::from_status(status).is_ok_and(|report| retry_of(report.reason) == Retry::No)
}

fn hand_out(attempts: Vec<Attempt>, answered: Result<v1::SubmitEachResponse, Status>) {
    let (header, results) = match answered {
        Ok(response) => (response.header, response.results),
        Err(status) => {
            return attempts.into_iter().for_each(|attempt| drop(attempt.done.send(Err(status.clone()))));
        }
    };

    // If results are missing or added, none can be told apart, and every caller finds its own missing.
    let is_complete = results.len() == attempts.len();
    let mut results = results.into_iter().filter(|_| is_complete);

    for attempt in attempts {
        let written = match results.next().and_then(|result| result.result) {
            Some(ItemResult::Error(error)) => Err(status_of(&error)),
            Some(ItemResult::Submitted(record)) => {
                Ok(Written { header: header.clone(), submitted: Some(record) })
            }
            None => Ok(Written { header: header.clone(), submitted: None }),
        };
        drop(attempt.done.send(written));
    }
}

/// An item's error, as the status with which `Submit` would have failed.
fn status_of(error: &tonic_types::Status) -> Status {
    Status::with_details(error.code.into(), &error.message, prost::Message::encode_to_vec(error).into())
}
