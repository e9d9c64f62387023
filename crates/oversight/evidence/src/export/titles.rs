//! Finds the catalogue entries that give the titles of a package's data sets.

use muniment_client::{Client, Dossier, LedgerRecord};
use muniment_core::identifier::Identifier;
use muniment_core::question::VALUES_MAX;
use muniment_core::{Kind, LeafIndex, Reason};
use muniment_proto::v1::ListDossiersRequest;

use super::Options;
use crate::Result;
use crate::package::catalogue::{Catalogue, entry_of};

/// Adds each data set's entry as it was at the last record that names it, so that a later renaming does not change
/// what the records seem to say. An entry that was published after that record is added as it was published.
pub(super) async fn with_entries(
    client: &Client,
    options: &Options<'_>,
    selected: &Catalogue,
) -> Result<Catalogue> {
    let mut catalogue = selected.clone();
    let named = selected.last_named.keys().filter(|code| Identifier::parse(code).is_ok());

    for codes in Vec::from_iter(named.cloned()).chunks(VALUES_MAX) {
        for dossier in entries(client, options, codes).await? {
            let Some(entry) = entry_of(dossier.first.record.as_ref()) else { continue };
            let Some(last_named) = selected.last_named.get(&entry.data_set) else { continue };

            if let Some(found) = public_version(&dossier, *last_named) {
                catalogue.add(found.leaf, found.stub.submitter, found.record.as_ref());
            }
        }
    }
    Ok(catalogue)
}

/// None if the certificate's role lacks the call. The package then shows codes.
async fn entries(client: &Client, options: &Options<'_>, codes: &[String]) -> Result<Vec<Dossier>> {
    let mut request = ListDossiersRequest {
        kind: Kind::CataloguePublished.number().into(),
        data_sets: codes.to_vec(),
        stale_ok: options.freshness.into(),
        ..ListDossiersRequest::default()
    };

    let mut dossiers = Vec::new();
    loop {
        let page = match Box::pin(client.dossiers(request.clone())).await {
            Err(error) if error.reason() == Some(Reason::NotPermitted) => return Ok(Vec::new()),
            page => page?,
        };
        dossiers.extend(page.dossiers);

        let Some(next) = page.next else { return Ok(dossiers) };
        request.from_leaf = next.0;
    }
}

/// The updates of an entry that was published as confidential are not for others either.
fn public_version(dossier: &Dossier, last_named: LeafIndex) -> Option<&LedgerRecord> {
    let is_public_update = |found: &&LedgerRecord| {
        found.leaf <= last_named && !found.stub.confidential && entry_of(found.record.as_ref()).is_some()
    };

    let version = dossier.later.iter().rfind(is_public_update).unwrap_or(&dossier.first);
    (!dossier.first.stub.confidential).then_some(version)
}
