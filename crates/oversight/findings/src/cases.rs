//! Lists the cases, and checks a supervisor's records before they are written.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::follow_up::CaseGround;
use muniment_core::limits::REPEATED_MAX;
use muniment_core::v1::record::Body;
use muniment_core::v1::{CaseClosed, Leaf, Record};
use muniment_core::{BureauNumber, LeafIndex, UnixMillis, v1};
use muniment_reader::Result;

use crate::error::{Refusal, RefusalCode, RequestError};
use crate::finding::{Finding, FindingType};
use crate::follow_up::{Case, CaseState};
use crate::packed;
use crate::read::Evaluator;
use crate::replying::check_seen;
use crate::reports::{Findings, Selection};
use crate::view::View;

/// A case that awaits the reply of the accused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AwaitingCase {
    /// Its leaf.
    pub leaf: LeafIndex,
    /// The bureau that opened it.
    pub supervisor: u32,
    /// The bureau that it is against.
    pub accused: u32,
    /// Its deadline.
    pub answer_by: UnixMillis,
}

packed!(AwaitingCase { leaf, supervisor, accused, answer_by });

impl AwaitingCase {
    /// Whether it is open or overdue.
    #[must_use]
    pub fn state(&self, now: UnixMillis) -> CaseState {
        if self.answer_by < now { CaseState::Overdue } else { CaseState::Open }
    }
}

/// The record that opens a case, with the consequences that its supervisor may not expect.
#[derive(Debug)]
pub struct Opening {
    /// Its body.
    pub record: Record,
    /// The records to which the supervisor is a party. A closing decides nothing for those.
    pub void_for: Vec<LeafIndex>,
    /// The records that have no such finding about the accused. A closing changes none of their other findings.
    pub without_finding: Vec<LeafIndex>,
}

impl Evaluator<'_> {
    /// The cases that await a reply, oldest first.
    #[must_use]
    pub fn awaiting_cases(&self) -> Vec<AwaitingCase> {
        let awaiting = self.cases().filter(|case| case.awaits_reply()).filter_map(|case| {
            let ground = case.ground.as_ref()?;
            Some(AwaitingCase {
                leaf: case.leaf,
                supervisor: case.supervisor,
                accused: ground.bureau.0,
                answer_by: ground.answer_by,
            })
        });
        awaiting.collect()
    }

    /// The cases that the caller may read, oldest first. Only [`Self::judged_cases`] knows what their
    /// closings decide.
    pub fn cases(&self) -> impl Iterator<Item = &Case> {
        self.context.follow_up.cases.values()
    }

    /// Whether there are cases that the caller may not read, besides confidential ones.
    #[must_use]
    pub const fn has_withheld_cases(&self) -> bool {
        self.context.follow_up.last_withheld_case.is_some()
    }

    /// The case at a leaf.
    ///
    /// # Errors
    /// If the caller can read none there.
    pub fn case(&self, leaf: LeafIndex) -> Result<&Case, Refusal> {
        let what = || format!("leaf {leaf} is no case that you may read: see `muniment case list`");
        let judged = self.context.judged_cases.get(&leaf);
        judged
            .or_else(|| self.context.follow_up.cases.get(&leaf))
            .ok_or_else(|| Refusal::new(RefusalCode::NoCase, &[leaf], what()))
    }

    /// Fails unless a case can still be answered and closed.
    pub fn ensure_case_is_open(&self, leaf: LeafIndex) -> Result<(), Refusal> {
        let Some(closing) = self.case(leaf)?.closing_in_words() else { return Ok(()) };

        let what = format!("case {leaf} is closed already, {closing}. Only a new case can decide it again");
        Err(Refusal::new(RefusalCode::Closed, &[leaf], what))
    }

    /// The upheld cases that a case's closing would replace for some record. Call [`Self::closing`] first.
    pub fn reviewed_by(&self, leaf: LeafIndex) -> impl Iterator<Item = LeafIndex> {
        let review = self.case(leaf).ok();
        self.context
            .judged_cases
            .values()
            .filter(move |case| review.is_some_and(|review| review.reviews(case)))
            .map(|case| case.leaf)
    }

    /// A bureau's replies that name a record or a case, or answer a record through its case.
    pub fn replies_by(&self, bureau: BureauNumber, leaf: LeafIndex) -> impl Iterator<Item = LeafIndex> {
        let replies = self.context.follow_up.replies_to(leaf);
        replies.iter().filter(move |reply| reply.bureau == bureau.0).map(|reply| reply.leaf)
    }

    /// The present state of some cases, oldest first. The evaluator must cover the time since their first record.
    pub async fn judged_cases(&mut self, is_wanted: impl Fn(&Case) -> bool) -> Result<Vec<Case>> {
        let wanted: Vec<LeafIndex> =
            self.cases().filter(|case| is_wanted(case)).map(|case| case.leaf).collect();
        Box::pin(self.link_leaves(self.records_to_judge(&wanted))).await?;

        let records = self.get_all(self.records_to_judge(&wanted)).await?;
        self.read_cited(&records).await?;
        let records: BTreeMap<_, _> = records.into_iter().map(|found| (found.leaf, found)).collect();

        let judge = |leaf| self.context.judged_case(&self.context.follow_up.cases[leaf], &records);
        let judged: Vec<Case> = wanted.iter().map(judge).collect();

        self.context.judged_cases.extend(judged.iter().map(|case| (case.leaf, case.clone())));
        Ok(judged)
    }

    /// A private case decides nothing, and so needs none.
    fn records_to_judge(&self, cases: &[LeafIndex]) -> BTreeSet<LeafIndex> {
        let cases = cases.iter().map(|leaf| &self.context.follow_up.cases[leaf]);
        cases.filter(|case| case.ground.is_some()).flat_map(|case| case.about.iter().copied()).collect()
    }

    /// Judges the cases that some views need. Their other records can be older than all that this evaluator covers.
    pub(crate) async fn read_cases(&mut self, mut wanted: BTreeSet<LeafIndex>) -> Result<()> {
        wanted.retain(|leaf| !self.context.judged_cases.contains_key(leaf));

        let openings = self.get_all(wanted.clone()).await?;
        let Some(first) = openings.iter().map(first_named).min() else { return Ok(()) };
        let since = self.source.get(first).await?.stub.accepted_at;

        let mut wider = Box::pin(Evaluator::of_submitter(self.source, since, self.citizens_bureau())).await?;
        Box::pin(wider.judged_cases(|case| wanted.contains(&case.leaf))).await?;

        self.context.judged_cases.append(&mut wider.context.judged_cases);
        Ok(())
    }

    /// The findings in a case's records that concern the accused.
    pub async fn findings_of_case(&mut self, case: &Case) -> Result<Vec<Finding>, RequestError> {
        let records = self.records_of_case(case.leaf).await?;
        let selection = Selection { bureau: case.accused(), ..Selection::default() };
        let found = Findings::of_records(self, &records, &selection).await?;
        Ok(found.into_iter().map(|entry| entry.finding).collect())
    }

    /// Drafts the record that opens a case.
    ///
    /// # Errors
    /// If there are too many leaves, one does not concern the accused, the deadline is too far, or a call
    /// fails.
    pub async fn opening(
        &mut self,
        ground: &CaseGround,
        leaves: &BTreeSet<LeafIndex>,
    ) -> Result<Opening, RequestError> {
        let records = self.records_for_case(ground, leaves).await?;

        let accused = ground.bureau.0;
        let caller = self.source.caller().map_or(0, |caller| caller.0);
        let own = records.iter().filter(|found| self.context.is_own_dispute(caller, accused, found));
        let void_for = own.map(|found| found.leaf).collect();

        let without_finding = Box::pin(self.without_finding(ground, &records)).await?;

        let body = Some(ground.about(records.iter().map(|found| found.leaf.0).collect()));
        Ok(Opening { record: Record { body, ..Record::default() }, void_for, without_finding })
    }

    /// Reads the records of a new case, and fails as [`Self::opening`] does.
    pub async fn records_for_case(
        &mut self,
        ground: &CaseGround,
        leaves: &BTreeSet<LeafIndex>,
    ) -> Result<Vec<LedgerRecord>, RequestError> {
        if leaves.len() > REPEATED_MAX {
            let what = format!("a case has at most {REPEATED_MAX} records: open several");
            return Err(Refusal::new(RefusalCode::TooManyRecords, &[], what).into());
        }

        // Otherwise the record would be a private case, which the accused cannot read.
        if CaseGround::parse(&ground.to_string()).is_none() {
            let what = "the deadline is after the year 9999 in UTC: give an earlier one".to_owned();
            return Err(Refusal::new(RefusalCode::PastDeadline, &[], what).into());
        }

        let records = self.get_all(leaves.iter().copied()).await?;
        self.read_cited(&records).await?;

        let accused = ground.bureau.0;
        let is_concerned = |found: &LedgerRecord| {
            // A deleted report no longer shows its parties.
            found.is_deleted()
                || self.context.is_named(accused, found)
                || self.context.may_read(accused, found)
        };
        if let Some(other) = records.iter().find(|found| !is_concerned(found)) {
            let leaf = other.leaf;
            let name = self.bureaus.label(accused);
            let what = format!(
                "leaf {leaf} is no record of {name}, and names none of its parties: check the leaf and --against"
            );
            return Err(Refusal::new(RefusalCode::NotConcerned, &[leaf], what).into());
        }
        Ok(records)
    }

    /// The readable records that have no finding of a case's type about its accused.
    async fn without_finding(
        &mut self,
        ground: &CaseGround,
        records: &[LedgerRecord],
    ) -> Result<Vec<LeafIndex>> {
        let accused = ground.bureau.0;
        let has_finding = |view: &View| match ground.kind {
            // No view shows these, but they never concern a report's own submitter.
            FindingType::Missing | FindingType::Differs => view.submitter != accused,
            kind => view.findings.iter().any(|finding| finding.key() == (kind, Some(accused))),
        };

        let readable = Vec::from_iter(records.iter().filter(|found| found.record.is_some()).cloned());
        let views = self.views(&readable).await?;
        Ok(views.iter().filter(|view| !has_finding(view)).map(|view| view.leaf).collect())
    }

    /// The record that closes a case. If it upholds the case, it covers the corrections up to `seen`. Also
    /// returns the accused's records that it upholds without all of their corrections. [`Self::case`] then has the
    /// records for which it decides nothing.
    ///
    /// # Errors
    /// If the case is unknown or closed, there are later corrections, or a call fails.
    pub async fn closing(
        &mut self,
        leaf: LeafIndex,
        (outcome, finding): (v1::Result, String),
        seen: Option<LeafIndex>,
    ) -> Result<(Record, Vec<LeafIndex>), RequestError> {
        let about = self.case(leaf)?.about.clone();
        Box::pin(self.judged_cases(|case| case.leaf == leaf || !case.about.is_disjoint(&about))).await?;

        self.ensure_case_is_open(leaf)?;
        let case = self.case(leaf)?;

        let (references, uncovered) = match case.accused().filter(|_| outcome == v1::Result::Upheld) {
            Some(accused) => {
                let records = self.records_of_case(leaf).await?;
                if let Some(first) = records.first() {
                    Box::pin(self.context.corrections.fetch_targets(self.source, first.stub.accepted_at))
                        .await?;
                }
                self.upheld_corrections(&records, accused, seen)?
            }
            None => Default::default(),
        };

        let closed = CaseClosed { case: Some(Leaf { index: leaf.0 }), result: outcome.into(), finding };
        let references = references.into_iter().map(|correction| correction.0).collect();
        Ok((Record { references, body: Some(Body::CaseClosed(closed)), ..Record::default() }, uncovered))
    }

    /// A claimant's corrections are all covered, or the closing is refused: a part of them could give values
    /// that nobody saw. The accused's must not keep its case open, so those that are late or do not fit are
    /// left out, and their records are returned.
    fn upheld_corrections(
        &self,
        records: &[LedgerRecord],
        accused: BureauNumber,
        seen: Option<LeafIndex>,
    ) -> Result<(BTreeSet<LeafIndex>, Vec<LeafIndex>), Refusal> {
        let (own, others): (Vec<_>, Vec<_>) =
            records.iter().partition(|found| found.stub.submitter == accused);
        let is_unseen =
            |found: &&LedgerRecord| self.corrected_by_other(found).is_some_and(|(_, last)| Some(last) > seen);
        if seen.is_none() || others.iter().any(is_unseen) {
            check_seen(records.iter().filter_map(|found| self.corrected_by_other(found)), seen)?;
        }

        let mut covered =
            BTreeSet::from_iter(others.into_iter().flat_map(|found| self.context.open_corrections(found)));
        if covered.len() > REPEATED_MAX {
            let what = format!(
                "the claims have over {REPEATED_MAX} corrections, which no closing can cover: open a case about fewer"
            );
            return Err(Refusal::new(RefusalCode::TooManyCorrections, &[], what));
        }

        let mut uncovered = Vec::new();
        for found in own {
            let all = self.context.open_corrections(found);
            let is_seen =
                |correction: &&LeafIndex| Some(**correction) <= seen || self.source.caller() == Some(accused);
            if covered.len() + all.iter().filter(is_seen).count() <= REPEATED_MAX {
                covered.extend(all.iter().filter(is_seen));
            }
            uncovered
                .extend(all.iter().any(|correction| !covered.contains(correction)).then_some(found.leaf));
        }
        Ok((covered, uncovered))
    }
}

/// The first record that a case names, or else the case itself.
fn first_named(opening: &LedgerRecord) -> LeafIndex {
    let Some(Body::CaseOpened(opened)) = opening.record.as_ref().and_then(|record| record.body.as_ref())
    else {
        return opening.leaf;
    };
    opened.leaves.iter().copied().min().map_or(opening.leaf, LeafIndex)
}
