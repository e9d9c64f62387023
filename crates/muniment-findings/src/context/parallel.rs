//! Grants that run parallel to the one that a use cites.
//!
//! A citation is often a program's choice among several grants, and no order of choosing is always right. So
//! a use is no misuse if another grant between the same parties covers it. Rows beyond a quota also need room
//! there.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, Record};
use muniment_core::{LeafIndex, UnixMillis, Verdict};
use muniment_ledger::rules::recheck;

use super::Context;
use super::version::readable;
use crate::corrections::Corrections;
use crate::grants::Cited;
use crate::recount::Account;
use crate::statement::Statement;

/// The most parallel grants of its data set with which one use is compared. The newest count.
const COMPARED_MAX: usize = 16;

/// The rows that each account has stated under one grant, up to each of its reports.
#[derive(Debug, Default)]
pub(crate) struct RowTotals(BTreeMap<(Account, LeafIndex), u64>);

impl RowTotals {
    /// Reports must come in the order of their leaves.
    pub(crate) fn add(&mut self, found: &LedgerRecord, corrections: &Corrections) {
        let stated = found.record.as_ref().and_then(Statement::of);
        if let Some(it) = stated.filter(|it| it.is_served() && !corrections.is_retry(found)) {
            let account = (found.stub.submitter.0, it.side.unwrap_or_default());
            self.0.insert((account, found.leaf), self.before(account, found.leaf).saturating_add(it.rows));
        }
    }

    fn before(&self, account: Account, leaf: LeafIndex) -> u64 {
        self.0.range((account, LeafIndex(0))..(account, leaf)).next_back().map_or(0, |(_, total)| *total)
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

    /// Adds a report with so many rows. Returns how many of the account's rows so far would have fitted into
    /// parallel grants.
    pub(super) fn room_elsewhere(
        &mut self,
        (found, stated): (&LedgerRecord, &Record),
        (account, rows): (Account, u64),
        movable: &mut Movable,
    ) -> u64 {
        let covering = self.covering(found, stated, None);
        movable.rows = movable.rows.saturating_add(if covering.is_empty() { 0 } else { rows });
        movable.quotas.extend(covering);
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
