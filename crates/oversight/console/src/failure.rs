//! A failed call, as the page reads it. The page has its own text for each class and code.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use muniment_client::{Class, Error, QueryError};
use muniment_core::Reason;
use muniment_findings::Refusal;
use muniment_io::{UsageError, console};
use serde::Serialize;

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

impl<E: Into<anyhow::Error>> From<E> for Failure {
    fn from(error: E) -> Self {
        let error: anyhow::Error = error.into();
        let message = console::describe(error.as_ref());
        if let Some(Refusal { code, leaves, .. }) = error.downcast_ref() {
            let mut failure = Self::refused(code, message);
            failure.0.leaves = leaves.iter().map(|it| it.0).collect();
            return failure;
        }
        if let Some(refusal) = error.downcast_ref::<muniment_sharing::Refusal>() {
            return Self::refused(refusal.code.unwrap_or(UNWORDED), message);
        }

        let call = error.downcast_ref::<Error>();
        let class = call.map(Error::class).or_else(|| error.downcast_ref().map(QueryError::class));
        let own = if error.is::<UsageError>() { Class::Malformed } else { Class::Other };
        let mut failure = Self::of_class(class.unwrap_or(own), message);
        failure.0.reason = call.and_then(Error::reason).map(Reason::name);
        failure.0.advice = call.map(Error::advice);
        failure
    }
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
