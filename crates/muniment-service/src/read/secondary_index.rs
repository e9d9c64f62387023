//! The secondary index. It finds leaves by record digest, submission or index term, and keeps counts over all
//! leaves. The evidence files can be read only by leaf index.
//!
//! A dedicated thread builds it from the leaves in order. It takes the newest from the apply worker and reads
//! all others from the files, so the index may be deleted at any time. Its rows are only candidates: each is
//! checked against the evidence files before it is returned. It reports "not found" only once it covers the
//! view that the caller must see.

mod counts;
mod indexer;
mod open;
mod postings;
mod rows;
mod tail;
mod terms;

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use muniment_core::{BureauNumber, Hash, LeafIndex, LedgerId, Reason, RequestId, Suite, TreeSize};
use muniment_raft::LedgerView;
use muniment_store::ledger::View;
use parking_lot::{Mutex, MutexGuard};
use sled::IVec;
use tokio::sync::watch;
use tokio::time::timeout;

pub(crate) use self::counts::{Counts, DAY_MS};
use self::indexer::Indexer;
pub(crate) use self::postings::TermFilter;
use self::rows::Rows;
use self::tail::Tail;
use self::terms::{Candidates, TermIndex};
use super::licence_issues::LicenceIssues;
use crate::deadline::Deadline;
use crate::node::Node;
use crate::refused::{ApiResult, Refused};

/// How long a caller waits for the index to cover its view.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
/// A database operation that takes longer than this counts as stuck. sled has been seen to deadlock.
const STUCK_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a read waits for the database.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// How long shutdown waits for a block that is being written.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug)]
pub(crate) enum IndexKey {
    /// The first leaf whose record has this digest.
    Digest(Hash),
    /// The leaf of a record of a submission.
    Submission {
        submitter: BureauNumber,
        request_id: RequestId,
        /// The record's position in it.
        position: u32,
    },
}

/// The secondary index of one node. Cheap to clone.
#[derive(Clone)]
pub(crate) struct SecondaryIndex {
    shared: Arc<Shared>,
}

enum State {
    Opening,
    Open(Arc<Rows>),
    /// Why there is none.
    Absent(String),
}

/// The state shared by the indexer and readers.
struct Shared {
    suite: Suite,
    ledger_id: LedgerId,
    dir: Option<PathBuf>,
    block_leaves: u64,
    /// The number of leaves processed: counted and, if there is a database, indexed.
    size: watch::Sender<TreeSize>,
    /// The newest rows, which are not yet in the database.
    tail: Tail,
    terms: TermIndex,
    licence_issues: LicenceIssues,
    /// Counts over the processed leaves. Locked only to copy them.
    counts: Mutex<(TreeSize, Counts)>,
    /// Locked only to clone a pointer.
    state: Mutex<State>,
    /// When the indexer's current database operation started. Locked only to read or set it.
    busy_since: Mutex<Option<Instant>>,
    is_disabled: AtomicBool,
    is_stopping: AtomicBool,
    wake: SyncSender<()>,
    /// Disconnected when the indexer has stopped.
    ended: Mutex<Receiver<()>>,
}

impl SecondaryIndex {
    /// Opens and updates the index on a dedicated thread. A panic on that thread fails the node.
    pub(crate) fn start(
        dir: Option<PathBuf>,
        block_leaves: u64,
        suite: Suite,
        ledger_id: LedgerId,
        node: Node,
    ) -> Self {
        let (wake, wakeups) = sync_channel(1);
        let (running, ended) = sync_channel(0);
        let shared = Arc::new(Shared {
            suite,
            ledger_id,
            dir,
            block_leaves,
            size: watch::channel(TreeSize(0)).0,
            tail: Tail::default(),
            terms: TermIndex::new(block_leaves),
            licence_issues: LicenceIssues::default(),
            counts: Mutex::new((TreeSize(0), Counts::default())),
            state: Mutex::new(State::Opening),
            busy_since: Mutex::new(None),
            is_disabled: AtomicBool::new(false),
            is_stopping: AtomicBool::new(false),
            wake,
            ended: Mutex::new(ended),
        });
        let indexer = Indexer::new(Arc::clone(&shared), node.clone(), wakeups);
        let task_shared = Arc::clone(&shared);
        let indexing = node.guard("secondary index", async move {
            if let Err(panic) = catch_unwind(AssertUnwindSafe(|| indexer.run())) {
                // Mark the index for a rebuild first, or a damaged database would make every start fail.
                task_shared.disable("its thread panicked");
                resume_unwind(panic);
            }
        });
        let thread = std::thread::Builder::new().name("muniment-lookup".to_owned());
        let started = thread.spawn(move || {
            futures::executor::block_on(indexing);
            drop(running);
        });
        if let Err(error) = started {
            shared.set_state(State::Absent(format!("cannot start its thread: {error}")));
        }
        Self { shared }
    }

    /// The number of leaves that the index covers.
    pub(crate) fn size(&self) -> TreeSize {
        *self.shared.size.borrow()
    }

    /// Finds a leaf. `None` means that there is none in a tree that includes all of `view`. Fails with
    /// MEMBER_NOT_CAUGHT_UP if the index is behind or unavailable.
    pub(crate) async fn find(
        &self,
        key: IndexKey,
        view: &Arc<LedgerView>,
        deadline: Deadline,
    ) -> ApiResult<Option<LeafIndex>> {
        if matches!(*lock(&self.shared.state), State::Opening) {
            self.wait(view.size, deadline).await?;
        }
        let reached = self.size() >= view.size;
        let found = self.find_now(key, view).await?;
        if found.is_some() || reached {
            return Ok(found);
        }
        self.wait(view.size, deadline).await?;
        self.find_now(key, view).await
    }

    /// Leaves that the term index covers. Queries scan the others.
    pub(crate) fn indexed(&self) -> u64 {
        self.shared.terms.indexed()
    }

    /// The leaves that may match a question, from a range's start to somewhere in the same block. It blocks.
    pub(crate) fn candidates(&self, files: &View, filter: &TermFilter, range: Range<u64>) -> Candidates {
        self.shared.terms.candidates((files, &|first, row| self.term_row(first, row)), filter, range)
    }

    /// One row of the term index; `None` if the database does not supply it. It blocks.
    fn term_row(&self, first: u64, row: u16) -> Option<IVec> {
        let rows = match &*lock(&self.shared.state) {
            State::Open(rows) if !self.shared.is_disabled.load(Ordering::SeqCst) => Arc::clone(rows),
            _ => return None,
        };
        let read = with_timeout(READ_TIMEOUT, move || rows.term_row(first, row));
        read.inspect_err(|why| self.shared.disable(why)).ok()?.ok()?
    }

    /// At which leaves licences were issued.
    pub(crate) fn licence_issues(&self) -> &LicenceIssues {
        &self.shared.licence_issues
    }

    /// Counts over all leaves of a tree of at least `size`, or MEMBER_NOT_CAUGHT_UP if not ready in time.
    pub(crate) async fn counts(&self, size: TreeSize, deadline: Deadline) -> ApiResult<(TreeSize, Counts)> {
        self.wait(size, deadline).await?;
        Ok(lock(&self.shared.counts).clone())
    }

    /// Counts over the leaves that are processed so far.
    pub(crate) fn present_counts(&self) -> Counts {
        lock(&self.shared.counts).1.clone()
    }

    /// Disables the index if the indexer is stuck in the database, so that the next start rebuilds it.
    pub(crate) fn check_stuck(&self) {
        let stuck = lock(&self.shared.busy_since).is_some_and(|since| since.elapsed() > STUCK_TIMEOUT);
        if stuck {
            self.shared.disable("a database operation is stuck");
        }
    }

    /// Stops the indexer and waits for it, up to `STOP_TIMEOUT`. Leaves of an incomplete block are indexed
    /// again at the next start. Blocks.
    pub(crate) fn stop(&self) {
        self.shared.is_stopping.store(true, Ordering::SeqCst);
        // A full channel means that a wake-up is already pending.
        self.shared.wake.try_send(()).ok();
        // Nothing is ever sent: the channel disconnects when the thread exits.
        if lock(&self.shared.ended).recv_timeout(STOP_TIMEOUT) == Err(RecvTimeoutError::Timeout) {
            tracing::warn!("the secondary index did not stop in time; it catches up at the next start");
        }
    }

    async fn find_now(&self, key: IndexKey, view: &Arc<LedgerView>) -> ApiResult<Option<LeafIndex>> {
        let rows = match &*lock(&self.shared.state) {
            State::Open(rows) if !self.shared.is_disabled.load(Ordering::SeqCst) => Arc::clone(rows),
            State::Open(_) => return Err(unavailable("is stuck")),
            State::Opening => return Err(unavailable("is being opened")),
            State::Absent(why) => return Err(unavailable(&format!("is unavailable: {why}"))),
        };
        let (shared, view) = (Arc::clone(&self.shared), Arc::clone(view));
        let read = tokio::task::spawn_blocking(move || rows.find(key, &shared.tail, &view));
        match timeout(READ_TIMEOUT, read).await {
            Ok(Ok(found)) => found,
            Ok(Err(error)) => {
                self.shared.disable(&format!("a query failed: {error}"));
                Err(unavailable("failed"))
            }
            Err(_) => {
                self.shared.disable("a query got no response");
                Err(unavailable("does not respond"))
            }
        }
    }

    async fn wait(&self, size: TreeSize, deadline: Deadline) -> ApiResult<()> {
        let mut reached = self.shared.size.subscribe();
        // Wake the indexer before its next poll. A full channel means that a wake-up is already pending.
        self.shared.wake.try_send(()).ok();
        let wait =
            timeout(deadline.left().min(CATCH_UP_TIMEOUT), reached.wait_for(|reached| *reached >= size))
                .await;
        match wait {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) | Err(_) => {
                let reached = self.size();
                Err(unavailable(&format!("covers {reached} of the {size} leaves that this read must see")))
            }
        }
    }
}

impl Shared {
    fn set_state(&self, state: State) {
        if let State::Absent(why) = &state {
            tracing::error!(why, "the secondary index is unavailable: reads by digest or submission fail");
        }
        *lock(&self.state) = state;
    }

    /// Runs a database operation and records its start time for `check_stuck`.
    fn with_watchdog<T>(&self, operation: impl FnOnce() -> T) -> T {
        *lock(&self.busy_since) = Some(Instant::now());
        let result = operation();
        *lock(&self.busy_since) = None;
        result
    }

    /// Disables the database until the next start, which moves it aside and rebuilds it.
    fn disable(&self, why: &str) {
        if self.is_disabled.swap(true, Ordering::SeqCst) {
            return;
        }
        tracing::error!(why, "the secondary index is disabled; the next start rebuilds it");
        if let Some(dir) = &self.dir
            && let Err(error) = std::fs::write(open::suspect_file(dir), why)
        {
            tracing::error!(%error, "cannot mark the secondary index for a rebuild");
        }
    }

    fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::SeqCst)
    }
}

/// Reads the database on another thread, because it is known to hang and to panic. This call blocks.
fn with_timeout<T: Send + 'static>(
    limit: Duration,
    read: impl FnOnce() -> T + Send + 'static,
) -> Result<T, &'static str> {
    let (done, result) = sync_channel(1);
    tokio::task::spawn_blocking(move || drop(done.send(read())));
    result.recv_timeout(limit).map_err(|error| match error {
        RecvTimeoutError::Timeout => "a query got no response",
        RecvTimeoutError::Disconnected => "a query panicked",
    })
}

fn unavailable(what: &str) -> Refused {
    Refused::new(Reason::MemberNotCaughtUp, format!("this node's secondary index {what}; use another member"))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_read_that_hangs_or_panics_releases_its_caller() {
        let (_release, released) = sync_channel::<()>(0);
        assert_eq!(
            with_timeout(Duration::from_millis(10), move || released.recv()),
            Err("a query got no response")
        );
        assert_eq!(with_timeout::<()>(STUCK_TIMEOUT, || panic!("a damaged page")), Err("a query panicked"));
        assert_eq!(with_timeout(STUCK_TIMEOUT, || 7), Ok(7));
    }
}
