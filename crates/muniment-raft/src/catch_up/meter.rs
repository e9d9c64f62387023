//! How far fetching and checking files is, for the status and the log. Either may take hours.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use muniment_core::TreeSize;
use muniment_ledger::WorldView;
use openraft::AsyncRuntime;

use crate::environment::Environment;
use crate::shared::core::Core;
use crate::shared::points::{CatchUpProgress, CatchUpState};
use crate::shared::state_check::StateCheck;

/// Between two updates of the figures while a range or a check is waited for.
const LOOK_AGAIN: Duration = Duration::from_secs(1);
/// Between two lines in the log.
const TELL_AGAIN: Duration = Duration::from_secs(10);

/// What files are fetched and checked for.
#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    CatchUp,
    Repair,
}

/// Counts the bytes that arrive and the leaves that are checked. The time left is that of the step at hand.
pub(crate) struct Meter<'a, R: Environment> {
    core: &'a Core<R>,
    purpose: Purpose,
    progress: CatchUpProgress,
    /// Bytes that were here when fetching began.
    found_bytes: u64,
    /// Counted by the threads that check.
    checked_leaves: Arc<AtomicU64>,
    step_begun: Duration,
    told: Duration,
}

impl<'a, R: Environment> Meter<'a, R> {
    /// For files that will have `size` leaves.
    pub(crate) fn new(core: &'a Core<R>, purpose: Purpose, size: TreeSize) -> Self {
        let now = core.clock.elapsed();
        let progress = CatchUpProgress { size, ..CatchUpProgress::default() };
        let checked_leaves = Arc::default();
        Self { core, purpose, progress, found_bytes: 0, checked_leaves, step_begun: now, told: now }
    }

    /// So many bytes are needed now.
    pub(crate) fn begin_fetch(&mut self, bytes: u64) {
        self.progress = CatchUpProgress { size: self.progress.size, bytes, ..CatchUpProgress::default() };
        (self.found_bytes, self.step_begun) = (0, self.core.clock.elapsed());
    }

    /// These were here before.
    pub(crate) fn find(&mut self, bytes: u64) {
        self.found_bytes += bytes;
        self.progress.fetched_bytes += bytes;
        self.show();
    }

    /// These have arrived.
    pub(crate) fn take(&mut self, bytes: u64) {
        self.progress.fetched_bytes += bytes;
        self.core.points.catch_up.set_fault(None);
        self.show();
    }

    /// Checks leaves against a state, and counts them here.
    pub(crate) fn state_check(&self, world: WorldView) -> StateCheck {
        StateCheck { world, checked_leaves: Arc::clone(&self.checked_leaves) }
    }

    /// Waits for a check of so many leaves by a [`Self::state_check`].
    pub(crate) async fn follow<T>(&mut self, leaves: u64, check: impl Future<Output = T> + Send) -> T {
        self.checked_leaves.store(0, Ordering::Relaxed);
        (self.progress.leaves, self.step_begun) = (leaves, self.core.clock.elapsed());
        self.show();
        let outcome = self.wait(check).await;
        self.show();
        outcome
    }

    /// Waits for something, and keeps the figures true meanwhile: where nothing arrives, the time left grows.
    pub(crate) async fn wait<T>(&mut self, awaited: impl Future<Output = T> + Send) -> T {
        let mut awaited = std::pin::pin!(awaited);
        loop {
            if let Ok(outcome) = R::Runtime::timeout(LOOK_AGAIN, awaited.as_mut()).await {
                return outcome;
            }
            self.show();
        }
    }

    fn show(&mut self) {
        let CatchUpProgress { size, fetched_bytes, bytes, leaves, .. } = self.progress;
        let checked_leaves = self.checked_leaves.load(Ordering::Relaxed).min(leaves);
        let (done, to_do) = match leaves {
            0 => (fetched_bytes - self.found_bytes, bytes.saturating_sub(fetched_bytes)),
            _ => (checked_leaves, leaves - checked_leaves),
        };
        let now = self.core.clock.elapsed();
        let left = time_left(now.saturating_sub(self.step_begun), done, to_do);
        (self.progress.checked_leaves, self.progress.left) = (checked_leaves, left);
        let what = match self.purpose {
            Purpose::CatchUp => {
                self.core.points.catch_up.set(CatchUpState::Fetching(Some(self.progress)));
                "fetching a snapshot"
            }
            Purpose::Repair => {
                self.core.points.set_repair(Some(self.progress));
                "repairing files"
            }
        };
        if now.saturating_sub(self.told) < TELL_AGAIN {
            return;
        }
        self.told = now;
        let (size, seconds_left) = (size.0, left.map(|left| left.as_secs()));
        tracing::info!(size, fetched_bytes, bytes, checked_leaves, leaves, seconds_left, "{what}");
    }
}

/// How long the rest takes at the pace so far; `None` before anything is done.
fn time_left(took: Duration, done: u64, to_do: u64) -> Option<Duration> {
    let left = (u128::from(to_do) * took.as_millis()).checked_div(u128::from(done))?;
    Some(Duration::from_millis(u64::try_from(left).unwrap_or(u64::MAX)))
}
