//! The client's errors: what failed, where, and what to do.

use std::time::Duration;

use muniment_core::{LeafIndex, Reason, RecordError, RequestId, UnixMillis};
use muniment_io::tls::OUT_OF_DATE;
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
    /// The options are invalid; nothing was sent.
    #[error(transparent)]
    Options(#[from] OptionsError),
    /// The record is invalid; nothing was sent.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The system gave no random numbers; nothing was sent.
    #[error("cannot generate a random blind or request ID: {0}")]
    Random(getrandom::Error),
    /// Members refused, the last one with this reason. The reason says whether anything was written.
    #[error("{} at {}: {}: {}", .0.call, .0.endpoint, .0.report.reason, .0.report.message)]
    Refused(Box<Refusal>),
    /// The write may or may not have happened, even after retries. Send exactly the same request again later.
    #[error("{call}: the outcome of the write is unknown after {tries} attempts; last error: {last}")]
    OutcomeUnknown {
        /// The call.
        call: &'static str,
        /// The request ID to resend. For a stream, it is that of the first record without a result.
        request_id: RequestId,
        /// The number of attempts.
        tries: u32,
        /// The last attempt's error.
        last: String,
    },
    /// No member could be reached, or none responded to a read; nothing was written.
    #[error("{call}: no member responded within {} ms: {last}", .waited.as_millis())]
    Unreachable {
        /// The call.
        call: &'static str,
        /// How long it was tried.
        waited: Duration,
        /// The last endpoint that was tried, with its error.
        last: String,
    },
    /// A member refused this client's certificate, and no other responded; nothing was sent.
    #[error("{call} at {endpoint}: the member refused this client's certificate: {why}")]
    CertificateRefused {
        /// The call.
        call: &'static str,
        /// The member that refused it.
        endpoint: String,
        /// The reason in the member's TLS alert.
        why: String,
    },
    /// The endpoint is not a member, or runs an incompatible build.
    #[error("{call} at {endpoint}: {code:?}: {message}")]
    Foreign {
        /// The call.
        call: &'static str,
        /// The endpoint.
        endpoint: String,
        /// The gRPC status code.
        code: Code,
        /// The gRPC status message.
        message: String,
    },
    /// A response violates the schema.
    #[error("{call} at {endpoint}: malformed response: {fault}")]
    Answer {
        /// The call.
        call: &'static str,
        /// The member that responded.
        endpoint: String,
        /// The malformed field.
        fault: FieldError,
    },
    /// A response failed verification.
    #[error("{call} at {endpoint}: {fault}")]
    Evidence {
        /// The call.
        call: &'static str,
        /// The member that responded.
        endpoint: String,
        /// The check that failed.
        fault: Box<EvidenceError>,
    },
    /// The pinned checkpoint can't be read or written.
    #[error(transparent)]
    State(#[from] StateError),
}

/// The category of a failure. It determines the command line's exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// Anything without a class of its own.
    Other,
    /// The caller's input is wrong.
    Malformed,
    /// Evidence failed verification.
    Tampered,
    /// The requested item does not exist.
    NotFound,
    /// No member responded in time, or the result is undecidable.
    Unavailable,
    /// Not allowed.
    NotPermitted,
    /// It conflicts with the ledger's state or an earlier write.
    Conflict,
}

impl Error {
    /// The error reason, if there is one.
    #[must_use]
    pub fn reason(&self) -> Option<Reason> {
        match self {
            Self::Refused(refusal) => Some(refusal.report.reason),
            Self::OutcomeUnknown { .. } => Some(Reason::OutcomeUnknown),
            Self::Record(error) => Some(error.reason),
            _ => None,
        }
    }

    /// The leaf that was written despite the error (REQUEST_ID_REUSED).
    #[must_use]
    pub fn leaf(&self) -> Option<LeafIndex> {
        if let Self::Refused(refusal) = self { refusal.report.leaf() } else { None }
    }

    /// Whether the member's build is too old to have the method that was called.
    #[must_use]
    pub const fn is_unknown_call(&self) -> bool {
        matches!(self, Self::Foreign { code: Code::Unimplemented, .. })
    }

    /// The client's time and the ledger's, if the error is that they differ too much.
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
            Self::Unreachable { last, .. } if last.contains(OUT_OF_DATE) => {
                "check this machine's clock; if it is right, that member's operator must renew the certificate"
            }
            Self::Unreachable { .. } => "check the endpoints and that the members are running",
            Self::CertificateRefused { .. } => CHECK_CERTIFICATE,
            Self::Foreign { code: Code::Unimplemented, .. } => {
                "upgrade the members to 0.6.0 or later first, or give a member's client address (port 7443)"
            }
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

    /// The error when no member responded; the last one may have refused the certificate.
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

/// The remedy for a reason, in brief. See docs/reference/errors.md for details.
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
        Reason::RecordTooLarge => "shorten what the error names, or spread it over several records or calls",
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
        Reason::ConditionFailed => "read the object again, and decide again",
        Reason::Pruned => {
            "ask from the floor on, which `muniment retention status` shows: only backups have older reports"
        }
        Reason::NotPermitted => "use a certificate whose role and bureau permit this call",
        Reason::NotFound => "check the identifier; the response reflects all earlier writes",
        Reason::Unauthenticated => "use a certificate that a bureau's CA issued for its trust domain",
        Reason::SlowReader => "read faster, and resume",
    }
}
