//! Lists the cases, and checks a supervisor's records before they are written.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::LeafIndex;
use muniment_core::follow_up::CaseGround;
use muniment_core::limits::REPEATED_MAX;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, CaseClosed, Leaf, Record};

use crate::finding::Finding;
use crate::follow_up::Case;
use crate::read::Reader;
use crate::refusal::Refusal;
use crate::reports::{Findings, Selection};

impl Reader<'_> {
    /// The cases that the caller may read, oldest first. Only [`Self::judged_cases`] knows whether a
    /// supervisor is a party.
    pub fn cases(&self) -> impl Iterator<Item = &Case> {
        self.context.follow_up.cases.values()
    }

    /// The case at a leaf.
    ///
    /// # Errors
    /// If the caller can read none there.
    pub fn case(&self, leaf: LeafIndex) -> Result<&Case, Refusal> {
        let what = || format!("leaf {leaf} is no case that you may read: see `muniment case list`");
        self.context.follow_up.cases.get(&leaf).ok_or_else(|| Refusal::new("no_case", &[leaf], what()))
    }

    /// The upheld cases that a case retracts, as far as their records are the same, unless it is upheld too.
    pub fn reviewed_by(&self, leaf: LeafIndex) -> impl Iterator<Item = LeafIndex> {
        let review = self.case(leaf).ok();
        self.cases().filter(move |it| review.is_some_and(|review| review.reviews(it))).map(|it| it.leaf)
    }

    /// Some cases. A closing is in doubt if its supervisor is a party to any of the records.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn judged_cases(&mut self, is_wanted: impl Fn(&Case) -> bool) -> anyhow::Result<Vec<Case>> {
        let cases: Vec<Case> = self.cases().filter(|it| is_wanted(it)).cloned().collect();
        let closed = cases.iter().filter(|it| it.closing.is_some()).flat_map(|it| it.leaves.iter().copied());
        let records = self.get_all(closed.collect::<Vec<_>>()).await?;
        self.prepare(|visit| records.iter().try_for_each(visit)).await?;
        let record =
            |leaf: &LeafIndex| records.binary_search_by_key(leaf, |it| it.leaf).ok().map(|at| &records[at]);
        let judge = |case: Case| {
            let records: Vec<&LedgerRecord> = case.leaves.iter().filter_map(record).collect();
            records.into_iter().fold(case, |case, found| self.context.judged_case(case, found))
        };
        Ok(cases.into_iter().map(judge).collect())
    }

    /// The findings in a case's records that concern the accused.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn findings_of_case(&mut self, case: &Case) -> anyhow::Result<Vec<Finding>> {
        let records = self.get_all(case.leaves.clone()).await?;
        let found = Findings::of_records(
            self,
            &records,
            &Selection { bureau: case.accused(), ..Selection::default() },
        )
        .await?;
        Ok(found.into_iter().map(|it| it.finding).collect())
    }

    /// The record that opens a case, and whether its closing could only be the caller's claim.
    ///
    /// # Errors
    /// If there are too many leaves, one does not concern the accused, or a call fails.
    pub async fn opening(
        &mut self,
        ground: &CaseGround,
        leaves: &BTreeSet<LeafIndex>,
    ) -> anyhow::Result<(Record, bool)> {
        if leaves.len() > REPEATED_MAX {
            let what = format!("a case has at most {REPEATED_MAX} records: open several");
            return Err(Refusal::new("too_many_records", &[], what).into());
        }
        let (records, accused) = (self.get_all(leaves.iter().copied()).await?, ground.bureau.0);
        self.read_cited(&records).await?;
        let is_concerned =
            |it: &LedgerRecord| self.context.is_named(accused, it) || self.context.may_read(accused, it);
        if let Some(other) = records.iter().find(|it| !is_concerned(it)) {
            let (leaf, name) = (other.leaf, self.bureaus.label(accused));
            let what = format!(
                "leaf {leaf} is no record of {name}, and names none of its parties: check the leaf and --against"
            );
            return Err(Refusal::new("not_concerned", &[leaf], what).into());
        }
        let caller = self.source.caller().map_or(0, |it| it.0);
        let is_party = caller == accused
            || records.iter().any(|it| self.context.is_party(caller, it, LeafIndex(u64::MAX)));
        let body = Some(ground.about(records.iter().map(|it| it.leaf.0).collect()));
        Ok((Record { body, ..Record::default() }, is_party))
    }

    /// The record that closes a case. If it upholds the case, it covers the corrections up to `seen`.
    ///
    /// # Errors
    /// If the case is unknown or closed, there are later corrections, or a call fails.
    pub async fn closing(
        &self,
        leaf: LeafIndex,
        (outcome, finding): (v1::Result, String),
        seen: Option<LeafIndex>,
    ) -> anyhow::Result<Record> {
        let case = self.case(leaf)?;
        if let Some(closing) = case.closing_in_words() {
            let what = format!("case {leaf} is closed already, {closing}. To decide again, open a new one");
            return Err(Refusal::new("closed", &[leaf], what).into());
        }
        let mut references = Vec::new();
        if outcome == v1::Result::Upheld && case.ground.is_some() {
            for found in self.get_all(case.leaves.clone()).await? {
                references.extend(self.seen_corrections(&found, seen)?.iter().map(|it| it.0));
            }
        }
        references.sort_unstable();
        references.dedup();
        // The accused can correct its own records without end, which must not keep a case open.
        references.truncate(REPEATED_MAX);
        let closed = CaseClosed { case: Some(Leaf { index: leaf.0 }), result: outcome.into(), finding };
        Ok(Record { references, body: Some(Body::CaseClosed(closed)), ..Record::default() })
    }
}
