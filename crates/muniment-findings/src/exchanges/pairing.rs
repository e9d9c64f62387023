//! Pairs reports into exchanges. It never blames a side whose report may be true, and no third bureau can
//! change a status.
//!
//! Reports are first paired with those that have the same ID and parties. An unpaired one is then compared
//! with the other unpaired reports of that ID, if they come from a bureau that may report for its other side.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};

use muniment_client::LedgerRecord;
use muniment_core::limits::{CLAIMED_TIME_MS, FUTURE_MS, LATE_REPORT_MS};
use muniment_core::{Kind, UnixMillis};

use super::exchange::{Exchange, Status};
use super::other_ids::OtherIds;
use super::report::Report;
use crate::DAY_MS;
use crate::spool::Spool;

/// The most reports with one ID that are compared with each other at a time.
pub(crate) const GROUP_MAX: usize = 1_000;
/// A pair's neighbours in time must be at least this far away.
const SEPARATION_MS: u64 = 1_000;

/// The largest time difference searched between two reports. Clocks differ; a delivery is acknowledged later.
pub(crate) const fn margin_ms(is_delivery: bool) -> u64 {
    if is_delivery { CLAIMED_TIME_MS } else { DAY_MS }
}

/// Collects reports in any order.
pub(crate) struct Pairing {
    /// Sorted by the hashes of the ID and of the parties, then by time and leaf.
    reports: Spool<(u64, u32, u64, u64), Report>,
    hasher: RandomState,
    context: PairingContext,
}

/// The data that decides a single report's status, and who owes the other half.
#[derive(Default)]
struct PairingContext {
    /// For each side and name that had no owner, how many reports each bureau submitted for it.
    reporters: [BTreeMap<String, BTreeMap<u32, usize>>; 2],
    /// By kind and submitter, the days on which withheld reports begin, and whether they are spans.
    withheld: BTreeMap<(u8, u32), BTreeSet<(bool, u64)>>,
}

/// The caller's view of the ledger, and the current time.
pub(crate) struct Viewpoint<'a> {
    pub(crate) now: UnixMillis,
    /// Whether the caller can read every record that has this name.
    pub(crate) owns: &'a dyn Fn(&str) -> bool,
    /// When the ledger accepted each bureau's last correction that is withheld from the caller.
    pub(crate) corrected_at: &'a BTreeMap<u32, UnixMillis>,
}

impl Pairing {
    pub(crate) fn new() -> Self {
        Self { reports: Spool::new(), hasher: RandomState::new(), context: PairingContext::default() }
    }

    pub(crate) fn add(&mut self, report: &Report) -> anyhow::Result<()> {
        if report.own().owner_then.is_none() && report.own().accepts(report.submitter) {
            let counts = self.context.reporters[report.side()].entry(report.own().name.clone()).or_default();
            *counts.entry(report.submitter).or_default() += 1;
        }
        #[expect(clippy::cast_possible_truncation, reason = "part of a hash")]
        let parties = self.hasher.hash_one(report.party_keys()) as u32;
        self.reports.push((self.hasher.hash_one(report.id()), parties, report.from_ms, report.leaf), report)
    }

    pub(crate) fn add_withheld(&mut self, found: &LedgerRecord) {
        let days = self.context.withheld.entry((found.stub.kind, found.stub.submitter.0)).or_default();
        days.insert((found.stub.imprecise, found.stub.occurred_at.0 / DAY_MS));
    }

    /// Visits every exchange and every third party's report, in no particular order.
    pub(crate) fn finish(
        self,
        viewpoint: &Viewpoint<'_>,
        mut visit: impl FnMut(Exchange) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let mut other_ids = OtherIds::new();
        self.pair_by_id(viewpoint, |exchange| other_ids.offer(exchange)?.map_or(Ok(()), &mut visit))?;
        other_ids.finish(visit)
    }

    fn pair_by_id(
        mut self,
        viewpoint: &Viewpoint<'_>,
        mut visit: impl FnMut(Exchange) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let (mut group, mut singles, mut is_cut) = (Vec::<Report>::new(), Vec::new(), false);
        let mut step = |next: Option<Report>| {
            if let Some(report) = next.as_ref().filter(|report| !report.own().accepts(report.submitter)) {
                return visit(Exchange::new(Status::ThirdParty, vec![report.clone()], false));
            }
            let both = group.last().zip(next.as_ref());
            let is_same_id = both.is_some_and(|(last, next)| last.has_id_of(next));
            let is_same =
                is_same_id && both.is_some_and(|(last, next)| last.party_keys() == next.party_keys());
            if !is_same || group.len() == GROUP_MAX {
                let (reports, superseded) = without_superseded(std::mem::take(&mut group));
                let found = pair_same_parties(without_repeats(reports), is_cut || is_same, &mut singles);
                superseded.into_iter().chain(found).try_for_each(&mut visit)?;
                is_cut = is_same;
            }
            if !is_same_id || singles.len() >= GROUP_MAX {
                let single = |report| self.context.single(report, viewpoint);
                pair_other_parties(&std::mem::take(&mut singles), single)
                    .into_iter()
                    .try_for_each(&mut visit)?;
            }
            group.extend(next);
            Ok(())
        };
        self.reports.each(|report| step(Some(report)))?;
        step(None)
    }
}

/// A report for a name that had no owner yet becomes a third party's, if the later owner has reported that
/// side too.
fn without_superseded(reports: Vec<Report>) -> (Vec<Report>, Vec<Exchange>) {
    let is_superseded = |report: &Report| {
        let supersedes = |it: &Report| {
            it.side() == report.side()
                && !it.is_unattributed()
                && it.distance_ms(report) <= margin_ms(report.is_delivery)
        };
        !report.own().still_accepts(report.submitter) && reports.iter().any(supersedes)
    };
    let superseded: Vec<bool> = reports.iter().map(is_superseded).collect();
    let (mut kept, mut third_party) = (Vec::with_capacity(reports.len()), Vec::new());
    for (report, is_superseded) in reports.into_iter().zip(superseded) {
        if is_superseded {
            third_party.push(Exchange::new(Status::ThirdParty, vec![report], false));
        } else {
            kept.push(report);
        }
    }
    (kept, third_party)
}

/// Keeps the first of equal reports, and notes its other submitters. `reports` must be sorted by time.
fn without_repeats(reports: Vec<Report>) -> Vec<Report> {
    let mut distinct: Vec<Report> = Vec::with_capacity(reports.len());
    for mut report in reports {
        let mut same_start = distinct.iter_mut().rev().take_while(|it| it.from_ms == report.from_ms);
        match same_start
            .find(|it| (it.side(), it.last_ms, &it.values) == (report.side(), report.last_ms, &report.values))
        {
            None => distinct.push(report),
            Some(first) => {
                first.findings.extend(report.take_lasting_findings());
                if first.submitter != report.submitter && !first.also_by.contains(&report.submitter) {
                    first.also_by.push(report.submitter);
                }
            }
        }
    }
    distinct
}

/// Whether two reports can form one exchange. A former owner cannot reach a later one by backdating a report.
pub(crate) fn may_pair(one: &Report, other: &Report) -> bool {
    let is_near = one.distance_ms(other) <= margin_ms(one.is_delivery);
    let is_counterpart = |report: &Report, to: &Report| {
        to.other().accepts(report.submitter) || (is_near && report.own().was_open)
    };
    // Reports that differ and are far apart in time may belong to two exchanges.
    one.side() != other.side()
        && (is_near || one.agrees_with(other))
        && is_counterpart(one, other)
        && is_counterpart(other, one)
}

/// Pairs distinct reports that have the same ID and parties, and are sorted by time. `is_part` means that
/// they are only part of such a group.
fn pair_same_parties(mut distinct: Vec<Report>, is_part: bool, singles: &mut Vec<Report>) -> Vec<Exchange> {
    match &distinct[..] {
        _ if is_part => return pair_by_time(distinct),
        [one, other] if may_pair(one, other) => {
            distinct.sort_by_key(Report::side);
            let mut both = distinct.into_iter();
            return both
                .next()
                .zip(both.next())
                .map(|(a, b)| Exchange::pair(a, b, false))
                .into_iter()
                .collect();
        }
        [one, other] if one.side() != other.side() => {}
        [] | [_] => {}
        _ => return pair_by_time(distinct),
    }
    singles.extend(distinct);
    Vec::new()
}

/// Pairs the reports of a reused ID where two are much closer to each other than to any other. The rest are
/// ambiguous.
fn pair_by_time(reports: Vec<Report>) -> Vec<Exchange> {
    let (mut exchanges, mut latest_ms) = (Vec::<Exchange>::new(), None::<u64>);
    let mut left = std::collections::VecDeque::from(reports);
    while let Some(report) = left.pop_front() {
        let before_ms = latest_ms.map_or(u64::MAX, |latest| report.from_ms.saturating_sub(latest));
        let is_partner = |next: &Report| {
            let end_ms = report.last_ms.max(next.last_ms);
            let after_ms = left.get(1).map_or(u64::MAX, |third| third.from_ms.saturating_sub(end_ms));
            // A wrong pair that differs would blame both sides, so it needs a wider separation.
            let (distance_ms, factor) =
                (report.distance_ms(next), if report.agrees_with(next) { 2 } else { 10 });
            may_pair(&report, next)
                && distance_ms <= margin_ms(report.is_delivery)
                && before_ms.min(after_ms) >= factor * distance_ms + SEPARATION_MS
        };
        let partner = if left.front().is_some_and(is_partner) { left.pop_front() } else { None };
        latest_ms = latest_ms.max(Some(report.last_ms)).max(partner.as_ref().map(|it| it.last_ms));
        match (partner, exchanges.last_mut()) {
            (Some(partner), _) => exchanges.push(Exchange::pair(report, partner, true)),
            (None, Some(last)) if last.status() == Status::Ambiguous && before_ms <= FUTURE_MS => {
                last.reports.push(report)
            }
            (None, _) => exchanges.push(Exchange::new(Status::Ambiguous, vec![report], true)),
        }
    }
    mark_ambiguous_mismatches(&mut exchanges);
    exchanges
}

/// A clock that is off by about the time between two exchanges pairs each report with a neighbour's. So a
/// pair that differs is ambiguous if one of its reports agrees with an unmatched report of the other side.
fn mark_ambiguous_mismatches(exchanges: &mut [Exchange]) {
    let unmatched =
        || exchanges.iter().filter(|it| it.status() != Status::Matched).flat_map(|it| &it.reports);
    let has_rival =
        |report: &Report| unmatched().any(|it| it.side() != report.side() && it.agrees_with(report));
    let is_doubted = |it: &Exchange| it.status() == Status::Mismatched && it.reports.iter().any(has_rival);
    let doubted: Vec<usize> = (0..exchanges.len()).filter(|at| is_doubted(&exchanges[*at])).collect();
    doubted.into_iter().for_each(|at| exchanges[at].set_status(Status::Ambiguous));
}

/// Compares single reports of one ID that name different parties.
///
/// Each can be contradicted only by a bureau that may report for its other side. Two reports that contradict
/// each other are one exchange. Otherwise the mismatch counts against the contradicted one alone.
fn pair_other_parties(singles: &[Report], single: impl Fn(Report) -> Exchange) -> Vec<Exchange> {
    let contradicts = |report: &Report, other: &Report| {
        let ([provider, consumer], named) = (report.party_keys(), other.party_keys());
        let is_related = provider == named[0] || consumer == named[1] || [consumer, provider] == named;
        other.side() != report.side()
            && is_related
            && [provider, consumer] != named
            && report.other().still_accepts(other.submitter)
            && report.distance_ms(other) <= margin_ms(report.is_delivery)
    };
    let only_one = |report: &Report| {
        let mut found = (0..singles.len()).filter(|at| contradicts(report, &singles[*at]));
        found.next().filter(|_| found.next().is_none())
    };
    let partners: Vec<Option<usize>> = singles.iter().map(only_one).collect();
    let judged = singles.iter().enumerate().filter_map(|(at, report)| match partners[at] {
        Some(partner) if partners[partner] == Some(at) && report.is_consumer => None,
        Some(partner) => {
            let pair = Exchange::pair(report.clone(), singles[partner].clone(), false);
            Some(Exchange { is_claim: partners[partner] != Some(at), ..pair })
        }
        None => Some(single(report.clone())),
    });
    judged.collect()
}

impl PairingContext {
    fn single(&self, report: Report, viewpoint: &Viewpoint<'_>) -> Exchange {
        let awaited = self.awaited_bureau(&report);
        let sees_all = report.parties.iter().any(|party| (viewpoint.owns)(&party.name));
        let status = if !sees_all && self.may_be_withheld(&report) {
            Status::CannotTell
        } else if viewpoint.now.0 <= report.last_ms.saturating_add(LATE_REPORT_MS) {
            Status::Pending
        } else {
            Status::OneSided
        };
        let earliest = UnixMillis(report.from_ms.saturating_sub(margin_ms(report.is_delivery)));
        let corrected_at = report.other().owner.and_then(|owner| viewpoint.corrected_at.get(&owner));
        let may_be_corrected =
            corrected_at.is_some_and(|at| *at >= earliest) && self.may_be_withheld(&report);
        Exchange { awaited, may_be_corrected, ..Exchange::new(status, vec![report], false) }
    }

    /// The bureau that owes the other half: the owner at that time. If there was none, it is a later owner
    /// that reports for the name, or else the bureau that does so most often, or else a later owner.
    fn awaited_bureau(&self, report: &Report) -> Option<u32> {
        let other = report.other();
        let (later, counts) =
            (other.owners.first().copied(), self.reporters[1 - report.side()].get(&other.name));
        let usual = || {
            let (bureau, most) = counts?.iter().max_by_key(|(_, count)| **count)?;
            counts?.iter().all(|(it, count)| it == bureau || count < most).then_some(*bureau)
        };
        let reporting = later.filter(|owner| counts.is_some_and(|counts| counts.contains_key(owner)));
        other.owner_then.or(reporting).or_else(usual).or(later)
    }

    /// Whether the stub of a withheld record fits the other half of a report.
    fn may_be_withheld(&self, report: &Report) -> bool {
        let kind = match (report.is_delivery, report.is_consumer) {
            (false, _) => Kind::AccessExecuted,
            (true, false) => Kind::DeliveryAcknowledged,
            (true, true) => Kind::DataDelivered,
        };
        let margin = margin_ms(report.is_delivery);
        let (from_ms, last_day) = (report.from_ms.saturating_sub(margin), (report.last_ms + margin) / DAY_MS);
        // A stub does not show where a span ends.
        let starts = [(false, from_ms), (true, from_ms.saturating_sub(CLAIMED_TIME_MS))];
        let fitting =
            self.withheld.iter().filter(|((of, by), _)| *of == kind.number() && report.other().accepts(*by));
        fitting.into_iter().any(|(_, days)| {
            starts.iter().any(|(is_span, from_ms)| {
                days.range((*is_span, from_ms / DAY_MS)..=(*is_span, last_day)).next().is_some()
            })
        })
    }
}

#[cfg(test)]
mod tests;
