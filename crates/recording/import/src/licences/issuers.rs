//! Resolves an issuer's several names to one.

use std::collections::BTreeMap;

use muniment_client::{Client, Error};
use muniment_proto::header::Freshness;

use crate::Owners;

/// For each further name of a bureau, its first name.
#[derive(Default)]
pub(super) struct Issuers(BTreeMap<String, String>);

impl Issuers {
    pub(super) async fn read(client: &Client) -> Result<Self, Error> {
        let bureaus = client.parties(Freshness::Linearizable).await?.bureaus;
        let owners = Owners::new(&bureaus);

        let mut first_names = BTreeMap::new();
        for name in bureaus.iter().flat_map(|bureau| &bureau.own_names) {
            if let Some(first) = owners.names_of(name).first().filter(|first| *first != name) {
                first_names.insert(name.clone(), first.clone());
            }
        }

        Ok(Self(first_names))
    }

    pub(super) fn resolve<'a>(&'a self, name: &'a String) -> &'a String {
        self.0.get(name).unwrap_or(name)
    }

    /// Bytes that differ whenever a name resolves differently.
    pub(super) fn encode(&self) -> Vec<u8> {
        self.0.iter().flat_map(|(name, first)| format!("{name}\0{first}\0").into_bytes()).collect()
    }
}
