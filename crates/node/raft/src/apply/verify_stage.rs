//! The verify stage before apply. It runs the checks that need no state, on several batches in parallel.

use std::panic::{AssertUnwindSafe, catch_unwind};

use bytes::Bytes;
use muniment_state_machine::{VerifiedBatch, VerifyContext, verify_batch};
use tokio::sync::{mpsc, oneshot};

use crate::environment::Environment;
use crate::gauges::Gauges;
use crate::lifecycle::Lifecycle;
use crate::log::type_config::RaftPayload;
use crate::messages::{Content, Verifying};
use crate::workers::Workers;

const VERIFY_WORKERS: usize = 2;

/// Accepts batches in log order. Cheap to clone.
#[derive(Clone)]
pub(crate) struct VerifyStage {
    context: VerifyContext,
    gauges: Gauges,
    /// One queue for each worker, used in turn.
    workers: Vec<mpsc::UnboundedSender<ToVerify>>,
    next: usize,
}

struct ToVerify {
    bytes: Bytes,
    done: oneshot::Sender<VerifiedBatch>,
}

impl VerifyStage {
    pub(crate) fn start<R: Environment>(
        workers: &Workers<R>,
        context: VerifyContext,
        gauges: Gauges,
        lifecycle: &Lifecycle,
    ) -> Self {
        let start = |_| {
            let (sender, mut jobs) = mpsc::unbounded_channel::<ToVerify>();
            let context = context.clone();
            let lifecycle = lifecycle.clone();
            workers.start("verify", async move {
                while let Some(ToVerify { bytes, done }) = lifecycle.next(&mut jobs).await {
                    // The apply worker stops waiting when the node stops.
                    drop(done.send(verify_batch(&context, bytes)));
                }
            });
            sender
        };

        Self { workers: (0..VERIFY_WORKERS).map(start).collect(), context, gauges, next: 0 }
    }

    /// Starts verifying an entry's payload. If nothing is queued, the apply worker verifies it itself: no
    /// other worker would finish sooner, and two wake-ups cost more than verifying a small batch.
    pub(crate) fn submit(&mut self, payload: RaftPayload) -> Content {
        let bytes = match payload {
            RaftPayload::Blank => return Content::Blank,
            RaftPayload::Membership(membership) => return Content::Membership(membership),
            RaftPayload::Normal(data) => data.0,
        };

        let length = bytes.len();
        let apply_is_idle = self.gauges.unapplied_bytes() == 0;
        self.gauges.add_unapplied(length);

        let verifying = if apply_is_idle {
            Verifying::Inline(self.context.clone(), bytes)
        } else {
            self.send_to_worker(bytes)
        };
        Content::Batch { bytes: length, verifying }
    }

    fn send_to_worker(&mut self, bytes: Bytes) -> Verifying {
        let (done, verified) = oneshot::channel();
        self.next = (self.next + 1) % self.workers.len();
        // If the worker has stopped, `done` is dropped, and the apply worker is stopping too.
        drop(self.workers[self.next].send(ToVerify { bytes, done }));
        Verifying::ByWorker(verified)
    }
}

impl Verifying {
    /// The verified batch; `None` if verifying it panicked, or the node has stopped.
    pub(crate) async fn finish(self) -> Option<VerifiedBatch> {
        match self {
            Self::ByWorker(verified) => verified.await.ok(),
            Self::Inline(context, bytes) => {
                catch_unwind(AssertUnwindSafe(|| verify_batch(&context, bytes))).ok()
            }
        }
    }
}
