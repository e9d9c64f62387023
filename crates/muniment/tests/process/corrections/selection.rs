//! Searches and lists select by corrected values.

use std::fs;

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

/// Reports five accesses to `dataset:a` in December, of which two are corrected out. Two others are corrected in.
/// Returns the matches in the order of their times, and the two that were lost.
fn correct_into_and_out_of_december(ledger: &Ledger) -> ([u64; 5], [u64; 2]) {
    let access = |exchange, at_ms, data_set| {
        report(ledger, "hefei", (exchange, at_ms), &json!({"data_set": data_set, "rows": 7}))
    };
    let change = |leaf, field, value: &str| correct(ledger, "hefei", leaf, (field, value), &json!({}));

    // The last leaf has the first time, so the last record that a query reads back is not the last that it buffered.
    let renamed = access("renamed", DECEMBER_MS + 10, "dataset:b");
    let redated = access("redated", NOVEMBER_MS, "dataset:a");
    let lost = ["other-data", "other-time"].map(|exchange| access(exchange, DECEMBER_MS + 5, "dataset:a"));
    let [third, second, first] =
        [("third", 3), ("second", 2), ("first", 1)].map(|(id, ms)| access(id, DECEMBER_MS + ms, "dataset:a"));

    change(renamed, "data_set", "dataset:a");
    change(renamed, "rows", "4242");
    change(redated, "occurred_at", "2023-12-20T00:00:00Z");
    change(lost[0], "data_set", "dataset:b");
    change(lost[1], "occurred_at", "2023-11-20T00:00:00Z");
    ([first, second, third, renamed, redated], lost)
}

const DECEMBER: &str = "--provider hefei --data-set dataset:a --since 2023-12 --until 2024-01";

#[test]
fn a_query_lists_records_that_were_corrected_into_it_with_their_corrected_values() {
    let ledger = &Ledger::of_members("1");
    let (matches, _) = correct_into_and_out_of_december(ledger);
    let query = format!("query {DECEMBER}");
    assert_lists(ledger, &query, &matches);

    let listed = printed(ledger, "hefei", &query);
    assert_eq!(listed[0].get("current"), None);
    assert_eq!(listed[3]["record"]["access_executed"]["data_set"], "dataset:b");
    assert_eq!(listed[3]["current"]["access_executed"]["data_set"], "dataset:a");
    assert_eq!(listed[4]["current"]["occurred_at"]["from_ms"], 1_703_030_400_000_u64);
}

#[test]
fn tables_have_a_reports_corrected_values() {
    let ledger = &Ledger::of_members("1");
    let moved = report(ledger, "hefei", ("a", NOVEMBER_MS), &json!({"consumer": "org:shop"}));
    correct(ledger, "hefei", moved, ("consumer", "org:clinic"), &json!({}));
    correct(ledger, "hefei", moved, ("occurred_at", &DECEMBER_MS.to_string()), &json!({}));

    for command in ["query --submitter hefei", "record list", "flag list"] {
        let table = run(ledger, "hefei", command).expect_code(0).stdout;
        let row = table.lines().find(|line| line.starts_with(&format!("{moved} "))).unwrap();

        assert!(row.contains(" 2023-12-15 ") && row.contains("dataset:a by org:clinic"), "{command}: {row}");
        assert!(row.contains(r#"was "org:shop""#), "{command}: {row}");
    }
}

#[test]
fn a_package_counts_the_matches_as_corrected_and_says_what_was_signed() {
    let ledger = &Ledger::of_members("1");
    let (mut matches, lost) = correct_into_and_out_of_december(ledger);
    correct(ledger, "hefei", lost[0], ("data_set", "dataset:a"), &json!({}));
    matches.sort_unstable();
    let [renamed, redated, kept @ ..] = matches;

    run(ledger, "hefei", &format!("evidence export case {DECEMBER}")).expect_code(0);
    let verify = "verify case --trust trust.json --report report.html";
    let package = &printed(ledger, "hefei", verify)["package"];
    let marked = |field: &str| {
        let records = package["records"].as_array().unwrap().iter().filter(|record| record[field] == true);
        leaves(&records.cloned().collect())
    };
    assert_eq!(marked("matches"), [&[renamed, redated, lost[0]], &kept[..]].concat());
    assert_eq!(marked("in_answer"), [&lost[..], &kept].concat());
    assert_eq!((&package["match_count"], &package["answer"]["count"]), (&json!(6), &json!(5)));

    let summary = run(ledger, "hefei", verify).expect_code(0).stdout;
    let changes = "2 of them only after correction; 1 more matched only before correction";
    assert!(summary.contains(&format!("6 records, with the package's corrections; {changes}")), "{summary}");
    assert!(summary.contains("5 records by first values, complete up to"), "{summary}");

    let page = fs::read_to_string(ledger.dir.join("report.html")).unwrap();
    let row = |leaf| page.lines().find(|line| line.starts_with(&format!("<tr><td><bdi>{leaf}<"))).unwrap();
    assert!(page.contains(">6, with the corrections in this package.<"), "{page}");
    assert!(row(renamed).contains(">matches after correction<"), "{page}");
    assert!(row(lost[1]).contains(">matched only before correction<"), "{page}");
    assert!(page.contains(">Rows, as corrected</span></th><td><strong><div><bdi>4242<"), "{page}");
}

#[test]
fn the_correction_of_a_retry_moves_its_first_report_to_another_search() {
    let ledger = &Ledger::of_members("1");
    let at_ms = now_ms();
    let [first, retry] = [(); 2].map(|()| report(ledger, "hefei", ("a", at_ms), &json!({})));
    correct(ledger, "hefei", retry, ("data_set", "dataset:b"), &json!({}));

    assert_lists(ledger, "query --provider hefei --data-set dataset:a", &[]);
    assert_lists(ledger, "query --provider hefei --data-set dataset:b", &[first, retry]);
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
