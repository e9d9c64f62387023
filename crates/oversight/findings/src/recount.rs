//! Recounts the rows of one authorisation against its quota.
//!
//! The ledger's counters cannot show an excess: they follow only some corrections, and before rules
//! version 4 none; they may count a retry twice; and several bureaus may add to one. Here each
//! submitter's side has a total of its own, and a correction changes that total when it is recorded.

mod room;
mod sums;

use std::collections::BTreeMap;

use muniment_core::LeafIndex;

pub(crate) use self::room::{Parallel, Room};
use self::sums::{Account, AsOf};
pub(crate) use self::sums::{Entry, Part, Sums};

/// A grant's quota for one version of a report. `None` means no limit.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Quota {
    /// When the report was recorded.
    pub(crate) first: Option<u64>,
    /// When this version was recorded, which allows for the uses under a quota that was raised since.
    pub(crate) latest: Option<u64>,
}

/// One version of a report.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Counted {
    pub(crate) entry: Entry,
    pub(crate) quota: Quota,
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

#[derive(Debug, Default)]
pub(crate) struct Recount {
    pub(crate) excesses: BTreeMap<LeafIndex, Excess>,
    /// Whether expired reports may be missing. Its totals are then too low, so it can confirm an excess but clear none.
    pub(crate) is_partial: bool,
}

impl Recount {
    /// Each report's versions must follow each other, oldest first.
    pub(crate) fn of(versions: &[Counted], room: Room) -> Self {
        let used = Sums::of(versions.iter().map(|version| version.entry).collect());
        let balance = Balance { used, room };

        let reports = versions.chunk_by(|one, next| one.entry.report == next.entry.report);
        let excesses = reports.filter_map(|report| Some((report[0].entry.report, balance.excess(report)?)));
        Self { excesses: excesses.collect(), is_partial: false }
    }
}

/// The rows under a grant, and how many of them fit elsewhere.
struct Balance {
    used: Sums,
    room: Room,
}

impl Balance {
    /// An excess arises from the records up to its own leaf, so no later one can remove it. It remains if the
    /// reports up to there also exceed the quota with their final rows. `versions` are those of one report.
    fn excess(&self, versions: &[Counted]) -> Option<Excess> {
        let first_raised = versions.iter().find(|version| self.raises_beyond_quota(version))?.entry.since;
        let last_raised = versions.iter().rfind(|version| self.raises_beyond_quota(version))?.entry.since;
        let Counted { entry, quota } = versions.last()?;

        let when_reported = self.overrun(entry.account, entry.report, AsOf::Today, quota.first);
        let when_raised = self.overrun(entry.account, last_raised, AsOf::Today, quota.latest);
        let remaining = when_raised.or(when_reported).filter(|_| entry.rows > 0);

        let used = self.used.up_to(entry.account, last_raised, AsOf::Today);
        let room = self.room.up_to(entry.account, last_raised, AsOf::Today);
        Some(Excess { since: first_raised, remaining, last_change: used.last_change.max(room.last_change) })
    }

    fn raises_beyond_quota(&self, version: &Counted) -> bool {
        let Entry { account, since, .. } = version.entry;
        let before = self.used.up_to(account, LeafIndex(since.0.saturating_sub(1)), AsOf::Then);
        let after = self.used.up_to(account, since, AsOf::Then);

        after.rows > before.rows && self.overrun(account, since, AsOf::Then, version.quota.latest).is_some()
    }

    fn overrun(&self, account: Account, leaf: LeafIndex, as_of: AsOf, quota: Option<u64>) -> Option<Overrun> {
        let quota_rows = quota?;
        let allowed = u128::from(quota_rows) + self.room.up_to(account, leaf, as_of).rows;

        let rows = self.used.up_to(account, leaf, as_of).rows.saturating_sub(allowed);
        (rows > 0).then(|| Overrun { rows: rows.try_into().unwrap_or(u64::MAX), quota_rows })
    }
}
