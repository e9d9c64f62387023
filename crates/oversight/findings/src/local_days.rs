//! Counts by local day. They are kept by quarter of an hour, so that stored ones fit every reader's time zone.

use std::collections::BTreeMap;

use chrono::NaiveDate;
use muniment_core::UnixMillis;
use muniment_reader::words::local;

use crate::sum::{Sign, Sum};

const QUARTER_MS: u64 = 15 * 60 * 1_000;

/// By [`quarter_of`].
pub(crate) type ByQuarter<T> = BTreeMap<u64, T>;

pub(crate) const fn quarter_of(time: UnixMillis) -> u64 {
    time.0 / QUARTER_MS
}

pub(crate) fn by_local_day<T: Sum + Clone + Default>(quarters: &ByQuarter<T>) -> BTreeMap<NaiveDate, T> {
    let mut days = BTreeMap::<NaiveDate, T>::new();

    for (quarter, counts) in quarters {
        let day = local(UnixMillis(quarter.saturating_mul(QUARTER_MS))).map(|start| start.date_naive());
        days.entry(day.unwrap_or_default()).or_default().merge(counts.clone(), Sign::Plus);
    }
    days
}
