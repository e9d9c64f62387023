//! The service's error type. It maps every error of the lower layers to an API reason.

use muniment_core::{Reason, UnixMillis};
use muniment_proto::error_report::ErrorReport;
use muniment_proto::field_error::{FieldError, RequestError};
use muniment_proto::metadata;
use muniment_raft::{ReadError, ReceiptError, Refusal, SubmitError};
use muniment_state_machine::{CheckAccessError, Rejection};
use muniment_storage::StorageError;

use crate::rate_limit::limited;

#[derive(Clone, Debug)]
pub(crate) struct Refused(Box<ErrorReport>);

pub(crate) type ApiResult<T> = Result<T, Refused>;

impl Refused {
    pub(crate) fn new(reason: Reason, message: impl Into<String>) -> Self {
        ErrorReport::new(reason, message).into()
    }

    pub(crate) fn not_found(message: impl Into<String>) -> Self {
        Self::new(Reason::NotFound, message)
    }

    /// An INTERNAL error, which indicates a bug.
    pub(crate) fn internal(message: impl Into<String>) -> Self {
        Self::new(Reason::Internal, message)
    }

    pub(crate) const fn reason(&self) -> Reason {
        self.0.reason
    }

    /// How long the caller should wait before it retries.
    pub(crate) const fn retry_after(&self) -> Option<std::time::Duration> {
        self.0.retry_after
    }

    /// Adds a value under one of the keys in [`metadata`].
    #[must_use]
    pub(crate) fn with(self, key: &str, value: impl std::fmt::Display) -> Self {
        self.0.with(key, value).into()
    }

    /// The error for a record, or a whole submission, that the rules refused.
    ///
    /// `client_time` is the time of the request ID, or of the client's own signature. If it is ahead of the
    /// ledger's time, the client's clock is wrong. If it is behind, this may also be a late retry, and the
    /// client must find out what happened to the first attempt.
    pub(crate) fn rejected(rejection: &Rejection, client_time: UnixMillis, ledger_time: UnixMillis) -> Self {
        let Rejection { reason, field, detail } = rejection;
        let is_ahead = *reason == Reason::Expired && client_time > ledger_time;
        let reason = if is_ahead { Reason::ClientClock } else { *reason };

        let subject = if field.is_empty() { "record" } else { field };
        let report = |message| ErrorReport::new(reason, message).violating(subject, detail);
        let (what, advice) = match reason {
            Reason::ClientClock => ("ahead of", "fix the client's clock, or use the ledger's time"),
            Reason::Expired => (
                "behind",
                "if the client's clock is behind, fix it or use the ledger's time. Resubmit under a new ID \
                 only what no earlier attempt wrote",
            ),
            _ => return report(format!("{subject}: {detail}")).into(),
        };

        let seconds = client_time.0.abs_diff(ledger_time.0) / 1_000;
        let times = format!("{client_time} against {ledger_time} ms since 1970");
        let message = match rejection.reason {
            // This is about a time in the record, which `client_time` is not.
            Reason::ClientClock => format!("{subject}: {detail}"),
            _ => format!("{subject}: its time is {seconds} s {what} the ledger's ({times}): {advice}"),
        };

        report(message)
            .with(metadata::CLIENT_TIME_MS, client_time)
            .with(metadata::LEDGER_TIME_MS, ledger_time)
            .into()
    }

    /// Appends a sentence to the message.
    #[must_use]
    pub(crate) fn with_sentence(mut self, sentence: &str) -> Self {
        self.0.message = format!("{}. {sentence}", self.0.message);
        self
    }

    /// Converts to the report that goes into one record's result.
    pub(crate) fn into_report(self) -> ErrorReport {
        *self.0
    }
}

impl From<ErrorReport> for Refused {
    fn from(report: ErrorReport) -> Self {
        Self(Box::new(report))
    }
}

impl From<FieldError> for Refused {
    fn from(error: FieldError) -> Self {
        ErrorReport::from(error).into()
    }
}

impl From<RequestError> for Refused {
    fn from(error: RequestError) -> Self {
        ErrorReport::from(error).into()
    }
}

impl From<Refused> for tonic::Status {
    fn from(refused: Refused) -> Self {
        refused.0.into_status()
    }
}

impl From<Refusal> for Refused {
    fn from(refusal: Refusal) -> Self {
        let report = ErrorReport::new(refusal.reason(), refusal.to_string());

        match refusal {
            Refusal::Rejected(Rejection { field, detail, .. }) => {
                report.violating(if field.is_empty() { "admission".to_owned() } else { field }, detail)
            }
            Refusal::TooLarge { what, found, limit } => report
                .with(metadata::LIMIT, limit)
                .with(metadata::FOUND, found)
                .violating("records", format!("{what}: {found}, at most {limit} are allowed")),
            Refusal::Empty => report.violating("records", "must be at least one"),
            Refusal::Overloaded { retry_after, .. } => report.retrying_after(retry_after),
            Refusal::RateLimited(over) => return limited(over, "the leader"),
            Refusal::NotLeader { leader: Some(leader) } => report.with(metadata::LEADER_NODE_ID, leader),
            Refusal::NotLeader { leader: None }
            | Refusal::StorageFull { .. }
            | Refusal::ClockUnsynced { .. }
            | Refusal::NoQuorum { .. }
            | Refusal::RolledBack(_)
            | Refusal::NotRunning(_) => report,
        }
        .into()
    }
}

impl From<SubmitError> for Refused {
    fn from(error: SubmitError) -> Self {
        match error {
            SubmitError::NotWritten(refusal) => refusal.into(),
            SubmitError::OutcomeUnknown(_) => Self::new(Reason::OutcomeUnknown, error.to_string()),
        }
    }
}

impl From<ReadError> for Refused {
    fn from(error: ReadError) -> Self {
        let reason = match error {
            ReadError::NotReadable(_) => Reason::Halted,
            ReadError::Damaged(_) => Reason::Damaged,
            ReadError::NoQuorum(_) => Reason::NoQuorum,
            ReadError::Stalled(_) | ReadError::Unconfirmed(_) | ReadError::TimedOut { .. } => {
                Reason::MemberNotCaughtUp
            }
        };
        Self::new(reason, error.to_string())
    }
}

impl From<StorageError> for Refused {
    fn from(error: StorageError) -> Self {
        let (reason, message) = match &error {
            StorageError::Pruned { .. } => return Self::new(Reason::Pruned, error.to_string()),
            // File paths go only to the log, for operators.
            StorageError::Corrupt { .. } => (Reason::Damaged, "this node's copy of it is damaged"),
            StorageError::Io { .. } => (Reason::Damaged, "this node cannot read its copy of it"),
            StorageError::Full { .. } => (Reason::StorageFull, "this node's disk is full"),
            StorageError::Refused { .. } => {
                (Reason::Internal, "this node made an invalid request to its storage")
            }
        };
        tracing::error!(%error, "cannot read evidence files");
        Self::new(reason, format!("{message}; use another member"))
    }
}

impl From<muniment_state_machine::StoreFault> for Refused {
    fn from(fault: muniment_state_machine::StoreFault) -> Self {
        ReadError::from(fault).into()
    }
}

impl From<ReceiptError> for Refused {
    fn from(error: ReceiptError) -> Self {
        match error {
            ReceiptError::Read(error) => error.into(),
            ReceiptError::Storage(error) => error.into(),
            ReceiptError::Unreadable { .. } | ReceiptError::DoesNotVerify { .. } => {
                Self::new(Reason::Damaged, error.to_string())
            }
        }
    }
}

impl From<CheckAccessError> for Refused {
    fn from(error: CheckAccessError) -> Self {
        match error {
            CheckAccessError::UnknownRules(_) => Self::new(Reason::RulesVersion, error.to_string()),
            CheckAccessError::Rejected(Rejection { reason, field, detail }) => {
                FieldError::new(reason, field, detail).into()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use muniment_raft::{OverRate, Rate};

    use super::*;

    fn rejection(reason: Reason) -> Rejection {
        Rejection::new(reason, "request_id", "is off")
    }

    #[test]
    fn a_decision_from_the_future_is_not_described_by_its_request_id() {
        let rejection = Rejection::new(Reason::ClientClock, "occurred_at", "is in the future");
        let report = Refused::rejected(&rejection, UnixMillis(7), UnixMillis(7)).into_report();
        assert_eq!(report.message, "occurred_at: is in the future");
    }

    #[test]
    fn every_refusal_keeps_the_reason_that_the_node_gave_it() {
        let all = [
            Refusal::Rejected(rejection(Reason::BadSignature)),
            Refusal::TooLarge { what: "records", found: 3, limit: 2 },
            Refusal::Empty,
            Refusal::Overloaded { what: "apply", retry_after: Duration::from_millis(70) },
            Refusal::RateLimited(OverRate {
                bureau: muniment_core::BureauNumber(2),
                rate: Rate::Records,
                limit: 5,
                retry_after: Duration::from_millis(70),
            }),
            Refusal::StorageFull { nodes: vec![muniment_core::NodeId(1)] },
            Refusal::ClockUnsynced { ahead_ms: 6_000 },
            Refusal::NoQuorum { waited: Duration::from_secs(1) },
            Refusal::NotLeader { leader: None },
            Refusal::NotLeader { leader: Some(muniment_core::NodeId(2)) },
            Refusal::NotRunning("stopped".to_owned()),
        ];
        for refusal in all {
            let refused = Refused::from(SubmitError::from(refusal.clone()));
            assert_eq!(refused.reason(), refusal.reason(), "{refusal}");
        }
        let unknown = Refused::from(SubmitError::OutcomeUnknown("lost".to_owned()));
        assert_eq!(unknown.reason(), Reason::OutcomeUnknown);
        assert_eq!(tonic::Status::from(unknown).code(), tonic::Code::Unavailable);
        let paused =
            Refused::from(Refusal::Overloaded { what: "apply", retry_after: Duration::from_millis(70) });
        assert_eq!(paused.retry_after(), Some(Duration::from_millis(70)));
    }

    #[test]
    fn a_future_request_id_blames_the_client_clock_and_an_old_one_is_expired() {
        let client = UnixMillis(1_000_000);
        for (ledger, reason) in
            [(UnixMillis(1), Reason::ClientClock), (UnixMillis(2_000_000), Reason::Expired)]
        {
            let refused = Refused::rejected(&rejection(Reason::Expired), client, ledger);
            assert_eq!(refused.reason(), reason);
            let report = ErrorReport::from_status(&refused.into()).expect("own statuses are read");
            assert_eq!(report.number(metadata::CLIENT_TIME_MS), Some(1_000_000));
            assert_eq!(report.number(metadata::LEDGER_TIME_MS), Some(ledger.0));
        }
        let other = Refused::rejected(&rejection(Reason::DecisionRefused), client, UnixMillis(1));
        assert_eq!(other.reason(), Reason::DecisionRefused);
    }
}
