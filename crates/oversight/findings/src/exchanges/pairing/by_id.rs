//! Pairs the reports that one day sees.
//!
//! Reports are first paired with those that have the same ID and parties. An unpaired one is then compared
//! with the other unpaired reports of that ID, if they come from a bureau that may report for its other side.

use std::collections::VecDeque;
use std::mem::take;

use muniment_core::limits::FUTURE_MS;

use crate::exchanges::days::margin_ms;
use crate::exchanges::exchange::{Exchange, Status};
use crate::exchanges::report::Report;

/// The most reports with one ID that are compared with each other at a time.
pub(crate) const GROUP_MAX: usize = 1_000;
/// A pair's neighbours in time must be at least this far away.
const SEPARATION_MS: u64 = 1_000;

/// Takes reports in the order of their IDs, parties and times.
pub(super) struct ById<'a> {
    /// Makes the line of a report that has no other half.
    single: &'a dyn Fn(Report) -> Exchange,
    /// The reports with the current ID and parties.
    group: Vec<Report>,
    /// Whether those continue a group that was too large.
    is_continued: bool,
    /// The reports with the current ID that found no half with their own parties.
    singles: Vec<Report>,
}

impl<'a> ById<'a> {
    pub(super) fn new(single: &'a dyn Fn(Report) -> Exchange) -> Self {
        Self { single, group: Vec::new(), is_continued: false, singles: Vec::new() }
    }

    /// Adds a report, and returns the exchanges that are complete before it.
    pub(super) fn push(&mut self, next: Report) -> Vec<Exchange> {
        let complete = match self.group.last() {
            Some(last) if !last.has_id_of(&next) => self.finish(),
            Some(last) if last.party_keys() != next.party_keys() => self.close_group(false),
            _ if self.group.len() == GROUP_MAX => self.close_group(true),
            _ => Vec::new(),
        };

        self.group.push(next);
        complete
    }

    /// Returns the remaining exchanges, and starts afresh.
    pub(super) fn finish(&mut self) -> Vec<Exchange> {
        let mut exchanges = self.close_group(false);
        exchanges.extend(pair_other_parties(&take(&mut self.singles), self.single));
        exchanges
    }

    fn close_group(&mut self, will_continue: bool) -> Vec<Exchange> {
        let is_part = self.is_continued || will_continue;
        self.is_continued = will_continue;

        let (reports, mut exchanges) = without_superseded(take(&mut self.group));
        let mut distinct = without_repeats(reports);

        match &distinct[..] {
            _ if is_part => exchanges.extend(pair_by_time(distinct)),
            [one, other] if may_pair(one, other) => {
                let provider = distinct.remove(usize::from(one.is_consumer));
                exchanges.push(Exchange::pair(provider, distinct.remove(0), false));
            }
            [one, other] if one.side() != other.side() => self.singles.extend(distinct),
            [] | [_] => self.singles.extend(distinct),
            _ => exchanges.extend(pair_by_time(distinct)),
        }

        if self.singles.len() >= GROUP_MAX {
            exchanges.extend(pair_other_parties(&take(&mut self.singles), self.single));
        }
        exchanges
    }
}

/// A report for a name that had no owner yet becomes a third party's, if the later owner has reported that
/// side too.
fn without_superseded(reports: Vec<Report>) -> (Vec<Report>, Vec<Exchange>) {
    let is_superseded = |report: &Report| {
        let supersedes = |other: &Report| {
            other.side() == report.side() && !other.is_unattributed() && is_near(report, other)
        };
        !report.own().still_accepts(report.submitter) && reports.iter().any(supersedes)
    };
    let superseded: Vec<bool> = reports.iter().map(is_superseded).collect();

    let mut kept = Vec::with_capacity(reports.len());
    let mut third_party = Vec::new();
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
        let mut same_start =
            distinct.iter_mut().rev().take_while(|earlier| earlier.from_ms == report.from_ms);
        let first = same_start.find(|earlier| {
            earlier.side() == report.side()
                && earlier.last_ms == report.last_ms
                && earlier.values == report.values
        });
        let Some(first) = first else {
            distinct.push(report);
            continue;
        };

        let lasting = report.take_lasting_findings(Some(first));
        first.findings.extend(lasting);
        if first.submitter != report.submitter && !first.also_by.contains(&report.submitter) {
            first.also_by.push(report.submitter);
        }
    }
    distinct
}

/// Whether two reports' claimed times are close enough for one exchange.
pub fn is_near(one: &Report, other: &Report) -> bool {
    one.distance_ms(other) <= margin_ms(one.is_delivery)
}

/// Whether two reports can form one exchange. A former owner cannot reach a later one by backdating a report.
pub(crate) fn may_pair(one: &Report, other: &Report) -> bool {
    let is_near = is_near(one, other);
    let is_counterpart = |report: &Report, to: &Report| {
        to.other().accepts(report.submitter) || (is_near && report.own().was_open)
    };

    // Reports that differ and are far apart in time may belong to two exchanges.
    one.side() != other.side()
        && (is_near || one.agrees_with(other))
        && is_counterpart(one, other)
        && is_counterpart(other, one)
}

/// Pairs the reports of a reused ID where two are much closer to each other than to any other. The rest are
/// ambiguous.
fn pair_by_time(reports: Vec<Report>) -> Vec<Exchange> {
    let mut exchanges: Vec<Exchange> = Vec::new();
    let mut latest_ms: Option<u64> = None;
    let mut left = VecDeque::from(reports);

    while let Some(report) = left.pop_front() {
        let before_ms = latest_ms.map_or(u64::MAX, |latest| report.from_ms.saturating_sub(latest));
        let has_partner = left.front().is_some_and(|next| {
            let end_ms = report.last_ms.max(next.last_ms);
            let after_ms = left.get(1).map_or(u64::MAX, |third| third.from_ms.saturating_sub(end_ms));
            is_clear_pair(&report, next, before_ms.min(after_ms))
        });

        let partner = left.pop_front_if(|_| has_partner);
        latest_ms = latest_ms.max(Some(report.last_ms)).max(partner.as_ref().map(|partner| partner.last_ms));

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

/// Whether two reports belong together, although a third is `separation_ms` away from them.
fn is_clear_pair(one: &Report, other: &Report, separation_ms: u64) -> bool {
    // A wrong pair that differs would blame both sides, so it needs a wider separation.
    let factor = if one.agrees_with(other) { 2 } else { 10 };
    may_pair(one, other)
        && is_near(one, other)
        && separation_ms >= factor * one.distance_ms(other) + SEPARATION_MS
}

/// A clock that is off by about the time between two exchanges pairs each report with a neighbour's. So a
/// pair that differs is ambiguous if one of its reports agrees with an unmatched report of the other side.
fn mark_ambiguous_mismatches(exchanges: &mut [Exchange]) {
    for at in 0..exchanges.len() {
        let has_rival = |report: &Report| {
            let unmatched = exchanges.iter().filter(|exchange| exchange.status() != Status::Matched);
            let mut rivals = unmatched.flat_map(|exchange| exchange.side(1 - report.side()));
            rivals.any(|rival| rival.agrees_with(report))
        };

        if exchanges[at].status() == Status::Mismatched && exchanges[at].reports.iter().any(has_rival) {
            exchanges[at].set_status(Status::Ambiguous);
        }
    }
}

/// Compares single reports of one ID that name different parties.
///
/// Each can be contradicted only by a bureau that may report for its other side. Two reports that contradict
/// each other are one exchange. Otherwise the mismatch counts against the contradicted one alone.
fn pair_other_parties(singles: &[Report], single: impl Fn(Report) -> Exchange) -> Vec<Exchange> {
    let partners: Vec<Option<usize>> = singles.iter().map(|report| only_partner(report, singles)).collect();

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

/// The position of the one report that contradicts a report. Those that its submitter can read come first, so that
/// it gets the same finding as a reader of all.
fn only_partner(report: &Report, singles: &[Report]) -> Option<usize> {
    let is_readable = |other: &Report| other.other().owner == Some(report.submitter) && !other.is_unseen;

    let contradicting = (0..singles.len()).filter(|at| is_contradicted_by(report, &singles[*at]));
    let (readable, others): (Vec<usize>, Vec<usize>) =
        contradicting.partition(|at| is_readable(&singles[*at]));

    match (&readable[..], &others[..]) {
        ([only], _) | ([], [only]) => Some(*only),
        _ => None,
    }
}

fn is_contradicted_by(report: &Report, other: &Report) -> bool {
    let [provider, consumer] = report.party_keys();
    let named = other.party_keys();

    let is_related = provider == named[0] || consumer == named[1] || [consumer, provider] == named;
    let is_counterpart = other.side() != report.side() && report.other().still_accepts(other.submitter);
    is_related && is_counterpart && [provider, consumer] != named && is_near(report, other)
}
