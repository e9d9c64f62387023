//! A clerk's mistakes write nothing.

use serde_json::json;

use super::{column, result, run};
use crate::ledger::Ledger;

#[test]
fn a_mistyped_repeated_or_foreign_decision_writes_nothing() {
    let ledger = &Ledger::start();
    let publish = "catalogue publish births --title 出生证明 --item date";
    let grant = "authorisation grant --to bozhou --data-set births --purpose care";
    let apply = "application submit --data-set births --purpose care";
    for (bureau, line) in [
        ("hefei", publish),
        ("hefei", grant),
        ("hefei", "authorisation grant --to bozhou --data-set births --purpose research"),
        ("hefei", "authorisation suspend 2"),
        ("wuhu", apply),
        ("wuhu", "catalogue publish wuhu-births --title 出生证明 --sharing not-shared"),
    ] {
        result(ledger, bureau, line);
    }

    for (bureau, line, code, expected) in [
        ("hefei", "authorisation grant --to bozhuo --data-set births", 4, "did you mean bozhou"),
        (
            "hefei",
            "authorisation grant --to bureau:bozhuo --unlisted --data-set births",
            4,
            "did you mean bozhou",
        ),
        ("hefei", "authorisation grant --to org:clinic --data-set births", 4, "--unlisted"),
        ("hefei", "authorisation grant --to wuhu --data-set briths", 4, "did you mean dataset:births"),
        ("hefei", "authorisation grant --to wuhu --data-set births --item dat", 4, "did you mean date"),
        (
            "hefei",
            "authorisation grant --to wuhu --data-set births --until 2020-12-31",
            2,
            "check --from and --until",
        ),
        ("hefei", "authorisation grant --to wuhu --data-set births --purpose a,b", 2, "repeat the option"),
        ("hefei", "authorisation grant --to wuhu --data-set births --stale", 2, "--stale"),
        ("hefei", "authorisation revoke --to bozhou", 2, "several grants match"),
        ("hefei", "authorisation revoke 1 --to wuhu", 4, "no such grant"),
        ("hefei", publish, 7, "already"),
        ("hefei", grant, 7, "grant 1 has these terms already"),
        ("wuhu", apply, 7, "application 4 asks for the same"),
        ("hefei", "authorisation amend 1 --purpose care", 7, "change nothing"),
        ("hefei", "catalogue update births --item date", 7, "change nothing"),
        ("hefei", "authorisation suspend 2", 7, "suspended already"),
        ("hefei", "authorisation resume 1", 7, "no suspension"),
        ("bozhou", "application submit --data-set 出生证明 --purpose care", 2, "ambiguous"),
        ("bozhou", "application submit --data-set 出生证明 --provider wuhu --purpose care", 7, "not shared"),
        ("bozhou", "authorisation resume 2", 6, "only hefei"),
        ("bozhou", "catalogue withdraw births", 6, "only hefei"),
        ("wuhu", "application approve 4", 6, "only hefei"),
        ("hefei", "application withdraw 4", 6, "only wuhu"),
    ] {
        for option in ["", "--dry-run"] {
            let stderr = run(ledger, bureau, &format!("{line} {option}")).expect_code(code).stderr;
            assert!(stderr.contains(expected), "{line}: {stderr}");
        }
    }

    let dry = result(ledger, "hefei", "authorisation revoke 2 --dry-run");
    assert_eq!(
        dry["warnings"],
        json!(["the grantee also has grant 1 for this data, which this does not change"])
    );
    assert_eq!(result(ledger, "hefei", "catalogue withdraw 出生证明")["leaf"], 6);

    assert_eq!(column(ledger, "hefei", "application list", "/state"), json!(["lapsed"]));
    result(ledger, "wuhu", "application withdraw --data-set births");
    assert_eq!(column(ledger, "hefei", "application list", "/state"), json!(["withdrawn"]));
}

#[test]
fn a_mistyped_grant_can_be_made_good_after_an_amendment() {
    let ledger = &Ledger::start();
    let hefei = |line: &str| result(ledger, "hefei", line);
    let states = || result(ledger, "bozhou", "record get 2")["view"]["findings"][0]["state"].clone();

    hefei("catalogue publish births --title Births");
    hefei("authorisation grant --to bozhou --data-set births --purpose teaching --from 2020-01-01");
    result(ledger, "bozhou", "access record --data-set births --purpose care --exchange e-1");
    hefei("authorisation amend 1 --purpose care");
    assert_eq!(states(), "open");

    let refused = run(ledger, "hefei", "authorisation amend 1 --purpose care --at 2020-01-01").expect_code(7);
    assert!(refused.stderr.contains("another grant with --from"), "{}", refused.stderr);

    hefei("authorisation grant --to bozhou --data-set births --purpose care --from 2020-01-01");
    assert_eq!(states(), "cleared");
}
