//! The titles of data sets, as far as their providers' catalogue entries prove them.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::roster::Roster;
use muniment_core::terms::Field;
use muniment_core::v1::record::Body;
use muniment_core::v1::{CataloguePublished, Record};
use muniment_core::{BureauNumber, LeafIndex};

use super::parties::values;
use super::{Bureaus, Title};

/// What some records say about their data sets. Each map is by the data set's code.
#[derive(Clone, Debug, Default)]
pub(crate) struct Catalogue {
    /// The providers that records name together with it.
    providers: BTreeMap<String, BTreeSet<String>>,
    /// The last record that names it.
    pub(crate) last_named: BTreeMap<String, LeafIndex>,
    /// From its last entry.
    pub(crate) titles: BTreeMap<String, Title>,
}

impl Catalogue {
    /// Takes any record, in any order.
    pub(crate) fn add(&mut self, leaf: LeafIndex, submitter: BureauNumber, record: Option<&Record>) {
        for data_set in values(record, Field::DataSet) {
            let last = self.last_named.entry(data_set.clone()).or_insert(leaf);
            *last = leaf.max(*last);
            self.providers.entry(data_set).or_default().extend(values(record, Field::Provider));
        }

        let Some(entry) = entry_of(record) else { return };
        let known = self.titles.get(&entry.data_set).and_then(|title| title.leaves.last());
        if known.is_none_or(|known| *known < leaf) {
            let title = Title { text: entry.title.clone(), bureau: submitter, leaves: vec![leaf] };
            self.titles.insert(entry.data_set.clone(), title);
        }
    }

    /// Keeps a title only if its bureau owns every provider of the data set. Any bureau can publish an unused
    /// code, and could otherwise give a title to another's data.
    pub(crate) fn drop_foreign_titles(&mut self, bureaus: &Bureaus, roster: &Roster) {
        let codes = bureaus.codes(roster);
        let listed_for = |name: &String| bureaus.titles.get(name).map(|title| title.bureau);
        let owner = |name: &String| codes.get(name).copied().or_else(|| listed_for(name));

        self.titles.retain(|data_set, title| {
            let mut providers = self.providers.get(data_set).into_iter().flatten();
            providers.all(|provider| owner(provider) == Some(title.bureau))
        });
    }

    /// The entries that give the titles.
    pub(crate) fn leaves(&self) -> Vec<LeafIndex> {
        self.titles.values().flat_map(|title| &title.leaves).copied().collect()
    }
}

/// The version of an entry that a record publishes.
pub(crate) fn entry_of(record: Option<&Record>) -> Option<&CataloguePublished> {
    match record?.body.as_ref()? {
        Body::CataloguePublished(entry) => Some(entry),
        Body::CatalogueUpdated(update) => update.entry.as_ref(),
        _ => None,
    }
}
