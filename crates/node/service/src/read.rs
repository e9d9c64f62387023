//! The read side: the methods that change nothing, and the secondary index behind them.

pub(crate) mod authorisation;
pub(crate) mod bureau;
pub(crate) mod check_access;
pub(crate) mod corrected_licences;
pub(crate) mod dossiers;
pub(crate) mod get_record;
pub(crate) mod holdings;
pub(crate) mod leaf_reader;
pub(crate) mod licence_issues;
pub(crate) mod list_holds;
pub(crate) mod list_records;
pub(crate) mod parties;
pub(crate) mod proofs;
pub(crate) mod proposals;
pub(crate) mod query;
pub(crate) mod receipt_proofs;
pub(crate) mod retention;
pub(crate) mod search;
pub(crate) mod secondary_index;
pub(crate) mod statistics;
pub(crate) mod watch_records;

use std::sync::Arc;

use muniment_raft::LedgerView;
use muniment_state_machine::Reading;

use crate::read_budget::Lease;
use crate::refused::{ApiResult, Refused};

/// Waits for the call's turn, and runs a read on a thread that may wait for the disk.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> ApiResult<T> + Send + 'static,
) -> ApiResult<T> {
    let turn = Lease::current()?.take_turn().await?;
    blocking_for_node(move || {
        let _turn = turn;
        work()
    })
    .await
}

/// As [`blocking`], but without a turn. It is for work that keeps nothing for its caller and must not wait for one
/// bureau's share: what the node does one at a time for all bureaus, and what a write needs.
pub(crate) async fn blocking_for_node<T: Send + 'static>(
    work: impl FnOnce() -> ApiResult<T> + Send + 'static,
) -> ApiResult<T> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Refused::internal(format!("the read failed: {error}")))?
}

/// Runs a read of stored objects. It leaves the async thread once those may be on disk.
pub(crate) async fn read_state<T: Send + 'static>(
    view: Arc<LedgerView>,
    read: impl FnOnce(&Reading<'_>) -> ApiResult<T> + Send + 'static,
) -> ApiResult<T> {
    let is_in_memory = view.state.store().is_none();
    let work = move || view.state.read(read)?;
    if is_in_memory { work() } else { blocking(work).await }
}
