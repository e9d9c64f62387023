//! `access permit`, `licence permit` and `record not-served`.

use serde_json::{Value, json};

use super::Scene;
use crate::ledger::json;

const PERMIT: &str =
    "access permit --data-set dataset:vaccinations --provider hefei --consumer bozhou --purpose care";

impl Scene {
    fn denied(&self, caller: &str, line: &str) -> Value {
        json(&self.run(caller, &format!("{line} -o json")).expect_code(7))
    }
}

#[test]
fn a_reporter_gets_permits_up_to_the_quota_and_frees_the_rows_that_it_did_not_serve() {
    let scene = Scene::start();
    let reporter = "hefei/reporter";

    let permit = scene.json(reporter, &format!("{PERMIT} --exchange one --rows 60"));
    assert_eq!((&permit["permitted"], &permit["authorisation"]), (&json!(true), &json!(1)));

    let denial = scene.denied(reporter, &format!("{PERMIT} --exchange two --rows 41"));
    let attempt =
        &scene.json("hefei", &format!("record get {}", denial["leaf"]))["record"]["access_executed"];
    assert_eq!(
        (&denial["flags"], &attempt["outcome"], &attempt["rows"]),
        (&json!(["A09"]), &json!("OUTCOME_REFUSED"), &Value::Null)
    );

    scene.says("bozhou", &format!("record not-served {}", permit["leaf"]), 2, "give the leaf of a permit");
    scene.says(reporter, &format!("record not-served {}", permit["leaf"]), 0, "not served");
    scene.json(reporter, &format!("{PERMIT} --exchange three --rows 100"));
}

#[test]
fn a_denied_access_is_only_an_attempt() {
    let scene = Scene::start();
    scene.json("hefei", "authorisation revoke --to bozhou --reason Ended");

    assert_eq!(scene.denied("hefei", &format!("{PERMIT} --exchange one --rows 1"))["flags"], json!(["A03"]));

    let findings = scene.run("hefei", "finding list -o json").expect_code(0).stdout;
    assert!(!findings.contains("outside-grant"), "{findings}");
}

#[test]
fn a_consumer_gets_no_permit_and_is_told_what_to_do_instead() {
    let scene = Scene::start();

    scene.says(
        "bozhou",
        &format!("{PERMIT} --exchange one --rows 1"),
        2,
        "a permit is for the side that serves",
    );
}

#[test]
fn an_unknown_licence_gets_no_permit_and_is_recorded_as_only_checked() {
    let scene = Scene::start();

    let denial = scene.denied("bozhou", "licence permit F-17 --issuer hefei --system system:counter");
    let attempt = &scene.json("bozhou", &format!("record get {}", denial["leaf"]))["record"]["licence_used"];
    assert_eq!(
        (&denial["licence_status"], &attempt["mode"]),
        (&json!("unknown"), &json!("LICENCE_USE_CHECKED"))
    );
}
