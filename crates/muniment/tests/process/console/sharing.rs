//! Publishing, applying and granting through the console.

use serde_json::{Value, json};

use super::server::Console;
use super::{printed, written};
use crate::bureaus::{Bureaus, FOUNDERS};
use crate::samples::with;

const BIRTHS: &str = "dataset:births";

fn described(title: &str) -> Value {
    let items = json!([{"code": "date", "name": "出生日期"}, {"code": "place", "name": "出生地点"}]);
    json!({"title": title, "share_class": "CONDITIONAL", "condition": "", "personal_data": true, "items": items})
}

fn publication() -> Value {
    json!({"code": "births", "entry": described("出生医学证明")})
}

#[test]
fn a_released_certificate_cannot_publish_whatever_role_its_staff_have() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let console = Console::start(&bureaus, "hefei");

    assert_eq!(console.refusal("approver", "publish", &publication()), "not_permitted");

    // Members enforce that too, whatever a console prepares.
    let publish = "muniment --config hefei/console/contexts.toml --context console catalogue publish births --title Births";
    bureaus.run("hefei", publish).expect_code(6);
    assert!(written(&bureaus, "hefei").is_empty());
}

#[test]
fn clerks_take_a_data_set_from_the_catalogue_to_a_confirmed_recall() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    let [hefei, bozhou, wuhu] =
        ["hefei", "bozhou", "wuhu"].map(|code| Console::start_as(&bureaus, code, "clerk", ""));
    let read = |console: &Console, route: &str, request: Value| console.call("reader", route, &request).ok();

    let published = hefei.write("approver", "publish", &publication());
    assert_eq!(wuhu.refusal("approver", "publish", &publication()), "code_taken");
    assert_eq!(read(&bozhou, "catalogue", json!({"text": "医学"}))["entries"][0]["data_set"], BIRTHS);
    assert_eq!(
        read(&wuhu, "titles", json!({"data_sets": [BIRTHS, "no code"]})),
        json!([[BIRTHS, "出生医学证明"]])
    );

    let update = json!({"data_set": BIRTHS, "seen": published, "entry": described("出生证明")});
    assert_eq!(bozhou.refusal("approver", "update-entry", &update), "not_entitled");
    let updated = hefei.write("approver", "update-entry", &update);

    let stale = json!({"data_set": BIRTHS, "seen": published});
    for (console, role, route, more) in [
        (&hefei, "approver", "update-entry", json!({"entry": {"condition": "None"}})),
        (&hefei, "approver", "withdraw-entry", json!({"text": "Ended"})),
        (&hefei, "approver", "grant", json!({"grantee": "bozhou", "terms": {}})),
        (&bozhou, "applicant", "apply", json!({"text": "", "terms": {"purposes": ["入学"]}})),
    ] {
        let refused = console.call(role, &format!("prepare/{route}"), &with(stale.clone(), more)).json();
        assert_eq!(
            [&refused["code"], &refused["changed_by"]],
            [&json!("changed"), &json!(updated)],
            "{route}"
        );
    }

    let request = json!({"data_set": BIRTHS, "seen": updated, "text": "", "terms": {"items": ["date"], "purposes": ["入学"]}});
    let application = bozhou.write("applicant", "apply", &request);
    assert_eq!(bozhou.refusal("applicant", "apply", &request), "already_applied");

    let task = &read(&hefei, "waiting", json!({}))["tasks"][0];
    assert_eq!([&task["leaf"], &task["data_sets"]], [&json!(application), &json!([BIRTHS])]);
    assert_eq!(task["due_day"], printed(&bureaus, "hefei", "waiting")[0]["due_day"]);

    let approval = json!({"application": application, "terms": {"quota_rows": 50}});
    assert_eq!(bozhou.refusal("approver", "approve", &approval), "not_entitled");
    assert_eq!(wuhu.refusal("approver", "approve", &approval), "no_application");

    let refusal = hefei.prepare("approver", "refuse", &json!({"application": application, "text": "No"}));
    let grant = hefei.write("approver", "approve", &approval);
    assert_eq!(hefei.call("approver", "confirm", &refusal).json()["changed_by"], grant);
    assert_eq!(hefei.call("approver", "prepare/approve", &approval).json()["changed_by"], grant);

    let amendment = json!({"grant": grant, "seen": grant, "text": "More", "terms": {"quota_rows": 80}});
    hefei.write("approver", "amend", &amendment);
    assert_eq!(hefei.refusal("approver", "amend", &amendment), "changed");

    let terms = &read(&bozhou, "grants", json!({"consumer": 2}))["grants"][0]["terms"];
    assert_eq!(
        [&terms["items"], &terms["purposes"], &terms["quota_rows"]],
        [&json!(["date"]), &json!(["入学"]), &json!(80)]
    );
    assert_eq!(read(&wuhu, "grants", json!({"leaf": grant}))["grants"], json!([]));
    assert_eq!(read(&wuhu, "applications", json!({"with_closed": true}))["applications"], json!([]));

    let second = json!({"data_set": BIRTHS, "seen": updated, "grantee": "bozhou", "terms": {}});
    let warning = &hefei.call("approver", "prepare/grant", &second).ok()["warnings"][0];
    assert_eq!([&warning["code"], &warning["leaves"]], [&json!("parallel"), &json!([grant])]);

    let recall = printed(&bureaus, "hefei", &format!("recall issue {grant} --due 2099-01-01 --reason Ended"));
    let confirmation = json!({"recall": recall["leaf"], "digest": vec![7; 32]});
    assert_eq!(hefei.refusal("applicant", "confirm-recall", &confirmation), "not_entitled");
    bozhou.write("applicant", "confirm-recall", &confirmation);
    assert_eq!(read(&bozhou, "waiting", json!({}))["tasks"], json!([]));
}

#[test]
fn an_update_changes_only_what_it_names_and_can_remove_the_name_of_an_item() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let console = Console::start_as(&bureaus, "hefei", "clerk", "");

    let mut record = crate::samples::published(crate::ledger::now_ms(), BIRTHS, "bureau:hefei");
    record["catalogue_published"]["items"] = json!([
        {"code": "a", "name": "甲", "sensitivity": 3}, {"code": "b", "name": "乙"}, {"code": "c", "name": "丙"},
    ]);
    let seen = super::submit(&bureaus, "hefei", &record);

    let entry = json!({"items": [{"code": "a", "name": ""}]});
    let update = json!({"data_set": BIRTHS, "seen": seen, "entry": entry, "removed_items": ["c"]});
    console.write("approver", "update-entry", &update);

    let updated = &written(&bureaus, "hefei")[0]["record"]["catalogue_updated"]["entry"];
    assert_eq!(updated["title"], "A register");
    assert_eq!(updated["items"], json!([{"code": "a", "sensitivity": 3}, {"code": "b", "name": "乙"}]));
}

#[test]
fn a_change_to_a_confidential_grant_is_confidential_too() {
    let bureaus = Bureaus::bootstrap(&["hefei"], "");
    let console = Console::start_as(&bureaus, "hefei", "clerk", "");
    console.write("approver", "publish", &publication());

    let terms = json!({"grantor": "bureau:hefei", "grantee": "org:police", "data_sets": [BIRTHS]});
    let mut record = crate::samples::record(
        "authorisation_granted",
        crate::ledger::now_ms(),
        crate::samples::terms(terms),
    );
    record["visibility"] = "VISIBILITY_HIDDEN".into();
    record["supervisor"] = 1.into();
    let grant = super::submit(&bureaus, "hefei", &record);

    console.write("grantor", "suspend", &json!({"grant": grant, "text": "A check"}));
    assert_eq!(written(&bureaus, "hefei").last().unwrap()["record"]["visibility"], "VISIBILITY_HIDDEN");
}
