//! An exchange with reports on several days stands only if each of those days finds it.
//!
//! Each day has another window, so one of them may see a further report with the same ID. Without this rule, a
//! report could be in two exchanges, and its finding could count twice or not at all.

use std::collections::{BTreeMap, BTreeSet};

use crate::exchanges::exchange::{Exchange, Status};
use crate::exchanges::report::Report;

/// The exchanges that only some of their days have found so far, by their leaves, and with those days.
#[derive(Default)]
pub(super) struct Agreement(BTreeMap<BTreeSet<u64>, (Exchange, BTreeSet<u64>)>);

impl Agreement {
    /// Notes that a day has found an exchange. Returns it once all its days have. They must come in order.
    pub(super) fn offer(&mut self, day: u64, exchange: Exchange) -> Option<Exchange> {
        let days: BTreeSet<u64> = exchange.own_reports().iter().map(Report::day).collect();
        if !days.contains(&day) {
            return None;
        }

        let leaves = exchange.own_reports().iter().map(|report| report.leaf).collect();
        let status = exchange.status();
        let id_reused = exchange.id_reused;

        let (mut agreed, mut found_by) = self.0.remove(&leaves).unwrap_or((exchange, BTreeSet::new()));
        found_by.insert(day);
        agreed.id_reused |= id_reused;
        if agreed.status() != status {
            agreed.set_status(Status::Ambiguous);
        }

        if found_by == days {
            return Some(agreed);
        }
        self.0.insert(leaves, (agreed, found_by));
        None
    }

    /// Gives a line to each report whose day found an exchange that another day did not.
    pub(super) fn disputed(self, single: &dyn Fn(Report) -> Exchange) -> impl Iterator<Item = Exchange> {
        self.0.into_values().flat_map(move |(exchange, found_by)| {
            let parties = exchange.first().party_keys();
            let is_id_reused = exchange.reports.iter().all(|report| report.party_keys() == parties);

            let unplaced =
                exchange.reports.into_iter().filter(move |report| found_by.contains(&report.day()));
            unplaced.map(move |report| {
                if is_id_reused {
                    Exchange::new(Status::Ambiguous, vec![report], true)
                } else {
                    single(report)
                }
            })
        })
    }
}
