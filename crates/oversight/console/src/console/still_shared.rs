//! Stops a reviewed grant, amendment or application whose data set has stopped being shared.
//!
//! The rules accept such a record, and the ledger's condition does not cover the entries of its data sets.

use muniment_core::v1::record::Body;
use muniment_core::v1::{AuthorisationAmended, Record};
use muniment_core::{Hash, Reason};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_sharing::catalogue::ensure_shared;

use super::Console;
use super::other_change::last_change;
use crate::failure::{Failure, Recorded};

/// Fails if a record that is not in the ledger yet needs a data set that is not shared. `digests` are the records'.
pub(super) async fn ensure(console: &Console, records: &[Record], digests: &[Hash]) -> Result<(), Failure> {
    for (record, digest) in records.iter().zip(digests) {
        let data_sets = match &record.body {
            Some(Body::SharingApplied(terms)) => &terms.data_sets,
            Some(
                Body::AuthorisationGranted(terms)
                | Body::AuthorisationAmended(AuthorisationAmended { terms: Some(terms), .. }),
            ) => &terms.data_sets,
            _ => continue,
        };

        for entry in console.api.sharing().await?.entries_of(data_sets).await? {
            let Err(refusal) = ensure_shared(&entry) else { continue };

            // A repeated confirmation must still learn that the first one was recorded.
            if !is_recorded(console, *digest).await? {
                let change = last_change(&entry.dossier).unwrap_or(entry.dossier.first.leaf);
                return Err(Failure::changed(change, refusal.to_string()).with_recorded(Recorded::No));
            }
        }
    }
    Ok(())
}

async fn is_recorded(console: &Console, digest: Hash) -> Result<bool, Failure> {
    match Box::pin(console.api.client.get(RecordName::Digest(digest), Freshness::Linearizable)).await {
        Ok(_) => Ok(true),
        Err(error) if error.reason() == Some(Reason::NotFound) => Ok(false),
        Err(error) => Err(error.into()),
    }
}
