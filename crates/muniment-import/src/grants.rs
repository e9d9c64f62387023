//! The authorisations that rows can cite by their grantee.

use std::collections::BTreeMap;

use futures::TryStreamExt as _;
use muniment_client::{Client, ListOptions};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex};
use muniment_proto::v1::RecordFilter;

use crate::Unusable;

/// The leaves of the authorisations that `bureau` submitted, by grantee. Those of other bureaus are left out,
/// because any bureau can grant to any name.
///
/// # Errors
/// A [`muniment_client::Error`], or [`Unusable`] if there are none: every row would be flagged for good.
pub async fn grants(
    client: &Client,
    bureau: BureauNumber,
) -> anyhow::Result<BTreeMap<String, Vec<LeafIndex>>> {
    let kinds = vec![Kind::AuthorisationGranted.number().into()];
    let filter = RecordFilter { submitter: Some(bureau.0), kinds, ..RecordFilter::default() };
    let mut records =
        std::pin::pin!(client.list(ListOptions { filter: Some(filter), ..ListOptions::default() }));
    let mut grants: BTreeMap<String, Vec<LeafIndex>> = BTreeMap::new();
    while let Some(found) = records.try_next().await? {
        if let Some(Body::AuthorisationGranted(grant)) = found.record.and_then(|record| record.body) {
            grants.entry(grant.grantee).or_default().push(found.leaf);
        }
    }
    if grants.is_empty() {
        let what = "the mapping cites authorisations by `granted_to`, but this bureau has recorded none";
        return Err(Unusable(format!("{what}: import them first")).into());
    }
    Ok(grants)
}
