//! The findings that only both halves of an exchange can show: `missing`, `differs`, and that two
//! findings are about one use.

use std::collections::HashMap;

use muniment_client::LedgerRecord;
use muniment_core::limits::{FUTURE_MS, LATE_REPORT_MS};
use muniment_core::{LeafIndex, UnixMillis};
use muniment_reader::Result;
use muniment_reader::statement::{Statement, folded_id};

use super::days::{DaySet, Days};
use super::decided_uses::{DecidedUses, Joined, place};
use super::exchange::{Exchange, Status};
use super::report::Report;
use super::{both_sides, providers_cover};
use crate::context::Context;
use crate::finding::{Finding, FindingType};
use crate::follow_up::{FollowUp, Origin};

/// A submitter, and the [ID](Report::id) of its report.
type SubmittedId = (u32, (bool, String));

/// Gives each exchange its findings, once all reports of a period have been added.
#[derive(Default)]
pub struct Claims {
    /// The IDs under which a submitter has corrections that the other side cannot read. That side would pair
    /// the reports differently, so the submitter makes no claim under these, around those days.
    obscured: HashMap<SubmittedId, DaySet>,
    /// The IDs that a submitter's corrected reports have had, each with its days and the report's last correction.
    corrected: HashMap<SubmittedId, Vec<(Days, u64)>>,
    decided: DecidedUses,
    joined: Joined,
}

impl Claims {
    pub(crate) fn add(&mut self, found: &LedgerRecord, report: &Report, context: &Context) -> Result<()> {
        self.note_obscured(found, report, context);
        self.note_corrected(report);
        self.decided.add(report)
    }

    fn note_corrected(&mut self, report: &Report) {
        if report.corrections.is_empty() {
            return;
        }

        for said in report.earlier.iter().chain([&report.said_today()]) {
            let versions =
                self.corrected.entry((report.submitter, (report.is_delivery, said.id()))).or_default();
            versions.push((said.days(), report.last_change()));
        }
    }

    /// Call this after the last report, and before the first exchange is judged.
    pub(crate) fn complete(&mut self, context: &Context) -> Result<()> {
        self.joined = std::mem::take(&mut self.decided).join(&context.owners.today)?;
        Ok(())
    }

    fn note_obscured(&mut self, found: &LedgerRecord, report: &Report, context: &Context) {
        let has_hidden = || context.corrections.of(found).any(|correction| correction.is_hidden);
        let is_obscure = !report.corrections.is_empty() && (report.is_unseen || has_hidden());
        if !is_obscure {
            return;
        }

        let Some(seen) = context.as_others_see(found) else { return };
        let seen_id =
            Statement::of(&seen).map(|statement| (report.is_delivery, folded_id(statement.exchange)));

        for id in seen_id.into_iter().chain([report.id()]) {
            let days = self.obscured.entry((report.submitter, id)).or_default();
            days.insert(report.days());
            days.insert(Days::of_record(&seen));
        }
    }

    fn is_obscured(&self, report: &Report) -> bool {
        let window = report.days().window(report.is_delivery);
        self.obscured.get(&(report.submitter, report.id())).is_some_and(|days| days.touches(window))
    }

    /// Gives an exchange its findings. No half is missing before it is due at `now`.
    pub fn judge(&self, exchange: &mut Exchange, follow_up: &FollowUp, now: UnixMillis) {
        for finding in exchange.reports.iter_mut().flat_map(|report| &mut report.findings) {
            if let Some(joined) = self.joined.get(&place(finding)) {
                finding.clone_from(joined);
            }
        }

        if exchange.status() == Status::ThirdParty {
            exchange.findings =
                exchange.reports.iter_mut().flat_map(|report| report.take_lasting_findings(None)).collect();
            return;
        }

        providers_cover::apply(exchange);

        let own = exchange.own_reports().len();
        let mut findings: Vec<Finding> = exchange.reports[..own]
            .iter_mut()
            .flat_map(|report| std::mem::take(&mut report.findings))
            .collect();
        both_sides::join(&mut findings, |finding| exchange.report_of(finding));

        if exchange.may_lack_half() {
            // A decision may have named the other half, and only that half shows whether a claim is corrected.
            for finding in &mut findings {
                finding.is_state_uncertain = true;
            }
            exchange.findings = findings;
            return;
        }

        // A report brings along only those of these findings that a person has decided.
        let mut claims = self.claims(exchange, now);
        for decided in findings.iter_mut().filter(|finding| finding.is_about_pair()) {
            let is_same = |claim: &mut Finding| claim.leaf == decided.leaf && claim.key() == decided.key();
            let claim = claims.extract_if(.., is_same).next();

            decided.is_corrected = claim.is_none();
            decided.other_leaf = claim.and_then(|claim| claim.other_leaf);
        }

        // Among reports that share an ID, the true other half may be an expired one.
        if exchange.reports.iter().any(|report| report.may_lack_half) {
            claims.clear();
        }

        for claim in &mut claims {
            let Some(report) = exchange.reports.iter().find(|report| report.leaf == claim.leaf) else {
                continue;
            };

            claim.is_state_uncertain = exchange.may_be_siblings;
            follow_up.answer(claim, &self.origin(claim, report));
            claim.mark_case(&report.cases);
        }

        findings.append(&mut claims);
        exchange.findings = findings;
    }

    /// A bureau causes a claim itself by reporting its half, or by correcting that half or taking it away.
    fn origin(&self, claim: &Finding, report: &Report) -> Origin {
        let window = report.days().window(report.is_delivery);
        let versions = claim.bureau.and_then(|bureau| self.corrected.get(&(bureau, report.id())));
        let near = versions.into_iter().flatten().filter(|(days, _)| days.touches(window));
        let caused_by = near.map(|(_, correction)| *correction).chain(claim.other_leaf).max();

        let is_missing = claim.kind() == FindingType::Missing;
        let due_at = deadlines(report).into_iter().max().filter(|_| is_missing);

        Origin {
            changed_by: LeafIndex(report.last_change()),
            changed_at: UnixMillis(report.corrected_ms),
            caused_by: LeafIndex(caused_by.unwrap_or(report.leaf)),
            due_at: due_at.unwrap_or_default(),
            provider: report.stated_provider,
        }
    }

    /// What an exchange's reports claim against each other's sides, as they stand today.
    fn claims(&self, exchange: &Exchange, now: UnixMillis) -> Vec<Finding> {
        let mut claims = Vec::new();
        let lacks_half = |report: &Report| !report.is_failed && is_due(report, now);
        match (exchange.status(), &exchange.reports[..]) {
            // A report that is only contradicted by another exchange's half has no half of its own.
            (status, [report, ..]) if status == Status::OneSided || exchange.is_claim => {
                claims.extend(
                    self.claim(report, None).filter(|_| lacks_half(report) && !exchange.may_be_corrected),
                );
            }
            (Status::Matched | Status::Mismatched, [one, other])
                if one.contradicts(other) || is_late_by(one, other) || is_late_by(other, one) =>
            {
                // Whether halves with other parties are compared depends on third records, which the accused
                // may not see. So each makes a claim only if it would also make one alone.
                let is_pair = one.party_keys() == other.party_keys();
                let halves =
                    [(one, other), (other, one)].into_iter().filter(|(half, _)| is_pair || lacks_half(half));
                claims.extend(halves.filter_map(|(report, other)| self.claim(report, Some(other))));
            }
            _ => {}
        }
        claims
    }

    /// A report's claim against its other side: that `other` differs, or else that there is no other half.
    fn claim(&self, report: &Report, other: Option<&Report>) -> Option<Finding> {
        let party = report.other();
        let claimant = Some(report.submitter);

        let is_own = [party.owner, party.owner_then, other.map(|other| other.submitter)].contains(&claimant);
        if is_own || self.is_obscured(report) {
            return None;
        }

        Some(Finding {
            leaf: report.leaf,
            kind: if other.is_some() { FindingType::Differs } else { FindingType::Missing }.into(),
            submitter: report.submitter,
            name: party.name.clone(),
            bureau: party
                .accused()
                .filter(|owner| !report.is_unseen && other.is_none_or(|other| other.submitter == *owner)),
            claimant,
            other_leaf: other.map(|other| other.leaf),
            occurred_ms: report.from_ms,
            noticed_ms: report.accepted_ms.max(other.map_or(0, |other| other.accepted_ms)),
            accepted_ms: report.changed_ms.max(other.map_or(0, |other| other.changed_ms)),
            ..Finding::default()
        })
    }
}

/// Whether the other side has had a day since the ledger accepted a report, and since its claimed time.
pub(crate) fn is_due(report: &Report, now: UnixMillis) -> bool {
    deadlines(report).iter().all(|deadline| now > *deadline)
}

/// The times after which a report without its other half is judged differently.
pub fn deadlines(report: &Report) -> [UnixMillis; 2] {
    [report.changed_ms, report.last_ms].map(|ms| UnixMillis(ms.saturating_add(LATE_REPORT_MS)))
}

/// Whether an access is on time by its own claimed time, but late by its partner's.
fn is_late_by(report: &Report, partner: &Report) -> bool {
    !(report.is_delivery || report.is_historic || report.is_late())
        && report.from_ms > partner.last_ms.saturating_add(FUTURE_MS)
        && report.accepted_ms > partner.last_ms.saturating_add(LATE_REPORT_MS)
}
