//! A prepared record as JSON, as `muniment record encode` prints it.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use muniment_client::{Client, Prepared};
use muniment_core::digest::record_digest;
use muniment_core::limits::RECORD_BYTES_MAX;
use muniment_core::record::NewRecord;
use muniment_core::{Blind, RequestId, record};
use muniment_io::UsageError;
use serde::Serialize;
use serde_json::Value;

use super::hex;

/// More than the largest record takes in this form.
pub(in crate::commands) const BYTES_MAX: usize = 2 * RECORD_BYTES_MAX;

#[derive(Serialize)]
pub(in crate::commands) struct EncodedJson {
    blind: String,
    record: String,
    record_digest: String,
    request_id: String,
}

pub(in crate::commands) fn to_json(prepared: &Prepared) -> EncodedJson {
    EncodedJson {
        blind: STANDARD.encode(prepared.record.blind.0),
        record: STANDARD.encode(&prepared.record.bytes),
        record_digest: prepared.digest.to_string(),
        request_id: prepared.request_id.to_string(),
    }
}

pub(in crate::commands) fn from_json(client: &Client, encoded: &Value) -> anyhow::Result<Prepared> {
    let invalid = |field: &str| {
        UsageError(format!(
            "field `{field}` is invalid: use the unmodified output of `muniment record encode`"
        ))
    };
    let field = |name: &str| encoded[name].as_str().ok_or_else(|| invalid(name));

    let request_id = RequestId(hex(field("request_id")?).ok_or_else(|| invalid("request_id"))?);
    let blind = STANDARD.decode(field("blind")?).ok().and_then(|bytes| bytes.try_into().ok());
    let blind = Blind(blind.ok_or_else(|| invalid("blind"))?);
    let bytes = Bytes::from(STANDARD.decode(field("record")?).map_err(|_| invalid("record"))?);

    record::decode(&bytes, Some(&client.trust().ledger_id)).map_err(muniment_client::Error::from)?;
    let digest = record_digest(client.trust().suite, &blind, &bytes);
    if field("record_digest")? != digest.to_string() {
        return Err(invalid("record_digest").into());
    }
    Ok(Prepared { request_id, record: NewRecord { blind, bytes }, digest })
}
