//! Sorts what an evaluator finds by day, and notes what each day's results depend on.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::{Kind, UnixMillis};
use muniment_findings::exchanges::{Days, Exchange, Report, Status, deadlines};
use muniment_findings::read::{Counted, Sink};
use muniment_findings::reports::Entry;
use muniment_findings::{AwaitingCase, Finding, View};
use muniment_reader::statement::Statement;
use muniment_reader::{DAY_MS, Result};

use super::schedule::Notes;
use crate::store::{DayResults, HOUR_MS};

pub(super) struct DaySink<'a> {
    days: BTreeMap<u64, (DayResults, Notes)>,
    now: UnixMillis,
    /// In the order of their leaves.
    cases: &'a [AwaitingCase],
}

impl<'a> DaySink<'a> {
    pub(super) fn new(days: Days, now: UnixMillis, cases: &'a [AwaitingCase]) -> Self {
        Self { days: days.each().map(|day| (day, Default::default())).collect(), now, cases }
    }

    pub(super) fn finish(mut self, counted: Counted) -> BTreeMap<u64, (DayResults, Notes)> {
        for (hour, (totals, figures)) in counted {
            let counts = self.results_at(hour * HOUR_MS).hours.entry(hour).or_default();
            counts.totals = totals;
            counts.figures = figures;
        }
        self.days
    }

    fn results_at(&mut self, time_ms: u64) -> &mut DayResults {
        &mut self.days.entry(time_ms / DAY_MS).or_default().0
    }

    fn note_finding(&mut self, day: u64, finding: &Finding) {
        let Some((_, notes)) = self.days.get_mut(&day) else { return };

        // A finding also shows the reply to the other side's report.
        let is_answerable = finding.reply.is_none() || finding.is_about_use() && finding.other_leaf.is_some();
        notes.concerned.extend(finding.bureau);
        notes
            .answerable
            .extend(finding.bureau.filter(|_| is_answerable).map(|bureau| (bureau, finding.kind())));

        if let Some(mark) = finding.case
            && let Ok(position) = self.cases.binary_search_by_key(&mark.leaf, |case| case.leaf.0)
        {
            notes.add_deadline(self.cases[position].answer_by, self.now);
        }
    }

    fn note_exchange(&mut self, day: u64, exchange: &Exchange) {
        exchange.findings.iter().for_each(|finding| self.note_finding(day, finding));
        let Some((_, notes)) = self.days.get_mut(&day) else { return };

        if exchange.is_single() || exchange.status() == Status::Mismatched {
            exchange
                .reports
                .iter()
                .flat_map(deadlines)
                .for_each(|deadline| notes.add_deadline(deadline, self.now));
        }

        if exchange.is_single() {
            let report = exchange.first();
            let window = report.days().window(report.is_delivery);

            let known = notes.singles[usize::from(report.is_delivery)].get_or_insert(window);
            *known = known.including(window);
            notes.infers_reporter |= report.other().owner_then.is_none();
        }
    }
}

impl Sink for DaySink<'_> {
    fn record(&mut self, found: &LedgerRecord, view: &View) {
        let time_ms = found.stub.occurred_at.0;
        self.results_at(time_ms).hours.entry(time_ms / HOUR_MS).or_default().add_record(found, view);
    }

    fn current(&mut self, found: &LedgerRecord, view: &View, start: UnixMillis) {
        let now = self.now;
        let results = self.results_at(start.0);

        results.uses.add(found, view, now);
        results.hours.entry(start.0 / HOUR_MS).or_default().omissions.add(found, view);
    }

    fn paired(&mut self, exchange: &Exchange) {
        let of_findings = exchange.findings.iter().map(|finding| finding.occurred_ms / DAY_MS);
        let days: BTreeSet<u64> = exchange.reports.iter().map(Report::day).chain(of_findings).collect();

        days.into_iter().for_each(|day| self.note_exchange(day, exchange));
    }

    fn exchange(&mut self, exchange: &Exchange) -> Result<()> {
        if exchange.is_notable() {
            self.results_at(exchange.counted_at().0).exchanges.push(exchange)
        } else {
            Ok(())
        }
    }

    fn finding(&mut self, finding: &Finding, kind: Kind, about: &Statement<'_>) -> Result<()> {
        self.note_finding(finding.occurred_ms / DAY_MS, finding);
        self.results_at(finding.occurred_ms).findings.push(&Entry::new(finding, kind, about))
    }
}
