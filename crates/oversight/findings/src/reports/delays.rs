//! A histogram of delays. They are rounded to three digits, so it stays small, and those of days add up.

use std::collections::BTreeMap;

use crate::summed;

/// How often each delay occurred, in milliseconds.
#[derive(Default)]
pub(super) struct Delays(BTreeMap<u64, usize>);

summed!(Delays { 0 });

impl Delays {
    pub(super) fn add(&mut self, delay_ms: u64) {
        *self.0.entry(rounded(delay_ms)).or_default() += 1;
    }

    /// The least delay that so many percent do not exceed. `None` if there are none.
    pub(super) fn percentile(&self, percent: usize) -> Option<u64> {
        let rank = (self.0.values().sum::<usize>() * percent).div_ceil(100);

        let mut seen = 0;
        self.0.iter().find_map(|(delay_ms, count)| {
            seen += count;
            (seen >= rank).then_some(*delay_ms)
        })
    }
}

fn rounded(number: u64) -> u64 {
    let unit = 10_u64.pow(number.max(100).ilog10() - 2);
    number.saturating_add(unit / 2) / unit * unit
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_keep_three_digits() {
        let mut delays = Delays::default();
        assert_eq!(delays.percentile(50), None);

        for delay_ms in [86_449_999, 0, 999, 1_235, 1_244] {
            delays.add(delay_ms);
        }
        let found = [20, 40, 50, 80, 95].map(|percent| delays.percentile(percent));
        assert_eq!(found, [0, 999, 1_240, 1_240, 86_400_000].map(Some));
    }
}
