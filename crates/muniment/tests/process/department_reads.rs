//! What the reading commands show to a department's certificate.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::departments::{CIVIL, Departments, HEALTH, POLICE};
use crate::ledger::now_ms;

/// Only the police's records have this text.
const MARKER: &str = "stakeout";

/// Both sides report that Bozhou served a department without a grant. Returns Hefei's leaf.
fn add_exchange(departments: &Departments, consumer: &str, id: &str) -> Value {
    let report = |side: &str| {
        let body = json!({
            "side": side, "exchange": id, "provider": CIVIL, "consumer": consumer, "data_set": format!("dataset:{id}"),
            "outcome": "OUTCOME_SUCCEEDED",
        });
        json!({"actor": {"system": "system:test"}, "occurred_at": {"from_ms": now_ms()}, "access_executed": body})
    };

    departments.ledger.submit("bozhou", &report("SIDE_PROVIDER"));
    departments.ledger.submit("hefei", &report("SIDE_CONSUMER"))["leaf"].clone()
}

fn has_marker(path: &Path) -> bool {
    if path.is_dir() {
        return fs::read_dir(path).unwrap().any(|entry| has_marker(&entry.unwrap().path()));
    }
    fs::read(path).unwrap().windows(MARKER.len()).any(|bytes| bytes == MARKER.as_bytes())
}

#[test]
fn lists_stores_reports_and_packages_have_nothing_of_a_sibling() {
    let departments = Departments::start();
    add_exchange(&departments, HEALTH, "vaccine");
    let siblings = add_exchange(&departments, POLICE, MARKER);

    let output = |context: &str, line: &str| {
        let ended = departments.run(context, line).expect_code(0);
        ended.stdout + &ended.stderr
    };
    for context in ["hefei", "health"] {
        output(context, &format!("finding watch --once --store {context}-store"));
    }

    let reads = [
        "finding list --all -o csv --no-store",
        "finding list -o json --store CONTEXT-store",
        "report reconcile --all -o csv --no-store",
        "report reconcile -o json --all --store CONTEXT-store",
        "query --consumer hefei -o json",
    ];
    for line in reads {
        let [bureau, own] =
            ["hefei", "health"].map(|context| output(context, &line.replace("CONTEXT", context)));

        assert!(bureau.contains(MARKER), "{line}: {bureau}");
        assert!(own.contains("vaccine") && !own.contains(MARKER), "{line}: {own}");
    }
    assert!(output("health", "finding list --store health-store").contains("from the store"));

    let foreign = output("health", "finding list --all -o json --store hefei-store");
    assert!(foreign.contains("give each context its own store") && !foreign.contains(MARKER), "{foreign}");

    output("health", "evidence export own --consumer hefei");
    output("health", &format!("evidence export siblings --leaf {siblings}"));
    output("hefei", "evidence export whole --consumer hefei");

    let dir = &departments.ledger.dir;
    let shown = |package: &str| {
        output("health", &format!("verify {package} --trust trust.json --report {package}.html"));
        fs::read_to_string(dir.join(format!("{package}.html"))).unwrap()
    };
    let own = shown("own");
    assert!(shown("whole").contains(MARKER));
    assert!(own.contains("vaccine") && !own.contains(MARKER));
    assert!(!shown("siblings").contains(MARKER));

    assert!(has_marker(&dir.join("hefei-store")) && !has_marker(&dir.join("health-store")));

    output("health", "finding deny --all --text Mistaken --no-store");
    let unanswered = output("hefei", "finding list --unanswered -o json --no-store");
    assert!(unanswered.contains(MARKER) && !unanswered.contains("vaccine"), "{unanswered}");
}
