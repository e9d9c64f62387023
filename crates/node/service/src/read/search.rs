//! Evaluates a question on this node's copy. Each candidate from the index is checked against its record.

use std::ops::Range;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use muniment_core::answer::PAGE_RECORDS_MAX;
use muniment_core::retention::reaches_before;
use muniment_core::{LeafIndex, Reason, UnixMillis, v1};
use muniment_raft::{Evaluator, LedgerView, Matches};
use muniment_state_machine::Scope;
use tokio::sync::OwnedSemaphorePermit;

use super::leaf_reader::LeafReader;
use super::list_records::ScanLimits;
use super::retention::kept_from_ms;
use super::secondary_index::{SecondaryIndex, Wanted};
use crate::refused::{ApiResult, Refused};

/// The matches from the start of a range, until the page is full or has taken enough work. It blocks.
pub(crate) fn search(
    index: &SecondaryIndex,
    view: &LedgerView,
    question: &v1::Question,
    scope: Scope,
    range: Range<LeafIndex>,
    limits: ScanLimits,
) -> ApiResult<Matches> {
    search_among(index, view, question, scope, range, limits, |_, _| Ok(true))
}

/// As [`search`], for the matches that `is_shown` accepts. The page's end reveals no other.
pub(crate) fn search_among(
    index: &SecondaryIndex,
    view: &LedgerView,
    question: &v1::Question,
    scope: Scope,
    range: Range<LeafIndex>,
    limits: ScanLimits,
    is_shown: impl Fn(LeafIndex, Option<&v1::Record>) -> ApiResult<bool>,
) -> ApiResult<Matches> {
    let reader = LeafReader::of_node(view, index);
    let v1::Period { from_ms, to_ms } = question.accepted.unwrap_or_default();
    let start = reader.first_accepted(range.clone(), UnixMillis(from_ms))?;
    let end =
        if to_ms == 0 { range.end } else { reader.first_accepted(start..range.end, UnixMillis(to_ms))? };

    let mut candidates = index.candidates(&view.files, Wanted::of(question, scope), start..end);
    // The index is now chosen, so a later deletion cannot take a candidate away. Reading that one then fails.
    refuse_deleted(&reader, question, start..end)?;

    let mut leaves = Vec::new();
    let mut bytes = 0;

    for leaf in candidates.by_ref() {
        let stub = reader.stub(leaf)?;
        if question.admits(&stub) {
            let (_, content, record) = reader.decoded(leaf, &stub)?;
            if question.matches(&stub, record.as_ref()) && is_shown(leaf, record.as_ref())? {
                // A page that ended at a mere candidate would show the caller what the index knows of it.
                if leaves.len() >= limits.records || bytes >= limits.bytes {
                    return Ok(Matches { leaves, until: leaf });
                }

                leaves.push(leaf);
                bytes += content.len();
            }
        }
    }

    let until = if candidates.until() < end { candidates.until() } else { range.end };
    Ok(Matches { leaves, until })
}

/// Fails if a range may have had a match that this node has deleted. The index need not know of it any more.
fn refuse_deleted(
    reader: &LeafReader<'_>,
    question: &v1::Question,
    range: Range<LeafIndex>,
) -> ApiResult<()> {
    if range.is_empty() || range.start >= reader.view.files.kept_from() {
        return Ok(());
    }

    let kept_from = UnixMillis(kept_from_ms(reader)?);
    if !reaches_before(question, kept_from) {
        return Ok(());
    }

    let floor = reader.view.state.expired_before();
    let message = format!(
        "this node has deleted the reports from before {kept_from} ms since 1970, and some may have matched. Ask for \
         other kinds, or for what was accepted from the ledger's floor on, {floor} ms"
    );
    Err(Refused::new(Reason::Pruned, message))
}

impl Evaluator for SecondaryIndex {
    fn evaluate(
        &self,
        question: v1::Question,
        scope: Scope,
        view: Arc<LedgerView>,
        range: Range<LeafIndex>,
        permit: OwnedSemaphorePermit,
    ) -> BoxFuture<'static, Option<Matches>> {
        let index = self.clone();
        // The requesting member chose the range. One match beyond a full page shows that it omitted one.
        let limits = ScanLimits { records: PAGE_RECORDS_MAX + 1, bytes: usize::MAX };
        let searched = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            search(&index, &view, &question, scope, range, limits)
        });
        searched.map(|searched| searched.ok()?.ok()).boxed()
    }
}
