//! Reads the results that a [`Follower`](crate::Follower) has published (`docs/internals/follower.md`).
//!
//! A store is a cache. Whenever it cannot answer, the caller is told why, and the ledger is read directly.

mod cases;
mod counts;
mod day_file;
mod day_rows;
mod directory;
mod followed;
mod head;
mod opening;
mod tree;

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::ensure;
use muniment_core::{LeafIndex, UnixMillis};
use serde::Serialize;

pub(crate) use self::cases::StoredCases;
pub(crate) use self::counts::{Counts, HOUR_MS, Parts};
pub(crate) use self::day_file::{Blob, DayResults};
use self::day_file::{DayFiles, DayIndex};
pub use self::day_rows::{DayList, DayRow};
pub(crate) use self::directory::StoreDir;
pub use self::followed::Followed;
pub(crate) use self::followed::Present;
pub(crate) use self::head::Head;
pub use self::opening::{Need, Notify, WithStore};
use self::tree::Roots;
pub(crate) use self::tree::{Group, Item, Node, Position, Summary};
use crate::DAY_MS;
use crate::cases::AwaitingCase;
use crate::exchanges::{Days, Exchange};
use crate::figures::Audience;
use crate::names::Bureaus;
use crate::read::{Basis, Source};
use crate::reports::{Entry, Uses};
use crate::words::{delay, records};

/// A follower's results at one tree size, checked against the ledger.
pub struct Store {
    head: Head,
    files: DayFiles,
    pub(crate) bureaus: Bureaus,
    pub(crate) audience: Audience,
    lag: Lag,
    notify: Notify,
}

/// How far a stored result is behind the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Lag {
    /// The tree size that the result covers.
    pub tree_size: u64,
    /// How many records the ledger has beyond it.
    pub records_behind: u64,
    /// How many of those are the caller's own replies, cases and corrections.
    pub own_records_behind: u64,
    /// The time since the follower looked at the ledger and the clock.
    pub age_ms: u64,
    /// Whether the ledger would give the same result: it has no later record, and no deadline has passed.
    pub current: bool,
}

impl Lag {
    fn in_words(&self) -> String {
        let stored = format!("complete up to tree size {}, from the store", self.tree_size);
        if self.current {
            return stored;
        }

        let count = records(self.records_behind.try_into().unwrap_or(usize::MAX), 0);
        let age =
            if self.age_ms < 120_000 { format!("{} s", self.age_ms / 1_000) } else { delay(self.age_ms) };
        if self.records_behind == 0 {
            return format!("{stored}, which is BEHIND by {age}, in which a deadline has passed");
        }

        let behind = format!("{stored}, which is BEHIND by {count} and {age}");

        match self.own_records_behind {
            0 => behind,
            own => format!(
                "{behind}; {own} of your replies, cases or corrections are recorded but not yet shown"
            ),
        }
    }
}

/// A result from the source's store. `None` if it has none, or that cannot give it.
pub(crate) fn from_store<T>(
    source: &dyn Source,
    read: impl FnOnce(&Store) -> anyhow::Result<T>,
) -> Option<T> {
    let store = source.store()?;
    read(store).inspect_err(|reason| (store.notify)(&opening::direct_notice(reason))).ok()
}

/// As [`from_store`], for a result on which a write rests.
pub(crate) fn from_current_store<T>(
    source: &dyn Source,
    read: impl FnOnce(&Store) -> anyhow::Result<T>,
) -> Option<T> {
    from_store(source, |store| {
        ensure!(store.lag.current, "the store is behind");
        read(store)
    })
}

impl Store {
    /// How far it is behind the ledger.
    #[must_use]
    pub const fn lag(&self) -> Lag {
        self.lag
    }

    /// About how many reports a direct read of a period would fetch. It looks for other halves on the days around.
    ///
    /// # Errors
    /// If a file is damaged.
    pub fn reports_around(&self, period: &Range<UnixMillis>) -> anyhow::Result<usize> {
        let Days { first, last } = Days::of_period(period).window(false);
        let around = UnixMillis(first * DAY_MS)..UnixMillis((last + 1).saturating_mul(DAY_MS));

        let [reports, _] = self.parts(&around)?.records().reports();
        Ok(reports)
    }

    pub(crate) fn basis(&self, [records, withheld]: [usize; 2]) -> Basis {
        Basis {
            records,
            withheld,
            complete: true,
            extent: self.lag.in_words(),
            store: Some(self.lag),
            end: Some(LeafIndex(self.lag.tree_size)),
        }
    }

    pub(crate) fn cases(&self) -> &[AwaitingCase] {
        &self.head.cases
    }

    /// Those of some days that have results.
    pub(crate) fn days(&self, days: Days) -> impl DoubleEndedIterator<Item = u64> {
        self.head.days.range(days.first..=days.last).map(|(day, _)| *day)
    }

    pub(crate) fn uses(&self, day: u64) -> anyhow::Result<Uses> {
        self.files.unpack(self.files.index(day)?.uses)
    }

    /// The counts of a period. It may cut through an hour only if that has none.
    pub(crate) fn parts(&self, period: &Range<UnixMillis>) -> anyhow::Result<Parts<'_>> {
        let covers =
            |start_ms: u64, length_ms| period.start.0 <= start_ms && start_ms + length_ms <= period.end.0;
        let mut parts = Vec::new();

        for day in self.days(Days::of_period(period)) {
            let index = self.files.index(day)?;
            if covers(day * DAY_MS, DAY_MS) {
                parts.push(index.whole);
                continue;
            }

            for (hour, part) in index.hours {
                let start_ms = hour * HOUR_MS;
                if period.start.0 < start_ms + HOUR_MS && start_ms < period.end.0 {
                    ensure!(covers(start_ms, HOUR_MS), "the store counts only whole hours of UTC");
                    parts.push(part);
                }
            }
        }
        Ok(Parts { files: &self.files, parts })
    }

    /// The findings whose claimed time begins in a period.
    pub(crate) fn findings(&self, period: &Range<UnixMillis>) -> anyhow::Result<Vec<Group<Entry>>> {
        self.groups(period, |index| index.findings)
    }

    /// The exchanges of a period, except those that are matched and were not corrected.
    pub(crate) fn exchanges(&self, period: &Range<UnixMillis>) -> anyhow::Result<Vec<Group<Exchange>>> {
        self.groups(period, |index| index.exchanges)
    }

    fn groups<T: Item>(
        &self,
        period: &Range<UnixMillis>,
        list: fn(DayIndex) -> Blob,
    ) -> anyhow::Result<Vec<Group<T>>> {
        let mut by_likeness = BTreeMap::<_, Vec<Node>>::new();
        for day in self.days(Days::of_period(period)) {
            for (likeness, root) in self.files.unpack::<Roots>(list(self.files.index(day)?))? {
                by_likeness.entry(likeness).or_default().push(root);
            }
        }

        let mut groups = Vec::new();
        for roots in by_likeness.into_values() {
            let [nodes, _] = self.split(roots, |all| all.claimed, period)?;
            if let Some(smallest) = nodes.iter().min_by_key(|node| node.summary.count) {
                groups.push(Group { sample: self.item(smallest)?, nodes });
            }
        }
        Ok(groups)
    }
}
