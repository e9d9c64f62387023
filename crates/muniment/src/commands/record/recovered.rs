//! The lines that `munimentd recover` writes for a successor ledger: records with an extra `recovered` field.

use anyhow::bail;
use muniment_client::{Client, Prepared};
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{RequestId, UnixMillis, parties};
use muniment_io::UsageError;
use serde_json::{Map, Value};

use super::stream_blind;
use crate::cli::Connection;
use crate::proto_json;

/// The field that marks such a line.
pub(super) const FIELD: &str = "recovered";

/// Prepares a line so that the ledger accepts it only once, and only from its own bureau.
pub(super) fn prepare(
    connection: &Connection,
    client: &Client,
    mut line: Map<String, Value>,
) -> anyhow::Result<Prepared> {
    if let Some(review) = line.get("review") {
        let advice = "decide whether it still holds, correct it, and remove the field `review`";
        bail!(UsageError(format!("this decision is under review ({review}): {advice}")));
    }

    let recovered = line.remove(FIELD).unwrap_or_default();
    let own = own_code(client);
    if let Some(bureau) = recovered["bureau"].as_str().filter(|bureau| *bureau != own) {
        bail!(UsageError(format!(
            "this is a decision of {bureau}, and would become {own}'s: use a context of {bureau}. To take it over on \
             purpose, change `recovered.bureau` in the line"
        )));
    }

    let mut record = proto_json::from_json("muniment.v1.Record", &Value::Object(line).to_string())?;
    if let Some(code) = recovered["about"].as_str() {
        renumber(client, code, &mut record)?;
    }

    let prepared = stream_blind::repeatable(connection, client, record)?;
    // For an expired request ID, the client looks for the record by its digest, and submits it only if it is
    // missing. The refused attempt is ordered after any request still in flight from an interrupted run.
    let random = std::array::from_fn(|at| prepared.digest.0[at]);
    Ok(Prepared { request_id: RequestId::new(UnixMillis(1), random), ..prepared })
}

/// Makes a proposal about a member bureau name the number that its code has in this ledger.
fn renumber(client: &Client, code: &str, record: &mut Record) -> anyhow::Result<()> {
    let trust = client.current_trust();
    let member = trust.epochs.iter().flat_map(|list| &list.members).find(|member| member.code == code);
    let number = member.map(|member| member.number).ok_or_else(|| {
        UsageError(format!(
            "this proposal is about {code}, which is no member of this ledger: delete the line, or name another \
             bureau in `recovered.about`"
        ))
    })?;
    match &mut record.body {
        Some(Body::BureauUpdated(update)) => update.number = number.0,
        Some(Body::VocabularyAdopted(list)) => list.name = parties::list_name(number),
        _ => {}
    }
    Ok(())
}

/// The caller's bureau, named as `recover` names its files.
fn own_code(client: &Client) -> String {
    let trust = client.current_trust();
    let number = client.bureau().map_or(0, |number| number.0);

    let member = trust.epochs.iter().flat_map(|list| &list.members).find(|member| member.number.0 == number);
    member.map_or_else(|| format!("bureau-{number}"), |member| member.code.clone())
}
