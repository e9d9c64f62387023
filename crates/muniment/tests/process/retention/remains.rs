//! What remains after a deletion, and what does not.

use std::fs;

use muniment_core::v1::AccessExecuted;
use serde_json::{Value, json};

use super::{AgingLedger, CONSUMER, DATA_SET, History, LICENCE, NEW_MARKER, OLD_MARKER};
use crate::bureaus::{FOUNDERS, RECOVERY, block};
use crate::ledger::json;

/// Hefei's service reports an access through Bozhou's member, for which it must sign with its bound key.
/// Returns the flags.
fn report_with_bound_key(ledger: &AgingLedger, exchange: &str, consumer: &str) -> Value {
    let record = json!({
        "actor": {"system": "system:test"},
        "access_executed": {
            "side": "SIDE_PROVIDER", "exchange": exchange, "provider": "bureau:hefei", "consumer": consumer,
            "data_set": DATA_SET, "authorisation": {"index": ledger.grant},
        },
    });

    let foreign = ledger.bureaus.ports("bozhou")[1];
    ledger.run(&format!("muniment context set hefei --endpoint 127.0.0.1:{foreign}")).expect_code(0);

    let submit = format!("echo '{record}' | muniment --context hefei record submit - -o json");
    let submitted = json(&ledger.run(&submit).expect_code(0));
    assert_eq!(submitted["receipt_verified"], true, "{submitted}");
    submitted["flags"].clone()
}

#[test]
fn a_grant_a_licence_and_a_key_from_before_the_floor_still_judge_sign_and_give_receipts() {
    let mut key = 0;
    let bind_key = |ledger: &mut AgingLedger| {
        let bound = ledger.run("muniment key bind --for hefei -o json").expect_code(0);
        key = json(&bound)["leaf"].as_u64().unwrap();
    };
    let Some(mut history) = History::with(&FOUNDERS[..2], bind_key) else { return };
    history.delete();
    let ledger = &history.ledger;

    assert_eq!(report_with_bound_key(ledger, "covered", CONSUMER), json!([]));
    assert_ne!(report_with_bound_key(ledger, "uncovered", "org:stranger"), json!([]));
    ledger.run(&format!("muniment licence check {LICENCE} --issuer hefei")).expect_code(0);

    for leaf in [ledger.grant, history.licence, key] {
        ledger.run(&format!("muniment receipt get {leaf} --out {leaf}.receipt")).expect_code(0);
        ledger.run(&format!("muniment verify {leaf}.receipt --trust trust.json")).expect_code(0);
    }
}

#[test]
fn a_receipt_and_a_package_of_a_deleted_report_verify_offline() {
    let Some(mut history) = History::before_deletion(&FOUNDERS[..1]) else { return };
    let leaf = history.old[0];
    history.ledger.run(&format!("muniment receipt get {leaf} --out receipt")).expect_code(0);
    history.ledger.run(&format!("muniment evidence export package.zip --leaf {leaf}")).expect_code(0);

    history.delete();
    let refused = history.ledger.run(&format!("muniment receipt get {leaf}"));
    assert!(refused.code != 0 && refused.stderr.contains("PRUNED"), "{}", refused.stderr);
    history.ledger.bureaus.stop("hefei");

    let verify = |arguments| history.ledger.run(&format!("muniment verify {arguments} --trust trust.json"));
    assert!(verify("receipt").expect_code(0).stdout.contains("access_executed"));

    let package = json(&verify("package.zip -o json").expect_code(0));
    let records = package["package"]["records"].as_array().unwrap();
    assert!(records.iter().any(|record| record["leaf"] == leaf), "{package}");
}

/// Writes the reports that the state stores, a large one and a flagged one, with the marker in names and tags.
fn write_stored_reports(ledger: &mut AgingLedger) {
    let tag = format!("{OLD_MARKER:-<32}").into_bytes();
    let marked = |name: &str| AccessExecuted {
        exchange: format!("{OLD_MARKER}-{name}"),
        purpose: OLD_MARKER.to_owned(),
        items: vec![OLD_MARKER.to_owned()],
        subjects: 1,
        subject_tags: vec![tag.clone()],
        ..ledger.access()
    };

    let large = AccessExecuted { rows: 1_000_000, ..marked("large") };
    let flagged = AccessExecuted { consumer: format!("org:{OLD_MARKER}"), ..marked("flagged") };
    ledger.write(&[ledger.report(large), ledger.report(flagged)]);
}

#[test]
fn the_text_of_a_deleted_report_is_in_no_file_of_a_member_or_its_backup() {
    let Some(mut history) = History::with(&FOUNDERS, write_stored_reports) else { return };
    let back_up = format!("BACKUP=backup\n{}", block(RECOVERY, "backup"));

    history.ledger.run(&back_up).expect_code(0);
    for dir in ["hefei/data/raft", "hefei/data/ledger", "backup"] {
        assert!(!history.ledger.files_with(dir, OLD_MARKER).is_empty(), "{dir}");
    }

    history.delete();
    let ledger = &history.ledger;
    for code in FOUNDERS {
        ledger.wait_erased(code, OLD_MARKER);
        assert!(!ledger.files_with(code, NEW_MARKER).is_empty(), "{code}");

        let log = fs::read_to_string(ledger.bureaus.at(&format!("{code}.log"))).unwrap();
        assert!(!log.contains(OLD_MARKER), "{log}");
    }

    ledger.run(&back_up).expect_code(0);
    assert_eq!(ledger.files_with("backup", OLD_MARKER), [""; 0]);
    assert!(!ledger.files_with("backup", NEW_MARKER).is_empty());
}
