//! How many of the rows under one grant would have fitted into the grants that run parallel to it.

use std::collections::BTreeMap;
use std::sync::Arc;

use muniment_core::LeafIndex;

use super::Quota;
use super::sums::{Account, AsOf, Entry, Sum, Sums};

/// A parallel grant that covers some of the reports too.
#[derive(Default)]
pub(crate) struct Parallel {
    /// Its quota for each version that it covers, by [`Entry::since`].
    quotas_then: BTreeMap<(Account, LeafIndex), u64>,
    /// The same, and also its quota at the leaves of those versions' reports.
    quotas_today: BTreeMap<(Account, LeafIndex), u64>,
    /// The rows of the reports that cite it. `None` if it has no quota.
    taken: Option<Arc<Sums>>,
}

impl Parallel {
    pub(crate) fn with_taken(self, taken: Option<Arc<Sums>>) -> Self {
        Self { taken, ..self }
    }

    /// Adds a version that it covers.
    pub(crate) fn add(&mut self, entry: &Entry, quota: Quota) {
        let first = quota.first.unwrap_or(u64::MAX);
        let latest = quota.latest.unwrap_or(u64::MAX);

        self.quotas_then.insert((entry.account, entry.since), latest);
        self.quotas_today.insert((entry.account, entry.since), latest);
        self.quotas_today.insert((entry.account, entry.report), first);
    }

    /// `None` if it has covered none of the account's reports so far.
    fn quota(&self, account: Account, leaf: LeafIndex, as_of: AsOf) -> Option<u128> {
        let quotas = match as_of {
            AsOf::Then => &self.quotas_then,
            AsOf::Today => &self.quotas_today,
        };

        let last = quotas.range((account, LeafIndex(0))..=(account, leaf)).next_back();
        last.map(|(_, quota)| u128::from(*quota))
    }
}

pub(crate) struct Room {
    /// The rows that any of the grants covers.
    pub(crate) movable: Sums,
    pub(crate) grants: Vec<Parallel>,
}

impl Room {
    /// How many of an account's rows up to a leaf fit into what the grants had left there.
    pub(super) fn up_to(&self, account: Account, leaf: LeafIndex, as_of: AsOf) -> Sum {
        let movable = self.movable.up_to(account, leaf, as_of);
        let mut last_change = movable.last_change;
        let mut unused = 0;

        for grant in &self.grants {
            let Some(quota) = grant.quota(account, leaf, as_of) else { continue };
            let taken = grant.taken.as_ref().map_or(Sum::ZERO, |taken| taken.up_to(account, leaf, as_of));

            unused += quota.saturating_sub(taken.rows);
            last_change = last_change.max(taken.last_change);
        }
        Sum { rows: movable.rows.min(unused), last_change }
    }
}
