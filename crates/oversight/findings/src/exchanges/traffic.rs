//! Who shares what with whom.

use std::collections::BTreeMap;

use muniment_core::{BureauNumber, UnixMillis};
use muniment_reader::Bureaus;
use serde::Serialize;

use super::exchange::{Exchange, Status};
use crate::figures::{Audience, Table};
use crate::local_days::{ByQuarter, by_local_day, quarter_of};
use crate::sum::{Sign, Sum as _};
use crate::summed;

/// The bureaus that answer for the provider and for the consumer. `None` stands for a name without an owner.
type Pair = [Option<u32>; 2];

#[derive(Clone, Copy, Debug, Default, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(crate) struct Counts {
    exchanges: usize,
    /// Those that a report does not call refused or failed.
    served: usize,
}

summed!(Counts { exchanges, served });

impl<'a> std::iter::Sum<&'a Self> for Counts {
    fn sum<I: Iterator<Item = &'a Self>>(all: I) -> Self {
        let mut sum = Self::default();
        all.for_each(|counts| sum.merge(*counts, Sign::Plus));
        sum
    }
}

#[derive(Debug, Default)]
pub(crate) struct Traffic {
    times: ByQuarter<BTreeMap<Pair, Counts>>,
    /// For each data set.
    pairs: BTreeMap<Pair, BTreeMap<String, Counts>>,
}

summed!(Traffic { times, pairs });

impl Traffic {
    pub(super) fn add(&mut self, exchange: &Exchange, at: UnixMillis) {
        if exchange.status() == Status::ThirdParty {
            return;
        }

        let pair = [0, 1].map(|side| exchange.first().parties[side].owner);
        let is_served = exchange.own_reports().iter().any(|report| !report.got_no_data());

        let of_time = self.times.entry(quarter_of(at)).or_default().entry(pair).or_default();
        let of_pair = self.pairs.entry(pair).or_default().entry(exchange.data_set().to_owned()).or_default();
        for counts in [of_time, of_pair] {
            counts.exchanges += 1;
            counts.served += usize::from(is_served);
        }
    }

    pub(crate) fn table(&self, bureaus: &Bureaus) -> Table {
        let name = |bureau: Option<u32>| {
            bureau.map_or_else(|| "(no owner)".to_owned(), |number| bureaus.name(BureauNumber(number)))
        };

        let mut rows = Vec::new();
        for ([provider, consumer], data_sets) in &self.pairs {
            for (data_set, Counts { exchanges, served }) in data_sets {
                rows.push(vec![
                    name(*provider),
                    name(*consumer),
                    data_set.clone(),
                    exchanges.to_string(),
                    served.to_string(),
                ]);
            }
        }
        Table { columns: vec!["provider", "consumer", "data_set", "exchanges", "served"], rows }
    }

    pub(crate) fn json(&self, audience: Audience, bureaus: &Bureaus) -> TrafficJson<'_> {
        TrafficJson {
            days: self.days_json(|_| true),
            pairs: self.pairs_json(|_| true, bureaus),
            overview: self.overview_json(audience, bureaus),
        }
    }

    fn overview_json(&self, audience: Audience, bureaus: &Bureaus) -> OverviewJson<'_> {
        let is_us = |bureau: Option<u32>| bureau.is_some() && bureau == audience.bureau;
        let is_shown = |pair: Pair| audience.reads_all || pair.into_iter().any(is_us);
        let served_if_ours = |sides: [bool; 2]| self.total(|pair| pair.map(is_us) == sides).served;

        let mut data_sets = BTreeMap::<&str, Counts>::new();
        for (name, counts) in self.pairs.iter().filter(|(pair, _)| is_shown(**pair)).flat_map(|(_, all)| all)
        {
            data_sets.entry(name).or_default().merge(*counts, Sign::Plus);
        }

        let shown = self.total(is_shown);
        let between_others = self.total(|pair| !is_shown(pair)).exchanges;
        OverviewJson {
            exchanges: shown.exchanges + between_others,
            served: shown.served,
            not_served: shown.exchanges.saturating_sub(shown.served),
            between_others,
            provided: served_if_ours([true, false]),
            received: served_if_ours([false, true]),
            within: served_if_ours([true, true]),
            days: self.days_json(is_shown),
            pairs: self.pairs_json(is_shown, bureaus),
            data_sets: data_sets
                .into_iter()
                .map(|(name, counts)| DataSetVolumeJson { name, counts })
                .collect(),
        }
    }

    fn total(&self, is_wanted: impl Fn(Pair) -> bool) -> Counts {
        let wanted = self.pairs.iter().filter(|(pair, _)| is_wanted(**pair));
        wanted.flat_map(|(_, data_sets)| data_sets.values()).sum()
    }

    fn days_json(&self, is_wanted: impl Fn(Pair) -> bool) -> Vec<DayVolumeJson> {
        let days = by_local_day(&self.times).into_iter().map(|(day, pairs)| {
            let wanted = pairs.iter().filter(|(pair, _)| is_wanted(**pair));
            DayVolumeJson { day: day.to_string(), counts: wanted.map(|(_, counts)| counts).sum() }
        });
        days.filter(|day| day.counts.exchanges > 0).collect()
    }

    fn pairs_json(&self, is_wanted: impl Fn(Pair) -> bool, bureaus: &Bureaus) -> Vec<PairVolumeJson<'_>> {
        let name = |bureau: Option<u32>| bureau.map(|number| bureaus.name(BureauNumber(number)));

        let wanted = self.pairs.iter().filter(|(pair, _)| is_wanted(**pair));
        let pairs = wanted.map(|(&[provider, consumer], data_sets)| PairVolumeJson {
            provider,
            provider_name: name(provider),
            consumer,
            consumer_name: name(consumer),
            exchanges: data_sets.values().map(|counts| counts.exchanges).sum(),
            served: data_sets.values().map(|counts| counts.served).sum(),
            data_sets: data_sets.iter().map(|(name, &counts)| DataSetVolumeJson { name, counts }).collect(),
        });
        pairs.collect()
    }
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(crate) struct TrafficJson<'a> {
    /// In the program's time zone. Days without exchanges are left out.
    days: Vec<DayVolumeJson>,
    pairs: Vec<PairVolumeJson<'a>>,
    overview: OverviewJson<'a>,
}

/// The reader's own exchanges, or all for a reader of all records. The few that a bureau can read between others would
/// pass for their totals, and so are only counted.
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct OverviewJson<'a> {
    /// The sum of the next three, and of all statuses but `third_party`.
    exchanges: usize,
    /// The sum of what was served in each of the lists.
    served: usize,
    not_served: usize,
    between_others: usize,
    /// What the reader has served to others, got from others, and served to itself.
    provided: usize,
    received: usize,
    within: usize,
    days: Vec<DayVolumeJson>,
    pairs: Vec<PairVolumeJson<'a>>,
    data_sets: Vec<DataSetVolumeJson<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct DayVolumeJson {
    day: String,
    #[serde(flatten)]
    counts: Counts,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct PairVolumeJson<'a> {
    provider: Option<u32>,
    provider_name: Option<String>,
    consumer: Option<u32>,
    consumer_name: Option<String>,
    exchanges: usize,
    served: usize,
    data_sets: Vec<DataSetVolumeJson<'a>>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct DataSetVolumeJson<'a> {
    name: &'a str,
    #[serde(flatten)]
    counts: Counts,
}
