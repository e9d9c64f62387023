//! Why a call failed: by reason, with what, where, and what to do.

use std::time::Duration;

use muniment_core::{LeafIndex, Reason, RecordError, RequestId, UnixMillis};
use muniment_proto::error_report::ErrorReport;
use muniment_proto::{FieldError, metadata};
use thiserror::Error;
use tonic::Code;

use crate::call::Fault;
use crate::evidence::EvidenceError;
use crate::options::OptionsError;
use crate::pin::StateError;
use crate::tls::{CHECK_CERTIFICATE, DialError};

/// A member's refusal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The call.
    pub call: &'static str,
    /// The member that refused last.
    pub endpoint: String,
    /// Reason, message and details.
    pub report: ErrorReport,
}

/// Why a call failed.
#[derive(Debug, Error)]
pub enum Error {
    /// The options; nothing was sent.
    #[error(transparent)]
    Options(#[from] OptionsError),
    /// A record that no ledger would take; nothing was sent.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The system gave no random numbers; nothing was sent.
    #[error("cannot generate a random blind or request ID: {0}")]
    Random(getrandom::Error),
    /// Members refused, the last one with this reason. Whether something was written is the reason's to say.
    #[error("{} at {}: {}: {}", .0.call, .0.endpoint, .0.report.reason, .0.report.message)]
    Refused(Box<Refusal>),
    /// It may or may not have been written, also after retries. Send exactly the same again, later.
    #[error("{call}: the outcome of the write is unknown after {tries} attempts; last error: {last}")]
    OutcomeUnknown {
        /// The call.
        call: &'static str,
        /// The request id to send again; that of a stream's first unanswered record.
        request_id: RequestId,
        /// Tries.
        tries: u32,
        /// What the last one said.
        last: String,
    },
    /// No member could be reached, or none answered a read; nothing was written.
    #[error("{call}: no member responded within {} ms: {last}", .waited.as_millis())]
    Unreachable {
        /// The call.
        call: &'static str,
        /// How long it was tried.
        waited: Duration,
        /// What was tried last, member by member.
        last: String,
    },
    /// A member refused this client's certificate, and no other answered; nothing was sent.
    #[error("{call} at {endpoint}: the member refused this client's certificate: {why}")]
    CertificateRefused {
        /// The call.
        call: &'static str,
        /// Who refused it.
        endpoint: String,
        /// What the member's alert says.
        why: String,
    },
    /// Something answered that is no member, or is of another build.
    #[error("{call} at {endpoint}: {code:?}: {message}")]
    Foreign {
        /// The call.
        call: &'static str,
        /// Where.
        endpoint: String,
        /// The code.
        code: Code,
        /// What it said.
        message: String,
    },
    /// An answer that breaks the schema.
    #[error("{call} at {endpoint}: malformed response: {fault}")]
    Answer {
        /// The call.
        call: &'static str,
        /// Who answered.
        endpoint: String,
        /// What is broken.
        fault: FieldError,
    },
    /// An answer that evidence contradicts.
    #[error("{call} at {endpoint}: {fault}")]
    Evidence {
        /// The call.
        call: &'static str,
        /// Who answered.
        endpoint: String,
        /// What does not hold.
        fault: Box<EvidenceError>,
    },
    /// The pinned checkpoint can't be read or written.
    #[error(transparent)]
    State(#[from] StateError),
}

/// What sort of failure it is: the exit code of the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// Anything without a class of its own.
    Other,
    /// The caller's input is wrong.
    Malformed,
    /// Evidence does not hold.
    Tampered,
    /// No such thing.
    NotFound,
    /// Nobody answered in time, or nothing can be said.
    Unavailable,
    /// Not allowed.
    NotPermitted,
    /// The ledger's state, or an earlier write, stands against it.
    Conflict,
}

impl Error {
    /// The reason, where a member named one.
    #[must_use]
    pub fn reason(&self) -> Option<Reason> {
        match self {
            Self::Refused(refusal) => Some(refusal.report.reason),
            Self::OutcomeUnknown { .. } => Some(Reason::OutcomeUnknown),
            Self::Record(error) => Some(error.reason),
            _ => None,
        }
    }

    /// The leaf that was written all the same (REQUEST_ID_REUSED).
    #[must_use]
    pub fn leaf(&self) -> Option<LeafIndex> {
        if let Self::Refused(refusal) = self { refusal.report.leaf() } else { None }
    }

    /// The client's time and the ledger's, where they were too far from each other.
    #[must_use]
    pub fn times(&self) -> Option<[UnixMillis; 2]> {
        let Self::Refused(refusal) = self else { return None };
        let time = |key| refusal.report.number(key).map(UnixMillis);
        Some([time(metadata::CLIENT_TIME_MS)?, time(metadata::LEDGER_TIME_MS)?])
    }

    /// What to do about it, in a sentence.
    #[must_use]
    pub fn advice(&self) -> &'static str {
        match self {
            Self::Options(_) => "correct the options",
            Self::Random(_) => "check the system's random number source",
            Self::Unreachable { .. } => "check the endpoints and that the members are running",
            Self::CertificateRefused { .. } => CHECK_CERTIFICATE,
            Self::Foreign { .. } => "check that the endpoint is a member's client address (port 7443)",
            Self::Answer { .. } => {
                "report this with the member's name: its build is incompatible with this client"
            }
            Self::Evidence { fault, .. } if fault.is_of_another_ledger() => {
                "use the trust file of the ledger that the endpoints belong to"
            }
            Self::Evidence { fault, .. } if fault.is_undecidable() => "get a newer trust file or client",
            Self::Evidence { .. } => {
                "keep the state directory as evidence, and notify the bureaus' operators"
            }
            Self::State(_) => {
                "check the state directory; a pinned checkpoint is never discarded automatically"
            }
            Self::Record(error) => advice(error.reason),
            Self::OutcomeUnknown { .. } => advice(Reason::OutcomeUnknown),
            Self::Refused(refusal)
                if refusal.report.reason == Reason::RequestIdReused
                    && refusal.report.number(metadata::LEAF_INDEX).is_none() =>
            {
                "nothing was written: retry with a new request ID or sequence number"
            }
            Self::Refused(refusal) => advice(refusal.report.reason),
        }
    }

    /// What sort of failure it is.
    #[must_use]
    pub fn class(&self) -> Class {
        match self {
            Self::Options(_) | Self::Record(_) => Class::Malformed,
            Self::Random(_) | Self::Foreign { .. } | Self::Answer { .. } | Self::State(_) => Class::Other,
            Self::OutcomeUnknown { .. } | Self::Unreachable { .. } => Class::Unavailable,
            Self::CertificateRefused { .. } => Class::NotPermitted,
            Self::Evidence { fault, .. } if fault.is_of_another_ledger() => Class::Malformed,
            Self::Evidence { fault, .. } if fault.is_undecidable() => Class::Unavailable,
            Self::Evidence { .. } => Class::Tampered,
            Self::Refused(refusal) => class_of(refusal.report.code()),
        }
    }

    /// No member answered; the last one may have refused the certificate.
    pub(crate) fn unanswered(call: &'static str, endpoint: &str, fault: Fault, waited: Duration) -> Self {
        let endpoint = endpoint.to_owned();
        match fault {
            Fault::Dial(DialError::CertificateRefused(why)) => {
                Self::CertificateRefused { call, endpoint, why }
            }
            fault => Self::Unreachable { call, waited, last: format!("{endpoint}: {fault}") },
        }
    }

    pub(crate) fn refused(call: &'static str, endpoint: &str, report: ErrorReport) -> Self {
        Self::Refused(Box::new(Refusal { call, endpoint: endpoint.to_owned(), report }))
    }

    pub(crate) fn evidence(call: &'static str, endpoint: &str, fault: EvidenceError) -> Self {
        Self::Evidence { call, endpoint: endpoint.to_owned(), fault: Box::new(fault) }
    }
}

fn class_of(code: Code) -> Class {
    match code {
        Code::InvalidArgument | Code::OutOfRange => Class::Malformed,
        Code::NotFound => Class::NotFound,
        Code::Unavailable | Code::DeadlineExceeded | Code::ResourceExhausted | Code::Aborted => {
            Class::Unavailable
        }
        Code::PermissionDenied | Code::Unauthenticated => Class::NotPermitted,
        Code::AlreadyExists | Code::FailedPrecondition => Class::Conflict,
        _ => Class::Other,
    }
}

/// What to do about a reason; docs/reference/errors.md says it at length.
#[must_use]
pub const fn advice(reason: Reason) -> &'static str {
    match reason {
        Reason::NotLeader | Reason::Overloaded | Reason::OutcomeUnknown => {
            "retry with the same bytes, blind and request ID"
        }
        Reason::NoQuorum => "wait; if this persists, ask the operators to check `muniment cluster status`",
        Reason::RequestIdRequired => "generate a UUIDv7 for each submission",
        Reason::RequestIdReused => {
            "find out why the request ID was reused; this record was appended and flagged I01"
        }
        Reason::RecordTooLarge => "store digests, not content; use a stream for many records",
        Reason::PersonalData => "use subject tags instead of personal data",
        Reason::UnknownBureau => "check the submitter's number; a suspended bureau cannot submit decisions",
        Reason::BadSignature => "bind the signing key with a certificate_bound record first",
        Reason::NotCanonical => "encode records with the client library, and never re-encode for a retry",
        Reason::Expired => {
            "look the record up by its digest; if it is missing, submit it with a new request ID"
        }
        Reason::ClientClock => "correct this machine's clock",
        Reason::ClockUnsynced | Reason::DiskRolledBack | Reason::RulesVersion | Reason::Halted => {
            "use another member, and notify this member's operators"
        }
        Reason::RateLimited => "slow down",
        Reason::StorageFull => "notify the operators: `muniment cluster status` shows whose disk is full",
        Reason::MemberNotCaughtUp | Reason::Damaged | Reason::Internal => "use another member",
        Reason::UnsafeMembershipChange => "resolve the condition that the error names",
        Reason::LedgerIdMismatch => "check the endpoint and the trust file: they belong to different ledgers",
        Reason::ResumePointUnavailable => {
            "keep any checkpoint that covers this position: it is evidence of a rollback"
        }
        Reason::AttributionRequired => "send the write to your own bureau's member",
        Reason::InvalidRecord | Reason::InvalidIdentifier | Reason::InvalidRequest => {
            "correct the field that the error names"
        }
        Reason::DecisionRefused => "check the current state of the object that the decision refers to",
        Reason::NotPermitted => "use a certificate whose role and bureau permit this call",
        Reason::NotFound => "check the identifier; the response reflects all earlier writes",
        Reason::Unauthenticated => "use a certificate that a bureau's CA issued for its trust domain",
        Reason::SlowReader => "read faster, and resume",
    }
}
