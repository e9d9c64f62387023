//! Authorisations and licences: the commands that read them, and the explanation of a record's flags.

use std::path::PathBuf;

use serde_json::{Value, json};

use crate::ledger::{Ledger, json, ledger, now_ms};
use crate::muniment::{demo_dir, muniment};

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// A decision or fact with the current time.
fn record(body: &str, value: Value) -> Value {
    json!({
        "actor": {"system": "system:exchange-gateway"},
        "occurred_at": {"from_ms": now_ms()},
        body: value,
    })
}

/// Publishes a data set, applies for it and grants it from yesterday. Returns the grant's leaf.
fn granted(ledger: &Ledger, data_set: &str) -> u64 {
    let valid = json!({"from_ms": now_ms() - DAY_MS, "to_ms": now_ms() + 30 * DAY_MS});
    ledger.submit(
        "hefei",
        &record(
            "catalogue_published",
            json!({
                "data_set": data_set, "provider": "org:hefei-health", "title": "Vaccinations",
                "share_class": "SHARE_CLASS_CONDITIONAL", "modes": ["SHARING_MODE_INTERFACE"], "version": 1,
            }),
        ),
    );
    let application = ledger.submit(
        "bozhou",
        &record(
            "sharing_applied",
            json!({
                "applicant": "org:bozhou-clinic", "data_sets": [data_set], "basis": "agreement",
                "period": valid, "purposes": ["care"],
            }),
        ),
    );
    let grant = ledger.submit(
        "hefei",
        &record(
            "authorisation_granted",
            json!({
                "application": {"index": application["leaf"]}, "grantor": "org:hefei-health",
                "grantee": "org:bozhou-clinic", "data_sets": [data_set], "purposes": ["care"],
                "legal_basis": "agreement", "valid": valid,
            }),
        ),
    );
    assert_eq!(grant["flags"], json!([]), "{grant}");
    grant["leaf"].as_u64().unwrap()
}

fn access(data_set: &str, exchange: &str, authorisation: u64) -> Value {
    record(
        "access_executed",
        json!({
            "side": "SIDE_PROVIDER", "exchange": exchange, "provider": "org:hefei-health",
            "consumer": "org:bozhou-clinic", "data_set": data_set, "purpose": "care", "rows": 3,
            "authorisation": {"index": authorisation},
        }),
    )
}

#[test]
fn an_access_with_the_record_time_of_its_check_is_not_flagged_by_a_later_revocation() {
    let ledger = ledger();
    let grant = granted(ledger, "dataset:dated");
    let check = |options: &str, code| {
        let command = format!(
            "access check --data-set dataset:dated --provider org:hefei-health --consumer org:bozhou-clinic \
             --purpose care --authorisation {grant} -o json {options}"
        );
        json(&ledger.run("hefei", &Vec::from_iter(command.split_whitespace())).expect_code(code))
    };

    let allowed = check("", 0);
    assert_eq!(allowed["record_time"], json!({"from_ms": allowed["judged_at_ms"], "until_ms": 0}));
    let revocation = json!({"authorisation": {"index": grant}, "effective_ms": now_ms()});
    ledger.submit("hefei", &record("authorisation_revoked", revocation));
    let denied = check("", 7);

    for (checked, exchange, flags) in [(allowed, "dated-1", json!([])), (denied, "dated-2", json!(["A03"]))] {
        let mut dated = access("dataset:dated", exchange, grant);
        dated["occurred_at"] = checked["record_time"].clone();
        assert_eq!(ledger.submit("hefei", &dated)["flags"], flags);
    }
    assert_eq!(check("--stale", 7)["record_time"], Value::Null);
}

/// Amends a grant of [`granted`] from its beginning, to the purpose `study` and 3 rows. Returns the leaf.
fn amend(ledger: &Ledger, data_set: &str, grant: u64) -> Value {
    let terms = json!({
        "grantor": "org:hefei-health", "grantee": "org:bozhou-clinic", "data_sets": [data_set],
        "purposes": ["study"], "legal_basis": "agreement", "valid": {"from_ms": now_ms() - DAY_MS}, "quota_rows": 3,
    });
    let amendment =
        record("authorisation_amended", json!({"authorisation": {"index": grant}, "terms": terms}));

    ledger.submit("hefei", &amendment)["leaf"].clone()
}

#[test]
fn a_consumers_check_counts_its_own_rows_and_names_a_missing_purpose() {
    let ledger = ledger();
    let grant = granted(ledger, "dataset:sided");
    amend(ledger, "dataset:sided", grant);

    let mut used = access("dataset:sided", "sided", grant);
    used["access_executed"]["side"] = "SIDE_CONSUMER".into();
    used["access_executed"]["purpose"] = "study".into();
    assert_eq!(ledger.submit("bozhou", &used)["flags"], json!([]));

    for (bureau, options, flags) in [
        ("bozhou", "", json!(["A08", "A09"])),
        ("bozhou", "--purpose study --side provider", json!([])),
        ("hefei", "--purpose study", json!([])),
        ("hefei", "--purpose study --side consumer", json!(["A09"])),
    ] {
        let command = format!(
            "access check --data-set dataset:sided --provider org:hefei-health --consumer org:bozhou-clinic \
             --authorisation {grant} -o json {options}"
        );
        let code = if flags == json!([]) { 0 } else { 7 };
        let checked =
            json(&ledger.run(bureau, &Vec::from_iter(command.split_whitespace())).expect_code(code));

        assert_eq!(checked["flags"], flags, "{bureau} {options}");
        assert_eq!(checked["purpose_missing"], !options.contains("--purpose"));
    }
}

#[test]
fn an_explanation_has_the_versions_that_the_rules_had() {
    let ledger = ledger();
    let grant = granted(ledger, "dataset:versions");
    let began = now_ms();
    let before = ledger.submit("hefei", &access("dataset:versions", "versions-1", grant));
    let amendment = amend(ledger, "dataset:versions", grant);

    let mut spanning = access("dataset:versions", "versions-2", grant);
    spanning["occurred_at"] = json!({"from_ms": began, "until_ms": now_ms()});
    let spanning = ledger.submit("hefei", &spanning);
    let after = ledger.submit("hefei", &access("dataset:versions", "versions-3", grant));

    let versions = |submitted: &Value| {
        let arguments = ["record", "explain", &submitted["leaf"].to_string(), "-o", "json"];
        let explained = &json(&ledger.run("hefei", &arguments).expect_code(0))["authorisation"];
        json!([explained["in_force"]["leaf"], explained["also_in_force"][0]["leaf"]])
    };
    assert_eq!(versions(&before), json!([grant, null]));
    assert_eq!(versions(&spanning), json!([amendment, grant]));
    assert_eq!(versions(&after), json!([amendment, null]));
}

#[test]
fn an_access_is_checked_before_and_explained_after() {
    let ledger = ledger();
    let grant = granted(ledger, "dataset:vaccinations");
    let leaf = grant.to_string();
    let check = [
        "access",
        "check",
        "--data-set",
        "dataset:vaccinations",
        "--provider",
        "org:hefei-health",
        "--consumer",
        "org:bozhou-clinic",
        "--purpose",
        "care",
        "-o",
        "json",
    ];
    let covered = [&check[..], &["--authorisation", &leaf]].concat();
    let covered = json(&ledger.run("hefei", &covered).expect_code(0));
    assert_eq!((covered["covered"].clone(), covered["flags"].clone()), (true.into(), json!([])));
    let uncited = [&check[..], &["--authorisation", "none"]].concat();
    let uncited = json(&ledger.run("hefei", &uncited).expect_code(7));
    assert_eq!((uncited["covered"].clone(), uncited["flags"].clone()), (false.into(), json!(["A01"])));
    assert_eq!(uncited["purpose_checked"], true);
    let rest = ["--authorisation", &leaf, "--at", "2026-01-01T00:00:00+08:00"];
    let unstated = ledger.run("hefei", &[&check[..8], &rest[..2]].concat()).expect_code(7);
    assert!(unstated.stdout.contains("not checked; give it with --purpose"), "{}", unstated.stdout);
    let earlier = ledger.run("hefei", &[&check[..], &rest].concat()).expect_code(7);
    assert_eq!(json(&earlier)["flags"], json!(["A03", "T01"]), "long ago, before the grant was valid");

    let fine = ledger.submit("hefei", &access("dataset:vaccinations", "fine", grant));
    assert_eq!(fine["flags"], json!([]));
    let fine = fine["leaf"].to_string();
    let explained = json(&ledger.run("hefei", &["record", "explain", &fine, "-o", "json"]).expect_code(0));
    assert_eq!(explained["flags"], json!([]));
    assert_eq!(explained["authorisation"]["in_force"]["leaf"], grant);

    // The receipt shows the grant too, if it is verified with the right trust file.
    let dir = tempfile::tempdir().unwrap();
    let receipt = dir.path().join("receipt.txt").display().to_string();
    let proven = access("dataset:vaccinations", "proven", grant).to_string();
    ledger.run_with("hefei", &["record", "submit", "-", "--receipt", &receipt], &proven).expect_code(0);
    let verify = |trust: PathBuf| muniment(["verify", &receipt, "--trust", &trust.display().to_string()]);
    let verified = verify(ledger.dir.join("trust.json")).expect_code(0);
    assert!(verified.stdout.contains(&format!("granted at leaf {grant}\n")), "{}", verified.stdout);
    let other = verify(demo_dir().join("trust.json")).expect_code(5);
    assert!(
        other.stdout.contains("the receipt is for ledger") && !other.stdout.contains("tampered"),
        "{}",
        other.stdout
    );

    let revoked = ledger.submit(
        "hefei",
        &record(
            "authorisation_revoked",
            json!({
                "authorisation": {"index": grant}, "effective_ms": now_ms(), "reason": "the agreement ended",
            }),
        ),
    );
    let late = ledger.submit("hefei", &access("dataset:vaccinations", "late", grant));
    assert_eq!(late["flags"], json!(["A03"]));
    let late = late["leaf"].to_string();
    let explained = json(&ledger.run("hefei", &["record", "explain", &late, "-o", "json"]).expect_code(0));
    assert_eq!(explained["flags"][0]["code"], "A03");
    assert_eq!(explained["authorisation"]["revoked_by"], revoked["leaf"]);
    let table = ledger.run("hefei", &["record", "explain", &late]).expect_code(0);
    assert!(table.stdout.contains(&format!("by leaf {}", revoked["leaf"])), "{}", table.stdout);
    let withheld = ledger.run("wuhu", &["record", "explain", &late, "-o", "json"]).expect_code(0);
    assert_eq!(json(&withheld)["withheld"], true);
}

/// Any bureau may submit a correction of any leaf, but only those of the leaf's own submitter count.
#[test]
fn corrections_and_disclosures_count_from_their_submitter_only() {
    let ledger = ledger();
    let open = ledger.submit("hefei", &access("dataset:deaths", "open", 0));
    let mut hidden = access("dataset:deaths", "hidden", 0);
    hidden["visibility"] = "VISIBILITY_HIDDEN".into();
    hidden["supervisor"] = 3.into();
    let hidden = ledger.submit("hefei", &hidden);
    let correct_and_disclose = |bureau: &str, target: &Value, value: &str| {
        let target = json!({"index": target["leaf"]});
        let corrected = json!({"target": target, "field": "rows", "value": value, "reason": "counted again"});
        let disclosed = json!({"target": target, "licence": "licence:340100-7"});
        [("corrected", corrected), ("disclosed", disclosed)]
            .map(|(body, value)| ledger.submit(bureau, &record(body, value))["leaf"].clone())
    };
    let [corrected, _] = correct_and_disclose("hefei", &open, "4");
    let both = correct_and_disclose("hefei", &hidden, "5");
    correct_and_disclose("bozhou", &open, "0");
    correct_and_disclose("bozhou", &hidden, "0");

    let explain = |bureau: &str, record: &Value| {
        let leaf = record["leaf"].to_string();
        let explained = json(&ledger.run(bureau, &["record", "explain", &leaf, "-o", "json"]).expect_code(0));
        explained["later"].as_array().unwrap().iter().map(|later| later["leaf"].clone()).collect::<Vec<_>>()
    };
    assert_eq!(explain("hefei", &open), [corrected], "nothing was confidential that could be disclosed");
    assert_eq!(explain("hefei", &hidden), both);
    assert_eq!((explain("bozhou", &open), explain("bozhou", &hidden)), (vec![], vec![]));
    let table = ledger.run("hefei", &["record", "explain", &hidden["leaf"].to_string()]).expect_code(0);
    assert!(table.stdout.contains("rows is \"5\""), "{}", table.stdout);
    assert!(table.stdout.contains("licence:340100-7"), "{}", table.stdout);
}

#[test]
fn authorisations_are_listed_with_their_status_and_shown_to_their_parties_only() {
    let ledger = ledger();
    let grant = granted(ledger, "dataset:births");
    let leaf = grant.to_string();
    let list = ["authorisation", "list", "--from", &leaf, "-o", "json"];
    let listed = json(&ledger.run("hefei", &list).expect_code(0));
    assert_eq!((listed[0]["leaf"].clone(), listed[0]["state"].clone()), (grant.into(), "in force".into()));
    let foreign = json(&ledger.run("wuhu", &list).expect_code(0));
    assert_eq!(
        (foreign[0]["state"].clone(), foreign[0]["withheld"].clone()),
        ("not known".into(), true.into())
    );
    let shown = json(&ledger.run("hefei", &["authorisation", "show", &leaf, "-o", "json"]).expect_code(0));
    assert_eq!(shown["state"], "in force");
    assert_eq!(shown["authorisation"]["versions"][0]["data_sets"], json!(["dataset:births"]));
    ledger.run("wuhu", &["authorisation", "show", &leaf]).expect_code(6);
    ledger.run("hefei", &["authorisation", "show", "0"]).expect_code(4);
}

#[test]
fn a_licence_is_shown_by_its_records() {
    let ledger = ledger();
    let issued = ledger.submit(
        "hefei",
        &record(
            "licence_issued",
            json!({
                "licence": "licence:340100-1", "type": "food", "issuer": "org:hefei-market",
                "holder_tag": "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=",
                "valid": {"from_ms": now_ms() - DAY_MS},
                "digest": "AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI=",
            }),
        ),
    );
    let shown = ledger.run("hefei", &["licence", "show", "licence:340100-1", "-o", "json"]).expect_code(0);
    let shown = json(&shown);
    assert_eq!(
        (shown[0]["leaf"].clone(), shown[0]["kind"].clone()),
        (issued["leaf"].clone(), "licence_issued".into())
    );
    assert_eq!(shown.as_array().unwrap().len(), 1);
}

#[test]
fn an_authorisation_with_more_versions_than_a_page_is_read_whole() {
    let ledger = ledger();
    let grant = granted(ledger, "dataset:amended").to_string();
    let terms = json(&ledger.run("hefei", &["record", "get", &grant, "-o", "json"]))["record"].take();
    let amended = json!({
        "authorisation": {"index": grant}, "effective_ms": now_ms(), "terms": terms["authorisation_granted"],
    });
    let amendments =
        (0..40).map(|_| ledger.submit("hefei", &record("authorisation_amended", amended.clone())));
    let leaves: Vec<Value> = amendments.map(|submitted| submitted["leaf"].clone()).collect();
    let shown = json(&ledger.run("hefei", &["authorisation", "show", &grant, "-o", "json"]).expect_code(0));
    let versions = shown["authorisation"]["versions"].as_array().unwrap().iter().skip(1);
    assert_eq!(versions.map(|version| version["leaf_index"].clone()).collect::<Vec<_>>(), leaves);
}
