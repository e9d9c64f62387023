//! The routing, retries and deadline of one call.

use std::collections::BTreeSet;
use std::future::Future;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use muniment_core::acts_for::{self, ActsFor};
use muniment_core::{Reason, RequestId};
use muniment_proto::error_code::{Retry, Written, retry_of, written_of};
use muniment_proto::error_report::{ErrorReport, Unreported};
use tokio::time::{Instant, timeout};
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::Channel;
use tonic::{Code, Request, Response, Status};

use crate::error::Error;
use crate::member::{Bureau, Member};
use crate::options::RetryPolicy;
use crate::tls::{DialError, Dialler};
use crate::trusted_bureau::TrustedBureau;

/// How long the client waits beyond the deadline that it sent, so that the member's response arrives first.
pub(crate) const GRACE: Duration = Duration::from_millis(250);

/// Appended to a refusal that another member of the same bureau might not have made.
const NO_OTHER_SIGNER: &str =
    ". The other endpoints belong to other bureaus and do not accept this client's unsigned writes";

/// The type of a call, which decides how it is routed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A read whose response has no proof. It goes only to the [`TrustedBureau`].
    Read,
    /// As `Read`, and in the order of the endpoints, so that a replica can take the load of queries.
    Private,
    /// A read whose response the caller verifies, so that any member may give it.
    Proven,
    /// As `Proven`, after a bad response from the endpoint at this position. Later endpoints are tried first.
    ProvenAfter(usize),
    /// A write with this request ID, which the client's own member must sign.
    Write(RequestId),
    /// A write that the client can sign itself for a member of another bureau.
    Signed(RequestId),
}

impl Purpose {
    /// Updates the routing after a fault at a member. Returns whether to try the next member, even if the
    /// refusal's reason does not call for that.
    pub(crate) fn reroute(&mut self, member: &Member, fault: &Fault) -> bool {
        let Fault::Refused(report) = fault else { return false };

        match (*self, report.reason) {
            // The member may be cut off from a majority that the client can reach.
            (_, Reason::NoQuorum | Reason::NotLeader | Reason::OutcomeUnknown) => {
                member.lost_quorum();
                return !matches!(self, Self::Write(_) | Self::Private);
            }
            // The key has expired or is revoked, so only the client's own member is left.
            (Self::Signed(id) | Self::Write(id), Reason::BadSignature)
                if member.bureau() == Bureau::Other =>
            {
                *self = Self::Write(id);
            }
            _ => return false,
        }

        true
    }
}

/// Where an attempt goes, and when it ends. Its request has this as an extension.
#[derive(Clone)]
pub(crate) struct Route {
    pub(crate) member: Arc<Member>,
    pub(crate) end: Instant,
}

pub(crate) struct Reply<T> {
    pub(crate) response: T,
    pub(crate) member: Arc<Member>,
}

pub(crate) enum Fault {
    /// Nothing was sent.
    Dial(DialError),
    /// The member is not of the trusted bureau, and this is why the call got no response from it.
    Untrusted(&'static str),
    Refused(ErrorReport),
    /// A gRPC error without a member's error report. The request may have arrived.
    Bare {
        code: Code,
        message: String,
    },
}

pub(crate) struct Caller {
    pub(crate) members: Vec<Arc<Member>>,
    pub(crate) dialler: Dialler,
    pub(crate) deadline: Duration,
    pub(crate) retry: RetryPolicy,
    pub(crate) trusted: TrustedBureau,
    /// Whether even proven reads and signed writes go only to the trusted bureau.
    pub(crate) is_trusted_only: AtomicBool,
    /// The scope that each call states, and that each response must confirm.
    pub(crate) narrowed: Option<ActsFor>,
    /// The round-robin counter for the own bureau's members.
    next: AtomicUsize,
    /// The leader's address, if a response named it and it is a configured endpoint.
    leader: parking_lot::Mutex<Option<String>>,
}

/// The results of a call's attempts so far.
#[derive(Default)]
struct Attempts {
    tries: u32,
    /// Whether an attempt may have written.
    is_unknown: bool,
    refused: Option<(String, ErrorReport)>,
    /// A refusal to sign for another bureau's client. It is the call's error only if nothing else failed.
    foreign: Option<(String, ErrorReport)>,
    others_failed: bool,
    /// A member that refused the caller's certificate, and why.
    certificate: Option<(String, String)>,
    /// Whether a member was skipped, or not believed, because it is not of the trusted bureau.
    met_untrusted: bool,
    last: String,
}

impl Caller {
    pub(crate) fn new(
        members: Vec<String>,
        dialler: Dialler,
        deadline: Duration,
        retry: RetryPolicy,
    ) -> Self {
        let trusted = if dialler.is_outside() {
            TrustedBureau::Named { domain: OnceLock::new(), has_one_endpoint: members.len() == 1 }
        } else {
            TrustedBureau::Own(dialler.trust_domain().to_owned())
        };

        let members = members.into_iter().map(|address| Arc::new(Member::new(address))).collect();
        let (is_trusted_only, next, leader) = Default::default();
        Self { members, dialler, deadline, retry, trusted, is_trusted_only, narrowed: None, next, leader }
    }

    /// A caller with the same connections, whose calls state a scope.
    pub(crate) fn narrowed_to(&self, acts_for: ActsFor) -> Self {
        Self {
            members: self.members.clone(),
            dialler: self.dialler.clone(),
            deadline: self.deadline,
            retry: self.retry,
            trusted: self.trusted.clone(),
            is_trusted_only: self.is_trusted_only.load(Ordering::Relaxed).into(),
            narrowed: Some(acts_for),
            next: AtomicUsize::default(),
            leader: self.leader.lock().clone().into(),
        }
    }

    /// The order in which to try members: the own bureau's in rotation, unknown ones, the others, and avoided
    /// ones last. Among equals a write prefers the leader. An unsigned write skips members of other bureaus.
    pub(crate) fn order(&self, purpose: Purpose) -> Vec<Arc<Member>> {
        let mut order = self.members.clone();
        match purpose {
            Purpose::Private => {}
            Purpose::ProvenAfter(position) => order.rotate_left(position + 1),
            Purpose::Read | Purpose::Proven | Purpose::Write(_) | Purpose::Signed(_) => {
                order.sort_by_key(|member| (member.bureau(), self.is_untrusted(member)));
                let own = order.iter().take_while(|member| member.bureau() == Bureau::Own).count();
                order[..own].rotate_left(self.next.fetch_add(1, Ordering::Relaxed) % own.max(1));
            }
        }

        if matches!(purpose, Purpose::Write(_) | Purpose::Signed(_)) {
            let leader = self.leader.lock().clone();
            order.sort_by_key(|member| (member.bureau(), leader.as_ref() != Some(&member.address)));
        }

        order.retain(|member| self.is_candidate(member, purpose));
        if order.len() > 1 {
            order.iter().filter(|member| member.is_avoided()).for_each(|member| member.probe(&self.dialler));
        }
        order.sort_by_key(|member| member.is_avoided());
        order
    }

    /// How much of the time left one attempt gets. A write that another member can take moves on sooner.
    pub(crate) fn share(&self, purpose: Purpose, left: Duration) -> Duration {
        left / if matches!(purpose, Purpose::Signed(_)) && self.members.len() > 1 { 3 } else { 2 }
    }

    /// The purpose for repeating a read after this member gave a bad response.
    pub(crate) fn after(&self, member: &Arc<Member>) -> Purpose {
        self.members
            .iter()
            .position(|listed| Arc::ptr_eq(listed, member))
            .map_or(Purpose::Proven, Purpose::ProvenAfter)
    }

    /// If no member can take the call, all are candidates, so that the attempts find out why.
    fn is_candidate(&self, member: &Member, purpose: Purpose) -> bool {
        if self.needs_trust(purpose) {
            return !self.is_untrusted(member) || self.members.iter().all(|member| self.is_untrusted(member));
        }
        !matches!(purpose, Purpose::Write(_)) || may_sign(member, &self.members)
    }

    fn needs_trust(&self, purpose: Purpose) -> bool {
        matches!(purpose, Purpose::Read | Purpose::Private) || self.is_trusted_only.load(Ordering::Relaxed)
    }

    fn is_untrusted(&self, member: &Member) -> bool {
        self.trusted.has(member) == Some(false)
    }

    /// Whether the endpoint's word counts without a proof.
    pub(crate) fn trusts(&self, endpoint: &str) -> bool {
        self.members.iter().any(|member| member.address == endpoint && self.trusted.has(member) == Some(true))
    }

    /// Nothing proves that something is absent or deleted, so only the trusted bureau may say so.
    pub(crate) fn without_unproven_absence(&self, purpose: Purpose, member: &Member, fault: Fault) -> Fault {
        let is_read = matches!(purpose, Purpose::Proven | Purpose::ProvenAfter(_));
        let Fault::Refused(report) = &fault else { return fault };

        match report.reason {
            _ if !is_read || !self.is_untrusted(member) => fault,
            Reason::NotFound => Fault::Untrusted("it belongs to another bureau, and found nothing"),
            Reason::Pruned => {
                Fault::Untrusted("it belongs to another bureau, and says that it deleted the record")
            }
            _ => fault,
        }
    }

    /// As [`Self::channel`], for a stream.
    pub(crate) async fn connect(
        &self,
        purpose: Purpose,
        member: &Member,
        limit: Duration,
    ) -> Result<Channel, Fault> {
        if self.narrowed.is_some() {
            return Err(Fault::Untrusted(
                "a client with a narrower scope than its certificate opens no stream",
            ));
        }
        self.channel(purpose, member, limit).await
    }

    /// Connects to a member. Its bureau is known only then, so this fails if the call may not go there.
    async fn channel(&self, purpose: Purpose, member: &Member, limit: Duration) -> Result<Channel, Fault> {
        let channel = member.channel(&self.dialler, limit).await.map_err(Fault::Dial)?;
        if self.needs_trust(purpose) && self.trusted.has(member) != Some(true) {
            return Err(Fault::Untrusted("it belongs to another bureau, and is not asked"));
        }
        Ok(channel)
    }

    /// Follows a leader hint only to a configured endpoint: no response may make the client dial elsewhere.
    pub(crate) fn hint(&self, address: &str) {
        if self.members.iter().any(|member| member.address == address) {
            let mut leader = self.leader.lock();
            if leader.as_deref() != Some(address) {
                *leader = Some(address.to_owned());
            }
        }
    }

    /// Retries until there is a response or a permanent refusal, or the attempts or the time run out.
    pub(crate) async fn call<R, T, F, Fut>(
        &self,
        name: &'static str,
        mut purpose: Purpose,
        request: R,
        send: F,
    ) -> Result<Reply<T>, Error>
    where
        R: Clone,
        F: Fn(Channel, Request<R>) -> Fut,
        Fut: Future<Output = Result<Response<T>, Status>>,
    {
        if self.needs_trust(purpose) {
            self.trusted.check_named()?;
        }

        let began = Instant::now();
        let end = began + self.deadline;
        let is_unsigned = matches!(purpose, Purpose::Write(_));

        let mut tried = Attempts::default();
        let (mut attempt, attempts) = (1, self.retry.attempts.max(1));

        'rounds: for round in 0.. {
            let mut pause = self.retry.pause(round);
            let (mut all_refused, mut is_reached) = (true, false);
            for member in self.order(purpose) {
                let left = end.saturating_duration_since(Instant::now());
                if left.is_zero() {
                    break 'rounds;
                }

                // Reserve time for another attempt, in case this member hangs.
                let limit = if attempt < attempts { self.share(purpose, left) } else { left };
                tried.tries += 1;
                let fault = match self.attempt(purpose, &member, request.clone(), limit, &send).await {
                    Ok(response) => return Ok(Reply { response, member }),
                    Err(fault) => self.without_unproven_absence(purpose, &member, fault),
                };

                all_refused &=
                    matches!(fault, Fault::Dial(DialError::CertificateRefused(_)) | Fault::Untrusted(_));
                is_reached |= !matches!(fault, Fault::Dial(_) | Fault::Untrusted(_));

                let is_rerouted = purpose.reroute(&member, &fault);
                let step = tried.note(purpose, &member, fault, name, is_rerouted)?;
                match step {
                    Next::Member => {}
                    Next::Round(retry_after) => {
                        pause = pause.max(retry_after);
                        break;
                    }
                }
            }

            let is_certificate_refused = all_refused && tried.certificate.is_some();
            let is_foreign = self.members.iter().all(|member| member.bureau() == Bureau::Other);
            let lacks_signer = is_foreign && matches!(purpose, Purpose::Write(_));
            let lacks_trusted = (self.needs_trust(purpose) || tried.met_untrusted)
                && self.members.iter().all(|member| self.is_untrusted(member));
            if is_certificate_refused || lacks_signer || lacks_trusted {
                break;
            }

            let left = end.saturating_duration_since(Instant::now());
            attempt += u32::from(is_reached || !self.retry.wait_for_ready);
            if attempt > attempts || left.is_zero() {
                break;
            }
            tokio::time::sleep(pause.min(left)).await;
        }

        if tried.met_untrusted {
            self.trusted.check_named()?;
        }
        let has_untrusted = self.members.iter().any(|member| self.is_untrusted(member));
        let did_not_fail_over = tried.met_untrusted || (has_untrusted && self.needs_trust(purpose));

        let mut error = tried.into_error(name, purpose, began.elapsed());
        if let Error::Unreachable { last, .. } = &mut error
            && did_not_fail_over
        {
            *last = format!("{last}. {}", self.trusted.explanation());
        }

        if let Error::Refused(refusal) = &mut error
            && is_unsigned
            && self.is_only_signer(&refusal.endpoint)
        {
            refusal.report.message.push_str(NO_OTHER_SIGNER);
        }

        Err(error)
    }

    /// Whether a member is the only one of several endpoints that signs for this client.
    fn is_only_signer(&self, endpoint: &str) -> bool {
        let is_alone = |member: &Arc<Member>| {
            member.bureau() == if member.address == endpoint { Bureau::Own } else { Bureau::Other }
        };
        self.members.len() > 1 && self.members.iter().all(is_alone)
    }

    /// One attempt at a member that the caller has chosen, and to which it attributes the response.
    pub(crate) async fn once<R, T, F, Fut>(
        &self,
        member: &Arc<Member>,
        request: R,
        limit: Duration,
        send: F,
    ) -> Result<T, Fault>
    where
        F: Fn(Channel, Request<R>) -> Fut,
        Fut: Future<Output = Result<Response<T>, Status>>,
    {
        self.attempt(Purpose::Proven, member, request, limit, send).await
    }

    async fn attempt<R, T, F, Fut>(
        &self,
        purpose: Purpose,
        member: &Arc<Member>,
        request: R,
        limit: Duration,
        send: F,
    ) -> Result<T, Fault>
    where
        F: Fn(Channel, Request<R>) -> Fut,
        Fut: Future<Output = Result<Response<T>, Status>>,
    {
        let end = Instant::now() + limit;
        let connected = self.channel(purpose, member, limit).await;
        if matches!(connected, Err(Fault::Dial(_))) {
            member.failed().await;
        }
        let channel = connected?;

        let left = end.saturating_duration_since(Instant::now()).max(Duration::from_millis(1));
        let mut request = Request::new(request);
        request.set_timeout(left);
        let scope = self.narrowed.as_ref().map(|scope| scope.encode().parse().expect("it is plain ASCII"));
        if let Some(scope) = &scope {
            request.metadata_mut().insert(acts_for::HEADER, AsciiMetadataValue::clone(scope));
        }

        // The member's bureau is known only after connecting. It decides whether the client signs a write.
        request.extensions_mut().insert(Route { member: Arc::clone(member), end });
        let reply = timeout(left + GRACE, send(channel, request)).await;
        let reply = reply.unwrap_or_else(|_| Err(Status::deadline_exceeded("no response in time")));
        match reply {
            Ok(response)
                if scope.is_some() && response.metadata().get(acts_for::HEADER) != scope.as_ref() =>
            {
                let message = "it does not know departments, and must be upgraded".to_owned();
                Err(Fault::Bare { code: Code::Unavailable, message })
            }
            Ok(response) => {
                member.responded();
                Ok(response.into_inner())
            }
            Err(status) => {
                let fault = Fault::of(&status);
                match &fault {
                    Fault::Refused(_) => member.responded(),
                    Fault::Dial(_) | Fault::Untrusted(_) | Fault::Bare { .. } => member.failed().await,
                }
                Err(fault)
            }
        }
    }
}

/// Whether to send an unsigned write to a member. One not yet reached may be of the client's bureau, so the
/// client waits for it and skips other bureaus' members. If all belong to other bureaus, any may be tried.
fn may_sign(member: &Member, members: &[Arc<Member>]) -> bool {
    let is_foreign = |member: &Member| member.bureau() == Bureau::Other;
    !is_foreign(member) || members.iter().all(|member| is_foreign(member))
}

/// The members that refused the certificate in consecutive faults, so streams and watches can stop retrying.
#[derive(Default)]
pub(crate) struct CertificateRefusals {
    addresses: BTreeSet<String>,
}

impl CertificateRefusals {
    /// Records a fault, and returns whether every candidate member has now refused the certificate.
    pub(crate) fn note(&mut self, caller: &Caller, purpose: Purpose, member: &Member, fault: &Fault) -> bool {
        if !matches!(fault, Fault::Dial(DialError::CertificateRefused(_))) {
            self.addresses.clear();
            return false;
        }
        self.addresses.insert(member.address.clone());
        let mut asked = caller.members.iter().filter(|member| caller.is_candidate(member, purpose));
        asked.all(|member| self.addresses.contains(&member.address))
    }
}

/// How a call continues after a fault.
enum Next {
    /// At the next member, at once.
    Member,
    /// In the next round, after this pause or a longer one.
    Round(Duration),
}

impl Attempts {
    /// Records a fault. Fails with the call's error if a retry cannot help.
    fn note(
        &mut self,
        purpose: Purpose,
        member: &Member,
        fault: Fault,
        name: &'static str,
        is_rerouted: bool,
    ) -> Result<Next, Error> {
        let endpoint = &member.address;
        let is_foreign = match &fault {
            Fault::Refused(report) => report.reason == Reason::AttributionRequired,
            Fault::Untrusted(_) => true,
            Fault::Dial(_) | Fault::Bare { .. } => false,
        };

        // The deadline cuts the last attempt short, and that timeout must not hide why the others failed.
        let hides_cause = self.others_failed && matches!(fault, Fault::Dial(DialError::TimedOut(_)));
        if !(is_foreign || hides_cause) || self.last.is_empty() {
            self.last = format!("{endpoint}: {fault}");
        }
        self.others_failed |= !is_foreign;

        let is_write = matches!(purpose, Purpose::Write(_) | Purpose::Signed(_));
        match fault {
            Fault::Dial(error) => {
                if let DialError::CertificateRefused(why) = error {
                    self.certificate = Some((endpoint.clone(), why));
                }
                Ok(Next::Member)
            }
            Fault::Untrusted(_) => {
                self.met_untrusted = true;
                Ok(Next::Member)
            }
            // This member does not sign for this client, so try only the others from now on.
            Fault::Refused(report) if is_write && report.reason == Reason::AttributionRequired => {
                member.learn(Bureau::Other);
                self.foreign = Some((endpoint.clone(), report));
                Ok(Next::Member)
            }
            Fault::Refused(report) => {
                let retry = if is_rerouted { Retry::Elsewhere } else { retry_of(report.reason) };
                self.is_unknown |= is_write && written_of(report.reason) == Written::Unknown;
                // Only invalid bytes, which every attempt refuses, show that earlier attempts wrote nothing.
                let is_definite =
                    retry == Retry::No && (!self.is_unknown || report.code() == Code::InvalidArgument);
                if is_definite {
                    return Err(Error::refused(name, endpoint, report));
                }

                let asked = report.retry_after.unwrap_or_default();
                self.refused = Some((endpoint.clone(), report));
                Ok(match retry {
                    Retry::Elsewhere => Next::Member,
                    Retry::Same | Retry::No => Next::Round(asked),
                })
            }
            Fault::Bare { code, .. } if is_write && is_lost(code) => {
                self.is_unknown = true;
                Ok(Next::Member)
            }
            Fault::Bare { code, .. } if is_lost(code) => Ok(Next::Member),
            Fault::Bare { code, message } => {
                Err(Error::Foreign { call: name, endpoint: endpoint.clone(), code, message })
            }
        }
    }

    fn into_error(self, call: &'static str, purpose: Purpose, waited: Duration) -> Error {
        if let Purpose::Write(request_id) | Purpose::Signed(request_id) = purpose
            && self.is_unknown
        {
            return Error::OutcomeUnknown { call, request_id, tries: self.tries, last: self.last };
        }
        let foreign = self.foreign.filter(|_| !self.others_failed);
        match (self.refused.or(foreign), self.certificate) {
            (Some((endpoint, report)), _) => Error::refused(call, &endpoint, report),
            (None, Some((endpoint, why))) => Error::CertificateRefused { call, endpoint, why },
            (None, None) => Error::Unreachable { call, waited, last: self.last },
        }
    }
}

/// Whether a gRPC code without an error report may mean a lost response.
pub(crate) fn is_lost(code: Code) -> bool {
    matches!(code, Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled | Code::Unknown)
}

impl Fault {
    pub(crate) fn of(status: &Status) -> Self {
        match ErrorReport::from_status(status) {
            Ok(report) => Self::Refused(report),
            Err(Unreported::Bare { code, message }) => Self::Bare { code, message },
            Err(other) => Self::Bare { code: status.code(), message: other.to_string() },
        }
    }
}

impl std::fmt::Display for Fault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Dial(error) => error.fmt(f),
            Self::Untrusted(why) => f.write_str(why),
            Self::Refused(report) => write!(f, "{}: {}", report.reason, report.message),
            Self::Bare { code, message } => write!(f, "{code:?}: {message}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_attempt_that_the_deadline_cuts_short_does_not_hide_the_cause() {
        let member = Member::new("own".to_owned());
        let error_after = |faults: &[DialError]| {
            let mut tried = Attempts::default();
            for fault in faults {
                assert!(tried.note(Purpose::Read, &member, Fault::Dial(fault.clone()), "Get", false).is_ok());
            }
            tried.into_error("Get", Purpose::Read, Duration::ZERO).to_string()
        };
        let late = DialError::TimedOut(Duration::from_millis(3));
        assert!(error_after(&[DialError::Closed, late.clone()]).contains("at its connection limit"));
        assert!(error_after(&[late.clone(), DialError::Closed]).contains("at its connection limit"));
        assert!(error_after(&[late]).contains("not connected within 3 ms"));
    }

    /// While the own bureau's member restarts, other members would refuse writes until the deadline.
    #[test]
    fn a_member_that_was_not_reached_yet_is_waited_for() {
        let members = ["own", "other", "third"].map(|address| Arc::new(Member::new(address.to_owned())));
        let asked = || members.iter().map(|member| may_sign(member, &members)).collect::<Vec<_>>();
        assert_eq!(asked(), [true; 3], "nothing is known");
        members[1].learn(Bureau::Other);
        members[2].learn(Bureau::Other);
        assert_eq!(asked(), [true, false, false]);
        members[0].learn(Bureau::Own);
        assert_eq!(asked(), [true, false, false]);
        members[0].learn(Bureau::Other);
        assert_eq!(asked(), [true; 3], "one of them says why it refuses");
    }
}
