//! Counts of exchanges and records: in all, by bureau, data set, consumer and day.
//!
//! Those by bureau and by consumer add up others' claims. JSON and CSV have them; tables do not.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use muniment_core::{BureauNumber, Flag, UnixMillis, Verdict};
use muniment_reader::Bureaus;
use serde::Serialize;

use super::exchange::{Exchange, Status};
use super::report::{Report, StatedOutcome};
use super::traffic::Traffic;
use crate::figures::{Figures, PilotJson};
use crate::local_days::{ByQuarter, by_local_day, quarter_of};
use crate::summed;

pub(crate) const COUNTS: [&str; 13] = [
    "exchanges",
    "records",
    "missing",
    "late",
    "matched",
    "mismatched",
    "one_sided",
    "pending",
    "ambiguous",
    "cannot_tell",
    "third_party",
    "flagged_exchanges",
    "flagged_records",
];

/// What totals are grouped by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum By {
    /// The bureau that submitted or owes a report.
    Bureau,
    /// The data set.
    DataSet,
    /// The consumer.
    Consumer,
}

impl By {
    pub(crate) const fn column(self) -> &'static str {
        match self {
            Self::Bureau => "bureau",
            Self::DataSet => "data_set",
            Self::Consumer => "consumer",
        }
    }
}

/// The counts of one group.
#[derive(Clone, Debug, Default)]
pub(crate) struct Total {
    statuses: [usize; Status::ALL.len()],
    /// The number of reports, other than third parties'.
    records: usize,
    /// Reports that are overdue. A bureau counts those that it owes.
    pub(crate) missing: usize,
    /// Reports that were flagged T01.
    pub(crate) late: usize,
    pub(crate) flagged_exchanges: usize,
    flagged_records: usize,
}

summed!(Total { statuses, records, missing, late, flagged_exchanges, flagged_records });

impl Total {
    pub(crate) const fn of(&self, status: Status) -> usize {
        self.statuses[status as usize]
    }

    pub(crate) fn exchanges(&self) -> usize {
        self.statuses.iter().sum::<usize>() - self.of(Status::ThirdParty)
    }

    /// In the order of [`COUNTS`].
    pub(crate) fn counts(&self) -> impl Iterator<Item = usize> {
        let first = [self.exchanges(), self.records, self.missing, self.late];
        first.into_iter().chain(self.statuses).chain([self.flagged_exchanges, self.flagged_records])
    }

    pub(crate) fn by_status(&self) -> BTreeMap<Status, usize> {
        Status::ALL.into_iter().zip(self.statuses).collect()
    }

    fn json(&self) -> TotalJson {
        TotalJson {
            exchanges: self.exchanges(),
            records: self.records,
            missing: self.missing,
            late: self.late,
            flagged_exchanges: self.flagged_exchanges,
            flagged_records: self.flagged_records,
            by_status: self.by_status(),
        }
    }
}

/// Totals by bureau number. `None` is an unknown bureau.
type ByBureau = BTreeMap<Option<u32>, Total>;

#[derive(Clone, Debug, Default)]
struct AtTime {
    all: Total,
    bureaus: ByBureau,
}

summed!(AtTime { all, bureaus });

/// The totals of a period.
#[derive(Debug, Default)]
pub struct Totals {
    pub(crate) all: Total,
    /// Pairs of which two bureaus submitted one side each.
    pub(crate) independent: usize,
    /// Pairs of which one bureau submitted both sides.
    pub(crate) dependent: usize,
    /// Flagged accesses whose stated outcomes are all `refused`.
    pub(crate) flagged_refused: usize,
    /// Flagged accesses that a report calls successful, so that one side cannot hide them.
    pub(crate) flagged_served: usize,
    /// Exchanges with each flag.
    pub(crate) flags: BTreeMap<Flag, usize>,
    bureaus: ByBureau,
    data_sets: BTreeMap<String, Total>,
    consumers: BTreeMap<String, Total>,
    times: ByQuarter<AtTime>,
    pub(crate) traffic: Traffic,
}

summed!(Totals {
    all,
    independent,
    dependent,
    flagged_refused,
    flagged_served,
    flags,
    bureaus,
    data_sets,
    consumers,
    times,
    traffic
});

impl Totals {
    /// Counts a report, unless it is a third party's.
    pub fn add_report(&mut self, report: &Report) {
        if report.own().accepts(report.submitter) {
            let names = [report.data_set(), report.parties[1].key()];
            self.change(UnixMillis(report.from_ms), &[Some(report.submitter)], names, |total, _| {
                total.records += 1;
                total.late += usize::from(report.is_late());
                total.flagged_records += usize::from(report.verdict != 0);
            });
        }
    }

    /// Counts an exchange on the day of `at`.
    pub fn add_exchange(&mut self, exchange: &Exchange, at: UnixMillis) {
        self.traffic.add(exchange, at);

        let status = exchange.status();
        let counted = exchange.own_reports().iter().filter(|_| status != Status::ThirdParty);
        let verdict = Verdict(counted.fold(0, |bits, report| bits | report.verdict));
        verdict.flags().for_each(|flag| *self.flags.entry(flag).or_default() += 1);
        if verdict.0 != 0 {
            self.add_flagged(exchange);
        }

        if matches!(status, Status::Matched | Status::Mismatched) && !exchange.is_claim {
            *(if exchange.is_independent() { &mut self.independent } else { &mut self.dependent }) += 1;
        }

        let is_missing = status == Status::OneSided && !exchange.is_lone_failure();
        let names = [exchange.data_set(), exchange.first().parties[1].key()];
        self.change(at, &exchange.bureaus(), names, |total, bureau| {
            total.statuses[status as usize] += 1;
            total.flagged_exchanges += usize::from(verdict.0 != 0);
            total.missing +=
                usize::from(is_missing && bureau.is_none_or(|bureau| *bureau == exchange.awaited));
        });
    }

    fn add_flagged(&mut self, exchange: &Exchange) {
        // Any bureau can report for a consumer without an owner, and must not turn a refusal into a use.
        let counts = |report: &&Report| !(report.is_consumer && report.is_unattributed());
        let mut outcomes =
            exchange.own_reports().iter().filter(counts).filter_map(Report::outcome).peekable();

        let is_served = outcomes.clone().any(|outcome| outcome == StatedOutcome::Succeeded);
        let is_refused =
            outcomes.peek().is_some() && outcomes.all(|outcome| outcome == StatedOutcome::Refused);

        self.flagged_served += usize::from(is_served);
        self.flagged_refused += usize::from(is_refused);
    }

    /// Applies `change` to each total that an item belongs to, passing the bureau for a bureau's total.
    fn change(
        &mut self,
        at: UnixMillis,
        bureaus: &[Option<u32>],
        [data_set, consumer]: [&str; 2],
        change: impl Fn(&mut Total, Option<&Option<u32>>),
    ) {
        let AtTime { all: day, bureaus: of_day } = self.times.entry(quarter_of(at)).or_default();
        let data_set = self.data_sets.entry(data_set.to_owned()).or_default();
        for total in [&mut self.all, day, data_set, self.consumers.entry(consumer.to_owned()).or_default()] {
            change(total, None);
        }

        for bureau in bureaus {
            change(self.bureaus.entry(*bureau).or_default(), Some(bureau));
            change(of_day.entry(*bureau).or_default(), Some(bureau));
        }
    }

    /// The groups with their names: bureaus by number, the others by name.
    pub(crate) fn rows(&self, by: By, bureaus: &Bureaus) -> Vec<(String, &Total)> {
        let named = match by {
            By::Bureau => {
                return self.bureaus.iter().map(|(bureau, total)| (name(*bureau, bureaus), total)).collect();
            }
            By::DataSet => &self.data_sets,
            By::Consumer => &self.consumers,
        };
        named.iter().map(|(name, total)| (name.clone(), total)).collect()
    }

    pub(crate) fn json(&self, bureaus: &Bureaus) -> TotalsJson<'_> {
        TotalsJson {
            bureaus: bureaus_json(&self.bureaus, bureaus),
            data_sets: named_json(&self.data_sets),
            consumers: named_json(&self.consumers),
        }
    }

    pub(crate) fn days_json(&self, figures: &Figures, bureaus: &Bureaus) -> Vec<DayTotalJson> {
        let pilots = figures.pilot_by_day();

        let days = by_local_day(&self.times).into_iter().map(|(day, totals)| DayTotalJson {
            day: day.to_string(),
            bureaus: bureaus_json(&totals.bureaus, bureaus),
            pilot: pilots.get(&day).copied().unwrap_or_default().json(),
            total: totals.all.json(),
        });
        days.collect()
    }
}

pub(crate) fn name(bureau: Option<u32>, bureaus: &Bureaus) -> String {
    bureau.map_or_else(|| "(unknown)".to_owned(), |number| bureaus.name(BureauNumber(number)))
}

/// Descending by missing reports, and then by mismatches.
fn most_missing_first<K>(totals: &BTreeMap<K, Total>) -> impl Iterator<Item = (&K, &Total)> {
    let mut all = Vec::from_iter(totals);
    all.sort_by_key(|(_, total)| Reverse((total.missing, total.of(Status::Mismatched))));
    all.into_iter()
}

fn bureaus_json(totals: &ByBureau, bureaus: &Bureaus) -> Vec<BureauTotalJson> {
    most_missing_first(totals)
        .map(|(&bureau, total)| BureauTotalJson { bureau, name: name(bureau, bureaus), total: total.json() })
        .collect()
}

fn named_json(totals: &BTreeMap<String, Total>) -> Vec<NamedTotalJson<'_>> {
    most_missing_first(totals).map(|(name, total)| NamedTotalJson { name, total: total.json() }).collect()
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct TotalJson {
    exchanges: usize,
    records: usize,
    missing: usize,
    late: usize,
    flagged_exchanges: usize,
    flagged_records: usize,
    #[serde(flatten)]
    by_status: BTreeMap<Status, usize>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct NamedTotalJson<'a> {
    name: &'a str,
    #[serde(flatten)]
    total: TotalJson,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct BureauTotalJson {
    bureau: Option<u32>,
    name: String,
    #[serde(flatten)]
    total: TotalJson,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(crate) struct DayTotalJson {
    day: String,
    bureaus: Vec<BureauTotalJson>,
    pilot: PilotJson,
    #[serde(flatten)]
    total: TotalJson,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(crate) struct TotalsJson<'a> {
    bureaus: Vec<BureauTotalJson>,
    data_sets: Vec<NamedTotalJson<'a>>,
    consumers: Vec<NamedTotalJson<'a>>,
}
