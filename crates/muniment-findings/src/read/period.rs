//! Reads a period's records, and enough around it to find the other half of each exchange.

use std::collections::BTreeSet;
use std::ops::Range;

use muniment_client::LedgerRecord;
use muniment_core::v1::{Period, Question};
use muniment_core::{Flag, Kind, LeafIndex, UnixMillis, Verdict};

use super::{Deferred, Reader, Source, of_kinds, scan_until};
use crate::DAY_MS;
use crate::context::Context;
use crate::exchanges::{Claims, Exchange, Pairing, Report, Totals, Viewpoint, margin_ms};
use crate::figures::Figures;
use crate::finding::Finding;
use crate::follow_up::FollowUp;
use crate::statement::Statement;
use crate::view::View;

const DELIVERIES: [Kind; 2] = [Kind::DataDelivered, Kind::DeliveryAcknowledged];
/// A correction of one of these can give the use of a licence a finding that it had no flag for.
const OF_LICENCE_USE: [&str; 3] = ["authorisation", "issuer", "relying"];

/// Receives the details of a period, in no particular order.
pub(crate) trait Sink: Send {
    /// Whether its basis also counts records of other kinds that have a finding. Released reports do not.
    fn counts_findings(&self) -> bool {
        false
    }

    /// A record whose stated time begins in the period, and that reports an exchange or is of a wanted kind.
    fn record(&mut self, _: &LedgerRecord, _: &View) {}

    fn exchange(&mut self, _: &Exchange) -> anyhow::Result<()> {
        Ok(())
    }

    /// A finding, with the kind and the values of its record.
    fn finding(&mut self, _: &Finding, _: Kind, _: &Statement<'_>) -> anyhow::Result<()> {
        Ok(())
    }
}

/// The records of a period that have been read so far.
struct Collected<'a> {
    period: &'a Range<UnixMillis>,
    /// The kinds that the sink wants, besides the reports of exchanges.
    kinds: &'a [Kind],
    sink: &'a mut dyn Sink,
    pairing: Pairing,
    claims: Claims,
    totals: Totals,
    figures: Figures,
    /// How many records the basis counts, and how many of them are withheld.
    counts: [usize; 2],
    /// The latest end of an access that begins in the period.
    last_ms: u64,
    /// The latest acceptance of any record.
    latest: UnixMillis,
    /// Records that a correction or a case may have brought into the period, and that were not read yet.
    unread: BTreeSet<LeafIndex>,
}

impl Collected<'_> {
    fn add(&mut self, found: &LedgerRecord, view: &View, context: &Context) -> anyhow::Result<()> {
        let Some(kind) = Kind::from_number(found.stub.kind) else { return Ok(()) };
        let is_exchange = kind == Kind::AccessExecuted || DELIVERIES.contains(&kind);
        let is_for_sink = is_exchange || self.kinds.contains(&kind);
        let is_counted = is_for_sink || self.sink.counts_findings() && !view.findings.is_empty();
        if self.period.contains(&found.stub.occurred_at) && is_counted {
            self.counts = [self.counts[0] + 1, self.counts[1] + usize::from(found.is_withheld())];
            if is_for_sink {
                self.sink.record(found, view);
            }
        }
        self.latest = self.latest.max(found.stub.accepted_at);
        let Some(record) = view.current(found) else {
            self.pairing.add_withheld(found);
            return Ok(());
        };
        let (report, statement) =
            (Report::of(found, view, context), Statement::of(record).unwrap_or_default());
        for finding in &view.findings {
            let waits_for_pairing = report.is_some() && Report::carries(finding);
            if !waits_for_pairing && self.period.contains(&UnixMillis(finding.occurred_ms)) {
                self.figures.add_finding(finding);
                self.sink.finding(finding, kind, &finding.values(statement))?;
            }
        }
        let start = UnixMillis(record.occurred_at.unwrap_or_default().from_ms);
        if self.period.contains(&start) {
            self.figures.add_view(view, report.as_ref(), found.stub.occurred_at);
            if let Some(report) = &report {
                self.totals.add_report(report);
                self.last_ms = self.last_ms.max(if report.is_delivery { 0 } else { report.last_ms });
            } else if statement.is_use && !view.findings.is_empty() {
                self.figures.add_use(&view.findings, start);
            }
        }
        let Some(report) = report else { return Ok(()) };
        self.claims.add(found, &report, context);
        self.pairing.add(&report)
    }

    /// Pairs the reports. A half is missing only if it was due at `due_by`.
    fn finish(
        self,
        viewpoint: &Viewpoint<'_>,
        follow_up: &FollowUp,
        due_by: UnixMillis,
    ) -> anyhow::Result<(Totals, Figures)> {
        let Self { period, sink, pairing, claims, mut totals, mut figures, .. } = self;
        pairing.finish(viewpoint, |mut exchange| {
            claims.judge(&mut exchange, follow_up, due_by);

            // A finding counts at its own time, even if its record has been corrected to another since.
            for finding in
                exchange.findings.iter().filter(|finding| period.contains(&UnixMillis(finding.occurred_ms)))
            {
                let report = exchange.report_of(finding);
                figures.add_finding(finding);
                sink.finding(finding, report.kind(), &finding.values(report.statement()))?;
            }

            let Some(start) = exchange.start_within(period) else { return Ok(()) };
            totals.add_exchange(&exchange, start);
            figures.add_exchange(&exchange, start, due_by);
            sink.exchange(&exchange)
        })?;
        Ok((totals, figures))
    }
}

impl<'a> Reader<'a> {
    /// A reader for periods of claimed time that start at or after `since`.
    pub(crate) async fn for_periods(source: &'a dyn Source, since: UnixMillis) -> anyhow::Result<Self> {
        let mut earliest = UnixMillis(since.0.saturating_sub(margin_ms(true) + DAY_MS));
        if earliest.0 > 0 {
            // A record that is dated in the future was accepted, and perhaps corrected, even earlier.
            let accepted = Some(Period { from_ms: 0, to_ms: earliest.0 });
            let flags_any = Verdict::NONE.with(Flag::T02).with(Flag::X01).0;
            let question =
                Question { flags_any, accepted, occurred: days(earliest.0, u64::MAX), ..Question::default() };
            let mut visit = |found: &LedgerRecord| {
                earliest = earliest.min(found.stub.accepted_at);
                Ok(())
            };
            source.scan(question, &mut visit).await?;
        }
        Self::open(source, earliest).await
    }

    /// Reconciles a period, and counts its findings. `sink` also gets its records of `kinds`.
    pub(crate) async fn period(
        &mut self,
        period: &Range<UnixMillis>,
        kinds: &[Kind],
        sink: &mut dyn Sink,
    ) -> anyhow::Result<(Totals, Figures)> {
        let around =
            |margin: u64| days(period.start.0.saturating_sub(margin), period.end.0.saturating_add(margin));
        let (near, far) = (around(margin_ms(false)), around(margin_ms(true)));
        self.fetch_targets(UnixMillis(far.unwrap_or_default().from_ms)).await?;
        let mut collected = Collected {
            period,
            kinds,
            sink,
            pairing: Pairing::new(),
            claims: Claims::default(),
            totals: Totals::default(),
            figures: Figures::default(),
            counts: [0; 2],
            last_ms: 0,
            latest: UnixMillis(0),
            unread: self.moved_into(far, &OF_LICENCE_USE),
        };
        collected.unread.extend(self.context.follow_up.closed_since(UnixMillis(0)));
        let submitted = Kind::TABLE
            .iter()
            .map(|row| row.kind)
            .filter(|kind| kind.is_submitted() && !DELIVERIES.contains(kind));
        let (wanted, others): (Vec<_>, Vec<_>) =
            submitted.partition(|kind| *kind == Kind::AccessExecuted || kinds.contains(kind));
        let flagged = (!others.is_empty()).then(|| Question {
            occurred: around(0),
            flags_any: u64::MAX,
            ..of_kinds(&others)
        });
        let whole = [(near, &wanted[..]), (far, &DELIVERIES)]
            .map(|(occurred, kinds)| Question { occurred, ..of_kinds(kinds) });
        let mut deferred = Deferred::new();
        for question in whole.into_iter().chain(flagged) {
            self.read((question, 0), &mut collected, &mut deferred).await?;
        }
        self.finish(deferred, |found, view, context| collected.add(found, &view, context)).await?;
        let mut deferred = Deferred::new();
        // A claimed time may span a whole month, and the other side may claim any moment within it.
        if let Some(Period { to_ms: read_ms @ 1.., .. }) = near
            && collected.last_ms >= period.end.0
            && let occurred @ Some(later) = days(read_ms, (collected.last_ms + margin_ms(false)).max(read_ms))
            && later.to_ms > read_ms
        {
            let question = Question { occurred, ..of_kinds(&[Kind::AccessExecuted]) };
            self.read((question, read_ms), &mut collected, &mut deferred).await?;
        }
        let unread = Box::pin(self.with_first_reports(std::mem::take(&mut collected.unread))).await?;
        let context = &mut self.context;
        let mut add = |found: &LedgerRecord| {
            let is_near = |start| far.unwrap_or_default().contains(start);
            let is_wanted = context.corrections.of(found).any(|it| it.new_start().is_some_and(is_near))
                || found.stub.kind == Kind::LicenceUsed.number();
            let view = if is_wanted && !found.is_withheld() { deferred.view(found, context)? } else { None };
            view.map_or(Ok(()), |view| collected.add(found, &view, context))
        };
        Self::get_each(self.source, unread, &mut add).await?;
        self.finish(deferred, |found, view, context| collected.add(found, &view, context)).await?;
        self.basis.records += collected.counts[0];
        self.basis.withheld += collected.counts[1];
        // A copy that may be behind cannot show that a half has not arrived since its last record.
        let due_by = if self.source.may_be_stale() { collected.latest.min(self.now) } else { self.now };
        let owns = |name: &str| {
            self.source.caller().is_some_and(|caller| self.context.owners.is_owner(caller, name))
        };
        let corrected_at = &self.context.corrections.last_withheld;
        collected.finish(
            &Viewpoint { now: self.now, owns: &owns, corrected_at },
            &self.context.follow_up,
            due_by,
        )
    }

    /// The leaves whose claimed time some bureau's correction moves into a period, or that have a correction
    /// of one of `fields`.
    pub(crate) fn moved_into(&self, period: Option<Period>, fields: &[&str]) -> BTreeSet<LeafIndex> {
        let is_within = |start| period.unwrap_or_default().contains(start);
        let all = self.context.corrections.all();
        all.filter(|(_, it)| it.new_start().is_some_and(is_within) || fields.contains(&it.name()))
            .map(|(leaf, _)| leaf)
            .collect()
    }

    /// Adds the first reports of the retries among some leaves. A corrected time of a retry moves that
    /// report.
    async fn with_first_reports(
        &self,
        mut leaves: BTreeSet<LeafIndex>,
    ) -> anyhow::Result<BTreeSet<LeafIndex>> {
        let corrections = &self.context.corrections;
        let among = corrections.reports().filter(|it| leaves.contains(&it.leaf));
        let stated_days: BTreeSet<_> = among.map(|it| (it.submitter.0, it.occurred_at.0 / DAY_MS)).collect();
        for (submitter, day) in stated_days {
            let occurred = days(day * DAY_MS, (day + 1) * DAY_MS);
            let question = Question { submitters: vec![submitter], occurred, ..Question::default() };
            let mut add = |found: &LedgerRecord| {
                if corrections.retries_of(found).any(|it| leaves.contains(&it)) {
                    leaves.insert(found.leaf);
                }
                Ok(())
            };
            scan_until(self.source, question, self.basis.end, &mut add).await?;
        }
        Ok(leaves)
    }

    /// Adds the matches that do not begin before `from_ms`.
    async fn read(
        &mut self,
        (question, from_ms): (Question, u64),
        collected: &mut Collected<'_>,
        deferred: &mut Deferred,
    ) -> anyhow::Result<()> {
        let context = &mut self.context;
        let mut visit = |found: &LedgerRecord| {
            if found.stub.occurred_at.0 < from_ms {
                return Ok(());
            }
            collected.unread.remove(&found.leaf);
            deferred.view(found, context)?.map_or(Ok(()), |view| collected.add(found, &view, context))
        };
        scan_until(self.source, question, self.basis.end, &mut visit).await.map(drop)
    }
}

/// The whole UTC days that cover a time range. `None` means all time.
pub(crate) fn days(from_ms: u64, until_ms: u64) -> Option<Period> {
    let to_ms = until_ms.checked_next_multiple_of(DAY_MS).unwrap_or(0);
    Some(Period { from_ms: from_ms - from_ms % DAY_MS, to_ms }).filter(|days| *days != Period::default())
}
