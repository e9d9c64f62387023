//! The thread that opens the index, keeps it current, and replaces it if it fails or reports are deleted.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::{Duration, Instant};

use muniment_core::{LeafIndex, Reason, TreeSize};
use muniment_raft::{AlarmCode, LedgerView};

use super::builder::Builder;
use super::contents::Contents;
use super::counts::Counts;
use super::new_leaves::{NewLeaves, PROGRESS_LEAVES, read_stubs};
use super::successor::Successor;
use super::{Shared, State, database, generations, open};
use crate::node::Node;
use crate::refused::ApiResult;

/// The longest time between polls of the node.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The pause after leaves could not be read. They may be repaired meanwhile.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// The pause before a rebuild doubles with each failure, up to this: the disk may be full.
const REBUILD_PAUSE_MAX: Duration = Duration::from_mins(1);

pub(super) struct Indexer {
    pub(super) shared: Arc<Shared>,
    pub(super) node: Node,
    pub(super) wakeups: Receiver<()>,
}

impl Indexer {
    /// Indexes leaves until stopped. Counting continues while there is no database.
    pub(super) fn run(self) {
        let Some(dir) = &self.shared.dir else {
            self.shared.set_state(State::Absent("it is not configured on this node".to_owned()));
            return self.work_while(|| true, |view| self.count(view));
        };
        if let Some(why) = open::suspicion(dir) {
            self.raise_alarm(&why);
        }

        let mut pause = POLL_INTERVAL;
        while let Err(why) = self.serve(dir) {
            self.raise_alarm(&why);
            if let Err(error) = open::discard(dir, &why) {
                tracing::error!(%error, "cannot delete the failed secondary index");
            }
            self.shared.set_state(State::Absent(why));

            let failed_at = Instant::now();
            self.work_while(|| failed_at.elapsed() < pause, |view| self.count(view));
            pause = (pause * 2).min(REBUILD_PAUSE_MAX);
        }
    }

    fn raise_alarm(&self, why: &str) {
        let text = format!("the secondary index failed, and is being rebuilt: {why}");
        self.node.lifecycle().alarm(AlarmCode::IndexFailed, text);
    }

    /// Opens a database, and keeps it current until the node stops or the database fails.
    fn serve(&self, dir: &Path) -> Result<(), String> {
        let Some(view) = self.next_view() else { return Ok(()) };
        let (contents, mut counts) = open::open(dir, &self.shared, &view)?;
        let newest = view.files.kept_from();
        if newest > LeafIndex(0) {
            self.remove_others(dir, &[contents.spans.generation, newest]);
        }
        // An old view keeps its objects in memory, and its tables on disk.
        drop(view);

        let mut contents = Arc::new(contents);
        self.shared.set_state(State::Open(Arc::clone(&contents)));

        while let Some((successor, its_counts)) = self.follow(dir, &contents, counts) {
            let outdated = std::mem::replace(&mut contents, Arc::new(successor));
            counts = its_counts;
            self.shared.set_state(State::Open(Arc::clone(&contents)));

            self.close(outdated);
            self.remove_others(dir, &[contents.spans.generation]);
            tracing::info!("replaced the secondary index after a deletion of reports");
        }

        let failure = contents.spans.database.failure().map(str::to_owned);
        let why = failure.as_deref().unwrap_or("the node is stopping");
        self.shared.set_state(State::Absent(why.to_owned()));
        self.close(contents);
        failure.map_or(Ok(()), Err)
    }

    /// Waits for a view. Returns `None` if the indexer is stopped first.
    fn next_view(&self) -> Option<Arc<LedgerView>> {
        while !self.shared.is_stopping() {
            if let Ok(view) = self.node.view() {
                return Some(view);
            }
            // Try again after either a wake-up or the timeout.
            self.wakeups.recv_timeout(POLL_INTERVAL).ok();
        }
        None
    }

    /// Indexes new leaves, while another thread builds spans. Returns a successor as soon as one is complete.
    fn follow(&self, dir: &Path, contents: &Contents, counts: Counts) -> Option<(Contents, Counts)> {
        let database = &contents.spans.database;
        let mut leaves = NewLeaves { contents, counts };

        std::thread::scope(|scope| {
            let (_keep_running, running) = sync_channel(0);
            let builder = Builder { contents, node: self.node.clone(), running };
            scope.spawn(|| {
                if catch_unwind(AssertUnwindSafe(|| builder.run())).is_err() {
                    database.fail("building a span panicked");
                }
            });

            loop {
                let generation = contents.spans.generation;
                self.index_while(&mut leaves, || self.kept_from().is_none_or(|leaf| leaf == generation));
                if database.failure().is_some() || self.shared.is_stopping() {
                    return None;
                }

                match self.build_successor(dir, &mut leaves) {
                    Ok(None) => {}
                    Ok(successor) => return successor,
                    Err(why) => {
                        self.raise_replacement_alarm(&why);
                        self.remove_others(dir, &[generation]);

                        let failed_at = Instant::now();
                        self.index_while(&mut leaves, || failed_at.elapsed() < REBUILD_PAUSE_MAX);
                    }
                }
            }
        })
    }

    /// Indexes new leaves, while another thread builds a database without the deleted reports. A further deletion
    /// ends that.
    fn build_successor(
        &self,
        root: &Path,
        leaves: &mut NewLeaves<'_>,
    ) -> Result<Option<(Contents, Counts)>, String> {
        let in_service = leaves.contents.spans.generation;
        let Some(generation) = self.kept_from().filter(|leaf| *leaf != in_service) else { return Ok(None) };
        self.remove_others(root, &[in_service, generation]);

        // The successor is no larger, so it takes at most half of the free space.
        let needed_bytes = 2 * database::bytes_on_disk(&generations::dir_of(root, in_service));
        if self.node.status().disk_available_bytes < needed_bytes {
            let why = "it has terms of deleted reports, and the disk has no room for a second index";
            leaves.contents.spans.database.fail(why);
            return Ok(None);
        }

        std::thread::scope(|scope| {
            let (keep_running, running) = sync_channel(0);
            let successor =
                Successor { root, generation, shared: &self.shared, node: self.node.clone(), running };
            let building = scope.spawn(|| successor.build());

            let is_wanted = || self.kept_from().is_none_or(|leaf| leaf == generation);
            self.index_while(leaves, || is_wanted() && !building.is_finished());

            drop(keep_running);
            building.join().unwrap_or_else(|_| Err("its thread panicked".to_owned()))
        })
    }

    /// The generation that the node's files call for, unless the node is recovering.
    fn kept_from(&self) -> Option<LeafIndex> {
        self.node.view().ok().map(|view| view.files.kept_from())
    }

    fn remove_others(&self, dir: &Path, kept: &[LeafIndex]) {
        if let Err(error) = open::remove_others(dir, kept) {
            self.raise_replacement_alarm(&format!("cannot remove old files from {}: {error}", dir.display()));
        }
    }

    fn raise_replacement_alarm(&self, why: &str) {
        let text = format!("the secondary index has terms of deleted reports, and cannot be replaced: {why}");
        self.node.lifecycle().alarm(AlarmCode::IndexFailed, text);
    }

    /// Indexes new leaves while a condition holds, and the database works.
    fn index_while(&self, leaves: &mut NewLeaves<'_>, goes_on: impl Fn() -> bool) {
        let database = &leaves.contents.spans.database;
        self.work_while(|| database.failure().is_none() && goes_on(), |view| self.step(leaves, view));
    }

    /// Does one unit of work, and returns whether more may be left.
    fn step(&self, leaves: &mut NewLeaves<'_>, view: &LedgerView) -> ApiResult<bool> {
        leaves.add(view)?;

        let size = leaves.contents.size();
        let is_rebuilding = size < self.shared.counted();
        if is_rebuilding {
            self.count(view)?;
        } else {
            *self.shared.counts.lock() = (size, leaves.counts.clone());
        }
        self.shared.progress.send_replace(());

        leaves.store(view)
    }

    /// Counts some leaves that the index does not cover, and returns whether more are left.
    fn count(&self, view: &LedgerView) -> ApiResult<bool> {
        let from = self.shared.counted();
        let until = view.size.min(TreeSize(from.0 + PROGRESS_LEAVES));
        if until <= from {
            return Ok(false);
        }

        let stubs = read_stubs(&view.files, from.next_leaf()..until.next_leaf())?;
        let mut counts = self.shared.counts.lock().1.clone();
        stubs.iter().for_each(|stub| counts.add(stub));

        *self.shared.counts.lock() = (until, counts);
        self.shared.progress.send_replace(());
        Ok(until < view.size)
    }

    /// Repeats a step, and pauses whenever it says that nothing is left.
    fn work_while(&self, goes_on: impl Fn() -> bool, mut step: impl FnMut(&LedgerView) -> ApiResult<bool>) {
        while goes_on() && !self.shared.is_stopping() {
            let pause = match self.node.view().map_or(Ok(false), |view| step(&view)) {
                Ok(true) => continue,
                Ok(false) => POLL_INTERVAL,
                Err(_) if !goes_on() => break,
                // The successor indexes that leaf.
                Err(refused) if refused.reason() == Reason::Pruned => POLL_INTERVAL,
                Err(refused) => {
                    let reason = refused.reason();
                    tracing::error!(%reason, "the secondary index cannot read a leaf");
                    RETRY_INTERVAL
                }
            };

            self.wakeups.recv_timeout(pause).ok();
        }
    }

    /// Waits for the last reader. sled names some files by path, so it must not outlive its directory.
    fn close(&self, contents: Arc<Contents>) {
        while Arc::strong_count(&contents) > 1 {
            std::thread::sleep(POLL_INTERVAL);
        }

        // sled flushes when it is dropped.
        let _running = self.shared.observers.watchdog.start();
        if catch_unwind(AssertUnwindSafe(|| drop(contents))).is_err() {
            tracing::error!("closing the secondary index panicked");
        }
    }
}
