//! Which reports count as the use of a grant, and when it ends.

use futures::executor::block_on;
use muniment_findings::reports::{Review, ReviewOptions};
use serde_json::{Value, json};

use crate::NOW;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{THEN, granted};

fn review(model: &Model, caller: u32, at_ms: u64) -> Value {
    let options = ReviewOptions { at_ms, unused_days: 90, expiring_days: 30 };
    json!(block_on(Review::read(&model.caller(caller), options)).unwrap())
}

#[test]
fn only_the_parties_served_reports_are_uses() {
    let (mut model, grant) = granted(json!({}));
    let report = |side, id, more| access(side, id, THEN, with(cites(grant), more));
    model.add(WUHU, &report("consumer", "third", json!({})));
    model.add(WUHU, &report("provider", "foreign", json!({"provider": DEPARTMENTS[2]})));
    model.add(HEFEI, &report("provider", "other", json!({"consumer": "org:shop"})));
    model.exchange("refused", &with(cites(grant), json!({"outcome": "OUTCOME_REFUSED"})));
    model.add(BOZHOU, &access("consumer", "old", NOW - 91 * DAY, cites(grant)));
    let uncited = model.add(BOZHOU, &access("consumer", "uncited", THEN, json!({})));
    assert_eq!(review(&model, AUDITOR, NOW)["grants"][0]["marks"], json!(["no_use_reported"]));
    model.add(BOZHOU, &correction(NOW, uncited, "authorisation", grant));
    let found = &review(&model, HEFEI, NOW)["grants"][0];
    assert_eq!((&found["marks"], &found["provider"]["last_use"]), (&json!([]), &Value::Null));
    assert_eq!(found["consumer"]["last_use"], json!({"leaf": uncited, "at_ms": THEN, "submitter": BOZHOU}));
    assert_eq!(review(&model, WUHU, NOW)["basis"]["withheld"], 1);
}

#[test]
fn a_planned_extension_or_revocation_decides_when_a_grant_ends() {
    let valid = |days: u64| json!({"valid": {"from_ms": THEN, "to_ms": NOW + days * DAY}});
    let (mut model, grant) = granted(valid(10));
    let ends = |model: &Model| review(model, AUDITOR, NOW)["grants"][0]["ends_at_ms"].clone();
    assert_eq!(ends(&model), NOW + 10 * DAY);
    let extended = json!({"effective_ms": NOW + 10 * DAY, "terms": terms(valid(300))});
    model.add(HEFEI, &record("authorisation_amended", NOW, with(cites(grant), extended)));
    assert_eq!(ends(&model), NOW + 300 * DAY);
    model.add(
        HEFEI,
        &record("authorisation_revoked", NOW, with(cites(grant), json!({"effective_ms": NOW + 20 * DAY}))),
    );
    assert_eq!(ends(&model), NOW + 20 * DAY);
    let later = [15, 25].map(|days| review(&model, AUDITOR, NOW + days * DAY)["grants"][0].clone());
    assert_eq!(
        later.map(|it| (it["state"].clone(), it["terms"]["amended"].clone())),
        [(json!("in force"), json!(true)), (json!("revoked"), json!(true))]
    );
}

#[test]
fn a_grant_whose_changes_are_withheld_is_not_shown_as_in_force() {
    let (mut model, _) = granted(json!({}));
    model.add(HEFEI, &published(NOW, "dataset:x", "org:x"));
    let given = terms(json!({"grantor": "org:x", "data_sets": ["dataset:x"]}));
    let grant = model.add(HEFEI, &record("authorisation_granted", NOW, given));
    model.adopt(&party_list(NOW, WUHU, 2, &["org:x"]));
    model.add(WUHU, &record("authorisation_revoked", NOW, cites(grant)));
    let [hefei, auditor] = [HEFEI, AUDITOR].map(|caller| review(&model, caller, NOW + DAY));
    assert_eq!((&hefei["grants"][1], &hefei["basis"]["withheld"]), (&Value::Null, &json!(1)));
    assert_eq!(auditor["grants"][1]["state"], "revoked");
}
