//! Grants that run parallel to the one that a use cites.
//!
//! A citation is often a program's choice among several grants, and no order of choosing is always right. So
//! a use is no misuse if another grant between the same parties covers it. Rows beyond a quota also need room
//! there.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};

use muniment_client::LedgerRecord;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, Record};
use muniment_core::{LeafIndex, UnixMillis, Verdict};
use muniment_ledger::rules::recheck;

use super::Context;
use super::version::readable;
use crate::corrections::{Corrections, with_corrections};
use crate::grants::Cited;
use crate::recount::Account;
use crate::statement::{Statement, folded_id};

/// The most parallel grants of its data set with which one use is compared. The newest count.
const COMPARED_MAX: usize = 16;

/// The rows that each account has used under one grant, up to each of its reports.
#[derive(Debug, Default)]
pub(crate) struct RowTotals {
    totals: BTreeMap<(Account, LeafIndex), u64>,
    /// The most rows that a report of each exchange has, by a hash of its ID.
    exchanges: BTreeMap<(Account, u64), u64>,
    hasher: RandomState,
}

impl RowTotals {
    /// Reports must come in the order of their leaves. A correction can only free rows here, since one that
    /// adds some is judged by its own grant's recount.
    pub(crate) fn add(&mut self, found: &LedgerRecord, corrections: &Corrections) {
        let corrected = with_corrections(found, corrections.of(found));
        let versions = [&found.record, &corrected].map(|it| it.as_ref().and_then(Statement::of));
        let [Some(stated), Some(it)] = versions else { return };
        if stated.is_served() && it.is_served() && it.cited == stated.cited && !corrections.is_retry(found) {
            let account = (found.stub.submitter.0, it.side.unwrap_or_default());
            let exchange = self.hasher.hash_one(folded_id(it.exchange));
            let counted = self.exchanges.entry((account, exchange)).or_default();
            let added = it.rows.min(stated.rows).saturating_sub(*counted);
            *counted += added;
            self.totals.insert((account, found.leaf), self.before(account, found.leaf).saturating_add(added));
        }
    }

    fn before(&self, account: Account, leaf: LeafIndex) -> u64 {
        self.totals.range((account, LeafIndex(0))..(account, leaf)).next_back().map_or(0, |(_, total)| *total)
    }
}

/// One account's rows under a grant that parallel grants cover too, and those grants' quotas.
#[derive(Default)]
pub(super) struct Movable {
    rows: u64,
    quotas: BTreeMap<LeafIndex, u64>,
}

impl Context {
    /// The parallel grants whose rows a recount needs and lacks, with their times of acceptance.
    pub(crate) fn untotalled(&self, grant: LeafIndex) -> Vec<(LeafIndex, UnixMillis)> {
        let (Some(Some(grant)), end) = (self.grants.known.get(&grant), LeafIndex(u64::MAX)) else {
            return Vec::new();
        };
        let data_sets: BTreeSet<_> = grant.data_sets(end).collect();
        let sharing =
            self.grants.parallel_to(grant).filter(|it| it.data_sets(end).any(|it| data_sets.contains(it)));
        let lacking = sharing.filter(|it| it.has_quota() && !self.row_totals.contains_key(&it.granted.leaf));
        lacking.map(|it| (it.granted.leaf, it.granted.stub.accepted_at)).collect()
    }

    /// The earlier parallel grants that cover a version of an access or a delivery, with their quotas.
    pub(super) fn covering(
        &mut self,
        found: &LedgerRecord,
        version: &Record,
        reader: Option<u32>,
    ) -> Vec<(LeafIndex, u64)> {
        let cited = readable(&self.grants, &self.owners.today, (found, version), reader);
        let (Cited::Open(cited), Some(used)) = (cited, Statement::of(version)) else { return Vec::new() };
        let names = self.owners.names_at(found.leaf);
        let others = self
            .grants
            .parallel_to(cited)
            .rev()
            .filter(|it| it.data_sets(found.leaf).any(|it| it == used.what));
        let covering = others.take(COMPARED_MAX).filter_map(|other| {
            let version = citing(version, other.granted.leaf)?;
            let raised =
                recheck(Some(&other.before(found.leaf)), names, found.leaf, &found.stub, &version).verdict;
            (other.remaining_flags(raised, (found, &version), (names, &self.corrections)) == Verdict::NONE)
                .then(|| {
                    let quota =
                        other.quota_rows(&version, (found.leaf, found.stub.accepted_at), &self.corrections);
                    (other.granted.leaf, quota.unwrap_or(u64::MAX))
                })
        });
        covering.collect()
    }

    /// Adds a report, by the version that parallel grants cover best. Returns how many of the account's rows
    /// so far would have fitted into them.
    pub(super) fn room_elsewhere<'a>(
        &mut self,
        found: &LedgerRecord,
        versions: impl Iterator<Item = &'a Record>,
        account: Account,
        movable: &mut Movable,
    ) -> u64 {
        let mut rows = 0;
        for version in versions {
            let covering = self.covering(found, version, None);
            if !covering.is_empty() && self.grants.is_under_quota(found) {
                rows =
                    Statement::of(version).filter(Statement::is_served).map_or(rows, |it| it.rows.max(rows));
            }
            movable.quotas.extend(covering);
        }
        movable.rows = movable.rows.saturating_add(rows);
        let unused = movable.quotas.iter().map(|(grant, quota)| {
            quota.saturating_sub(self.row_totals.get(grant).map_or(0, |it| it.before(account, found.leaf)))
        });
        unused.fold(0, u64::saturating_add).min(movable.rows)
    }
}

fn citing(record: &Record, grant: LeafIndex) -> Option<Record> {
    let (mut record, cited) = (record.clone(), Some(Leaf { index: grant.0 }));
    match record.body.as_mut()? {
        Body::AccessExecuted(it) => it.authorisation = cited,
        Body::DataDelivered(it) => it.authorisation = cited,
        _ => return None,
    }
    Some(record)
}
