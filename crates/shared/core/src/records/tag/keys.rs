//! A bureau's keys, and the index that says which of them should exist.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use data_encoding::HEXLOWER;
use thiserror::Error;

use super::{Person, TagKey, Year};
use crate::encoding::lines::{LineError, Lines, decimal};
use crate::note::is_origin;
use crate::trust::TrustFile;
use crate::{BureauNumber, Suite, UnixMillis, hex};

/// The maximum size of an index.
pub const INDEX_BYTES_MAX: usize = 16_384;
/// The maximum number of years in an index.
pub const YEARS_MAX: usize = 100;
/// The maximum number of keys of one year.
pub const KEYS_PER_YEAR_MAX: usize = 8;
const TITLE: &str = "muniment/v1/tag-keys";

/// One bureau's tag keys for one ledger. `muniment_client::tag::load` reads them from their directory.
#[derive(Clone, Debug)]
pub struct TagKeys {
    origin: String,
    suite: Suite,
    bureau: BureauNumber,
    years: BTreeMap<Year, Entry>,
}

#[derive(Clone, Debug)]
enum Entry {
    Destroyed,
    /// Oldest first, and never empty. The last one tags new records.
    Listed(Vec<Listed>),
}

#[derive(Clone, Debug)]
struct Listed {
    check: [u8; 32],
    key: Option<TagKey>,
}

/// Why bytes are not an index.
#[derive(Debug, Error)]
#[error("not an index of tag keys: {0}")]
pub struct IndexError(#[from] LineError);

/// Why a year's key cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum KeyError {
    /// The index does not have the year.
    #[error("there is no tag key for {0}; create it with `muniment tag keys`")]
    Unlisted(Year),
    /// The index says that the key was destroyed.
    #[error("the tag key for {0} was destroyed, so nothing of that year can be tagged")]
    Destroyed(Year),
    /// The index lists the key, but it was not found.
    #[error("the tag key file {0}.key is missing, or one that replaced it; restore it from a backup")]
    Missing(Year),
    /// The key is not the one that the index lists.
    #[error(
        "{0}.key is not the tag key that the index lists, or one that replaced it is not; restore it from a backup"
    )]
    Wrong(Year),
    /// No record can have the time.
    #[error("there is no tag key for a time after the year 9999; check the time's unit")]
    TooLate,
}

/// The keys belong to someone else. Their tags would match nothing.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("these are the tag keys of {found}, not of {expected}; use that bureau's own directory")]
pub struct OwnerError {
    found: String,
    expected: String,
}

impl TagKeys {
    /// No keys yet.
    #[must_use]
    pub fn new(origin: &str, suite: Suite, bureau: BureauNumber) -> Self {
        Self { origin: origin.to_owned(), suite, bureau, years: BTreeMap::new() }
    }

    /// Reads an index. Each key is missing until [`Self::supply`] is given it.
    ///
    /// # Errors
    /// [`IndexError`] names the line.
    pub fn from_index(bytes: &[u8]) -> Result<Self, IndexError> {
        const YEAR: &str = "the next year and its 1 to 8 checks, or `destroyed`; at most 100 years";

        let mut lines = Lines::new(bytes)?;
        lines.exactly(TITLE)?;

        let origin = Some(lines.next("an origin")?).filter(|origin| is_origin(origin));
        let origin = lines.require(origin, "an origin")?;
        let suite = lines.next("a suite")?.strip_prefix("suite ").and_then(Suite::from_name);
        let suite = lines.require(suite, "a suite")?;
        let bureau = lines.next("a bureau")?.strip_prefix("bureau ").and_then(decimal::<u32>);
        let bureau = lines.require(bureau.filter(|number| *number > 0), "a bureau")?;

        let mut keys = Self::new(origin, suite, BureauNumber(bureau));

        while keys.years.is_empty() || lines.peek().is_some() {
            let words = lines.next(YEAR)?.split_once(' ');
            let (year, checks) = lines.require(words, YEAR)?;
            let follows =
                |year: &Year| keys.years().next_back().is_none_or(|last| last.next() == Some(*year));
            let year = decimal(year).and_then(Year::new).filter(follows);
            let year = lines.require(year.filter(|_| keys.years.len() < YEARS_MAX), YEAR)?;

            let entry = if checks == "destroyed" {
                Entry::Destroyed
            } else {
                let listed = |check: &str| {
                    Some(Listed {
                        check: HEXLOWER.decode(check.as_bytes()).ok()?.try_into().ok()?,
                        key: None,
                    })
                };
                let listed = checks.split(' ').map(listed).collect::<Option<Vec<_>>>();
                Entry::Listed(lines.require(listed.filter(|checks| checks.len() <= KEYS_PER_YEAR_MAX), YEAR)?)
            };
            keys.years.insert(year, entry);
        }

        Ok(keys)
    }

    /// The text of the index. It is valid if it has 1 to [`YEARS_MAX`] consecutive years.
    #[must_use]
    pub fn index(&self) -> String {
        let mut text =
            format!("{TITLE}\n{}\nsuite {}\nbureau {}\n", self.origin, self.suite.name(), self.bureau);
        for (year, entry) in &self.years {
            let check = match entry {
                Entry::Destroyed => "destroyed".to_owned(),
                Entry::Listed(keys) => {
                    keys.iter().map(|listed| hex(&listed.check)).collect::<Vec<_>>().join(" ")
                }
            };
            writeln!(text, "{year} {check}").expect("writing to a String does not fail");
        }
        text
    }

    /// The bureau whose records have these tags.
    #[must_use]
    pub const fn bureau(&self) -> BureauNumber {
        self.bureau
    }

    /// Checks that the keys are for this ledger and bureau.
    ///
    /// # Errors
    /// [`OwnerError`] says whose they are.
    pub fn check_owner(&self, ledger: &TrustFile, bureau: BureauNumber) -> Result<(), OwnerError> {
        let owner = |bureau: BureauNumber, origin: &str, suite: Suite| {
            format!("bureau {bureau} in {origin} ({})", suite.name())
        };
        let found = owner(self.bureau, &self.origin, self.suite);
        let expected = owner(bureau, &ledger.origin, ledger.suite);
        if found == expected { Ok(()) } else { Err(OwnerError { found, expected }) }
    }

    /// The listed years, ascending, also those whose keys are destroyed or missing.
    pub fn years(&self) -> impl DoubleEndedIterator<Item = Year> + '_ {
        self.years.keys().copied()
    }

    /// Whether the index says that a year's key was destroyed.
    #[must_use]
    pub fn is_destroyed(&self, year: Year) -> bool {
        matches!(self.years.get(&year), Some(Entry::Destroyed))
    }

    /// Lists a new year. A year that is listed already stays as it is, because its tags may be in the ledger.
    pub fn add(&mut self, year: Year, key: TagKey) {
        let check = key.check(self.suite, &self.origin);
        self.years.entry(year).or_insert(Entry::Listed(vec![Listed { check, key: Some(key) }]));
    }

    /// Gives a listed year a further key, which tags its records from now on. The earlier ones are still
    /// searched. A year has at most [`KEYS_PER_YEAR_MAX`] keys.
    pub fn replace(&mut self, year: Year, key: TagKey) {
        let check = key.check(self.suite, &self.origin);
        if let Some(Entry::Listed(keys)) = self.years.get_mut(&year) {
            keys.push(Listed { check, key: Some(key) });
        }
    }

    /// How many keys the index lists for a year.
    #[must_use]
    pub fn count(&self, year: Year) -> usize {
        self.listed(year).map_or(0, <[_]>::len)
    }

    /// Supplies the first key of a listed year.
    ///
    /// # Errors
    /// [`KeyError::Wrong`] unless the index has this key's check for the year.
    pub fn supply(&mut self, year: Year, supplied: TagKey) -> Result<(), KeyError> {
        self.supply_at(year, 0, supplied)
    }

    /// Supplies one of a year's keys, by its position from 0.
    ///
    /// # Errors
    /// As [`Self::supply`].
    pub fn supply_at(&mut self, year: Year, position: usize, supplied: TagKey) -> Result<(), KeyError> {
        let check = supplied.check(self.suite, &self.origin);
        let Some(Entry::Listed(keys)) = self.years.get_mut(&year) else { return Err(KeyError::Wrong(year)) };
        keys.get_mut(position).filter(|listed| listed.check == check).ok_or(KeyError::Wrong(year))?.key =
            Some(supplied);
        Ok(())
    }

    /// Forgets a listed year's keys, and marks the year as destroyed.
    pub fn destroy(&mut self, year: Year) {
        self.years.entry(year).and_modify(|entry| *entry = Entry::Destroyed);
    }

    /// The key that tags a year's records.
    ///
    /// # Errors
    /// [`KeyError`] says why there is none.
    pub fn key(&self, year: Year) -> Result<&TagKey, KeyError> {
        self.listed(year)?.last().and_then(|listed| listed.key.as_ref()).ok_or(KeyError::Missing(year))
    }

    /// All keys of a year, oldest first.
    ///
    /// # Errors
    /// [`KeyError`] says why one is lacking.
    pub fn keys(&self, year: Year) -> Result<Vec<&TagKey>, KeyError> {
        self.listed(year)?.iter().map(|listed| listed.key.as_ref().ok_or(KeyError::Missing(year))).collect()
    }

    fn listed(&self, year: Year) -> Result<&[Listed], KeyError> {
        match self.years.get(&year).ok_or(KeyError::Unlisted(year))? {
            Entry::Destroyed => Err(KeyError::Destroyed(year)),
            Entry::Listed(keys) => Ok(keys),
        }
    }

    /// A person's tags under all keys of a year, oldest first.
    ///
    /// # Errors
    /// As [`Self::keys`].
    pub fn tags_in(&self, person: &Person, year: Year) -> Result<Vec<[u8; 32]>, KeyError> {
        Ok(self.keys(year)?.iter().map(|key| key.tag(self.suite, &self.origin, person)).collect())
    }

    /// A person's tag for a record whose claimed time starts at `occurred_at`.
    ///
    /// # Errors
    /// [`KeyError`] says why that year has no key.
    pub fn tag(&self, person: &Person, occurred_at: UnixMillis) -> Result<[u8; 32], KeyError> {
        let year = Year::of(occurred_at).ok_or(KeyError::TooLate)?;
        Ok(self.key(year)?.tag(self.suite, &self.origin, person))
    }

    /// The tags to search for: one for each key that is not destroyed, ascending by year.
    ///
    /// # Errors
    /// [`KeyError::Missing`], since a search without that year would be incomplete.
    pub fn tags(&self, person: &Person) -> Result<Vec<(Year, [u8; 32])>, KeyError> {
        let mut tags = Vec::new();
        for year in self.years().filter(|year| !self.is_destroyed(*year)) {
            tags.extend(self.tags_in(person, year)?.into_iter().map(|tag| (year, tag)));
        }
        Ok(tags)
    }
}
