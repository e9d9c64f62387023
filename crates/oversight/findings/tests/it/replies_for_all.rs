//! A reply for all answers the findings that there were, and is shown only beside those.

use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::{Run as _, list};
use crate::model::Model;
use crate::samples::*;
use crate::situations::{THEN, granted};

/// Both sides' reports of an exchange that agree, and then of one that do not. Hefei's leaves, each before Bozhou's.
fn matched_and_mismatched() -> (Model, u64, [u64; 2]) {
    let (mut model, grant) = granted(json!({}));
    let matched = model.exchange("a", &cites(grant)) - 1;

    let mismatched = model.add(HEFEI, &access("provider", "b", THEN, cites(grant)));
    model.add(BOZHOU, &access("consumer", "b", THEN, with(cites(grant), json!({"rows": 2}))));
    (model, grant, [matched, mismatched])
}

fn states(model: &Model, kind: &str) -> Value {
    let findings = model.findings(BOZHOU, Some(BOZHOU));
    let of_type = findings.iter().filter(|finding| finding["type"] == kind);

    let mut states = Vec::from_iter(of_type.map(|finding| json!([finding["leaf"], finding["state"]])));
    states.sort_by_key(|state| state[0].as_u64());
    json!(states)
}

fn replies(model: &Model, leaf: u64) -> Vec<Value> {
    list(&model.view(HEFEI, leaf)["replies"]).iter().map(|reply| reply["leaf"].clone()).collect()
}

#[test]
fn it_does_not_answer_a_difference_that_the_bureau_causes_later() {
    let (mut model, _, [matched, mismatched]) = matched_and_mismatched();
    let first = model.add(BOZHOU, &reply(model.now, "deny-all differs", mismatched, &[]));
    model.add(BOZHOU, &correction(model.now, matched + 1, "rows", 700));
    assert_eq!(states(&model, "differs"), json!([[matched, "open"], [mismatched, "answered"]]));

    let second = model.add(BOZHOU, &reply(model.now, "explain-all differs", mismatched, &[]));
    assert_eq!([matched, mismatched].map(|leaf| replies(&model, leaf)), [[second], [first]]);
}

#[test]
fn it_does_not_answer_a_half_that_goes_missing_later() {
    let (mut model, grant, [matched, _]) = matched_and_mismatched();
    let month = json!({"occurred_at": {"from_ms": NOW, "until_ms": NOW + 30 * DAY}});
    let not_due = model.add(HEFEI, &with(access("provider", "c", NOW, cites(grant)), month));
    let single = model.add(HEFEI, &access("provider", "d", THEN, cites(grant)));

    model.now += 2 * DAY;
    let denial = model.add(BOZHOU, &reply(model.now, "deny-all missing", single, &[]));
    model.add(BOZHOU, &correction(model.now, matched + 1, "exchange", "other"));

    model.now += 40 * DAY;
    assert_eq!(
        states(&model, "missing"),
        json!([[matched, "open"], [not_due, "open"], [single, "answered"]])
    );
    assert_eq!(replies(&model, single), [denial]);
}

#[test]
fn it_does_not_answer_a_use_that_a_later_correction_shows() {
    let (mut model, grant) = granted(json!({}));
    let lawful = model.add(BOZHOU, &access("consumer", "a", THEN, cites(grant)));
    let uncited = model.add(BOZHOU, &access("consumer", "b", THEN, json!({})));

    model.add(BOZHOU, &reply(model.now, "deny-all outside-grant", uncited, &[]));
    model.add(BOZHOU, &correction(model.now, lawful, "purpose", "tax"));
    assert_eq!(states(&model, "outside_grant"), json!([[lawful, "open"], [uncited, "answered"]]));
}

#[test]
fn a_record_shows_only_the_replies_to_its_own_findings() {
    let (mut model, _) = granted(json!({}));
    let explained = model.exchange("a", &json!({})) - 1;
    let explanation = model.add(BOZHOU, &reply(NOW, "explain outside-grant", explained, &[]));
    let open = model.exchange("b", &json!({})) - 1;

    let mismatched = model.add(HEFEI, &access("provider", "c", THEN, json!({})));
    model.add(BOZHOU, &access("consumer", "c", THEN, json!({"rows": 2})));
    let denial = model.add(BOZHOU, &reply(model.now, "deny-all differs", mismatched, &[]));

    assert_eq!(replies(&model, open), [0; 0]);
    assert_eq!(replies(&model, explained), [explanation]);
    assert_eq!(replies(&model, mismatched), [denial]);
}
