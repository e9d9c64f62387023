//! What one version of a record shows: its voice, and its findings.

use muniment_core::v1::Outcome;
use muniment_core::{Flag, Verdict};
use muniment_reader::Party;
use muniment_reader::statement::{CONSUMER, PROVIDER, Speaker, Statement};
use muniment_state_machine::rules::Rechecked;

use super::cover::Cover;
use super::judge::Judge;
use super::version::{Recheck, Version};
use super::withdrawn::WITHDRAWN;
use crate::finding::{Finding, FindingType};
use crate::grants::Cited;
use crate::view::{Remark, View, Voice};

/// The flags of a use that say nothing about its form.
const OF_USE: Verdict = Verdict(Rechecked::FLAGS.0 | WITHDRAWN.0).with(Flag::A09);

/// A version that reports a use of data or of a licence.
pub(super) struct Use<'a> {
    pub(super) version: &'a Version<'a>,
    pub(super) statement: Statement<'a>,
    pub(super) parties: &'a [Party; 2],
}

impl Judge<'_> {
    /// The view of one version, without the findings about its form and about earlier versions.
    pub(super) fn notice(&self, version: &Version<'_>) -> View {
        let mut view =
            View { voice: Some(Voice::Own), changed_at: version.accepted_at, ..View::unread(self.found) };
        let Some(statement) = Statement::of(&version.record) else { return view };

        let party = |name: &str| self.context.owners.party(name.to_owned(), self.found.leaf, version.start());
        let parties = statement.parties.map(party);
        let voices = parties.each_ref().map(|party| Voice::of(party, view.submitter));
        let side = match statement.speaker {
            Speaker::Provider => PROVIDER,
            Speaker::Consumer => CONSUMER,
            Speaker::Either => Voice::stronger_side(voices),
        };

        if version.recheck == Recheck::Done {
            view.rechecked = Some(Verdict(self.other_flags(version).0 | version.outside_grant.0));
        }
        // Neither the old licence's flags nor their absence hold for another one.
        if statement.is_of_licence() && version.has_other_object {
            view.remarks.insert(Remark::NotRechecked);
        }

        let counts = voices[side] != Voice::ThirdParty && !self.context.corrections.is_retry(self.found);
        if statement.is_use && counts {
            self.notice_use(&Use { version, statement, parties: &parties }, &mut view);
        }

        View { voice: Some(voices[side]), parties: Some((parties, side)), ..view }
    }

    fn notice_use(&self, used: &Use<'_>, view: &mut View) {
        let outside_grant = self.outside_grant(used, view);
        let has_grant = outside_grant.is_none();
        view.findings.extend(outside_grant);

        if used.statement.is_served() {
            let withdrawn = self.withdrawn(used, has_grant, &mut view.remarks);
            view.findings.extend(self.over_quota(used));
            view.findings.extend(withdrawn);
        }
    }

    /// The finding about a use or a request that had no cover when it happened.
    fn outside_grant(&self, used: &Use<'_>, view: &mut View) -> Option<Finding> {
        let flags = used.version.outside_grant;
        let kind = match used.statement.outcome {
            _ if flags == Verdict::NONE => return None,
            Outcome::Failed => return None,
            Outcome::Refused => FindingType::Attempt,
            Outcome::Succeeded | Outcome::Unspecified => FindingType::OutsideGrant,
        };

        let is_passed_on = flags.has(Flag::A11);
        let mut finding = self.finding(kind, used, if is_passed_on { PROVIDER } else { CONSUMER }, flags);
        if is_passed_on && let Cited::Open(grant) = self.cited(&used.version.record) {
            let grantor = Some(grant.grantor(&self.context.owners.today).0);
            finding.provider = grantor.filter(|_| grantor != finding.bureau);
        }

        // Only the grants that the name's owner can read count, so that it sees the same state as a supervisor.
        let owner = self.context.owners.today.owner(&finding.name).map(|owner| owner.0);
        let concerned = Judge { reader: owner, ..*self };

        let cover = match concerned.cover(used) {
            Cover::None => self.cover_of_passed_on(used, owner),
            cover => cover,
        };

        match cover {
            Cover::None => {
                // The recipient of passed-on data cannot read the grantor's later records.
                let may_be_passed_on = !flags.has(Flag::A01) && !flags.has(Flag::A07);
                let has_lost_name = finding.bureau.is_some() && finding.bureau != owner;
                let is_withheld = matches!(self.cited(&used.version.record), Cited::Withheld);
                let may_be_siblings = self.context.department.is_some();
                Some(Finding {
                    is_state_uncertain: is_withheld && (has_lost_name || may_be_passed_on || may_be_siblings),
                    ..finding
                })
            }
            Cover::ByParallelGrant => {
                view.remarks.insert(Remark::CoveredByAnotherGrant);
                None
            }
            Cover::ByCorrectedGrant => {
                view.rechecked = Some(self.other_flags(used.version));
                None
            }
            Cover::Afterwards(paperwork) => {
                view.rechecked = Some(self.other_flags(used.version));
                Some(Finding { late_paperwork: Some(paperwork), ..finding })
            }
        }
    }

    /// A finding that concerns the party on one side of a use. It is the submitter's claim, unless that answers for
    /// the party, or did at the claimed time.
    pub(super) fn finding(&self, kind: FindingType, used: &Use<'_>, side: usize, flags: Verdict) -> Finding {
        let party = &used.parties[side];
        let submitter = self.found.stub.submitter.0;
        let is_own = party.is_answered_by(submitter);
        let bureau = if is_own { Some(submitter) } else { party.accused() };

        Finding {
            name: party.name.clone(),
            bureau,
            provider: used.parties[PROVIDER].accused().filter(|provider| Some(*provider) != bureau),
            claimant: (!is_own).then_some(submitter),
            flags: flags.0,
            occurred_ms: used.version.start().0,
            noticed_ms: used.version.accepted_at.0,
            accepted_ms: used.version.accepted_at.0,
            ..Finding::from_stub(self.found, kind)
        }
    }

    /// The finding about the record's other flags. X01 is the ledger's fault, not the submitter's.
    pub(super) fn form(&self, stated: &View) -> Option<Finding> {
        let is_use = Statement::of(self.stated).is_some_and(|statement| statement.is_use);
        let excluded = if is_use { OF_USE } else { Verdict::NONE }.with(Flag::X01);

        let flags = self.found.stub.verdict.flags().filter(|flag| !excluded.has(*flag));
        let flags = flags.fold(Verdict::NONE, Verdict::with);
        if flags == Verdict::NONE || stated.voice == Some(Voice::ThirdParty) {
            return None;
        }

        let reused_ids = self.context.reused_ids.get(&self.found.stub.submitter);
        let only_reuses_id = flags == Verdict::NONE.with(Flag::S03);
        let is_corrected = only_reuses_id
            && reused_ids.is_some_and(|ids| ids.is_resolved(self.found, &self.context.corrections));

        // The first report with that ID may have been corrected, and have expired since.
        if only_reuses_id && !is_corrected && self.context.is_accepted_near_floor(self.found) {
            return None;
        }

        Some(Finding {
            bureau: Some(stated.submitter),
            flags: flags.0,
            is_corrected,
            ..Finding::from_stub(self.found, FindingType::Form)
        })
    }
}
