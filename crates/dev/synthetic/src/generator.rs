//! Synthetic traffic of the size and shape of one province's, with a list of its violations.
//!
//! Sixteen cities with twenty departments each publish data sets, apply for each other's, grant access, and
//! read them. A few data sets get most of the traffic (Zipf), which follows a working day's curve. Violations
//! are injected and listed, so that detection can be scored. Equal [`Options`] give equal records.
//!
//! Grants cite applications, and accesses cite grants, by leaf index, which only the ledger assigns. So the
//! records come in four steps, each given the leaves of the one before: [`Traffic::catalogue`],
//! [`Traffic::applications`], [`Traffic::grants`], [`Traffic::accesses`]. Two more steps add the
//! [`Traffic::cases`] of rules version 2.

mod cases;
mod cities;
mod clock;
mod plan;
mod reports;
mod sample;
mod violation;

use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Actor, Leaf, Outcome, Record, Side, Stream, Time};
use muniment_core::{BureauNumber, LeafIndex, LedgerId, UnixMillis};

use crate::random::Random;
pub use cases::Case;
pub use cities::{CITIES, City, credit_code};
use clock::{SPAN_HOURS, WorkingHours};
use plan::Plan;
use reports::{Cited, Report};
pub use sample::{Omission, Sample};
pub use violation::{Injected, Violation};

/// The parameters that determine the traffic.
#[derive(Clone, Debug)]
pub struct Options {
    /// The random seed.
    pub seed: u64,
    /// The ledger that the records are for.
    pub ledger_id: LedgerId,
    /// The number of bureaus, at least 1. They share out the cities, each of which has its own stream.
    pub bureaus: u32,
    /// The number of data sets in the catalogue, at least 1.
    pub data_sets: u32,
    /// Exchanges between departments; each is reported by both sides.
    pub exchanges: u32,
    /// The number of violations of each type. Injecting them all takes about twenty times as many exchanges.
    pub violations: u32,
    /// The end of the traffic, which covers the 20 hours before. If it is submitted by then or within four
    /// hours after, only the injected violations are late.
    pub until: UnixMillis,
}

impl Options {
    /// Options for traffic that a laptop processes in seconds.
    #[must_use]
    pub fn small(seed: u64, ledger_id: LedgerId, bureaus: u32, until: UnixMillis) -> Self {
        Self { seed, ledger_id, bureaus, data_sets: 48, exchanges: 1_500, violations: 5, until }
    }
}

/// One record and the bureau that submits it.
#[derive(Clone, Debug, PartialEq)]
pub struct Submission {
    /// The bureau.
    pub bureau: BureauNumber,
    /// The record.
    pub record: Record,
}

/// A synthetic province and its traffic.
#[derive(Clone, Debug)]
pub struct Traffic {
    options: Options,
    plan: Plan,
    reports: Vec<Report>,
    injected: Vec<Injected>,
    bureaus: Vec<BureauNumber>,
}

impl Traffic {
    /// Generates the traffic.
    #[must_use]
    pub fn new(options: Options) -> Self {
        let mut random = Random::new(options.seed);
        let hours = WorkingHours::before(options.until, SPAN_HOURS);
        let plan = Plan::draw(&options, CITIES.iter().map(|city| city.inhabitants), &mut random);
        let mut reports = reports::draw(&options, &plan, &hours, &mut random);
        let injected = violation::inject(&options, &plan, &mut reports, &mut random);
        let bureaus = (1..=options.bureaus.max(1)).cycle().take(CITIES.len()).map(BureauNumber).collect();
        Self { options, plan, reports, injected, bureaus }
    }

    /// The injected violations, in no particular order. No other access breaks a rule.
    #[must_use]
    pub fn injected(&self) -> &[Injected] {
        &self.injected
    }

    /// Step 1: the data sets. The ledger must hold them before the applications.
    pub fn catalogue(&self) -> impl Iterator<Item = Submission> {
        let sets = self.plan.data_sets.iter();
        sets.map(|set| self.submission(set.provider.city, Body::CataloguePublished(set.entry())))
    }

    /// Step 2: the applications, one for each grant.
    pub fn applications(&self) -> impl Iterator<Item = Submission> {
        let grants = self.plan.grants.iter();
        grants.map(|grant| {
            self.submission(grant.consumer.city, Body::SharingApplied(self.plan.application(grant)))
        })
    }

    /// Step 3: the grants. `applications` are the leaves of step 2, in order.
    pub fn grants(&self, applications: &[LeafIndex]) -> impl Iterator<Item = Submission> {
        self.plan.grants.iter().zip(applications).map(|(grant, application)| {
            let provider = self.plan.data_sets[grant.data_set].provider;
            let body = Body::AuthorisationGranted(self.plan.grant(grant, *application));
            self.submission(provider.city, body)
        })
    }

    /// Step 4: the accesses as both sides report them, by time, each stream in its order. `grants` are the
    /// leaves of step 3, in order; an access whose grant is missing there cites none.
    pub fn accesses(&self, grants: &[LeafIndex]) -> impl Iterator<Item = Submission> {
        self.reports.iter().map(|report| {
            let mut access = self.access(report);
            access.authorisation = match report.cited {
                Cited::Grant(grant) => grants.get(grant).map(|leaf| Leaf { index: leaf.0 }),
                Cited::Unknown => Some(Leaf { index: UNKNOWN_LEAF }),
                Cited::None => None,
            };

            let mut submission = self.submission(report.city, Body::AccessExecuted(access));
            submission.record.actor = Some(Actor { system: self.reporter(report), ..Actor::default() });
            submission.record.occurred_at = Some(Time::at(report.occurred_at));
            submission.record.historic = report.historic;
            let id = stream_name(report.city, self.options.seed);
            submission.record.stream = Some(Stream { id, sequence: report.sequence });
            submission
        })
    }

    fn access(&self, report: &Report) -> AccessExecuted {
        let set = &self.plan.data_sets[report.data_set];
        AccessExecuted {
            side: report.side.into(),
            exchange: report.exchange.clone(),
            provider: set.provider.identifier(),
            consumer: report.consumer.identifier(),
            data_set: set.code.clone(),
            items: set.items(1),
            purpose: self.purpose(report).to_owned(),
            matter: report.consumer.matter().to_owned(),
            outcome: Outcome::Succeeded.into(),
            rows: report.rows,
            subjects: report.rows,
            request_bytes: report.request_bytes,
            response_bytes: report.rows * 240,
            ..AccessExecuted::default()
        }
    }

    /// The purpose of an access: that of the cited grant, if there is one.
    fn purpose(&self, report: &Report) -> &'static str {
        let grant = match report.cited {
            Cited::Grant(grant) => self.plan.grants.get(grant),
            Cited::Unknown | Cited::None => None,
        };
        grant.map_or(report.consumer, |grant| grant.consumer).matter()
    }

    /// The department whose system reports.
    fn reporter(&self, report: &Report) -> String {
        match report.side {
            Side::Consumer => report.consumer.identifier(),
            Side::Provider | Side::Unspecified => self.plan.data_sets[report.data_set].provider.identifier(),
        }
    }

    /// Builds a city's record, dated at `until` unless the caller changes that.
    fn submission(&self, city: usize, body: Body) -> Submission {
        let bureau = self.bureaus[city];
        let record = Record {
            schema_version: 1,
            ledger_id: self.options.ledger_id.0.to_vec(),
            submitter: bureau.0,
            region: format!("gbt2260:{}", CITIES[city].region),
            occurred_at: Some(Time::at(self.options.until)),
            body: Some(body),
            ..Record::default()
        };
        Submission { bureau, record }
    }
}

/// A leaf index that no ledger reaches. Reports cite it as an unknown authorisation.
const UNKNOWN_LEAF: u64 = (1 << 40) - 1;

/// The name of a city's stream. The seed separates two generated runs in one ledger.
fn stream_name(city: usize, seed: u64) -> String {
    format!("outbox/{}/{seed:016x}", CITIES[city].region)
}
