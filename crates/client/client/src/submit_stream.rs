//! A stream of writes with a bounded number in flight. After a fault it resumes at the first record without a
//! result, with the same request IDs.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::channel::mpsc;
use futures::{FutureExt as _, SinkExt as _, Stream, StreamExt as _};
use muniment_core::{Hash, Reason, RequestId, record};
use muniment_proto::error_code::{Retry, retry_of};
use muniment_proto::error_report::ErrorReport;
use muniment_proto::submission::{self, Level, SUBMISSION_OVERHEAD};
use muniment_proto::{FieldError, metadata, v1};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tonic::{Code, Streaming};

use crate::call::{CertificateRefusals, Fault, Purpose, is_lost};
use crate::client::{Client, ledger, malformed};
use crate::error::Error;
use crate::member::{Bureau, Member};
use crate::prepared::Prepared;
use crate::submit::Submitted;
use crate::tls::DialError;

const CALL: &str = "SubmitStream";
/// A placeholder request ID: routing is the same for every record.
const ANY_ID: RequestId = RequestId([0; 16]);
/// The maximum number of pending records: half the number at which a member stops reading.
const PENDING_MAX: usize = 2_048;
/// The maximum size of the pending records, including their overhead.
const PENDING_BYTES_MAX: usize = 2 * 1024 * 1024;
const MESSAGE_RECORDS_MAX: usize = 256;
/// The maximum size of a message, unless its only record is larger.
const MESSAGE_BYTES_MAX: usize = 256 * 1024;

/// How a stream of submissions is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StreamOptions {
    /// The level that each record must reach before its result is returned.
    pub wait_for: Level,
    /// Whether the stream continues after a refused record, which may leave a gap (S01) in its sequence
    /// numbers. Otherwise nothing after it is written.
    pub skip_refused: bool,
    /// Whether to return no place for duplicates that the ledger did not compare because their streams are
    /// too far ahead. Otherwise each takes an extra call, because the ledger may have other content there.
    pub leave_unplaced: bool,
}

/// The result of one record of a stream.
#[derive(Debug)]
pub struct Answered {
    /// Its position in the caller's stream, from 0.
    pub position: u64,
    /// Its request id.
    pub request_id: RequestId,
    /// Its digest.
    pub digest: Hash,
    /// Where it is, or why it was refused.
    pub result: Result<Submitted, Error>,
}

impl Client {
    /// Appends records one after another. Results come in the same order, each once. An `Err` ends the
    /// stream, and records without a result may then be resubmitted unchanged.
    ///
    /// A lost connection or a change of leader only pauses the stream, as long as some result arrives within
    /// the deadline. It ends at once if every member refuses the certificate. Dropping the returned stream
    /// also ends it.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn run(client: muniment_client::Client, records: Vec<muniment_core::v1::Record>)
    /// # -> Result<(), Box<dyn std::error::Error>> {
    /// use futures::{TryStreamExt as _, stream};
    /// use muniment_client::StreamOptions;
    ///
    /// let prepared: Result<Vec<_>, _> = records.into_iter().map(|record| client.prepare(record)).collect();
    /// let results = client.submit_stream(stream::iter(prepared?), StreamOptions::default());
    /// let mut results = std::pin::pin!(results);
    /// while let Some(answered) = results.try_next().await? {
    ///     println!("{}: {:?}", answered.digest, answered.result?.place);
    /// }
    /// # Ok(()) }
    /// ```
    pub fn submit_stream<S>(
        &self,
        submissions: S,
        options: StreamOptions,
    ) -> impl Stream<Item = Result<Answered, Error>> + Send + use<S>
    where
        S: Stream<Item = Prepared> + Send + 'static,
    {
        let (results, responses) = mpsc::channel(64);
        let run = Run {
            client: self.clone(),
            purpose: self.write_purpose(ANY_ID),
            source: Box::pin(submissions),
            options,
            results,
            pending: VecDeque::new(),
            bytes: 0,
            next: 0,
            sent_before: 0,
            lost_before: 0,
            exhausted: false,
            progress: Instant::now(),
            failing_since: None,
            last: String::new(),
            certificate: None,
            refusals: CertificateRefusals::default(),
            tries: 0,
        };

        tokio::spawn(run.run());
        responses
    }
}

/// One stream, over as many calls as it takes.
struct Run {
    client: Client,
    /// Decides which members are tried.
    purpose: Purpose,
    source: Pin<Box<dyn Stream<Item = Prepared> + Send>>,
    options: StreamOptions,
    results: mpsc::Sender<Result<Answered, Error>>,
    /// The records that were taken from the source and have no result yet, in order.
    pending: VecDeque<(u64, Prepared)>,
    bytes: usize,
    /// Position that the source's next record gets.
    next: u64,
    /// Records below this position may have been written by an earlier call.
    sent_before: u64,
    /// As `sent_before`, for calls that broke. A call that ended with a refusal did not write any later
    /// record that is refused when resent.
    lost_before: u64,
    exhausted: bool,
    /// The time of the last progress: a result, a first pending record, or a resend.
    progress: Instant,
    /// When calls began to fail without a result.
    failing_since: Option<Instant>,
    last: String,
    /// The member that last refused the client's certificate, and why; `None` after any other fault.
    certificate: Option<(String, String)>,
    refusals: CertificateRefusals,
    tries: u32,
}

/// Why a call of the stream is over.
enum End {
    /// Every record has its result.
    Done,
    /// The caller dropped the stream of results.
    Gone,
    Error(Error),
    /// It broke, or a member ended it.
    Fault(Arc<Member>, Fault),
}

struct Session {
    member: Arc<Member>,
    messages: Option<mpsc::Sender<v1::SubmitStreamRequest>>,
    responses: Streaming<v1::SubmitStreamResponse>,
}

impl Run {
    async fn run(mut self) {
        let mut round = 0;
        loop {
            let completed = self.next - self.pending.len() as u64;
            self.tries += 1;
            let end = match self.session().await {
                End::Fault(member, fault) => self.handle_fault(&member, fault).await,
                end => Err(end),
            };

            let pause = match end {
                Ok(pause) => pause,
                Err(End::Error(error)) => {
                    // The caller may have dropped the stream.
                    drop(self.results.send(Err(error)).await);
                    return;
                }
                Err(End::Done | End::Gone | End::Fault(..)) => return,
            };

            self.sent_before = self.next;
            let progressed = self.next - self.pending.len() as u64 > completed;
            round = if progressed { 0 } else { round + 1 };
            if let Some(retry_after) = pause {
                sleep(self.client.caller().retry.pause(round).max(retry_after)).await;
            }
        }
    }

    /// Handles a fault. Returns the minimum pause, if any, before the next call, or else how the stream ends.
    async fn handle_fault(&mut self, member: &Member, fault: Fault) -> Result<Option<Duration>, End> {
        let failing_since = *self.failing_since.get_or_insert_with(Instant::now);
        let is_rerouted = self.purpose.reroute(member, &fault);
        let caller = self.client.caller();
        let has_own = caller.members.iter().any(|member| member.bureau() != Bureau::Other);
        let all_refused = self.refusals.note(caller, self.purpose, member, &fault);
        let is_over = all_refused || failing_since.elapsed() > caller.deadline;

        self.last = format!("{}: {fault}", member.address);
        self.certificate = match &fault {
            Fault::Dial(DialError::CertificateRefused(why)) => Some((member.address.clone(), why.clone())),
            _ => None,
        };

        let is_final = |reason| reason == Reason::AttributionRequired || retry_of(reason) == Retry::No;
        match &fault {
            Fault::Dial(_) | Fault::Untrusted(_) => {}
            Fault::Refused(report) if is_final(report.reason) => {}
            Fault::Refused(_) | Fault::Bare { .. } => self.lost_before = self.next,
        }

        match fault {
            Fault::Refused(report) if report.reason == Reason::AttributionRequired => {
                member.learn(Bureau::Other);
                let members = &self.client.caller().members;
                if members.iter().all(|member| member.bureau() == Bureau::Other) {
                    return Err(End::Error(Error::refused(CALL, &member.address, report)));
                }
                if is_over { Err(End::Error(self.unknown())) } else { Ok(Some(Duration::ZERO)) }
            }
            Fault::Refused(report) if retry_of(report.reason) == Retry::No && !(is_rerouted && has_own) => {
                self.refused(member, report).await
            }
            Fault::Bare { code, message } if !is_lost(code) => {
                let endpoint = member.address.clone();
                Err(End::Error(Error::Foreign { call: CALL, endpoint, code, message }))
            }
            _ if is_over => Err(End::Error(self.unknown())),
            Fault::Refused(report) => Ok(Some(report.retry_after.unwrap_or_default())),
            Fault::Dial(_) | Fault::Untrusted(_) | Fault::Bare { .. } => Ok(Some(Duration::ZERO)),
        }
    }

    /// Handles the permanent refusal of one record: delivers its result, then continues or ends the stream.
    async fn refused(&mut self, member: &Member, report: ErrorReport) -> Result<Option<Duration>, End> {
        let position = report.number(metadata::POSITION);
        let is_first = position.is_some() && self.pending.front().map(|(at, _)| *at) == position;
        let error = Error::refused(CALL, &member.address, report.clone());
        if !is_first {
            return Err(End::Error(error));
        }

        let error = self.client.learn_clock(error);
        // A broken call may have written the record. Only a refusal of the bytes themselves rules that out.
        let is_unknown =
            position.is_some_and(|at| at < self.lost_before) && report.code() != Code::InvalidArgument;
        let result = if is_unknown { Err(self.unknown()) } else { Err(error) };

        self.deliver(result).await?;
        if self.options.skip_refused && !is_unknown { Ok(None) } else { Err(End::Done) }
    }

    /// How long a member may stay silent.
    fn attempt_timeout(&self) -> Duration {
        self.client.caller().share(self.purpose, self.client.caller().deadline)
    }

    /// The error of a stream that could not go on.
    fn unknown(&self) -> Error {
        let last = self.last.clone();
        match self.pending.front() {
            Some((position, prepared)) if *position < self.sent_before => {
                Error::OutcomeUnknown { call: CALL, request_id: prepared.request_id, tries: self.tries, last }
            }
            _ => match self.certificate.clone() {
                Some((endpoint, why)) => Error::CertificateRefused { call: CALL, endpoint, why },
                None => {
                    let waited = self.failing_since.map_or(Duration::ZERO, |since| since.elapsed());
                    Error::Unreachable { call: CALL, waited, last }
                }
            },
        }
    }

    async fn session(&mut self) -> End {
        let Some(member) = self.client.caller().order(self.purpose).into_iter().next() else {
            let last = "no endpoint".to_owned();
            return End::Error(Error::Unreachable { call: CALL, waited: Duration::ZERO, last });
        };

        let opened = self.open(&member).await;
        let mut session = match opened {
            Ok(session) => session,
            Err(fault) => {
                member.failed().await;
                return End::Fault(member, fault);
            }
        };

        let opened = Instant::now();
        let end = match self.resend(&mut session).await {
            Ok(()) => self.work(&mut session).await,
            Err(end) => end,
        };

        if self.pending.is_empty() && opened.elapsed() > self.client.caller().deadline / 2 {
            // The call stayed open for long with nothing pending, so it counts as healthy.
            self.failing_since = None;
        }
        match &end {
            End::Fault(_, Fault::Bare { .. }) => member.failed().await,
            _ => member.responded(),
        }

        end
    }

    async fn open(&mut self, member: &Arc<Member>) -> Result<Session, Fault> {
        let caller = self.client.caller();
        let limit = self.attempt_timeout();
        let channel = caller.connect(self.purpose, member, limit).await?;
        let (messages, requests) = mpsc::channel(8);
        let responses = timeout(limit, ledger(channel).submit_stream(requests)).await;
        let responses =
            responses.unwrap_or_else(|_| Err(tonic::Status::deadline_exceeded("not opened in time")));
        let responses = responses.map_err(|status| Fault::of(&status))?.into_inner();
        Ok(Session { member: Arc::clone(member), messages: Some(messages), responses })
    }

    async fn resend(&mut self, session: &mut Session) -> Result<(), End> {
        self.progress = Instant::now();
        let mut from = 0;

        while from < self.pending.len() {
            let mut until = from;
            let mut bytes = 0;
            while until < self.pending.len() && until - from < MESSAGE_RECORDS_MAX {
                bytes += weight(&self.pending[until].1);
                if until > from && bytes > MESSAGE_BYTES_MAX {
                    break;
                }
                until += 1;
            }

            self.send(session, from, until).await?;
            from = until;
        }

        Ok(())
    }

    /// Sends the pending records `from..until`. A signed message is one admission, so a record that the rules
    /// may refuse gets a message of its own.
    async fn send(&mut self, session: &mut Session, from: usize, until: usize) -> Result<(), End> {
        let mut unsent = from;
        if self.client.signer().is_some() && session.member.bureau() == Bureau::Other {
            for at in from..until {
                let decoded = record::decode(&self.pending[at].1.record.bytes, None).ok();
                if decoded.is_none_or(|record| submission::goes_alone(&record)) {
                    self.send_message(session, unsent, at).await?;
                    self.send_message(session, at, at + 1).await?;
                    unsent = at + 1;
                }
            }
        }
        self.send_message(session, unsent, until).await
    }

    /// Sends the pending records `from..until`, if there are any, in one message.
    async fn send_message(&mut self, session: &mut Session, from: usize, until: usize) -> Result<(), End> {
        let records = self.pending.range(from..until);
        let Some(position) = records.clone().next().map(|(position, _)| *position) else { return Ok(()) };
        let submissions = records.clone().map(|(_, one)| (one.request_id, std::slice::from_ref(&one.digest)));
        let items = records.map(|(_, prepared)| v1::StreamItem {
            request_id: Bytes::copy_from_slice(&prepared.request_id.0),
            record: Some(prepared.record.clone().into()),
        });

        let message = v1::SubmitStreamRequest {
            position,
            items: items.collect(),
            wait_for: v1::Level::from(self.options.wait_for).into(),
            admission: self.client.admission(session.member.bureau(), submissions),
        };

        let Some(messages) = &mut session.messages else { return Ok(()) };
        let sent = timeout(self.attempt_timeout(), messages.send(message)).await;
        if matches!(sent, Ok(Ok(()))) {
            return Ok(());
        }

        // The call has ended. Read its remaining results, and then its status, which says why.
        while let Ok(received) = timeout(Duration::from_secs(1), session.responses.message()).await {
            self.received(session, received).await?;
        }
        Err(lost(&session.member, "the stream no longer accepts records"))
    }

    /// Sends records and receives results until the call ends.
    async fn work(&mut self, session: &mut Session) -> End {
        loop {
            if self.exhausted && session.messages.is_some() {
                session.messages = None;
            }
            if self.exhausted && self.pending.is_empty() {
                return End::Done;
            }

            let idle = self.progress + self.attempt_timeout();
            let has_room = self.pending.len() < PENDING_MAX && self.bytes < PENDING_BYTES_MAX;
            let done = tokio::select! {
                received = session.responses.message() => self.received(session, received).await,
                item = self.source.next(), if has_room && !self.exhausted => {
                    self.send_ready(session, item).await
                }
                () = sleep_until(idle), if !self.pending.is_empty() => {
                    Err(lost(&session.member, "no response in time"))
                }
            };

            if let Err(end) = done {
                return end;
            }
        }
    }

    /// Sends a record together with any others that the source has ready.
    async fn send_ready(&mut self, session: &mut Session, first: Option<Prepared>) -> Result<(), End> {
        let from = self.pending.len();
        if from == 0 {
            self.progress = Instant::now();
        }

        let mut item = first;
        let mut bytes = 0;
        loop {
            let Some(prepared) = item else {
                self.exhausted = true;
                break;
            };

            let weight = weight(&prepared);
            bytes += weight;
            self.bytes += weight;
            self.pending.push_back((self.next, prepared));
            self.next += 1;

            if self.pending.len() - from >= MESSAGE_RECORDS_MAX || bytes >= MESSAGE_BYTES_MAX {
                break;
            }
            match self.source.next().now_or_never() {
                Some(ready) => item = ready,
                None => break,
            }
        }

        self.send(session, from, self.pending.len()).await
    }

    async fn received(
        &mut self,
        session: &Session,
        received: Result<Option<v1::SubmitStreamResponse>, tonic::Status>,
    ) -> Result<(), End> {
        let member = &session.member;
        let endpoint = &member.address;
        let message = match received {
            Ok(Some(message)) => message,
            Ok(None) if self.pending.is_empty() && self.exhausted => return Err(End::Done),
            Ok(None) => return Err(lost(member, "the call ended early")),
            Err(status) => return Err(End::Fault(Arc::clone(member), Fault::of(&status))),
        };

        self.client.header(CALL, endpoint, message.header).map_err(End::Error)?;
        for (position, result) in (message.position..).zip(message.results) {
            if self.pending.front().map(|(at, _)| *at) != Some(position) {
                let detail = format!("is {position}, which is not the first unacknowledged position");
                return Err(End::Error(malformed(CALL, endpoint, FieldError::invalid("position", detail))));
            }

            let mut result = self.client.result(CALL, endpoint, result);
            if let (Ok(submitted), Some((_, prepared))) = (&result, self.pending.front())
                && submitted.place.is_none()
                && !self.options.leave_unplaced
            {
                result = self.client.locate(submitted.clone(), prepared.digest).await;
            }
            self.deliver(result).await?;
        }

        Ok(())
    }

    /// Delivers the result of the first pending record.
    async fn deliver(&mut self, result: Result<Submitted, Error>) -> Result<(), End> {
        let Some((position, prepared)) = self.pending.pop_front() else { return Ok(()) };
        self.bytes -= weight(&prepared);
        self.failing_since = None;
        // A key that was refused may be replaced before the next failover.
        self.purpose = self.client.write_purpose(ANY_ID);
        let Prepared { request_id, digest, .. } = prepared;
        let answered = Answered { position, request_id, digest, result };
        let delivered = self.results.send(Ok(answered)).await;
        // Time spent waiting for a slow reader does not count towards the members' timeout.
        self.progress = Instant::now();
        delivered.map_err(|_| End::Gone)
    }
}

/// The bytes that a record counts towards a message's size.
fn weight(prepared: &Prepared) -> usize {
    SUBMISSION_OVERHEAD + submission::weight(&prepared.record)
}

fn lost(member: &Arc<Member>, what: &str) -> End {
    End::Fault(Arc::clone(member), Fault::Bare { code: Code::Unavailable, message: what.to_owned() })
}
