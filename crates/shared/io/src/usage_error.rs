//! The error of a wrong argument, for which a command exits with code 2.

/// An argument is invalid, or names something unusable.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct UsageError(pub String);
