//! Writes one after another: a bounded number unanswered, resumed at the first unanswered one with the same ids.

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

use crate::call::{Fault, Purpose, ShutOut, is_lost};
use crate::client::{Client, broken, ledger};
use crate::error::Error;
use crate::member::{Bureau, Member};
use crate::prepared::Prepared;
use crate::submit::Submitted;
use crate::tls::DialError;

const CALL: &str = "SubmitStream";
/// Which members are asked is the same for every record.
const ANY_ID: RequestId = RequestId([0; 16]);
/// Records unanswered, at most: half of where a member stops reading.
const UNANSWERED_MAX: usize = 2_048;
/// Bytes of them, at most, with what stands around records.
const UNANSWERED_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Records of one message, at most.
const MESSAGE_RECORDS_MAX: usize = 256;
/// Bytes of one message, at most, unless its one record has more.
const MESSAGE_BYTES_MAX: usize = 256 * 1024;

/// How a stream of submissions is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StreamOptions {
    /// What each record waits for before it is answered.
    pub wait_for: Level,
    /// Whether the stream goes on after a record that is refused: that one is left out, and may leave a gap (S01) in its
    /// stream of records. Otherwise nothing after it is written.
    pub skip_refused: bool,
    /// Whether duplicates that the ledger did not compare, because their streams went on since, are answered without a place. Otherwise
    /// each is looked up, which takes a call: the ledger may have other content there.
    pub leave_unplaced: bool,
}

/// What became of one record of a stream.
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
    /// Appends records one after another. Answers come in the same order, each once; an `Err` is the stream's end, and what
    /// was not answered by then may be submitted again as it is.
    ///
    /// A lost connection or a change of leader only pauses it, as long as something is answered within the deadline. Where
    /// every member refuses the certificate it ends at once.
    /// Dropping the answers ends it.
    pub fn submit_stream<S>(
        &self,
        submissions: S,
        options: StreamOptions,
    ) -> impl Stream<Item = Result<Answered, Error>> + Send + use<S>
    where
        S: Stream<Item = Prepared> + Send + 'static,
    {
        let (results, answers) = mpsc::channel(64);
        let run = Run {
            client: self.clone(),
            purpose: self.write_purpose(ANY_ID),
            source: Box::pin(submissions),
            options,
            results,
            unanswered: VecDeque::new(),
            bytes: 0,
            next: 0,
            sent_before: 0,
            lost_before: 0,
            exhausted: false,
            progress: Instant::now(),
            failing_since: None,
            last: String::new(),
            certificate: None,
            shut_out: ShutOut::default(),
            tries: 0,
        };
        tokio::spawn(run.run());
        answers
    }
}

/// One stream, over as many calls as it takes.
struct Run {
    client: Client,
    /// Which members are asked.
    purpose: Purpose,
    source: Pin<Box<dyn Stream<Item = Prepared> + Send>>,
    options: StreamOptions,
    results: mpsc::Sender<Result<Answered, Error>>,
    /// What was taken from the source and has no answer, in order.
    unanswered: VecDeque<(u64, Prepared)>,
    bytes: usize,
    /// Position that the source's next record gets.
    next: u64,
    /// Records below this position may have been written by an earlier call.
    sent_before: u64,
    /// The same of calls that broke. One that ended with a refusal wrote nothing behind it that is refused when it comes again.
    lost_before: u64,
    exhausted: bool,
    /// When something was last answered, or came to wait for an answer, or was sent again.
    progress: Instant,
    /// Since when calls break without an answer.
    failing_since: Option<Instant>,
    last: String,
    /// Who refused the caller's certificate last, and why; none once another connection came about.
    certificate: Option<(String, String)>,
    shut_out: ShutOut,
    tries: u32,
}

/// Why a call of the stream is over.
enum End {
    /// All is answered.
    Done,
    /// Nobody reads the answers.
    Gone,
    /// The stream's error.
    Error(Error),
    /// It broke, or a member ended it.
    Fault(Arc<Member>, Fault),
}

/// An open call.
struct Session {
    member: Arc<Member>,
    messages: Option<mpsc::Sender<v1::SubmitStreamRequest>>,
    answers: Streaming<v1::SubmitStreamResponse>,
}

impl Run {
    async fn run(mut self) {
        let mut round = 0;
        loop {
            let answered = self.next - self.unanswered.len() as u64;
            self.tries += 1;
            let end = match self.session().await {
                End::Fault(member, fault) => self.judge(&member, fault).await,
                end => Err(end),
            };
            let pause = match end {
                Ok(pause) => pause,
                Err(End::Error(error)) => {
                    // Nobody to tell is nothing to tell.
                    drop(self.results.send(Err(error)).await);
                    return;
                }
                Err(End::Done | End::Gone | End::Fault(..)) => return,
            };
            self.sent_before = self.next;
            let progressed = self.next - self.unanswered.len() as u64 > answered;
            round = if progressed { 0 } else { round + 1 };
            if let Some(asked) = pause {
                sleep(self.client.caller().retry.pause(round).max(asked)).await;
            }
        }
    }

    /// What follows from a fault: a pause, if any, and another call; or the end.
    async fn judge(&mut self, member: &Member, fault: Fault) -> Result<Option<Duration>, End> {
        let failing_since = *self.failing_since.get_or_insert_with(Instant::now);
        let is_rerouted = self.purpose.reroute(member, &fault);
        let caller = self.client.caller();
        let has_own = caller.members.iter().any(|member| member.bureau() != Bureau::Other);
        let is_shut_out = self.shut_out.note(caller, self.purpose, member, &fault);
        let is_over = is_shut_out || failing_since.elapsed() > caller.deadline;
        self.last = format!("{}: {fault}", member.address);
        self.certificate = match &fault {
            Fault::Dial(DialError::CertificateRefused(why)) => Some((member.address.clone(), why.clone())),
            _ => None,
        };
        let is_final = |reason| reason == Reason::AttributionRequired || retry_of(reason) == Retry::No;
        match &fault {
            Fault::Dial(_) => {}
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
            Fault::Dial(_) | Fault::Bare { .. } => Ok(Some(Duration::ZERO)),
        }
    }

    /// One record was refused for good: it is answered, and the stream goes on or ends.
    async fn refused(&mut self, member: &Member, report: ErrorReport) -> Result<Option<Duration>, End> {
        let position = report.number(metadata::POSITION);
        let is_first = position.is_some() && self.unanswered.front().map(|(at, _)| *at) == position;
        let error = Error::refused(CALL, &member.address, report.clone());
        if !is_first {
            return Err(End::Error(error));
        }
        let error = self.client.noting_clock(error);
        // A call that broke may have written it; only a refusal of the very bytes says that it did not.
        let is_unknown =
            position.is_some_and(|at| at < self.lost_before) && report.code() != Code::InvalidArgument;
        let result = if is_unknown { Err(self.unknown()) } else { Err(error) };
        self.answer(result).await?;
        if self.options.skip_refused && !is_unknown { Ok(None) } else { Err(End::Done) }
    }

    /// How long a member may stay silent.
    fn patience(&self) -> Duration {
        self.client.caller().share(self.purpose, self.client.caller().deadline)
    }

    /// The error of a stream that could not go on.
    fn unknown(&self) -> Error {
        let last = self.last.clone();
        match self.unanswered.front() {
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

    /// Opens a call and works through it.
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
        if self.unanswered.is_empty() && opened.elapsed() > self.client.caller().deadline / 2 {
            // It held, and nothing was asked of it.
            self.failing_since = None;
        }
        match &end {
            End::Fault(_, Fault::Bare { .. }) => member.failed().await,
            _ => member.answered(),
        }
        end
    }

    async fn open(&mut self, member: &Arc<Member>) -> Result<Session, Fault> {
        let caller = self.client.caller();
        let limit = self.patience();
        let channel = member.channel(&caller.dialler, limit).await.map_err(Fault::Dial)?;
        let (messages, requests) = mpsc::channel(8);
        let answers = timeout(limit, ledger(channel).submit_stream(requests)).await;
        let answers = answers.unwrap_or_else(|_| Err(tonic::Status::deadline_exceeded("not opened in time")));
        let answers = answers.map_err(|status| Fault::of(&status))?.into_inner();
        Ok(Session { member: Arc::clone(member), messages: Some(messages), answers })
    }

    /// Sends again what a broken call left unanswered.
    async fn resend(&mut self, session: &mut Session) -> Result<(), End> {
        self.progress = Instant::now();
        let mut from = 0;
        while from < self.unanswered.len() {
            let (mut until, mut bytes) = (from, 0);
            while until < self.unanswered.len() && until - from < MESSAGE_RECORDS_MAX {
                bytes += weight(&self.unanswered[until].1);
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

    /// Sends the unanswered records `from..until`. A signed message is one admission, so a record that the rules
    /// may refuse gets a message of its own.
    async fn send(&mut self, session: &mut Session, from: usize, until: usize) -> Result<(), End> {
        let mut unsent = from;
        if self.client.signer().is_some() && session.member.bureau() == Bureau::Other {
            for at in from..until {
                let decoded = record::decode(&self.unanswered[at].1.record.bytes, None).ok();
                if decoded.is_none_or(|record| submission::goes_alone(&record)) {
                    self.send_message(session, unsent, at).await?;
                    self.send_message(session, at, at + 1).await?;
                    unsent = at + 1;
                }
            }
        }
        self.send_message(session, unsent, until).await
    }

    /// Sends the unanswered records `from..until`, if there are any, in one message.
    async fn send_message(&mut self, session: &mut Session, from: usize, until: usize) -> Result<(), End> {
        let records = self.unanswered.range(from..until);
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
        let sent = timeout(self.patience(), messages.send(message)).await;
        if matches!(sent, Ok(Ok(()))) {
            return Ok(());
        }
        // The call is over. Its status says why, behind the results that it still has.
        while let Ok(received) = timeout(Duration::from_secs(1), session.answers.message()).await {
            self.received(session, received).await?;
        }
        Err(lost(&session.member, "the stream no longer accepts records"))
    }

    /// Feeds and reads until the call is over.
    async fn work(&mut self, session: &mut Session) -> End {
        loop {
            if self.exhausted && session.messages.is_some() {
                session.messages = None;
            }
            if self.exhausted && self.unanswered.is_empty() {
                return End::Done;
            }
            let idle = self.progress + self.patience();
            let has_room = self.unanswered.len() < UNANSWERED_MAX && self.bytes < UNANSWERED_BYTES_MAX;
            let done = tokio::select! {
                received = session.answers.message() => self.received(session, received).await,
                item = self.source.next(), if has_room && !self.exhausted => {
                    self.take(session, item).await
                }
                () = sleep_until(idle), if !self.unanswered.is_empty() => {
                    Err(lost(&session.member, "no response in time"))
                }
            };
            if let Err(end) = done {
                return end;
            }
        }
    }

    /// Takes a record and what else is ready, and sends them.
    async fn take(&mut self, session: &mut Session, first: Option<Prepared>) -> Result<(), End> {
        let from = self.unanswered.len();
        if from == 0 {
            self.progress = Instant::now();
        }
        let (mut item, mut bytes) = (first, 0);
        loop {
            let Some(prepared) = item else {
                self.exhausted = true;
                break;
            };
            let weight = weight(&prepared);
            bytes += weight;
            self.bytes += weight;
            self.unanswered.push_back((self.next, prepared));
            self.next += 1;
            if self.unanswered.len() - from >= MESSAGE_RECORDS_MAX || bytes >= MESSAGE_BYTES_MAX {
                break;
            }
            match self.source.next().now_or_never() {
                Some(ready) => item = ready,
                None => break,
            }
        }
        self.send(session, from, self.unanswered.len()).await
    }

    /// Hands on the results of a message.
    async fn received(
        &mut self,
        session: &Session,
        received: Result<Option<v1::SubmitStreamResponse>, tonic::Status>,
    ) -> Result<(), End> {
        let member = &session.member;
        let endpoint = &member.address;
        let message = match received {
            Ok(Some(message)) => message,
            Ok(None) if self.unanswered.is_empty() && self.exhausted => return Err(End::Done),
            Ok(None) => return Err(lost(member, "the call ended early")),
            Err(status) => return Err(End::Fault(Arc::clone(member), Fault::of(&status))),
        };
        self.client.header(CALL, endpoint, message.header).map_err(End::Error)?;
        for (position, result) in (message.position..).zip(message.results) {
            if self.unanswered.front().map(|(at, _)| *at) != Some(position) {
                let detail = format!("is {position}, which is not the first unacknowledged position");
                return Err(End::Error(broken(CALL, endpoint, FieldError::invalid("position", detail))));
            }
            let mut result = self.client.result(CALL, endpoint, result);
            if let (Ok(submitted), Some((_, prepared))) = (&result, self.unanswered.front())
                && submitted.place.is_none()
                && !self.options.leave_unplaced
            {
                result = self.client.placed(submitted.clone(), prepared.digest).await;
            }
            self.answer(result).await?;
        }
        Ok(())
    }

    /// Answers the first record that waits.
    async fn answer(&mut self, result: Result<Submitted, Error>) -> Result<(), End> {
        let Some((position, prepared)) = self.unanswered.pop_front() else { return Ok(()) };
        self.bytes -= weight(&prepared);
        self.failing_since = None;
        // A key that was refused may be replaced before the next failover.
        self.purpose = self.client.write_purpose(ANY_ID);
        let Prepared { request_id, digest, .. } = prepared;
        let answered = Answered { position, request_id, digest, result };
        let handed_on = self.results.send(Ok(answered)).await;
        // A reader that takes its time is no reason to give the members up.
        self.progress = Instant::now();
        handed_on.map_err(|_| End::Gone)
    }
}

/// What a record counts of a message.
fn weight(prepared: &Prepared) -> usize {
    SUBMISSION_OVERHEAD + submission::weight(&prepared.record)
}

fn lost(member: &Arc<Member>, what: &str) -> End {
    End::Fault(Arc::clone(member), Fault::Bare { code: Code::Unavailable, message: what.to_owned() })
}
