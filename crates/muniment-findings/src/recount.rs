//! Recounts the rows of one authorisation against its quota.
//!
//! The ledger's counters cannot establish a misuse: they follow only some corrections, and before rules
//! version 4 none; they may count an exchange twice; and several bureaus may add to one. Here each
//! submitter's side has a total of its own, and a correction changes that total when it is recorded.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::LeafIndex;

/// A submitter, and the position of its party.
pub(crate) type Account = (u32, usize);

/// One version of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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
}

/// How a report exceeded the quota.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Excess {
    /// The report, or the first correction with which it did.
    pub(crate) since: LeafIndex,
    /// Whether it does after all corrections.
    pub(crate) remains: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Recount {
    pub(crate) excesses: BTreeMap<LeafIndex, Excess>,
    /// The submitters whose totals depend on corrections that the other party cannot read.
    pub(crate) hidden_by: BTreeSet<u32>,
}

impl Recount {
    pub(crate) fn of(mut versions: Vec<Counted>, hidden_by: BTreeSet<u32>) -> Self {
        versions.sort_unstable_by_key(|it| (it.since, it.report));
        let (mut totals, mut over) = (Totals::default(), BTreeMap::new());
        for version in versions {
            let before = totals.of(version.account);
            totals.set(version);
            let after = totals.of(version.account);
            if after > before && version.quota_rows.is_some_and(|quota| after > quota.into()) {
                over.entry(version.report).or_insert([version.since; 2])[1] = version.since;
            }
        }
        // An excess remains if the reports up to then exceed the quota with their final rows.
        let (mut last, mut sums) = (Totals::default(), BTreeMap::new());
        for version in totals.current.values() {
            last.set(*version);
            sums.insert((version.account, version.report), last.of(version.account));
        }
        let excess = |(report, [since, latest]): (LeafIndex, [LeafIndex; 2])| {
            let Counted { account, rows, first_quota_rows, quota_rows, .. } = totals.current[&report];
            let is_over = |until: LeafIndex, quota: Option<u64>| {
                let sum =
                    sums.range((account, report)..=(account, until)).next_back().map_or(0, |(_, sum)| *sum);
                rows > 0 && quota.is_some_and(|quota| sum > quota.into())
            };
            (
                report,
                Excess { since, remains: is_over(report, first_quota_rows) || is_over(latest, quota_rows) },
            )
        };
        Self { excesses: over.into_iter().map(excess).collect(), hidden_by }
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
