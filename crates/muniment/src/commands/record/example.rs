//! `muniment record example`: a complete record of each common kind, to be changed and submitted.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use clap::builder::PossibleValuesParser;
use muniment_io::{UsageError, console, now};
use serde_json::{Value, json};

use crate::exit::Exit;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;
/// A placeholder for a leaf index in the user's ledger.
const LEAF: u64 = 17;

/// The kinds that have an example, in the order in which they are submitted, each with its prerequisite.
const KINDS: &[(&str, &str)] = &[
    ("catalogue_published", "none"),
    ("sharing_applied", "the data set (catalogue_published)"),
    ("authorisation_granted", "the application (sharing_applied); set `application` to its leaf index"),
    ("access_executed", "the grant (authorisation_granted); set `authorisation` to its leaf index"),
    ("data_delivered", "the grant (authorisation_granted); set `authorisation` to its leaf index"),
    ("authorisation_revoked", "the grant (authorisation_granted); set `authorisation` to its leaf index"),
    ("licence_issued", "none; supply your own holder tag and document digest"),
    ("licence_used", "the licence (licence_issued)"),
    ("annotated", "the annotated record; set `target` to its leaf index"),
];

#[derive(Debug, Args)]
pub(crate) struct ExampleArguments {
    /// Record kind.
    #[arg(value_name = "KIND", value_parser = PossibleValuesParser::new(KINDS.iter().map(|(kind, _)| *kind)))]
    kind: String,
}

/// Prints a record that `submit` accepts, and its prerequisite.
pub(crate) fn example(arguments: &ExampleArguments) -> anyhow::Result<Exit> {
    let before = KINDS.iter().find(|(kind, _)| *kind == arguments.kind).map(|(_, before)| *before);
    let before = before.ok_or_else(|| UsageError(format!("no example of {}", arguments.kind)))?;
    let record = json!({
        "actor": {"system": "system:exchange-gateway"},
        "occurred_at": {"from_ms": now().0},
        &arguments.kind: body(&arguments.kind),
    });
    console::result(serde_json::to_string_pretty(&record)?)?;
    console::note(format_args!("prerequisite: {before}"))?;
    console::note("edit the record, then append it: muniment record submit FILE")?;
    Ok(Exit::Ok)
}

/// A placeholder for 32 bytes from the user's system: a person's keyed hash or a document's salted hash.
fn bytes(byte: u8) -> String {
    STANDARD.encode([byte; 32])
}

fn body(kind: &str) -> Value {
    let now = now().0;
    let provider = "org:example-health";
    let consumer = "org:example-clinic";
    let data_set = "dataset:example-vaccinations";
    let period = json!({"from_ms": now - DAY_MS, "to_ms": now + 365 * DAY_MS});
    match kind {
        "catalogue_published" => json!({
            "data_set": data_set, "provider": provider, "title": "Vaccinations",
            "items": [{"code": "date", "name": "Date of the vaccination"}],
            "share_class": "SHARE_CLASS_CONDITIONAL", "condition": "for care only",
            "modes": ["SHARING_MODE_INTERFACE"], "personal_data": true, "version": 1,
        }),
        "sharing_applied" => json!({
            "applicant": consumer, "data_sets": [data_set], "basis": "agreement", "period": period, "purposes": ["care"],
        }),
        "authorisation_granted" => json!({
            "application": {"index": LEAF}, "grantor": provider, "grantee": consumer, "data_sets": [data_set],
            "purposes": ["care"], "legal_basis": "agreement", "valid": period,
        }),
        "access_executed" => json!({
            "side": "SIDE_PROVIDER", "exchange": format!("example-{now}"), "authorisation": {"index": LEAF},
            "provider": provider, "consumer": consumer, "data_set": data_set, "purpose": "care",
            "outcome": "OUTCOME_SUCCEEDED", "rows": 3,
        }),
        "data_delivered" => json!({
            "exchange": format!("example-file-{now}"), "authorisation": {"index": LEAF}, "provider": provider,
            "consumer": consumer, "data_set": data_set, "file_reference": "vaccinations.csv", "rows": 3, "bytes": 512,
        }),
        "authorisation_revoked" => json!({
            "authorisation": {"index": LEAF}, "effective_ms": now, "reason": "the agreement ended",
        }),
        "licence_issued" => json!({
            "licence": "licence:example-1", "type": "business", "issuer": provider, "holder_tag": bytes(1),
            "valid": period, "digest": bytes(2),
        }),
        "licence_used" => json!({
            "licence": "licence:example-1", "issuer": provider, "relying": consumer, "mode": "LICENCE_USE_CHECKED",
        }),
        _ => json!({"target": {"index": LEAF}, "note": "seen by the auditor"}),
    }
}
