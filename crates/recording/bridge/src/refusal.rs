//! Why the intake did not take a body.

use std::fmt::Display;

use muniment_client::{Error, QueryError};

/// Every refusal is answered with 503, because common shippers discard a batch on any other error status.
#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    /// The label in `muniment_bridge_requests_refused_total`.
    pub(crate) reason: &'static str,
    /// The cause and the remedy. It never quotes a row.
    pub(crate) message: String,
}

impl Refusal {
    pub(crate) fn new(reason: &'static str, message: impl Display) -> Self {
        Self { reason, message: message.to_string() }
    }

    /// The ledger did not answer, or refused for a reason that is not a row's.
    pub(crate) fn ledger(message: impl Display) -> Self {
        Self::new("ledger", message)
    }
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        Self::ledger(format_args!("{error}; {}", error.advice()))
    }
}

impl From<QueryError> for Refusal {
    fn from(error: QueryError) -> Self {
        Self::ledger(error)
    }
}
