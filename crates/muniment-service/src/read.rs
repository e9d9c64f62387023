//! The read side: the methods that change nothing, and the secondary index behind them.

pub(crate) mod authorisation;
pub(crate) mod bureau;
pub(crate) mod check_access;
pub(crate) mod get_record;
pub(crate) mod leaf_reader;
pub(crate) mod licence_issues;
pub(crate) mod list_records;
pub(crate) mod parties;
pub(crate) mod proofs;
pub(crate) mod proposals;
pub(crate) mod query;
pub(crate) mod receipt_proofs;
pub(crate) mod search;
pub(crate) mod secondary_index;
pub(crate) mod statistics;
pub(crate) mod watch_records;

use crate::refused::{ApiResult, Refused};

/// Runs a read on a thread that may wait for the disk.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> ApiResult<T> + Send + 'static,
) -> ApiResult<T> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Refused::internal(format!("the read failed: {error}")))?
}
