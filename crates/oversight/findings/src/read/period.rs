//! Reads a period's records, and the days around it on which their judging depends. Each day is read once.

use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};

use muniment_client::LedgerRecord;
use muniment_core::v1::{Period, Question};
use muniment_core::{Kind, LeafIndex, UnixMillis};
use muniment_reader::reads::{days, get_each, of_kinds, scan_until};
use muniment_reader::statement::Statement;
use muniment_reader::{DAY_MS, Result, Source};

use super::collected::{Collected, Counted, REPORTS, Sink, Split, sort_of_report};
use super::{Deferred, Evaluator, Plan};
use crate::context::Context;
use crate::exchanges::{DaySet, Days, Pairing, SPAN_DAYS_MAX, Surroundings, Totals, Viewpoint, Withheld};
use crate::figures::Figures;

/// A correction of one of these can give the use of a licence a finding that it had no flag for.
const OF_LICENCE_USE: [&str; 4] = ["authorisation", "issuer", "relying", "occurred_at"];

/// What has been read for a period so far.
struct Progress<'a> {
    collected: Collected<'a>,
    deferred: Deferred,
    /// For each of [`REPORTS`], the days that were scanned.
    scanned: [DaySet; 2],
    /// The records with a correction or a case that were added. Those may also be fetched by leaf.
    followed_up: BTreeSet<LeafIndex>,
}

impl Progress<'_> {
    /// Adds a record, unless it has expired or was added before.
    fn add(&mut self, found: &LedgerRecord, context: &mut Context) -> Result<()> {
        let first_day = Days::one(found.stub.occurred_at.0 / DAY_MS);
        let stated = found.record.as_ref().map_or(first_day, Days::of_record);

        let was_scanned =
            sort_of_report(found.stub.kind).is_some_and(|sort| self.scanned[sort].touches(stated));
        if was_scanned || context.is_expired(found) {
            return Ok(());
        }
        if is_followed_up(found, context) && !self.followed_up.insert(found.leaf) {
            return Ok(());
        }

        let view = self.deferred.view(found, context)?;
        view.map_or(Ok(()), |view| self.collected.add(found, &view, context))
    }

    /// The days that are still to be scanned, each with its position in [`REPORTS`].
    fn unscanned(&mut self) -> Vec<(usize, Days)> {
        let mut unscanned = Vec::new();
        for (sort, wanted) in self.collected.days_to_read().iter().enumerate() {
            unscanned.extend(wanted.without(&self.scanned[sort]).into_iter().map(|days| (sort, days)));
        }
        unscanned
    }
}

fn is_followed_up(found: &LedgerRecord, context: &Context) -> bool {
    context.corrections.of(found).next().is_some() || context.follow_up.has_case(found.leaf)
}

impl<'a> Evaluator<'a> {
    /// An evaluator for periods of claimed time. A correction can move a record of any age into one.
    pub async fn for_periods(source: &'a dyn Source) -> Result<Self> {
        Self::open(source, UnixMillis(0)).await
    }

    /// Reconciles a period, and counts its findings. `sink` also gets its records of `kinds`.
    pub(crate) async fn period(
        &mut self,
        period: &Range<UnixMillis>,
        kinds: &[Kind],
        sink: &mut dyn Sink,
    ) -> Result<(Totals, Figures)> {
        let whole = Split { part_ms: u64::MAX, left_out: Surroundings::default() };
        Ok(self.split_period(period, kinds, sink, whole).await?.remove(&0).unwrap_or_default())
    }

    /// Reconciles a period, and counts the findings of each part.
    pub async fn split_period(
        &mut self,
        period: &Range<UnixMillis>,
        kinds: &[Kind],
        sink: &mut dyn Sink,
        split: Split,
    ) -> Result<Counted> {
        // A copy that may be behind cannot show that a half has not arrived since its last record.
        let due_by =
            if self.source.may_be_stale() { self.last_acceptance().await?.min(self.now) } else { self.now };

        let mut progress = Progress {
            collected: Collected::new(period, kinds, sink, split),
            deferred: Deferred::new(),
            scanned: Default::default(),
            followed_up: BTreeSet::new(),
        };
        for (kind, finding) in Box::pin(self.expired_findings(period)).await? {
            progress.collected.add_finding(&finding, kind, &Statement::default())?;
        }
        self.read_other_kinds(Days::of_period(period), kinds, &mut progress).await?;
        Box::pin(self.read_reports(Days::of_period(period), &mut progress)).await?;

        let Progress { mut collected, scanned, .. } = progress;
        for (source, withheld) in collected.pairing.withheld() {
            self.follow_spans(*source, withheld, &scanned).await?;
        }
        if let Plan::ByName(_) = self.plan().await? {
            Box::pin(self.find_withheld_halves(&mut collected.pairing)).await?;
        }
        self.basis.records += collected.records;
        self.basis.withheld += collected.withheld;

        self.with_viewpoint(|viewpoint| collected.finish(viewpoint, &self.context, due_by))
    }

    fn with_viewpoint<T>(&self, work: impl FnOnce(&Viewpoint<'_>) -> T) -> T {
        let Context { owners, corrections, department, .. } = &self.context;
        let department_of = department.as_ref().map(|own| own.bureau.0);
        let owns = |name: &str| self.source.owns(name, &owners.today);
        work(&Viewpoint { now: self.now, owns: &owns, corrections, department_of })
    }

    /// A read by name sees no stubs of others. Where one could change a single report's status, this looks for the first.
    async fn find_withheld_halves(&self, pairing: &mut Pairing) -> Result<()> {
        for half in self.with_viewpoint(|viewpoint| pairing.doubtful_halves(viewpoint))? {
            if pairing.surroundings.may_have(&half) {
                continue;
            }

            let question = Question {
                kinds: vec![half.kind.into()],
                submitters: half.submitters.clone(),
                ..on_days(half.window, &[])
            };
            let mut look = |found: &LedgerRecord| {
                if !found.is_withheld() || self.basis.end.is_some_and(|end| found.leaf >= end) {
                    return Ok(ControlFlow::Continue(()));
                }
                pairing.surroundings.add_withheld_within(found, half.window);
                Ok(ControlFlow::Break(()))
            };
            self.source.scan_while(question, &mut look).await?;
        }
        Ok(())
    }

    /// Adds the records that report no exchange: all of the `wanted` kinds, and the flagged ones of the others.
    async fn read_other_kinds(
        &mut self,
        days: Days,
        wanted: &[Kind],
        progress: &mut Progress<'_>,
    ) -> Result<()> {
        let all = Kind::TABLE.iter().map(|row| row.kind);
        let others = all.filter(|kind| kind.is_submitted() && sort_of_report(kind.number()).is_none());
        let (whole, flagged): (Vec<_>, Vec<_>) = others.partition(|kind| wanted.contains(kind));

        for (kinds, flags_any) in [(whole, 0), (flagged, u64::MAX)] {
            if !kinds.is_empty() {
                self.add_matches(Question { flags_any, ..on_days(days, &kinds) }, progress).await?;
            }
        }
        Ok(())
    }

    /// Adds reports until those of the period's days can be judged.
    async fn read_reports(&mut self, period: Days, progress: &mut Progress<'_>) -> Result<()> {
        let mut leaves = self.questioned_since(start_of(period.window(true)));

        loop {
            let unscanned = progress.unscanned();
            let Some(earliest) = unscanned.iter().map(|(_, days)| *days).min() else { return Ok(()) };
            self.fetch_targets(start_of(earliest)).await?;

            for (sort, days) in unscanned {
                self.add_matches(on_days(days, REPORTS[sort]), progress).await?;
                progress.scanned[sort].insert(days);
                leaves.extend(self.moved_into(as_period(days.possible_starts())));
            }
            self.add_leaves(&std::mem::take(&mut leaves), progress).await?;

            let deferred = std::mem::replace(&mut progress.deferred, Deferred::new());
            self.finish(deferred, |found, view, context| progress.collected.add(found, &view, context))
                .await?;
        }
    }

    async fn add_matches(&mut self, question: Question, progress: &mut Progress<'_>) -> Result<()> {
        let plan = self.plan().await?;
        let mut add = |found: &LedgerRecord| progress.add(found, &mut self.context);
        Box::pin(plan.scan(self.source, question, self.basis.end, &mut add)).await
    }

    /// Adds the reports and uses among some leaves, which a correction or a case may have brought into the period.
    async fn add_leaves(&mut self, leaves: &BTreeSet<LeafIndex>, progress: &mut Progress<'_>) -> Result<()> {
        let unread = Box::pin(self.with_first_reports(leaves - &progress.followed_up)).await?;

        let mut add = |found: &LedgerRecord| {
            let is_statement = found.record.as_ref().and_then(Statement::of).is_some();
            if is_statement && is_followed_up(found, &self.context) {
                progress.add(found, &mut self.context)?;
            }
            Ok(())
        };
        get_each(self.source, unread, &mut add).await
    }

    /// The leaves that may have got a finding without having a flag, at or after a time.
    fn questioned_since(&self, since: UnixMillis) -> BTreeSet<LeafIndex> {
        let recent = self.context.corrections.all().filter(|(_, correction)| correction.accepted_at >= since);
        let corrected = recent.filter(|(_, correction)| OF_LICENCE_USE.contains(&correction.name()));

        corrected.map(|(leaf, _)| leaf).chain(self.context.follow_up.closed_since(since)).collect()
    }

    /// The leaves whose claimed time some bureau's correction moves into a period.
    pub(crate) fn moved_into(&self, period: Option<Period>) -> BTreeSet<LeafIndex> {
        let is_within = |start| period.unwrap_or_default().contains(start);
        let all = self.context.corrections.all();

        all.filter(|(_, correction)| correction.new_start().is_some_and(is_within))
            .map(|(leaf, _)| leaf)
            .collect()
    }

    /// Adds the first reports of the retries among some leaves. A corrected time of a retry moves that report.
    async fn with_first_reports(&mut self, mut leaves: BTreeSet<LeafIndex>) -> Result<BTreeSet<LeafIndex>> {
        let plan = self.plan().await?;
        let corrections = &self.context.corrections;
        let among = corrections.reports().filter(|report| leaves.contains(&report.leaf));
        let stated_days: BTreeSet<_> =
            among.map(|report| (report.submitter.0, report.occurred_at.0 / DAY_MS)).collect();

        for (submitter, day) in stated_days {
            let question = Question { submitters: vec![submitter], ..on_days(Days::one(day), &[]) };
            let mut add = |found: &LedgerRecord| {
                if corrections.retries_of(found).any(|retry| leaves.contains(&retry)) {
                    leaves.insert(found.leaf);
                }
                Ok(())
            };
            plan.scan(self.source, question, self.basis.end, &mut add).await?;
        }
        Ok(leaves)
    }

    /// Finds the scanned days that a bureau's withheld spans reach. Only a question about a day shows that.
    async fn follow_spans(
        &self,
        (kind, submitter): (u8, u32),
        withheld: &mut Withheld,
        scanned: &[DaySet; 2],
    ) -> Result<()> {
        let Some(sort) = sort_of_report(kind) else { return Ok(()) };
        let of_bureau =
            Question { kinds: vec![kind.into()], submitters: vec![submitter], ..Question::default() };

        // The spans that begin before this day have ended by then.
        let mut empty_day = 0;
        for start in &withheld.span_starts {
            for day in (start + 1..=start + SPAN_DAYS_MAX).map(Days::one) {
                let is_known = *start < empty_day || withheld.days.touches(day);
                if is_known || !scanned[sort].touches(day) {
                    continue;
                }

                let mut note = |found: &LedgerRecord| {
                    if found.is_withheld() {
                        withheld.days.insert(day);
                    }
                    Ok(())
                };
                let question = Question { occurred: as_period(day), ..of_bureau.clone() };
                scan_until(self.source, question, self.basis.end, &mut note).await?;

                if !withheld.days.touches(day) {
                    empty_day = day.first;
                }
            }
        }
        Ok(())
    }

    /// When the ledger accepted the last record that this evaluator can see.
    async fn last_acceptance(&self) -> Result<UnixMillis> {
        if let Some(LeafIndex(end @ 1..)) = self.basis.end {
            return Ok(self.source.get(LeafIndex(end - 1)).await?.stub.accepted_at);
        }

        // A list does not say where it ends, so this looks further and further back.
        let mut last = None;
        let mut back_ms = 1_000;
        loop {
            let from_ms = self.now.0.saturating_sub(back_ms);
            let mut note = |found: &LedgerRecord| {
                last = Some(found.stub.accepted_at);
                Ok(())
            };
            let recent = Question { accepted: Some(Period { from_ms, to_ms: 0 }), ..Question::default() };
            self.source.scan(recent, &mut note).await?;

            if last.is_some() || from_ms == 0 {
                return Ok(last.unwrap_or(UnixMillis(0)));
            }
            back_ms *= 4;
        }
    }
}

/// Asks for the records of some kinds whose claimed times touch some days.
pub fn on_days(days: Days, kinds: &[Kind]) -> Question {
    Question { occurred: as_period(days), ..of_kinds(kinds) }
}

pub(super) const fn start_of(days: Days) -> UnixMillis {
    UnixMillis(days.first.saturating_mul(DAY_MS))
}

fn as_period(whole: Days) -> Option<Period> {
    days(start_of(whole).0, (whole.last + 1).saturating_mul(DAY_MS))
}
