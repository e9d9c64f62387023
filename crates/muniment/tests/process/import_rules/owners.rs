//! Imports by several bureaus, under names whose owner changes.

use std::fs;

use serde_json::{Value, json};

use super::counts;
use crate::bureaus::{Bureaus, FOUNDERS, official_code};
use crate::ledger::{json, now_ms};
use crate::muniment::Ended;

const ENVELOPE: &str = r#"name = "test"
format = "json-lines"
[record]
occurred_at = { field = "time", unit = "ms" }
actor.system = { constant = "system:test" }
[body]
"#;
const CATALOGUE: &str = r#"provider = { field = "provider" }
data_set = { field = "data_set" }
title = { constant = "Deeds" }
share_class = { constant = "conditional" }"#;
const GRANTS: &str = r#"grantor = { field = "provider" }
grantee = { field = "consumer" }
data_sets = { field = "data_set" }
valid.from = { field = "from", offset = "+00:00" }"#;
const ACCESSES: &str = r#"side = { field = "side" }
exchange = { field = "id", optional = true }
provider = { field = "provider" }
consumer = { field = "consumer" }
data_set = { field = "data_set" }
authorisation = { granted_to = "{consumer}", optional = true }"#;
const WRITTEN: [&str; 2] = ["appended", "duplicates"];

fn bootstrap(options: &str) -> Bureaus {
    let bureaus = Bureaus::with_official_codes(&FOUNDERS, options);
    for (name, kind, body) in [
        ("catalogue", "catalogue_published", CATALOGUE),
        ("grants", "authorisation_granted", GRANTS),
        ("accesses", "access_executed", ACCESSES),
    ] {
        fs::write(bureaus.at(&format!("{name}.toml")), format!("kind = {kind:?}\n{ENVELOPE}{body}")).unwrap();
    }
    bureaus
}

/// A row that every mapping reads. Each provider has one data set.
fn row(provider: &str, consumer: &str) -> Value {
    json!({
        "time": now_ms(), "id": format!("{provider}>{consumer}"), "side": "provider", "from": "2020-01-01",
        "provider": provider, "consumer": consumer, "data_set": format!("dataset:{provider}"),
    })
}

fn with(mut row: Value, field: &str, value: impl Into<Value>) -> Value {
    row[field] = value.into();
    row
}

/// `how` is the mapping's file, and any further options.
fn import(bureaus: &Bureaus, code: &str, how: &str, rows: &[Value]) -> Ended {
    let lines: Vec<String> = rows.iter().map(|row| format!("{row}\n")).collect();
    fs::write(bureaus.at("rows"), lines.concat()).unwrap();
    bureaus.admin(code, &format!("muniment record import rows --yes --unlisted -o json --mapping {how}"))
}

/// Imports one new row, and returns its leaf.
fn append(bureaus: &Bureaus, code: &str, mapping: &str, row: &Value) -> u64 {
    let ended = import(bureaus, code, mapping, std::slice::from_ref(row)).expect_code(0);
    json(&ended)["last_leaf"].as_u64().unwrap()
}

/// Imports a row's data set and grant, and returns the grant's leaf.
fn register(bureaus: &Bureaus, code: &str, row: &Value) -> u64 {
    append(bureaus, code, "catalogue.toml", row);
    append(bureaus, code, "grants.toml", row)
}

/// Imports one new access, and returns its citation and its flags.
fn cited(bureaus: &Bureaus, code: &str, row: &Value) -> (Option<u64>, Value) {
    let leaf = append(bureaus, code, "accesses.toml", row);
    let listed =
        json(&bureaus.admin(code, "muniment record list --kind access_executed -o json").expect_code(0));
    let record = listed.as_array().unwrap().iter().find(|record| record["leaf"] == leaf).unwrap();
    let index = &record["record"]["access_executed"]["authorisation"]["index"];
    (index.as_u64().or_else(|| index.as_str()?.parse().ok()), record["flags"].clone())
}

fn assign(bureaus: &Bureaus, code: &str, name: &str) {
    bureaus.by_majority(&FOUNDERS[..2], &format!("muniment party add {code} '{name}'"));
}

#[test]
fn the_new_owner_of_a_name_finds_its_register_present_and_cites_its_grants() {
    let bureaus = bootstrap("");
    let rows = [row("org:ward", "org:insurer")];
    let grant = register(&bureaus, "wuhu", &rows[0]);
    // Hefei's cache has now seen the ledger beyond those records.
    register(&bureaus, "hefei", &row("bureau:hefei", "org:school"));
    assign(&bureaus, "hefei", "org:w*");

    for mapping in ["catalogue.toml", "grants.toml"] {
        assert_eq!(counts(&import(&bureaus, "hefei", mapping, &rows).expect_code(0), WRITTEN), [0, 1]);
        assert_eq!(
            counts(&import(&bureaus, "wuhu", mapping, &rows), WRITTEN),
            [0, 0],
            "they are no longer Wuhu's"
        );
    }
    assert_eq!(cited(&bureaus, "hefei", &rows[0]), (Some(grant), json!([])));
    append(&bureaus, "hefei", "grants.toml", &row("org:ward", "org:school"));
}

#[test]
fn the_former_holder_of_a_grant_cites_by_its_state_or_rejects_new_rows() {
    let bureaus = bootstrap("");
    append(&bureaus, "wuhu", "catalogue.toml", &row("org:clinic", ""));
    let [readable, hidden] = ["bureau:wuhu", "org:insurer"].map(|grantee| {
        let mut sheet = Vec::new();
        ["2021-01-01", "2020-01-01"].map(|from| {
            sheet.push(with(row("org:clinic", grantee), "from", from));
            json(&import(&bureaus, "wuhu", "grants.toml", &sheet).expect_code(0))["last_leaf"]
                .as_u64()
                .unwrap()
        })
    });
    let access = |id: Option<&str>| with(row("org:clinic", "org:insurer"), "id", id);
    let mut log = vec![access(Some("old")), access(None)];
    assert_eq!(counts(&import(&bureaus, "wuhu", "accesses.toml", &log).expect_code(0), WRITTEN), [2, 0]);
    assign(&bureaus, "hefei", "org:clinic");
    for [_, newer] in [readable, hidden] {
        let revocation = json!({
            "occurred_at": {"from_ms": now_ms()}, "actor": {"system": "system:test"},
            "authorisation_revoked": {"authorisation": {"index": newer}},
        });
        fs::write(bureaus.at("record.json"), revocation.to_string()).unwrap();
        bureaus.admin("hefei", "muniment record submit record.json").expect_code(0);
    }
    assert_eq!(cited(&bureaus, "wuhu", &row("org:clinic", "bureau:wuhu")), (Some(readable[0]), json!([])));

    log.extend([access(Some("new")), access(None)]);
    let rejected = import(&bureaus, "wuhu", "accesses.toml --rejects again", &log).expect_code(2);
    assert_eq!((counts(&rejected, WRITTEN), &json(&rejected)["bad_rows"]), ([0, 2], &json!(2)));
    for ended in [rejected, import(&bureaus, "wuhu", "accesses.toml --dry-run", &log).expect_code(2)] {
        assert!(ended.stderr.contains(&format!("leaf {} has changed hands", hidden[1])), "{}", ended.stderr);
    }

    let mapping = fs::read_to_string(bureaus.at("accesses.toml")).unwrap();
    fs::write(bureaus.at("told.toml"), mapping.replace("granted_to = \"{consumer}\"", "cite = \"grant\""))
        .unwrap();
    let retry =
        format!("muniment record import again -o json --mapping told.toml --cite grant={}", hidden[0]);
    assert_eq!(counts(&bureaus.admin("wuhu", &retry).expect_code(0), ["appended", "flagged"]), [2, 0]);
    assert_eq!(counts(&import(&bureaus, "wuhu", "accesses.toml", &log).expect_code(0), WRITTEN), [0, 4]);
}

#[test]
fn a_consumer_cites_its_provider_s_grant_and_none_that_others_made() {
    let bureaus = bootstrap("--rules 5");
    let consumed = |provider: &str| with(row(provider, "bureau:bozhou"), "side", "consumer");
    let uncited = (None, json!(["A01"]));
    // Wuhu offers grants in its own name, and in one that has no owner.
    let own = register(&bureaus, "wuhu", &consumed("bureau:wuhu"));
    let ownerless = register(&bureaus, "wuhu", &consumed("org:port"));
    let early = consumed("bureau:hefei");
    assert_eq!(cited(&bureaus, "bozhou", &early), uncited);
    let rejected = import(&bureaus, "bozhou", "accesses.toml", &[consumed("org:port")]).expect_code(2);
    assert_eq!(counts(&rejected, WRITTEN), [0, 0]);
    assert!(
        rejected.stderr.contains(&format!("no owner, so the grant at leaf {ownerless}")),
        "{}",
        rejected.stderr
    );
    assert_eq!(cited(&bureaus, "bozhou", &consumed("bureau:wuhu")), (Some(own), json!([])));

    let grant = register(&bureaus, "hefei", &early);
    let again = import(&bureaus, "bozhou", "accesses.toml", &[early]).expect_code(0);
    assert_eq!(counts(&again, WRITTEN), [0, 1]);
    let official = with(with(consumed("bureau:hefei"), "provider", official_code("hefei")), "id", "official");
    assert_eq!(cited(&bureaus, "bozhou", &official).0, Some(grant));
    let of_another = with(consumed("org:clinic"), "data_set", "dataset:bureau:wuhu");
    assert_eq!(cited(&bureaus, "bozhou", &of_another).0, None, "Wuhu's grant lists the data set");
}
