//! The use that goes beyond a quota, by the recount of the grant that it cites.

use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::v1::Record;
use muniment_core::{Flag, Verdict};
use muniment_reader::statement::CONSUMER;

use super::Context;
use super::judge::Judge;
use super::notice::Use;
use super::version::Version;
use crate::finding::{Finding, FindingType, LatePaperwork};
use crate::grants::{Cited, History};
use crate::recount::{Excess, Overrun, Recount};
use crate::view::{Remark, View, Voice};

/// A correction of one of these can bring rows under a quota.
const COUNTED: [&str; 8] =
    ["rows", "provider", "consumer", "outcome", "side", "exchange", "authorisation", "occurred_at"];

impl Context {
    /// Whether a record's grant must be recounted to know if it exceeds the quota.
    pub(super) fn may_exceed(&self, found: &LedgerRecord) -> bool {
        found.stub.verdict.has(Flag::A09)
            || self.corrections.of(found).any(|correction| COUNTED.contains(&correction.name()))
    }
}

impl Judge<'_> {
    fn recount(&self, version: &Record) -> Option<&Recount> {
        self.context.recounts.get(&cited(version)?)
    }

    fn has_whole_recount(&self, version: &Record) -> bool {
        self.recount(version).is_some_and(|recount| !recount.is_partial)
    }

    /// How the report has exceeded the quota of the grant that a version of it cites.
    pub(super) fn excess(&self, version: &Record) -> Option<&Excess> {
        self.recount(version)?.excesses.get(&self.found.leaf).filter(|_| self.context.may_exceed(self.found))
    }

    /// The finding, if the report had exceeded the quota by the time of this version.
    pub(super) fn over_quota(&self, used: &Use<'_>) -> Option<Finding> {
        let record = &*used.version.record;
        let excess = self.excess(record).filter(|excess| excess.since <= used.version.since)?;
        let mut finding = self.finding(FindingType::OverQuota, used, CONSUMER, Verdict::NONE.with(Flag::A09));

        // A claim concerns only a bureau that can make the same recount.
        let concerned = Judge { reader: finding.bureau, ..*self };
        if finding.is_claim() && !matches!(concerned.cited(record), Cited::Open(_)) {
            finding.bureau = None;
        }

        match excess.remaining {
            Some(overrun) => finding.late_paperwork = self.later_quota(used, overrun),
            None => finding.is_corrected = true,
        }

        let is_cleared = finding.is_corrected || finding.late_paperwork.is_some();
        (!is_cleared || self.has_whole_recount(record)).then_some(finding)
    }

    /// The first late record that has room for an overrun, at the time of the use.
    fn later_quota(&self, used: &Use<'_>, overrun: Overrun) -> Option<LatePaperwork> {
        let record = &*used.version.record;

        let covering = self.candidates(used, overrun.rows).filter_map(|grant| {
            let is_cited = used.statement.cited == Some(grant.granted.leaf);
            let rows = if is_cited { overrun.quota_rows.saturating_add(overrun.rows) } else { overrun.rows };
            self.first_cover(grant, record, rows)?.late_for(self.found, record, used.version.has_other_object)
        });
        covering.min_by_key(|paperwork| paperwork.leaf)
    }

    /// Explains a flag A09 that makes no finding, and says which rows no recount has seen.
    pub(super) fn remark_on_quota(&self, current: &Version<'_>, view: &mut View) {
        let is_flagged = self.found.stub.verdict.has(Flag::A09) && view.voice != Some(Voice::ThirdParty);
        let is_excess = |finding: &Finding| finding.kind() == FindingType::OverQuota && !finding.is_corrected;

        if is_flagged && !view.findings.iter().any(is_excess) {
            let is_within = self.has_whole_recount(self.stated)
                && self.excess(self.stated).is_none_or(|excess| excess.remaining.is_none());
            view.remarks.insert(if is_within { Remark::NotConfirmedByRecount } else { Remark::NotRecounted });
        }

        // A recount leaves out the reports from before its grant.
        let is_uncounted = |grant: &History| {
            grant.granted.leaf > self.found.leaf || !self.has_whole_recount(&current.record)
        };
        let cites_another = cited(&current.record) != cited(self.stated);
        if let Cited::Open(grant) = self.cited(&current.record)
            && cites_another
            && grant.has_quota()
            && is_uncounted(grant)
        {
            view.remarks.insert(Remark::NotRecounted);
        }
    }
}
