//! Turns what a bureau wants to say into as few replies as the format allows. It writes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use muniment_client::LedgerRecord;
use muniment_core::follow_up::{Answer, FindingType, ReplyNote};
use muniment_core::limits::REPEATED_MAX;
use muniment_core::v1::Record;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_reader::statement::Statement;
use muniment_reader::{Error, Result};

use crate::ALWAYS;
use crate::error::{Refusal, RefusalCode, RequestError};
use crate::finding::{Finding, State};
use crate::follow_up::{Case, Decision};
use crate::read::Evaluator;
use crate::reports::{Entry, Findings, Selection, arose_in};

/// What a bureau wants to say.
#[derive(Clone, Debug)]
pub struct Replying {
    /// The bureau.
    pub bureau: BureauNumber,
    /// Its answer.
    pub answer: Answer,
    /// Its own words.
    pub text: String,
    /// Whether an explanation or denial may replace an acceptance.
    pub retract: bool,
    /// It has read the corrections up to this leaf. It accepts no record that has a later one.
    pub seen: Option<LeafIndex>,
}

/// One reply.
#[derive(Clone, Debug)]
pub struct Draft {
    /// The type that it answers.
    pub kind: FindingType,
    /// The records or the case that it answers.
    pub leaves: Vec<LeafIndex>,
    /// The records of that case which stay accepted, although this explains or denies it.
    pub still_accepted: Vec<LeafIndex>,
    /// Its records that another bureau has corrected, each with its last correction. Empty for a flood.
    pub corrected: BTreeMap<LeafIndex, LeafIndex>,
    /// Its body and references.
    pub record: Record,
}

/// The type, the submitter and the claimant. All who have a claim in a reply can then read it.
type Group = (FindingType, u32, Option<u32>);
type Groups = BTreeMap<Group, BTreeSet<LeafIndex>>;

impl Replying {
    /// The replies to some cases, and to the findings in some records. The evaluator must cover all time.
    ///
    /// # Errors
    /// If one of them does not concern the bureau or is decided, or a call fails.
    pub async fn to_leaves(
        &self,
        evaluator: &mut Evaluator<'_>,
        leaves: &BTreeSet<LeafIndex>,
        selection: &Selection,
    ) -> Result<Vec<Draft>, RequestError> {
        let (cases, leaves): (Vec<LeafIndex>, Vec<_>) =
            leaves.iter().partition(|leaf| evaluator.case(**leaf).is_ok());
        let records = evaluator.get_all(leaves).await?;

        if let Some(LedgerRecord { leaf, .. }) = records.iter().find(|found| found.is_deleted()) {
            let what = format!(
                "leaf {leaf} has expired and is deleted, so it has no finding: reply only to a case about it"
            );
            return Err(Refusal::new(RefusalCode::NoFinding, &[*leaf], what).into());
        }

        let mut drafts = Vec::new();
        for case in cases {
            drafts.extend(Box::pin(self.to_case(evaluator, case, selection)).await?);
        }

        let selection = Selection { bureau: Some(self.bureau), ..selection.clone() };
        let mut types: BTreeMap<LeafIndex, BTreeMap<FindingType, Finding>> =
            records.iter().map(|found| (found.leaf, BTreeMap::new())).collect();
        for Entry { finding, .. } in Findings::of_records(evaluator, &records, &selection).await? {
            types.entry(LeafIndex(finding.leaf)).or_default().insert(finding.kind(), finding);
        }

        for (leaf, found) in &mut types {
            drop_settled(*leaf, found)?;
            if found.len() > 1 && selection.types.is_empty() {
                found.remove(&FindingType::Form);
            }
            self.check_types(evaluator, *leaf, found, &selection)?;
        }

        let mut groups = Groups::new();
        for finding in types.values().flat_map(BTreeMap::values) {
            groups.entry(group_of(finding)).or_default().insert(LeafIndex(finding.leaf));

            // Without their acceptance, changed reports may be two findings. So a retraction answers both.
            let may_part = self.retract && finding.is_about_use() && finding.changed_by().is_some();
            let other_half = match finding.other_leaf.filter(|_| may_part && self.answer != Answer::Accept) {
                Some(leaf) => Some(evaluator.source.get(LeafIndex(leaf)).await?),
                None => self.accepted_other_half(evaluator, finding).await?,
            };
            if let Some(half) = other_half.filter(|half| !types.contains_key(&half.leaf)) {
                groups.entry((finding.kind(), half.stub.submitter.0, None)).or_default().insert(half.leaf);
            }
        }

        drafts.extend(self.drafts(evaluator, groups).await?);
        self.if_seen(drafts)
    }

    /// The other report of the same use, if this reply contradicts an acceptance of it. The two have one
    /// finding, but only a reply to the accepted report takes the acceptance back.
    async fn accepted_other_half(
        &self,
        evaluator: &Evaluator<'_>,
        finding: &Finding,
    ) -> Result<Option<LedgerRecord>> {
        let may_contradict = self.answer != Answer::Accept && finding.is_about_use();
        let Some(leaf) = finding.other_leaf.filter(|_| may_contradict) else { return Ok(None) };

        let half = evaluator.source.get(LeafIndex(leaf)).await?;
        let acceptances = self.acceptances(evaluator, &half, finding.kind(), None);
        let Some(acceptance) = acceptances.last() else { return Ok(None) };

        let named = evaluator.source.get(LeafIndex(finding.leaf)).await?;
        let is_corrected_since = evaluator.context.open_corrections(&named).last() > Some(&acceptance.leaf);
        let only_disputes_change = is_corrected_since && !self.retract;
        Ok((!only_disputes_change).then_some(half))
    }

    /// Another bureau could correct its record just before it is accepted.
    fn if_seen(&self, drafts: Vec<Draft>) -> Result<Vec<Draft>, RequestError> {
        if self.answer == Answer::Accept {
            check_seen(drafts.iter().flat_map(|draft| draft.corrected.clone()), self.seen)?;
        }
        Ok(drafts)
    }

    fn check_types(
        &self,
        evaluator: &Evaluator<'_>,
        leaf: LeafIndex,
        found: &BTreeMap<FindingType, Finding>,
        selection: &Selection,
    ) -> Result<(), Refusal> {
        let scope = evaluator.source.acts_for().map(ToString::to_string);
        let name = scope.unwrap_or_else(|| evaluator.bureaus.label(self.bureau.0));
        let types = Vec::from_iter(found.keys().map(|kind| kind.label()));
        let such = if selection.types.is_empty() && selection.claimant.is_none() { "" } else { "such " };

        match types.len() {
            0 => Err(Refusal::new(
                RefusalCode::NoFinding,
                &[leaf],
                format!(
                    "leaf {leaf} has no {such}finding that concerns {name}, and is no case against it: see `muniment \
                 finding list` and `muniment case list`. A finding is in the leaf that shows it, which may be another bureau's"
                ),
            )),
            2.. if self.answer == Answer::Accept && selection.types.is_empty() => Err(Refusal::new(
                RefusalCode::SeveralTypes,
                &[leaf],
                format!(
                    "leaf {leaf} has the findings {}: name those that you accept with --type",
                    types.join(" and ")
                ),
            )),
            _ => Ok(()),
        }
    }

    /// The reply to a case. An acceptance or a retraction also gets replies to the case's records, because the provider
    /// and the claimant can read only those.
    async fn to_case(
        &self,
        evaluator: &mut Evaluator<'_>,
        leaf: LeafIndex,
        selection: &Selection,
    ) -> Result<Vec<Draft>, RequestError> {
        let case = evaluator.case(leaf)?.clone();
        let kind = evaluator.answerable_case(self.bureau, leaf)?;

        let selects_other_type = selection.types.iter().any(|selected| *selected != kind);
        if selects_other_type || selection.claimant.is_some() {
            let what = format!(
                "case {leaf} is about {} as a whole: leave out the filters, or name its records",
                kind.label()
            );
            return Err(Refusal::new(RefusalCode::CaseAsWhole, &[leaf], what).into());
        }

        let mut references = BTreeSet::new();
        let mut accepted = Vec::new();
        let mut corrected = BTreeMap::new();
        for found in evaluator.records_of_case(leaf).await? {
            corrected.extend(evaluator.corrected_by_other(&found));
            references.extend(self.references(evaluator, &found, kind, Some(leaf))?);

            let standing = self.acceptances(evaluator, &found, kind, None);
            let is_other =
                standing.iter().any(|acceptance| !acceptance.is_replaced_by(found.leaf, &[], Some(leaf)));
            accepted.extend((is_other && self.answer != Answer::Accept).then_some(found.leaf));
        }

        if self.answer != Answer::Accept {
            for finding in evaluator.findings_of_case(&case).await? {
                let is_outside_case =
                    finding.other_leaf.is_some_and(|half| !case.about.contains(&LeafIndex(half)));
                if finding.kind() == kind && is_outside_case {
                    accepted
                        .extend(self.accepted_other_half(evaluator, &finding).await?.map(|half| half.leaf));
                }
            }
        }

        let draft = Draft { corrected, ..self.draft(kind, vec![leaf], checked(leaf, references)?) };
        if self.answer == Answer::Accept {
            // The case comes last, so that it still awaits its reply if the writing is interrupted.
            let mut drafts = Box::pin(self.to_findings_of(evaluator, &case, kind)).await?;
            drafts.push(draft);
            return Ok(drafts);
        }
        if !self.retract {
            return Ok(vec![Draft { still_accepted: accepted, ..draft }]);
        }

        let retractions = accepted.into_iter().map(|record| self.draft(kind, vec![record], BTreeSet::new()));
        Ok(std::iter::once(draft).chain(retractions).collect())
    }

    /// The same reply to a case's findings of its type. It has no text, since that is only for the case's readers.
    async fn to_findings_of(
        &self,
        evaluator: &mut Evaluator<'_>,
        case: &Case,
        kind: FindingType,
    ) -> Result<Vec<Draft>, RequestError> {
        if case.is_confidential {
            return Ok(Vec::new());
        }

        let mut groups = Groups::new();
        for finding in evaluator.findings_of_case(case).await?.iter().filter(|finding| finding.kind() == kind)
        {
            groups.entry(group_of(finding)).or_default().insert(LeafIndex(finding.leaf));
        }
        Self { text: String::new(), ..self.clone() }.drafts(evaluator, groups).await
    }

    /// The replies to the selected findings that arose in a period and have none. The evaluator must cover all
    /// time. A flood gets one reply, if that covers nothing else.
    pub async fn to_unanswered(
        &self,
        evaluator: &mut Evaluator<'_>,
        accepted: &Range<UnixMillis>,
        selection: &Selection,
    ) -> Result<Vec<Draft>, RequestError> {
        let own = Selection { bureau: Some(self.bureau), ..Selection::default() };
        // A reply for all would answer the siblings' findings too, so a department names each record.
        let may_reply_for_all = evaluator.source.acts_for().is_none() && self.answer != Answer::Accept;
        let is_flood = |leaves: &BTreeSet<LeafIndex>| may_reply_for_all && leaves.len() > REPEATED_MAX + 1;

        let mut period = accepted;
        let (mut groups, others) = loop {
            let (mut groups, mut others) = (Groups::new(), Groups::new());
            Findings::of_acceptance(evaluator, period, &own).await?.each::<Error>(
                |Entry { finding, .. }| {
                    let is_open_form = finding.kind() == FindingType::Form && finding.state() == State::Open;
                    let is_unanswered = finding.awaits_reply() || is_open_form;

                    if is_unanswered && is_selected(&finding, selection) && arose_in(&finding, accepted) {
                        groups.entry(group_of(&finding)).or_default().insert(LeafIndex(finding.leaf));
                    } else if is_unanswered || passes_reply_on(&finding) {
                        others.entry(group_of(&finding)).or_default().insert(LeafIndex(finding.leaf));
                    }
                    Ok(())
                },
            )?;

            // Only the whole inbox shows what else a reply for all would cover.
            if *period == ALWAYS || !groups.values().any(is_flood) {
                break (groups, others);
            }
            period = &ALWAYS;
        };

        let firsts: Vec<(Group, LeafIndex)> = groups
            .iter()
            .chain(&others)
            .filter_map(|(group, leaves)| Some((*group, *leaves.first()?)))
            .collect();
        let covers_no_other = |group: &Group, leaves: &BTreeSet<LeafIndex>| {
            let same = firsts.iter().filter(|(other, _)| (other.0, other.1) == (group.0, group.1));
            same.filter(|(_, first)| Some(first) <= leaves.last()).count() == 1
        };
        let floods: Vec<_> = groups
            .extract_if(.., |group, leaves| is_flood(leaves) && covers_no_other(group, leaves))
            .collect();

        let mut drafts = self.drafts(evaluator, groups).await?;
        for ((kind, ..), leaves) in floods {
            let body =
                leaves.last().map(|last| ReplyNote { is_for_all: true, ..self.note(kind) }.about(*last));
            drafts.push(Draft {
                kind,
                leaves: leaves.into_iter().collect(),
                still_accepted: Vec::new(),
                corrected: BTreeMap::new(),
                record: Record { body, ..Record::default() },
            });
        }
        self.if_seen(drafts)
    }

    /// Replies that name each record, and the corrections that they need.
    async fn drafts(&self, evaluator: &Evaluator<'_>, groups: Groups) -> Result<Vec<Draft>, RequestError> {
        // A reply has the readers of its first record, so it names only records with the same parties. Those
        // decide which departments read it.
        let mut by_readers = BTreeMap::<_, Vec<LedgerRecord>>::new();
        for (group, leaves) in groups {
            for found in evaluator.get_all(leaves).await? {
                let stated = found.record.as_ref().and_then(Statement::of);
                let names = stated.into_iter().flat_map(|stated| stated.parties).map(str::to_owned);

                let readers = (BTreeSet::from_iter(names), found.stub.confidential);
                by_readers.entry((group, readers)).or_default().push(found);
            }
        }

        let mut drafts = Vec::new();
        let mut corrected = BTreeMap::new();
        for (((kind, ..), _), records) in by_readers {
            let mut named = Vec::new();
            let mut references = BTreeSet::new();
            for found in records {
                let needed = checked(
                    found.leaf,
                    self.references(evaluator, &found, kind, None)?.into_iter().collect(),
                )?;
                if !named.is_empty() && references.len() + needed.len() >= REPEATED_MAX {
                    drafts.push(self.draft(
                        kind,
                        std::mem::take(&mut named),
                        std::mem::take(&mut references),
                    ));
                }

                references.extend(needed.into_iter().chain(named.first().map(|_| found.leaf)));
                named.push(found.leaf);
                corrected.extend(evaluator.corrected_by_other(&found));
            }
            drafts.push(self.draft(kind, named, references));
        }

        for draft in &mut drafts {
            draft.corrected =
                draft.leaves.iter().filter_map(|leaf| Some((*leaf, *corrected.get(leaf)?))).collect();
        }
        Ok(drafts)
    }

    /// The corrections of a record to which the reply refers. A denial that refers to the last one leaves the
    /// acceptance of an earlier version standing.
    fn references(
        &self,
        evaluator: &Evaluator<'_>,
        found: &LedgerRecord,
        kind: FindingType,
        through: Option<LeafIndex>,
    ) -> Result<Vec<LeafIndex>, Refusal> {
        if self.answer == Answer::Accept {
            return Ok(evaluator.context.open_corrections(found));
        }

        let leaf = found.leaf;
        let standing = self.acceptances(evaluator, found, kind, through);
        if self.retract || standing.is_empty() {
            return Ok(Vec::new());
        }

        let last = Vec::from_iter(evaluator.context.open_corrections(found).pop());
        match standing.iter().find(|acceptance| acceptance.is_replaced_by(leaf, &last, through)) {
            None => Ok(last),
            Some(acceptance) => Err(Refusal::new(
                RefusalCode::Accepted,
                &[leaf, acceptance.leaf],
                format!(
                    "you accepted leaf {leaf} in leaf {}: add --retract to take that back, or accept it again with \
                 another --text",
                    acceptance.leaf
                ),
            )),
        }
    }

    /// The bureau's acceptances of a record that a reply could retract.
    fn acceptances(
        &self,
        evaluator: &Evaluator<'_>,
        found: &LedgerRecord,
        kind: FindingType,
        through: Option<LeafIndex>,
    ) -> Vec<Decision> {
        let mut all =
            evaluator.context.follow_up.decisions(found.leaf, &evaluator.context.open_corrections(found));
        all.retain(|decision| {
            (decision.bureau, decision.kind, decision.is_retracted) == (self.bureau.0, kind, false)
                && decision.is_replaced_by(found.leaf, &[], through)
        });
        all
    }

    fn note(&self, kind: FindingType) -> ReplyNote {
        ReplyNote { answer: self.answer, is_for_all: false, kind, text: self.text.clone() }
    }

    fn draft(&self, kind: FindingType, leaves: Vec<LeafIndex>, references: BTreeSet<LeafIndex>) -> Draft {
        let body = Some(self.note(kind).about(leaves[0]));
        let references = references.into_iter().map(|leaf| leaf.0).collect();
        Draft {
            kind,
            leaves,
            still_accepted: Vec::new(),
            corrected: BTreeMap::new(),
            record: Record { references, body, ..Record::default() },
        }
    }
}

/// Leaves out those of a record's findings that no reply changes, and fails if it has no others.
fn drop_settled(leaf: LeafIndex, found: &mut BTreeMap<FindingType, Finding>) -> Result<(), Refusal> {
    let settled = Vec::from_iter(found.extract_if(.., |_, finding| !finding.takes_reply()));
    let Some((kind, finding)) = settled.first() else { return Ok(()) };

    // A flaw of form is answered only if it is named or stands alone.
    if found.keys().any(|kind| *kind != FindingType::Form) {
        return Ok(());
    }

    let what = format!(
        "a supervisor has decided {} in leaf {leaf}, so it stays {} whatever you reply: ask the supervisor to open \
         a new case",
        kind.label(),
        finding.state().name()
    );
    Err(Refusal::new(RefusalCode::Settled, &[leaf], what))
}

fn group_of(finding: &Finding) -> Group {
    (finding.kind(), finding.submitter, finding.claimant)
}

/// Whether a reply for all would reach, through this duplicate, the finding in the other side's report.
fn passes_reply_on(finding: &Finding) -> bool {
    let is_undecided = matches!(finding.state(), State::Open | State::Answered);
    finding.duplicate.is_some() && finding.reply.is_none() && is_undecided
}

/// A finding about a record's form needs no reply, and gets one only if its type is named.
fn is_selected(finding: &Finding, selection: &Selection) -> bool {
    selection.has(finding) && (finding.kind() != FindingType::Form || !selection.types.is_empty())
}

fn checked(leaf: LeafIndex, corrections: BTreeSet<LeafIndex>) -> Result<BTreeSet<LeafIndex>, Refusal> {
    if corrections.len() > REPEATED_MAX {
        return Err(Refusal::new(
            RefusalCode::TooManyCorrections,
            &[leaf],
            format!(
                "accepting leaf {leaf} would cover over {REPEATED_MAX} corrections, which no record can: explain it instead"
            ),
        ));
    }
    Ok(corrections)
}

/// Fails unless the user has seen the last correction of each record. The refusal names all of them, because
/// the leaf that it asks for also covers the earlier corrections of the other records.
pub(crate) fn check_seen(
    corrected: impl Iterator<Item = (LeafIndex, LeafIndex)>,
    seen: Option<LeafIndex>,
) -> Result<(), Refusal> {
    let unseen: BTreeMap<_, _> = corrected.filter(|(_, last)| Some(*last) > seen).collect();
    let Some(last) = unseen.values().max() else { return Ok(()) };

    let named =
        Vec::from_iter(unseen.iter().map(|(leaf, last)| format!("leaf {leaf} was corrected by leaf {last}")));
    let what = format!(
        "{}: read each with `muniment record explain`, and add --corrections-until {last} to include that",
        named.join(", ")
    );
    Err(Refusal::new(RefusalCode::Corrected, &Vec::from_iter(unseen.keys().chain([last]).copied()), what))
}

impl Evaluator<'_> {
    /// The findings in some records to which a bureau can reply, each by its record and its type.
    pub async fn answerable_findings(
        &mut self,
        bureau: BureauNumber,
        leaves: BTreeSet<LeafIndex>,
    ) -> Result<BTreeSet<(LeafIndex, FindingType)>> {
        let mut records = self.get_all(leaves).await?;
        records.retain(|found| !found.is_deleted());

        let selection = Selection { bureau: Some(bureau), ..Selection::default() };
        let findings = Findings::of_records(self, &records, &selection).await?.into_iter();

        let answerable = findings.map(|entry| entry.finding).filter(Finding::takes_reply);
        Ok(answerable.map(|finding| (LeafIndex(finding.leaf), finding.kind())).collect())
    }

    /// The type of finding that a case is about, if a bureau can reply to that case.
    ///
    /// # Errors
    /// If the case is unknown, closed, or not against that bureau.
    pub fn answerable_case(&self, bureau: BureauNumber, leaf: LeafIndex) -> Result<FindingType, Refusal> {
        let case = self.case(leaf)?;

        // A reply would disclose a confidential case, which an auditor can read even if it is the accused.
        let ground = case.ground.as_ref().filter(|ground| ground.bureau == bureau && !case.is_confidential);
        let Some(ground) = ground else {
            let name = self.bureaus.label(bureau.0);
            let what = format!(
                "case {leaf} is not against {name}, and only the accused can reply: see `muniment case list`"
            );
            return Err(Refusal::new(RefusalCode::NotAccused, &[leaf], what));
        };

        self.ensure_case_is_open(leaf)?;
        Ok(ground.kind)
    }

    /// Another bureau's record with its last correction, if it has one.
    pub(crate) fn corrected_by_other(&self, found: &LedgerRecord) -> Option<(LeafIndex, LeafIndex)> {
        let last = self.context.open_corrections(found).pop()?;
        (Some(found.stub.submitter) != self.source.caller()).then_some((found.leaf, last))
    }
}
