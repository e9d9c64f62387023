//! A licence that Bozhou has issued, and on which a court in Hefei relies.

use serde_json::{Value, json};

use super::{PERSON, column, create_keys, run, usage};
use crate::ledger::{Ledger, json, now_ms};
use crate::samples::with;

const DAY_MS: u64 = 86_400_000;
const SUCCESSOR: &str = "ee:SECRET-002";

fn submit(ledger: &Ledger, bureau: &str, kind: &str, at_ms: u64, more: Value) -> Value {
    let body = with(json!({"licence": "licence:lawyer/7", "issuer": "bureau:bozhou"}), more);
    let record = json!({
        "actor": {"system": "system:t"}, "occurred_at": {"from_ms": at_ms, "until_ms": at_ms + 60_000},
        "historic": true, kind: body,
    });

    ledger.submit(bureau, &record)["leaf"].clone()
}

fn issue(ledger: &Ledger, holder: &str, valid: &Value) -> Value {
    let tag = run(ledger, "bozhou", "tag --keys bozhou.keys", holder).expect_code(0).stdout;
    let terms = json!({"type": "lawyer", "holder_tag": tag.trim(), "digest": tag.trim(), "valid": valid});

    submit(ledger, "bozhou", "licence_issued", now_ms(), terms)
}

fn rely(ledger: &Ledger, at_ms: u64) -> Value {
    submit(
        ledger,
        "hefei",
        "licence_used",
        at_ms,
        json!({"relying": "bureau:hefei", "mode": "LICENCE_USE_SHOWN"}),
    )
}

/// Checks the findings' states for the relying bureau, the issuer and the auditor.
fn assert_states(ledger: &Ledger, expected: &[(&Value, &str)]) {
    for (context, command) in [
        ("hefei", "finding list"),
        ("hefei", "--stale finding list"),
        ("bozhou", "finding list --all"),
        ("auditor", "finding list --all"),
    ] {
        let listed = json(&run(ledger, context, &format!("{command} -o json"), "").expect_code(0));
        let findings = listed.as_array().unwrap().iter().filter(|finding| finding["moved"] == false);

        let mut states: Vec<_> =
            findings.map(|finding| (&finding["leaf"], finding["state"].as_str().unwrap())).collect();
        states.sort_by_key(|(leaf, _)| leaf.as_u64());
        assert_eq!(states, expected, "{context}: {command}");
    }
}

#[test]
fn uses_in_another_city_reach_the_holder_and_a_late_term_clears_them_for_every_reader() {
    let ledger = Ledger::of_members("3 --auditor");
    create_keys(&ledger, "bozhou");
    let start_ms = now_ms() - 20 * DAY_MS;
    let day = |number: u64| start_ms + number * DAY_MS;

    let first_term = issue(&ledger, PERSON, &json!({"from_ms": day(0), "to_ms": day(10)}));
    let uses = [1, 2, 11, 13].map(|number| rely(&ledger, day(number)));
    let [.., between_terms, in_next_term] = &uses;

    let listed = &usage(&ledger, "bozhou", PERSON)["uses"];
    assert_eq!(column(listed, "leaf"), json!(uses));
    assert_eq!(column(listed, "reporter_name"), json!(vec!["hefei"; 4]));

    let table = run(&ledger, "bozhou", "tag usage --keys bozhou.keys", PERSON).expect_code(0).stdout;
    assert_eq!(table.matches("reported by hefei").count(), 4, "{table}");
    assert_states(&ledger, &[(between_terms, "open"), (in_next_term, "open")]);

    let next_term = issue(&ledger, SUCCESSOR, &json!({"from_ms": day(12)}));
    assert_states(&ledger, &[(between_terms, "open"), (in_next_term, "cleared")]);
    assert_eq!(column(&usage(&ledger, "bozhou", PERSON)["uses"], "leaf"), json!(uses[..3]));
    assert_eq!(column(&usage(&ledger, "bozhou", SUCCESSOR)["uses"], "leaf"), json!([in_next_term]));

    // A package has both terms, unless its exporter may not read them.
    for (context, has_terms) in [("auditor", true), ("hefei", false)] {
        let command = format!("evidence export {context}.zip --leaf {in_next_term} -o json");
        let exported = run(&ledger, context, &command, "").expect_code(0);
        let leaves = column(&json(&exported)["records"], "leaf");

        let included = [&first_term, &next_term].map(|term| leaves.as_array().unwrap().contains(term));
        assert_eq!(included, [has_terms; 2], "{context}");
        assert_eq!(exported.stderr.contains("lacks the issue"), !has_terms, "{context}");
    }

    // A member refuses to check a span that ends after the year 9999. That must not fail the list.
    for start in ["9999-12-31T23:59:59Z", "2020-01-01T00:00:00Z"] {
        let correction = json!({
            "actor": {"system": "system:t"}, "occurred_at": {"from_ms": now_ms()},
            "corrected": {"target": {"index": between_terms}, "field": "occurred_at", "value": start},
        });
        ledger.submit("hefei", &correction);
    }
    assert_states(&ledger, &[(between_terms, "open"), (in_next_term, "cleared")]);
}
