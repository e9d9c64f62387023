//! What it takes to delete, with the commands in `docs/operate/retention.md`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, UnixMillis, retention};
use serde_json::{Value, json};

use super::{AgingLedger, DAY_MS, History, NEW_MARKER};
use crate::bureaus::{FOUNDERS, block, wait_until};
use crate::ledger::json;

const GUIDE: &str = include_str!("../../../../../docs/operate/retention.md");

/// Hefei runs a block of the guide that writes or lists a record. Returns its leaf.
fn run_block(ledger: &AgingLedger, label: &str) -> u64 {
    let output = ledger.run(block(GUIDE, label)).expect_code(0).stdout;
    output.split_whitespace().find_map(|word| word.parse().ok()).expect(&output)
}

/// Bozhou adds its approval to Hefei's, which makes a majority of three.
fn approve(ledger: &AgingLedger, leaf: u64) {
    let script = format!("LEAF={leaf}\n{} --yes", block(GUIDE, "approve"));
    let approved = ledger.bureaus.admin("bozhou", &script).expect_code(0);
    assert!(approved.last_line().contains("in effect"), "{}", approved.stdout);
}

#[track_caller]
fn assert_nothing_is_deleted(History { ledger, old, .. }: &History) {
    for code in FOUNDERS {
        let status = ledger.status(code);
        assert_eq!([&status["floor"], &status["kept_from"]], [&Value::Null; 2], "{code}: {status}");
        assert_eq!(ledger.segments(&format!("{code}/data"))[0], 0, "{code}");
    }
    ledger.run(&format!("muniment record get {}", old[0])).expect_code(0);
}

fn assert_young_floor_is_refused(ledger: &AgingLedger) {
    ledger.run("muniment retention propose --years 2").expect_code(2);

    let before = UnixMillis(ledger.now_ms() - 1_095 * DAY_MS);
    let Body::PolicyAdopted(proposal) = retention::proposal(before, LeafIndex(0)) else {
        panic!("it is a policy")
    };
    let document = STANDARD.encode(&proposal.document);
    let record = json!({"policy_adopted": {"version": proposal.version, "document": document}});

    let refused = ledger.run(&format!("echo '{record}' | muniment record submit -")).expect_code(7);
    assert!(refused.stderr.contains("less than 1,096 days ago"), "{}", refused.stderr);
}

#[test]
fn only_a_majority_s_floor_deletes_and_only_after_its_notice() {
    let Some(mut history) = History::before_deletion(&FOUNDERS) else { return };
    assert_young_floor_is_refused(&history.ledger);
    history.ledger.pass_notice();
    assert_nothing_is_deleted(&history);

    // One bureau alone.
    run_block(&history.ledger, "propose");
    history.ledger.pass_notice();
    assert_nothing_is_deleted(&history);

    // A majority, which cancels on the last day of the notice.
    approve(&history.ledger, run_block(&history.ledger, "propose"));
    history.ledger.advance(29);
    history.ledger.write_reports("last-day", 1);
    for code in FOUNDERS {
        history.ledger.bureaus.wait_page(code, "/metrics", "FLOOR_PENDING");
    }
    assert_nothing_is_deleted(&history);

    approve(&history.ledger, run_block(&history.ledger, "cancel"));
    history.ledger.pass_notice();
    assert_nothing_is_deleted(&history);

    // A majority that stands by it.
    approve(&history.ledger, run_block(&history.ledger, "propose"));
    assert_nothing_is_deleted(&history);
    history.ledger.pass_notice();
    for code in FOUNDERS {
        history.ledger.wait_deleted(&format!("{code}/data"), 0);
    }
}

#[test]
fn a_clock_that_jumps_ten_years_deletes_nothing_beyond_the_floor() {
    let Some(History { mut ledger, new, .. }) = History::before_deletion(&FOUNDERS[..1]) else { return };
    ledger.adopt_floor(3);
    let adopted = ledger.status("hefei")["pending"].clone();

    // The later report closes the segment of the new ones, so only the floor keeps it.
    ledger.advance(3_653);
    ledger.write_reports("ten-years-later", 1);
    ledger.wait_deleted("hefei/data", 0);
    wait_until("the deletion has ended", || ledger.status("hefei")["obstacle"].is_null());

    assert_eq!(ledger.status("hefei")["floor"], adopted);
    assert_eq!(ledger.segments("hefei/data"), [1, 2]);
    let report = json(&ledger.run(&format!("muniment record get {} -o json", new[0])).expect_code(0));
    assert!(report.to_string().contains(NEW_MARKER), "{report}");
}

#[test]
fn the_guide_s_hold_keeps_reports_until_it_is_lifted() {
    let Some(History { mut ledger, .. }) = History::before_deletion(&FOUNDERS[..1]) else { return };
    let hold = run_block(&ledger, "hold");
    ledger.adopt_floor(3);
    ledger.pass_notice();

    let obstacle = format!("legal hold of bureau 1 at leaf {hold}");
    wait_until(&obstacle, || ledger.run(block(GUIDE, "status")).expect_code(0).stdout.contains(&obstacle));
    assert_eq!(ledger.segments("hefei/data")[0], 0);
    assert_eq!(run_block(&ledger, "list"), hold);

    ledger.run(&format!("HOLD={hold}\n{}", block(GUIDE, "lift"))).expect_code(0);
    ledger.wait_deleted("hefei/data", 0);
}
