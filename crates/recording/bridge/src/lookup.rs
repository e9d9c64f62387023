//! Asks the ledger which events it has.

use std::collections::HashMap;

use muniment_client::{Client, QueryError};
use muniment_core::leaf::Content;
use muniment_core::{TreeSize, UnixMillis};
use muniment_import::{Exchange, Identity, ImportKey, Reading, find_reports};

/// Returns the bureau's events that share an exchange ID and a time with one of `wanted`, each with the
/// reading that wrote it. The answer covers at least the first `size` leaves, from `floor` on.
pub(crate) async fn lookup(
    client: &Client,
    key: &ImportKey,
    wanted: Vec<&Identity>,
    size: TreeSize,
    floor: UnixMillis,
) -> Result<HashMap<Identity, Reading>, QueryError> {
    let exchanges: Vec<Exchange> = wanted
        .into_iter()
        .map(|identity| Exchange { id: identity.exchange.clone(), time: identity.time.clone() })
        .collect();
    let reports = find_reports(client, exchanges, size, floor).await?;

    let events = reports.into_iter().filter_map(|found| match (found.record, found.content) {
        (Some(record), Content::Open { blind, .. }) => Some(key.identify(record, &blind)),
        _ => None,
    });
    Ok(events.collect())
}
