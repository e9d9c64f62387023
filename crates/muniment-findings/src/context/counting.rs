//! Turns the reports that cite a grant into the input of its [`Recount`].

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, RandomState};

use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::v1::Record;
use muniment_core::{Flag, LeafIndex, UnixMillis};

use super::Context;
use super::judge::Judge;
use super::parallel::Movable;
use crate::grants::Cited;
use crate::recount::{Account, Counted, Recount};
use crate::statement::{CONSUMER, Statement, folded_id};

/// The reports of one grant that have been read so far.
#[derive(Default)]
pub(crate) struct Counting {
    versions: Vec<Counted>,
    movable: BTreeMap<Account, Movable>,
    hasher: RandomState,
}

/// A report, or what a correction made of it.
struct Recorded {
    record: Record,
    leaf: LeafIndex,
    accepted_at: UnixMillis,
}

impl Counting {
    pub(crate) fn finish(self) -> Recount {
        Recount::of(self.versions)
    }
}

impl Context {
    /// Adds a report that cites the grant. Reports must come in the order of their leaves.
    pub(crate) fn count(&mut self, found: &LedgerRecord, counting: &mut Counting) {
        self.corrections.note_first(found);

        if let Some(judge) = Judge::new(self, found)
            && !self.corrections.is_retry(found)
        {
            judge.count(counting);
        }
    }
}

impl Judge<'_> {
    /// A version counts if the rules would count it, and it says that the grantee or its processor got the rows.
    fn count(&self, counting: &mut Counting) {
        let LedgerRecord { leaf: report, stub, .. } = *self.found;
        let Some(stated) = Statement::of(self.stated) else { return };
        let Cited::Open(grant) = self.context.grants.cited(stated.cited, report) else { return };
        let terms = grant.before(report);

        let versions = self.counted_versions(&stated);
        let citing =
            versions.iter().map(|version| &version.record).filter(|record| cited(record) == stated.cited);
        let account = (stub.submitter.0, stated.speaker);
        let room = self.room_elsewhere(citing, account, counting.movable.entry(account).or_default());

        for Recorded { record, leaf, accepted_at } in &versions {
            let Some(statement) = Statement::of(record) else { continue };
            let rules = self.recheck(Some(&terms), record);
            let is_under_grant = statement.cited == stated.cited && !rules.verdict.has(Flag::A07);
            let counts = is_under_grant && statement.is_served() && rules.takes_rows;

            let quota_at =
                |leaf, accepted_at| grant.quota_rows(record, leaf, accepted_at, &self.context.corrections);
            let first_quota = quota_at(report, stub.accepted_at);
            let later_quota = if *leaf == report { first_quota } else { quota_at(*leaf, *accepted_at) };

            counting.versions.push(Counted {
                account: (stub.submitter.0, statement.speaker),
                exchange: counting.hasher.hash_one(folded_id(statement.exchange)),
                rows: if counts { statement.rows } else { 0 },
                report,
                since: *leaf,
                first_quota_rows: first_quota,
                quota_rows: first_quota.zip(later_quota).map(|(first, later)| first.max(later)),
                room,
            });
        }
    }

    /// The versions of a report that its consumer can read, and so can recount.
    fn counted_versions(&self, stated: &Statement<'_>) -> Vec<Recorded> {
        let LedgerRecord { leaf, stub, .. } = *self.found;
        let is_consumer = self.context.owners.is_owner(stub.submitter, stated.parties[CONSUMER]);

        let corrections = self.context.corrections.of(self.found);
        let mut versions =
            vec![Recorded { record: self.stated.clone(), leaf, accepted_at: stub.accepted_at }];

        for correction in corrections.filter(|correction| is_consumer || !correction.is_hidden) {
            let previous = &versions[versions.len() - 1].record;
            if let Some(record) = correction.applied_to(self.found, previous) {
                versions.push(Recorded {
                    record,
                    leaf: correction.leaf,
                    accepted_at: correction.accepted_at,
                });
            }
        }
        versions
    }
}
