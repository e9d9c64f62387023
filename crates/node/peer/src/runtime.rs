//! A separate runtime for peer traffic, so that a flood of clients cannot cause an election.

use std::io;
use std::time::Duration;

use tokio::runtime::{Builder, Handle, Runtime};

/// A tokio runtime for everything that an election depends on: the transport, the server of port 7444, and
/// the node itself (start it with `runtime.handle().spawn(..)`). The public service runs on another one.
#[derive(Debug)]
pub struct PeerRuntime {
    /// Taken at shutdown.
    runtime: Option<Runtime>,
}

impl PeerRuntime {
    /// Starts `threads` threads, at least 1. One is enough for a node on two cores, and two for any other,
    /// since disk writes and applying have their own threads.
    ///
    /// # Errors
    /// If the threads cannot be started.
    pub fn start(threads: usize) -> io::Result<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(threads.max(1))
            .thread_name("muniment-peer")
            .enable_all()
            .build()?;
        Ok(Self { runtime: Some(runtime) })
    }

    /// A handle for spawning tasks.
    #[must_use]
    pub fn handle(&self) -> Handle {
        self.runtime.as_ref().expect("it is taken only by what consumes or drops it").handle().clone()
    }

    /// Shuts the runtime down, blocking for at most `limit`. Tasks are dropped at their next await.
    pub fn shutdown(mut self, limit: Duration) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_timeout(limit);
        }
    }
}

impl Drop for PeerRuntime {
    fn drop(&mut self) {
        // tokio's own drop blocks, which panics inside another runtime.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}
