//! Finds the flagged records among some leaves, at a cost that does not grow with all flagged records.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use muniment_client::LedgerRecord;
use muniment_core::LeafIndex;
use muniment_core::v1::Question;

use crate::reads::get_present;
use crate::{Result, Source, Visit};

/// About so many records of an answer cost as much as the call for a single one.
const RECORDS_PER_CALL: usize = 4;

/// Visits those of `leaves` that match a question without index terms, in their order. It reads all matches if they
/// are few, and otherwise the leaves.
pub async fn flagged_among(
    source: &dyn Source,
    question: Question,
    mut leaves: BTreeSet<LeafIndex>,
    end: Option<LeafIndex>,
    visit: Visit<'_>,
) -> Result<()> {
    leaves.retain(|leaf| end.is_none_or(|end| *leaf < end));
    if leaves.is_empty() {
        return Ok(());
    }

    let mut allowance = leaves.len() * RECORDS_PER_CALL;
    let mut stopped_at = None;
    let mut visit_wanted = |found: &LedgerRecord| {
        if leaves.contains(&found.leaf) {
            visit(found)?;
        }

        // The scan ends once it has become dearer than single calls.
        let Some(left) = allowance.checked_sub(1) else {
            stopped_at = Some(found.leaf);
            return Ok(ControlFlow::Break(()));
        };
        allowance = left;
        Ok(ControlFlow::Continue(()))
    };
    source.scan_while(question.clone(), &mut visit_wanted).await?;

    let Some(last_scanned) = stopped_at else { return Ok(()) };
    leaves.retain(|leaf| *leaf > last_scanned);

    let mut visit_match =
        |found: &LedgerRecord| if question.admits(&found.stub) { visit(found) } else { Ok(()) };
    get_present(source, leaves, &mut visit_match).await
}
