//! Reads the results that a [`Follower`](crate::Follower) has published (`docs/internals/storage.md`).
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

use muniment_core::{LeafIndex, UnixMillis};
use muniment_findings::exchanges::{Days, Exchange};
use muniment_findings::read::with_floor;
use muniment_findings::reports::{Entry, Omissions, Uses};
use muniment_findings::{Audience, AwaitingCase};
use muniment_reader::{Basis, Bureaus, DAY_MS, Lag, Result};

pub(crate) use self::cases::StoredCases;
pub(crate) use self::counts::{Counts, HOUR_MS, Parts};
pub(crate) use self::day_file::{Blob, DayResults};
use self::day_file::{DayFiles, DayIndex};
pub use self::day_rows::{DayList, DayRow};
pub(crate) use self::directory::StoreDir;
pub use self::followed::{Followed, Present};
pub(crate) use self::head::Head;
pub(crate) use self::opening::direct_notice;
pub use self::opening::{Need, Notify};
use self::tree::Roots;
pub(crate) use self::tree::{Group, Item, Node};
use crate::unanswered;

/// A follower's results at one tree size, checked against the ledger.
pub struct Store {
    head: Head,
    files: DayFiles,
    pub(crate) bureaus: Bureaus,
    pub(crate) audience: Audience,
    pub(crate) floor: UnixMillis,
    lag: Lag,
    notify: Notify,
}

impl Store {
    /// `None` if it cannot give the result. The user is then told why.
    pub(crate) fn answer<T>(&self, read: impl FnOnce() -> Result<T>) -> Option<T> {
        read().inspect_err(|reason| (self.notify)(&direct_notice(reason))).ok()
    }

    /// As [`Self::answer`], for a result on which a write rests.
    pub(crate) fn answer_if_current<T>(&self, read: impl FnOnce() -> Result<T>) -> Option<T> {
        self.answer(|| if self.lag.current { read() } else { Err(unanswered("the store is behind")) })
    }

    /// How far it is behind the ledger.
    #[must_use]
    pub const fn lag(&self) -> Lag {
        self.lag
    }

    /// About how many reports a direct read of a period would fetch. It looks for other halves on the days around.
    pub fn reports_around(&self, period: &Range<UnixMillis>) -> Result<usize> {
        let Days { first, last } = Days::of_period(period).window(false);
        let around = UnixMillis(first * DAY_MS)..UnixMillis((last + 1).saturating_mul(DAY_MS));

        let [reports, _] = self.parts(&around)?.records().reports();
        Ok(reports)
    }

    pub(crate) fn basis(&self, [records, withheld]: [usize; 2]) -> Basis {
        let basis = Basis {
            records,
            withheld,
            complete: true,
            extent: self.lag.in_words(),
            expired_before_ms: None,
            store: Some(self.lag),
            end: Some(LeafIndex(self.lag.tree_size)),
        };
        with_floor(basis, self.floor)
    }

    pub(crate) fn cases(&self) -> &[AwaitingCase] {
        &self.head.cases
    }

    /// Those of some days that have results.
    pub(crate) fn days(&self, days: Days) -> impl DoubleEndedIterator<Item = u64> {
        self.head.days.range(days.first..=days.last).map(|(day, _)| *day)
    }

    pub(crate) fn uses(&self, day: u64) -> Result<(Uses, Omissions)> {
        let index = self.files.index(day)?;
        Ok((self.files.unpack(index.uses)?, self.files.unpack(index.omissions)?))
    }

    /// The counts of a period. It may cut through an hour only if that has none.
    pub(crate) fn parts(&self, period: &Range<UnixMillis>) -> Result<Parts<'_>> {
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
                    if !covers(start_ms, HOUR_MS) {
                        return Err(unanswered("the store counts only whole hours of UTC"));
                    }
                    parts.push(part);
                }
            }
        }
        Ok(Parts { files: &self.files, parts })
    }

    /// The findings whose claimed time begins in a period.
    pub(crate) fn findings(&self, period: &Range<UnixMillis>) -> Result<Vec<Group<Entry>>> {
        self.groups(period, |index| index.findings)
    }

    /// The exchanges of a period, except those that are matched and were not corrected.
    pub(crate) fn exchanges(&self, period: &Range<UnixMillis>) -> Result<Vec<Group<Exchange>>> {
        self.groups(period, |index| index.exchanges)
    }

    fn groups<T: Item>(
        &self,
        period: &Range<UnixMillis>,
        list: fn(DayIndex) -> Blob,
    ) -> Result<Vec<Group<T>>> {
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
