//! Adds the ledger's leaves to the index, in order.

use std::ops::Range;

use muniment_core::admission::{KeptAdmission, Submission};
use muniment_core::tree::TreeAt;
use muniment_core::{LeafIndex, RequestId, Stub, Tree, TreeSize};
use muniment_raft::{LedgerView, RecentLeaf};
use muniment_storage::ledger::{AdmissionLocation, AdmissionSlot, LeafAddress, View};

use super::contents::Contents;
use super::counts::Counts;
use super::rows::request_key;
use super::tail::REQUEST_KEY_BYTES;
use super::unavailable;
use super::watermark::Watermark;
use crate::read::proofs::prove_error;
use crate::refused::{ApiResult, Refused};

/// The most leaves that are indexed before progress is published to waiting readers.
pub(super) const PROGRESS_LEAVES: u64 = 2_048;

pub(super) struct NewLeaves<'a> {
    pub(super) contents: &'a Contents,
    /// Over the leaves that `contents` covers.
    pub(super) counts: Counts,
}

impl NewLeaves<'_> {
    /// Adds up to `PROGRESS_LEAVES` leaves to the rows in memory.
    pub(super) fn add(&mut self, view: &LedgerView) -> ApiResult<()> {
        let from = self.contents.size().0;
        let until = view.size.0.min(from + PROGRESS_LEAVES).min(self.contents.tail_block().end);
        if until <= from {
            return Ok(());
        }

        let leaves = LeafIndex(from)..LeafIndex(until);
        // Memory may still have the terms of a deleted report.
        match view.recent.take(leaves.clone()).filter(|_| leaves.start >= self.contents.spans.generation) {
            Some(recent) => self.add_recent(leaves.start, &recent),
            None => self.add_from_files(&view.files, leaves)?,
        }
        self.contents.set_size(TreeSize(until));
        Ok(())
    }

    /// Brings the terms up to the other rows, and stores full blocks. Returns whether leaves are left to index.
    pub(super) fn store(&self, view: &LedgerView) -> ApiResult<bool> {
        let Contents { spans, terms, .. } = self.contents;
        let size = self.contents.size();
        // If the terms went further, they would be read for the leaves that the next step finds in memory.
        let has_more_terms = terms.advance(spans, &view.files, size.min(view.size).0);

        if size.0 == self.contents.tail_block().end {
            let tree = TreeAt { suite: view.state.suite(), tree: Tree::Ledger, size };
            let root = tree.root(&view.files).map_err(prove_error)?;

            let stored = self.contents.store_tail(&Watermark { size, root, counts: self.counts.clone() });
            stored.map_err(|error| unavailable(&format!("cannot be written: {error}")))?;
        }

        // A record that cannot be read must not slow down the other rows.
        Ok(size < view.size || has_more_terms?)
    }

    /// Indexes leaves as the apply worker left them, their terms too.
    fn add_recent(&mut self, first: LeafIndex, leaves: &[RecentLeaf]) {
        self.contents.tail.add(|rows| {
            for (index, leaf) in (first.0..).map(LeafIndex).zip(leaves) {
                rows.digest(&leaf.record_digest, index);
                if let Some(request_id) = &leaf.first_of {
                    rows.request(&request_key(leaf.stub.submitter, request_id), index);
                }
            }
        });

        self.contents.terms.add_recent(&self.contents.spans, first.0, leaves);
        leaves.iter().for_each(|leaf| self.counts.add(&leaf.stub));
    }

    /// Indexes leaves from the evidence files, without their terms. After an error, none was added.
    fn add_from_files(&mut self, files: &View, leaves: Range<LeafIndex>) -> ApiResult<()> {
        let stubs = read_stubs(files, leaves.clone())?;
        let locations = files.leaf_addresses(leaves.clone())?;
        let starts = submission_starts(files, leaves.clone(), &locations, &stubs)?;

        self.contents.tail.add(|rows| {
            for (leaf, place) in (leaves.start.0..).zip(&locations) {
                rows.digest(&place.record_digest, LeafIndex(leaf));
            }
            for (name, first) in &starts {
                rows.request(name, *first);
            }
        });

        stubs.iter().for_each(|stub| self.counts.add(stub));
        Ok(())
    }
}

pub(super) fn read_stubs(files: &View, leaves: Range<LeafIndex>) -> ApiResult<Vec<Stub>> {
    let stubs: Result<Vec<Stub>, _> = files.stubs(leaves)?.iter().map(Stub::decode).collect();
    stubs.map_err(|error| Refused::internal(error.to_string()))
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
