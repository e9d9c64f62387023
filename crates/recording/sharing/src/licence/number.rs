//! A licence's number, as people type it.

use std::str::FromStr;

use muniment_core::identifier::{Identifier, IdentifierError};
use muniment_core::spelling;

/// The spellings that a typed number may have in records.
///
/// A plain number is spelled as a mapping's template `licence:{number}` spells it: `2026/7` is `licence:2026%2F7`.
#[derive(Clone, Debug)]
pub struct Number(Vec<String>);

impl Number {
    /// The spelling that a new licence gets.
    #[must_use]
    pub fn preferred(&self) -> &String {
        &self.0[0]
    }

    /// All spellings, the preferred one first.
    #[must_use]
    pub fn spellings(&self) -> &[String] {
        &self.0
    }
}

impl FromStr for Number {
    type Err = String;

    fn from_str(typed: &str) -> Result<Self, String> {
        let impossible = |error| match error {
            IdentifierError::PersonalData(found) => format!(
                "it appears to contain {found}: use another ID of the licence, or for a public serial number a \
                 scheme such as permit-serial"
            ),
            _ => format!("no record can have it: {error}"),
        };

        if typed.contains(':') {
            return spelling::spellings(typed).map(Self).map_err(impossible);
        }
        if typed.contains('：') {
            return Err("it has a full-width colon: write it as SCHEME:VALUE, with a plain one".to_owned());
        }

        let preferred = format!("licence:{}", spelling::part(typed));
        Identifier::parse(&preferred).map_err(impossible)?;

        let mut all = spelling::spellings(&format!("licence:{typed}")).map_err(impossible)?;
        all.sort_by_key(|spelled| *spelled != preferred);
        Ok(Self(all))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn a_plain_number_gets_the_usual_scheme() {
        for (typed, expected) in [
            (" F-17\u{3000}", Some("licence:F-17")),
            ("皖 2026/7", Some("licence:皖%202026%2F7")),
            ("permit:2026/7", Some("permit:2026/7")),
            ("licence：F-17", None),
            ("licence:", None),
            (" ", None),
        ] {
            let number = typed.parse::<Number>().ok();
            assert_eq!(number.as_ref().map(|number| number.preferred().as_str()), expected, "{typed}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_printed_number_finds_its_licence(typed in "[aF2/%: 皖（\u{301}\u{3000}\t]{0,12}") {
            if let Ok(number) = typed.parse::<Number>() {
                let again: Number = number.preferred().parse().unwrap();
                prop_assert!(again.spellings().contains(number.preferred()));
            }
        }
    }
}
