//! Four bureaus and their records, in the JSON of `muniment record submit`.

use serde_json::{Value, json};

pub(crate) const HEFEI: u32 = 1;
pub(crate) const BOZHOU: u32 = 2;
pub(crate) const WUHU: u32 = 3;
pub(crate) const AUDITOR: u32 = 4;
pub(crate) const DAY: u64 = 86_400_000;
/// The department on each of the first three bureaus' party lists.
pub(crate) const DEPARTMENTS: [&str; 3] = ["org:hefei-health", "org:bozhou-clinic", "org:wuhu-port"];
pub(crate) const HEALTH: &str = DEPARTMENTS[0];
pub(crate) const CLINIC: &str = DEPARTMENTS[1];
pub(crate) const DATA_SET: &str = "dataset:vaccinations";

/// `base` with the fields of `more`. A null removes one.
pub(crate) fn with(mut base: Value, more: Value) -> Value {
    for (name, value) in more.as_object().unwrap() {
        base[name] = value.clone();
    }
    base.as_object_mut().unwrap().retain(|_, value| !value.is_null());
    base
}

/// A record that is exempt from the flags for lateness and backdating.
pub(crate) fn record(kind: &str, at_ms: u64, body: Value) -> Value {
    json!({"actor": {"system": "system:test"}, "occurred_at": {"from_ms": at_ms}, "historic": true, kind: body})
}

/// One side's report that Hefei's health department served Bozhou's clinic.
pub(crate) fn access(side: &str, id: &str, at_ms: u64, more: Value) -> Value {
    let body = json!({
        "side": format!("SIDE_{}", side.to_uppercase()), "exchange": id, "provider": HEALTH, "consumer": CLINIC,
        "data_set": DATA_SET, "purpose": "care", "outcome": "OUTCOME_SUCCEEDED", "rows": 1,
    });
    record("access_executed", at_ms, with(body, more))
}

pub(crate) fn cites(leaf: u64) -> Value {
    json!({"authorisation": {"index": leaf}})
}

pub(crate) fn correction(at_ms: u64, target: u64, field: &str, value: impl ToString) -> Value {
    record(
        "corrected",
        at_ms,
        json!({"target": {"index": target}, "field": field, "value": value.to_string()}),
    )
}

pub(crate) fn confidential(record: Value) -> Value {
    with(record, json!({"visibility": "VISIBILITY_HIDDEN", "supervisor": AUDITOR}))
}

pub(crate) fn party_list(at_ms: u64, bureau: u32, version: u32, names: &[&str]) -> Value {
    let words: Value = names.iter().map(|name| json!({"code": name, "label": "A department"})).collect();
    record(
        "vocabulary_adopted",
        at_ms,
        json!({"name": format!("parties/{bureau}"), "version": version, "words": words}),
    )
}

pub(crate) fn published(at_ms: u64, data_set: &str, provider: &str) -> Value {
    let entry = json!({
        "data_set": data_set, "provider": provider, "title": "A register", "share_class": "SHARE_CLASS_CONDITIONAL", "version": 1,
    });
    record("catalogue_published", at_ms, entry)
}

/// The terms under which the clinic may use the data set for care.
pub(crate) fn terms(more: Value) -> Value {
    let terms = json!({
        "grantor": HEALTH, "grantee": CLINIC, "data_sets": [DATA_SET], "purposes": ["care"], "valid": {"from_ms": 1_700_000_000_000_u64},
    });
    with(terms, more)
}

pub(crate) fn licence(kind: &str, at_ms: u64, issuer: &str, more: Value) -> Value {
    let digest = "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";
    let body = match kind {
        "licence_issued" => {
            json!({"type": "food", "holder_tag": digest, "digest": digest, "valid": {"from_ms": 1_700_000_000_000_u64}})
        }
        "licence_used" => json!({"relying": CLINIC, "mode": "LICENCE_USE_FETCHED"}),
        _ => json!({}),
    };
    record(kind, at_ms, with(with(body, json!({"licence": "licence:food/1", "issuer": issuer})), more))
}

/// `what` is such as `deny missing`.
pub(crate) fn reply(at_ms: u64, what: &str, target: u64, references: &[u64]) -> Value {
    let body = json!({"target": {"index": target}, "note": format!("muniment/v1/reply {what}: Why")});
    with(record("annotated", at_ms, body), json!({"references": references}))
}

/// A case whose reply is due on 2026-12-25.
pub(crate) fn case(at_ms: u64, against: u32, kind: &str, leaves: &[u64]) -> Value {
    let ground = format!("muniment/v1/case against {against} {kind} answer-by 2026-12-25T00:00:00Z: Ground");
    record("case_opened", at_ms, json!({"leaves": leaves, "ground": ground}))
}

pub(crate) fn closing(at_ms: u64, case: u64, result: &str, references: &[u64]) -> Value {
    let body = json!({"case": {"index": case}, "result": format!("RESULT_{}", result.to_uppercase())});
    with(record("case_closed", at_ms, body), json!({"references": references}))
}

pub(crate) fn roles(at_ms: u64, bureau: u32, roles: &[&str]) -> Value {
    record(
        "bureau_updated",
        at_ms,
        json!({"number": bureau, "name": "Audit Office", "region": "gbt2260:340100", "roles": roles}),
    )
}
