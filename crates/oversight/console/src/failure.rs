//! A failed call, as the page reads it. The page has its own text for each class and code.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use muniment_client::{Class, QueryError};
use muniment_core::Reason;
use muniment_findings::{Refusal, RequestError};
use muniment_io::{UsageError, console};
use serde::Serialize;

use crate::Error;

/// The code of a refusal or a warning for which the page has no text of its own. It shows the English one.
pub(crate) const UNWORDED: &str = "unworded";

/// Whether a confirmation that failed has left records in the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Recorded {
    No,
    Partly,
    Unknown,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Problem {
    #[serde(skip)]
    status: StatusCode,
    pub(crate) class: &'static str,
    pub(crate) reason: Option<&'static str>,
    pub(crate) message: String,
    advice: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) code: Option<&'static str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) leaves: Vec<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) recorded: Option<Recorded>,
    /// Only for an unlisted person, who needs it to be listed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) subject: Option<String>,
    /// How far the store is filled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) progress: Option<serde_json::Value>,
}

/// It is also an extension of its response, for the console's log.
#[derive(Clone, Debug)]
pub(crate) struct Failure(pub(crate) Box<Problem>);

impl Failure {
    pub(crate) fn new(status: StatusCode, class: &'static str, message: impl Into<String>) -> Self {
        Self(Box::new(Problem {
            status,
            class,
            reason: None,
            message: message.into(),
            advice: None,
            code: None,
            leaves: Vec::new(),
            recorded: None,
            subject: None,
            progress: None,
        }))
    }

    pub(crate) fn refused(code: &'static str, message: impl Into<String>) -> Self {
        let status = match code {
            "no_role" => StatusCode::FORBIDDEN,
            "busy" => StatusCode::TOO_MANY_REQUESTS,
            _ => StatusCode::CONFLICT,
        };
        let mut failure = Self::new(status, "refused", message);
        failure.0.code = Some(code);
        failure
    }

    pub(crate) fn with_recorded(mut self, recorded: Recorded) -> Self {
        self.0.recorded = Some(recorded);
        self
    }

    fn other(error: &dyn std::error::Error) -> Self {
        Self::of_class(Class::Other, console::describe(error))
    }

    /// The classes are those of the command line's exit codes.
    fn of_class(class: Class, message: String) -> Self {
        let (status, class) = match class {
            Class::Malformed => (StatusCode::BAD_REQUEST, "malformed"),
            Class::NotPermitted => (StatusCode::FORBIDDEN, "not_permitted"),
            Class::NotFound => (StatusCode::NOT_FOUND, "not_found"),
            Class::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, "unavailable"),
            Class::Tampered => (StatusCode::BAD_GATEWAY, "tampered"),
            Class::Other | Class::Conflict => (StatusCode::BAD_GATEWAY, "other"),
        };
        Self::new(status, class, message)
    }
}

impl From<muniment_reader::Error> for Failure {
    fn from(error: muniment_reader::Error) -> Self {
        let message = console::describe(&error);
        if let muniment_reader::Error::OldRules { .. } = error {
            return Self::refused("old_rules", message);
        }

        let mut failure = Self::of_class(error.class(), message);
        if let muniment_reader::Error::Call(call) = error.cause() {
            failure.0.reason = call.reason().map(Reason::name);
            failure.0.advice = Some(call.advice());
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
            muniment_sharing::Error::Refused(refusal) => {
                Self::refused(refusal.code.unwrap_or(UNWORDED), refusal.to_string())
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
