//! A licence's suspension: it begins no earlier than its record, and its end can be changed.

use std::collections::BTreeSet;

use muniment_core::{LeafIndex, UnixMillis};

use crate::judge::Candidate;
use crate::state::entities::Suspension;
use crate::state::period::Period;

/// A licence's suspensions after a record that states this period.
///
/// The record replaces those that stated the same start. It can shorten them at any time, but suspends no
/// further instant before its acceptance, when the licence may have been relied on. So one record can have
/// several periods. If none of them has the stated start, an empty one keeps it for a later replacement.
pub(in crate::rules) fn suspensions(
    known: &[Suspension],
    candidate: &Candidate<'_>,
    stated: &Period,
) -> Vec<Suspension> {
    let with_start = known.iter().filter(|suspension| suspension.period.from == stated.from);
    let replaced: BTreeSet<LeafIndex> = with_start.map(|suspension| suspension.leaf).collect();
    let (replaced, mut all): (Vec<_>, Vec<_>) =
        known.iter().cloned().partition(|suspension| replaced.contains(&suspension.leaf));

    let ahead = Period { from: candidate.accepted_at, ..Period::ALWAYS };
    let periods = replaced.iter().map(|suspension| &suspension.period).chain([&ahead]);
    let mut periods: Vec<Period> = periods.filter_map(|period| period.overlap(stated)).collect();
    periods.sort_unstable_by_key(|period| period.from);
    periods.dedup_by(|next, last| {
        let touches = next.from <= last.until;
        if touches {
            last.until = last.until.max(next.until);
        }
        touches
    });

    let empty = |at: UnixMillis| Period { from: at, until: at };
    let start = periods.first().is_some_and(|first| first.from != stated.from).then(|| empty(stated.from));
    all.extend(start.into_iter().chain(periods).map(|period| Suspension { leaf: candidate.leaf, period }));
    all
}
