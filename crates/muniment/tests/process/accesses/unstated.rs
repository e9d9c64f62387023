//! Leaving a value out does not escape the grant's limit on it.

use serde_json::json;

use super::{CHECK, RECORD, Scene};
use crate::ledger::now_ms;

/// Adds a grant of one row of one item to Wuhu, as leaf 2.
fn scene() -> Scene {
    let scene = Scene::with_items("--item date=日期 --item dose=剂次");
    scene.json("hefei", "authorisation grant --to wuhu --data-set vaccinations --item date --quota 1");
    scene
}

#[test]
fn a_report_under_a_quota_needs_its_rows() {
    let scene = scene();
    let record = format!("{RECORD} --purpose care --exchange");

    for options in ["one", "one --as-typed"] {
        scene.says("bozhou", &format!("{record} {options}"), 2, "give --rows");
    }
    assert_eq!(scene.access_count(), 0);

    for options in ["one --rows 0", "two --outcome failed"] {
        assert_eq!(scene.judged("bozhou", &format!("{record} {options}")), json!([1, []]));
    }
}

#[test]
fn submitted_reports_without_rows_spend_a_quota_and_make_a_finding() {
    let scene = scene();

    for (exchange, flags) in [("one", json!([])), ("two", json!(["A09"]))] {
        let access = json!({
            "side": "SIDE_CONSUMER", "exchange": exchange, "provider": "bureau:hefei", "consumer": "bureau:wuhu",
            "data_set": "dataset:vaccinations", "authorisation": {"index": 2},
        });
        let report = json!({
            "actor": {"system": "system:portal"}, "occurred_at": {"from_ms": now_ms()}, "access_executed": access,
        });
        assert_eq!(scene.0.submit("wuhu", &report)["flags"], flags);
    }

    assert_eq!(scene.judged("wuhu", &format!("{CHECK} --item date")), json!([2, ["A09"]]));
    scene.says("wuhu", "finding list -o json", 0, "over-quota");
}

#[test]
fn a_check_without_a_limited_purpose_or_item_is_not_covered() {
    let scene = scene();

    for (caller, option, grant, flag) in [("bozhou", "--purpose", 1, "A08"), ("wuhu", "--item", 2, "A06")] {
        assert_eq!(scene.judged(caller, CHECK), json!([grant, [flag]]));
        scene.says(caller, CHECK, 7, &format!("give {option}"));
    }

    scene.json("hefei", "authorisation grant --to wuhu --data-set vaccinations");
    scene.json("hefei", "authorisation grant --to wuhu --data-set vaccinations --item date");
    assert_eq!(scene.judged("wuhu", CHECK), json!([3, []]));
}

#[test]
fn a_check_needs_no_items_if_the_grant_lists_all() {
    let scene = Scene::start();
    scene.json("hefei", "authorisation grant --to wuhu --data-set vaccinations --item date");

    assert_eq!(scene.judged("wuhu", CHECK), json!([2, []]));
}

#[test]
fn a_report_needs_a_limited_purpose_or_item_but_is_not_flagged_without_it() {
    let scene = scene();
    let record = format!("{RECORD} --rows 1 --exchange one");

    for (caller, option) in [("bozhou", "give --purpose"), ("wuhu", "give --item")] {
        scene.says(caller, &record, 2, option);

        let recorded = scene.run(caller, &format!("{record} --as-typed")).expect_code(0).stdout;
        assert!(!recorded.contains("A06") && !recorded.contains("A08"), "{recorded}");
    }
}

#[test]
fn a_denial_says_that_no_item_or_purpose_was_named() {
    let scene = scene();

    for (consumer, reason) in [
        ("bozhou", "A08: the grant allows only certain purposes, and none is named"),
        ("wuhu", "A06: the grant allows only certain items, and none is named"),
    ] {
        let permit =
            format!("access permit --data-set vaccinations --consumer {consumer} --rows 1 --exchange one");
        scene.says("hefei", &permit, 7, reason);
    }
}
