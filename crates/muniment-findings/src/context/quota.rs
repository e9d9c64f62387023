//! Connects a record's view with the recount of the grant that it cites.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};

use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::v1::Record;
use muniment_core::{Flag, LeafIndex};
use muniment_ledger::rules::recheck;

use super::Context;
use super::parallel::Movable;
use crate::finding::{Finding, FindingType, Standing};
use crate::grants::Cited;
use crate::names::Party;
use crate::recount::{Account, Counted, Excess, Recount};
use crate::statement::{Statement, folded_id};
use crate::view::{Remark, View, Voice};

/// The reports of one grant that have been read so far.
#[derive(Default)]
pub(crate) struct Counting {
    versions: Vec<Counted>,
    hidden_by: BTreeSet<u32>,
    movable: BTreeMap<Account, Movable>,
    hasher: RandomState,
}

impl Counting {
    pub(crate) fn finish(self) -> Recount {
        Recount::of(self.versions, self.hidden_by)
    }
}

impl Context {
    /// Whether a record's grant must be recounted to know if it exceeds the quota.
    pub(super) fn may_exceed(&self, found: &LedgerRecord) -> bool {
        found.stub.verdict.has(Flag::A09)
            || self
                .corrections
                .of(found)
                .any(|it| matches!(it.name(), "rows" | "provider" | "outcome" | "side"))
    }

    /// Adds each version of a report that cites the grant. A version counts if the rules would count it, and
    /// it says that the grantee or its processor got the rows.
    pub(crate) fn count(&mut self, found: &LedgerRecord, counting: &mut Counting) {
        self.corrections.note_first(found);
        let Some(stated) = &found.record else { return };
        let Some(first) = Statement::of(stated).filter(|_| !self.corrections.is_retry(found)) else {
            return;
        };
        let mut versions = vec![(stated.clone(), (found.leaf, found.stub.accepted_at))];
        for correction in self.corrections.of(found) {
            let record = correction.applied_to(found, &versions[versions.len() - 1].0);
            versions.extend(record.map(|record| (record, (correction.leaf, correction.accepted_at))));
            counting.hidden_by.extend(correction.is_hidden.then_some(found.stub.submitter.0));
        }
        let account = (found.stub.submitter.0, first.side.unwrap_or_default());
        let citing = versions.iter().map(|(record, _)| record).filter(|it| cited(it) == cited(stated));
        let room = self.room_elsewhere(found, citing, account, counting.movable.entry(account).or_default());
        let Cited::Open(history) = self.grants.cited(cited(stated), found.leaf) else { return };
        let (grant, names) = (history.before(found.leaf), self.owners.names_at(found.leaf));
        for (record, recorded @ (since, _)) in &versions {
            let Some(it) = Statement::of(record) else { continue };
            let rules = recheck(Some(&grant), names, found.leaf, &found.stub, record);
            let quota =
                |at| history.quota_rows(record, at, &self.corrections).map(|it| it.saturating_add(room));
            let first_quota_rows = quota(versions[0].1);
            let quota_rows = if *since == found.leaf { first_quota_rows } else { quota(*recorded) };
            let counts = it.cited == cited(stated)
                && it.is_served()
                && rules.takes_rows
                && !rules.verdict.has(Flag::A07);
            counting.versions.push(Counted {
                account: (found.stub.submitter.0, it.side.unwrap_or_default()),
                exchange: counting.hasher.hash_one(folded_id(it.exchange)),
                rows: if counts { it.rows } else { 0 },
                report: found.leaf,
                since: *since,
                first_quota_rows,
                quota_rows: first_quota_rows.zip(quota_rows).map(|(first, later)| first.max(later)),
            });
        }
    }

    fn recount(&self, found: &LedgerRecord) -> Option<&Recount> {
        self.recounts.get(&cited(found.record.as_ref()?)?)
    }

    fn excess(&self, found: &LedgerRecord) -> Option<Excess> {
        self.recount(found)?.excesses.get(&found.leaf).copied().filter(|_| self.may_exceed(found))
    }

    /// Whether corrections have brought a report back within the quota.
    pub(super) fn is_settled_excess(&self, found: &LedgerRecord) -> bool {
        self.excess(found).is_some_and(|it| !it.remains)
    }

    /// Whether a report exceeded the quota by the time of one of its versions. A claim needs an accused that
    /// can make the same recount.
    pub(super) fn exceeds(
        &self,
        found: &LedgerRecord,
        version: LeafIndex,
        consumer: &Party,
        reader: Option<u32>,
    ) -> bool {
        let submitter = found.stub.submitter.0;
        let can_recount = |bureau: u32| {
            let cited = self.grants.cited(found.record.as_ref().and_then(cited), found.leaf);
            matches!(cited, Cited::Open(it) if it.is_party(bureau, &self.owners.today))
                && self.recount(found).is_some_and(|it| !it.hidden_by.contains(&submitter))
        };
        self.excess(found).is_some_and(|it| it.since <= version)
            && reader.or(consumer.owner).is_none_or(|accused| accused == submitter || can_recount(accused))
    }

    /// Takes out a finding that corrections have brought within the quota, and explains an A09 without one.
    pub(super) fn settle_quota(
        &self,
        found: &LedgerRecord,
        current: &Record,
        view: &mut View,
    ) -> Vec<Finding> {
        let remains = self.excess(found).is_some_and(|it| it.remains);
        let is_excess = |it: &Finding| it.kind() == FindingType::OverQuota;
        let settled = view
            .findings
            .extract_if(.., |it| is_excess(it) && !remains)
            .filter(|it| it.standing() == Standing::Fact)
            .collect();
        if found.stub.verdict.has(Flag::A09)
            && view.voice != Some(Voice::ThirdParty)
            && !view.findings.iter().any(is_excess)
        {
            let remark = if self.recount(found).is_none() || remains {
                Remark::NotRecounted
            } else {
                Remark::NotConfirmedByRecount
            };
            view.remarks.insert(remark);
        }
        // A recount finds a grant's reports by their stated citation.
        let moved_to = cited(current).filter(|it| Some(*it) != found.record.as_ref().and_then(cited));
        if matches!(self.grants.cited(moved_to, found.leaf), Cited::Open(it) if it.has_quota()) {
            view.remarks.insert(Remark::NotRecounted);
        }
        settled
    }
}
