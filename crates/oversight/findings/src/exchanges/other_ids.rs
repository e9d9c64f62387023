//! Finds the halves of X-Road exchanges that were recorded under different IDs.
//!
//! X-Road has two IDs for an exchange, and a record holds one: `messageId` if an old security server logged
//! the row or release 0.2.0 imported it, otherwise `xRequestId`. Two such halves cannot be proven to belong
//! together, so they are ambiguous. Each report excuses at most one of the other side, so a bureau that omits
//! reports still has that many missing.

use std::collections::VecDeque;
use std::hash::{BuildHasher as _, RandomState};

use muniment_core::limits::FUTURE_MS;
use muniment_reader::{DAY_MS, Error, Result, Spool};

use super::days::Days;
use super::exchange::{Exchange, Status};
use super::pairing::{GROUP_MAX, may_pair};
use super::report::Report;

/// Whether the halves of this data set's exchanges may have different IDs.
pub fn applies_to(data_set: &str) -> bool {
    data_set.starts_with("xroad:")
}

/// The days that compare their reports with one that begins at a time. Which report excuses which depends on the
/// earlier ones, so a day looks well beyond its midnights.
pub(super) fn days_that_see(from_ms: u64) -> Days {
    Days::between(from_ms.saturating_sub(DAY_MS / 2), from_ms.saturating_add(DAY_MS / 2))
}

/// The X-Road reports that found no partner under their own ID.
pub(crate) struct OtherIds {
    /// By a hash of day and route, and then by time and leaf.
    unpaired: Spool<(u64, u64, u64), Unpaired>,
    hasher: RandomState,
}

/// Such a report, as one day sees it.
#[derive(Clone, PartialEq, prost::Message)]
struct Unpaired {
    #[prost(uint64, tag = "1")]
    day: u64,
    /// It has one report. An ambiguous one is a copy of a report that has its line already.
    #[prost(message, required, tag = "2")]
    exchange: Exchange,
}

impl Unpaired {
    fn report(&self) -> &Report {
        self.exchange.first()
    }

    fn is_near(&self, other: &Self) -> bool {
        self.day == other.day
            && route(self.report()) == route(other.report())
            && self.report().distance_ms(other.report()) <= FUTURE_MS
    }

    /// Its exchange, unless the report gets its line elsewhere.
    fn into_line(self) -> Option<Exchange> {
        let is_own_day = self.report().day() == self.day;
        (is_own_day && self.exchange.is_single()).then_some(self.exchange)
    }
}

/// What the halves of an exchange have in common.
fn route(report: &Report) -> ([&str; 2], &str, bool) {
    (report.party_keys(), report.data_set(), report.is_delivery)
}

impl OtherIds {
    pub(crate) fn new() -> Self {
        Self { unpaired: Spool::new(), hasher: RandomState::new() }
    }

    /// Returns the exchange if its status is final, and otherwise keeps it for [`Self::finish`].
    pub(crate) fn offer(&mut self, exchange: Exchange) -> Result<Option<Exchange>> {
        if !applies_to(exchange.data_set()) {
            return Ok(Some(exchange));
        }
        if exchange.is_single() {
            return self.keep(&exchange).map(|()| None);
        }

        // Clients reuse a `messageId`, which makes its halves ambiguous instead of single.
        if exchange.status() == Status::Ambiguous && exchange.side(1 - exchange.first().side()).count() == 0 {
            for report in &exchange.reports {
                self.keep(&Exchange::new(Status::Ambiguous, vec![report.clone()], true))?;
            }
        }
        Ok(Some(exchange))
    }

    fn keep(&mut self, exchange: &Exchange) -> Result<()> {
        let report = exchange.first();
        let days = days_that_see(report.from_ms);

        for day in days.first..=days.last {
            let key = (self.hasher.hash_one((day, route(report))), report.from_ms, report.leaf);
            self.unpaired.push(key, &Unpaired { day, exchange: exchange.clone() })?;
        }
        Ok(())
    }

    /// Visits the exchanges that were kept. Halves on either side of midnight get a line each.
    pub(crate) fn finish(mut self, mut visit: impl FnMut(Exchange) -> Result<()>) -> Result<()> {
        let mut waiting = VecDeque::<Unpaired>::new();

        self.unpaired.each::<Error>(|next| {
            while let Some(alone) = waiting.pop_front_if(|earlier| !earlier.is_near(&next)) {
                alone.into_line().map_or(Ok(()), &mut visit)?;
            }

            let Some(partner) = take_partner(&mut waiting, &next) else {
                waiting.push_back(next);
                return Ok(());
            };

            let lines = [partner, next].into_iter().filter_map(Unpaired::into_line);
            let reports: Vec<Report> = lines.flat_map(|line| line.reports).collect();
            if !reports.is_empty() {
                visit(Exchange { has_other_id: true, ..Exchange::new(Status::Ambiguous, reports, false) })?;
            }
            Ok(())
        })?;

        waiting.into_iter().filter_map(Unpaired::into_line).try_for_each(visit)
    }
}

/// Taking the oldest that fits leaves the fewest alone when the two clocks differ.
fn take_partner(waiting: &mut VecDeque<Unpaired>, next: &Unpaired) -> Option<Unpaired> {
    let mut fitting = (0..waiting.len().min(GROUP_MAX))
        .filter(|at| waiting[*at].is_near(next) && may_pair(waiting[*at].report(), next.report()));

    let agreeing = fitting.clone().find(|at| waiting[*at].report().agrees_with(next.report()));
    let position = agreeing.or_else(|| fitting.next())?;
    waiting.remove(position)
}
