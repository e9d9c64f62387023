//! The secondary index. It finds leaves by record digest, submission or index term, and keeps counts over all
//! leaves. The evidence files can be read only by leaf index.
//!
//! A dedicated thread builds it from the leaves in order. It takes the newest from the apply worker and reads
//! all others from the files, so the index may be deleted at any time. Its rows are only candidates: each is
//! checked against the evidence files before it is returned. It reports "not found" only once it covers the
//! view that the caller must see.

mod builder;
mod candidates;
mod contents;
mod counts;
mod database;
mod filter;
mod generations;
mod indexer;
mod keys;
mod lookup;
mod new_leaves;
mod open;
mod postings;
mod rows;
mod sieves;
mod span;
mod spans;
mod successor;
mod summary;
mod tail;
mod terms;
mod wanted;
mod watchdog;
mod watermark;

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use muniment_core::{BureauNumber, Hash, LeafIndex, LedgerId, Reason, RequestId, TreeSize};
use muniment_raft::LedgerView;
use muniment_storage::ledger::View;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;

use self::candidates::Candidates;
use self::contents::Contents;
pub(crate) use self::counts::{Counts, DAY_MS};
use self::database::{Observers, ReadHook};
use self::indexer::Indexer;
use self::span::Layout;
pub(crate) use self::wanted::Wanted;
use super::blocking_for_node;
use super::corrected_licences::CorrectedLicences;
use super::licence_issues::LicenceIssues;
use crate::deadline::Deadline;
use crate::node::Node;
use crate::refused::{ApiResult, Refused};

/// How long a caller waits for the index to cover its view.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
/// An index that lacks more leaves than this is being rebuilt, and will not catch up in that time.
const NEARLY_CURRENT: u64 = 262_144;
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

/// What the metrics say of the index.
#[derive(Clone, Copy, Default)]
pub(crate) struct IndexStatus {
    /// Leaves that can be found by digest and submission.
    pub(crate) size: u64,
    /// Leaves that the term index covers. Queries scan the others.
    pub(crate) indexed_leaves: u64,
    pub(crate) unbuilt_spans: u64,
    pub(crate) rows_read: u64,
}

enum State {
    Opening,
    Open(Arc<Contents>),
    /// Why there is none.
    Absent(String),
}

/// The state shared by the indexer and readers.
struct Shared {
    ledger_id: LedgerId,
    dir: Option<PathBuf>,
    layout: Layout,
    /// Signalled when the state, the index's size or the counts may have changed.
    progress: watch::Sender<()>,
    licence_issues: LicenceIssues,
    corrected_licences: CorrectedLicences,
    /// Counts over the processed leaves. Locked only to copy them.
    counts: Mutex<(TreeSize, Counts)>,
    /// Locked only to clone a pointer.
    state: Mutex<State>,
    observers: Arc<Observers>,
    is_stopping: AtomicBool,
    wake: SyncSender<()>,
    /// Disconnected when the indexer has stopped.
    ended: Mutex<Receiver<()>>,
}

impl SecondaryIndex {
    /// Opens and updates the index on a dedicated thread. A panic on that thread fails the node.
    pub(crate) fn start(dir: Option<PathBuf>, block_leaves: u64, ledger_id: LedgerId, node: Node) -> Self {
        let (wake, wakeups) = sync_channel(1);
        let (running, ended) = sync_channel(0);
        let shared = Arc::new(Shared {
            ledger_id,
            dir,
            layout: Layout::new(block_leaves),
            progress: watch::Sender::new(()),
            licence_issues: LicenceIssues::default(),
            corrected_licences: CorrectedLicences::default(),
            counts: Mutex::new((TreeSize(0), Counts::default())),
            state: Mutex::new(State::Opening),
            observers: Arc::default(),
            is_stopping: AtomicBool::new(false),
            wake,
            ended: Mutex::new(ended),
        });

        let indexer = Indexer { shared: Arc::clone(&shared), node: node.clone(), wakeups };
        let task_shared = Arc::clone(&shared);
        let indexing = node.guard("secondary index", async move {
            if let Err(panic) = catch_unwind(AssertUnwindSafe(|| indexer.run())) {
                // Mark the index for a rebuild first, or a damaged database would make every start fail.
                task_shared.give_up("its thread panicked");
                resume_unwind(panic);
            }
        });

        let thread = std::thread::Builder::new().name("muniment-lookup".to_owned());
        let started = thread.spawn(move || {
            futures::executor::block_on(indexing);
            drop(running);
        });
        if let Err(error) = started {
            node.lifecycle().fail(format!("cannot start the thread of the secondary index: {error}"));
        }

        Self { shared }
    }

    pub(crate) fn status(&self) -> IndexStatus {
        let rows_read = self.shared.observers.rows_read.load(Ordering::Relaxed);
        let Ok(contents) = self.shared.contents() else {
            return IndexStatus { rows_read, ..IndexStatus::default() };
        };

        let size = contents.size().0;
        let with_terms = contents.terms.block().next();
        let unbuilt = contents.spans.unbuilt();
        let scanned = unbuilt.iter().filter(|span| span.is_block()).map(|span| span.end - span.first).sum();
        let without_sieve = contents.sieves.missing(self.shared.layout, size);

        IndexStatus {
            size,
            indexed_leaves: with_terms.saturating_sub(scanned),
            unbuilt_spans: (unbuilt.len() + without_sieve.len()) as u64,
            rows_read,
        }
    }

    /// Finds a leaf. `None` means that there is none in a tree that includes all of `view`. Fails with
    /// MEMBER_NOT_CAUGHT_UP if the index is behind or unavailable.
    pub(crate) async fn find(
        &self,
        key: IndexKey,
        view: &Arc<LedgerView>,
        deadline: Deadline,
    ) -> ApiResult<Option<LeafIndex>> {
        self.catch_up(view.size, deadline).await;

        let contents = self.shared.contents()?;
        let covered = contents.size();
        let own_view = Arc::clone(view);
        let read = blocking_for_node(move || lookup::find(&contents, key, &own_view));
        let found =
            timeout(watchdog::STALL, read).await.map_err(|_| unavailable("did not respond in time"))??;

        if found.is_none() && covered < view.size {
            return Err(behind(covered, view.size));
        }
        Ok(found)
    }

    /// Waits a short time until the index covers `size` leaves, unless it is too far behind for that.
    pub(crate) async fn catch_up(&self, size: TreeSize, deadline: Deadline) {
        let is_worth_waiting = || match &*self.shared.state.lock() {
            State::Opening => true,
            State::Open(contents) => (1..=NEARLY_CURRENT).contains(&size.0.saturating_sub(contents.size().0)),
            State::Absent(_) => false,
        };
        self.wait_while(is_worth_waiting, deadline).await;
    }

    /// The leaves of a range that may be wanted.
    pub(crate) fn candidates<'a>(
        &self,
        files: &'a View,
        wanted: Wanted<'a>,
        leaves: Range<LeafIndex>,
    ) -> Candidates<'a> {
        // A node that has installed another's files may have reports again whose terms its index lacks.
        let first_body = files.kept_from().max(leaves.start);
        let contents = self.shared.contents().ok().filter(|contents| contents.spans.generation <= first_body);

        Candidates::new(contents, files, wanted, leaves.start.0..leaves.end.0)
    }

    /// Whether the index still has terms of reports that are deleted.
    pub(crate) fn has_deleted_terms(&self, files: &View) -> bool {
        self.shared.contents().is_ok_and(|contents| contents.spans.generation < files.kept_from())
    }

    /// At which leaves licences were issued.
    pub(crate) fn licence_issues(&self) -> &LicenceIssues {
        &self.shared.licence_issues
    }

    pub(crate) fn corrected_licences(&self) -> &CorrectedLicences {
        &self.shared.corrected_licences
    }

    /// Counts over all leaves of a tree of at least `size`, or MEMBER_NOT_CAUGHT_UP if not ready in time.
    pub(crate) async fn counts(&self, size: TreeSize, deadline: Deadline) -> ApiResult<(TreeSize, Counts)> {
        self.wait_while(|| self.shared.counted() < size, deadline).await;

        let (counted, counts) = self.shared.counts.lock().clone();
        if counted < size { Err(behind(counted, size)) } else { Ok((counted, counts)) }
    }

    /// Counts over the leaves that are processed so far.
    pub(crate) fn present_counts(&self) -> Counts {
        self.shared.counts.lock().1.clone()
    }

    /// Fails the node if a database operation has run for longer than `limit`. Call it several times a second.
    ///
    /// Only a new process gets rid of a stuck thread, and sled frees no memory while one is inside it.
    pub(crate) fn check_stuck(&self, node: &Node, limit: Duration) {
        let is_stuck = self.shared.observers.watchdog.tick(Instant::now()) > limit;

        if is_stuck && !self.shared.is_stopping() {
            self.shared.give_up("a database operation was stuck");
            node.lifecycle().fail("the secondary index is stuck; the next start rebuilds it".to_owned());
        }
    }

    /// The runs of leaves that searches have taken from the term index.
    pub(crate) fn runs_decoded(&self) -> u64 {
        self.shared.contents().map_or(0, |contents| contents.runs_decoded.load(Ordering::Relaxed))
    }

    /// Only the first hook counts.
    pub(crate) fn set_read_hook(&self, hook: ReadHook) {
        self.shared.observers.read_hook.get_or_init(|| hook);
    }

    /// Stops the indexer and waits for it, up to `STOP_TIMEOUT`. Leaves of an incomplete block are indexed
    /// again at the next start. Blocks.
    pub(crate) fn stop(&self) {
        self.shared.is_stopping.store(true, Ordering::SeqCst);
        // A full channel means that a wake-up is already pending.
        self.shared.wake.try_send(()).ok();
        // Nothing is ever sent: the channel disconnects when the thread exits.
        if self.shared.ended.lock().recv_timeout(STOP_TIMEOUT) == Err(RecvTimeoutError::Timeout) {
            tracing::warn!("the secondary index did not stop in time; it catches up at the next start");
        }
    }

    /// Waits for the indexer while a condition holds, up to `CATCH_UP_TIMEOUT`.
    async fn wait_while(&self, condition: impl Fn() -> bool + Send + Sync, deadline: Deadline) {
        let mut progress = self.shared.progress.subscribe();
        if !condition() {
            return;
        }

        // Wake the indexer before its next poll. A full channel means that a wake-up is already pending.
        self.shared.wake.try_send(()).ok();
        timeout(deadline.left().min(CATCH_UP_TIMEOUT), progress.wait_for(|()| !condition())).await.ok();
    }
}

impl Shared {
    fn contents(&self) -> ApiResult<Arc<Contents>> {
        match &*self.state.lock() {
            State::Open(contents) => Ok(Arc::clone(contents)),
            State::Opening => Err(unavailable("is being opened")),
            State::Absent(why) => Err(unavailable(&format!("is unavailable: {why}"))),
        }
    }

    fn set_state(&self, state: State) {
        *self.state.lock() = state;
        self.progress.send_replace(());
    }

    fn counted(&self) -> TreeSize {
        self.counts.lock().0
    }

    /// Ends indexing until the next start, which rebuilds the index.
    fn give_up(&self, why: &str) {
        self.is_stopping.store(true, Ordering::SeqCst);
        if let Some(dir) = &self.dir {
            open::mark_suspect(dir, why);
        }
        self.set_state(State::Absent(why.to_owned()));
    }

    fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::SeqCst)
    }
}

fn behind(covered: TreeSize, needed: TreeSize) -> Refused {
    unavailable(&format!("covers {covered} of the {needed} leaves that this read must see"))
}

fn unavailable(what: &str) -> Refused {
    Refused::new(Reason::MemberNotCaughtUp, format!("this node's secondary index {what}; use another member"))
}
