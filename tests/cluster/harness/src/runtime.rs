//! The simulation's runtime for openraft: one thread, virtual time, and random numbers from a seed.
//!
//! Tasks are polled in the order in which they were woken. When none is ready, the clock jumps to the next
//! timer. So the seed and the program determine a run. Tokio's paused clock would not do: its timers round to
//! milliseconds, and its watch channel wakes receivers in a random order.

mod clock;
mod watch;

use std::cell::RefCell;
use std::panic::AssertUnwindSafe;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;
use std::{fmt, io};

use futures::future::{BoxFuture, Either, Map, Select};
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use openraft::{AsyncRuntime, Instant as _};
use openraft_rt_tokio::{TokioMpsc, TokioMutex, TokioOneshot};
use rand::SeedableRng as _;
use rand::rngs::SmallRng;

use clock::Clock;
pub use clock::{SimInstant, SimSleep};

/// How often the tasks may be polled at one instant. More means that one of them never waits.
const ROUNDS_MAX: u32 = 100_000;

/// A task's result. Dropping the handle lets the task run on.
pub type SimJoinHandle<T> = BoxFuture<'static, Result<T, JoinError>>;

/// Why a task has no result.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum JoinError {
    /// The panic hook has its message.
    #[error("the task panicked")]
    Panicked,
    /// Its runtime was dropped.
    #[error("the task was dropped")]
    Dropped,
}

/// The error of a timeout.
#[derive(Debug, thiserror::Error)]
#[error("the deadline has passed")]
pub struct Elapsed;

/// What tasks reach through the static functions of [`AsyncRuntime`].
struct Shared {
    clock: Clock,
    random: SmallRng,
    /// Tasks that were spawned since the last round.
    spawned: Vec<BoxFuture<'static, ()>>,
}

thread_local! {
    static CURRENT: RefCell<Option<Rc<RefCell<Shared>>>> = const { RefCell::new(None) };
}

/// Runs `action` on the runtime that this thread is in, if any. It must not wake or drop a task.
fn try_with<T>(action: impl FnOnce(&mut Shared) -> T) -> Option<T> {
    CURRENT.with_borrow(|current| current.as_ref().map(|shared| action(&mut shared.borrow_mut())))
}

fn with<T>(action: impl FnOnce(&mut Shared) -> T) -> T {
    try_with(action).expect("this runs in a simulation")
}

/// Makes a runtime the thread's until it is dropped.
struct Entered(Option<Rc<RefCell<Shared>>>);

impl Drop for Entered {
    fn drop(&mut self) {
        CURRENT.set(self.0.take());
    }
}

/// A waker that only notes that it was woken.
struct Flag(AtomicBool);

impl Flag {
    fn raised() -> (Arc<Self>, Waker) {
        let flag = Arc::new(Self(AtomicBool::new(true)));
        (Arc::clone(&flag), flag.into())
    }

    fn take(&self) -> bool {
        self.0.swap(false, Ordering::Relaxed)
    }
}

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// One simulation. Its `block_on` panics if every task waits forever, or if one never waits.
pub struct SimRuntime {
    shared: Rc<RefCell<Shared>>,
    tasks: FuturesUnordered<BoxFuture<'static, ()>>,
}

impl SimRuntime {
    /// A runtime whose random numbers follow from `seed`.
    #[must_use]
    pub fn with_seed(seed: u64) -> Self {
        let shared =
            Shared { clock: Clock::new(), random: SmallRng::seed_from_u64(seed), spawned: Vec::new() };
        Self { shared: Rc::new(RefCell::new(shared)), tasks: FuturesUnordered::new() }
    }

    fn enter(&self) -> Entered {
        Entered(CURRENT.replace(Some(Rc::clone(&self.shared))))
    }
}

impl fmt::Debug for SimRuntime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SimRuntime")
    }
}

impl Drop for SimRuntime {
    fn drop(&mut self) {
        // Destructors may read the clock, and spawn further tasks.
        let _entered = self.enter();
        self.tasks.clear();
        while let Some(task) = with(|shared| shared.spawned.pop()) {
            drop(task);
        }
    }
}

type Race<F> = Select<std::pin::Pin<Box<F>>, SimSleep>;

impl AsyncRuntime for SimRuntime {
    type JoinError = JoinError;
    type JoinHandle<T: openraft::OptionalSend + 'static> = SimJoinHandle<T>;
    type Sleep = SimSleep;
    type Instant = SimInstant;
    type TimeoutError = Elapsed;
    type Timeout<R, F: Future<Output = R> + openraft::OptionalSend> =
        Map<Race<F>, fn(<Race<F> as Future>::Output) -> Result<R, Elapsed>>;
    type ThreadLocalRng = SmallRng;
    // These need no Tokio runtime, and wake their waiters in order.
    type Mpsc = TokioMpsc;
    type Oneshot = TokioOneshot;
    type Mutex<T: openraft::OptionalSend + 'static> = TokioMutex<T>;
    type Watch = watch::OrderedWatch;

    fn new(_threads: usize) -> Self {
        Self::with_seed(0)
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, future: F) -> T {
        let _entered = self.enter();
        let mut future = std::pin::pin!(future);
        let ((main_is_ready, main_waker), (task_is_ready, tasks_waker)) = (Flag::raised(), Flag::raised());
        let mut rounds = 0;
        loop {
            let polls_main = main_is_ready.take();
            if polls_main
                && let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&main_waker))
            {
                return output;
            }
            let spawned = with(|shared| std::mem::take(&mut shared.spawned));
            let polls_tasks = task_is_ready.take() || !spawned.is_empty();
            self.tasks.extend(spawned);
            // After a task has ended, others may be ready without waking this loop.
            if polls_tasks
                && self.tasks.poll_next_unpin(&mut Context::from_waker(&tasks_waker)) == Poll::Ready(Some(()))
            {
                tasks_waker.wake_by_ref();
            }
            if polls_main || polls_tasks {
                rounds += 1;
                assert!(rounds < ROUNDS_MAX, "a task is busy-looping at {:?}", SimInstant::now());
            } else {
                rounds = 0;
                let due = with(|shared| shared.clock.advance());
                assert!(!due.is_empty(), "every task waits, and no timer is set at {:?}", SimInstant::now());
                due.into_iter().for_each(Waker::wake);
            }
        }
    }

    fn spawn<F>(future: F) -> SimJoinHandle<F::Output>
    where
        F: Future + openraft::OptionalSend + 'static,
        F::Output: openraft::OptionalSend + 'static,
    {
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let task = AssertUnwindSafe(future.boxed()).catch_unwind().map(|result| {
            // Nobody may be waiting.
            drop(sender.send(result.map_err(|_| JoinError::Panicked)));
        });
        with(|shared| shared.spawned.push(task.boxed()));
        receiver.map(|received| received.unwrap_or(Err(JoinError::Dropped))).boxed()
    }

    /// Fails, because a thread would finish at a different point in each run.
    fn spawn_blocking<F, T>(_: F) -> impl Future<Output = io::Result<T>> + Send
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send + 'static,
    {
        std::future::ready(Err(io::Error::new(io::ErrorKind::Unsupported, "a simulation has one thread")))
    }

    fn is_panic(error: &JoinError) -> bool {
        *error == JoinError::Panicked
    }

    fn sleep(duration: Duration) -> SimSleep {
        SimSleep::until(SimInstant::now() + duration)
    }

    fn sleep_until(deadline: SimInstant) -> SimSleep {
        SimSleep::until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + openraft::OptionalSend>(
        limit: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        Self::timeout_at(SimInstant::now() + limit, future)
    }

    fn timeout_at<R, F: Future<Output = R> + openraft::OptionalSend>(
        deadline: SimInstant,
        future: F,
    ) -> Self::Timeout<R, F> {
        futures::future::select(Box::pin(future), SimSleep::until(deadline)).map(|first| match first {
            Either::Left((output, _)) => Ok(output),
            Either::Right(_) => Err(Elapsed),
        })
    }

    fn thread_rng() -> SmallRng {
        with(|shared| SmallRng::from_rng(&mut shared.random))
    }
}

#[cfg(test)]
mod tests {
    use openraft::async_runtime::{Watch as _, WatchReceiver as _, WatchSender as _};

    use super::*;

    #[test]
    fn it_passes_the_suite_of_openraft() {
        openraft::rt::testing::Suite::<SimRuntime>::test_all();
    }

    #[test]
    fn timers_and_watchers_wake_in_order() {
        let order = SimRuntime::with_seed(1).block_on(async {
            let (sender, receiver) = watch::OrderedWatch::channel(());
            let order = Arc::new(parking_lot::Mutex::new(Vec::new()));
            let tasks = (0..20_u64).map(|number| {
                let (order, mut receiver) = (Arc::clone(&order), receiver.clone());
                SimRuntime::spawn(async move {
                    // Two timers for each nanosecond, the earliest set last.
                    SimRuntime::sleep(Duration::from_nanos(10 - number / 2)).await;
                    receiver.changed().await.unwrap();
                    order.lock().push(number);
                })
            });
            let tasks: Vec<_> = tasks.collect();
            SimRuntime::sleep(Duration::from_secs(3_600)).await;
            sender.send(()).unwrap();
            futures::future::join_all(tasks).await;
            assert_eq!(SimInstant::now().since_start(), Duration::from_secs(3_600));
            order.lock().clone()
        });
        assert_eq!(order, (0..10).rev().flat_map(|pair| [2 * pair, 2 * pair + 1]).collect::<Vec<_>>());
    }

    #[test]
    #[should_panic(expected = "every task waits")]
    fn a_deadlock_panics() {
        SimRuntime::with_seed(1).block_on(async {
            drop(SimRuntime::timeout(Duration::from_secs(1), std::future::ready(())).await);
            std::future::pending::<()>().await;
        });
    }
}
