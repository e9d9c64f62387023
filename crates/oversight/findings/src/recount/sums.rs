//! Adds up the rows of reports, for each account and at each leaf.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::LeafIndex;
use muniment_reader::statement::Speaker;

/// A submitter, and its side.
pub(crate) type Account = (u32, Speaker);

/// The rows of one version of a report.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry {
    pub(crate) account: Account,
    /// A hash of the exchange ID. Of an exchange's reports, the one with the most rows counts.
    pub(crate) exchange: u64,
    /// 0 if this version does not count.
    pub(crate) rows: u64,
    pub(crate) report: LeafIndex,
    /// The report itself, or the correction that made this version.
    pub(crate) since: LeafIndex,
}

/// Which corrections a sum up to a leaf includes.
#[derive(Clone, Copy, Debug)]
pub(super) enum AsOf {
    /// Those up to that leaf. No later record changes such a sum.
    Then,
    /// All.
    Today,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Sum {
    pub(super) rows: u128,
    /// The latest report or correction on which it depends.
    pub(super) last_change: LeafIndex,
}

impl Sum {
    pub(super) const ZERO: Self = Self { rows: 0, last_change: LeafIndex(0) };
}

/// Each account's sum, at the leaves at which it changes.
type Steps = BTreeMap<(Account, LeafIndex), Sum>;

#[derive(Debug)]
pub(crate) struct Sums {
    then: Steps,
    today: Steps,
}

impl Sums {
    pub(crate) fn of(mut entries: Vec<Entry>) -> Self {
        Self {
            then: steps(&mut entries, |entry| entry.since),
            today: steps(&mut entries, |entry| entry.report),
        }
    }

    /// The rows of an account's reports up to and including a leaf.
    pub(super) fn up_to(&self, account: Account, leaf: LeafIndex, as_of: AsOf) -> Sum {
        let steps = match as_of {
            AsOf::Then => &self.then,
            AsOf::Today => &self.today,
        };

        let last = steps.range((account, LeafIndex(0))..=(account, leaf)).next_back();
        last.map_or(Sum::ZERO, |(_, sum)| *sum)
    }
}

/// `counts_from` gives the leaf from which a version replaces the previous one of its report.
fn steps(entries: &mut [Entry], counts_from: impl Fn(&Entry) -> LeafIndex) -> Steps {
    entries.sort_unstable_by_key(|entry| (counts_from(entry), entry.since));

    let mut current = BTreeMap::new();
    let mut totals = Totals::default();
    let mut steps = Steps::new();

    for entry in &*entries {
        let leaf = counts_from(entry);

        if let Some(replaced) = current.insert(entry.report, entry) {
            let sum = totals.change(replaced, entry.since, |all, key| all.remove(&key));
            steps.insert((replaced.account, leaf), sum);
        }
        steps.insert((entry.account, leaf), totals.change(entry, entry.since, BTreeSet::insert));
    }
    steps
}

/// An entry's account, exchange, rows and report. In this order, an exchange's largest report is its last.
type Key = (Account, u64, u64, LeafIndex);

#[derive(Default)]
struct Totals {
    entries: BTreeSet<Key>,
    sums: BTreeMap<Account, Sum>,
}

impl Totals {
    /// Adds or removes an entry because of the record at `cause`, and returns its account's new sum.
    fn change(
        &mut self,
        entry: &Entry,
        cause: LeafIndex,
        change: impl Fn(&mut BTreeSet<Key>, Key) -> bool,
    ) -> Sum {
        let Entry { account, exchange, rows, report, .. } = *entry;

        let before = self.largest(account, exchange);
        change(&mut self.entries, (account, exchange, rows, report));
        let after = self.largest(account, exchange);

        let sum = self.sums.entry(account).or_insert(Sum::ZERO);
        *sum = Sum { rows: sum.rows - before + after, last_change: sum.last_change.max(cause) };
        *sum
    }

    fn largest(&self, account: Account, exchange: u64) -> u128 {
        let all = (account, exchange, 0, LeafIndex(0))..=(account, exchange, u64::MAX, LeafIndex(u64::MAX));
        self.entries.range(all).next_back().map_or(0, |(_, _, rows, _)| u128::from(*rows))
    }
}
