//! Holds and cases keep the reports that corrections and retries lead to.

use muniment_core::v1::AccessExecuted;
use serde_json::{Value, json};

use super::copies::{REPLICA_DATA, create, start_replica};
use super::{AgingLedger, CONSUMER, DATA_SET};
use crate::bureaus::wait_until;

/// More than a hold's margin and a segment's period together.
const STEP_DAYS: u32 = 100;

fn correct(ledger: &AgingLedger, leaf: u64, field: &str, value: &str) -> u64 {
    let correction = json!({"target": {"index": leaf}, "field": field, "value": value, "reason": "Mistyped"});
    ledger.submit("hefei", json!({"corrected": correction}))
}

fn hold(ledger: &AgingLedger, selection: Value) -> u64 {
    ledger.submit("hefei", json!({"legal_hold_set": selection}))
}

fn open_case(ledger: &AgingLedger, leaf: u64) -> u64 {
    ledger.submit("hefei", json!({"case_opened": {"leaves": [leaf], "ground": "Complaint"}}))
}

/// Waits until the member has deleted the segments before one, and checks that a hold or a case keeps that one.
#[track_caller]
fn assert_deletion_stops_at(ledger: &AgingLedger, segment: u32, matter: u64) {
    let first_segment = || ledger.segments("hefei/data")[0];
    let reason = format!("at leaf {matter} keeps them");

    ledger.wait_deleted("hefei/data", segment - 1);
    wait_until(&reason, || {
        first_segment() != segment || ledger.status("hefei")["obstacle"].to_string().contains(&reason)
    });
    assert_eq!(first_segment(), segment, "the hold or case at leaf {matter} has lost its report");
}

#[test]
fn holds_and_cases_keep_the_reports_that_were_corrected_into_them() {
    let Some(mut ledger) = AgingLedger::bootstrap(&["hefei"], 1_800) else { return };
    ledger.appoint("hefei", &["ROLE_SUPERVISOR"]);
    let terms = json!({
        "grantor": "bureau:hefei", "grantee": CONSUMER, "data_sets": [DATA_SET], "legal_basis": "other law",
        "valid": {"from_ms": ledger.now_ms()},
    });
    let other_grant = ledger.submit("hefei", json!({"authorisation_granted": terms}));

    // Report N is alone in segment N.
    let mut records = Vec::new();
    let mut reports = Vec::new();
    for number in 0..6 {
        let record = ledger.report(AccessExecuted { exchange: format!("step-{number}"), ..ledger.access() });
        reports.extend(ledger.write(std::slice::from_ref(&record)));
        records.push(record);
        ledger.advance(STEP_DAYS);
    }
    ledger.advance(1_800 - 6 * STEP_DAYS - 31);
    let retries = ledger.write(&[records[3].clone(), records[5].clone()]);

    correct(&ledger, reports[1], "data_set", " dataset:insurance claims");
    let by_data_set = hold(&ledger, json!({"data_set": "dataset:insurance%20claims"}));
    let by_grant = hold(&ledger, json!({"authorisation": {"index": other_grant}}));
    correct(&ledger, retries[0], "access_executed.data_set", "dataset:births");
    let by_retry = hold(&ledger, json!({"data_set": "dataset:births"}));
    let case_of_correction = open_case(&ledger, correct(&ledger, reports[4], "rows", "2"));
    let case_of_retry = open_case(&ledger, retries[1]);

    for (data_set, report) in [("insurance%20claims", reports[1]), ("births", reports[3])] {
        let listed =
            ledger.run(&format!("muniment query --data-set dataset:{data_set} -o json")).expect_code(0);
        assert_eq!(crate::ledger::json(&listed)[0]["leaf"], report, "{data_set}");
    }

    ledger.bureaus.set_up_replica();
    start_replica(&mut ledger, "");
    ledger.adopt_floor(3);
    ledger.pass_notice();
    assert_deletion_stops_at(&ledger, 1, by_data_set);

    ledger.wait_deleted(REPLICA_DATA, 0);
    assert_eq!(ledger.segments(REPLICA_DATA)[0], 1);
    ledger.bureaus.stop("replica");
    create(&ledger, "hefei", "backup").expect_code(0);
    assert_eq!(ledger.files_with("backup", "step-0"), [""; 0]);
    assert!(!ledger.files_with("backup", "step-1").is_empty());

    // The member has already found that this hold selects nothing. The second correction corrects the first.
    let mistyped = correct(&ledger, reports[2], "authorisation.index", "1");
    correct(&ledger, mistyped, "value", &other_grant.to_string());

    let lift = |hold: u64| json!({"legal_hold_lifted": {"hold": {"index": hold}}});
    let close = |case: u64| json!({"case_closed": {"case": {"index": case}, "result": "RESULT_DISMISSED"}});
    for (end, segment, next) in [
        (lift(by_data_set), 2, by_grant),
        (lift(by_grant), 3, by_retry),
        (lift(by_retry), 4, case_of_correction),
        (close(case_of_correction), 5, case_of_retry),
    ] {
        ledger.submit("hefei", end);
        assert_deletion_stops_at(&ledger, segment, next);
    }

    ledger.submit("hefei", close(case_of_retry));
    ledger.wait_deleted("hefei/data", 5);
}
