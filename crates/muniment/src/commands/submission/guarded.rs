//! Submits a decision unless its object has changed since the command read it.

use muniment_client::{Client, Error, Prepared};
use muniment_core::v1::Record;
use muniment_reader::ReadPoint;
use prost::Message as _;

use crate::failure;

/// Runs `submit`, which sends `prepared`. If another record came first, the error shows that record.
pub(in crate::commands) async fn guarded<T>(
    client: &Client,
    read_point: ReadPoint,
    prepared: &Prepared,
    submit: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<T> {
    let records = [Record::decode(&prepared.record.bytes[..])?];
    read_point.compare(client, &records).await?;

    let error = match submit.await {
        Ok(result) => return Ok(result),
        Err(error) => error,
    };

    let reason = failure::call(&error).and_then(Error::reason);
    let change = read_point.explain(client, &records, reason).await;
    Err(change.map_or(error, anyhow::Error::from))
}
