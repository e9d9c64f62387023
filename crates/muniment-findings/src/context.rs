//! The core: makes a record's view from the names, corrections, grants, replies and cases that it is given.

mod decided;
mod misuse;
mod parallel;
mod quota;
mod version;

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::limits::CLAIMED_TIME_MS;
use muniment_core::v1::Record;
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, Nature, RulesVersion, UnixMillis};
use muniment_ledger::rules::Rechecked;

use self::parallel::RowTotals;
pub(crate) use self::quota::Counting;
use self::version::{JUDGED, Recheck, Version};
use crate::corrections::copies::is_late_misuse;
use crate::corrections::{Correction, Corrections, with_corrections};
use crate::finding::{Finding, Standing};
use crate::follow_up::FollowUp;
use crate::grants::{Cited, Grants};
use crate::licences::{Licences, WantedLicences};
use crate::names::Owners;
use crate::recount::Recount;
use crate::statement::Statement;
use crate::view::{Remark, View};

pub(crate) struct Context {
    pub(crate) owners: Owners,
    pub(crate) corrections: Corrections,
    pub(crate) follow_up: FollowUp,
    pub(crate) grants: Grants,
    pub(crate) licences: Licences,
    /// By grant. One that could not be recounted is missing.
    pub(crate) recounts: BTreeMap<LeafIndex, Recount>,
    /// The rows under the grants that run parallel to those.
    pub(crate) row_totals: BTreeMap<LeafIndex, RowTotals>,
    /// When any data set was updated or withdrawn. Stubs show that, so all readers agree on it.
    pub(crate) catalogue_changes: BTreeSet<UnixMillis>,
    /// When rules version 4 was last approved. `None` if the ledger was founded with it.
    pub(crate) upgraded_at: Option<UnixMillis>,
}

/// The grants and licences that views need, and the grants that are to be recounted.
#[derive(Debug, Default)]
pub(crate) struct Needs {
    pub(crate) grants: BTreeSet<LeafIndex>,
    pub(crate) recounts: BTreeSet<LeafIndex>,
    pub(crate) licences: WantedLicences,
    /// Whether they need the times of the catalogue's changes.
    pub(crate) catalogue: bool,
    /// The earliest time at which a copy of one of the records may have been accepted and corrected.
    pub(crate) copied_since: Option<UnixMillis>,
    /// The claimed times of the records that may repeat a forgotten report.
    pub(crate) late: BTreeSet<UnixMillis>,
}

impl Context {
    pub(crate) fn new(owners: Owners, corrections: Corrections, follow_up: FollowUp) -> Self {
        Self {
            owners,
            corrections,
            follow_up,
            grants: Grants::default(),
            licences: Licences::default(),
            recounts: BTreeMap::new(),
            row_totals: BTreeMap::new(),
            catalogue_changes: BTreeSet::new(),
            upgraded_at: None,
        }
    }

    /// Adds what a record's view needs besides names and corrections. Returns whether there is any.
    pub(crate) fn needs(&mut self, found: &LedgerRecord, needs: &mut Needs) -> bool {
        self.corrections.note_first(found);
        needs.licences.add(found, &self.owners.today) | self.needs_grants(found, needs)
    }

    fn needs_grants(&self, found: &LedgerRecord, needs: &mut Needs) -> bool {
        let (verdict, mut corrections) = (found.stub.verdict, self.corrections.of(found).peekable());
        if corrections.peek().is_none()
            && self.follow_up.cases_about(found.leaf).next().is_none()
            && verdict.0 & Rechecked::FLAGS.with(Flag::A09).with(Flag::A10).0 == 0
        {
            return false;
        }
        let Some(statement) = found.record.as_ref().and_then(Statement::of) else { return false };
        let citations = corrections.filter(|it| it.name() == "authorisation");
        let cited: Vec<_> = citations
            .filter_map(|it| it.value.trim().parse().ok())
            .map(LeafIndex)
            .chain(statement.cited)
            .collect();
        needs.grants.extend(&cited);
        needs.catalogue |=
            verdict.has(Flag::A10) && self.corrections.of(found).any(|it| it.new_start().is_some());
        needs.recounts.extend(statement.cited.filter(|_| self.may_exceed(found)));
        let copied_since = verdict.has(Flag::S03).then(|| {
            UnixMillis(found.stub.occurred_at.min(found.stub.accepted_at).0.saturating_sub(CLAIMED_TIME_MS))
        });
        needs.copied_since = needs.copied_since.into_iter().chain(copied_since).min();
        let is_late = is_late_misuse(found)
            && (found.stub.rules < RulesVersion::FOLLOW_UP
                || Some(found.stub.occurred_at) < self.upgraded_at);
        needs.late.extend(is_late.then_some(found.stub.occurred_at));
        !cited.is_empty() || copied_since.is_some() || is_late
    }

    /// A record's view. What it [needs](Self::needs) must have been supplied.
    pub(crate) fn view(&mut self, found: &LedgerRecord) -> View {
        let mut view = self.follow(found, None, |_| true);
        self.recheck_licence(found, &mut view);
        let decided = self.decided(found, &mut view);
        view.corrections = self.corrections.printed(found);
        let mut findings = std::mem::take(&mut view.findings);
        findings.retain_mut(|finding| {
            let accused = finding.bureau.filter(|_| finding.standing() == Standing::Claim);
            let Some(accused) = accused.filter(|it| *it != view.submitter) else { return true };
            let may_read = self.may_read(accused, found);
            if view.corrections.is_empty() {
                // A bureau that has lost the name cannot read the record, or answer for it.
                finding.bureau = finding.bureau.filter(|_| may_read);
                return true;
            }
            let is_seen = may_read
                && self
                    .follow(found, Some(accused), |it| !it.is_hidden)
                    .findings
                    .iter()
                    .any(|it| it.key() == finding.key());
            view.remarks.extend((!is_seen).then_some(Remark::UnseenCorrection));
            is_seen
        });
        view.findings = findings;
        self.add_follow_up(found, &mut view, decided);
        view
    }

    /// Whether a bureau is sure to be able to read a report.
    pub(crate) fn may_read(&self, bureau: u32, found: &LedgerRecord) -> bool {
        let Some(stated) = found.record.as_ref().and_then(Statement::of) else { return false };
        // The grants of other records may not have been read.
        let is_corrected = || self.corrections.of(found).next().is_some();
        let is_party = || matches!(self.grants.cited(stated.cited, found.leaf), Cited::Open(it) if it.is_party(bureau, &self.owners.today));
        self.is_named(bureau, found) || is_corrected() && is_party()
    }

    /// Whether a bureau submitted a record, or owns one of its stated parties. All its readers agree on that,
    /// whichever grants they can read.
    pub(crate) fn is_named(&self, bureau: u32, found: &LedgerRecord) -> bool {
        let mut parties = found.record.as_ref().and_then(Statement::of).into_iter().flat_map(|it| it.parties);
        found.stub.submitter.0 == bureau
            || parties.any(|name| self.owners.is_owner(BureauNumber(bureau), name))
    }

    /// A record with all its corrections.
    pub(crate) fn corrected_record(&self, found: &LedgerRecord) -> Option<Record> {
        with_corrections(found, self.corrections.of(found))
    }

    /// A record with the corrections that all its readers can read.
    pub(crate) fn as_others_see(&self, found: &LedgerRecord) -> Option<Record> {
        with_corrections(found, self.corrections.of(found).filter(|it| !it.is_hidden))
    }

    /// Judges a record and each of its corrected versions. With `reader`, it uses only the grants which that
    /// bureau can read.
    fn follow(
        &mut self,
        found: &LedgerRecord,
        reader: Option<u32>,
        is_used: impl Fn(&Correction) -> bool,
    ) -> View {
        let Some(record) = &found.record else { return View::unread(found) };
        let mut version = Version::stated(found, record);
        if let Some(verdict) = self.by_corrected_terms(found, record, version.flags, reader) {
            version.set_flags(verdict, Recheck::Done);
        }
        let mut view = self.judge(found, &version, reader);
        let form = misuse::form(found, &view);
        // A correction's own corrections apply to the original.
        let applies = |it: &&Correction| found.stub.kind != Kind::Corrected.number() && is_used(it);
        let corrections: Vec<Correction> = self.corrections.of(found).filter(applies).cloned().collect();
        let (mut earlier, mut unusable) = (BTreeMap::new(), BTreeSet::new());
        for correction in &corrections {
            let Some(record) = correction.applied_to(found, &version.record) else {
                // The reason of a correction is no value of the original.
                unusable.extend(Some(correction.name()).filter(|name| *name != "reason"));
                continue;
            };
            unusable.remove(correction.name());
            version = self.corrected(found, &version, (correction, record), reader);
            let mut next = self.judge(found, &version, reader);
            if version.recheck == Recheck::Unreliable {
                // Flags of other values may keep a finding, but not make one.
                next.findings.retain(|it| view.findings.iter().any(|before| before.key() == it.key()));
            }
            set_aside(std::mem::replace(&mut view, next).findings, &mut earlier);
        }
        set_aside(self.settle_quota(found, &version.record, &mut view), &mut earlier);
        let is_unknown = matches!(version.recheck, Recheck::Withheld | Recheck::Unreliable);
        if is_unknown || JUDGED.iter().any(|field| unusable.contains(field)) {
            view.findings.iter_mut().chain(earlier.values_mut()).for_each(|it| it.is_not_rechecked = true);
            view.remarks.insert(Remark::NotRechecked);
        }
        let is_decision =
            Kind::from_number(found.stub.kind).is_some_and(|kind| kind.row().nature != Nature::Fact);
        view.remarks.extend((is_decision && !corrections.is_empty()).then_some(Remark::DecisionStands));
        view.remarks.extend((!unusable.is_empty()).then_some(Remark::NotUnderstood));
        view.findings.iter().for_each(|it| drop(earlier.remove(&(it.key(), it.occurred_ms))));
        view.findings.extend(earlier.into_values().chain(form));
        view.rechecked = (version.recheck == Recheck::Done).then_some(version.standing_flags());
        View { corrected: (version.since != found.leaf).then(|| version.record.into_owned()), ..view }
    }
}

impl View {
    /// The view of a record of which only the stub is known.
    const fn unread(found: &LedgerRecord) -> Self {
        Self {
            leaf: found.leaf,
            submitter: found.stub.submitter.0,
            voice: None,
            corrections: Vec::new(),
            rechecked: None,
            findings: Vec::new(),
            remarks: BTreeSet::new(),
            replies: Vec::new(),
            cases: Vec::new(),
            decided: Vec::new(),
            corrected: None,
            parties: None,
            changed_at: found.stub.accepted_at,
        }
    }
}

/// Keeps the facts among the findings of a replaced version, by their key and time.
fn set_aside(findings: Vec<Finding>, earlier: &mut BTreeMap<((i32, Option<u32>), u64), Finding>) {
    for finding in findings.into_iter().filter(|it| it.standing() == Standing::Fact) {
        let away = Finding { standing: Standing::CorrectedAway.into(), is_not_rechecked: false, ..finding };
        earlier.entry((away.key(), away.occurred_ms)).or_insert(away);
    }
}
