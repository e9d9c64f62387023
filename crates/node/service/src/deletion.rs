//! The task that deletes expired reports (`docs/operate/retention.md`).
//!
//! It decides how far this node may delete. The node decides when that is safe.
//!
//! A floor is in force only by the time of the node's own state, and the ledger's time never decreases. So a node
//! that lags has applied every case and hold of the notice before it deletes anything.

mod corrections;
mod matters;
mod notice;
mod selection;

use std::sync::Arc;
use std::time::Duration;

use muniment_core::{LeafIndex, TreeSize, UnixMillis};
use muniment_raft::{Deletion, ReadError};
use muniment_state_machine::state::floors::Floor;

pub(crate) use self::matters::{HeldReport, Limit, Matter, Matters, OpenMatters};
use self::notice::Notice;
pub(crate) use self::selection::Selection;
use crate::read::blocking_for_node;
use crate::refused::{ApiResult, Refused};
use crate::service::Service;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of the task's last round.
#[derive(Clone, Default)]
pub(crate) struct Progress {
    /// The floor that was in force.
    pub(crate) floor: UnixMillis,
    /// Why the node has not deleted all that it may, if it has not.
    pub(crate) delay: Option<String>,
    pub(crate) held_by: Option<Matter>,
}

struct Deleter {
    service: Arc<Service>,
    /// The limit and the recovery point at which nothing was left to do. A later one may have closed a segment.
    finished_at: Option<(LeafIndex, TreeSize)>,
}

/// Follows the ledger's floors. Never returns.
pub(crate) async fn follow(service: Arc<Service>) {
    let mut notice = Notice::default();
    let mut deleter = Deleter { service: Arc::clone(&service), finished_at: None };

    loop {
        // An old view keeps its objects in memory, and its tables on disk.
        let floors = service
            .node
            .view()
            .map(|view| (view.state.floor().cloned(), view.state.pending_floor().cloned()));

        if let Ok((in_force, pending)) = floors {
            if let Ok(member) = service.node.member() {
                notice.follow(&service, member, pending).await;
            }
            if let Some(floor) = in_force.filter(|_| !service.keep_expired) {
                deleter.run_round(&floor).await;
            }
        }

        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

impl Deleter {
    async fn run_round(&mut self, floor: &Floor) {
        let progress = self.delete(floor).await.unwrap_or_else(|refused| {
            let delay = Some(format!("the node cannot delete now: {}", refused.into_report().message));
            Progress { floor: floor.before, delay, held_by: None }
        });

        let earlier = std::mem::replace(&mut *self.service.deletion.lock(), progress.clone());
        if let Some(why) = progress.delay.filter(|why| earlier.delay.as_ref() != Some(why)) {
            tracing::info!(why, "expired reports are not deleted yet");
        }
    }

    async fn delete(&mut self, floor: &Floor) -> ApiResult<Progress> {
        let node = &self.service.node;
        let recovery_point = node.view()?.files.recovery_point().size;

        let mut limit = self.limit(floor).await?;
        if self.finished_at == Some((limit.below, recovery_point)) {
            return Ok(Progress { floor: floor.before, delay: None, held_by: limit.held_by });
        }

        match node.read_index_within(READ_TIMEOUT).await {
            // A hold or a correction from after the notice counts too, as far as anything is left.
            Ok(_) => limit = self.limit(floor).await?,
            // A damaged member deletes nothing, but its repair must learn which segments it can do without.
            Err(ReadError::Damaged(_)) => {}
            Err(error) => return Err(error.into()),
        }

        let deletion = node.delete_reports(limit.below, floor.effective).await;
        let delay = match deletion.map_err(|error| Refused::internal(error.to_string()))? {
            Deletion::Done => None,
            Deletion::Waiting(what) => Some(format!("the deletion waits for {what}")),
        };

        self.finished_at = delay.is_none().then_some((limit.below, recovery_point));
        Ok(Progress { floor: floor.before, delay, held_by: limit.held_by })
    }

    async fn limit(&self, floor: &Floor) -> ApiResult<Limit> {
        let service = Arc::clone(&self.service);
        let before = floor.before;

        blocking_for_node(move || Matters::read(&service, |matters| matters.limit(before))).await
    }
}
