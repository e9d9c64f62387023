//! Searches and lists select by corrected values.

use serde_json::{Value, json};

use super::{correct, printed};
use crate::ledger::{Ledger, now_ms};
use crate::queries::{report, run};

/// 2023-11-14, and a month later.
const NOVEMBER_MS: u64 = 1_700_000_000_000;
const DECEMBER_MS: u64 = 1_702_600_000_000;

fn leaves(records: &Value) -> Vec<u64> {
    records.as_array().unwrap().iter().map(|record| record["leaf"].as_u64().unwrap()).collect()
}

/// Asserts that Hefei's command lists these leaves, in this order and in every format.
#[track_caller]
fn assert_lists(ledger: &Ledger, command: &str, expected: &[u64]) {
    assert_eq!(leaves(&printed(ledger, "hefei", command)), expected, "{command}");

    for format in ["csv", "table"] {
        let text = run(ledger, "hefei", &format!("{command} -o {format}")).expect_code(0).stdout;
        let first_cells = text.lines().filter_map(|line| line.split([',', ' ']).next());
        let listed: Vec<u64> = first_cells.filter_map(|cell| cell.parse().ok()).collect();
        assert_eq!(listed, expected, "{command}: {text}");
    }
}

#[test]
fn a_query_selects_by_corrected_values_and_its_saved_answer_by_stated_ones() {
    let ledger = &Ledger::of_members("1");
    let moved = report(ledger, "hefei", ("a", NOVEMBER_MS), &json!({"consumer": "org:shop"}));
    let kept = report(ledger, "hefei", ("b", DECEMBER_MS), &json!({"consumer": "org:clinic"}));
    correct(ledger, "hefei", moved, ("consumer", "org:clinic"), &json!({}));

    assert_lists(ledger, "query --submitter hefei --consumer org:clinic", &[moved, kept]);
    assert_lists(ledger, "query --submitter hefei --consumer org:shop", &[]);

    let notes = run(ledger, "hefei", "query --submitter hefei --consumer org:shop --save answer").stderr;
    assert!(notes.contains(&format!("matched only before correction: leaf {moved}\n")), "{notes}");
    assert_eq!(leaves(&printed(ledger, "hefei", "verify answer --trust trust.json")["records"]), [moved]);
}

#[test]
fn the_columns_of_a_csv_file_have_a_reports_corrected_values() {
    let ledger = &Ledger::of_members("1");
    let moved = report(ledger, "hefei", ("a", NOVEMBER_MS), &json!({"consumer": "org:shop"}));
    correct(ledger, "hefei", moved, ("consumer", "org:clinic"), &json!({}));
    correct(ledger, "hefei", moved, ("occurred_at", &DECEMBER_MS.to_string()), &json!({}));

    for command in ["query --submitter hefei", "record list", "flag list"] {
        let csv = run(ledger, "hefei", &format!("{command} -o csv")).expect_code(0).stdout;
        let row = csv.lines().find(|line| line.starts_with(&format!("{moved},"))).unwrap();

        assert!(row.contains(",org:clinic,") && !row.contains(",org:shop,"), "{command}: {row}");
        assert!(row.split(',').nth(3).unwrap().starts_with("2023-12-"), "{command}: {row}");
        assert!(row.contains(r#"was ""org:shop"""#), "{command}: {row}");
    }
}

#[test]
fn a_query_keeps_a_grant_whose_correction_has_no_effect() {
    let ledger = &Ledger::of_members("1");
    printed(ledger, "hefei", "catalogue publish births --title Births");
    printed(ledger, "hefei", "authorisation grant --to org:shop --unlisted --data-set births");
    correct(ledger, "hefei", 1, ("grantee", "org:clinic"), &json!({}));

    assert_lists(ledger, "query --submitter hefei --consumer org:shop", &[1]);
}

#[test]
fn lists_select_and_sort_by_corrected_times() {
    let ledger = &Ledger::of_members("1");
    let kept = report(ledger, "hefei", ("a", DECEMBER_MS), &json!({}));
    let early = report(ledger, "hefei", ("b", NOVEMBER_MS), &json!({}));
    let future = report(ledger, "hefei", ("c", 5_000_000_000_000), &json!({}));
    correct(ledger, "hefei", early, ("occurred_at", &(DECEMBER_MS + 1).to_string()), &json!({}));
    correct(ledger, "hefei", future, ("occurred_at", &(DECEMBER_MS - 1).to_string()), &json!({}));

    for command in ["record list", "flag list", "query --submitter hefei"] {
        assert_lists(ledger, &format!("{command} --since 2023-12 --until 2024-01"), &[future, kept, early]);
        assert_lists(ledger, &format!("{command} --until 2023-12"), &[]);
        assert_lists(ledger, &format!("{command} --since 2100-01"), &[]);
    }
    assert_lists(ledger, "record list --since 2023-12 --limit 2", &[future, kept]);
}

#[test]
fn lists_select_by_the_flags_of_corrected_values() {
    let ledger = &Ledger::of_members("2");
    printed(ledger, "hefei", "catalogue publish a --title A");
    printed(ledger, "hefei", "authorisation grant --to bozhou --data-set a --purpose care");
    let access = |exchange, purpose| {
        report(
            ledger,
            "hefei",
            (exchange, now_ms()),
            &json!({"authorisation": {"index": 1}, "purpose": purpose}),
        )
    };
    let flagged = access("a", "sales");
    let corrected = access("b", "care");
    let last = access("c", "sales");
    correct(ledger, "hefei", corrected, ("purpose", "sales"), &json!({}));

    for command in ["flag list", "record list --flag A08"] {
        assert_lists(ledger, command, &[flagged, corrected, last]);
        assert_lists(ledger, &format!("{command} --from {last}"), &[last]);

        let cut = run(ledger, "hefei", &format!("{command} --limit 1")).expect_code(0).stderr;
        assert!(cut.contains(&format!("continue with --from {corrected},")), "{cut}");
    }
}

#[test]
fn a_licence_s_uses_follow_a_corrected_number() {
    let ledger = &Ledger::of_members("1");
    let issue = json!({"licence": "licence:F-17", "issuer": "bureau:hefei", "type": "type:food",
        "digest": "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=",
        "holder_tag": "AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI=", "valid": {"from_ms": 1000}});
    let issued = ledger.submit("hefei", &json!({"licence_issued": issue}))["leaf"].as_u64().unwrap();

    let [mistyped, mistaken] = [("F-71", "F-17"), ("F-17", "F-99")].map(|(stated, right)| {
        let used = json!({"licence": format!("licence:{stated}"), "issuer": "bureau:hefei",
            "relying": "bureau:hefei", "mode": "LICENCE_USE_CHECKED"});
        let record = json!({"actor": {"system": "system:t"}, "licence_used": used});
        let leaf = ledger.submit("hefei", &record)["leaf"].as_u64().unwrap();

        correct(ledger, "hefei", leaf, ("licence", &format!("licence:{right}")), &json!({}));
        leaf
    });

    assert_lists(ledger, "licence show F-17", &[issued, mistyped]);
    assert_lists(ledger, "licence unknown --issuer hefei --since 2020-01", &[mistaken]);
}
