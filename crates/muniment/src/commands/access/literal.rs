//! A check that names everything in full, with its citation. It needs no catalogue, and accepts any names.

use std::collections::BTreeSet;

use muniment_client::Client;
use muniment_core::v1::{AccessExecuted, Leaf, Side};
use muniment_proto::v1::AuthorisationState;
use muniment_reader::search::Spellings;
use muniment_reader::{Bureaus, Parties};
use muniment_sharing::access::TypedAccess;

use crate::commands::stale;

pub(super) struct Literal<'a> {
    typed: &'a TypedAccess,
    data_set: Spellings,
    /// The provider and the consumer.
    parties: [&'a String; 2],
}

impl<'a> Literal<'a> {
    /// `None` unless the data set's full code and both parties are typed.
    pub(super) fn of(typed: &'a TypedAccess) -> Option<Self> {
        let data_set = Spellings::of_identifier(&typed.data_set).ok()?;
        Some(Self { typed, data_set, parties: [typed.provider.as_ref()?, typed.consumer.as_ref()?] })
    }

    /// Errors are ignored: the check itself reports why the authorisation cannot be read.
    pub(super) async fn cited(&self, client: &Client) -> Option<AuthorisationState> {
        client.authorisation(self.typed.citation.leaf()?, stale::freshness()).await.ok()
    }

    /// Builds the access. Of an argument's possible spellings, prefers the one in the cited authorisation.
    pub(super) async fn access(
        &self,
        client: &Client,
        cited: Option<AuthorisationState>,
    ) -> anyhow::Result<AccessExecuted> {
        let (bureaus, parties) = if self.parties.iter().all(|name| name.contains(':')) {
            (Bureaus::of_lists(&[]), Parties::default())
        } else {
            (
                Bureaus::read(client, stale::freshness()).await?,
                Parties::read(client, stale::freshness()).await?,
            )
        };
        let [provider, consumer] = self.parties.map(|name| Spellings::of_party(name, &bureaus, &parties));

        let mut known = BTreeSet::new();
        if let Some(state) = cited {
            known.extend([state.grantor, state.grantee]);
            for terms in state.versions {
                known.extend([terms.data_sets, terms.items, terms.purposes, vec![terms.processor]].concat());
            }
        }

        let resolve = |typed: &Spellings| typed.choose(|spelling| known.contains(spelling));
        let items: BTreeSet<String> =
            self.typed.items.iter().map(|item| resolve(&Spellings::of_text(item))).collect();

        Ok(AccessExecuted {
            side: self.typed.side.unwrap_or(Side::Provider).into(),
            authorisation: self.typed.citation.leaf().map(|leaf| Leaf { index: leaf.0 }),
            provider: resolve(&provider?),
            consumer: resolve(&consumer?),
            data_set: resolve(&self.data_set),
            items: items.into_iter().collect(),
            purpose: resolve(&Spellings::of_text(&self.typed.purpose)),
            rows: self.typed.rows.unwrap_or(0),
            ..AccessExecuted::default()
        })
    }
}
