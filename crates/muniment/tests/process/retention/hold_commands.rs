//! `muniment hold`, and the preview of a floor.

use serde_json::{Value, json};

use super::holds::wait_alarm;
use super::{AgingLedger, DATA_SET, History};
use crate::ledger::json;

const CODES: [&str; 2] = ["hefei", "bozhou"];
const ALARM: &str = "HOLD_SELECTS_NOTHING";
const USAGE: i32 = 2;
const NOT_FOUND: i32 = 4;

fn holds(ledger: &AgingLedger, code: &str) -> Vec<Value> {
    let listed = json(&ledger.bureaus.admin(code, "muniment hold list -o json").expect_code(0));
    listed.as_array().unwrap().clone()
}

#[test]
fn a_hold_says_what_it_keeps_and_one_that_keeps_nothing_is_refused() {
    let Some(History { ledger, old, new, .. }) = History::before_deletion(&CODES) else { return };
    let grant = ledger.grant;
    ledger.run("muniment catalogue publish births --title Births").expect_code(0);

    for (selection, code, hint) in [
        ("--data-set dataset:vaccination".to_owned(), NOT_FOUND, format!("did you mean {DATA_SET}")),
        ("--data-set dataset:Vaccinations".to_owned(), NOT_FOUND, format!("did you mean {DATA_SET}")),
        ("--data-set births".to_owned(), NOT_FOUND, "would keep no report".to_owned()),
        (format!("--authorisation {}", old[0]), NOT_FOUND, "would keep no report".to_owned()),
        (format!("--leaf {} --leaf {grant}", old[0]), USAGE, format!("--authorisation {grant}")),
        (format!("--data-set births --authorisation {grant}"), USAGE, "cannot be used with".to_owned()),
    ] {
        let refused =
            ledger.run(&format!("muniment hold set {selection} --ground Lawsuit")).expect_code(code);
        assert!(refused.stderr.contains(&hint), "{selection}: {}", refused.stderr);
    }

    // A count would tell Bozhou about reports that it may not read.
    let foreign = "muniment hold set --data-set vaccinations --ground Curious";
    ledger.bureaus.admin("bozhou", foreign).expect_code(NOT_FOUND);
    assert_eq!(holds(&ledger, "hefei"), [Value::Null; 0]);

    let by_title =
        ledger.run("muniment hold set --data-set Vaccinations --ground Lawsuit").expect_code(0).stdout;
    for expected in [DATA_SET, "6 reports", "only the nodes of hefei", &format!("(leaf {})", old[0])] {
        assert!(by_title.contains(expected), "{expected}: {by_title}");
    }

    ledger.run(&format!("muniment record correct {} data-set births", new[1])).expect_code(0);
    ledger.appoint("bozhou", &["ROLE_AUDITOR"]);
    let set = "muniment hold set --data-set births --ground Audit -o json";
    let audit = json(&ledger.bureaus.admin("bozhou", set).expect_code(0));
    assert_eq!([&audit["reports"], &audit["oldest_report"]["leaf"]], [1, new[1]], "{audit}");
    assert_eq!(audit["binds_all_nodes"], true, "{audit}");

    let listed = holds(&ledger, "hefei");
    let selections = Vec::from_iter(listed.iter().map(|hold| hold["selects"].as_str().unwrap()));
    assert_eq!(selections, [DATA_SET, "dataset:births"]);

    let lift = |hold: &Value| ledger.run(&format!("muniment hold lift {} --ground Settled", hold["leaf"]));
    let refused = lift(&audit);
    assert!(refused.code != 0 && refused.stderr.contains("only bozhou"), "{}", refused.stderr);
    lift(&listed[0]).expect_code(0);
    lift(&listed[0]).expect_code(NOT_FOUND);
    assert_eq!(holds(&ledger, "hefei"), listed[1..]);
}

#[test]
fn a_floor_shows_what_it_would_delete_and_the_holds_that_select_nothing() {
    let Some(History { mut ledger, old, new, .. }) = History::before_deletion(&CODES) else { return };
    ledger.appoint("hefei", &["ROLE_SUPERVISOR"]);

    let raw_holds = [json!({"data_set": "dataset:vaccination"}), json!({"leaves": [ledger.grant]})];
    let empty = raw_holds.map(|hold| ledger.submit("hefei", json!({"legal_hold_set": hold})));
    let case = ledger.submit("hefei", json!({"case_opened": {"leaves": [new[0]], "ground": "Complaint"}}));

    let proposed = ledger.run("muniment retention propose --years 3 -o json").expect_code(0);
    let approve = format!("muniment proposal approve {} --yes", json(&proposed)["leaf"]);
    let approved = ledger.bureaus.admin("bozhou", &approve).expect_code(0);
    let status = ledger.run("muniment retention status").expect_code(0);

    for shown in [proposed.stderr, approved.stderr, status.stdout + &status.stderr] {
        assert!(shown.contains("3 reports accepted before"), "{shown}");
        assert!(shown.contains(&format!("{case} of hefei")), "{shown}");
        for hold in empty {
            assert!(shown.contains(&format!("hold {hold} SELECTS NO REPORT")), "{shown}");
        }
    }
    for code in CODES {
        wait_alarm(&ledger, code, ALARM, true);
    }

    for hold in empty {
        ledger.run(&format!("muniment hold lift {hold} --ground Mistyped")).expect_code(0);
    }
    let set = format!("muniment hold set --leaf {} --ground Lawsuit --confidential hefei -o json", old[1]);
    let hold = json(&ledger.run(&set).expect_code(0))["leaf"].clone();
    for code in CODES {
        wait_alarm(&ledger, code, ALARM, false);
    }

    // Bozhou's administrator learns what stops its member, but not what that is about.
    for (code, oldest) in [("hefei", json!(old[1])), ("bozhou", Value::Null)] {
        let status = ledger.status(code);
        assert_eq!([&status["to_delete"]["reports"], &status["to_delete"]["held_by"]], [&json!(0), &hold]);

        let shown = &status["holds"][1];
        assert_eq!([&shown["leaf"], &shown["oldest_report"]["leaf"]], [&hold, &oldest], "{status}");
        assert_eq!(shown["selects"].is_null(), oldest.is_null(), "{status}");
        assert!(shown["oldest_report"]["accepted_at_ms"].is_u64(), "{status}");
    }
    let as_client = ledger.bureaus.admin("bozhou", "muniment --context bozhou retention status -o json");
    let as_client = json(&as_client.expect_code(0));
    assert_eq!([&as_client["holds"], &as_client["to_delete"]], [&json!([]), &Value::Null]);

    ledger.pass_notice();
    let lift = ledger.run(&format!("muniment hold lift {hold} --ground Settled --dry-run")).expect_code(0);
    assert!(lift.stderr.contains("PERMANENTLY DELETE"), "{}", lift.stderr);
}
