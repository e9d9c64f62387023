//! The thread that builds the secondary index from the leaves, in order.

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use muniment_core::admission::{KeptAdmission, Submission};
use muniment_core::tree::TreeAt;
use muniment_core::{LeafIndex, RequestId, Stub, Tree, TreeSize};
use muniment_raft::{LedgerView, RecentLeaf};
use muniment_store::ledger::{AdmissionLocation, AdmissionSlot, LeafAddress, View};

use super::counts::Counts;
use super::open;
use super::rows::{Rows, Watermark, request_key};
use super::tail::REQUEST_KEY_BYTES;
use super::{Shared, State, lock};
use crate::node::Node;
use crate::read::proofs::prove_error;
use crate::refused::{ApiResult, Refused};

/// The longest time between polls of the node.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The pause after leaves could not be read. They may be repaired meanwhile.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// The most leaves that are indexed before progress is published to waiting readers.
const PROGRESS_LEAVES: u64 = 2_048;

pub(super) struct Indexer {
    shared: Arc<Shared>,
    node: Node,
    wakeups: Receiver<()>,
    rows: Option<Arc<Rows>>,
    counts: Counts,
    size: TreeSize,
    /// The size of the last watermark. The block that is not yet in the database starts here.
    stored_size: TreeSize,
}

impl Indexer {
    pub(super) fn new(shared: Arc<Shared>, node: Node, wakeups: Receiver<()>) -> Self {
        Self {
            shared,
            node,
            wakeups,
            rows: None,
            counts: Counts::default(),
            size: TreeSize(0),
            stored_size: TreeSize(0),
        }
    }

    /// Opens the database, then indexes leaves until stopped. Counting continues even if the database fails.
    pub(super) fn run(mut self) {
        let Some(view) = self.first_view() else { return };
        self.open(&view);
        // An old view keeps its objects in memory, and its tables on disk.
        drop(view);
        while !self.shared.is_stopping() {
            let wait = match self.step() {
                Ok(true) => Duration::ZERO,
                Ok(false) => POLL_INTERVAL,
                Err(refused) => {
                    let reason = refused.reason();
                    tracing::error!(leaf = self.size.0, %reason, "the secondary index cannot read a leaf");
                    RETRY_INTERVAL
                }
            };
            if !wait.is_zero() && self.wakeups.recv_timeout(wait) == Err(RecvTimeoutError::Disconnected) {
                break;
            }
        }
    }

    /// Waits for the node's first view. Returns `None` if the indexer is stopped first.
    fn first_view(&self) -> Option<Arc<LedgerView>> {
        while !self.shared.is_stopping() {
            if let Ok(view) = self.node.view() {
                return Some(view);
            }
            // Try again after either a wake-up or the timeout.
            self.wakeups.recv_timeout(POLL_INTERVAL).ok();
        }
        None
    }

    fn open(&mut self, view: &LedgerView) {
        let shared = Arc::clone(&self.shared);
        let Some(dir) = &shared.dir else {
            shared.set_state(State::Absent("it is not configured on this node".to_owned()));
            return;
        };
        let opened = shared.with_watchdog(|| open::open(dir, shared.suite, &shared.ledger_id, view));
        match opened {
            Ok((rows, Watermark { size, counts, .. })) => {
                let rows = Arc::new(rows);
                shared.terms.open(&view.files, &rows, view.size.0);
                (self.size, self.counts, self.stored_size) = (size, counts, size);
                self.rows = Some(Arc::clone(&rows));
                // Set the state first: a reader that waits for a size may read as soon as it is published.
                shared.set_state(State::Open(rows));
                self.publish();
            }
            Err(why) => shared.set_state(State::Absent(why)),
        }
    }

    /// Does one unit of work, and returns whether more may be left. New leaves precede rebuilding old blocks.
    fn step(&mut self) -> ApiResult<bool> {
        let Ok(view) = self.node.view() else { return Ok(false) };
        let is_behind = self.index_new_leaves(&view)?;
        if self.rows.is_none() {
            return Ok(is_behind);
        }
        let (shared, size) = (Arc::clone(&self.shared), self.size.min(view.size));
        let store = &mut |write: &dyn Fn(&Rows) -> _| self.with_rows("insert terms", write);
        // If the term index went further, it would read the leaves that the next step finds in memory.
        let has_more = shared.terms.advance(&view.files, size.0, store)? || is_behind;
        Ok(has_more || shared.terms.rebuild(&view.files, store)?)
    }

    /// Indexes up to `PROGRESS_LEAVES` new leaves, and returns whether more are left.
    fn index_new_leaves(&mut self, view: &LedgerView) -> ApiResult<bool> {
        if view.size <= self.size {
            return Ok(false);
        }
        let block_end = self.stored_size.0.saturating_add(self.shared.block_leaves);
        let until = view.size.0.min(self.size.0.saturating_add(PROGRESS_LEAVES)).min(block_end);
        let leaves = self.size.next_leaf()..LeafIndex(until);
        match view.recent.take(leaves.clone()) {
            Some(recent) => self.add_recent(leaves.start, &recent),
            None => self.add_from_files(&view.files, leaves)?,
        }
        self.size = TreeSize(until);
        if until == block_end {
            self.end_block(view)?;
        }
        self.publish();
        Ok(self.size < view.size)
    }

    /// Indexes leaves as the apply worker left them, their terms too.
    fn add_recent(&mut self, first: LeafIndex, leaves: &[RecentLeaf]) {
        if self.rows.is_some() {
            self.shared.tail.add(|rows| {
                for (index, leaf) in (first.0..).map(LeafIndex).zip(leaves) {
                    rows.digest(&leaf.record_digest, index);
                    if let Some(request_id) = &leaf.first_of {
                        rows.request(&request_key(leaf.stub.submitter, request_id), index);
                    }
                }
            });
            self.shared.terms.add_recent(first.0, leaves);
        }
        leaves.iter().for_each(|leaf| self.counts.add(&leaf.stub));
    }

    /// Indexes leaves from the evidence files, without their terms. After an error, none was added.
    fn add_from_files(&mut self, files: &View, leaves: Range<LeafIndex>) -> ApiResult<()> {
        let stubs = files.stubs(leaves.clone())?;
        let stubs: Result<Vec<Stub>, _> = stubs.iter().map(Stub::decode).collect();
        let stubs = stubs.map_err(|error| Refused::internal(error.to_string()))?;
        if self.rows.is_some() {
            let locations = files.leaf_addresses(leaves.clone())?;
            let starts = submission_starts(files, leaves.clone(), &locations, &stubs)?;
            self.shared.tail.add(|rows| {
                for (leaf, place) in (leaves.start.0..).zip(&locations) {
                    rows.digest(&place.record_digest, LeafIndex(leaf));
                }
                for (name, first) in &starts {
                    rows.request(name, *first);
                }
            });
        }
        stubs.iter().for_each(|stub| self.counts.add(stub));
        Ok(())
    }

    /// Moves the tail into the database, then writes a watermark for it.
    fn end_block(&mut self, view: &LedgerView) -> ApiResult<()> {
        let tree = TreeAt { suite: self.shared.suite, tree: Tree::Ledger, size: self.size };
        let root = tree.root(&view.files).map_err(prove_error)?;
        let watermark = Watermark { size: self.size, root: Some(root), counts: self.counts.clone() };
        let (first, block) = (self.stored_size.next_leaf(), self.shared.tail.close());
        self.with_rows("insert rows", |rows| rows.insert(first, &block));
        self.with_rows("write a watermark", |rows| rows.checkpoint(&watermark));
        self.shared.tail.drop_closed();
        self.stored_size = self.size;
        Ok(())
    }

    fn publish(&self) {
        *lock(&self.shared.counts) = (self.size, self.counts.clone());
        self.shared.size.send_replace(self.size);
    }

    /// Runs an operation on the database, if there still is one. A failure disables it until the next start.
    fn with_rows(
        &mut self,
        action: &'static str,
        operation: impl FnOnce(&Rows) -> Result<(), super::rows::RowsError>,
    ) {
        let Some(rows) = self.rows.clone() else { return };
        // sled is known to panic on its own files. The database is not used after that.
        let done = self.shared.with_watchdog(|| catch_unwind(AssertUnwindSafe(|| operation(&rows))));
        let why = match done {
            Ok(Ok(())) => return,
            Ok(Err(error)) => error.to_string(),
            Err(_) => "it panicked".to_owned(),
        };
        self.shared.disable(&format!("{action}: {why}"));
        self.shared.set_state(State::Absent(why));
        self.rows = None;
    }
}

/// The submissions whose first leaf is among `leaves`, with that leaf.
fn submission_starts(
    files: &View,
    leaves: Range<LeafIndex>,
    locations: &[LeafAddress],
    stubs: &[Stub],
) -> ApiResult<Vec<([u8; REQUEST_KEY_BYTES], LeafIndex)>> {
    let mut starts = Vec::new();
    // Leaves of one admission are neighbours.
    let mut last: Option<(AdmissionLocation, Vec<(u32, RequestId)>)> = None;
    for ((leaf, place), stub) in (leaves.start.0..).zip(locations).zip(stubs) {
        let Some(AdmissionSlot { location: place, position }) = place.slot else { continue };
        let firsts = match last.take() {
            Some((known, firsts)) if known == place => firsts,
            _ => first_positions(&files.kept_admission(place)?),
        };
        if let Ok(found) = firsts.binary_search_by_key(&position, |(first, _)| *first) {
            starts.push((request_key(stub.submitter, &firsts[found].1), LeafIndex(leaf)));
        }
        last = Some((place, firsts));
    }
    Ok(starts)
}

/// For each submission of an admission, ascending: the position of its first record to become a leaf, if any.
fn first_positions(kept: &KeptAdmission) -> Vec<(u32, RequestId)> {
    let KeptAdmission::Admission { admission, absent, .. } = kept else { return Vec::new() };
    let is_leaf = |position: &u32| absent.binary_search_by_key(position, |(at, _)| *at).is_err();
    let mut start = 0;
    let first = |submission: &Submission| {
        let positions = start..start + submission.count;
        start = positions.end;
        positions.into_iter().find(is_leaf).map(|position| (position, submission.request_id))
    };
    admission.submissions.iter().filter_map(first).collect()
}
