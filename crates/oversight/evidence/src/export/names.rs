//! Finds the records that prove the names of a package's bureaus, parties and data sets.

use std::collections::BTreeSet;

use muniment_client::{Client, LedgerRecord};
use muniment_core::parties::list_name;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, LeafIndex, Reason};
use muniment_reader::reads::of_kinds;

use super::selection::Selection;
use super::{Options, titles};
use crate::package::bureaus::NAMING;
use crate::package::manifest::RECEIPTS_MAX;
use crate::{Bureaus, Result};

/// Returns the approvals of the parties' titles, and of the registration and current name of each bureau
/// that is concerned or may cosign, and the data sets' catalogue entries. Warns of concerned bureaus without a name.
pub(super) async fn collect(
    client: &Client,
    options: &Options<'_>,
    selection: &Selection,
) -> Result<(BTreeSet<LeafIndex>, Vec<String>)> {
    if selection.leaves.is_empty() {
        return Ok(Default::default());
    }

    let mut answer = options.ask(client, of_kinds(&NAMING)).await?;
    let roster = client.roster_with(options.freshness).await?;
    let mut bureaus = Bureaus::default();
    let lists = client.parties(options.freshness).await?.bureaus;

    // Approvals that were withdrawn look like any other, so the ledger's state decides which count.
    let is_current =
        |found: &&LedgerRecord| match found.record.as_ref().and_then(|record| record.body.as_ref()) {
            Some(Body::VocabularyAdopted(list)) => lists.iter().any(|known| {
                (known.version, &known.parties) == (list.version, &list.words)
                    && list.name == list_name(BureauNumber(known.bureau))
            }),
            _ => true,
        };
    while let Some(page) = answer.next_page().await? {
        for found in page.records.iter().filter(is_current) {
            bureaus.add((&roster, &selection.parties), found.leaf, &found.stub, found.record.as_ref());
        }
    }

    let codes = bureaus.codes(&roster);
    let parties = selection.parties.iter().filter_map(|party| codes.get(party));
    let listing = bureaus.titles.values().map(|title| &title.bureau);
    let concerned: BTreeSet<BureauNumber> =
        selection.leaves.values().chain(parties).chain(listing).copied().collect();

    let mut leaves = BTreeSet::new();
    let mut unnamed = Vec::new();
    leaves.extend(bureaus.titles.values().flat_map(|title| &title.leaves));
    let members = roster.lists().iter().flat_map(|list| &list.members).map(|member| member.number);
    // Number 0 is the ledger itself.
    for bureau in
        members.chain(concerned.iter().copied()).filter(|bureau| bureau.0 != 0).collect::<BTreeSet<_>>()
    {
        let mut own = bureaus.agreements.iter().filter(|agreement| agreement.bureau == bureau);
        let state = match client.bureau_state(bureau, options.freshness).await {
            Err(error) if error.reason() == Some(Reason::NotFound) => continue,
            state => state?,
        };

        let registration = own.clone().find(|agreement| agreement.code.as_ref() == Some(&state.code));
        match own.rfind(|agreement| agreement.name == state.name) {
            Some(current) => leaves
                .extend(registration.into_iter().chain([current]).flat_map(|agreement| &agreement.leaves)),
            None => unnamed.extend(concerned.contains(&bureau).then(|| bureau.to_string())),
        }
    }

    if selection.leaves.len() + leaves.len() > RECEIPTS_MAX {
        return Ok((BTreeSet::new(), vec!["the package is too full for the bureaus' names".to_owned()]));
    }

    let mut catalogue = match Box::pin(titles::with_entries(client, options, &selection.catalogue)).await {
        // The last surviving copy may be damaged elsewhere. What it still proves must be exportable.
        Err(_) if options.is_stale() => selection.catalogue.clone(),
        catalogue => catalogue?,
    };
    catalogue.drop_foreign_titles(&bureaus, &roster);
    let room = RECEIPTS_MAX - selection.leaves.len() - leaves.len();
    leaves.extend(catalogue.leaves().into_iter().take(room));

    let warning = (!unnamed.is_empty()).then(|| {
        format!(
            "the report will show only codes for the bureaus with these numbers, which have no official name: {}. \
             Propose one with `muniment bureau name`",
            unnamed.join(", ")
        )
    });
    Ok((leaves, warning.into_iter().collect()))
}
