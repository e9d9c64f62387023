//! Assigns names to owners and successors among real bureaus, using the commands in
//! `docs/reference/rules.md`.

use std::fs;

use serde_json::{Value, json};

use crate::bureaus::{Bureaus, FOUNDERS, SETUP, block, official_code};
use crate::ledger::{json, now_ms};
use crate::muniment::Ended;

const NAMES: &str = include_str!("../../../../docs/reference/rules.md");

fn submit(bureaus: &Bureaus, code: &str, kind: &str, body: Value) -> Ended {
    let record =
        json!({"occurred_at": {"from_ms": now_ms()}, "actor": {"system": "system:test"}, kind: body});
    fs::write(bureaus.at("record.json"), record.to_string()).unwrap();
    bureaus.admin(code, "muniment record submit record.json -o json")
}

/// The leaf and the flags of a record that is accepted.
fn record(bureaus: &Bureaus, code: &str, kind: &str, body: Value) -> (u64, Value) {
    let result = json(&submit(bureaus, code, kind, body).expect_code(0));
    let result = result.get(0).unwrap_or(&result);
    (result["leaf"].as_u64().unwrap(), result["flags"].clone())
}

fn entry(data_set: &str, provider: &str) -> Value {
    json!({"data_set": data_set, "provider": provider, "title": "Deeds", "share_class": "SHARE_CLASS_CONDITIONAL", "version": 1})
}

fn grant(data_set: &str, grantor: &str, grantee: &str) -> Value {
    json!({"grantor": grantor, "grantee": grantee, "data_sets": [data_set], "valid": {"from_ms": 1}, "quota_rows": 10})
}

fn access(
    exchange: &str,
    side: &str,
    [data_set, provider, consumer]: [&str; 3],
    grant: Option<u64>,
) -> Value {
    let authorisation = grant.map(|index| json!({"index": index}));
    json!({
        "side": side, "exchange": exchange, "provider": provider, "consumer": consumer, "data_set": data_set, "rows": 5,
        "authorisation": authorisation,
    })
}

/// Proposes as Hefei, and approves as Bozhou. Returns what Bozhou was shown.
fn agree(bureaus: &Bureaus, proposal: &str) -> String {
    let proposed = bureaus.admin("hefei", proposal).expect_code(0).stdout;
    let leaf = proposed.split_whitespace().nth(1).unwrap();
    let shown =
        bureaus.admin("bozhou", &format!("LEAF={leaf}\n{}", block(NAMES, "approve"))).expect_code(0).stdout;
    assert!(shown.contains("in effect since"), "{shown}");
    shown
}

/// Recomputes every verdict from a member's files.
fn audit(bureaus: &mut Bureaus, code: &str) {
    bureaus.write(code);
    bureaus.stop(code);
    bureaus.run(code, "muniment audit run --dir $CODE/data --founding $CODE/founding").expect_code(0);
}

#[track_caller]
fn assert_has(text: &str, expected: &str) {
    assert!(text.contains(expected), "{expected:?} is not in:\n{text}");
}

#[test]
fn the_owner_of_a_name_sees_its_misuse_and_no_other_bureau_acts_in_it() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    let names = ["dataset:Land%20Register", "org:clinic", "org:insurer"];
    record(&bureaus, "wuhu", "catalogue_published", entry(names[0], names[1]));
    let (leaf, _) = record(&bureaus, "bozhou", "access_executed", access("m", "SIDE_CONSUMER", names, None));
    let query = "muniment query --provider org:clinic --data-set ' dataset:Land Register' --flagged -o json";
    bureaus.admin("hefei", query).expect_code(6);

    let shown = agree(&bureaus, block(NAMES, "add"));
    assert_has(&shown, "party list of hefei, version 1");
    assert_has(&shown, "org:clinic  Hefei Clinic");
    assert_has(&shown, "1 data set from wuhu to hefei");
    let found = bureaus.admin("hefei", query).expect_code(0);
    assert_eq!((&json(&found)[0]["leaf"], &json(&found)[0]["flags"]), (&json!(leaf), &json!(["A01"])));
    assert_has(
        &found.stderr,
        r#"question: provider "org:clinic"; data set "dataset:Land%20Register"; flag any; at any time"#,
    );
    bureaus.admin("wuhu", query).expect_code(6);
    let digest = "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";
    let licence = json!({
        "licence": "licence:1", "type": "care", "issuer": names[1], "holder_tag": digest, "digest": digest, "valid": {"from_ms": 1},
    });
    for (kind, body) in
        [("catalogue_published", entry("dataset:other", names[1])), ("licence_issued", licence)]
    {
        let refused = submit(&bureaus, "wuhu", kind, body.clone()).expect_code(7);
        assert_has(&(refused.stdout + &refused.stderr), "org:clinic is on the party list of hefei");
        record(&bureaus, "hefei", kind, body);
    }
    assert_has(
        &bureaus.admin("wuhu", "muniment party add wuhu 'org:cl*'").expect_code(7).stderr,
        "overlaps org:clinic",
    );
    bureaus
        .run("wuhu", "MUNIMENT_CONFIG=wuhu/contexts.toml muniment --context wuhu party add wuhu org:port")
        .expect_code(6);
    typed_names_find_their_records(&bureaus);
}

fn typed_names_find_their_records(bureaus: &Bureaus) {
    fs::write(bureaus.at("parties.csv"), "name,title\norg:A/B Lab,=Lab\norg:clinic,Clinic\n").unwrap();
    assert_has(&agree(bureaus, "muniment party add hefei --file parties.csv"), "retitled");
    // A template encodes the slash, so the list has both spellings.
    let lab = ["dataset:In%2FOut", "org:A%2FB%20Lab", "org:Mu\u{308}ller"];
    submit(bureaus, "wuhu", "catalogue_published", entry(lab[0], lab[1])).expect_code(7);
    record(bureaus, "hefei", "catalogue_published", entry(lab[0], lab[1]));
    let (leaf, _) = record(bureaus, "hefei", "authorisation_granted", grant(lab[0], lab[1], lab[2]));
    let queried = bureaus
        .admin("hefei", "TZ=CST-8 muniment query --provider 'org:A/B Lab' --since 2020-12")
        .expect_code(0);
    assert_has(
        &queried.stderr,
        r#""org:A/B%20Lab" or "org:A%2FB%20Lab"; occurred from 2020-12-01 00:00:00 +08:00"#,
    );
    assert_has(&queried.stderr, "\n2 records, complete");
    let narrowed = bureaus.admin("hefei", "muniment query --provider org:A%2FB%20Lab").expect_code(0);
    assert_has(&narrowed.stderr, "NOT SEARCHED, because your bureau does not own them: org:A%252FB%2520Lab");
    let typed = "--data-set dataset:In/Out --provider 'org:A/B Lab' --consumer org:M\u{fc}ller";
    bureaus.admin("hefei", &format!("muniment access check {typed} --authorisation {leaf}")).expect_code(0);
    let empty =
        bureaus.admin("hefei", "muniment query --provider org:clinic --data-set 'dataset:land regsiter'");
    assert_has(
        &empty.expect_code(0).stderr,
        "\nno record matches this question\ndid you mean the data set dataset:Land%20Register (Deeds)?",
    );
    assert_has(
        &bureaus.admin("hefei", "muniment query --provider org:clinc").expect_code(6).stderr,
        "org:clinic (Clinic)?",
    );
    assert_has(
        &bureaus.admin("hefei", "muniment query --provider uscc:1234").expect_code(2).stderr,
        "\"uscc:1234\": no record can have it",
    );

    assert_has(&agree(bureaus, "muniment party remove hefei org:clinic"), "1 data set from hefei to wuhu");
    let listed = bureaus.admin("wuhu", "muniment party list -o csv").expect_code(0).stdout;
    assert_eq!(listed, "\u{feff}name,bureau,title\norg:A%2FB%20Lab,hefei,'=Lab\norg:A/B%20Lab,hefei,'=Lab\n");
    bureaus.admin("hefei", "muniment party remove hefei org:clinic").expect_code(4);
}

#[test]
fn a_successor_revokes_the_grants_of_a_bureau_that_has_left() {
    let mut bureaus = Bureaus::with_official_codes(&FOUNDERS, "");
    let (wuhu, bozhou) = (official_code("wuhu"), official_code("bozhou"));
    let grants = [("dataset:a", wuhu.as_str()), ("dataset:b", "org:port")].map(|(data_set, provider)| {
        record(&bureaus, "wuhu", "catalogue_published", entry(data_set, provider));
        let (leaf, _) =
            record(&bureaus, "wuhu", "authorisation_granted", grant(data_set, provider, "bureau:bozhou"));
        ([data_set, provider, bozhou.as_str()], leaf)
    });
    let removal = bureaus.decide("hefei", block(SETUP, "remove"));
    assert_has(&removal.stderr, "wuhu has 2 data sets, 2 authorisations in force");
    assert_has(&removal.stderr, "--successor-of wuhu");
    let leaf = removal.stdout.split_whitespace().nth(1).unwrap();
    bureaus.decide("bozhou", &format!("muniment proposal approve {leaf}"));
    bureaus.wait_exit("wuhu");
    bureaus.wait_healthy("hefei", &FOUNDERS[..2]);
    assert_has(
        &bureaus.admin("hefei", block(NAMES, "successor")).expect_code(2).stderr,
        "bureau suspend wuhu",
    );

    agree(&bureaus, block(NAMES, "suspend"));
    assert_has(
        &agree(&bureaus, block(NAMES, "successor")),
        "2 data sets, 2 authorisations from wuhu to hefei",
    );
    for (names, leaf) in grants {
        let flags = |id: &str| {
            let body = access(&format!("{id}-{leaf}"), "SIDE_CONSUMER", names, Some(leaf));
            record(&bureaus, "bozhou", "access_executed", body).1
        };
        let revocation = json!({"authorisation": {"index": leaf}});
        assert_eq!(flags("before"), json!([]));
        submit(&bureaus, "bozhou", "authorisation_revoked", revocation.clone()).expect_code(7);
        record(&bureaus, "hefei", "authorisation_revoked", revocation);
        assert_eq!(flags("after"), json!(["A03"]));
    }
    a_report_takes_no_owner_from_one_member(&bureaus);
    audit(&mut bureaus, "hefei");
}

/// Hefei has succeeded Wuhu, after a membership change. Bozhou's consumer has reported four accesses.
fn a_report_takes_no_owner_from_one_member(bureaus: &Bureaus) {
    // This list is only proposed, so Hefei owes no report for the shop.
    bureaus.admin("hefei", "muniment party add hefei org:shop").expect_code(0);
    let shop = access("s", "SIDE_CONSUMER", ["dataset:c", "org:shop", "bureau:bozhou"], None);
    record(bureaus, "bozhou", "access_executed", shop);
    bureaus.write("hefei");
    let asked = || -> Vec<String> {
        let pages = [bureaus.page("hefei", "/metrics"), bureaus.page("bozhou", "/metrics")].concat();
        let is_count =
            |line: &&str| line.starts_with("grpc_server_handled_total") && line.contains("ListParties");
        pages.lines().filter(is_count).map(str::to_owned).collect()
    };
    let exchanges = |option: &str| {
        let command = format!("muniment report reconcile --all -o json {option}");
        json(&bureaus.admin("bozhou", &command).expect_code(0))["exchanges"].clone()
    };
    let before = asked();
    let proven = exchanges("");
    assert_eq!(asked(), before);
    assert_eq!(proven, exchanges("--unproven"), "an honest member gives the same");
    assert_ne!(asked(), before);
    let awaited = |it: &&Value| it["missing"]["bureau_name"] == "hefei";
    assert_eq!(proven.as_array().unwrap().iter().filter(awaited).count(), 4, "{proven:#}");
}

#[test]
fn reports_treat_a_bureau_s_names_as_one_party_before_the_rules_do() {
    let mut bureaus = Bureaus::with_official_codes(&FOUNDERS, "--rules 2");
    let (hefei, bozhou) = (official_code("hefei"), official_code("bozhou"));
    let (short, official) = (["dataset:a", "bureau:hefei", "bureau:bozhou"], ["dataset:a", &hefei, &bozhou]);
    record(&bureaus, "hefei", "catalogue_published", entry(short[0], short[1]));
    let (leaf, _) = record(&bureaus, "hefei", "authorisation_granted", grant(short[0], short[1], short[2]));
    let grant = Some(leaf);
    let exchange = |id: &str| {
        assert_eq!(
            record(&bureaus, "hefei", "access_executed", access(id, "SIDE_PROVIDER", short, grant)).1,
            json!([])
        );
        record(&bureaus, "bozhou", "access_executed", access(id, "SIDE_CONSUMER", official, grant)).1
    };
    assert_eq!(exchange("first"), json!(["A07"]));
    let counts = || {
        json(&bureaus.admin("bozhou", "muniment report reconcile -o json").expect_code(0))["counts"].clone()
    };
    assert_eq!((&counts()["matched"], &counts()["pending"]), (&json!(1), &json!(0)));
    assert_has(
        &bureaus.admin("hefei", block(NAMES, "add")).expect_code(2).stderr,
        "muniment cluster upgrade",
    );

    for code in ["hefei", "bozhou", "wuhu", "hefei"] {
        bureaus.admin(code, "muniment cluster upgrade --yes").expect_code(0);
    }
    let check = format!(
        "muniment access check --data-set 'dataset: a' --provider hefei --consumer {bozhou} --authorisation {leaf} -o json"
    );
    let checked = |code| json(&bureaus.admin("bozhou", &check).expect_code(code))["flags"].clone();
    assert_eq!((checked(0), exchange("second")), (json!([]), json!([])));
    assert_eq!(checked(7), json!(["A09"]), "the quota is spent");
    assert_eq!(counts()["matched"], 2);
    // Release 0.2.0 imported a web server's escapes as they were.
    let logged = ["dataset:a", "bureau:hefei", "user:\\xE5\\xB8\\x82%20A"];
    record(&bureaus, "hefei", "access_executed", access("logged", "SIDE_PROVIDER", logged, None));
    let found = bureaus
        .admin("hefei", "muniment query --provider hefei --consumer 'user:市 A'")
        .expect_code(0)
        .stderr;
    assert_has(&found, "\n1 record, complete");
    assert_has(&found, "release 0.2.0 or earlier imported are not found if");
    audit(&mut bureaus, "bozhou");
}
