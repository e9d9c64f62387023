//! Grants that run parallel to the one that a use cites.
//!
//! A citation is often a program's choice among several grants, and no order of choosing is always right. So
//! a use has no finding if another grant between the same parties covered it. Rows beyond a quota also need room
//! there.

use std::collections::BTreeSet;
use std::hash::RandomState;
use std::sync::{Arc, OnceLock};

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::{LeafIndex, UnixMillis};

use super::Context;
use super::counting::Recorded;
use super::judge::Judge;
use crate::corrections::Corrections;
use crate::grants::{Cited, History};
use crate::recount::{Entry, Sums};
use crate::statement::{Speaker, Statement};

/// The most parallel grants of its data set with which one use is compared. The newest count.
const COMPARED_MAX: usize = 16;
const END: LeafIndex = LeafIndex(u64::MAX);

/// The rows that each account has used under one grant.
#[derive(Debug, Default)]
pub(crate) struct RowTotals {
    entries: Vec<Entry>,
    sums: OnceLock<Arc<Sums>>,
    hasher: RandomState,
}

impl RowTotals {
    /// No version has more rows here than its report stated, since a correction that adds some is judged by its
    /// own grant's recount.
    pub(crate) fn add(&mut self, found: &LedgerRecord, corrections: &Corrections) {
        let Some(stated) = found.record.as_ref().and_then(Statement::of) else { return };
        if !stated.is_served() || corrections.is_retry(found) {
            return;
        }

        for version in Recorded::all(found, corrections, stated.speaker == Speaker::Consumer) {
            let Some(corrected) = Statement::of(&version.record) else { continue };
            let still_counts = corrected.is_served() && corrected.cited == stated.cited;

            let rows = if still_counts { corrected.rows.min(stated.rows) } else { 0 };
            self.entries.push(Entry { rows, ..version.entry(found, &corrected, &self.hasher) });
        }
    }

    /// All reports must have been added.
    pub(super) fn sums(&self) -> Arc<Sums> {
        Arc::clone(self.sums.get_or_init(|| Arc::new(Sums::of(self.entries.clone()))))
    }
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
        let readable = parallel.into_iter().flatten().filter(|other| self.may_use(other));
        let compared = readable.filter(has_data_set).take(COMPARED_MAX);

        compared.filter(move |other| {
            let cover = self.first_cover(other, version, 0);
            cover.is_some_and(|edition| edition.is_in_time(report, version))
        })
    }
}
