//! Party lists: the vocabularies by which a majority assigns names to a bureau (`docs/reference/rules.md`).

use thiserror::Error;

use crate::identifier::{Identifier, IdentifierError, check_generic};
use crate::{BureauNumber, LeafIndex, v1};

/// The start of a party list's vocabulary name. The bureau's number follows.
pub const LIST_PREFIX: &str = "parties/";
/// The maximum number of entries in a list, as in any vocabulary.
pub const ENTRIES_MAX: usize = 512;
/// The maximum length of an entry, as for any vocabulary's code.
pub const ENTRY_BYTES_MAX: usize = 64;

/// All names of one bureau.
#[derive(Clone, Copy, Debug)]
pub struct BureauNames<'a> {
    /// The bureau's number.
    pub bureau: BureauNumber,
    /// `bureau:<code>` and its official code, which are one party.
    pub own_names: &'a [String],
    /// If the bureau is suspended, another bureau's list takes precedence over its names and its list.
    pub is_suspended: bool,
    /// The leaf that adopted its party list, and that list's entries.
    pub list: Option<(LeafIndex, &'a [v1::Word])>,
}

/// The vocabulary name of a bureau's list.
#[must_use]
pub fn list_name(bureau: BureauNumber) -> String {
    format!("{LIST_PREFIX}{bureau}")
}

/// The bureau whose list has this vocabulary name.
#[must_use]
pub fn bureau_of(name: &str) -> Option<BureauNumber> {
    let bureau = BureauNumber(name.strip_prefix(LIST_PREFIX)?.parse().ok()?);
    (list_name(bureau) == name).then_some(bureau)
}

/// An entry of a list: one name, or a prefix that ends in `*`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry<'a>(pub &'a str);

/// Why a text cannot be on a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum EntryError {
    /// It is neither an identifier nor the start of one.
    #[error(transparent)]
    Identifier(#[from] IdentifierError),
    /// It has a wildcard elsewhere than at its end.
    #[error("`*` may stand only at the end, as in org:hefei-*")]
    Wildcard,
    /// It is too long for a vocabulary.
    #[error("an entry has at most {ENTRY_BYTES_MAX} bytes: list a prefix of the name, with `*` at its end")]
    TooLong,
}

impl<'a> Entry<'a> {
    /// Checks that it is an identifier, or a scheme and the start of a value.
    ///
    /// # Errors
    /// [`EntryError`].
    pub fn check(self) -> Result<(), EntryError> {
        if self.0.len() > ENTRY_BYTES_MAX {
            return Err(EntryError::TooLong);
        }
        if self.stem().contains('*') {
            return Err(EntryError::Wildcard);
        }
        match self.prefix().map(|prefix| prefix.split_once(':')) {
            None => Ok(Identifier::parse(self.0).map(drop)?),
            Some(None) => Err(IdentifierError::NoScheme.into()),
            Some(Some((scheme, start))) => Ok(check_generic(scheme, start, scheme.len() + 1)?),
        }
    }

    /// The text before `*`, if it is a prefix.
    #[must_use]
    pub fn prefix(self) -> Option<&'a str> {
        self.0.strip_suffix('*')
    }

    /// Whether it matches a name.
    #[must_use]
    pub fn covers(self, name: &str) -> bool {
        self.prefix().map_or(self.0 == name, |prefix| name.starts_with(prefix))
    }

    /// Whether some name matches both entries.
    #[must_use]
    pub fn overlaps(self, other: Entry<'_>) -> bool {
        let covers_other = self.covers(other.stem()) && (self.prefix().is_some() || other.prefix().is_none());
        covers_other || other.prefix().is_some() && other.covers(self.stem())
    }

    fn stem(self) -> &'a str {
        self.prefix().unwrap_or(self.0)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn a_list_has_one_name() {
        assert_eq!(bureau_of("parties/12"), Some(BureauNumber(12)));
        for name in ["parties/", "parties/012", "parties/+1", "parties/hefei", "Parties/1", "purposes"] {
            assert_eq!(bureau_of(name), None, "{name}");
        }
    }

    #[test]
    fn an_entry_is_a_name_or_a_prefix_with_a_scheme() {
        for entry in ["org:clinic", "org:*", "uscc:113401*", "xroad:DEV/GOV/*"] {
            assert_eq!(Entry(entry).check(), Ok(()), "{entry}");
        }
        for entry in
            ["", "*", "org*", "clinic", "org:", "org:a b*", "org:*a", "org:**", "Org:*", "uscc:113401"]
        {
            assert!(Entry(entry).check().is_err(), "{entry}");
        }
        assert_eq!(Entry(&format!("org:{}", "a".repeat(61))).check(), Err(EntryError::TooLong));
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            rng_seed: RngSeed::Fixed(1),
            ..ProptestConfig::default()
        })]

        #[test]
        fn entries_overlap_exactly_if_they_cover_a_common_name(a in "[ab]{0,2}\\*?", b in "[ab]{0,2}\\*?") {
            let names = ["", "a", "b", "aa", "ab", "ba", "bb"];
            let (a, b) = (Entry(&a), Entry(&b));
            prop_assert_eq!(a.overlaps(b), names.iter().any(|name| a.covers(name) && b.covers(name)));
        }
    }
}
