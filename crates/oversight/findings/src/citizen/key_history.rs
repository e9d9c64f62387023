//! What a bureau has recorded about its tag keys.

use std::collections::BTreeMap;

use muniment_client::LedgerRecord;
use muniment_core::tag::{KEYS_PER_YEAR_MAX, TagKeys, Year};
use muniment_core::v1::Question;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex};
use muniment_reader::reads::of_kinds;
use muniment_reader::{Result, Source};

use super::search::body;
use crate::error::{Refusal, RefusalCode};

/// It stands between the year and the new key's number in a `key_id`. Ledgers have this text, so it must not change.
const REPLACED_BY: &str = " replaced by key ";

/// The years whose keys a bureau has recorded as destroyed or replaced.
#[derive(Debug, Default)]
pub struct KeyHistory {
    /// The leaf that records each destruction.
    pub destroyed: BTreeMap<Year, LeafIndex>,
    /// The number of keys of each year that has had a replacement, and the leaf that records it.
    replaced: BTreeMap<Year, (usize, LeafIndex)>,
}

impl KeyHistory {
    /// Reads a bureau's records about its keys.
    pub async fn read(source: &dyn Source, bureau: BureauNumber) -> Result<Self> {
        let mut history = Self::default();
        let mut add = |found: &LedgerRecord| {
            if let Some(Body::SubjectKeyDestroyed(key)) = body(found) {
                history.add(&key.key_id, found.leaf);
            }
            Ok(())
        };

        let question = Question { submitters: vec![bureau.0], ..of_kinds(&[Kind::SubjectKeyDestroyed]) };
        source.scan(question, &mut add).await?;
        Ok(history)
    }

    /// The `key_id` of each replacement in `keys` that is not recorded yet.
    #[must_use]
    pub fn unrecorded(&self, keys: &TagKeys) -> Vec<String> {
        let recorded_count = |year| self.replaced.get(&year).map_or(1, |(count, _)| *count);
        let years = keys.years().filter(|year| keys.count(*year) > recorded_count(*year));

        years.map(|year| format!("{year}{REPLACED_BY}{}", keys.count(year))).collect()
    }

    /// Checks that `keys` has each key that has replaced another.
    ///
    /// # Errors
    /// If a search with them would miss records.
    pub fn check_current(&self, keys: &TagKeys) -> Result<(), Refusal> {
        for year in keys.years().filter(|year| !keys.is_destroyed(*year)) {
            let Some(&(count, leaf)) = self.replaced.get(&year) else { continue };

            if keys.count(year) < count {
                let message = format!(
                    "these tag keys are out of date, and would miss records: leaf {leaf} records that {year} has \
                     {count} keys. Copy the directory in which `muniment tag replace` was run"
                );
                return Err(Refusal::new(RefusalCode::NoSubjectKeys, &[leaf], message));
            }
        }
        Ok(())
    }

    fn add(&mut self, key_id: &str, leaf: LeafIndex) -> Option<()> {
        let year_of = |text: &str| text.parse().ok().and_then(Year::new);

        if let Some((year, count)) = key_id.split_once(REPLACED_BY) {
            let count = count.parse().ok().filter(|count| *count <= KEYS_PER_YEAR_MAX)?;
            let known = self.replaced.entry(year_of(year)?).or_insert((count, leaf));
            *known = (count, leaf).max(*known);
        } else {
            self.destroyed.insert(year_of(key_id)?, leaf);
        }
        Some(())
    }
}
