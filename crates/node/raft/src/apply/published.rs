//! The view that readers see. Each applied entry replaces it atomically.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::{Hash, LogIndex, RaftTerm, TreeSize};
use muniment_state_machine::{StateView, StoreFault};
use muniment_storage::ledger::View;
use parking_lot::Mutex;
use thiserror::Error;
use tokio::sync::Notify;

use crate::apply::recent_leaves::RecentLeaves;
use crate::wait::wait_until;

/// The ledger after one entry.
#[derive(Clone)]
pub struct LedgerView {
    /// The entry; `None` before the first.
    pub log_index: Option<LogIndex>,
    /// Its Raft term.
    pub raft_term: RaftTerm,
    /// The tree size after it.
    pub size: TreeSize,
    /// Root over those leaves.
    pub root: Hash,
    /// The newest size marked for signing.
    pub sealed_size: TreeSize,
    /// The state after it.
    pub state: StateView,
    /// The evidence files; [`LedgerView::size`] bounds what belongs to this view.
    pub files: View,
    /// The newest leaves of those files, for the secondary index. Only a member's apply worker adds to them.
    pub recent: RecentLeaves,
}

impl LedgerView {
    /// The length of the object store's files; 0 while the whole state is in memory.
    #[must_use]
    pub fn store_bytes(&self) -> u64 {
        muniment_object_store::disk_bytes(&self.state)
    }
}

/// Why a read was not served.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ReadError {
    /// The node is recovering, or has stopped.
    #[error("this node does not serve reads: {0}")]
    NotReadable(String),
    /// The read needs files that this node is repairing.
    #[error("this node is repairing damaged files: {0}; use another member")]
    Damaged(String),
    /// This node's disk has no space for the entries that a majority has.
    #[error("{0}; use another member")]
    Stalled(String),
    /// No leader confirmed the read in time.
    #[error("no leader confirmed the read within {} ms; a majority of voters must be reachable", .0.as_millis())]
    NoQuorum(Duration),
    /// A read replica could not have its member confirm the read.
    #[error("this replica cannot confirm that it is current: {0}")]
    Unconfirmed(String),
    /// The awaited event did not happen in time.
    #[error("timed out waiting for {what} after {} ms", .waited.as_millis())]
    TimedOut {
        /// The awaited event.
        what: String,
        /// How long the node waited.
        waited: Duration,
    },
}

impl ReadError {
    /// The ledger's time did not advance on request.
    #[must_use]
    pub fn time_stands_still(waited: Duration) -> Self {
        let what = "the ledger's time to advance (this needs a commit, and a correct clock on the leader)";
        Self::TimedOut { what: what.to_owned(), waited }
    }
}

impl From<StoreFault> for ReadError {
    fn from(fault: StoreFault) -> Self {
        // File paths go only to the log, for operators.
        tracing::error!(%fault, "cannot read the object store");
        Self::Damaged("the object store cannot be read".to_owned())
    }
}

/// Holds the newest view and wakes the tasks that wait for it. Cheap to clone.
#[derive(Clone)]
pub struct Published {
    shared: Arc<Shared>,
}

struct Shared {
    view: Mutex<Arc<LedgerView>>,
    changed: Notify,
}

impl Published {
    /// Starts with `view`.
    pub fn new(view: LedgerView) -> Self {
        Self { shared: Arc::new(Shared { view: Mutex::new(Arc::new(view)), changed: Notify::new() }) }
    }

    /// Replaces the view.
    pub fn publish(&self, view: LedgerView) {
        *self.shared.view.lock() = Arc::new(view);
        self.shared.changed.notify_waiters();
    }

    /// The newest view.
    pub fn view(&self) -> Arc<LedgerView> {
        Arc::clone(&self.shared.view.lock())
    }

    /// Waits until the entry at `index` is applied.
    pub async fn wait_applied(&self, index: LogIndex) -> Arc<LedgerView> {
        self.wait_for(|| Some(self.view()).filter(|view| view.log_index >= Some(index))).await
    }

    /// Waits until `poll` returns a value. It is called again after each entry.
    pub(crate) async fn wait_for<T>(&self, poll: impl FnMut() -> Option<T>) -> T {
        wait_until(&self.shared.changed, poll).await
    }

    pub(crate) fn wake(&self) {
        self.shared.changed.notify_waiters();
    }
}
