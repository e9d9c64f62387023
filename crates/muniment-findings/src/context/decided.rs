//! Adds a record's replies and cases to its view, and the facts that acceptances and upheld cases make.
//!
//! Such a fact rests on the record and the corrections that its decision covers, and not on the other half of
//! the exchange. So no later record can make it vanish.

use std::sync::Arc;

use muniment_client::LedgerRecord;
use muniment_core::follow_up::FindingType;
use muniment_core::terms::cited;
use muniment_core::v1::Record;
use muniment_core::{LeafIndex, UnixMillis};

use super::Context;
use crate::corrections::with_corrections;
use crate::finding::{Established, Finding, Standing};
use crate::follow_up::{Case, DecidedBy, Decision, Doubt};
use crate::grants::Cited;
use crate::names::Party;
use crate::statement::{CONSUMER, PROVIDER, Statement};
use crate::view::View;

/// The types that only the other half of an exchange can show.
const OF_PAIRS: [FindingType; 2] = [FindingType::Missing, FindingType::Differs];

impl Context {
    /// The corrections of a record that all its readers can read.
    pub(crate) fn open_corrections(&self, found: &LedgerRecord) -> Vec<LeafIndex> {
        self.corrections.of(found).filter(|it| !it.is_hidden).map(|it| it.leaf).collect()
    }

    /// The last of those and its acceptance, or else the record's.
    fn last_change(&self, found: &LedgerRecord) -> (LeafIndex, UnixMillis) {
        let last = self.corrections.of(found).filter(|it| !it.is_hidden).last();
        last.map_or((found.leaf, found.stub.accepted_at), |it| (it.leaf, it.accepted_at))
    }

    /// The findings that decisions make, each with its version of the record. Takes the claims that they
    /// settle out of the view.
    pub(super) fn decided(&mut self, found: &LedgerRecord, view: &mut View) -> Vec<(Finding, Record)> {
        if self.follow_up.replies_to(found.leaf).is_empty()
            && self.follow_up.cases_about(found.leaf).next().is_none()
        {
            return Vec::new();
        }
        let corrections = self.open_corrections(found);
        let mut decisions = self.follow_up.decisions(found.leaf, &corrections);
        // Of several, the first that stands is the fact.
        decisions.sort_by_key(|it| {
            std::cmp::Reverse((!it.is_retracted, it.covered == corrections, it.established(), it.leaf))
        });
        let mut all: Vec<(Finding, Record)> = Vec::new();
        for decision in decisions {
            let is_outdated = decision.covered != corrections;
            let Some((mut finding, record)) = self.decide(found, view, decision, is_outdated) else {
                continue;
            };
            let mut same = all.iter().map(|(it, _)| it).filter(|it| it.key() == finding.key());
            if same.clone().any(|it| it.occurred_ms == finding.occurred_ms) {
                continue;
            }
            if finding.standing() == Standing::Fact && same.any(|it| it.standing() == Standing::Fact) {
                finding.set_standing(Standing::CorrectedAway);
            }
            all.push((finding, record));
        }
        view.findings.retain(|claim| !all.iter().any(|(it, _)| it.settles(claim)));
        all
    }

    fn decide(
        &mut self,
        found: &LedgerRecord,
        current: &View,
        decision: Decision,
        mut is_outdated: bool,
    ) -> Option<(Finding, Record)> {
        let mut version = self.follow(found, None, |it| decision.covered.contains(&it.leaf));
        // The accused must not escape a case by correcting its own name out of its record.
        if decision.established() == Established::Case
            && decision.bureau == version.submitter
            && claim_in(found, &version, &decision).is_none()
        {
            (version, is_outdated) = (self.follow(found, None, |_| false), true);
        }
        let (claim, record) = (claim_in(found, &version, &decision)?, version.current(found)?.clone());
        let is_withdrawn = !OF_PAIRS.contains(&decision.kind)
            && decision.bureau != version.submitter
            && (is_outdated || decision.kind == FindingType::OverQuota && self.is_settled_excess(found))
            && !current.findings.iter().any(|it| it.key() == claim.key());
        let standing = match (decision.is_retracted, is_withdrawn) {
            (true, _) => Standing::Retracted,
            (false, true) => Standing::CorrectedAway,
            (false, false) => Standing::Fact,
        };
        let (standing, established) = (standing.into(), decision.established().into());
        let mut finding =
            Finding { standing, established, is_outdated, accepted_ms: decision.accepted_at.0, ..claim };
        match decision.source {
            DecidedBy::Acceptance(reply) => finding.reply = Some(reply.replied()),
            DecidedBy::Case { supervisor, .. }
                if supervisor == decision.bureau || self.is_party(supervisor, found, decision.leaf) =>
            {
                return None;
            }
            DecidedBy::Case { mark, .. } => finding.case = Some(mark),
        }
        Some((finding, record))
    }

    /// Whether a bureau submitted a record or its grant, or answers for a name in them: as the record was
    /// stated, or as it was corrected before a leaf.
    pub(crate) fn is_party(&mut self, bureau: u32, found: &LedgerRecord, before: LeafIndex) -> bool {
        let earlier = self.corrections.of(found).filter(|it| !it.is_hidden && it.leaf < before);
        let corrected = with_corrections(found, earlier);
        let mut is_party_of = |record: &Record| {
            let grant = match self.grants.cited(cited(record), found.leaf) {
                Cited::Open(history) => Some(history.latest.authorisation()),
                _ => None,
            };
            let granted = grant.into_iter().flat_map(|it| [it.grantor.as_str(), &it.grantee]);
            grant.is_some_and(|it| it.submitter.0 == bureau)
                || Statement::of(record).into_iter().flat_map(|it| it.parties).chain(granted).any(|name| {
                    let party = self.owners.party(name.to_owned(), found.leaf, found.stub.occurred_at);
                    [party.owner, party.owner_then].contains(&Some(bureau))
                })
        };
        found.stub.submitter.0 == bureau || found.record.iter().chain(&corrected).any(&mut is_party_of)
    }

    /// A case as it stands for one of its records.
    pub(crate) fn judged_case(&mut self, mut case: Case, found: &LedgerRecord) -> Case {
        let (accused, supervisor) = (case.accused(), case.supervisor);
        if let Some((closing, accused)) = case.closing.as_mut().zip(accused)
            && (accused.0 == supervisor || self.is_party(supervisor, found, closing.leaf))
        {
            closing.doubt.get_or_insert(Doubt::Party);
        }
        case
    }

    /// Completes a view, whose findings are final.
    pub(super) fn add_follow_up(
        &mut self,
        found: &LedgerRecord,
        view: &mut View,
        decided: Vec<(Finding, Record)>,
    ) {
        for (finding, record) in decided {
            view.decided.push((view.findings.len(), record));
            view.findings.push(finding);
        }
        let cases: Vec<Case> = self.follow_up.cases_about(found.leaf).cloned().collect();
        view.cases = cases.into_iter().map(|case| self.judged_case(case, found)).collect();
        view.cases.extend(self.follow_up.cases.get(&found.leaf).cloned());
        let (leaf, submitter) = (found.leaf, view.submitter);
        let changed = self.last_change(found);
        let marks: Vec<_> = view.cases.iter().map(Case::mark).collect();
        for finding in &mut view.findings {
            if finding.established() != Established::Acceptance || finding.standing() == Standing::Retracted {
                self.follow_up.answer(finding, submitter, changed);
            }
            finding.mark_case(&marks);
        }
        let other = view.other_side(found).and_then(Party::accused).filter(|it| *it != submitter);
        let of_pairs = other.into_iter().flat_map(|bureau| OF_PAIRS.map(|kind| (bureau, kind)));
        let concerned = view.findings.iter().filter_map(|it| Some((it.bureau?, it.kind()))).chain(of_pairs);
        let for_all = concerned.clone().filter_map(|(bureau, kind)| {
            let since = if bureau == submitter { leaf } else { changed.0 };
            self.follow_up.for_all((submitter, bureau, kind), leaf, (since, UnixMillis(0)))
        });
        let named = self
            .follow_up
            .replies_to(leaf)
            .iter()
            .filter(|reply| concerned.clone().any(|it| it == (reply.bureau, reply.note.kind)));
        let mut replies: Vec<_> = named
            .chain(for_all)
            .chain(view.cases.iter().flat_map(|it| &it.replies))
            .map(Arc::clone)
            .collect();
        replies.sort_unstable_by_key(|it| it.leaf);
        replies.dedup_by_key(|it| it.leaf);
        view.replies = replies;
    }
}

/// The claim that a decision makes a fact. A view lacks those that need the other half or a recount, and a
/// supervisor may find a misuse that has no flag.
fn claim_in(found: &LedgerRecord, version: &View, decision: &Decision) -> Option<Finding> {
    let Decision { kind, bureau, .. } = *decision;
    let mut same = version.findings.iter().filter(|it| it.key() == (kind.into(), Some(bureau)));
    if let Some(stated) = same.find(|it| matches!(it.standing(), Standing::Fact | Standing::Claim)) {
        // Accepting its own fact adds nothing. An upheld one is counted apart, where no correction removes
        // it.
        let adds = stated.standing() == Standing::Claim || decision.established() == Established::Case;
        return Some(stated.clone()).filter(|_| adds && kind != FindingType::Form);
    }
    let (record, (parties, _)) = (version.current(found)?, version.parties.as_ref()?);
    let (statement, is_own) = (Statement::of(record)?, bureau == version.submitter);
    let is_accused = |party: &&Party| party.accused() == Some(bureau);
    let party = match (kind, decision.established()) {
        (FindingType::Form, _) => None,
        _ if OF_PAIRS.contains(&kind) => version.other_side(found).filter(|_| !is_own).filter(is_accused),
        _ if !statement.is_use => None,
        (_, Established::Case) => [&parties[CONSUMER], &parties[PROVIDER]].into_iter().find(is_accused),
        (FindingType::OverQuota, _) if statement.side.is_some() && !is_own => {
            Some(&parties[CONSUMER]).filter(is_accused)
        }
        _ => None,
    }?;
    Some(Finding {
        leaf: found.leaf.0,
        kind: kind.into(),
        name: party.name.clone(),
        bureau: Some(bureau),
        claimant: Some(version.submitter)
            .filter(|_| !is_own && (OF_PAIRS.contains(&kind) || decision.established() != Established::Case)),
        occurred_ms: record.occurred_at.unwrap_or_default().from_ms,
        ..Finding::default()
    })
}

impl View {
    /// The party that owes the other half, if the record reports a side of an exchange.
    fn other_side(&self, found: &LedgerRecord) -> Option<&Party> {
        let (parties, side) = self.parties.as_ref()?;
        Statement::of(found.record.as_ref()?).filter(|it| !it.exchange.is_empty()).map(|_| &parties[1 - side])
    }
}
