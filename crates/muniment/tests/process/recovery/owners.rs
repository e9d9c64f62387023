//! A successor gets the party lists, roles and legal holds, and each decision goes to its present owner.

use std::fs;

use serde_json::{Value, json};

use super::{NEW_ORIGIN, decide, recover};
use crate::bureaus::{Bureaus, RECOVERY, block};
use crate::ledger::{json, now_ms};
use crate::muniment::copy_dir;

fn submitting(kind: &str, body: &Value) -> String {
    let record = json!({"occurred_at": {"from_ms": now_ms()}, kind: body});
    format!("printf '%s' '{record}' | muniment record submit -")
}

/// Approves every waiting proposal as Bozhou.
fn approve_all(bureaus: &Bureaus, count: u32) {
    bureaus.wait_page("bozhou", "/metrics", &format!("muniment_proposals_waiting {count}\n"));
    assert_eq!(bureaus.metric("hefei", "muniment_proposals_waiting"), Some(0.0));
    let records = json(&bureaus.admin("bozhou", "muniment record list -o json"));
    for record in records.as_array().unwrap().iter().rev().take(count as usize).rev() {
        bureaus.admin("bozhou", &format!("muniment proposal approve {}", record["leaf"])).expect_code(0);
    }
}

#[test]
fn lists_roles_and_holds_reach_a_successor_with_other_numbers() {
    let mut old = Bureaus::bootstrap(&["hefei", "bozhou"], "");
    let entry = json!({"data_set": "dataset:c", "provider": "org:clinic", "title": "Deeds", "version": 1,
        "share_class": "SHARE_CLASS_CONDITIONAL"});
    let grant = json!({"grantor": "org:clinic", "grantee": "org:b", "data_sets": ["dataset:c"], "valid": {"from_ms": 1}});
    for (kind, body) in [("catalogue_published", entry), ("authorisation_granted", grant)] {
        old.admin("bozhou", &submitting(kind, &body)).expect_code(0);
    }
    let hold = |body: Value| decide(&old, "legal_hold_set", &body);
    hold(json!({"data_set": "dataset:c", "ground": "an inquiry"}));
    hold(json!({"leaves": [1], "ground": "a trial"}));
    let lifted = hold(json!({"data_set": "dataset:c", "ground": "a mistake"}));
    decide(&old, "legal_hold_lifted", &json!({"hold": {"index": lifted}, "ground": "none"}));
    old.admin("hefei", "muniment party add hefei org:clinic --title Clinic").expect_code(0);
    let region = "gbt2260:340100";
    decide(
        &old,
        "bureau_updated",
        &json!({"number": 2, "name": "Bozhou", "region": region, "roles": ["ROLE_AUDITOR"]}),
    );
    let court = json!({"number": 3, "code": "gov:court", "name": "Court", "region": region, "roles": ["ROLE_SUPERVISOR"]});
    decide(&old, "bureau_registered", &court);
    approve_all(&old, 3);
    old.run("hefei", &format!("BACKUP=backup\n{}", block(RECOVERY, "backup"))).expect_code(0);
    ["hefei", "bozhou"].into_iter().for_each(|code| old.destroy(code));
    assert!(recover(&old, "backup", NEW_ORIGIN).expect_code(0).stdout.contains("OTHER BUREAUS recorded 2"));
    let own = fs::read_to_string(old.at("recovered/history-1/resubmit/hefei.jsonl")).unwrap();
    assert_eq!(own.matches(r#""recorded_by":"bozhou""#).count(), 2, "{own}");
    assert!(!old.at("recovered/history-1/resubmit/bozhou.jsonl").exists());
    let review = fs::read_to_string(old.at("recovered/history-1/review/hefei.jsonl")).unwrap();
    assert!(review.lines().count() == 1 && review.contains("a trial"), "{review}");

    let new = Bureaus::bootstrap_as(NEW_ORIGIN, &["bozhou", "hefei"], "");
    copy_dir(&old.at("recovered"), &new.at("recovered"));
    new.admin("hefei", block(RECOVERY, "governance")).expect_code(0);
    approve_all(&new, 3);
    new.admin("hefei", block(RECOVERY, "resubmit")).expect_code(0);
    let shown =
        |command: &str| new.admin("hefei", &format!("muniment {command} -o csv")).expect_code(0).stdout;
    let has_row = |table: &str, words: [&str; 2]| {
        assert!(
            table.to_lowercase().lines().any(|row| words.iter().all(|it| row.contains(it))),
            "{words:?}\n{table}"
        );
    };
    has_row(&shown("party list"), ["hefei", "org:clinic"]);
    has_row(&shown("bureau list"), ["bozhou", "auditor"]);
    has_row(&shown("bureau list"), ["gov:court", "supervisor"]);
    let records = json(&new.admin("hefei", "muniment record list --from 6 -o json"));
    let kinds: Vec<&Value> = records.as_array().unwrap().iter().map(|record| &record["kind"]).collect();
    assert_eq!(kinds, ["catalogue_published", "authorisation_granted", "legal_hold_set"]);
}
