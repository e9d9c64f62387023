//! Questions and reads that most callers need.

use std::collections::BTreeSet;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::LedgerRecord;
use muniment_core::limits::{CLAIMED_TIME_MS, FUTURE_MS};
use muniment_core::v1::{Period, Question};
use muniment_core::{Kind, LeafIndex, UnixMillis};

use crate::{Basis, DAY_MS, Result, Source, Visit};

/// How many single records are fetched at once.
pub const CONCURRENCY: usize = 32;

/// Whether the caller had the right to ask. Other errors are passed on.
pub fn is_permitted(scanned: Result<Basis>) -> Result<bool> {
    scanned.map(|_| true).or_else(|error| if error.is_not_permitted() { Ok(false) } else { Err(error) })
}

/// Visits the matches before the leaf `end`.
pub async fn scan_until(
    source: &dyn Source,
    question: Question,
    end: Option<LeafIndex>,
    visit: Visit<'_>,
) -> Result<Basis> {
    source
        .scan(question, &mut |found: &LedgerRecord| {
            if end.is_none_or(|end| found.leaf < end) { visit(found) } else { Ok(()) }
        })
        .await
}

/// The period without an end that begins with a time's UTC day.
pub const fn from_day_of(time: UnixMillis) -> Option<Period> {
    Some(Period { from_ms: time.0 / DAY_MS * DAY_MS, to_ms: 0 })
}

/// The question for all records of some kinds.
pub fn of_kinds(kinds: &[Kind]) -> Question {
    Question { kinds: kinds.iter().map(|kind| kind.number().into()).collect(), ..Question::default() }
}

/// The whole UTC days that cover a time range. `None` means all time.
pub fn days(from_ms: u64, until_ms: u64) -> Option<Period> {
    let to_ms = until_ms.checked_next_multiple_of(DAY_MS).unwrap_or(0);
    Some(Period { from_ms: from_ms - from_ms % DAY_MS, to_ms }).filter(|days| *days != Period::default())
}

/// A lower bound on acceptance time, for reads that cannot select by claimed time. An event is accepted after
/// it began, unless a clock is wrong.
pub fn earliest_acceptance(question: &Question) -> u64 {
    let earliest = |period: Period| period.from_ms.saturating_sub(CLAIMED_TIME_MS + FUTURE_MS);
    question.occurred.map(earliest).max(question.accepted.map(|period| period.from_ms)).unwrap_or(0)
}

/// Visits single records in the order of their leaves.
pub async fn get_each(source: &dyn Source, leaves: BTreeSet<LeafIndex>, visit: Visit<'_>) -> Result<()> {
    let mut records = stream::iter(leaves).map(|leaf| source.get(leaf)).buffered(CONCURRENCY).boxed();
    while let Some(found) = records.try_next().await? {
        visit(&found)?;
    }
    Ok(())
}

/// Visits single records. It skips those that a recovered archive lacks.
pub async fn get_present(source: &dyn Source, leaves: BTreeSet<LeafIndex>, visit: Visit<'_>) -> Result<()> {
    let mut records = stream::iter(leaves).map(|leaf| source.get(leaf)).buffered(CONCURRENCY).boxed();
    while let Some(found) = records.next().await {
        match found {
            Err(error) if error.is_not_found() => {}
            found => visit(&found?)?,
        }
    }
    Ok(())
}
