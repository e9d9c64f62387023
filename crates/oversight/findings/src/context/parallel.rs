//! Grants that run parallel to the one that a use cites.
//!
//! A citation is often a program's choice among several grants, and no order of choosing is always right. So
//! a use has no finding if another grant between the same parties covered it. Rows beyond a quota also need room
//! there. A use outside the cited grant is counted against no quota, so only a grant without one covers it.

use std::hash::RandomState;
use std::sync::{Arc, OnceLock};

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::{LeafIndex, UnixMillis};
use muniment_reader::Corrections;
use muniment_reader::statement::{Speaker, Statement};

use super::Context;
use super::counting::{Contents, Counting, Recorded};
use super::judge::Judge;
use crate::grants::{Cited, History};
use crate::recount::{Entry, Sums};

/// The most parallel grants with which one use is compared. They are the newest whose terms may include it.
const COMPARED_MAX: usize = 16;

/// The rows that each account has used under one grant.
#[derive(Debug, Default)]
pub(crate) struct RowTotals {
    entries: Vec<Entry>,
    sums: OnceLock<Arc<Sums>>,
    contents: Contents,
    hasher: RandomState,
}

impl RowTotals {
    /// No version has more rows here than its report stated, since a correction that adds some is judged by its
    /// own grant's recount.
    pub(crate) fn add(&mut self, found: &LedgerRecord, corrections: &Corrections) {
        let Some(stated) = found.record.as_ref().and_then(Statement::of) else { return };
        if !stated.is_served() || stated.is_of_licence() || !self.contents.is_first(found, corrections) {
            return;
        }

        for version in Recorded::all(found, corrections, stated.speaker == Speaker::Consumer) {
            let Some(corrected) = Statement::of(&version.record) else { continue };
            let still_counts = corrected.is_served() && corrected.cited == stated.cited;

            let rows = found.stub.rules.counted_rows(corrected.rows.min(stated.rows));
            let rows = if still_counts { rows } else { 0 };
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
    pub(crate) fn untotalled(&self, counting: &Counting) -> Vec<(LeafIndex, UnixMillis)> {
        let untotalled = counting.parallel_grants().filter(|leaf| !self.row_totals.contains_key(leaf));
        let grants = untotalled.filter_map(|leaf| self.grants.known.get(&leaf)?.as_ref());

        let lacking = grants.filter(|grant| grant.has_quota());
        lacking.map(|grant| (grant.granted.leaf, grant.granted.stub.accepted_at)).collect()
    }
}

impl<'a> Judge<'a> {
    /// The parallel grants that covered a version in time, with a quota of at least `rows` or none.
    pub(super) fn parallel_cover(&self, version: &Record, rows: u64) -> impl Iterator<Item = &'a History> {
        let report = self.found.leaf;
        let used = Statement::of(version).unwrap_or_default();
        let parallel = match self.cited(version) {
            Cited::Open(cited) if !used.is_of_licence() => {
                Some(self.context.parallel_grants(cited, self.sought(version, rows), report))
            }
            _ => None,
        };

        let compared = parallel.into_iter().flatten().take(COMPARED_MAX);
        compared.filter(move |other| {
            let cover = self.first_cover(other, version, rows);
            cover.is_some_and(|edition| edition.is_in_time(report, version))
        })
    }
}
