//! The parties and the reports agree on what is established, and on whose word a finding rests.

use serde_json::{Value, json};

use super::printed;
use crate::invariants::list;
use crate::ledger::{Ledger, json, now_ms};
use crate::queries::run;
use crate::samples::{access, roles};

/// A ledger of Hefei, Bozhou and a supervisor, whose context is `auditor`.
fn supervised() -> Ledger {
    let ledger = Ledger::of_members("3 --auditor");
    for context in ["hefei-admin", "bozhou-admin"] {
        ledger.submit(context, &roles(now_ms(), 3, &["ROLE_SUPERVISOR"]));
    }
    ledger
}

/// Bozhou's own report that it used Hefei's data without a grant.
fn misuse(ledger: &Ledger) -> Value {
    let parties = json!({"provider": "bureau:hefei", "consumer": "bureau:bozhou"});
    ledger.submit("bozhou", &access("consumer", "a", now_ms(), parties))["leaf"].clone()
}

/// Returns the case, and the command's notes.
fn open_case(ledger: &Ledger, leaf: &Value, accused: &str) -> (Value, String) {
    let open = format!(
        "case open {leaf} --against {accused} --type outside-grant --answer-by 2999-01-01 --ground Why -o json"
    );
    let opened = run(ledger, "auditor", &open).expect_code(0);
    (json(&opened)["leaf"].clone(), opened.stderr)
}

#[test]
fn the_provider_learns_of_an_acceptance_of_a_case_and_of_its_retraction() {
    let ledger = supervised();
    let (case, _) = open_case(&ledger, &misuse(&ledger), "bozhou");
    let findings = || {
        ["hefei", "bozhou", "auditor"]
            .map(|context| printed(&ledger, context, "finding list --all")[0].clone())
    };

    printed(&ledger, "bozhou", &format!("finding accept {case} --text Confession"));
    assert_eq!(findings().map(|finding| finding["reason"].clone()), ["accepted"; 3]);
    assert_eq!(findings().map(|finding| finding["reply"]["text"].clone()), ["", "Confession", "Confession"]);

    printed(&ledger, "bozhou", &format!("finding deny {case} --text Mistake --retract"));
    assert_eq!(findings().map(|finding| finding["reason"].clone()), ["denied"; 3]);
}

#[test]
fn a_case_against_the_other_party_has_a_note_names_the_reporter_and_counts_in_both_reports() {
    let ledger = supervised();
    let leaf = misuse(&ledger);

    let notes = ["bozhou", "hefei"].map(|accused| {
        let (case, notes) = open_case(&ledger, &leaf, accused);
        printed(&ledger, "auditor", &format!("case close {case} --outcome upheld --text Proven"));
        notes
    });

    let finding = &printed(&ledger, "hefei", "finding list")[0];
    assert_eq!([&finding["state"], &finding["claimant_name"]], ["established", "bozhou"]);
    assert_eq!(
        notes.map(|notes| notes.contains("have no finding outside-grant that concerns")),
        [false, true]
    );

    let month = printed(&ledger, "auditor", "report reconcile");
    let by_state: u64 = list(&month["states"]).iter().map(|row| row["established"].as_u64().unwrap()).sum();

    let compared = printed(
        &ledger,
        "auditor",
        "report effectiveness --before 2000-01..2001-01 --after 2001-01..2999-01",
    );
    assert_eq!((by_state, &compared["after"]["pilot"]["served_established"]), (2, &json!(2)));
}

#[test]
fn every_total_names_the_bureau_that_invented_a_use() {
    let ledger = supervised();
    let invented = json!({"provider": "org:nobody", "consumer": "bureau:hefei"});
    ledger.submit("bozhou", &access("provider", "a", now_ms(), invented));

    let compare = "report effectiveness --before 2000-01..2001-01 --after 2001-01..2999-01";
    for (context, command, expected) in [
        ("auditor", "finding list --all", "outside-grant concerning hefei: 1 open; on the word of bozhou"),
        ("auditor", "report reconcile", "outside-grant concerning hefei: 1 open; on the word of bozhou"),
        ("hefei", compare, "findings that concern our bureau, on the word of bozhou"),
    ] {
        let ended = run(&ledger, context, command).expect_code(0);
        let said = ended.stdout + &ended.stderr;
        assert!(said.contains(expected), "{command}: {said}");
    }

    for (by, end) in [("pair", ",bozhou"), ("bureau", ",bozhou,")] {
        let csv =
            run(&ledger, "auditor", &format!("report reconcile --by {by} -o csv")).expect_code(0).stdout;
        assert!(csv.lines().any(|row| row.starts_with("hefei,") && row.ends_with(end)), "{csv}");
    }

    let word = &printed(&ledger, "auditor", "report reconcile")["states"][0]["on_word_of"];
    let counts = json!({"bureau": 2, "bureau_name": "bozhou", "open": 1, "answered": 0, "established": 0, "cleared": 0});
    assert_eq!(word, &json!([counts]));
}
