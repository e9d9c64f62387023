//! Judges and counts the records of a period. It has no network and no clock.
//!
//! Each record, finding and exchange counts at one moment, and is judged with its UTC day. So the results of any
//! parts of a period add up to those of the whole. Records from further days change nothing.

use std::collections::BTreeMap;
use std::ops::Range;

use muniment_client::LedgerRecord;
use muniment_core::{Kind, UnixMillis};
use muniment_reader::Result;
use muniment_reader::statement::Statement;

use crate::context::Context;
use crate::exchanges::{Claims, DaySet, Days, Exchange, Pairing, Report, Surroundings, Totals, Viewpoint};
use crate::figures::Figures;
use crate::finding::Finding;
use crate::view::View;

/// The kinds that report an access, and those that report a delivery.
pub(super) const REPORTS: [&[Kind]; 2] =
    [&[Kind::AccessExecuted], &[Kind::DataDelivered, Kind::DeliveryAcknowledged]];

/// A kind's position in `REPORTS`. `None` if it reports no exchange.
pub fn sort_of_report(kind: u8) -> Option<usize> {
    let kind = Kind::from_number(kind)?;
    REPORTS.iter().position(|kinds| kinds.contains(&kind))
}

/// Receives the details of a period, in no particular order.
pub trait Sink: Send {
    /// Whether its basis also counts records of other kinds that have a finding. Only lists of findings do.
    fn counts_findings(&self) -> bool {
        false
    }

    /// A record whose stated time begins in the period, and that reports an exchange or is of a wanted kind.
    fn record(&mut self, _: &LedgerRecord, _: &View) {}

    /// A record whose corrected time begins in the period, at `start`.
    fn current(&mut self, _: &LedgerRecord, _: &View, _start: UnixMillis) {}

    /// Any exchange that was paired, also outside the period.
    fn paired(&mut self, _: &Exchange) {}

    /// An exchange that counts in the period.
    fn exchange(&mut self, _: &Exchange) -> Result<()> {
        Ok(())
    }

    /// A finding, with the kind and the values of its record.
    fn finding(&mut self, _: &Finding, _: Kind, _: &Statement<'_>) -> Result<()> {
        Ok(())
    }
}

/// The counts of each part of a period, by its number since 1970.
pub type Counted = BTreeMap<u64, (Totals, Figures)>;

/// How a period is counted.
pub struct Split {
    /// The length of a part.
    pub part_ms: u64,
    /// What is known of the reports that the source leaves out.
    pub left_out: Surroundings,
}

struct Parts {
    length_ms: u64,
    counted: Counted,
}

impl Parts {
    fn at(&mut self, time: UnixMillis) -> &mut (Totals, Figures) {
        self.counted.entry(time.0 / self.length_ms).or_default()
    }

    fn add_finding(&mut self, finding: &Finding) {
        let (_, figures) = self.at(UnixMillis(finding.occurred_ms));
        figures.add_finding(finding);
    }
}

/// The records of a period that have been read so far.
pub(super) struct Collected<'a> {
    period: &'a Range<UnixMillis>,
    /// The kinds that the sink wants, besides the reports of exchanges.
    kinds: &'a [Kind],
    sink: &'a mut dyn Sink,
    /// The period's days, and all that a report has claimed whose finding is in the period.
    judged: DaySet,
    pub(super) pairing: Pairing,
    claims: Claims,
    parts: Parts,
    /// How many records the basis counts.
    pub(super) records: usize,
    /// How many of those are withheld.
    pub(super) withheld: usize,
}

impl<'a> Collected<'a> {
    pub(super) fn new(
        period: &'a Range<UnixMillis>,
        kinds: &'a [Kind],
        sink: &'a mut dyn Sink,
        split: Split,
    ) -> Self {
        let mut judged = DaySet::default();
        judged.insert(Days::of_period(period));

        Self {
            period,
            kinds,
            sink,
            judged,
            pairing: Pairing::among(split.left_out),
            claims: Claims::default(),
            parts: Parts { length_ms: split.part_ms, counted: Counted::new() },
            records: 0,
            withheld: 0,
        }
    }

    /// For each of [`REPORTS`], the days that must be added before [`Self::finish`]. Their reports can ask for more.
    pub(super) fn days_to_read(&mut self) -> [DaySet; 2] {
        self.pairing.days_to_read(&self.judged)
    }

    pub(super) fn add(&mut self, found: &LedgerRecord, view: &View, context: &Context) -> Result<()> {
        let Some(kind) = Kind::from_number(found.stub.kind) else { return Ok(()) };
        if self.period.contains(&found.stub.occurred_at) {
            self.count_record(found, kind, view);
        }

        let Some(record) = view.current(found) else {
            self.pairing.add_withheld(found);
            return Ok(());
        };
        let report = Report::of(found, view, context);
        let statement = Statement::of(record).unwrap_or_default();

        for finding in within(self.period, &view.findings) {
            if let Some(report) = report.as_ref().filter(|_| Report::carries(finding)) {
                self.judge_days_of(report);
            } else {
                self.add_finding(finding, kind, &statement)?;
            }
        }

        let start = UnixMillis(record.occurred_at.unwrap_or_default().from_ms);
        if self.period.contains(&start) {
            self.sink.current(found, view, start);

            let (totals, figures) = self.parts.at(start);
            figures.add_view(view, report.as_ref(), found.stub.occurred_at);
            if let Some(report) = &report {
                totals.add_report(report);
                // Its exchange shows its findings, wherever those count.
                if !report.findings.is_empty() {
                    self.judge_days_of(report);
                }
            } else if statement.is_use && !view.findings.is_empty() {
                figures.add_use(start);
            }
        }

        let Some(report) = report else { return Ok(()) };
        self.claims.add(found, &report, context)?;
        self.pairing.add(&report)
    }

    /// Counts and lists a finding that no exchange carries.
    pub(super) fn add_finding(&mut self, finding: &Finding, kind: Kind, about: &Statement<'_>) -> Result<()> {
        self.parts.add_finding(finding);
        self.sink.finding(finding, kind, about)
    }

    fn judge_days_of(&mut self, report: &Report) {
        self.judged.insert(Days::one(report.day()));
        report.earlier.iter().for_each(|said| self.judged.insert(said.days()));
    }

    fn count_record(&mut self, found: &LedgerRecord, kind: Kind, view: &View) {
        let is_for_sink = sort_of_report(found.stub.kind).is_some() || self.kinds.contains(&kind);
        if is_for_sink {
            self.sink.record(found, view);
        }

        if is_for_sink || self.sink.counts_findings() && !view.findings.is_empty() {
            self.records += 1;
            self.withheld += usize::from(found.is_withheld());
        }
    }

    /// Pairs the reports. A half is missing only if it was due at `due_by`.
    pub(super) fn finish(
        self,
        viewpoint: &Viewpoint<'_>,
        context: &Context,
        due_by: UnixMillis,
    ) -> Result<Counted> {
        let Self { period, sink, pairing, mut claims, mut parts, .. } = self;
        claims.complete(context)?;

        pairing.finish(viewpoint, |mut exchange| {
            claims.judge(&mut exchange, &context.follow_up, due_by);
            exchange.findings.iter_mut().for_each(|finding| context.mark_sibling(finding));
            sink.paired(&exchange);

            for finding in within(period, &exchange.findings) {
                let report = exchange.report_of(finding);
                parts.add_finding(finding);
                sink.finding(finding, report.kind(), &report.statement())?;
            }

            let start = exchange.counted_at();
            if period.contains(&start) {
                let (totals, figures) = parts.at(start);
                totals.add_exchange(&exchange, start);
                figures.add_exchange(&exchange, start, due_by);
                sink.exchange(&exchange)?;
            }
            Ok(())
        })?;
        Ok(parts.counted)
    }
}

/// A finding counts at its own time, even if its record has been corrected to another since.
fn within<'a>(period: &Range<UnixMillis>, findings: &'a [Finding]) -> impl Iterator<Item = &'a Finding> {
    findings.iter().filter(|finding| period.contains(&UnixMillis(finding.occurred_ms)))
}
