//! Gives a record's findings the decisions of people: acceptances, and the closings of cases.
//!
//! A decision is about the record as the decider saw it, and stands until a person changes it. So it never depends
//! on a later correction, or on the other half of the exchange.

use muniment_client::LedgerRecord;
use muniment_core::follow_up::FindingType;
use muniment_reader::corrections::Correction;
use muniment_reader::statement::{CONSUMER, PROVIDER, Statement};

use super::Context;
use super::judge::Judge;
use crate::finding::{Decided, Finding, Ruling, State, Values};
use crate::follow_up::{DecidedBy, Decision};
use crate::view::View;

impl Context {
    /// Whether a record would have a finding for a decision to be about.
    pub(crate) fn has_subject_for(&self, found: &LedgerRecord, decision: &Decision) -> bool {
        Judge::new(self, found).is_some_and(|judge| judge.subject(decision).is_some())
    }
}

impl Judge<'_> {
    pub(super) fn add_decisions(&self, view: &mut View) {
        let corrections = self.context.open_corrections(self.found);
        let decisions = self.context.follow_up.decisions(self.found.leaf, &corrections);

        // They come oldest first, so the latest acceptance and the latest closing remain.
        let mut established = Vec::new();
        for decision in decisions.iter().filter(|decision| self.is_impartial(decision)) {
            let subject = self.subject(decision);
            let Some(finding) = finding_for(decision, subject.as_ref(), &mut view.findings) else { continue };

            apply(decision, self.changed_by(decision, finding), finding);
            established.extend(subject.map(|subject| (decision.leaf.0, subject)));
        }

        for finding in view.findings.iter_mut().filter(|finding| finding.state() == State::Established) {
            let decided_in = finding.decision().map(|decided| decided.leaf);
            if let Some((_, subject)) = established.iter().find(|(leaf, _)| Some(*leaf) == decided_in) {
                show_as_decided(finding, subject);
            }
        }
    }

    /// No supervisor decides its own dispute.
    fn is_impartial(&self, decision: &Decision) -> bool {
        match decision.source {
            DecidedBy::Acceptance(_) => true,
            DecidedBy::Case(_) | DecidedBy::WithheldCase => {
                !self.context.is_own_dispute(decision.decider, decision.bureau, self.found)
            }
        }
    }

    /// Whether a decision is about the record with this correction.
    fn has_seen(&self, decision: &Decision, correction: &Correction) -> bool {
        let is_own_record = decision.decider == self.found.stub.submitter.0;

        if decision.establishes() && !is_own_record {
            // Another bureau could slip a correction in, so the decision names those that it includes.
            decision.covered.contains(&correction.leaf)
        } else {
            correction.leaf < decision.leaf
        }
    }

    /// The corrections that the bureau concerned can read, and that a decision does not include.
    fn unseen(&self, decision: &Decision) -> impl Iterator<Item = &Correction> {
        self.context.corrections.of(self.found).filter(move |correction| {
            let is_readable = !correction.is_hidden || correction.submitter.0 == decision.bureau;
            is_readable && !self.has_seen(decision, correction)
        })
    }

    /// The latest record that has changed a finding since a decision.
    fn changed_by(&self, decision: &Decision, finding: &Finding) -> Option<u64> {
        // No correction changes how a record was submitted.
        if finding.kind() == FindingType::Form {
            return None;
        }

        let corrected = self.unseen(decision).last().map(|correction| correction.leaf.0);
        let covered = finding.late_paperwork.map(|paperwork| paperwork.leaf);
        let is_back_within_quota = finding.kind() == FindingType::OverQuota && finding.is_corrected;
        let current = is_back_within_quota.then(|| self.context.corrections.current(self.found)).flatten();
        let excess = current.and_then(|current| self.excess(&current).or_else(|| self.excess(self.stated)));
        let recounted = excess.map(|excess| excess.last_change.0);
        let later = corrected.max(covered).max(recounted).filter(|leaf| *leaf > decision.leaf.0);

        // A supervisor may leave out the accused's own corrections, which could otherwise keep a case open.
        let slipped_in = corrected.filter(|_| !finding.is_in_own_record());
        later.or(slipped_in)
    }

    /// The finding as the decider saw it. `None` if there was nothing to decide.
    fn subject(&self, decision: &Decision) -> Option<Finding> {
        let (seen, _) = self.versions(|correction| self.has_seen(decision, correction));
        let noticed = seen.findings.iter().find(|finding| finding.key() == decision.key());

        // The accused does not escape a case by correcting its own name out of its record.
        let as_stated = || self.unnoticed(decision, &self.versions(|_| false).0);
        let is_own_record = decision.bureau == seen.submitter;
        let subject = noticed.cloned().or_else(|| self.unnoticed(decision, &seen));
        let mut subject = subject.or_else(|| as_stated().filter(|_| is_own_record))?;

        // Even a correction that is hidden from the bureau must not change the values that others are shown.
        subject.is_outdated = self.unseen(decision).next().is_some();
        if self.context.corrections.of(self.found).any(|correction| !self.has_seen(decision, correction)) {
            subject.decided_values = seen.current(self.found).and_then(Statement::of).map(Values::from);
        }
        Some(subject)
    }

    /// The subject of a decision that one record's flags do not show. Some findings need the other half or a
    /// recount, and a supervisor may find a misuse that has no flag.
    fn unnoticed(&self, decision: &Decision, seen: &View) -> Option<Finding> {
        let record = seen.current(self.found)?;
        let statement = Statement::of(record)?;
        let (parties, side) = seen.parties.as_ref()?;

        let mut finding = Finding::from_stub(self.found, decision.kind);
        let is_others_report = decision.bureau != seen.submitter && !statement.exchange.is_empty();
        let sides: &[usize] = match decision.kind {
            _ if finding.is_about_pair() && is_others_report => &[1 - side],
            _ if !finding.is_about_use() || !statement.is_use => &[],
            _ if decision.ruling == Ruling::Upheld => &[CONSUMER, PROVIDER],
            FindingType::OverQuota if is_others_report && decision.establishes() => &[CONSUMER],
            _ => &[],
        };

        let mut concerned = sides.iter().map(|side| &parties[*side]);
        finding.name.clone_from(&concerned.find(|party| party.accused() == Some(decision.bureau))?.name);
        finding.bureau = Some(decision.bureau);
        finding.occurred_ms = record.occurred_at.unwrap_or_default().from_ms;

        if finding.is_about_use() {
            finding.provider = parties[PROVIDER].accused().filter(|provider| *provider != decision.bureau);
        }
        if decision.bureau != seen.submitter {
            finding.claimant = Some(seen.submitter);
        }
        Some(finding)
    }
}

/// Gives a finding a decision. `changed_by` is the latest record that has changed the finding since.
pub(super) fn apply(decision: &Decision, changed_by: Option<u64>, finding: &mut Finding) {
    let decided = Decided {
        leaf: decision.leaf.0,
        decider: decision.decider,
        ruling: decision.ruling.into(),
        text: decision.text.clone(),
        changed_by,
    };

    let accepts_claim = decision.ruling == Ruling::Accepted && finding.is_claim();
    finding.was_established |= accepts_claim || decision.ruling == Ruling::Upheld;
    finding.first_decided_in.get_or_insert(decision.leaf.0);
    finding.accepted_ms = finding.accepted_ms.max(decision.accepted_at.0);

    match decision.source {
        DecidedBy::Acceptance(_) if decision.is_retracted => {}
        DecidedBy::Acceptance(_) => finding.acceptance = Some(decided),
        DecidedBy::WithheldCase => {
            finding.closing = Some(decided);
            finding.is_closing_withheld = true;
        }
        DecidedBy::Case(case) => {
            finding.closing = Some(decided);
            finding.is_closing_withheld = false;
            finding.case = Some(case);
        }
    }
}

/// The finding that a decision applies to. Its `subject` is added if the record has no such finding yet.
fn finding_for<'a>(
    decision: &Decision,
    subject: Option<&Finding>,
    findings: &'a mut Vec<Finding>,
) -> Option<&'a mut Finding> {
    let known = findings.iter().position(|finding| finding.key() == decision.key());

    match (known, subject) {
        // Nobody has established what only a later correction shows. A supervisor's finding can be accepted, though.
        (Some(known), None) if decision.establishes() && findings[known].flags != 0 => None,
        (Some(known), _) => findings.get_mut(known),
        (None, Some(subject)) => {
            findings.push(Finding { decided_values: None, is_outdated: false, ..subject.clone() });
            findings.last_mut()
        }
        (None, None) => None,
    }
}

/// No correction enlarges or moves what was established.
fn show_as_decided(finding: &mut Finding, subject: &Finding) {
    finding.name.clone_from(&subject.name);
    finding.provider = subject.provider;
    finding.flags = subject.flags;
    finding.occurred_ms = subject.occurred_ms;
    finding.decided_values.clone_from(&subject.decided_values);
    finding.is_outdated = subject.is_outdated;
}
