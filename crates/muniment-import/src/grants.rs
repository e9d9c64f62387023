//! The authorisations that rows can cite by their grantee.

use std::collections::BTreeMap;

use futures::TryStreamExt as _;
use muniment_client::{Client, ListOptions};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, Record};
use muniment_core::{BureauNumber, Kind};
use muniment_intake::{Grant, event};
use muniment_proto::v1::RecordFilter;

use crate::Unusable;

/// The authorisations that `bureau` submitted, by grantee. Those of other bureaus are left out,
/// because any bureau can grant to any name.
///
/// # Errors
/// A [`muniment_client::Error`], or [`Unusable`] if there are none: every row would be flagged for good.
pub async fn grants(client: &Client, bureau: BureauNumber) -> anyhow::Result<BTreeMap<String, Vec<Grant>>> {
    let kinds = vec![Kind::AuthorisationGranted.number().into()];
    let filter = RecordFilter { submitter: Some(bureau.0), kinds, ..RecordFilter::default() };
    let mut records =
        std::pin::pin!(client.list(ListOptions { filter: Some(filter), ..ListOptions::default() }));
    let mut grants: BTreeMap<String, Vec<Grant>> = BTreeMap::new();
    while let Some(found) = records.try_next().await? {
        if let Some(Body::AuthorisationGranted(grant)) = found.record.and_then(|record| record.body) {
            let valid = grant.valid.unwrap_or_default();
            grants.entry(grant.grantee).or_default().push(Grant { leaf: found.leaf, valid });
        }
    }
    if grants.is_empty() {
        let what = "the mapping cites authorisations by `granted_to`, but this bureau has recorded none";
        return Err(Unusable(format!("{what}: import them first")).into());
    }
    Ok(grants)
}

/// What an earlier import may have made of a row. Its citation depends on the authorisations that existed then.
pub(crate) struct EarlierCitations {
    /// For each authorisation, the number of its grantee in `grantees`.
    by_leaf: BTreeMap<u64, usize>,
    grantees: Vec<Vec<Grant>>,
}

impl EarlierCitations {
    pub(crate) fn new(grants: &BTreeMap<String, Vec<Grant>>) -> Self {
        let grantees: Vec<Vec<Grant>> = grants.values().cloned().collect();
        let numbered = grantees.iter().enumerate();
        let by_leaf = numbered.flat_map(|(number, grants)| grants.iter().map(move |it| (it.leaf.0, number)));
        Self { by_leaf: by_leaf.collect(), grantees }
    }

    /// The record without its citation, and with each other authorisation of the same grantee.
    pub(crate) fn of(&self, record: &mut Record) -> Vec<Record> {
        let cited = event::citation(record).and_then(|cited| *cited);
        let Some(grantee) = cited.and_then(|leaf| self.by_leaf.get(&leaf.index)) else { return Vec::new() };
        let others = self.grantees[*grantee].iter().map(|grant| Some(Leaf { index: grant.leaf.0 }));
        let citing = |other| {
            let mut record = record.clone();
            *event::citation(&mut record)? = other;
            Some(record)
        };
        others.chain([None]).filter(|other| *other != cited).filter_map(citing).collect()
    }
}
