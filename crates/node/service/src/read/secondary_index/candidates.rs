//! Walks the term index from the largest spans down to the leaves that may match.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use muniment_core::LeafIndex;
use muniment_proto::bounds::SCAN_LEAVES_MAX;
use muniment_storage::ledger::View;

use super::contents::Contents;
use super::filter::TermFilter;
use super::span::Span;
use super::summary::Family;
use super::wanted::Wanted;

/// A page ends once it has read the index for this long.
const VISITING_MAX: Duration = Duration::from_secs(1);
/// Examining this many leaves costs less than asking the index. Watches mostly ask for so few.
const FEW_LEAVES: u64 = 8;

/// The leaves of a range that may match, ascending. Where the index cannot tell, every leaf is one.
///
/// It ends after the work of one page, so ask [`Candidates::until`] how far it got. Iterating blocks.
pub(crate) struct Candidates<'a> {
    contents: Option<Arc<Contents>>,
    files: &'a View,
    filter: TermFilter,
    /// Candidates that were not returned yet. They come before `waiting`.
    found: VecDeque<Range<u64>>,
    /// The spans to visit, each with its part in the range. The first is last. They come before `rest`.
    waiting: Vec<Visit>,
    rest: Range<u64>,
    first: u64,
    returned: u64,
    visiting: Duration,
}

struct Visit {
    span: Span,
    leaves: Range<u64>,
    filter: TermFilter,
}

impl Visit {
    fn of(span: Span, within: &Range<u64>, filter: TermFilter) -> Self {
        Self { span, leaves: span.first.max(within.start)..span.end.min(within.end), filter }
    }
}

impl<'a> Candidates<'a> {
    pub(super) fn new(
        contents: Option<Arc<Contents>>,
        files: &'a View,
        wanted: Wanted<'a>,
        leaves: Range<u64>,
    ) -> Self {
        let contents = contents.filter(|_| leaves.end.saturating_sub(leaves.start) > FEW_LEAVES);
        let keys = contents.as_ref().map(|contents| contents.spans.keys);
        let filter = keys.map(|keys| wanted.filter(&keys)).unwrap_or_default();

        Self {
            contents: contents.filter(|_| !filter.admits_all()),
            files,
            filter,
            found: VecDeque::new(),
            waiting: Vec::new(),
            first: leaves.start,
            rest: leaves,
            returned: 0,
            visiting: Duration::ZERO,
        }
    }

    fn has_worked_enough(&self) -> bool {
        let has_advanced = self.until().0 > self.first;
        self.returned >= SCAN_LEAVES_MAX || has_advanced && self.visiting >= VISITING_MAX
    }

    /// The first leaf that was neither returned nor excluded.
    pub(crate) fn until(&self) -> LeafIndex {
        let waiting = self.waiting.last().map(|visit| &visit.leaves);
        LeafIndex(self.found.front().or(waiting).unwrap_or(&self.rest).start)
    }

    /// The next candidate with those that follow it directly, at most `count` in all.
    pub(crate) fn next_adjacent(&mut self, count: usize) -> Option<Range<LeafIndex>> {
        while !self.has_worked_enough() {
            if let Some(run) = self.found.front_mut() {
                if run.is_empty() {
                    self.found.pop_front();
                    continue;
                }

                let first = run.start;
                let count = (count as u64).min(run.end - first).min(SCAN_LEAVES_MAX - self.returned);
                run.start += count;
                self.returned += count;
                return Some(LeafIndex(first)..LeafIndex(run.start));
            }

            match (self.contents.clone(), self.waiting.pop()) {
                (Some(contents), Some(visit)) => {
                    let started = Instant::now();
                    self.visit(&contents, visit);
                    self.visiting += started.elapsed();
                }
                _ if self.rest.is_empty() => break,
                (Some(contents), None) => self.enter_rest(&contents),
                (None, _) => self.accept_rest(),
            }
        }
        None
    }

    /// Takes up the next part of the range: the stored blocks, the newest block, or what is not indexed yet.
    fn enter_rest(&mut self, contents: &Contents) {
        let newest = contents.terms.block();

        if self.rest.start < newest.first {
            let leaves = self.take_rest(newest.first);
            let spans = contents.spans.layout.cover(newest.first).into_iter().rev();
            let spans = spans.filter(|span| span.overlaps(&leaves));
            self.waiting.extend(spans.map(|span| Visit::of(span, &leaves, self.filter.clone())));
        } else if self.rest.start < newest.next() {
            let leaves = self.take_rest(newest.next());
            if self.filter.admits(newest.times) {
                let runs =
                    self.filter.runs(leaves.clone(), &contents.runs_decoded, |key| Some(newest.runs_of(key)));
                self.found.extend(runs.unwrap_or_else(|| vec![leaves]));
            }
        } else {
            self.accept_rest();
        }
    }

    fn accept_rest(&mut self) {
        let leaves = self.take_rest(self.rest.end);
        self.found.push_back(leaves);
    }

    fn take_rest(&mut self, until: u64) -> Range<u64> {
        let leaves = self.rest.start..self.rest.end.min(until);
        self.rest.start = leaves.end;
        leaves
    }

    fn visit(&mut self, contents: &Contents, Visit { span, leaves, filter }: Visit) {
        let spans = &contents.spans;
        let head = spans.head(self.files, span);
        if head.is_some_and(|head| !filter.admits(head.times)) {
            return;
        }

        if span.is_block() {
            let runs = filter.runs(leaves.clone(), &contents.runs_decoded, |key| spans.runs_of(&head?, key));
            self.found.extend(runs.unwrap_or_else(|| vec![leaves]));
            return;
        }

        let may_match = |child: Span| {
            let is_in_time = || spans.head(self.files, child).is_none_or(|head| filter.admits(head.times));
            child.overlaps(&leaves) && (!filter.has_period() || is_in_time())
        };
        let children: Vec<_> = span.children().rev().filter(|(_, child)| may_match(*child)).collect();

        match children[..] {
            [] => {}
            // Asking the summary would cost as much as asking that child.
            [(_, only)] => self.waiting.push(Visit::of(only, &leaves, filter)),
            _ => {
                let located = filter.locate(|key| spans.children_with(self.files, span, Family::Terms, key));
                let visit = |(number, child)| Some(Visit::of(child, &leaves, located.for_child(number)?));
                self.waiting.extend(children.into_iter().filter_map(visit));
            }
        }
    }
}

impl Iterator for Candidates<'_> {
    type Item = LeafIndex;

    fn next(&mut self) -> Option<LeafIndex> {
        self.next_adjacent(1).map(|leaves| leaves.start)
    }
}
