//! The median and the range of a figure over the rounds.

use std::fmt;

#[derive(Clone, Copy)]
pub(super) struct Spread {
    pub(super) lowest: f64,
    pub(super) median: f64,
    pub(super) highest: f64,
}

impl Spread {
    /// The spread of at least one value.
    pub(super) fn of(mut values: Vec<f64>) -> Self {
        values.sort_by(f64::total_cmp);
        let last = values.len() - 1;
        let median = f64::midpoint(values[last / 2], values[last.div_ceil(2)]);
        Self { lowest: values[0], median, highest: values[last] }
    }

    /// The spreads of the first values, of the second ones, and of their ratios.
    pub(super) fn of_pairs(pairs: &[[f64; 2]]) -> [Self; 3] {
        let picks: [fn(&[f64; 2]) -> f64; 3] = [|pair| pair[0], |pair| pair[1], |pair| pair[0] / pair[1]];
        picks.map(|pick| Self::of(pairs.iter().map(pick).collect()))
    }
}

/// Rounded, and with thousands separated.
pub(super) fn rounded(value: f64) -> String {
    match value {
        ..9.995 => format!("{value:.2}"),
        ..999.5 => format!("{value:.0}"),
        _ => format!("{},{:03.0}", (value.round() / 1_000.0).floor(), value.round() % 1_000.0),
    }
}

impl fmt::Display for Spread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({} to {})", rounded(self.median), rounded(self.lowest), rounded(self.highest))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ratio_is_taken_within_its_round() {
        let spreads = Spread::of_pairs(&[[30_000.0, 10_000.0], [999.6, 999.6], [40_050.0, 20_025.0]]);
        let expected = ["30,000 (1,000 to 40,050)", "10,000 (1,000 to 20,025)", "2.00 (1.00 to 3.00)"];
        assert_eq!(spreads.map(|spread| spread.to_string()), expected);
    }

    #[test]
    fn the_median_of_an_even_number_of_rounds_is_between_the_middle_two() {
        assert_eq!(Spread::of(vec![9.0, 1.0, 3.0, 2.0]).to_string(), "2.50 (1.00 to 9.00)");
    }
}
