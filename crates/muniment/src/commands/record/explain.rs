//! `muniment record explain`: the rules behind a record's flags, and the authorisation version that applied,
//! with its period and leaf.

use futures::TryStreamExt as _;
use muniment_client::{Client, Error, ListOptions};
use muniment_core::{Flag, Kind, LeafIndex, Reason, UnixMillis};
use muniment_io::utc;
use muniment_proto::record_filter::RecordName;
use muniment_proto::v1::{AuthorisationState, AuthorisationVersion, RecordFilter};
use serde_json::{Value, json};

use super::super::view::{self, cited, meaning};
use super::super::views;
use super::ExplainArguments;
use super::disclosures;
use crate::commands::authorisation::rows_used;
use crate::commands::stale;
use crate::exit::Exit;
use crate::rows::print_one;

pub(super) async fn explain(client: &Client, arguments: &ExplainArguments) -> anyhow::Result<Exit> {
    let name = RecordName::Leaf(LeafIndex(arguments.leaf));
    let record = client.get(name, stale::freshness()).await?;
    let stub = &record.stub;
    let known: Vec<Flag> = stub.verdict.flags().collect();
    let mut lines = vec![
        ("leaf", format!("{}, {}", record.leaf, view::kind_name(stub.kind))),
        ("occurred at", view::occurred_at(stub)),
        ("accepted at", utc(stub.accepted_at)),
        ("judged", view::judged(stub, record.record.as_ref())),
    ];
    for flag in &known {
        lines.push(("rule", format!("{}: {}", flag.code(), meaning(*flag))));
    }
    if view::flags(stub.verdict).is_empty() {
        lines.push(("rule", "no checked rule was violated".to_owned()));
    }
    let cited = record.record.as_ref().and_then(cited);
    let authorisation = match cited {
        Some(leaf) => explain_authorisation(client, leaf, stub.occurred_at, &mut lines).await?,
        None => {
            let why = if record.is_withheld() { "the body is withheld" } else { "none is cited" };
            lines.push(("authorisation", why.to_owned()));
            Value::Null
        }
    };
    let read = Box::pin(views::of_record(client, &record)).await?;
    let mut later = disclosures::of(client, &record).await?;
    lines.extend(later.iter().filter_map(disclosures::in_words).map(|it| ("disclosed", it)));
    for correction in read.iter().flat_map(|(view, _)| &view.corrections) {
        later.push(client.get(RecordName::Leaf(LeafIndex(correction.leaf)), stale::freshness()).await?);
    }
    later.sort_by_key(|it| it.leaf);
    let later = later.iter().map(view::json).collect::<anyhow::Result<Vec<Value>>>()?;
    let flags: Vec<Value> =
        known.iter().map(|flag| json!({"code": flag.code(), "meaning": meaning(*flag)})).collect();
    let mut json = json!({
        "leaf": record.leaf.0,
        "kind": view::kind_name(stub.kind),
        "occurred_at_ms": stub.occurred_at.0,
        "accepted_at_ms": stub.accepted_at.0,
        "rules": stub.rules.0,
        "flags": flags,
        "verdict_bits": stub.verdict.0,
        "withheld": record.is_withheld(),
        "cited": cited.map(|leaf| leaf.0),
        "authorisation": authorisation,
        "later": later,
    });
    views::add(read.as_ref(), &mut lines, &mut json);
    print_one(arguments.output, &lines, &json)?;
    Ok(Exit::Ok)
}

/// Describes the authorisation's state at the time of the record's action.
async fn explain_authorisation(
    client: &Client,
    leaf: LeafIndex,
    occurred: UnixMillis,
    lines: &mut Vec<(&'static str, String)>,
) -> anyhow::Result<Value> {
    let state = match client.authorisation(leaf, stale::freshness()).await {
        Ok(state) => state,
        Err(error) if matches!(error.reason(), Some(Reason::NotFound | Reason::NotPermitted)) => {
            lines.push(("authorisation", format!("leaf {leaf}: {}", error_text(&error))));
            return Ok(json!({"leaf": leaf.0, "error": error.reason().map(Reason::name)}));
        }
        Err(error) => return Err(error.into()),
    };
    lines.push(("authorisation", format!("leaf {leaf}: {} to {}", state.grantor, state.grantee)));
    let version = in_force(&state, occurred);
    if let Some((version, until)) = &version {
        let effective = if version.effective_ms == 0 {
            "the beginning".to_owned()
        } else {
            utc(UnixMillis(version.effective_ms))
        };
        let until = until.map_or_else(|| "further notice".to_owned(), |until| utc(UnixMillis(until)));
        let (from, to) = version.valid.map_or((0, 0), |valid| (valid.from_ms, valid.to_ms));
        lines.push(("version", format!("by leaf {}, from {effective} to {until}", version.leaf_index)));
        lines.push(("valid", format!("[{}, {})", utc(UnixMillis(from)), view::end(to))));
        lines.push(("covers", covers(version)));
    }
    lines.push(("rows used", rows_used(&state)));
    for suspension in &state.suspensions {
        let (from, to) = suspension.period.map_or((0, 0), |period| (period.from_ms, period.to_ms));
        let by = suspension.leaf_index;
        lines.push(("suspended", format!("by leaf {by}, [{}, {})", utc(UnixMillis(from)), view::end(to))));
    }
    let revoked_by = match state.revoked_from_ms {
        Some(from) => {
            let by = revocation(client, leaf).await?;
            let text = by.map_or_else(|| "a leaf that is withheld".to_owned(), |by| format!("leaf {by}"));
            lines.push(("revoked", format!("by {text}, from {}", utc(UnixMillis(from)))));
            by
        }
        None => None,
    };
    let state_json = crate::proto_json::to_json("muniment.v1.AuthorisationState", &state)?;
    Ok(json!({
        "leaf": leaf.0,
        "in_force": version.map(|(version, until)| json!({
            "leaf": version.leaf_index,
            "effective_ms": version.effective_ms,
            "until_ms": until,
            "valid_from_ms": version.valid.map(|valid| valid.from_ms),
            "valid_to_ms": version.valid.map(|valid| valid.to_ms),
        })),
        "revoked_by": revoked_by.map(|leaf| leaf.0),
        "state": state_json,
    }))
}

fn error_text(error: &Error) -> String {
    match error {
        Error::Refused(refusal) => format!("{}: {}", refusal.report.reason, refusal.report.message),
        other => other.to_string(),
    }
}

/// The version that was in force at `at`, and the time at which the next one took effect.
fn in_force(state: &AuthorisationState, at: UnixMillis) -> Option<(AuthorisationVersion, Option<u64>)> {
    let index = state.versions.iter().rposition(|version| version.effective_ms <= at.0)?;
    let next = state.versions.get(index + 1).map(|version| version.effective_ms);
    Some((state.versions.get(index)?.clone(), next))
}

fn covers(version: &AuthorisationVersion) -> String {
    let list = |what: &str, values: &[String], none: &str| {
        if values.is_empty() { format!("{none} {what}") } else { format!("{what} {}", values.join(" ")) }
    };
    let quota = if version.quota_rows == 0 {
        "no row limit".to_owned()
    } else {
        format!("{} rows", version.quota_rows)
    };
    let parts = [
        list("data sets", &version.data_sets, "no"),
        list("items", &version.items, "all"),
        list("purposes", &version.purposes, "any"),
        quota,
    ];
    parts.join("; ")
}

/// Finds the record that revoked an authorisation. The authorisation's state has only the time, not the leaf.
async fn revocation(client: &Client, authorisation: LeafIndex) -> Result<Option<LeafIndex>, Error> {
    let kinds = vec![i32::from(Kind::AuthorisationRevoked.number())];
    let filter = Some(RecordFilter { kinds, ..RecordFilter::default() });
    let options = ListOptions { from: authorisation, filter, ..stale::list_options() };
    let mut records = std::pin::pin!(client.list(options));
    while let Some(record) = records.try_next().await? {
        if record.record.as_ref().and_then(cited) == Some(authorisation) {
            return Ok(Some(record.leaf));
        }
    }
    Ok(None)
}
