//! The services that a node needs from its machine: a runtime, a clock and workers.

use std::future::Future;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use muniment_core::UnixMillis;
use muniment_object_store::{Engine, Fjall};
use openraft::AsyncRuntime;
use openraft::async_runtime::Instant as _;
use openraft_rt_tokio::TokioRuntime;

/// The machine that a node runs on: tokio and OS threads in production, virtual time and tasks in simulation.
///
/// The same [`crate::Node`] runs on both. It uses a clock, a thread or a runtime only through this trait.
pub trait Environment: Clone + Send + Sync + 'static {
    /// The runtime that openraft and the node's tasks run on.
    type Runtime: AsyncRuntime;

    /// The wall clock. It goes into entry headers and cosignatures, never into `apply`.
    fn now(&self) -> UnixMillis;

    /// Starts a worker that may block on disk or CPU work: an OS thread in production, a task in simulation.
    ///
    /// A worker awaits nothing but channels, so it needs no reactor.
    fn spawn_worker(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static);

    /// The engine of the object store. The default cannot use a simulated disk.
    fn engine(&self) -> Arc<dyn Engine> {
        Arc::new(Fjall)
    }
}

/// Production: tokio, the machine's clock, OS threads.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemEnvironment;

impl Environment for SystemEnvironment {
    type Runtime = TokioRuntime;

    fn now(&self) -> UnixMillis {
        let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO);
        UnixMillis(u64::try_from(since_epoch.as_millis()).unwrap_or(u64::MAX))
    }

    fn spawn_worker(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        let started = std::thread::Builder::new()
            .name(format!("muniment-{name}"))
            .spawn(move || futures::executor::block_on(work));
        if let Err(error) = started {
            // Without its worker the channel closes, which every caller reports as a stopped node.
            tracing::error!(worker = name, %error, "start worker thread");
        }
    }
}

/// Measures the time since a node started, with the runtime's monotonic clock.
pub(crate) struct UptimeClock<R: Environment>(<R::Runtime as AsyncRuntime>::Instant);

impl<R: Environment> Clone for UptimeClock<R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<R: Environment> Copy for UptimeClock<R> {}

impl<R: Environment> UptimeClock<R> {
    pub(crate) fn start() -> Self {
        Self(<R::Runtime as AsyncRuntime>::Instant::now())
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.0.elapsed()
    }

    pub(crate) fn now_ms(&self) -> u64 {
        u64::try_from(self.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}
