//! An invented licence does not pass as a valid one.

use serde_json::{Value, json};

use crate::bureaus::{Bureaus, FOUNDERS, block};
use crate::ledger::{json, now_ms};
use crate::licences::{submit, use_of};

const GUIDE: &str = include_str!("../../../../docs/licences.md");
const DIGEST: &str = "AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI=";
const OTHER_HOLDER: &str = "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Bozhou issues a licence. `changes` replace the usual fields.
fn issue(bureaus: &Bureaus, licence: &str, changes: &Value) {
    let mut terms = json!({
        "licence": licence, "issuer": "bureau:bozhou", "type": "trade", "valid": {"from_ms": 1000},
        "digest": DIGEST, "holder_tag": DIGEST,
    });
    terms.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());

    submit(bureaus, "bozhou", json!({"licence_issued": terms}));
}

fn revoke(bureaus: &Bureaus, licence: &str) {
    let revocation = json!({"licence": licence, "issuer": "bureau:bozhou", "effective_ms": now_ms()});
    submit(bureaus, "bozhou", json!({"licence_revoked": revocation}));
}

fn check(bureaus: &Bureaus, arguments: &str, code: i32) -> Value {
    json(&bureaus.admin("hefei", &format!("muniment licence check {arguments} -o json")).expect_code(code))
}

#[test]
fn a_licence_is_valid_not_valid_for_a_reason_or_unknown() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    for licence in ["licence:F-17", "licence:皖（2026）a1", "licence:paused", "licence:2026%2F7"] {
        issue(&bureaus, licence, &json!({}));
    }
    issue(&bureaus, "licence:old", &json!({"valid": {"from_ms": 1000, "to_ms": 2000}}));
    issue(&bureaus, "licence:new", &json!({"valid": {"from_ms": now_ms() + DAY_MS}}));
    issue(&bureaus, "licence:free", &json!({"issuer": "org:unowned"}));

    revoke(&bureaus, "licence:皖（2026）a1");
    let suspension =
        json!({"licence": "licence:paused", "issuer": "bureau:bozhou", "period": {"from_ms": now_ms()}});
    submit(&bureaus, "bozhou", json!({"licence_suspended": suspension}));

    // Hefei records a licence under another spelling of a name that Bozhou owns.
    let list =
        json!({"name": "parties/2", "version": 1, "words": [{"code": "org:bozhou/trade", "label": "Trade"}]});
    for code in ["hefei", "bozhou"] {
        submit(&bureaus, code, json!({"vocabulary_adopted": list}));
    }
    let forged = json!({
        "licence": "licence:forged", "issuer": "org:bozhou%2Ftrade", "type": "trade", "valid": {"from_ms": 1000},
        "digest": DIGEST, "holder_tag": DIGEST,
    });
    submit(&bureaus, "hefei", json!({"licence_issued": forged}));

    for (arguments, status, code) in [
        ("licence:F-17 --issuer bozhou", "valid", 0),
        ("licence:F-17 --issuer bozhou --stale", "valid", 0),
        ("licence:2026/7 --issuer bureau:bozhou", "valid", 0),
        ("licence:invented --issuer bozhou", "unknown", 4),
        ("licence:forged --issuer org:bozhou/trade", "unknown", 4),
        ("licence:皖（2026）a1 --issuer bozhou", "revoked", 7),
        ("licence:皖（2026）a1 --issuer bozhou --at 2020-01-01", "valid", 0),
        ("licence:皖（2026）A1 --issuer bozhou", "unknown", 4),
        ("'licence:皖(2026)a1' --issuer bozhou", "unknown", 4),
        ("licence:皖（2026）a1 --issuer wuhu", "unknown", 4),
        ("licence:paused --issuer bozhou", "suspended", 7),
        ("licence:old --issuer bozhou --at 1999", "valid", 0),
        ("licence:old --issuer bozhou --at 2000", "expired", 7),
        ("licence:new --issuer bozhou", "not_yet_valid", 7),
        ("licence:new --issuer bozhou --at 2099-01-01", "valid", 0),
    ] {
        let checked = check(&bureaus, arguments, code);

        assert_eq!(checked["status"], status, "{arguments}");
        assert_eq!(checked["valid"], code == 0, "{arguments}");
        assert_eq!(checked["recorded"], Value::Null, "{arguments}");
    }

    let owned = bureaus.admin("hefei", block(GUIDE, "check")).expect_code(0);
    let unowned =
        bureaus.admin("hefei", "muniment licence check licence:free --issuer org:unowned").expect_code(4);
    assert!(!owned.stdout.contains("any bureau"), "{}", owned.stdout);
    assert!(unowned.stdout.contains("any bureau"), "{}", unowned.stdout);
}

#[test]
fn a_recorded_check_accuses_nobody_and_its_receipt_does_not_vouch_for_the_licence() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    issue(&bureaus, "licence:F-17", &json!({}));
    issue(&bureaus, "licence:private", &json!({"consent_required": true}));
    bureaus.admin("hefei", block(GUIDE, "record")).expect_code(0);
    revoke(&bureaus, "licence:F-17");

    let recorded = "--issuer bozhou --record --system system:counter --mode shown";
    let record =
        |licence: &str, code| check(&bureaus, &format!("{licence} {recorded}"), code)["recorded"].take();
    assert_eq!(record("licence:F-17", 7)["flags"], json!(["L01"]));
    assert_eq!(record("licence:private", 7), Value::Null);
    assert_eq!(record(&format!("licence:private --consent {DIGEST}"), 0)["mode"], "shown");
    let invented = record("licence:invented --receipt invented.txt", 4)["leaf"].take();

    for refused in ["--stale", "--at 2020-01-01", "--receipt missing/receipt.txt"] {
        bureaus
            .admin("hefei", &format!("muniment licence check licence:F-17 {recorded} {refused}"))
            .expect_code(2);
    }

    let uses = json(
        &bureaus
            .admin("bozhou", "muniment query --provider bozhou --kind licence_used -o json")
            .expect_code(0),
    );
    let mut uses = uses.as_array().unwrap().clone();
    uses.sort_by_key(|used| used["leaf"].as_u64());

    let modes = Vec::from_iter(uses.iter().map(|used| &used["record"]["licence_used"]["mode"]));
    assert_eq!(modes, ["LICENCE_USE_SHOWN", "LICENCE_USE_CHECKED"].repeat(2));
    for used in uses {
        assert_eq!(used["view"]["findings"], json!([]), "{used}");
    }

    let verify = "muniment verify --trust trust.json";
    for script in [
        format!("{verify} invented.txt"),
        format!("{verify} invented.txt -o json"),
        format!("muniment record explain {invented}"),
        format!("muniment query --kind licence_used --save uses.answer >query.txt; {verify} uses.answer"),
        format!("muniment evidence export case --leaf {invented} >export.txt; {verify} case"),
    ] {
        let printed = bureaus.admin("hefei", &script).expect_code(0).stdout;
        assert!(printed.contains("never issued gets no L01"), "{script}: {printed}");
    }

    bureaus.run("hefei", &format!("{verify} case --report report.html")).expect_code(0);
    let report = std::fs::read_to_string(bureaus.at("report.html")).unwrap();
    assert!(report.contains("never issued gets no L01"), "{report}");
    assert!(report.contains("Licence checked") && !report.contains("Licence used"), "{report}");
}

#[test]
fn an_issuer_lists_the_uses_of_licences_that_it_never_recorded() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    issue(&bureaus, "licence:F-17", &json!({}));
    revoke(&bureaus, "licence:F-17");

    let report = |code, licence, issuer| submit(&bureaus, code, use_of(licence, issuer, "org:court"));
    report("hefei", "licence:F-17", "bureau:bozhou");
    report("hefei", "licence:invented", "bureau:wuhu");
    let in_hefei = report("hefei", "licence:invented", "bureau:bozhou");
    let in_wuhu = report("wuhu", "licence:invented", "bureau:bozhou");
    let early = report("hefei", "licence:late", "bureau:bozhou");

    let listed = |code, options: &str| {
        let script = format!("{} {options} -o json", block(GUIDE, "unknown"));
        let records = json(&bureaus.admin(code, &script).expect_code(0));
        Value::from_iter(records.as_array().unwrap().iter().map(|record| record["leaf"].clone()))
    };
    assert_eq!(listed("bozhou", ""), json!([in_hefei, in_wuhu, early]));
    assert_eq!(listed("bozhou", "--until 2026-01-02"), json!([]));
    assert_eq!(listed("wuhu", ""), json!([in_wuhu]));

    issue(&bureaus, "licence:late", &json!({}));
    assert_eq!(listed("bozhou", ""), json!([in_hefei, in_wuhu]));
}

#[test]
fn each_term_and_joint_holder_is_shown() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    issue(&bureaus, "licence:F-17", &json!({}));
    issue(&bureaus, "licence:F-17", &json!({"holder_tag": OTHER_HOLDER}));
    revoke(&bureaus, "licence:F-17");
    issue(&bureaus, "licence:F-17", &json!({"type": "food", "valid": {"from_ms": DAY_MS}}));

    let shown = bureaus.admin("bozhou", block(GUIDE, "show")).expect_code(0).stdout;
    let issues = Vec::from_iter(shown.lines().filter_map(|line| Some(line.split_once(", type ")?.1)));
    let expected = [
        r#""trade", valid from 1970-01-01T00:00:01.000Z, holder 0202020202020202"#,
        r#""trade", valid from 1970-01-01T00:00:01.000Z, holder 0101010101010101"#,
        r#""food", valid from 1970-01-02T00:00:00.000Z, holder 0202020202020202"#,
    ];
    assert_eq!(issues, expected);
    assert_eq!(check(&bureaus, "licence:F-17 --issuer bozhou", 0)["status"], "valid");
}

#[test]
fn the_relying_bureau_learns_that_the_issuer_corrected_a_validity() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    let mistyped = json!({
        "licence": "licence:a", "issuer": "bureau:bozhou", "type": "trade", "valid": {"from_ms": 1000, "to_ms": 2000},
        "digest": DIGEST, "holder_tag": DIGEST,
    });
    let issued = submit(&bureaus, "bozhou", json!({"licence_issued": mistyped}));

    let mut used = use_of("licence:a", "bureau:bozhou", "bureau:hefei");
    used["licence_used"]["mode"] = json!("LICENCE_USE_SHOWN");
    submit(&bureaus, "hefei", used);

    let correction =
        json!({"target": {"index": issued}, "field": "valid.to_ms", "value": "2999-01-01T00:00:00Z"});
    for (corrector, state) in [("hefei", "open"), ("bozhou", "cleared")] {
        submit(&bureaus, corrector, json!({"corrected": correction}));

        let listed = bureaus.admin("hefei", &format!("muniment finding list --state {state} -o json"));
        assert!(listed.expect_code(0).stdout.contains("withdrawn"), "{state}");
    }
}
