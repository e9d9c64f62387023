//! What an import must know of the ledger before it reads rows: the rules in force, and the authorisations to cite.

use std::collections::BTreeMap;

use futures::TryStreamExt as _;
use muniment_client::{Client, Error, ListOptions};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, RulesVersion};
use muniment_intake::{Grant, Import, Mapping};
use muniment_proto::header::Freshness;
use muniment_proto::v1::{ListPartiesResponse, RecordFilter};

use crate::Unusable;

/// Sets the rules version of an import, and its authorisations if the mapping cites by `granted_to`.
///
/// # Errors
/// A [`muniment_client::Error`], or [`Unusable`] if there are no authorisations: every row would be flagged for good.
pub async fn consult(client: &Client, mapping: &Mapping, import: &mut Import) -> anyhow::Result<()> {
    let parties = match client.parties(Freshness::Linearizable).await {
        // A member without the method knows no later version.
        Err(Error::Foreign { .. }) => {
            ListPartiesResponse { rules: RulesVersion::MEMBERSHIP.0.into(), ..ListPartiesResponse::default() }
        }
        parties => parties?,
    };
    import.rules = RulesVersion(u8::try_from(parties.rules).unwrap_or(u8::MAX));
    if !mapping.needs_grants() {
        return Ok(());
    }
    let bureaus = parties.bureaus.iter().filter(|_| import.rules >= RulesVersion::PARTIES);
    for (grantee, grant) in grants(client, import.submitter).await? {
        let bureau = bureaus.clone().find(|bureau| bureau.own_names.contains(&grantee));
        for name in bureau.map_or(std::slice::from_ref(&grantee), |bureau| &bureau.own_names) {
            import.grants.entry(name.clone()).or_default().push(grant.clone());
        }
    }
    if import.grants.is_empty() {
        let what = "the mapping cites authorisations by `granted_to`, but this bureau has recorded none";
        return Err(Unusable(format!("{what}: import them first")).into());
    }
    Ok(())
}

/// The authorisations that `bureau` submitted, with their grantees. Those of other bureaus are left out, because any
/// bureau can grant to any name.
async fn grants(client: &Client, bureau: BureauNumber) -> Result<Vec<(String, Grant)>, Error> {
    let kinds = [
        Kind::AuthorisationGranted,
        Kind::AuthorisationAmended,
        Kind::AuthorisationSuspended,
        Kind::AuthorisationResumed,
        Kind::AuthorisationRevoked,
    ];
    let kinds = kinds.map(|kind| kind.number().into()).to_vec();
    let filter = RecordFilter { submitter: Some(bureau.0), kinds, ..RecordFilter::default() };
    let mut records =
        std::pin::pin!(client.list(ListOptions { filter: Some(filter), ..ListOptions::default() }));
    let mut grants = BTreeMap::new();
    while let Some(found) = records.try_next().await? {
        let Some(body) = found.record.and_then(|record| record.body) else { continue };
        let changed = match &body {
            Body::AuthorisationGranted(terms) => {
                let grant = Grant::new(found.leaf, terms, found.stub.accepted_at);
                grants.insert(found.leaf.0, (terms.grantee.clone(), grant));
                continue;
            }
            Body::AuthorisationAmended(change) => change.authorisation,
            Body::AuthorisationSuspended(change) => change.authorisation,
            Body::AuthorisationResumed(change) => change.authorisation,
            Body::AuthorisationRevoked(change) => change.authorisation,
            _ => continue,
        };
        if let Some((_, grant)) = changed.and_then(|leaf| grants.get_mut(&leaf.index)) {
            grant.change(&body, found.stub.accepted_at);
        }
    }
    Ok(grants.into_values().collect())
}
