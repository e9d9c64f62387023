//! Finds a leaf by its record's digest or by its submission.

use muniment_core::admission::KeptAdmission;
use muniment_core::{LeafIndex, RequestId};
use muniment_raft::LedgerView;
use muniment_storage::ledger::{AdmissionOfLeaf, View};

use super::contents::Contents;
use super::rows::{RowKey, digest_key, request_key};
use super::summary::Family;
use super::tail::Tail;
use super::{IndexKey, unavailable};
use crate::refused::{ApiResult, Refused};

/// Finds a leaf in the database or the tail, and checks it against the evidence files. It blocks.
pub(super) fn find(contents: &Contents, key: IndexKey, view: &LedgerView) -> ApiResult<Option<LeafIndex>> {
    let is_in_view = |leaf: &LeafIndex| leaf.0 < view.size.0;

    match key {
        IndexKey::Digest(digest) => {
            let leaves = leaves_of(contents, &view.files, &digest_key(&digest), Tail::digests)?;
            for leaf in leaves.into_iter().take_while(is_in_view) {
                if view.files.leaf_address(leaf)?.record_digest == digest {
                    return Ok(Some(leaf));
                }
            }
            Ok(None)
        }
        IndexKey::Submission { submitter, request_id, position } => {
            let leaves =
                leaves_of(contents, &view.files, &request_key(submitter, &request_id), Tail::requests)?;
            let Some(first) = leaves.into_iter().find(is_in_view) else { return Ok(None) };
            let Some(found) = view.files.admission(first)? else { return Ok(None) };
            leaf_of(&found, first, request_id, position)
        }
    }
}

/// The leaves that may have a name, ascending.
fn leaves_of<N: RowKey>(
    contents: &Contents,
    files: &View,
    name: &N,
    in_tail: impl FnOnce(&Tail, &N) -> Vec<LeafIndex>,
) -> ApiResult<Vec<LeafIndex>> {
    // Read the tail first: rows leave it only after they count as stored, so none is missed.
    let mut leaves = in_tail(&contents.tail, name);
    let spans = &contents.spans;
    let mut waiting = spans.layout.cover(contents.stored_size());

    while let Some(span) = waiting.pop() {
        if N::FAMILY == Family::Digests && contents.sieves.rule_out(span, name.short()) {
            continue;
        }

        if span.is_block() {
            let found = spans.rows(span).leaves_of(name);
            leaves.extend(found.map_err(|error| unavailable(&format!("cannot be read: {error}")))?);
        } else {
            let with_name = spans.children_with(files, span, N::FAMILY, name.short());
            waiting
                .extend(span.children().filter_map(|(number, child)| with_name.has(number).then_some(child)));
        }
    }

    leaves.sort_unstable();
    Ok(leaves)
}

/// The leaf of the record at `position` in the submission whose first leaf is `first`.
fn leaf_of(
    found: &AdmissionOfLeaf,
    first: LeafIndex,
    request_id: RequestId,
    position: u32,
) -> ApiResult<Option<LeafIndex>> {
    let KeptAdmission::Admission { admission, absent, .. } = &found.kept else {
        return Err(Refused::internal("a statement of the ledger has no submission"));
    };
    let mut start = 0;
    for submission in &admission.submissions {
        let end = start + submission.count;
        if (start..end).contains(&found.position) {
            if submission.request_id != request_id {
                return Err(unavailable("names a leaf of another submission"));
            }

            let wanted = start.saturating_add(position);
            let is_absent = |position: u32| absent.binary_search_by_key(&position, |(at, _)| *at).is_ok();
            if wanted >= end || wanted < found.position || is_absent(wanted) {
                return Ok(None);
            }
            let between = (found.position..wanted).filter(|position| !is_absent(*position)).count();
            return Ok(Some(LeafIndex(first.0 + between as u64)));
        }
        start = end;
    }
    Err(Refused::internal("a leaf lies beyond its admission's submissions"))
}
