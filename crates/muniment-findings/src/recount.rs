//! Recounts the rows of one authorisation against its quota.
//!
//! The ledger's counters cannot show an excess: they follow only some corrections, and before rules
//! version 4 none; they may count an exchange twice; and several bureaus may add to one. Here each
//! submitter's side has a total of its own, and a correction changes that total when it is recorded.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::LeafIndex;

use crate::statement::Speaker;

/// A submitter, and its side.
pub(crate) type Account = (u32, Speaker);

/// A number of rows when a report was recorded, and after all corrections.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Rows {
    pub(crate) then: u64,
    pub(crate) today: u64,
}

impl Rows {
    pub(crate) fn zip(self, other: Self, combine: impl Fn(u64, u64) -> u64) -> Self {
        Self { then: combine(self.then, other.then), today: combine(self.today, other.today) }
    }
}

/// One version of a report.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Counted {
    pub(crate) account: Account,
    /// A hash of the exchange ID. Of an exchange's reports, the one with the most rows counts.
    pub(crate) exchange: u64,
    /// 0 if this version does not count.
    pub(crate) rows: u64,
    pub(crate) report: LeafIndex,
    /// The report itself, or the correction that made this version.
    pub(crate) since: LeafIndex,
    /// The quota when the report was recorded.
    pub(crate) first_quota_rows: Option<u64>,
    /// The quota when this version was recorded, which allows for the uses under a quota that was raised
    /// since.
    pub(crate) quota_rows: Option<u64>,
    /// How many of the account's rows fit into parallel grants.
    pub(crate) room: Rows,
}

/// How a report exceeded the quota.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Excess {
    /// The report, or the first correction with which it did.
    pub(crate) since: LeafIndex,
    /// By how much it does after all corrections.
    pub(crate) remaining: Option<Overrun>,
    /// The latest report or correction in that count.
    pub(crate) last_change: LeafIndex,
}

/// By how many rows a total is beyond a quota.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Overrun {
    pub(crate) rows: u64,
    pub(crate) quota_rows: u64,
}

impl Overrun {
    fn of(total: u128, quota_rows: Option<u64>, room: u64) -> Option<Self> {
        let quota_rows = quota_rows?;
        let rows = total.saturating_sub(u128::from(quota_rows) + u128::from(room));
        (rows > 0).then(|| Self { rows: rows.try_into().unwrap_or(u64::MAX), quota_rows })
    }
}

#[derive(Debug, Default)]
pub(crate) struct Recount {
    pub(crate) excesses: BTreeMap<LeafIndex, Excess>,
}

impl Recount {
    pub(crate) fn of(mut versions: Vec<Counted>) -> Self {
        versions.sort_unstable_by_key(|version| (version.since, version.report));
        let mut totals = Totals::default();
        // For each report, its versions that raised a total beyond the quota.
        let mut over = BTreeMap::<LeafIndex, Vec<Counted>>::new();

        for version in versions {
            let before = totals.of(version.account);
            totals.set(version);
            let after = totals.of(version.account);

            let room = if version.since == version.report { version.room.then } else { version.room.today };
            if after > before && Overrun::of(after, version.quota_rows, room).is_some() {
                over.entry(version.report).or_default().push(version);
            }
        }

        let sums = FinalSums::of(&totals);
        let excesses =
            over.into_iter().map(|(report, over)| (report, sums.excess(&totals.current[&report], &over)));
        Self { excesses: excesses.collect() }
    }
}

/// Each account's total up to each report, by the reports' final rows; and the latest record in that total.
struct FinalSums(BTreeMap<(Account, LeafIndex), (u128, LeafIndex)>);

impl FinalSums {
    fn of(all: &Totals) -> Self {
        let mut totals = Totals::default();
        let mut last_changes = BTreeMap::new();
        let mut sums = BTreeMap::new();

        for version in all.current.values() {
            let last_change = last_changes.entry(version.account).or_insert(version.since);
            *last_change = version.since.max(*last_change);

            totals.set(*version);
            sums.insert((version.account, version.report), (totals.of(version.account), *last_change));
        }
        Self(sums)
    }

    /// An excess remains if the reports up to then exceed the quota with their final rows. `over` is not empty.
    fn excess(&self, current: &Counted, over: &[Counted]) -> Excess {
        let report = (current.account, current.report);
        let last_raised = (current.account, over[over.len() - 1].since);
        let at_report = self.0[&report];
        let (total, last_change) =
            self.0.range(report..=last_raised).next_back().map_or(at_report, |(_, sum)| *sum);

        let when_reported = Overrun::of(at_report.0, current.first_quota_rows, current.room.today);
        let when_raised = Overrun::of(total, current.quota_rows, current.room.today);
        let remaining = when_raised.or(when_reported).filter(|_| current.rows > 0);
        Excess { since: over[0].since, remaining, last_change }
    }
}

#[derive(Default)]
struct Totals {
    /// The latest version of each report.
    current: BTreeMap<LeafIndex, Counted>,
    /// The same, so that an exchange's largest is last.
    by_exchange: BTreeSet<(Account, u64, u64, LeafIndex)>,
    sums: BTreeMap<Account, u128>,
}

impl Totals {
    fn of(&self, account: Account) -> u128 {
        self.sums.get(&account).copied().unwrap_or(0)
    }

    fn set(&mut self, version: Counted) {
        if let Some(replaced) = self.current.insert(version.report, version) {
            self.change(replaced, |all, key| all.remove(&key));
        }
        self.change(version, BTreeSet::insert);
    }

    fn change(
        &mut self,
        Counted { account, exchange, rows, report, .. }: Counted,
        change: impl Fn(&mut BTreeSet<(Account, u64, u64, LeafIndex)>, (Account, u64, u64, LeafIndex)) -> bool,
    ) {
        let range = (account, exchange, 0, LeafIndex(0))..=(account, exchange, u64::MAX, LeafIndex(u64::MAX));
        let largest = |all: &BTreeSet<_>| {
            all.range(range.clone()).next_back().map_or(0, |(_, _, rows, _)| u128::from(*rows))
        };
        let before = largest(&self.by_exchange);
        change(&mut self.by_exchange, (account, exchange, rows, report));
        let sum = self.sums.entry(account).or_default();
        *sum = *sum - before + largest(&self.by_exchange);
    }
}
