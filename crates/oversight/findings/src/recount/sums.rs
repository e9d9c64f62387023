//! Adds up the rows of reports, for each account and at each leaf.

use std::collections::BTreeMap;
use std::ops::{Add as _, Sub as _};

use muniment_core::LeafIndex;
use muniment_reader::statement::Speaker;

/// A submitter, and its side.
pub(crate) type Account = (u32, Speaker);

/// The rows of one version of a report.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry {
    pub(crate) account: Account,
    /// A hash of the exchange ID.
    pub(crate) exchange: u64,
    pub(crate) part: Part,
    /// 0 if this version does not count.
    pub(crate) rows: u64,
    pub(crate) report: LeafIndex,
    /// The report itself, or the correction that made this version.
    pub(crate) since: LeafIndex,
}

/// How a version adds to its exchange. The rows of each part add up, and the largest part counts.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Part {
    Accessed,
    Delivered,
    /// Corrected to 0 rows, which takes back a repeated report. All such versions together count at most one row.
    Emptied,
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
            steps.insert((replaced.account, leaf), totals.change(replaced, entry.since, u128::sub));
        }
        steps.insert((entry.account, leaf), totals.change(entry, entry.since, u128::add));
    }
    steps
}

/// The rows of one account's reports with one exchange ID.
#[derive(Default)]
struct ExchangeRows {
    accessed: u128,
    delivered: u128,
    emptied: u128,
}

impl ExchangeRows {
    const fn of(&mut self, part: Part) -> &mut u128 {
        match part {
            Part::Accessed => &mut self.accessed,
            Part::Delivered => &mut self.delivered,
            Part::Emptied => &mut self.emptied,
        }
    }

    /// As in the ledger's counter. A reporter chooses its IDs, so sharing one must save it no rows.
    fn counted(&self) -> u128 {
        self.accessed.max(self.delivered).max(self.emptied.min(1))
    }
}

#[derive(Default)]
struct Totals {
    exchanges: BTreeMap<(Account, u64), ExchangeRows>,
    sums: BTreeMap<Account, Sum>,
}

impl Totals {
    /// Adds or subtracts an entry's rows because of the record at `cause`, and returns its account's new sum.
    fn change(&mut self, entry: &Entry, cause: LeafIndex, change: impl Fn(u128, u128) -> u128) -> Sum {
        let exchange = self.exchanges.entry((entry.account, entry.exchange)).or_default();

        let before = exchange.counted();
        let rows = exchange.of(entry.part);
        *rows = change(*rows, entry.rows.into());
        let after = exchange.counted();

        let sum = self.sums.entry(entry.account).or_insert(Sum::ZERO);
        *sum = Sum { rows: sum.rows - before + after, last_change: sum.last_change.max(cause) };
        *sum
    }
}
