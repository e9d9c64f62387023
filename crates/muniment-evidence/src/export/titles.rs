//! Finds the catalogue entries that give the titles of a package's data sets.

use std::collections::BTreeMap;

use muniment_client::{Client, LedgerRecord};
use muniment_core::Kind;
use muniment_core::v1::Question;

use super::Options;
use crate::package::catalogue::{Catalogue, entry_of};

/// Adds each data set's entry as it was at the last record that names it, so that a later renaming does not change
/// what the records seem to say. An entry that was published after that record is added as it was published.
///
/// The question names only kinds, so any bureau may ask it, and it tells members nothing about the case.
pub(super) async fn with_entries(
    client: &Client,
    options: &Options<'_>,
    selected: &Catalogue,
) -> anyhow::Result<Catalogue> {
    let mut catalogue = selected.clone();
    if selected.last_named.is_empty() {
        return Ok(catalogue);
    }

    let kinds = [Kind::CataloguePublished, Kind::CatalogueUpdated].map(|kind| kind.number().into()).into();
    let mut answer = options.ask(client, Question { kinds, ..Question::default() }).await?;

    let mut versions: BTreeMap<String, LedgerRecord> = BTreeMap::new();
    while let Some(page) = answer.next_page().await? {
        for found in page.records.iter().filter(|found| !found.stub.confidential) {
            let Some(entry) = entry_of(found.record.as_ref()) else { continue };
            let Some(last_named) = selected.last_named.get(&entry.data_set) else { continue };

            // The updates of an entry that was published as confidential are not for others either.
            let is_publication = found.stub.kind == Kind::CataloguePublished.number();
            let is_open_update = versions.contains_key(&entry.data_set);
            if is_publication || (is_open_update && found.leaf <= *last_named) {
                versions.insert(entry.data_set.clone(), found.clone());
            }
        }
    }

    for found in versions.values() {
        catalogue.add(found.leaf, found.stub.submitter, found.record.as_ref());
    }
    Ok(catalogue)
}
