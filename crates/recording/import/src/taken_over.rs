//! The catalogue entries and authorisations that other bureaus recorded in names that the importing bureau
//! owns.
//!
//! They are read for each import and never cached, because names change hands.

use std::collections::HashSet;

use futures::TryStreamExt as _;
use muniment_client::{Client, Error, ListOptions};
use muniment_core::v1::record::Body;
use muniment_proto::v1::RecordFilter;

use crate::cache::PAGE_SIZE;
use crate::key::{ImportKey, Name};
use crate::{Job, Owners};

/// Returns the event names of those records that the job's mapping could write again.
pub(crate) async fn read(
    client: &Client,
    job: &Job,
    owners: &Owners,
    key: &ImportKey,
) -> Result<HashSet<Name>, Error> {
    let mut events = HashSet::new();
    let bureau = job.import.submitter;
    if !job.mapping.is_register() {
        return Ok(events);
    }

    let filter = RecordFilter { kinds: vec![job.mapping.kind().number().into()], ..RecordFilter::default() };
    let options = ListOptions { filter: Some(filter), page_size: Some(PAGE_SIZE), ..ListOptions::default() };
    let mut records = std::pin::pin!(client.list(options));

    while let Some(found) = records.try_next().await? {
        let Some(mut record) = found.record.filter(|_| found.stub.submitter != bureau) else { continue };
        let name = match &record.body {
            Some(Body::CataloguePublished(entry)) => &entry.provider,
            Some(Body::AuthorisationGranted(terms)) => &terms.grantor,
            _ => continue,
        };
        if owners.owner(name) == Some(bureau) {
            events.insert(key.event(&mut record).0);
        }
    }
    Ok(events)
}
