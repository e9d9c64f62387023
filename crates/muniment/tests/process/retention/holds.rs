//! What keeps expired reports, and what members answer that have deleted different amounts.

use muniment_client::{QueryError, QueryOptions};
use muniment_core::Reason;
use muniment_core::v1::{Period, Question};
use muniment_proto::header::Freshness;
use serde_json::json;

use super::{AgingLedger, DATA_SET, NEW_MARKER, OLD_MARKER};
use crate::bureaus::{block_on, wait_until};

const CODES: [&str; 3] = ["hefei", "bozhou", "wuhu"];
const ALARM: &str = "FLOOR_PENDING";

/// The leaves of a member's answer about Hefei's reports since a time. Hefei and the supervisor may ask.
pub(super) fn ask(
    ledger: &AgingLedger,
    code: &str,
    from_ms: u64,
    unproven: bool,
) -> Result<Vec<u64>, Reason> {
    let question = Question {
        providers: vec!["bureau:hefei".to_owned()],
        exchanges: vec![format!("{OLD_MARKER}-0"), format!("{NEW_MARKER}-0")],
        accepted: Some(Period { from_ms, to_ms: 0 }),
        ..Question::default()
    };

    let leaves = block_on(async {
        let options = QueryOptions { question, unproven, ..QueryOptions::default() };
        let mut answer = ledger.bureaus.client(code).query(options).await?;
        let mut leaves = Vec::new();
        while let Some(page) = answer.next_page().await? {
            leaves.extend(page.records.iter().map(|record| record.leaf.0));
        }
        Ok(leaves)
    });

    leaves.map_err(reason_of)
}

fn reason_of(error: QueryError) -> Reason {
    match error {
        QueryError::Call(error) => error.reason().unwrap_or_else(|| panic!("{error}")),
        other @ QueryError::Answer { .. } => panic!("{other}"),
    }
}

/// Waits until a member gives its administrator a reason, and checks that it still has the oldest reports.
fn assert_kept(ledger: &AgingLedger, code: &str, obstacle: &str) {
    wait_until(&format!("{code} says {obstacle:?}"), || {
        ledger.bureaus.admin(code, "muniment retention status").stdout.contains(obstacle)
    });
    assert_eq!(ledger.segments(&format!("{code}/data"))[0], 0, "{code}: {obstacle}");
}

pub(super) fn wait_alarm(ledger: &AgingLedger, code: &str, alarm: &str, is_listed: bool) {
    wait_until(&format!("{code} lists {alarm}: {is_listed}"), || {
        let metrics = ledger.bureaus.page(code, "/metrics");
        metrics.contains("muniment_runs 1") && metrics.contains(alarm) == is_listed
    });
}

#[test]
fn cases_holds_and_the_setting_keep_reports_and_no_answer_omits_a_deleted_one() {
    let Some(mut ledger) = AgingLedger::bootstrap(&CODES, 1_300) else { return };
    ledger.appoint("wuhu", &["ROLE_SUPERVISOR"]);
    let old = ledger.write_reports(OLD_MARKER, 1)[0];

    // This report is in the next segment, but within the margin of the first.
    ledger.advance(32);
    let near = ledger.write_reports("near", 1)[0];
    ledger.advance(1_300 - 32 - 31);
    let new = ledger.write_reports(NEW_MARKER, 1)[0];

    ledger.bureaus.stop("wuhu");
    ledger.bureaus.start_with("wuhu", "--set disk.keep_expired=true");
    ledger.adopt_floor(3);
    for code in CODES {
        wait_alarm(&ledger, code, ALARM, true);
    }

    // Hefei's member misses the rest of the notice, which ends without a write.
    ledger.bureaus.stop("hefei");
    let case = ledger.submit("wuhu", json!({"case_opened": {"leaves": [near], "ground": "Complaint"}}));
    ledger.advance(31);
    wait_alarm(&ledger, "bozhou", ALARM, false);
    ledger.bureaus.start("hefei");
    assert_kept(&ledger, "hefei", &format!("the case of bureau 3 at leaf {case}"));

    let by_data_set = json!({
        "visibility": "VISIBILITY_HIDDEN", "supervisor": 3, "legal_hold_set": {"data_set": DATA_SET, "ground": "Audit"},
    });
    let supervisors = ledger.submit("wuhu", by_data_set);
    ledger.submit("wuhu", json!({"case_closed": {"case": {"index": case}, "result": "RESULT_DISMISSED"}}));
    assert_kept(&ledger, "hefei", &format!("the legal hold of bureau 3 at leaf {supervisors}"));

    let by_grant = json!({"legal_hold_set": {"authorisation": {"index": ledger.grant}, "ground": "Lawsuit"}});
    let ordinary = ledger.submit("bozhou", by_grant);
    ledger.submit("wuhu", json!({"legal_hold_lifted": {"hold": {"index": supervisors}}}));
    ledger.wait_deleted("hefei/data", 0);
    assert_kept(&ledger, "bozhou", &format!("the legal hold of bureau 2 at leaf {ordinary}"));

    assert_eq!(ask(&ledger, "hefei", 0, false), Err(Reason::Pruned));
    assert_eq!(ask(&ledger, "wuhu", 0, false), Ok(vec![old, new]));

    ledger.submit("bozhou", json!({"legal_hold_lifted": {"hold": {"index": ordinary}}}));
    ledger.wait_deleted("bozhou/data", 0);
    assert_kept(&ledger, "wuhu", "disk.keep_expired");

    let floor = block_on(ledger.bureaus.client("wuhu").floor(Freshness::Linearizable)).unwrap();
    assert_eq!(ask(&ledger, "wuhu", 0, false), Err(Reason::NoQuorum));
    assert_eq!(ask(&ledger, "wuhu", 0, true), Ok(vec![old, new]));
    assert_eq!(ask(&ledger, "wuhu", floor.0, false), Ok(vec![new]));
}
