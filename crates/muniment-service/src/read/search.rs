//! Evaluates a question on this node's copy. Each candidate from the index is checked against its record.

use std::ops::Range;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use muniment_core::answer::PAGE_RECORDS_MAX;
use muniment_core::{LeafIndex, UnixMillis, v1};
use muniment_proto::bounds::SCAN_LEAVES_MAX;
use muniment_raft::{Evaluator, LedgerView, Matches};
use tokio::sync::OwnedSemaphorePermit;

use super::leaf_reader::LeafReader;
use super::list_records::ScanLimits;
use super::secondary_index::{SecondaryIndex, TermFilter};
use crate::refused::ApiResult;

/// Reading one block's index counts as examining this many leaves.
const BLOCK_WORK: u64 = 32;

/// The matches from the start of a range, until the page is full or has taken enough work. It blocks.
pub(crate) fn search(
    index: &SecondaryIndex,
    view: &LedgerView,
    question: &v1::Question,
    range: Range<LeafIndex>,
    limits: ScanLimits,
) -> ApiResult<Matches> {
    let reader = LeafReader::of_node(view, index);
    let v1::Period { from_ms, to_ms } = question.accepted.unwrap_or_default();
    let start = reader.first_accepted(range.clone(), UnixMillis(from_ms))?;
    let end =
        if to_ms == 0 { range.end } else { reader.first_accepted(start..range.end, UnixMillis(to_ms))? };
    let (filter, mut leaves) = (TermFilter::of(question), Vec::new());
    let (mut next, mut work, mut bytes) = (start.0, 0, 0);
    while next < end.0 {
        if work >= SCAN_LEAVES_MAX {
            return Ok(Matches { leaves, until: LeafIndex(next) });
        }
        let candidates = index.candidates(&view.files, &filter, next..end.0);
        for leaf in candidates.leaves.into_iter().map(LeafIndex) {
            if work >= SCAN_LEAVES_MAX || leaves.len() >= limits.records || bytes >= limits.bytes {
                return Ok(Matches { leaves, until: leaf });
            }
            work += 1;
            let stub = reader.stub(leaf)?;
            if question.admits(&stub) {
                let (_, content, record) = reader.decoded(leaf, &stub)?;
                if question.matches(&stub, record.as_ref()) {
                    leaves.push(leaf);
                    bytes += content.len();
                }
            }
        }
        (next, work) = (candidates.until, work + BLOCK_WORK);
    }
    Ok(Matches { leaves, until: range.end })
}

impl Evaluator for SecondaryIndex {
    fn evaluate(
        &self,
        question: v1::Question,
        view: Arc<LedgerView>,
        range: Range<LeafIndex>,
        permit: OwnedSemaphorePermit,
    ) -> BoxFuture<'static, Option<Matches>> {
        // The requesting member chose the range. One match beyond a full page shows that it omitted one.
        let (index, limits) = (self.clone(), ScanLimits { records: PAGE_RECORDS_MAX + 1, bytes: usize::MAX });
        let searched = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            search(&index, &view, &question, range, limits)
        });
        searched.map(|searched| searched.ok()?.ok()).boxed()
    }
}
