//! Audits, stores and packages across a deletion.

use muniment_core::v1::{AccessExecuted, Leaf};
use serde_json::{Value, json};

use super::{AgingLedger, CONSUMER, DATA_SET, History, NEW_MARKER, OLD_MARKER};
use crate::ledger::json;

const FOUNDING: &str = "--founding hefei/founding";

fn audit(ledger: &AgingLedger, options: &str) -> Value {
    json(&ledger.run(&format!("muniment audit run -o json {options}")).expect_code(0))
}

/// Makes a backup, and restores it as the data directory `name`.
fn back_up(ledger: &AgingLedger, name: &str) {
    let script = format!(
        "munimentd backup create backup --config hefei/munimentd.toml
         munimentd backup restore backup --replica --config hefei/replica/munimentd.toml --set data=$PWD/{name}"
    );
    ledger.bureaus.run("hefei", &script).expect_code(0);
}

/// Reports 60 rows under a grant, and returns the leaf.
fn take_rows(ledger: &AgingLedger, grant: u64, exchange: &str) -> u64 {
    let authorisation = Some(Leaf { index: grant });
    let access = AccessExecuted { exchange: exchange.to_owned(), authorisation, rows: 60, ..ledger.access() };
    ledger.write(&[ledger.report(access)])[0]
}

fn correct_rows(ledger: &AgingLedger, leaf: u64) {
    ledger.submit("hefei", json!({"corrected": {"target": {"index": leaf}, "field": "rows", "value": "2"}}));
}

#[test]
fn a_new_audit_says_what_it_lacks_and_one_through_yearly_backups_lacks_nothing() {
    let mut grant = 0;
    let history = History::with(&["hefei"], |ledger| {
        ledger.appoint("hefei", &["ROLE_AUDITOR"]);

        let terms = json!({
            "grantor": "bureau:hefei", "grantee": CONSUMER, "data_sets": [DATA_SET], "legal_basis": "law",
            "valid": {"from_ms": ledger.now_ms()}, "quota_rows": 100,
        });
        grant = ledger.submit("hefei", json!({"authorisation_granted": terms}));
        take_rows(ledger, grant, "within");
    });
    let Some(mut history) = history else { return };

    correct_rows(&history.ledger, history.old[0]);
    history.ledger.bureaus.set_up_replica();
    back_up(&history.ledger, "first");
    audit(&history.ledger, "--state unbroken");

    history.delete();
    let ledger = &history.ledger;
    correct_rows(ledger, history.old[1]);
    let beyond = take_rows(ledger, grant, "beyond");
    assert!(ledger.run(&format!("muniment record get {beyond}")).expect_code(0).stdout.contains("A09"));
    back_up(ledger, "second");
    ledger.write_reports("after-the-backups", 1);

    for source in [String::new(), format!("--dir second {FOUNDING}")] {
        let new = audit(ledger, &source);
        let [leaves, verdicts, deleted] = [&new["leaves"], &new["verdicts"], &new["deleted"]["leaves"]]
            .map(|count| count.as_u64().unwrap());

        assert_eq!(verdicts + deleted, leaves);
        assert_eq!(new["deleted"]["flags_from_leaf"], history.old[0]);
        assert!(new["not_recomputed"].to_string().contains("A09, S01 to S04 and T03"), "{new}");
    }

    // A state remembers what it lacks.
    let lacking = audit(ledger, &format!("--state late --dir second {FOUNDING}"));
    take_rows(ledger, grant, "further");
    assert_eq!(audit(ledger, "--state late")["deleted"], lacking["deleted"]);

    for backup in ["first", "second"] {
        audit(ledger, &format!("--state replayed --dir {backup} {FOUNDING}"));
    }
    ledger.run(&format!("muniment audit run --state replayed --dir first {FOUNDING}")).expect_code(2);

    let [replayed, unbroken] = ["replayed", "unbroken"].map(|state| {
        let mut report = audit(ledger, &format!("--state {state}"));
        report.as_object_mut().unwrap().remove("earlier_runs");
        report
    });
    assert_eq!(replayed, unbroken);
    assert_eq!([&unbroken["deleted"], &unbroken["verdicts"]], [&Value::Null, &unbroken["leaves"]]);
}

#[test]
fn a_store_forgets_deleted_reports_and_their_packages_still_verify() {
    const FOLLOW: &str = "muniment finding watch --once --store store";

    let history = History::with(&["hefei"], |ledger| ledger.appoint("hefei", &["ROLE_SUPERVISOR"]));
    let Some(mut history) = history else { return };
    let old = history.old[0];

    let opened = json!({"case_opened": {"leaves": [old], "ground": "A question"}});
    let case = history.ledger.submit("hefei", opened);
    let closed = json!({"case_closed": {"case": {"index": case}, "result": "RESULT_DISMISSED"}});
    history.ledger.submit("hefei", closed);

    history.ledger.run(&format!("{FOLLOW}; muniment evidence export before --leaf {old}")).expect_code(0);
    assert_ne!(history.ledger.files_with("store", OLD_MARKER), [""; 0]);

    history.delete();
    let ledger = &history.ledger;

    let outdated = ledger.run("muniment report reconcile --store store --since 2000-01").expect_code(0);
    assert!(outdated.stderr.contains("reading the ledger directly"), "{}", outdated.stderr);

    ledger.run(FOLLOW).expect_code(0);
    assert_eq!(ledger.files_with("store", OLD_MARKER), [""; 0]);
    assert_ne!(ledger.files_with("store", NEW_MARKER), [""; 0]);

    let stored = ledger.run("muniment report reconcile --store store --since 2000-01").expect_code(0);
    let said = stored.stdout + &stored.stderr;
    assert!(said.contains("from the store") && said.contains("which have expired"), "{said}");

    ledger.run("muniment verify before --trust trust.json").expect_code(0);
    let refused = ledger.run(&format!("muniment evidence export after --leaf {old}")).expect_code(2);
    assert!(refused.stderr.contains("has expired and is deleted"), "{}", refused.stderr);

    let of_case = ledger.run(&format!("muniment evidence export case --leaf {case}")).expect_code(0);
    assert!(of_case.stderr.contains("may lack related reports"), "{}", of_case.stderr);
}
