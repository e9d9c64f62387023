//! The sample's exchanges and their faults.
//!
//! Both sides report a misuse alike, so it gets flags and still reconciles. No exchange has two faults.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::UnixMillis;
use muniment_core::tag::TagKeys;
use muniment_core::v1::Outcome;
use muniment_core::v1::record::Body;

use super::tags::{PEOPLE, tagged};
use super::{DAYS, Omission};
use crate::generator::clock::WorkingHours;
use crate::generator::reports::{self, Report};
use crate::generator::violation::{apply_violation, cite_lapsed};
use crate::generator::{Submission, Traffic, Violation};
use crate::random::Random;

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
/// Reports omitted per thousand: by the careless bureau at the month's start and end, and by the others.
const OMITTED_AT_START: u64 = 200;
const OMITTED_AT_END: u64 = 10;
const OMITTED_BY_OTHERS: u64 = 6;
/// Exchanges that are reported as they happen. They are younger than the five minutes after which their
/// grants would count as recorded afterwards (A04).
const CURRENT: u64 = 40;
const CURRENT_SPAN_MS: u64 = MINUTE_MS;
/// Exchanges that the careless bureau reports more than a day late. They are older than their grants' records
/// (A04), so they are failed calls, which are no misuse.
const LATE: u64 = 3;

#[derive(Clone, Copy, Debug)]
enum Fault {
    Misuse(Violation),
    /// The consumer states too many rows, and may correct that later.
    Miscounted {
        is_corrected: bool,
    },
    /// The consumer reports a second time, with another row count.
    ReportedTwice,
    /// No data was returned.
    Ended(Outcome),
}

/// How many exchanges have each fault.
const FAULTS: [(Fault, usize); 10] = [
    (Fault::Misuse(Violation::Unauthorised), 16),
    (Fault::Misuse(Violation::UnknownAuthorisation), 3),
    (Fault::Misuse(Violation::Expired), 9),
    (Fault::Misuse(Violation::WrongDataSet), 8),
    (Fault::Misuse(Violation::WrongRecipient), 6),
    (Fault::Miscounted { is_corrected: false }, 14),
    (Fault::Miscounted { is_corrected: true }, 5),
    (Fault::ReportedTwice, 4),
    (Fault::Ended(Outcome::Refused), 30),
    (Fault::Ended(Outcome::Failed), 8),
];

/// The fields that a sample report has in addition to an ordinary one.
#[derive(Clone, Debug)]
pub(super) struct Detail {
    outcome: Outcome,
    people: BTreeSet<u64>,
    stated_rows: u64,
    pub(super) is_corrected: bool,
    /// Whether the report has a sequence number but is never submitted, which leaves a gap (S01).
    is_lost: bool,
}

impl Detail {
    pub(super) fn added_to(&self, mut submission: Submission, keys: &[TagKeys]) -> Submission {
        if let Some(Body::AccessExecuted(access)) = &mut submission.record.body {
            access.set_outcome(self.outcome);
            (access.rows, access.subjects) = (self.stated_rows, self.people.len() as u64);
        }
        tagged(keys, submission, &Vec::from_iter(self.people.iter().copied()))
    }
}

/// The consumer's report and the provider's.
type Sides = [(Report, Detail); 2];

pub(super) struct Month<'a> {
    traffic: &'a Traffic,
    /// The city whose bureau omits the most reports.
    careless: usize,
    by_rank: Vec<u64>,
    random: Random,
    reports: Vec<(Report, Detail)>,
    omissions: Vec<Omission>,
}

impl<'a> Month<'a> {
    /// Draws the reports, sorted by time, and lists those that are omitted.
    pub(super) fn draw(
        traffic: &'a Traffic,
        careless: usize,
        random: Random,
    ) -> (Vec<(Report, Detail)>, Vec<Omission>) {
        let by_rank = reports::popularity(&traffic.plan);
        let mut month =
            Self { traffic, careless, by_rank, random, reports: Vec::new(), omissions: Vec::new() };
        month.add_history();
        month.add_late();
        month.add_current();

        let Self { mut reports, omissions, .. } = month;
        reports.sort_by_key(|(report, _)| report.occurred_at);
        let mut next = BTreeMap::new();
        for (report, _) in &mut reports {
            let sequence: &mut u64 = next.entry(report.city).or_default();
            (report.sequence, *sequence) = (*sequence, *sequence + 1);
        }
        reports.retain(|(_, detail)| !detail.is_lost);

        (reports, omissions)
    }

    fn add_history(&mut self) {
        let count = u64::from(self.traffic.options.exchanges);
        let hours = WorkingHours::before(self.ago(2 * CURRENT_SPAN_MS), DAYS * 24);
        let mut times: Vec<UnixMillis> = (0..count).map(|_| hours.draw(&mut self.random)).collect();
        times.sort_unstable();

        let mut faults = BTreeMap::new();
        for (fault, number) in FAULTS {
            let wanted = faults.len() + number;
            while faults.len() < wanted {
                // The lesser of two draws makes faults rarer as the month goes on.
                faults.entry(self.random.below(count).min(self.random.below(count))).or_insert(fault);
            }
        }

        for (position, time) in (0..).zip(times) {
            let sides = self.exchange(time);
            if let Some(fault) = faults.get(&position) {
                self.add_faulty(sides, *fault);
                continue;
            }

            let careless = self.careless;
            let improved = (OMITTED_AT_START - OMITTED_AT_END) * position / count;
            let rate = |city| if city == careless { OMITTED_AT_START - improved } else { OMITTED_BY_OTHERS };
            let omitted = sides.iter().position(|(report, _)| self.random.below(1_000) < rate(report.city));
            self.add(sides, omitted);
        }
    }

    fn add_late(&mut self) {
        for number in 0..LATE {
            loop {
                let mut sides = self.exchange(self.ago((26 + number) * HOUR_MS));
                if let Some((report, _)) = sides.iter_mut().find(|(report, _)| report.city == self.careless) {
                    report.historic = false;
                    self.add_faulty(sides, Fault::Ended(Outcome::Failed));
                    break;
                }
            }
        }
    }

    /// Adds the most recent exchanges. The last one has no provider's report yet.
    fn add_current(&mut self) {
        for number in (1..=CURRENT).rev() {
            let mut sides = self.exchange(self.ago(CURRENT_SPAN_MS * number / CURRENT));
            for (report, _) in &mut sides {
                report.historic = false;
            }
            self.add(sides, (number == 1).then_some(1));
        }
    }

    fn ago(&self, ms: u64) -> UnixMillis {
        UnixMillis(self.traffic.options.until.0.saturating_sub(ms))
    }

    fn exchange(&mut self, time: UnixMillis) -> Sides {
        let reports = reports::exchange(&self.traffic.plan, &self.by_rank, |_| time, &mut self.random);
        let rows = reports[0].rows;
        let people = (0..=self.random.below(rows.min(3))).map(|_| self.random.below(PEOPLE)).collect();
        let detail = Detail {
            outcome: Outcome::Succeeded,
            people,
            stated_rows: rows,
            is_corrected: false,
            is_lost: false,
        };
        reports.map(|report| (report, detail.clone()))
    }

    /// Adds an exchange without its side `omitted`. Every tenth omitted report was numbered and then lost.
    fn add(&mut self, sides: Sides, omitted: Option<usize>) {
        for (side, (report, detail)) in sides.into_iter().enumerate() {
            let is_lost = omitted == Some(side);
            if is_lost {
                let bureau = self.traffic.bureaus[report.city];
                self.omissions.push(Omission {
                    exchange: report.exchange.clone(),
                    side: report.side,
                    bureau,
                });
            }

            if !is_lost || self.omissions.len().is_multiple_of(10) {
                self.reports.push((report, Detail { is_lost, ..detail }));
            }
        }
    }

    fn add_faulty(&mut self, mut sides: Sides, fault: Fault) {
        let Traffic { options, plan, .. } = self.traffic;
        let [(request, stated), (response, _)] = &mut sides;

        match fault {
            Fault::Misuse(violation) => {
                if violation == Violation::Expired {
                    let lapsed = self.random.index(plan.grants.len() - plan.in_force);
                    cite_lapsed(plan, plan.in_force + lapsed, request);
                } else {
                    apply_violation(violation, options, plan, request, &mut self.random);
                }

                request.city = request.consumer.city;
                let city = plan.data_sets[request.data_set].provider.city;
                *response = Report {
                    city,
                    side: response.side,
                    occurred_at: response.occurred_at,
                    ..request.clone()
                };
            }
            Fault::Miscounted { is_corrected } => {
                (stated.stated_rows, stated.is_corrected) = (2 * request.rows, is_corrected);
            }
            Fault::ReportedTwice => {
                self.reports
                    .push((request.clone(), Detail { stated_rows: request.rows + 1, ..stated.clone() }));
            }
            Fault::Ended(outcome) => {
                for (report, detail) in &mut sides {
                    (report.rows, detail.stated_rows, detail.outcome) = (0, 0, outcome);
                }
            }
        }

        self.add(sides, None);
    }
}
