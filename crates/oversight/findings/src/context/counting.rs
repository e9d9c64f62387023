//! Turns the reports that cite a grant into the input of its [`Recount`].

use std::collections::{BTreeMap, HashSet};
use std::hash::{BuildHasher as _, RandomState};

use muniment_client::LedgerRecord;
use muniment_core::v1::Record;
use muniment_core::{Flag, Hash, Kind, LeafIndex, UnixMillis};
use muniment_reader::Corrections;
use muniment_reader::corrections::copies::content;
use muniment_reader::statement::{CONSUMER, Statement, folded_id};

use super::Context;
use super::judge::Judge;
use super::parallel::RowTotals;
use crate::grants::{Cited, History};
use crate::recount::{Counted, Entry, Parallel, Part, Quota, Recount, Room, Sums};

/// The most parallel grants in one recount. Each of its reports adds up the room in all of them.
const PARALLEL_MAX: usize = 256;

/// The reports of one grant that have been read so far.
#[derive(Default)]
pub(crate) struct Counting {
    versions: Vec<Counted>,
    /// The same, with only the rows that a parallel grant covers too.
    movable: Vec<Entry>,
    parallel: BTreeMap<LeafIndex, Parallel>,
    contents: Contents,
    hasher: RandomState,
}

/// The contents of the reports that have been counted. The ledger forgets small accesses, so a retry may lack flag S04.
#[derive(Debug, Default)]
pub(super) struct Contents(HashSet<Hash>);

impl Contents {
    /// Notes a report, and returns whether it is the first with its content.
    pub(super) fn is_first(&mut self, found: &LedgerRecord, corrections: &Corrections) -> bool {
        !corrections.is_retry(found) && content(found).is_none_or(|content| self.0.insert(content))
    }
}

/// A report, or what a correction made of it.
pub(super) struct Recorded {
    pub(super) record: Record,
    leaf: LeafIndex,
    accepted_at: UnixMillis,
}

impl Recorded {
    /// The versions of a report that its consumer can read, and so can recount.
    pub(super) fn all(found: &LedgerRecord, corrections: &Corrections, is_by_consumer: bool) -> Vec<Self> {
        let Some(record) = found.record.clone() else { return Vec::new() };
        let mut versions = vec![Self { record, leaf: found.leaf, accepted_at: found.stub.accepted_at }];

        for correction in corrections.of(found).filter(|correction| is_by_consumer || !correction.is_hidden) {
            let previous = &versions[versions.len() - 1].record;
            if let Some(record) = correction.applied_to(found, previous) {
                versions.push(Self { record, leaf: correction.leaf, accepted_at: correction.accepted_at });
            }
        }
        versions
    }

    pub(super) fn entry(
        &self,
        found: &LedgerRecord,
        statement: &Statement<'_>,
        hasher: &RandomState,
    ) -> Entry {
        let stated = found.record.as_ref().and_then(Statement::of);
        let part = if statement.rows == 0 && stated.is_some_and(|stated| stated.rows > 0) {
            Part::Emptied
        } else if found.stub.kind == Kind::DataDelivered.number() {
            Part::Delivered
        } else {
            Part::Accessed
        };

        Entry {
            account: (found.stub.submitter.0, statement.speaker),
            exchange: hasher.hash_one(folded_id(statement.exchange)),
            part,
            rows: statement.rows,
            report: found.leaf,
            since: self.leaf,
        }
    }
}

impl Counting {
    /// The parallel grants that cover any of the reports.
    pub(super) fn parallel_grants(&self) -> impl Iterator<Item = LeafIndex> {
        self.parallel.keys().copied()
    }

    /// The rows under those grants must have been totalled. `granted_at` is when the ledger accepted its own.
    pub(crate) fn finish(self, granted_at: UnixMillis, context: &Context) -> Recount {
        let others = self.parallel_grants().filter_map(|leaf| context.grants.known.get(&leaf)?.as_ref());
        let others_at = others.filter(|grant| grant.has_quota()).map(|grant| grant.granted.stub.accepted_at);
        let is_partial = others_at.fold(granted_at, UnixMillis::min) < context.floor;

        let taken = |leaf| context.row_totals.get(&leaf).map(RowTotals::sums);
        let grants = self.parallel.into_iter().map(|(leaf, parallel)| parallel.with_taken(taken(leaf)));

        let room = Room { movable: Sums::of(self.movable), grants: grants.collect() };
        Recount { is_partial, ..Recount::of(&self.versions, room) }
    }
}

impl Context {
    /// Adds a report, of which some version cites the grant. A retry must come after its first report.
    pub(crate) fn count(&mut self, found: &LedgerRecord, grant: LeafIndex, counting: &mut Counting) {
        self.corrections.note_first(found);

        if let Some(judge) = Judge::new(self, found)
            && counting.contents.is_first(found, &self.corrections)
        {
            judge.count(grant, counting);
        }
    }
}

impl Judge<'_> {
    /// A version counts if the rules would count it, and it says that the grantee or its processor got the rows.
    fn count(&self, recounted: LeafIndex, counting: &mut Counting) {
        let LedgerRecord { leaf: report, stub, .. } = *self.found;
        let Some(stated) = Statement::of(self.stated) else { return };
        let Cited::Open(grant) = self.context.grants.cited(Some(recounted), report) else { return };
        if self.context.is_left_out_of_recount(self.found, grant.granted.stub.accepted_at) {
            return;
        }

        let terms = grant.before(report);

        let is_by_consumer = self.context.owners.is_owner(stub.submitter, stated.parties[CONSUMER]);
        for version in Recorded::all(self.found, &self.context.corrections, is_by_consumer) {
            let Some(statement) = Statement::of(&version.record) else { continue };
            let rules = self.recheck(Some(&terms), &version.record);
            let is_under_grant = statement.cited == Some(recounted) && !rules.verdict.has(Flag::A07);
            let counts = is_under_grant && statement.is_served() && rules.takes_rows;

            let rows = if counts { stub.rules.counted_rows(statement.rows) } else { 0 };
            let entry = Entry { rows, ..version.entry(self.found, &statement, &counting.hasher) };
            counting.versions.push(Counted { entry, quota: self.quota(grant, &version) });

            if counts && self.add_parallel(&version, &entry, counting) {
                counting.movable.push(entry);
            } else if version.leaf != report {
                counting.movable.push(Entry { rows: 0, ..entry });
            }
        }
    }

    /// Notes the parallel grants that cover a version, and returns whether there are any.
    fn add_parallel(&self, version: &Recorded, entry: &Entry, counting: &mut Counting) -> bool {
        let mut is_covered = false;

        for other in self.parallel_cover(&version.record, 0) {
            let leaf = other.granted.leaf;
            if counting.parallel.len() == PARALLEL_MAX && !counting.parallel.contains_key(&leaf) {
                continue;
            }

            counting.parallel.entry(leaf).or_default().add(entry, self.quota(other, version));
            is_covered = true;
        }
        is_covered
    }

    fn quota(&self, grant: &History, version: &Recorded) -> Quota {
        let LedgerRecord { leaf: report, stub, .. } = *self.found;
        let quota_at = |leaf, accepted_at| grant.quota_rows(&version.record, leaf, accepted_at, self.context);

        let first = quota_at(report, stub.accepted_at);
        let later = if version.leaf == report { first } else { quota_at(version.leaf, version.accepted_at) };
        Quota { first, latest: first.zip(later).map(|(first, later)| first.max(later)) }
    }
}
