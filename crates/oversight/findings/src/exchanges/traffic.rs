//! Who shares what with whom.

use std::collections::BTreeMap;

use muniment_core::{BureauNumber, UnixMillis};
use muniment_reader::Bureaus;
use serde::Serialize;

use super::exchange::{Exchange, Status};
use crate::figures::Table;
use crate::local_days::{ByQuarter, by_local_day, quarter_of};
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

#[derive(Debug, Default)]
pub(crate) struct Traffic {
    pub(crate) times: ByQuarter<Counts>,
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

        let of_time = self.times.entry(quarter_of(at)).or_default();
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

    pub(crate) fn json(&self, bureaus: &Bureaus) -> TrafficJson<'_> {
        let name = |bureau: Option<u32>| bureau.map(|number| bureaus.name(BureauNumber(number)));

        let days = by_local_day(&self.times).into_iter();
        let days = days.map(|(day, counts)| DayVolumeJson { day: day.to_string(), counts });

        let pairs = self.pairs.iter().map(|(&[provider, consumer], data_sets)| PairVolumeJson {
            provider,
            provider_name: name(provider),
            consumer,
            consumer_name: name(consumer),
            exchanges: data_sets.values().map(|counts| counts.exchanges).sum(),
            served: data_sets.values().map(|counts| counts.served).sum(),
            data_sets: data_sets.iter().map(|(name, &counts)| DataSetVolumeJson { name, counts }).collect(),
        });

        TrafficJson { days: days.collect(), pairs: pairs.collect() }
    }
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(crate) struct TrafficJson<'a> {
    /// In the program's time zone. Days without exchanges are left out.
    days: Vec<DayVolumeJson>,
    pairs: Vec<PairVolumeJson<'a>>,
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
