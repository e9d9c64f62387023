//! The ledger is governed by a majority of the members' bureaus, and by administrators only.

use serde_json::{Value, json};

use crate::bureaus::wait_until;
use crate::ledger::{Ledger, json, ledger, now_ms};
use crate::muniment::muniment;

fn record(body: &str, value: Value) -> String {
    json!({"occurred_at": {"from_ms": now_ms()}, body: value}).to_string()
}

fn calendar(year: u32) -> String {
    record("calendar_adopted", json!({"version": 1, "year": year, "days_off": [1]}))
}

/// The output of `muniment verify` for a leaf's receipt.
fn verified(ledger: &Ledger, reader: &str, leaf: &str) -> String {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("receipt.txt").display().to_string();
    ledger.run(reader, &["receipt", "get", leaf, "--out", &file]).expect_code(0);
    let trust = ledger.config().with_file_name("trust.json").display().to_string();
    muniment(["verify", &file, "--trust", &trust]).expect_code(0).stdout
}

/// A bureau can correct only its own records. Its corrections of others' are shown, but have no effect.
#[test]
fn a_receipt_says_that_a_correction_may_count_for_nothing() {
    let ledger = ledger();
    let corrected = json!({
        "actor": {"system": "system:test"}, "occurred_at": {"from_ms": now_ms()},
        "corrected": {"target": {"index": 0}, "field": "region", "value": "another"},
    });
    let leaf = ledger.submit("wuhu", &corrected)["leaf"].to_string();
    // The record is readable by its submitter, and withheld from others.
    for reader in ["wuhu", "bozhou"] {
        let verified = verified(ledger, reader, &leaf);
        assert!(verified.contains("none unless wuhu also submitted the target record"), "{verified}");
    }
}

const SUBMIT: &[&str] = &["record", "submit", "-", "-o", "json"];

/// Tries what a thief of one bureau's certificates would, with the command line over mutual TLS.
#[test]
fn one_bureau_s_certificates_do_not_take_over_the_ledger() {
    let ledger = ledger();
    let removed = record("member_removed", json!({"bureau": 1, "node_id": 1, "reason": "gone"}));
    let suspended = record("bureau_suspended", json!({"number": 1, "reason": "gone"}));
    let auditor = json!({"number": 3, "name": "Wuhu", "region": "gbt2260:340200", "roles": ["ROLE_AUDITOR"]});
    let auditor = record("bureau_updated", auditor);
    let bound = json!({
        "fingerprint": "AwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwM=", "valid": {"from_ms": 1}, "bureau": 3,
    });
    let bound = record("certificate_bound", bound);
    for taken in [&removed, &suspended, &auditor, &bound] {
        let refused = ledger.run_with("wuhu", SUBMIT, taken).expect_code(6);
        assert!(refused.stderr.contains("administrator's certificate"), "{}", refused.stderr);
    }
    // A removal is refused until the members have heard that the others are healthy.
    wait_until("all are healthy", || {
        let nodes = json(&ledger.run("wuhu-admin", &["member", "list", "-o", "json"]).expect_code(0));
        nodes.as_array().expect("rows").iter().all(|node| node["health"] == "healthy")
    });
    for alone in [&removed, &suspended, &auditor] {
        let leaf = json(&ledger.run_with("wuhu-admin", SUBMIT, alone).expect_code(0))["leaf"].to_string();
        let shown = ledger.run("wuhu", &["proposal", "show", &leaf]).expect_code(0);
        assert!(shown.stdout.contains("waits: 1 of 2"), "{}", shown.stdout);
        let verified = verified(ledger, "hefei", &leaf);
        assert!(verified.contains("this is a proposal, which takes effect when 2 of 3"), "{verified}");
        let listed = json(&ledger.run("wuhu", &["bureau", "list", "-o", "json"]).expect_code(0));
        for bureau in listed.as_array().expect("rows") {
            assert_eq!(
                (&bureau["state"], &bureau["roles"]),
                (&json!("active"), &json!("no role")),
                "{bureau}"
            );
        }
        ledger.run("wuhu-admin", &["proposal", "withdraw", &leaf]).expect_code(0);
    }
    let decides = json!({
        "data_set": "dataset:still-hefei", "provider": "bureau:hefei", "title": "Still Hefei's",
        "share_class": "SHARE_CLASS_CONDITIONAL", "version": 1,
    });
    ledger.run_with("hefei", SUBMIT, &record("catalogue_published", decides)).expect_code(0);
}

#[test]
fn a_proposal_is_listed_shown_approved_and_in_effect() {
    let ledger = ledger();
    let proposed = json(&ledger.run_with("hefei-admin", SUBMIT, &calendar(2031)).expect_code(0));
    let leaf = proposed["leaf"].to_string();
    let of_leaf = || {
        let listed = json(&ledger.run("bozhou", &["proposal", "list", "-o", "json"]).expect_code(0));
        let mut rows = listed.as_array().expect("rows").clone();
        rows.retain(|row| row["proposal"]["approvals"][0]["leaf"] == proposed["leaf"]);
        rows.pop().expect("it is listed")
    };
    assert_eq!(of_leaf()["proposal"]["adopted_leaf"], Value::Null);
    let table = ledger.run("bozhou", &["proposal", "list"]).expect_code(0);
    assert!(table.stdout.contains("2031, version 1"), "{}", table.stdout);
    let shown = ledger.run("bozhou", &["proposal", "show", &leaf]).expect_code(0);
    assert!(shown.stdout.contains("hefei, leaf") && shown.stdout.contains("2031"), "{}", shown.stdout);

    ledger.run("bozhou", &["proposal", "approve", &leaf]).expect_code(6);
    ledger.run("hefei-admin", &["proposal", "approve", &leaf]).expect_code(7);
    let approved = ledger.run("bozhou-admin", &["proposal", "approve", &leaf, "-o", "json"]).expect_code(0);
    assert_eq!(of_leaf()["proposal"]["adopted_leaf"], json(&approved)["leaf"]);
    let late = ledger.run("wuhu-admin", &["proposal", "approve", &leaf]).expect_code(7);
    assert!(late.stderr.contains("in effect since leaf"), "{}", late.stderr);
    ledger.run("hefei-admin", &["proposal", "withdraw", &leaf]).expect_code(7);
    ledger.run("hefei-admin", &["proposal", "show", "999999"]).expect_code(4);
}

#[test]
fn only_its_own_bureau_can_withdraw_a_proposal() {
    let ledger = ledger();
    let proposed = json(&ledger.run_with("hefei-admin", SUBMIT, &calendar(2032)).expect_code(0));
    let leaf = proposed["leaf"].to_string();
    ledger.run("bozhou-admin", &["proposal", "withdraw", &leaf]).expect_code(4);
    ledger.run("hefei-admin", &["proposal", "withdraw", &leaf]).expect_code(0);
    ledger.run("hefei-admin", &["proposal", "show", &leaf]).expect_code(4);
}

#[test]
fn a_receipt_says_what_its_flags_mean() {
    let leaf = ledger().submit("hefei", &crate::records::access("flag-in-words"))["leaf"].to_string();
    let verified = verified(ledger(), "hefei", &leaf);
    assert!(verified.contains("A01: no authorisation is cited"), "{verified}");
}
