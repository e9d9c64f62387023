//! Tracks the progress of fetching and checking files, for the status and the log. Either may take hours.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use muniment_core::TreeSize;
use muniment_state_machine::StateView;
use openraft::AsyncRuntime;

use crate::environment::Environment;
use crate::shared::core::Core;
use crate::shared::snapshots::{CatchUpProgress, CatchUpState};
use crate::shared::state_check::StateCheck;

/// The interval between progress updates while waiting for a range or a check.
const UPDATE_INTERVAL: Duration = Duration::from_secs(1);
const LOG_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    CatchUp,
    Repair,
}

/// Counts fetched bytes and checked leaves. The time left is that of the current step.
pub(crate) struct Meter<'a, R: Environment> {
    core: &'a Core<R>,
    purpose: Purpose,
    progress: CatchUpProgress,
    /// Bytes that were here when fetching began.
    existing_bytes: u64,
    /// Counted by the threads that check.
    checked_leaves: Arc<AtomicU64>,
    step_begun: Duration,
    logged_at: Duration,
}

impl<'a, R: Environment> Meter<'a, R> {
    /// Creates a meter for files that will have `size` leaves.
    pub(crate) fn new(core: &'a Core<R>, purpose: Purpose, size: TreeSize) -> Self {
        let now = core.time.uptime.elapsed();
        let progress = CatchUpProgress { size, ..CatchUpProgress::default() };
        let checked_leaves = Arc::default();
        Self { core, purpose, progress, existing_bytes: 0, checked_leaves, step_begun: now, logged_at: now }
    }

    pub(crate) fn begin_fetch(&mut self, bytes: u64) {
        self.progress = CatchUpProgress { size: self.progress.size, bytes, ..CatchUpProgress::default() };
        (self.existing_bytes, self.step_begun) = (0, self.core.time.uptime.elapsed());
    }

    pub(crate) fn add_existing(&mut self, bytes: u64) {
        self.existing_bytes += bytes;
        self.progress.fetched_bytes += bytes;
        self.publish();
    }

    pub(crate) fn add_fetched(&mut self, bytes: u64) {
        self.progress.fetched_bytes += bytes;
        self.core.snapshots.catch_up.set_fault(None);
        self.publish();
    }

    /// Returns a check of leaves against a state, which reports its progress to this meter.
    pub(crate) fn state_check(&self, state: StateView) -> StateCheck {
        StateCheck { state, checked_leaves: Arc::clone(&self.checked_leaves) }
    }

    /// Waits for a [`Self::state_check`] of `leaves` leaves.
    pub(crate) async fn track_check<T>(&mut self, leaves: u64, check: impl Future<Output = T> + Send) -> T {
        self.checked_leaves.store(0, Ordering::Relaxed);
        (self.progress.leaves, self.step_begun) = (leaves, self.core.time.uptime.elapsed());
        self.publish();
        let outcome = self.wait(check).await;
        self.publish();
        outcome
    }

    /// Waits for a future and updates the progress meanwhile, so that the time left grows if nothing arrives.
    pub(crate) async fn wait<T>(&mut self, awaited: impl Future<Output = T> + Send) -> T {
        let mut awaited = std::pin::pin!(awaited);
        loop {
            if let Ok(outcome) = R::Runtime::timeout(UPDATE_INTERVAL, awaited.as_mut()).await {
                return outcome;
            }
            self.publish();
        }
    }

    fn publish(&mut self) {
        let CatchUpProgress { size, fetched_bytes, bytes, leaves, .. } = self.progress;
        let checked_leaves = self.checked_leaves.load(Ordering::Relaxed).min(leaves);
        let (done, to_do) = match leaves {
            0 => (fetched_bytes - self.existing_bytes, bytes.saturating_sub(fetched_bytes)),
            _ => (checked_leaves, leaves - checked_leaves),
        };

        let now = self.core.time.uptime.elapsed();
        let left = time_left(now.saturating_sub(self.step_begun), done, to_do);
        (self.progress.checked_leaves, self.progress.left) = (checked_leaves, left);

        let what = match self.purpose {
            Purpose::CatchUp => {
                self.core.snapshots.catch_up.set(CatchUpState::Fetching(Some(self.progress)));
                "fetching a snapshot"
            }
            Purpose::Repair => {
                self.core.snapshots.set_repair(Some(self.progress));
                "repairing files"
            }
        };

        if now.saturating_sub(self.logged_at) < LOG_INTERVAL {
            return;
        }

        self.logged_at = now;
        let size = size.0;
        let seconds_left = left.map(|left| left.as_secs());
        tracing::info!(size, fetched_bytes, bytes, checked_leaves, leaves, seconds_left, "{what}");
    }
}

/// How long the rest takes at the pace so far; `None` before anything is done.
fn time_left(took: Duration, done: u64, to_do: u64) -> Option<Duration> {
    let left = (u128::from(to_do) * took.as_millis()).checked_div(u128::from(done))?;
    Some(Duration::from_millis(u64::try_from(left).unwrap_or(u64::MAX)))
}
