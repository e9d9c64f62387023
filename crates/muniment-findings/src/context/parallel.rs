//! Grants that run parallel to the one that a use cites.
//!
//! A citation is often a program's choice among several grants, and no order of choosing is always right. So
//! a use has no finding if another grant between the same parties covered it. Rows beyond a quota also need room
//! there.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::{LeafIndex, UnixMillis};

use super::Context;
use super::judge::Judge;
use crate::corrections::{Corrections, with_corrections};
use crate::grants::{Cited, History};
use crate::recount::{Account, Rows};
use crate::statement::{Statement, folded_id};

/// The most parallel grants of its data set with which one use is compared. The newest count.
const COMPARED_MAX: usize = 16;
const END: LeafIndex = LeafIndex(u64::MAX);

/// The rows that each account has used under one grant.
#[derive(Debug, Default)]
pub(crate) struct RowTotals {
    /// Up to each report, after all corrections.
    totals: BTreeMap<(Account, LeafIndex), u64>,
    /// The rows that corrections have freed, each with the leaves during which they were still taken.
    freed: BTreeMap<Account, Vec<(Range<LeafIndex>, u64)>>,
    /// The most rows that a report of each exchange has, by a hash of its ID.
    exchanges: BTreeMap<(Account, u64), u64>,
    hasher: RandomState,
}

impl RowTotals {
    /// Reports must come in the order of their leaves. A correction can only free rows here, since one that
    /// adds some is judged by its own grant's recount.
    pub(crate) fn add(&mut self, found: &LedgerRecord, corrections: &Corrections) {
        let corrected = with_corrections(found, corrections.of(found));
        let Some(stated) = found.record.as_ref().and_then(Statement::of) else { return };
        let Some(corrected) = corrected.as_ref().and_then(Statement::of) else { return };
        if !stated.is_served() || corrections.is_retry(found) {
            return;
        }

        let still_counts = corrected.is_served() && corrected.cited == stated.cited;
        let rows = if still_counts { corrected.rows.min(stated.rows) } else { 0 };
        let account = (found.stub.submitter.0, corrected.speaker);

        let exchange = self.hasher.hash_one(folded_id(corrected.exchange));
        let counted = self.exchanges.entry((account, exchange)).or_default();
        let added = rows.saturating_sub(*counted);
        *counted += added;
        self.totals.insert((account, found.leaf), self.total(account, found.leaf).saturating_add(added));

        if let Some(last) = corrections.of(found).last() {
            let kept = if corrected.speaker == stated.speaker { added } else { 0 };
            let freed = self.freed.entry((found.stub.submitter.0, stated.speaker)).or_default();
            freed.push((found.leaf..last.leaf, stated.rows - kept));
        }
    }

    fn total(&self, account: Account, before: LeafIndex) -> u64 {
        let mut earlier = self.totals.range((account, LeafIndex(0))..(account, before));
        earlier.next_back().map_or(0, |(_, total)| *total)
    }

    /// The rows of an account's reports before a leaf.
    fn before(&self, account: Account, leaf: LeafIndex) -> Rows {
        let today = self.total(account, leaf);
        let freed = self.freed.get(&account).into_iter().flatten();
        let freed_since = freed.filter(|(taken, _)| taken.contains(&leaf)).map(|(_, rows)| *rows);

        Rows { then: freed_since.fold(today, u64::saturating_add), today }
    }
}

/// One account's rows under a grant that parallel grants cover too, and those grants' quotas.
#[derive(Default)]
pub(super) struct Movable {
    rows: Rows,
    quotas: BTreeMap<LeafIndex, u64>,
}

impl Context {
    /// The parallel grants whose rows a recount needs and lacks, with their times of acceptance.
    pub(crate) fn untotalled(&self, grant: LeafIndex) -> Vec<(LeafIndex, UnixMillis)> {
        let Cited::Open(grant) = self.grants.at(Some(grant)) else { return Vec::new() };
        let data_sets: BTreeSet<_> = grant.data_sets(END).collect();

        let lacking = self.grants.parallel_to(grant).filter(|other| {
            let shares_data = other.data_sets(END).any(|data_set| data_sets.contains(data_set));
            shares_data && other.has_quota() && !self.row_totals.contains_key(&other.granted.leaf)
        });
        lacking.map(|other| (other.granted.leaf, other.granted.stub.accepted_at)).collect()
    }
}

impl<'a> Judge<'a> {
    /// The parallel grants that covered a version in time.
    pub(super) fn parallel_cover(&self, version: &Record) -> impl Iterator<Item = &'a History> {
        let report = self.found.leaf;
        let used = Statement::of(version).unwrap_or_default();
        let parallel = match self.cited(version) {
            Cited::Open(cited) if !used.is_of_licence() => Some(self.context.grants.parallel_to(cited).rev()),
            _ => None,
        };

        let has_data_set =
            move |other: &&History| other.data_sets(report).any(|data_set| data_set == used.what);
        let compared = parallel.into_iter().flatten().filter(has_data_set).take(COMPARED_MAX);

        compared.filter(move |other| {
            let cover = self.first_cover(other, version, 0);
            cover.is_some_and(|edition| edition.late_for(report, version).is_none())
        })
    }

    /// Adds a report, by the version that parallel grants cover best. Returns how many of the account's rows
    /// so far would have fitted into them. The first of `versions` must be the stated one.
    pub(super) fn room_elsewhere<'v>(
        &self,
        versions: impl Iterator<Item = &'v Record>,
        account: Account,
        movable: &mut Movable,
    ) -> Rows {
        let covered: Vec<u64> =
            versions.map(|version| self.movable_rows(version, &mut movable.quotas)).collect();
        let stated = covered.first().copied().unwrap_or(0);
        let best = covered.into_iter().max().unwrap_or(0);
        movable.rows = movable.rows.zip(Rows { then: stated, today: best }, u64::saturating_add);

        let mut unused = Rows::default();
        for (grant, &quota) in &movable.quotas {
            let totals = self.context.row_totals.get(grant);
            let taken = totals.map(|totals| totals.before(account, self.found.leaf)).unwrap_or_default();
            unused = unused.zip(taken, |unused, taken| unused.saturating_add(quota.saturating_sub(taken)));
        }
        unused.zip(movable.rows, u64::min)
    }

    /// A version's rows, if they count against its quota and a parallel grant covers them. Adds such grants to
    /// `quotas`.
    fn movable_rows(&self, version: &Record, quotas: &mut BTreeMap<LeafIndex, u64>) -> u64 {
        let LedgerRecord { leaf, stub, .. } = self.found;
        let mut is_covered = false;

        for other in self.parallel_cover(version) {
            let quota = other.quota_rows(version, *leaf, stub.accepted_at, &self.context.corrections);
            quotas.insert(other.granted.leaf, quota.unwrap_or(u64::MAX));
            is_covered = true;
        }

        let used = Statement::of(version).unwrap_or_default();
        let is_movable = is_covered && used.is_served() && self.context.grants.is_under_quota(self.found);
        if is_movable { used.rows } else { 0 }
    }
}
