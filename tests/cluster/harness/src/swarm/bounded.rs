//! A wall-clock timeout for a run, so that its caller always gets a result.
//!
//! The runtime detects a task that is always ready, but not one whose poll never returns.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use openraft::AsyncRuntime as _;

use crate::runtime::SimRuntime;
use crate::swarm::panics::Panics;

/// How long a run may take on the wall clock; one takes about a second.
const RUN_MAX: Duration = Duration::from_secs(180);

/// How a bounded run ended.
#[derive(Debug)]
pub struct Ended<T> {
    /// The run's result, or why it has none.
    pub result: Result<T, String>,
    /// The messages of all panics in the run, including those of tasks.
    pub panics: Vec<String>,
}

/// Runs a future in its own simulation and thread. If it does not finish, the thread is abandoned.
pub fn bounded<F>(seed: u64, future: impl FnOnce() -> F + Send + 'static) -> Ended<F::Output>
where
    F: Future,
    F::Output: Send + 'static,
{
    bounded_by(RUN_MAX, seed, future)
}

/// As [`bounded`], with another limit on the wall clock.
pub fn bounded_by<F>(
    limit: Duration,
    seed: u64,
    future: impl FnOnce() -> F + Send + 'static,
) -> Ended<F::Output>
where
    F: Future,
    F::Output: Send + 'static,
{
    let panics = Panics::default();
    let (sender, receiver) = channel();
    let watched = panics.clone();
    let spawned = std::thread::Builder::new().name(format!("seed-{seed}")).spawn(move || {
        watched.watch();
        let mut runtime = SimRuntime::with_seed(seed);
        let result = catch_unwind(AssertUnwindSafe(|| runtime.block_on(future())));
        if result.is_err() {
            // The tasks were interrupted at arbitrary points, so dropping them could deadlock.
            std::mem::forget(runtime);
        }
        // The send fails if the caller has timed out.
        sender.send(result.map_err(|_| "the run panicked".to_owned())).ok();
    });
    if let Err(error) = spawned {
        return Ended { result: Err(format!("no thread: {error}")), panics: Vec::new() };
    }
    let result = receiver.recv_timeout(limit).unwrap_or_else(|error| match error {
        RecvTimeoutError::Disconnected => Err("the run vanished".to_owned()),
        RecvTimeoutError::Timeout => Err(format!("no end after {limit:?}")),
    });
    Ended { result, panics: panics.messages() }
}

#[cfg(test)]
mod tests {
    use super::bounded;
    use crate::runtime::SimRuntime;
    use openraft::AsyncRuntime as _;

    #[test]
    fn a_busy_looping_run_fails_instead_of_hanging() {
        let ended = bounded(7, || async {
            let spinning = SimRuntime::spawn(async {
                std::future::poll_fn(|context| -> std::task::Poll<()> {
                    context.waker().wake_by_ref();
                    std::task::Poll::Pending
                })
                .await;
            });
            drop(spinning.await);
        });
        assert!(ended.result.is_err());
        assert!(ended.panics.iter().any(|panic| panic.contains("busy-looping")), "{:?}", ended.panics);
    }
}
