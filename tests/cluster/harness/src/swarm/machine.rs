//! The machine under a simulated node: its clock, its power, its workers.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use muniment_core::{NodeId, UnixMillis};
use muniment_raft::Environment;
use openraft::{AsyncRuntime, Instant as _};
use parking_lot::Mutex;

use crate::runtime::{SimInstant, SimRuntime, SimSleep};
use crate::swarm::landed::{FaultKind, Landed};

/// The wall clock at the start of every run.
pub const EPOCH: UnixMillis = UnixMillis(1_790_000_000_000);

const APPLY: &str = "apply";
/// Name of the workers that verify batches for it.
const VERIFY: &str = "verify";
const LOG: &str = "log";

/// A machine from power-on to power-off. Everything that its node owns ends with it.
#[derive(Debug)]
pub struct Machine {
    node: NodeId,
    /// Records the faults that take effect on this machine.
    pub(crate) landed: Landed,
    is_off: AtomicBool,
    is_apply_stalled: AtomicBool,
    /// The next verify worker that is polled ends instead.
    loses_verify_worker: AtomicBool,
    /// The next read of the object store fails.
    fails_read: AtomicBool,
    clock_skew_ms: AtomicI64,
    /// How long a flush of the Raft log takes.
    flush: Duration,
    workers: AtomicU64,
    /// The workers to wake when the power fails or a stall ends.
    wakers: Mutex<BTreeMap<u64, Waker>>,
}

/// Virtual time since the run's start.
#[must_use]
pub fn now() -> Duration {
    SimInstant::now().since_start()
}

/// Waits in virtual time.
pub fn sleep(duration: Duration) -> SimSleep {
    SimRuntime::sleep(duration)
}

impl Machine {
    /// A machine that is on.
    #[must_use]
    pub fn new(node: NodeId, flush: Duration, landed: Landed) -> Arc<Self> {
        Arc::new(Self {
            node,
            landed,
            is_off: AtomicBool::new(false),
            is_apply_stalled: AtomicBool::new(false),
            loses_verify_worker: AtomicBool::new(false),
            fails_read: AtomicBool::new(false),
            clock_skew_ms: AtomicI64::new(0),
            flush,
            workers: AtomicU64::new(0),
            wakers: Mutex::default(),
        })
    }

    /// The ID of the machine's node.
    #[must_use]
    pub const fn node(&self) -> NodeId {
        self.node
    }

    /// Whether the power has failed.
    #[must_use]
    pub fn is_off(&self) -> bool {
        self.is_off.load(Ordering::Relaxed)
    }

    /// Cuts the power. The disk and the network stop responding, and workers are dropped wherever they are.
    pub fn switch_off(&self) {
        self.is_off.store(true, Ordering::Relaxed);
        self.wake_workers();
    }

    /// Stalls the apply worker, or lets it go on.
    pub fn stall_apply(&self, stalled: bool) {
        self.is_apply_stalled.store(stalled, Ordering::Relaxed);
        self.wake_workers();
    }

    /// Whether the apply worker is stalled.
    #[must_use]
    pub fn is_apply_stalled(&self) -> bool {
        self.is_apply_stalled.load(Ordering::Relaxed)
    }

    /// Makes the next read of the object store fail, or cancels that.
    pub fn fail_read(&self, fails: bool) {
        self.fails_read.store(fails, Ordering::Relaxed);
    }

    pub(crate) fn read_object_store(&self) -> std::io::Result<()> {
        if self.fails_read.swap(false, Ordering::Relaxed) {
            Err(std::io::Error::other("a read failed"))
        } else {
            Ok(())
        }
    }

    /// Ends one of the verify workers silently, as if its thread had never started.
    pub fn lose_verify_worker(&self) {
        self.loses_verify_worker.store(true, Ordering::Relaxed);
        self.wake_workers();
    }

    /// Sets the wall clock's offset.
    pub fn skew_clock(&self, milliseconds: i64) {
        self.clock_skew_ms.store(milliseconds, Ordering::Relaxed);
    }

    /// The machine's wall clock.
    #[must_use]
    pub fn wall_clock(&self) -> UnixMillis {
        let elapsed = u64::try_from(now().as_millis()).unwrap_or(u64::MAX);
        UnixMillis((EPOCH.0 + elapsed).saturating_add_signed(self.clock_skew_ms.load(Ordering::Relaxed)))
    }

    fn wake_workers(&self) {
        let wakers = std::mem::take(&mut *self.wakers.lock());
        wakers.into_values().for_each(Waker::wake);
    }
}

/// A node's environment on a simulated machine: virtual time, workers as tasks.
#[derive(Clone, Debug)]
pub struct SimEnvironment {
    /// The machine.
    pub machine: Arc<Machine>,
}

impl Environment for SimEnvironment {
    type Runtime = SimRuntime;

    fn now(&self) -> UnixMillis {
        if self.machine.clock_skew_ms.load(Ordering::Relaxed) != 0 {
            self.machine.landed.note(FaultKind::WrongClock);
        }
        self.machine.wall_clock()
    }

    fn engine(&self) -> Arc<dyn muniment_object_store::Engine> {
        Arc::new(super::sorted_file::SortedFile(Arc::clone(&self.machine)))
    }

    fn spawn_worker(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        let machine = Arc::clone(&self.machine);
        let number = machine.workers.fetch_add(1, Ordering::Relaxed);
        drop(SimRuntime::spawn(Worker { machine, number, name, work: Some(Box::pin(work)), flush: None }));
    }
}

/// A worker as a task that the machine can stall or end.
struct Worker {
    machine: Arc<Machine>,
    number: u64,
    name: &'static str,
    work: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    /// The time that the disk takes before the log worker's next group is durable.
    flush: Option<Pin<Box<SimSleep>>>,
}

impl Future for Worker {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if self.machine.is_off() {
            // The power is off, so drop the worker's future, even in the middle of its work.
            self.work = None;
            return Poll::Ready(());
        }
        if self.name == VERIFY && self.machine.loses_verify_worker.swap(false, Ordering::Relaxed) {
            self.work = None;
            return Poll::Ready(());
        }
        self.machine.wakers.lock().insert(self.number, context.waker().clone());
        if self.name == APPLY && self.machine.is_apply_stalled() {
            return Poll::Pending;
        }
        if self.name == LOG && !self.machine.flush.is_zero() {
            // A flush inside a poll takes no virtual time, so wait for it beforehand. Writes that arrive
            // meanwhile join the group.
            let duration = self.machine.flush;
            let flush = self.flush.get_or_insert_with(|| Box::pin(sleep(duration)));
            if flush.as_mut().poll(context).is_pending() {
                return Poll::Pending;
            }
            self.flush = None;
        }
        match self.work.as_mut() {
            Some(work) => work.as_mut().poll(context),
            None => Poll::Ready(()),
        }
    }
}
