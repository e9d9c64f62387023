//! A package has the later decisions without which its records would mislead.

use serde_json::{Value, json};

use super::Court;
use crate::ledger::{json, now_ms};
use crate::samples::licence;

/// Exports one leaf as the auditor. Returns the package's records without those for names, and the warnings.
fn export(court: &Court, leaf: u64) -> (Vec<u64>, String) {
    let command = format!("muniment evidence export of-{leaf} --leaf {leaf} -o json");
    let exported = court.run("auditor", &command).expect_code(0);

    let package = json(&exported);
    let records =
        package["records"].as_array().unwrap().iter().filter(|record| record["proves_name"] == false);
    (records.map(|record| record["leaf"].as_u64().unwrap()).collect(), exported.stderr)
}

fn submit(court: &Court, context: &str, record: &Value) -> u64 {
    court.ledger.submit(context, record)["leaf"].as_u64().unwrap()
}

#[test]
fn any_record_about_a_licence_comes_with_all_decisions_about_it() {
    let court = Court::new("3 --auditor");
    let record =
        |context, kind, more| submit(&court, context, &licence(kind, now_ms(), "bureau:hefei", more));

    let issued = record("hefei", "licence_issued", json!({}));
    record("hefei", "licence_issued", json!({"licence": "licence:food/2"}));
    let used = record("bozhou", "licence_used", json!({"relying": "bureau:bozhou"}));
    let mistyped =
        record("bozhou", "licence_used", json!({"relying": "bureau:bozhou", "licence": "licence:fod/1"}));
    let correction = json!({"target": {"index": mistyped}, "field": "licence", "value": "licence:food/1"});
    let corrected = court.submit("bozhou", "corrected", &correction);
    let suspended = record("hefei", "licence_suspended", json!({"period": {"from_ms": now_ms()}}));
    let revoked = record("hefei", "licence_revoked", json!({}));

    for decision in [issued, suspended, revoked] {
        assert_eq!(export(&court, decision).0, [issued, suspended, revoked], "{decision}");
    }
    assert_eq!(export(&court, used).0, [issued, used, suspended, revoked]);
    assert_eq!(export(&court, mistyped).0, [issued, mistyped, corrected, suspended, revoked]);
}

#[test]
fn an_application_or_a_corrected_use_comes_with_its_grant_and_the_revocation() {
    let court = Court::new("3 --auditor");
    let run = |context, command: &str| {
        let ended = court.run(context, &format!("muniment {command} -o json")).expect_code(0);
        json(&ended)["leaf"].as_u64().unwrap()
    };
    let apply = || run("bozhou", "application submit --data-set a --purpose care");

    let entry = run("hefei", "catalogue publish a --title A");
    let refused = apply();
    let refusal = run("hefei", &format!("application refuse {refused} --reason No"));
    let approved = apply();
    let grant = run("hefei", &format!("application approve {approved}"));

    let terms = json!({"grantor": "bureau:hefei", "grantee": "bureau:bozhou", "data_sets": ["dataset:a"],
        "valid": {"from_ms": now_ms()}});
    let mistaken = court.submit("hefei", "authorisation_granted", &terms);
    let used = court.access("a", &json!({"authorisation": {"index": mistaken}, "purpose": "care"}));
    let correction = json!({"target": {"index": used}, "field": "authorisation", "value": grant.to_string()});
    let corrected = court.submit("hefei", "corrected", &correction);
    let revoked = court.submit("hefei", "authorisation_revoked", &json!({"authorisation": {"index": grant}}));

    assert_eq!(export(&court, refused).0, [entry, refused, refusal]);
    assert_eq!(export(&court, approved).0, [entry, approved, grant, revoked]);
    let of_use = export(&court, used).0;
    assert!([grant, corrected, revoked].iter().all(|leaf| of_use.contains(leaf)), "{of_use:?}");
}

#[test]
fn confidential_decisions_are_added_only_to_confidential_ones_and_are_marked() {
    let court = Court::new("3 --auditor");
    let supervisor =
        json!({"number": 1, "name": "Hefei", "region": "gbt2260:340100", "roles": ["ROLE_SUPERVISOR"]});
    for context in ["hefei-admin", "bozhou-admin"] {
        court.submit(context, "bureau_updated", &supervisor);
    }
    let decide = |kind, number: &str, is_confidential: bool| {
        let mut record = licence(kind, now_ms(), "bureau:hefei", json!({"licence": number}));
        if is_confidential {
            record["visibility"] = json!("VISIBILITY_HIDDEN");
            record["supervisor"] = json!(1);
        }
        submit(&court, "hefei", &record)
    };
    let printed = |leaf: u64| {
        let verified =
            court.verify(&format!("of-{leaf} --trust trust.json --report report.html")).expect_code(0);
        [
            verified.stdout.contains("CONFIDENTIAL"),
            court.page().contains("CONFIDENTIAL. Confidential records"),
        ]
    };

    let secret = decide("licence_issued", "licence:secret", true);
    let revoked = decide("licence_revoked", "licence:secret", true);
    assert_eq!(export(&court, secret).0, [secret, revoked]);
    assert_eq!(printed(secret), [true; 2]);

    let open = decide("licence_issued", "licence:open", false);
    let revoked_in_secret = decide("licence_revoked", "licence:open", true);
    let (leaves, warnings) = export(&court, open);
    assert_eq!(leaves, [open]);
    assert!(warnings.contains(&format!("such as leaf {revoked_in_secret}:")), "{warnings}");
    assert_eq!(printed(open), [false; 2]);
}

#[test]
fn a_bureau_is_named_by_a_command_and_a_package_names_every_cosigner() {
    let court = Court::new("3 --auditor");
    let listed = || json(&court.run("hefei", "muniment bureau list -o json").expect_code(0));
    let mut expected = listed();

    let names = ["合肥市数据资源局", "亳州市数据资源局", "芜湖市数据资源局"];
    for (position, name) in names.into_iter().enumerate() {
        let command = format!("muniment bureau name {} {name} -o json", position + 1);
        let proposal = json(&court.run("hefei-admin", &command).expect_code(0))["leaf"].clone();
        court.run("bozhou-admin", &format!("muniment proposal approve {proposal}")).expect_code(0);
        expected[position]["name"] = json!(name);
    }
    assert_eq!(listed(), expected, "roles and regions stay");

    let manual = crate::bureaus::block(crate::bureaus::SETUP, "name");
    court.run("hefei-admin", &format!("CODE=hefei\n{manual}")).expect_code(0);

    let used = court.access("a", &json!({}));
    let command = format!("muniment evidence export case --leaf {used} -o json");
    assert_eq!(
        super::column(&json(&court.run("hefei", &command).expect_code(0)), "names", "name"),
        json!(names)
    );
}
