//! The leaves whose bodies are withheld. That is one member's word, and a hidden half would make a false finding.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::LedgerRecord;
use muniment_core::LeafIndex;
use muniment_core::leaf::Content;
use muniment_core::v1::Question;
use muniment_findings::exchanges::{Days, SPAN_DAYS_MAX, Withheld, is_possible_day};
use muniment_findings::packed;
use muniment_findings::read::{on_days, sort_of_report};
use muniment_reader::reads::CONCURRENCY;
use muniment_reader::{DAY_MS, Error, Result, Withholding};

use super::Scene;
use super::rows::Shelf;
use super::schedule::Cause;
use super::state::Memory;

/// A kind, a submitter and a day.
type ReportsOn = (u8, u32, u64);

#[derive(Default)]
pub(super) struct WithheldReports {
    /// The days that their claimed times touch.
    days: BTreeSet<ReportsOn>,
    /// The days on which spans begin whose ends are not known yet.
    span_starts: BTreeSet<ReportsOn>,
}

packed!(WithheldReports { days, span_starts } if Self::has_possible_days);

impl WithheldReports {
    fn has_possible_days(&self) -> bool {
        self.days.iter().chain(&self.span_starts).all(|(_, _, day)| is_possible_day(*day))
    }

    pub(super) fn for_pairing(&self) -> BTreeMap<(u8, u32), Withheld> {
        let mut all = BTreeMap::<_, Withheld>::new();
        for (kind, submitter, day) in &self.days {
            all.entry((*kind, *submitter)).or_default().days.insert(Days::one(*day));
        }
        all
    }
}

/// A leaf's row and bit.
fn bit_of(leaf: LeafIndex) -> (Vec<u8>, u64) {
    (Shelf::Withheld.key(&[leaf.0 / 64]), 1 << (leaf.0 % 64))
}

/// A record without its body.
pub(super) fn without_body(found: &LedgerRecord) -> LedgerRecord {
    let content = Content::Withheld { record_digest: found.record_digest, terms_digest: found.record_digest };
    LedgerRecord { content, record: None, ..*found }
}

async fn has_withheld(scene: &Scene<'_>, (kind, submitter, day): ReportsOn, end: LeafIndex) -> Result<bool> {
    let question =
        Question { kinds: vec![kind.into()], submitters: vec![submitter], ..on_days(Days::one(day), &[]) };

    let mut is_found = false;
    let mut look = |found: &LedgerRecord| {
        is_found |= found.leaf < end && found.is_withheld();
        Ok(if is_found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    };

    scene.ledger.scan_while(question, &mut look).await?;
    Ok(is_found)
}

impl Memory {
    pub(super) fn is_withheld(&self, leaf: LeafIndex) -> Result<bool> {
        let (key, bit) = bit_of(leaf);
        Ok(self.rows.get(&key)?.is_some_and(|bits: u64| bits & bit != 0))
    }

    pub(super) fn set_withheld(&mut self, leaf: LeafIndex, is_withheld: bool) -> Result<()> {
        let (key, bit) = bit_of(leaf);
        let bits: u64 = self.rows.get(&key)?.unwrap_or(0);

        self.rows.put(key, &if is_withheld { bits | bit } else { bits & !bit });
        Ok(())
    }

    /// A record that was fetched again, in the form in which it has been counted.
    pub(super) fn as_first_read(&self, found: &LedgerRecord) -> Result<LedgerRecord> {
        if self.is_withheld(found.leaf)? {
            return Ok(without_body(found));
        }

        if found.is_withheld() {
            return Err(Error::WronglyWithheld(found.leaf));
        }
        Ok(found.clone())
    }

    pub(super) fn add_withheld(&mut self, found: &LedgerRecord) -> Result<()> {
        let stub = &found.stub;
        if sort_of_report(stub.kind).is_some() {
            let start = (stub.kind, stub.submitter.0, stub.occurred_at.0 / DAY_MS);
            self.add_withheld_day(start);
            self.state.withheld.span_starts.extend(stub.imprecise.then_some(start));
        }
        self.set_withheld(found.leaf, true)
    }

    fn add_withheld_day(&mut self, reports @ (kind, _, day): ReportsOn) {
        if self.state.withheld.days.insert(reports)
            && let Some(sort) = sort_of_report(kind)
        {
            let could_be_half = |window: Days| window.touches(Days::one(day));
            self.state.schedule.mark_if(Cause::WithheldReport, |_, judged| {
                judged.notes.singles[sort].is_some_and(could_be_half)
            });
        }
    }

    /// A stub does not show where a span ends, and it takes a question for each day to find out. So this follows only
    /// the spans that could be the other half of a single report. Returns whether there were any.
    pub(super) async fn follow_withheld_spans(&mut self, scene: &Scene<'_>) -> Result<bool> {
        let mut reached = self.take_spans_near_singles();
        if reached.is_empty() {
            return Ok(false);
        }

        for _ in 0..SPAN_DAYS_MAX {
            let next_days = reached.into_iter().map(|(kind, submitter, day)| (kind, submitter, day + 1));
            reached = self.those_withheld(scene, next_days.collect()).await?;

            for reports in &reached {
                self.add_withheld_day(*reports);
            }
        }

        self.commit()?;
        Ok(true)
    }

    fn take_spans_near_singles(&mut self) -> Vec<ReportsOn> {
        let windows = self.state.schedule.windows_of_singles();
        let is_near = |&(kind, _, start): &ReportsOn| {
            let longest = Days { first: start, last: start + SPAN_DAYS_MAX };
            sort_of_report(kind).is_some_and(|sort| windows[sort].touches(longest))
        };

        self.state.withheld.span_starts.extract_if(.., is_near).collect()
    }

    async fn those_withheld(&self, scene: &Scene<'_>, days: Vec<ReportsOn>) -> Result<Vec<ReportsOn>> {
        let known = &self.state.withheld.days;
        let end = self.state.end;
        let ask = |reports| async move {
            let is_withheld = known.contains(&reports) || has_withheld(scene, reports, end).await?;
            Ok::<_, Error>(is_withheld.then_some(reports))
        };

        let responses: Vec<_> =
            stream::iter(days).map(ask).buffered(CONCURRENCY).boxed().try_collect().await?;
        Ok(responses.into_iter().flatten().collect())
    }

    /// Forgets the days on which only these records were withheld.
    pub(super) async fn recount_withheld_days(
        &mut self,
        scene: &Scene<'_>,
        revealed: &[LedgerRecord],
    ) -> Result<()> {
        let mut days = BTreeSet::new();
        for LedgerRecord { stub, record, .. } in revealed {
            let claimed = record.iter().flat_map(|record| Days::of_record(record).each());
            days.extend(claimed.map(|day| (stub.kind, stub.submitter.0, day)));
        }

        for reports in &days & &self.state.withheld.days {
            if !has_withheld(scene, reports, self.state.end).await? {
                self.state.withheld.days.remove(&reports);
            }
        }
        Ok(())
    }

    /// Compares some new leaves with a quorum's answer for the bureau's names.
    pub(super) async fn check_withheld(&self, scene: &Scene<'_>, records: &[LedgerRecord]) -> Result<()> {
        let mut withholding = Withholding::default();
        records.iter().for_each(|found| withholding.add(found));

        let names = self.state.rights.entries.iter().chain(self.names.keys()).filter(|name| scene.owns(name));
        let names = Vec::from_iter(names);
        withholding.check(scene.ledger, scene.reads_all, &names).await
    }
}
