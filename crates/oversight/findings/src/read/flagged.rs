//! Finds the flagged records among some leaves, at a cost that does not grow with all flagged records.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::LeafIndex;
use muniment_core::v1::Question;

use super::corrections::get_present;
use super::{Source, Visit, scan_until};

/// About so many records of an answer cost as much as the call for a single one.
const RECORDS_PER_CALL: usize = 4;

/// Ends a scan that has become dearer than single calls. It has covered the leaves up to this one.
#[derive(Debug, thiserror::Error)]
#[error("scanned up to leaf {0}")]
struct TooMany(LeafIndex);

/// Visits those of `leaves` that match a question without index terms, in their order. It reads all matches if they
/// are few, and otherwise the leaves.
pub(super) async fn flagged_among(
    source: &dyn Source,
    question: Question,
    mut leaves: BTreeSet<LeafIndex>,
    end: Option<LeafIndex>,
    visit: Visit<'_>,
) -> anyhow::Result<()> {
    leaves.retain(|leaf| end.is_none_or(|end| *leaf < end));
    if leaves.is_empty() {
        return Ok(());
    }

    let mut allowance = leaves.len() * RECORDS_PER_CALL;
    let mut visit_wanted = |found: &LedgerRecord| {
        if leaves.contains(&found.leaf) {
            visit(found)?;
        }
        allowance = allowance.checked_sub(1).ok_or(TooMany(found.leaf))?;
        Ok(())
    };
    let Err(error) = scan_until(source, question.clone(), end, &mut visit_wanted).await else {
        return Ok(());
    };

    let TooMany(last_scanned) = error.downcast()?;
    leaves.retain(|leaf| *leaf > last_scanned);

    let mut visit_match =
        |found: &LedgerRecord| if question.admits(&found.stub) { visit(found) } else { Ok(()) };
    get_present(source, leaves, &mut visit_match).await
}
