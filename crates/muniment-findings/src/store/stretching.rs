//! For `cargo xtask bench store`: turns the results of one real day into those of many larger days.
//!
//! Real files of a province's year would be too large. Here each day has its own counts and roots, and each tree has
//! its true height and width. But only the first and the last items of a group exist, since pages list no others. The
//! nodes between them share their content, so the results are right only for periods of whole UTC days.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use anyhow::Context as _;
use muniment_core::UnixMillis;

use super::counts::Part;
use super::day_file::{DayIndex, DayWriter};
use super::tree::{Bounds, CHILDREN_MAX, Likeness, Roots};
use super::{Blob, Counts, HOUR_MS, Head, Item, Node, Store, StoreDir, Summary};
use crate::DAY_MS;
use crate::exchanges::Exchange;
use crate::local_days::{ByQuarter, quarter_of};
use crate::packed::Packed as _;
use crate::reports::Entry;
use crate::sum::{Sign, Sum as _};

/// So many items exist at each end of a group, which is what a page lists.
const END_ITEMS: u64 = 200;

impl Store {
    /// For benchmarks: writes a store with invented results to `target`. Each of `days` gets `factor` times the
    /// results that the last of them has here.
    ///
    /// # Errors
    /// If that day has no results, or a file fails.
    #[doc(hidden)]
    pub fn stretch(&self, own: &Path, target: &Path, days: Range<u64>, factor: u64) -> anyhow::Result<()> {
        let model_day = days.end - 1;
        self.head.days.get(&model_day).context("the last day has no results")?;
        let model = self.files.index(model_day)?;

        let counts = self.multiplied(model.whole, factor)?.to_packed();
        let uses = self.uses(model_day)?.to_packed();
        let mut findings = self.series::<Entry>(model.findings, &days, factor)?;
        let mut exchanges = self.series::<Exchange>(model.exchanges, &days, factor)?;

        let target = StoreDir::new(target);
        let _lock = target.claim()?;
        target.clear()?;
        target.day_files()?;

        let mut head = Head::read(&StoreDir::new(own), &self.head.identity)?;
        head.all_cases = self.all_cases(head.now)?.write(&target)?;
        head.days.clear();
        for day in days {
            let mut counts = Counts::from_packed(&counts).context("copy the counts")?;
            move_to(day, &mut counts.figures.times);
            move_to(day, &mut counts.totals.times);
            move_to(day, &mut counts.totals.traffic.times);

            let mut writer = DayWriter::new(&target, day)?;
            let whole = writer.part(&counts)?;
            let hours = day * DAY_MS / HOUR_MS..(day + 1) * DAY_MS / HOUR_MS;
            let index = DayIndex {
                whole,
                hours: hours.map(|hour| (hour, whole)).collect(),
                findings: write_roots(&mut findings, day, &mut writer)?,
                exchanges: write_roots(&mut exchanges, day, &mut writer)?,
                uses: writer.append(&uses)?,
            };
            head.days.insert(day, writer.finish(&target, &index)?);
        }
        Ok(head.write(&target)?)
    }

    fn multiplied(&self, part: Part, factor: u64) -> anyhow::Result<Counts> {
        let mut sum = Counts::default();
        for _ in 0..factor {
            let counts = Counts {
                records: part.records,
                figures: self.files.unpack(part.figures)?,
                totals: self.files.unpack(part.totals)?,
                tally: self.files.unpack(part.tally)?,
            };
            sum.merge(counts, Sign::Plus);
        }
        Ok(sum)
    }

    fn series<T: Item>(&self, roots: Blob, days: &Range<u64>, factor: u64) -> anyhow::Result<Vec<Series<T>>> {
        let mut all = Vec::new();
        let mut first_leaf = 0;

        for (likeness, root) in self.files.unpack::<Roots>(roots)? {
            let series = Series {
                likeness,
                item: self.item(&root)?,
                days: days.clone(),
                daily: root.summary.count as u64 * factor,
                first_leaf,
                shared: BTreeMap::new(),
            };
            first_leaf += series.len();
            all.push(series);
        }
        Ok(all)
    }
}

fn move_to<T>(day: u64, times: &mut ByQuarter<T>) {
    let daily = quarter_of(UnixMillis(DAY_MS));
    let moved = |(quarter, counts)| (day * daily + quarter % daily, counts);
    *times = std::mem::take(times).into_iter().map(moved).collect();
}

fn write_roots<T: Movable>(all: &mut [Series<T>], day: u64, writer: &mut DayWriter) -> anyhow::Result<Blob> {
    let mut roots = Roots::new();
    for series in all {
        let first = (day - series.days.start) * series.daily;
        roots.push((series.likeness, series.node(first..first + series.daily, writer)?));
    }
    writer.append(&roots.to_packed())
}

trait Movable: Item {
    fn place(&mut self, time_ms: u64, leaf: u64);
}

impl Movable for Entry {
    fn place(&mut self, time_ms: u64, leaf: u64) {
        self.finding.leaf = leaf;
        self.finding.occurred_ms = time_ms;
        self.finding.noticed_ms = time_ms;
        self.finding.accepted_ms = time_ms;
    }
}

impl Movable for Exchange {
    fn place(&mut self, time_ms: u64, leaf: u64) {
        for report in &mut self.reports {
            report.leaf = leaf;
            report.from_ms = time_ms;
            report.last_ms = time_ms;
        }
    }
}

/// Copies of one item, which are spread evenly over the days and numbered from 0.
struct Series<T> {
    likeness: Likeness,
    item: T,
    days: Range<u64>,
    daily: u64,
    first_leaf: u64,
    /// The content of a node with so many items.
    shared: BTreeMap<usize, Blob>,
}

impl<T> Series<T> {
    const fn len(&self) -> u64 {
        (self.days.end - self.days.start) * self.daily
    }
}

impl<T: Movable> Series<T> {
    fn copy(&mut self, number: u64) -> &T {
        self.item.place(self.days.start * DAY_MS + number * DAY_MS / self.daily, self.first_leaf + number);
        &self.item
    }

    fn node(&mut self, numbers: Range<u64>, writer: &mut DayWriter) -> anyhow::Result<Node> {
        let first = self.copy(numbers.start).summary();
        let last = self.copy(numbers.end - 1).summary();
        let summary = Summary {
            count: (numbers.end - numbers.start).try_into()?,
            claimed: Bounds { last: last.claimed.last, ..first.claimed },
            listed: Bounds { last: last.listed.last, ..first.listed },
            ..first
        };

        let is_between_ends = END_ITEMS <= numbers.start && numbers.end + END_ITEMS <= self.len();
        let content = match self.shared.get(&summary.count) {
            Some(shared) if is_between_ends => *shared,
            _ if summary.count == 1 => writer.append(&self.copy(numbers.start).encode_to_vec())?,
            _ => self.write_children(numbers, writer)?,
        };

        self.shared.insert(summary.count, content);
        Ok(Node { summary, content })
    }

    fn write_children(&mut self, numbers: Range<u64>, writer: &mut DayWriter) -> anyhow::Result<Blob> {
        let levels_below = (numbers.end - numbers.start - 1).ilog(CHILDREN_MAX as u64);
        let width = CHILDREN_MAX.pow(levels_below);

        let mut children = Vec::new();
        for start in numbers.clone().step_by(width) {
            children.push(self.node(start..numbers.end.min(start + width as u64), writer)?);
        }
        writer.append(&children.to_packed())
    }
}
