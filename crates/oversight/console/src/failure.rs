//! A failed call, as the page reads it. The page has its own text for each class and code.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use muniment_client::{Class, QueryError};
use muniment_core::{LeafIndex, Reason};
use muniment_findings::{Refusal, RequestError};
use muniment_io::{UsageError, console};
use serde::Serialize;

use crate::Error;
use crate::console::WriteEnding;

/// Nodes and drafts refuse a scope with the same reason as a role or a bureau. Only these words tell them apart.
fn is_about_scope(refusal: &str) -> bool {
    refusal.contains("acts only for") || refusal.contains("you act only for")
}

/// What sort of failure it is. The first six are those of the command line's exit codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum FailureClass {
    Malformed,
    NotPermitted,
    NotFound,
    Unavailable,
    Tampered,
    Other,
    /// The person must change something, which a [`Code`] names.
    Refused,
    /// The request is too large, or is not from the console's page behind its proxy.
    Request,
    /// The console's settings file cannot be read.
    Settings,
    /// The person has no role.
    Unlisted,
    /// The person makes too many calls.
    Rate,
    /// The store is being filled.
    Filling,
}

/// Why a call is refused. `explorer/src/text/refusals.ts` has a text for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Code {
    Busy,
    CasePending,
    Changed,
    Expired,
    InvalidItems,
    InvalidNumber,
    InvalidPerson,
    InvalidText,
    LongBasis,
    LongPurpose,
    LongText,
    LongTitle,
    NoKey,
    NoPurpose,
    NoRole,
    NoText,
    NoTitle,
    NotOwnGrant,
    NotPending,
    NotSupervisor,
    OldRules,
    OutOfScope,
    OwnCase,
    OwnWrite,
    PersonalData,
    PersonalSearch,
    PreparerLeft,
    Timeout,
    UnknownId,
    WrongNumber,
    /// The page has no text of its own, and shows the English one.
    Unworded,
    #[serde(untagged)]
    Findings(muniment_findings::RefusalCode),
    #[serde(untagged)]
    Sharing(muniment_sharing::RefusalCode),
}

impl From<muniment_findings::RefusalCode> for Code {
    fn from(code: muniment_findings::RefusalCode) -> Self {
        Self::Findings(code)
    }
}

/// Whether the confirmations of a write, the last of which has failed, have left records in the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "lowercase")]
pub(crate) enum Recorded {
    No,
    Partly,
    Unknown,
}

#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "SentProblem"))]
pub(crate) struct Problem {
    #[serde(skip)]
    status: StatusCode,
    pub(crate) class: FailureClass,
    pub(crate) reason: Option<&'static str>,
    pub(crate) message: String,
    advice: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(as = "Option<String>", optional))]
    pub(crate) code: Option<Code>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) leaves: Vec<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub(crate) recorded: Option<Recorded>,
    /// The record that has changed the object of a refused write.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub(crate) changed_by: Option<u64>,
    /// What has become of a write that no longer waits for a second person.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub(crate) ending: Option<WriteEnding>,
    /// Only for an unlisted person, who needs it to be listed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub(crate) subject: Option<String>,
    /// How far the store is filled.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub(crate) progress: Option<FillProgress>,
}

#[derive(Clone, Copy, Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct FillProgress {
    pub(crate) done: u64,
    pub(crate) total: u64,
}

/// It is also an extension of its response, for the console's log.
#[derive(Clone, Debug)]
pub(crate) struct Failure(pub(crate) Box<Problem>);

impl Failure {
    pub(crate) fn new(status: StatusCode, class: FailureClass, message: impl Into<String>) -> Self {
        Self(Box::new(Problem {
            status,
            class,
            reason: None,
            message: message.into(),
            advice: None,
            code: None,
            leaves: Vec::new(),
            recorded: None,
            changed_by: None,
            ending: None,
            subject: None,
            progress: None,
        }))
    }

    pub(crate) fn refused(code: impl Into<Code>, message: impl Into<String>) -> Self {
        let code = code.into();
        let status = match code {
            Code::NoRole | Code::OutOfScope => StatusCode::FORBIDDEN,
            Code::Busy => StatusCode::TOO_MANY_REQUESTS,
            _ => StatusCode::CONFLICT,
        };

        let mut failure = Self::new(status, FailureClass::Refused, message);
        failure.0.code = Some(code);
        failure
    }

    pub(crate) fn changed(by: LeafIndex, message: String) -> Self {
        let mut failure = Self::refused(Code::Changed, message);
        failure.0.changed_by = Some(by.0);
        failure
    }

    pub(crate) fn with_recorded(mut self, recorded: Recorded) -> Self {
        self.0.recorded = Some(recorded);
        self
    }

    fn other(error: &dyn std::error::Error) -> Self {
        Self::of_class(Class::Other, console::describe(error))
    }

    fn of_class(class: Class, message: String) -> Self {
        let (status, class) = match class {
            Class::Malformed => (StatusCode::BAD_REQUEST, FailureClass::Malformed),
            Class::NotPermitted => (StatusCode::FORBIDDEN, FailureClass::NotPermitted),
            Class::NotFound => (StatusCode::NOT_FOUND, FailureClass::NotFound),
            Class::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, FailureClass::Unavailable),
            Class::Tampered => (StatusCode::BAD_GATEWAY, FailureClass::Tampered),
            Class::Other | Class::Conflict => (StatusCode::BAD_GATEWAY, FailureClass::Other),
        };
        Self::new(status, class, message)
    }
}

impl From<muniment_reader::Error> for Failure {
    fn from(error: muniment_reader::Error) -> Self {
        let message = console::describe(&error);
        if let muniment_reader::Error::OldRules { .. } = error {
            return Self::refused(Code::OldRules, message);
        }
        if let muniment_reader::Error::Changed(change) = &error {
            return Self::changed(change.leaf, message);
        }

        let mut failure = Self::of_class(error.class(), message);
        if let muniment_reader::Error::Call(call) = error.cause() {
            failure.0.reason = call.reason().map(Reason::name);
            failure.0.advice = Some(call.advice());
        }
        if let muniment_reader::Error::Expired(_) = error.cause() {
            failure.0.reason = Some(Reason::Pruned.name());
        }
        if failure.0.class == FailureClass::NotPermitted && is_about_scope(&failure.0.message) {
            failure.0.code = Some(Code::OutOfScope);
        }
        failure
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        let mut failure = Self::refused(refusal.code, refusal.to_string());
        failure.0.leaves = refusal.leaves.iter().map(|leaf| leaf.0).collect();
        failure
    }
}

impl From<RequestError> for Failure {
    fn from(error: RequestError) -> Self {
        match error {
            RequestError::Read(error) => error.into(),
            RequestError::Refused(refusal) => refusal.into(),
        }
    }
}

impl From<muniment_sharing::Error> for Failure {
    fn from(error: muniment_sharing::Error) -> Self {
        match error {
            muniment_sharing::Error::Read(error) => error.into(),
            muniment_sharing::Error::Refused(refusal) if is_about_scope(&refusal.to_string()) => {
                Self::refused(Code::OutOfScope, refusal.to_string())
            }
            muniment_sharing::Error::Refused(refusal) => {
                Self::refused(refusal.code.map_or(Code::Unworded, Code::Sharing), refusal.to_string())
            }
            muniment_sharing::Error::Unreadable(message) => Self::of_class(Class::Other, message),
        }
    }
}

impl From<muniment_evidence::Error> for Failure {
    fn from(error: muniment_evidence::Error) -> Self {
        match error {
            muniment_evidence::Error::Read(error) => error.into(),
            other => Self::other(&other),
        }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::Read(error) => error.into(),
            other => Self::other(&other),
        }
    }
}

/// Converts the errors of a call as [`muniment_reader::Error`] does, and the others without a class.
macro_rules! failures {
    (read: $($read:ty),+; other: $($other:ty),+) => {
        $(impl From<$read> for Failure {
            fn from(error: $read) -> Self {
                muniment_reader::Error::from(error).into()
            }
        })+
        $(impl From<$other> for Failure {
            fn from(error: $other) -> Self {
                Self::other(&error)
            }
        })+
    };
}

failures! {
    read: muniment_client::Error, QueryError, UsageError, tokio::task::JoinError;
    other: std::io::Error, serde_json::Error, axum::Error, axum::http::Error, tokio::sync::AcquireError, tokio::sync::oneshot::error::RecvError
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        let body = serde_json::json!(self.0).to_string();
        let mut response =
            (self.0.status, [(header::CONTENT_TYPE, "application/json")], body).into_response();
        response.extensions_mut().insert(self);
        response
    }
}

pub(crate) fn invalid(why: impl std::fmt::Display) -> UsageError {
    UsageError(format!("invalid request: {why}"))
}
